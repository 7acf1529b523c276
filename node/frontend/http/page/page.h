/* /status.json on the operator port: the data (node/core/cluster/health_report.h) of the status page (web/status).
 * It names nodes and counts; no users, no addresses, no subjects. Main loop. */
#ifndef NODE_HTTP_PAGE_PAGE_H
#define NODE_HTTP_PAGE_PAGE_H

#include "node/core/cluster/health_report.h"
#include "node/frontend/http/http.h"

struct page;

/* http: where the open server will be, and NULL when it is closed. What is pointed to outlives the page. */
struct page *page_new(struct health_report *report, struct http **http);
struct http_route page_route(struct page *p);
/* After the loop has ended. */
void page_free(struct page **p);

#endif
