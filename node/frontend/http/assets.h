/* The files of the admin console, self-service, webmail and the status page (web/), built into the program. Any thread.
 *
 *   /admin/              admin/index.html, on ports with the admin surface
 *   /account/            account/index.html, on ports with the account surface
 *   /mail/, /mail/FILE   mail/index.html, its service worker and its message frames, on ports with the webmail surface
 *   /, /page.*           status/index.html and status/page.*, on the operator port
 *   /manual/PAGE         manual/index.html, which shows /assets/docs/PAGE, on the operator port and ports with the admin surface
 *   /assets/DIR/FILE     everything else */
#ifndef NODE_HTTP_ASSETS_H
#define NODE_HTTP_ASSETS_H

#include "protocol/http/session.h"

struct http_assets;

struct http_assets *http_assets_new(void);
void http_assets_free(struct http_assets **assets);
/* For http_session_add. surfaces: of enum http_surface. */
struct http_handler *http_assets_handler_new(struct http_assets *assets, unsigned surfaces);

#endif
