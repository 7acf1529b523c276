/* What a JMAP method may use. CONTRIBUTING.md, "Adding a JMAP method", is the guide; protocol/jmap/call.h has arguments, results
 * and errors, and protocol/jmap/type.h the standard methods.
 *
 * A request is a coroutine on its connection's worker. A method is therefore ordinary sequential code: a function that "waits"
 * returns when the work is done, and the worker serves other clients meanwhile. Do not hold a lock over a wait. */
#ifndef NODE_JMAP_METHOD_H
#define NODE_JMAP_METHOD_H

#include "base/auto.h"
#include "node/frontend/jmap/methods.h"
#include "node/frontend/jmap/public_id.h"
#include "node/frontend/request/request.h"
#include "node/mailbox/mailstore/email.h"
#include "protocol/jmap/id.h"
#include "protocol/jmap/set.h"

/* ---- who asks ---- */

/* The account of the logged-in user, and the one that accountId names: the same, or one that shares mailboxes with the user. */
uint64_t jmap_user(const struct jmap_call *c);
uint64_t jmap_account(const struct jmap_call *c);
const char *jmap_user_address(const struct jmap_call *c);
bool jmap_is_using(const struct jmap_call *c, enum jmap_capability capability);
/* The account that the argument fromAccountId names, with its index ready. Waits, and renews the view. 0: the call has failed. */
uint64_t jmap_from_account(struct jmap_call *c);

struct user_request *jmap_request_of(const struct jmap_call *c);
struct services *jmap_services(const struct jmap_call *c);
struct backend *jmap_backend(const struct jmap_call *c);
const struct session_limits *jmap_limits(const struct jmap_call *c);
/* The request's client. Its `session` has the peer's address, for logs and Received fields; it is never NULL in a method. */
struct backend_client *jmap_client(struct jmap_call *c);

/* ---- reading ---- */

/* The store as the user sees it; never NULL. It is at least as new as the request, and has the request's own writes. With
 * JMAP_NEEDS_INDEX, store_email_ready holds.
 *
 * The view, and all slices from it, stay valid through every wait but these: a write, jmap_from_account, and the step of a frame
 * from one record to the next. Those replace it, so call jmap_view each time instead of keeping the pointer. */
struct store_view *jmap_view(const struct jmap_call *c);

/* For jmap_type.state. It also tells jmap_write which state ifInState refers to. */
const char *jmap_store_state(struct jmap_call *c, enum email_type type);
/* For jmap_type.changes. prefix: of the ids; ignored for Emails. stored_r, which may be NULL, gets the details. */
bool jmap_store_changes(struct jmap_call *c, enum email_type type, enum jmap_id_prefix prefix,
                        struct jmap_changes *changes, struct email_changes *stored_r);

/* ---- long work ---- */

/* request_yield, request_compute and request_reserve (node/frontend/request/request.h). False: the call has failed. `work` may also
 * use the call's JSON and arena. */
bool jmap_yield(struct jmap_call *c);
bool jmap_compute(struct jmap_call *c, bool (*work)(void *arg), void *arg);
bool jmap_reserve(struct jmap_call *c, size_t bytes);

/* ---- writing ---- */

/* Runs a write as the user, waits, and renews the view. Sets w->w.op and w->w.account. Nothing in the write but w.name and
 * w.name_to may point into the view. The first write of a call with ifInState is applied only in that state.
 * Unless c->is_contested, a guard that the caller supplies must be on the state of jmap_store_state, so that other writers are noticed.
 *
 * Returns the write's status. If the cluster is unavailable, the outcome is unknown or ifInState does not hold, it has also failed
 * the call. A call that has failed writes nothing more: ERR_CANCELED. */
int jmap_write(struct jmap_call *c, struct mailstore_write *w);
/* The same for a command that is no mail write, such as one for attributes or scripts. It is packed before the view closes. */
int jmap_propose(struct jmap_call *c, const Merlion__Command *command);
/* For a read that clients take as the acknowledgement of a write: the result waits until that MODSEQ is in enough zones. */
void jmap_acknowledges(struct jmap_call *c, uint64_t modseq);
/* Refuses a change with the SetError that fits a status, and returns false. True, and nothing else, if the status is 0. */
bool jmap_refuse_status(struct jmap_call *c, struct jmap_change *change, int status);

/* ---- the user's objects whose values are JSON ---- */

struct jmap_object {
    enum email_type type;
    uint64_t id;      /* 0: a new one, whose id is stored here */
    uint64_t version; /* with an id: ERR_CONFLICT unless it has this version; 0: unless it does not exist */
    int64_t expires_ms;
    json_t *value; /* stays the caller's */
};
/* Both return a new value, or NULL. version_r may be NULL. The first works on any thread. */
json_t *jmap_object_parse(const struct store_object *o);
json_t *jmap_object_get(struct jmap_call *c, enum email_type type, uint64_t id, uint64_t *version_r);
/* Both return as jmap_write does. */
int jmap_object_put(struct jmap_call *c, struct jmap_object *o);
int jmap_object_destroy(struct jmap_call *c, enum email_type type, uint64_t id);

/* ---- any other operation ---- */

/* For an operation of protocol/backend*.h or node/mailbox/mailstore/ that only reads:
 *
 *     previews.op = frame_op(jmap_frame(c), jmap_client(c));
 *     mailstore_previews(jmap_backend(c), &previews);
 *     int status = frame_op_wait(jmap_frame(c), &previews.op);
 *
 * Every operation that is started must be waited for, before the next one starts. It may live on the stack. One that calls back or
 * posts a task in another way uses frame_wake and frame_wait. */
struct frame *jmap_frame(const struct jmap_call *c);

#endif
