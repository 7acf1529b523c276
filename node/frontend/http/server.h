/* What a node serves over HTTP besides autoconfiguration and the operator's routes: the assets, and the mounts, whose handlers
 * (call.h) run on the main loop or on the session's thread. */
#ifndef NODE_HTTP_SERVER_H
#define NODE_HTTP_SERVER_H

#include "io/loop.h"
#include "node/frontend/http/call.h"
#include "node/frontend/listener/listener.h"
#include "protocol/http/session.h"

enum {
    HTTP_BODY_SMALL = 64 * 1024,        /* read before the handler is called; the limit without a credential */
    HTTP_MEMORY_MAX = 64 * 1024 * 1024, /* bytes of all buffered request bodies and reservations */
    HTTP_MEMORY_PER_ACCOUNT_MAX = HTTP_MEMORY_MAX / 2,
    HTTP_CALLS_MAX = 2048, /* that handlers have not ended yet, streams included */
    HTTP_CALLS_PER_ADDRESS_MAX = 256,
    HTTP_CALLS_PER_ACCOUNT_MAX = 32,
};

struct http_server;

/* The first mount that matches a request gets it. The mounts must outlive the server. */
struct http_server *http_server_new(struct loop *main_loop, const struct http_mount *mounts, unsigned mount_n);
/* Main thread. New requests get 503, and the calls on the main loop are gone. The others go with their connections. */
void http_server_stop(struct http_server *server);
/* After the main loop and the workers have ended. */
void http_server_free(struct http_server **server);

/* Adds the handlers for these surfaces (enum http_surface) to a new session. On the session's thread, whose queue is `home`. */
void http_server_attach(struct http_server *server, struct http_session *s, unsigned surfaces, struct task_queue *home);
/* For listeners_options.web_session_new. */
struct session *http_server_web_session(void *server, const struct listener_config *c, struct worker *w,
                                        struct session_host *h, const struct session_peer *peer);

#endif
