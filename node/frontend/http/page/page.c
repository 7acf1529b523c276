#include "node/frontend/http/page/page.h"

#include <stdlib.h>

struct page {
    struct health_report *report;
    struct health_report_request request;
    struct http **http;
    bool asking, waiting;
    char *json;
};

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
    r->fields = "Cross-Origin-Resource-Policy: same-origin\r\n";
    buf_append_str(&r->body, p->json);
}

struct http_route page_route(struct page *p)
{
    return (struct http_route){"/status.json", status_route, p, status_ready};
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
