/* Push subscriptions (RFC 8620 section 7.2): what their methods and their sender share.
 *
 * A subscription is an object whose value is JSON: its properties, with `code` in place of verificationCode, `isVerified`, and the
 * `credential` that it was made with, as [kind, version, issued_ms]. If it has a `generation`, it is sent with VAPID. */
#ifndef NODE_JMAP_PUSH_H
#define NODE_JMAP_PUSH_H

#include "node/identity/auth/admission.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "protocol/jmap/json.h"

#include <uv.h>

enum { JMAP_PUSH_URL_MAX = 2048 };

/* ---- push_url.c. Pure ---- */

/* NULL, or why the URL is refused. This only spares the client a wait: the rule is checked on the address that is connected to. */
const char *jmap_push_url_check(struct slice url);

/* ---- push_subscription.c. Any thread ---- */

struct credential jmap_push_credential(const json_t *subscription, uint64_t account);
/* Has the VAPID key changed since it was made (RFC 9749 section 5), or the password of its web login? */
bool jmap_push_is_superseded(const struct services *s, struct store_view *v, const json_t *subscription,
                             uint64_t account);

/* ---- push_vapid.c. Any thread ---- */

bool push_vapid_is_offered(struct store_view *v);
uint64_t push_vapid_key_id(const struct services *s);  /* no secret; it changes with the key */
json_t *push_vapid_describe(const struct services *s); /* the capability; NULL if this node has no key yet */
/* The value of the Authorization field, or NULL likewise. It is kept in the object `tokens`, and valid until the next call. */
const char *push_vapid_authorization(const struct services *s, json_t *tokens, struct slice url, struct slice domain);

/* ---- push_inbox.c. Any thread ---- */

#define PUSH_INBOX_TYPE "InboxDelivery"
/* A new state, or NULL unless an unread Email has arrived since since_ms and after the state `sent`, which may be NULL. */
json_t *push_inbox_state(struct store_view *v, uint64_t user, const json_t *sent, int64_t since_ms, int64_t now_ms);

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
 * freed by then. authorization: the value of that field, or NULL. */
struct push_post *push_post_begin(struct push_poster *p, uint64_t account, const json_t *subscription,
                                  const json_t *message, const char *authorization, push_post_done *done, void *arg);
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
