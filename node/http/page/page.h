/* The status page at "/" of the HTTP port, for people: nodes, what is wrong and what to do, mail, the queue.
 *
 *   page.html, page.css, page.js   as they are here, built into the program
 *   /status.json                   what they show (node/cluster/health_report.h)
 *
 * It names nodes and counts; no users, no addresses, no subjects. Main loop. */
#ifndef NODE_HTTP_PAGE_PAGE_H
#define NODE_HTTP_PAGE_PAGE_H

#include "node/cluster/health_report.h"
#include "node/http/http.h"

enum { PAGE_ROUTES = 4 };

struct page;

/* http: where the open server will be, and NULL when it is closed. What is pointed to outlives the page. */
struct page *page_new(struct health_report *report, struct http **http);
void page_routes(struct page *p, struct http_route routes_r[PAGE_ROUTES]);
/* After the loop has ended. */
void page_free(struct page **p);

#endif
