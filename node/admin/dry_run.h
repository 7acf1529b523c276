/* Finds out for a preview whether its operation would be refused, by a dry run of the operation's own handler. Main loop.
 *
 * The handler sees request.preview, and runs up to its first change. admin_propose, and the steps that are built on it, give that
 * command to the store for a dry run, and end the call. admin_try and admin_invoke return ERR_CANCELED, which is no refusal. */
#ifndef NODE_ADMIN_DRY_RUN_H
#define NODE_ADMIN_DRY_RUN_H

#include "node/admin/admin.h"

/* Runs `handler` on a copy of the call, puts any refusal into admin_result, and then runs the preview. */
void admin_dry_run(struct admin_call *c, admin_handler *handler);
/* Puts that refusal into admin_result. text: NULL if there is none. */
void preview_refusal_set(struct admin_call *c, const char *text, const char *hint);
/* The handler of an operation with a preview must call this before it changes anything by other means than those above.
 * True: this is a dry run, and the call has ended. */
[[nodiscard]] bool admin_dry_run_ends(struct admin_call *c);

#endif
