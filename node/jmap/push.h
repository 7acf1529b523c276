/* Push subscriptions (RFC 8620 section 7.2): what their methods and their sender share.
 *
 * A subscription is an object whose value is JSON: its properties, with `code` in place of verificationCode, `isVerified`, and the
 * `credential` that it was made with, as [kind, version, issued_ms]. */
#ifndef NODE_JMAP_PUSH_H
#define NODE_JMAP_PUSH_H

#include "node/auth/admission.h"
#include "node/runtime/metrics.h"
#include "node/runtime/services.h"
#include "protocol/jmap/json.h"

#include <uv.h>

enum { JMAP_PUSH_URL_MAX = 2048 };

/* ---- push_url.c. Pure ---- */

/* NULL, or why the URL is refused. This only spares the client a wait: the rule is checked on the address that is connected to. */
const char *jmap_push_url_check(struct slice url);

/* ---- push_subscription.c. Any thread ---- */

struct credential jmap_push_credential(const json_t *subscription, uint64_t account);

/* ---- push_post.c: the HTTP requests. On one loop ---- */

struct push_post;
struct push_poster {
    uv_loop_t *loop;
    const char *resolvers, *ca_file; /* as in queue_config */
    unsigned posting;
    /* Made for the first request. */
    struct fetch_client *client;
    struct dns *dns;
    struct ssl_ctx_st *trust;
};
/* Makes those three, if they are missing. Loading `trust` is slow, and may be done before, on any thread. */
bool push_poster_open(struct push_poster *p);
bool push_poster_trust(struct push_poster *p);

/* status: of the response, or 0 if there was none. retry_s: its Retry-After, or 0. */
typedef void push_post_done(void *arg, int status, unsigned retry_s);

/* Encrypts the message if the subscription has keys, and posts it. NULL: it cannot be sent. `done` runs once, later; the post is
 * freed by then. */
struct push_post *push_post_begin(struct push_poster *p, uint64_t account, const json_t *subscription,
                                  const json_t *message, push_post_done *done, void *arg);
void push_post_cancel(struct push_post **post); /* *post may be NULL */
void push_poster_close(struct push_poster *p);  /* when no post is left */

/* ---- push_sender.c. Any thread, except for its life, which is the main thread's ---- */

struct push_sender;

struct push_sender *push_sender_new(struct metrics *m);
/* When replication runs. The strings must outlive it. */
int push_sender_start(struct push_sender *s, struct services *services, const char *resolvers, const char *ca_file);
void push_sender_stop(struct push_sender *s); /* before replication stops */
void push_sender_free(struct push_sender **s);
/* Something in the account has changed. Costs one load unless this node is the one that pushes. */
void push_sender_changed(struct push_sender *s, uint64_t account);
/* Sends the PushVerification of a subscription that this node has just created. */
void push_sender_verify(struct push_sender *s, uint64_t account, uint64_t id);

#endif
