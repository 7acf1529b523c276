/* Runs an operation as a coroutine: one function with local variables, whose steps return when they are done. Main loop.
 *
 * The function ends the call as any handler does, but the call stays valid until the function returns. A step that returns
 * `bool` has failed the call if it returns false. A step that returns `int` leaves that to its caller, and returns ERR_CANCELED
 * if the node is stopping. Each step closes the view of admin_view. The node may stop during any step; after a view,
 * services->replication is known to be there. CONTRIBUTING.md has an example. */
#ifndef NODE_ADMIN_STEPS_H
#define NODE_ADMIN_STEPS_H

#include "node/admin/admin.h"

/* Defines the handler `name`. The block that follows is its coroutine, with the call in `c`. */
#define ADMIN_COROUTINE(name)                                                                                          \
    static void name##_steps(struct admin_call *c);                                                                    \
    static void name(struct admin_call *c)                                                                             \
    {                                                                                                                  \
        admin_coroutine_start(c, name##_steps);                                                                        \
    }                                                                                                                  \
    static void name##_steps(struct admin_call *c)
void admin_coroutine_start(struct admin_call *c, admin_handler *body);

/* Takes the reference, which may be NULL, and returns it borrowed until the coroutine returns. */
json_t *admin_own(struct admin_call *c, json_t *value);

/* ---- steps ---- */

/* A read barrier. */
bool admin_sync(struct admin_call *c);
/* Asks all members, for c->status. */
bool admin_status_wait(struct admin_call *c, int64_t timeout_ms);
/* The same, and returns admin_view. NULL: the call has failed. */
struct store_view *admin_status_view(struct admin_call *c);
/* Commits a command that does not complete the operation; the audit log then has it as started. hint: may be NULL. */
bool admin_commit_step(struct admin_call *c, const admin_command *command, const char *hint);
/* Commits the operation's main command with its audit record. admin_result then has what admin_propose would answer. */
bool admin_commit(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint);

struct admin_outcome {
    bool refused; /* by the store. After another error, the command may or may not take effect */
    uint64_t id;  /* Result.id */
    struct err_detail why;
};
/* Commits a command without an audit record. */
int admin_try(struct admin_call *c, const admin_command *command, struct admin_outcome *outcome_r);

/* Runs another operation, with its own access check and audit record. Takes the reference to args. *data_r is as from admin_own. */
int admin_invoke(struct admin_call *c, const struct principal *actor, const char *verb, json_t *args, json_t **data_r,
                 struct err_detail *e);
/* Asks all nodes. The caller sets kind, ask and wait_ms, and calls question_close in any case. */
int admin_ask(struct admin_call *c, struct question *q);
int admin_sleep(struct admin_call *c, unsigned ms);
/* Runs `scan` on the thread for bulk work. Its result is as from admin_own, and NULL if the node is stopping. */
json_t *admin_scan(struct admin_call *c, json_t *(*scan)(const struct admin_call *c));
/* The same with a view, on services->behind or, for what must not wait behind exports and other bulk work, on services->compute.
 * The result is also NULL if the store cannot be read. */
typedef json_t *admin_reader(const struct admin_call *c, struct store_view *v);
json_t *admin_read(struct admin_call *c, struct compute *pool, admin_reader *read);
/* For a long read: runs `piece` on the pool, each time with a new view, for as long as it returns true. Other work gets its turn
 * between the pieces. account: as in struct compute_job. */
typedef bool admin_piece(void *arg, struct store_view *v);
bool admin_pieces(struct admin_call *c, struct compute *pool, uint64_t account, admin_piece *piece, void *arg);
int admin_try_pieces(struct admin_call *c, struct compute *pool, uint64_t account, admin_piece *piece, void *arg);

/* ---- for making further steps ---- */

/* Suspends the coroutine until admin_wake, which may come first, or until the call ends. So a function that takes a handler is a
 * step: admin_synced(c, admin_wake), then admin_wait(c). False: the call has ended. */
bool admin_wait(struct admin_call *c);
void admin_wake(struct admin_call *c);

#endif
