/* What a WebDAV request says in its header and its XML body. On the request's coroutine. */
#include "node/frontend/dav/request.h"

#include <stdarg.h>

enum { INLINE_BYTES_MAX = 32 * 1024 }; /* a larger body is parsed on the compute pool */

struct slice dav_header(const struct dav_request *r, const char *name)
{
    return dav_has_ended(r) ? SLICE_LITERAL("") : http_call_header(r->base.http, name);
}

bool dav_prefers(const struct dav_request *r, const char *preference)
{
    struct slice field = dav_header(r, "Prefer");
    return field.n && memmem(field.p, field.n, preference, strlen(preference));
}

const char *dav_printf(struct dav_request *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = arena_vprintf(r->arena, format, args);
    va_end(args);
    return text;
}

struct calendar_caller dav_calendar_caller(struct dav_request *r)
{
    return (struct calendar_caller){
        .service = r->base.frame.services->calendar, .account = r->user, .arena = r->arena, .frame = &r->base.frame};
}

struct parsing {
    struct dav_request *request;
    int status;
};

static bool body_parse(void *arg)
{
    struct parsing *p = arg;
    p->status = xml_parse(p->request->body, p->request->arena, &p->request->xml);
    return false;
}

/* Drops repeated names, with which a small request could multiply the size of its response. False: there are too many. */
static bool names_limit(struct xml_node *list)
{
    unsigned n = 0;
    for (struct xml_node **link = &list->children; *link && n <= DAV_ASKED_MAX; n++) {
        if (xml_child(list, (*link)->name) == *link)
            link = &(*link)->next;
        else
            *link = (*link)->next;
    }
    return n <= DAV_ASKED_MAX;
}

bool dav_xml_read(struct dav_request *r)
{
    struct parsing p = {r, 0};
    if (r->xml || !r->body.n)
        return true;
    if (r->body.n <= INLINE_BYTES_MAX)
        body_parse(&p);
    else if (!request_compute(&r->base, body_parse, &p) || !dav_memory_charge(r, 0))
        return dav_refuse_error(r, ERR_UNAVAILABLE);
    for (struct xml_node *list = r->xml ? r->xml->children : NULL; list && !p.status; list = list->next)
        if ((xml_is(list, "D:prop") || xml_is(list, "D:include")) && !names_limit(list))
            p.status = ERR_TOOBIG;
    if (p.status == ERR_TOOBIG)
        return dav_refuse(r, 413,
                          "the XML has too many elements or properties, too long a name, or too deep a nesting");
    return !p.status || dav_refuse(r, 400, "the body must be well-formed XML in UTF-8, without a document type");
}

bool dav_memory_charge(struct dav_request *r, size_t other_bytes)
{
    size_t held = r->arena->total + buf_len(&r->out) + other_bytes, charged = r->charged_bytes;
    if (held <= charged)
        return true;
    r->charged_bytes = held;
    return request_reserve(&r->base, held - charged);
}
