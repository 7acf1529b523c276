#include "node/http/page/page.h"

#include <stdlib.h>

struct page {
    struct health_report *report;
    struct health_report_request request;
    struct http **http;
    bool asking, waiting;
    char *json;
};

/* ---- the files ---- */

/* NAME and NAME_end, around the octets of a file beside this one. */
#define EMBED(name, file)                                                                                              \
    __asm__(".pushsection .rodata\n" #name ":\n.incbin \"" PAGE_FOLDER "/" file "\"\n" #name                           \
            "_end:\n.byte 0\n.popsection");                                                                            \
    extern const uint8_t name[] __attribute__((visibility("hidden")));                                                 \
    extern const uint8_t name##_end[] __attribute__((visibility("hidden")))

EMBED(page_html, "page.html");
EMBED(page_css, "page.css");
EMBED(page_js, "page.js");

/* Nothing from elsewhere, nothing to elsewhere, in nobody's frame. */
static const char fields[] = "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                             "connect-src 'self'; img-src data:; "
                             "base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
                             "Cross-Origin-Resource-Policy: same-origin\r\nReferrer-Policy: no-referrer\r\n";

static void file_reply(struct http_reply *r, const char *type, const uint8_t *from, const uint8_t *end)
{
    r->content_type = type;
    r->fields = fields;
    buf_append(&r->body, from, (size_t)(end - from));
}

static void html_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/html; charset=utf-8", page_html, page_html_end);
}

static void css_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/css; charset=utf-8", page_css, page_css_end);
}

static void js_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/javascript; charset=utf-8", page_js, page_js_end);
}

/* ---- what they show ---- */

static void status_got(struct health_report_request *request, json_t *data)
{
    struct page *p = container_of(request, struct page, request);
    bool waited = p->waiting;
    p->asking = p->waiting = false;
    free(p->json);
    p->json = json_dumps(data, JSON_COMPACT);
    if (waited && *p->http)
        http_wake(*p->http);
}

static bool status_ready(void *arg)
{
    struct page *p = arg;
    if (!p->asking) {
        p->asking = true;
        health_report_get(p->report, &p->request);
    }
    p->waiting = p->asking;
    return !p->asking;
}

static void status_route(void *arg, struct http_reply *r)
{
    struct page *p = arg;
    r->content_type = "application/json";
    r->fields = fields;
    buf_append_str(&r->body, p->json);
}

/* ---- */

void page_routes(struct page *p, struct http_route routes_r[PAGE_ROUTES])
{
    routes_r[0] = (struct http_route){"/", html_route, p, NULL};
    routes_r[1] = (struct http_route){"/page.css", css_route, p, NULL};
    routes_r[2] = (struct http_route){"/page.js", js_route, p, NULL};
    routes_r[3] = (struct http_route){"/status.json", status_route, p, status_ready};
}

struct page *page_new(struct health_report *report, struct http **http)
{
    struct page *p = mem_zalloc(sizeof *p);
    *p = (struct page){.report = report, .request.done = status_got, .http = http};
    return p;
}

void page_free(struct page **p)
{
    if (*p)
        free((*p)->json);
    mem_free(*p);
    *p = NULL;
}
