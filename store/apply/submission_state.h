/* Submissions inside the state machine (store/submission.h). Applier thread, inside a batch. */
#ifndef STORE_APPLY_SUBMISSION_STATE_H
#define STORE_APPLY_SUBMISSION_STATE_H

#include "store/apply/email_state.h"
#include "store/apply/queue_state.h"
#include "store/submission.h"

/* ---- submission_status.c ---- */

struct submission_edit {
    struct arena arena; /* its own, as one command may edit thousands */
    struct submission r;
    uint64_t account, id;
    struct object_record object;
};
/* False: there is no such submission; its user may have destroyed it. Otherwise submission_close must follow. */
bool submission_open(struct store *s, uint64_t account, uint64_t id, struct submission_edit *e_r);
/* Changes the status of a recipient whose status is `from`. */
void submission_recipient_set(struct submission_edit *e, enum submission_delivery from, struct submission_recipient to);
/* Writes it if it has changed. */
void submission_close(struct store *s, struct submission_edit *e);

/* Hooks for items with QUEUE_TRACKED: an attempt has given n recipients of a leg these statuses; a leg is being removed. */
void submission_attempted(struct store *s, const struct store_queue_item *i, const struct submission_recipient *to,
                          size_t n);
void submission_leg_gone(struct store *s, const struct store_queue_item *i, const struct queue_leg_record *l);

/* ---- op_submission.c ---- */

op_function op_submission_delay, op_submission_cancel;
/* Does it send a delayed message? */
bool deliver_is_release(const struct store *s, const Merlion__Deliver *d);
int release_check(struct store *s, const Merlion__Deliver *d, const char **why_r);
/* After a command has taken effect, with its Command.object. */
void submission_command_end(struct store *s, const Merlion__Command *c, const Merlion__Result *r);

#endif
