/* A connection (connection.h) to the HTTP API instead of the admin socket. Blocking; main thread. */
#ifndef CTL_REMOTE_H
#define CTL_REMOTE_H

#include "ctl/connection.h"

struct remote {
    const struct options *options;
    struct http_client *client;
    /* Between the steps of remote_steps.c. */
    struct buf text;
    json_t *request, *result;
};

/* Sets c->remote, after remote_options_prepare. Nothing is sent yet. */
int remote_open(struct connection *c, const struct options *o, struct err_detail *e);
void remote_close(struct connection *c);
/* As connection_ask. */
int remote_ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
               struct err_detail *e);
/* One request. target: from ADMIN_ROUTE_PREFIX on. body: borrowed, may be NULL. A problem becomes an answer of the kind
 * ADMIN_ERROR, and an export {"text": ...}. */
int remote_request(struct connection *c, const char *method, struct slice target, const json_t *body,
                   struct admin_answer *answer_r, struct err_detail *e);
/* A successful answer. Takes the reference to data, which may be NULL. */
struct admin_answer remote_answer(json_t *data);

#endif
