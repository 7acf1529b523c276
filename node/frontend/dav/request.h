/* A WebDAV request and its response. It runs as a coroutine on the connection's worker (node/frontend/request/request.h).
 *
 * A handler ends the request with dav_respond, dav_end or a refusal. Only the first of these counts. If it returns without one, as
 * after a failure of r->base, the client gets 503, or its response is aborted. */
#ifndef NODE_DAV_REQUEST_H
#define NODE_DAV_REQUEST_H

#include "node/groupware/calendar/calendar.h"
#include "node/frontend/dav/resource.h"
#include "node/frontend/request/request.h"
#include "node/core/runtime/gzip.h"
#include "protocol/dav/xml.h"

#define DAV_TYPE_XML "application/xml; charset=utf-8"
#define DAV_TYPE_CALENDAR "text/calendar; charset=utf-8"
#define DAV_TYPE_VCARD "text/vcard; charset=utf-8"

enum { DAV_ASKED_MAX = 128 }; /* properties that a request reads or sets */

struct dav_request {
    struct user_request base; /* first */
    const char *failure;      /* why it cannot go on, or NULL */
    struct arena *arena;      /* freed when the request ends */
    uint64_t user;
    const char *method;
    struct slice path, body;
    const struct xml_node *xml; /* the body, after dav_xml_read; NULL if it is empty */
    struct dav_resource target;
    bool is_minimal;      /* Prefer: return=minimal, or Brief (RFC 8144) */
    bool omits_root;      /* Prefer: depth-noroot */
    bool asks_busy_times; /* and nothing else, so colleagues' calendars need no grant */

    struct buf out; /* the part of the response's body that has not been sent */
    int status;
    const char *type, *root;
    const char *reason; /* of a refusal */
    bool is_streaming;
    struct gzip_stream *gzip;
    size_t charged_bytes;
    struct { /* what dav_response_put has read of its last query */
        const struct xml_node *parent, *named;
        bool only_names;
    } query;
};

/* It is replaced by a write and by dav_flush. */
static inline struct store_view *dav_view(const struct dav_request *r)
{
    ENSURE(r->base.view);
    return r->base.view;
}

struct slice dav_header(const struct dav_request *r, const char *name);
bool dav_prefers(const struct dav_request *r, const char *preference);
/* Parses the body. False: the request has been refused. */
bool dav_xml_read(struct dav_request *r);
/* In the request's arena. */
const char *dav_printf(struct dav_request *r, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For node/groupware/calendar, with the request's arena. The view stays open during its calls. */
struct calendar_caller dav_calendar_caller(struct dav_request *r);
/* Counts the arena, r->out and so many other bytes against the memory budget. False: the request has failed. */
bool dav_memory_charge(struct dav_request *r, size_t other_bytes);

/* ---- responses ---- */

bool dav_has_ended(const struct dav_request *r);
void dav_header_add(struct dav_request *r, const char *name, const char *value);
/* type: NULL without a body. */
void dav_respond(struct dav_request *r, int status, const char *type, struct slice body);

/* A response of any size: begin, append to r->out with a dav_flush now and then, and end. A refusal may still replace it. */
void dav_begin(struct dav_request *r, int status, const char *type);
void dav_xml_begin(struct dav_request *r, int status,
                   const char *root); /* as 207, "D:multistatus"; dav_end closes it */
/* Lets other requests run. If dav_is_full, it waits for the client without a view, so it must not be called from a callback of the
 * store. False: stop. */
bool dav_flush(struct dav_request *r);
bool dav_is_full(const struct dav_request *r);
void dav_end(struct dav_request *r);

/* ---- refusals: all return false ---- */

bool dav_refuse(struct dav_request *r, int status, const char *reason);
/* A DAV:error (RFC 4918 section 16). condition: as "C:valid-calendar-data"; content: XML within it, or NULL. */
bool dav_refuse_condition(struct dav_request *r, int status, const char *condition, const char *content,
                          const char *reason);
/* For an error of base/err.h, as from a write. */
bool dav_refuse_error(struct dav_request *r, int error);

#endif
