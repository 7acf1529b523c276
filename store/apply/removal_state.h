/* The sweep after a user's removal inside the state machine. Applier thread, inside a batch; store/removal.h has the rules.
 * Arguments must not lie in the map, and results are in the command's arena. */
#ifndef STORE_APPLY_REMOVAL_STATE_H
#define STORE_APPLY_REMOVAL_STATE_H

#include "store/apply/rename_state.h"
#include "store/tables/removal_schema.h"

/* ---- removal_sweep.c ---- */
/* After a user, an alias or the old name of a domain has been removed. Does nothing below STORE_FORMAT_REMOVAL. */
void removal_begin(struct store *s, struct slice address);
/* False: there is nothing to do now. */
bool removal_step(struct store *s);
bool removal_running(struct store *s);
/* For commands that give a canonical address to a user, or targets to an alias: 0 or ERR_BUSY. */
int removal_address_check(struct store *s, struct slice address, const char **why_r);

/* ---- unlink.c: removes the recorded addresses from one place. A result of type size_t is the work, in records read ---- */
/* Does this text, in any letter case and with or without a +detail, name a recorded address or domain? */
bool names_removed(struct store *s, struct slice text);
/* Each takes the key and the value of a row of its table. Only the value lies in the map. */
size_t unlink_alias(struct store *s, struct slice key, struct slice value, bool *emptied_r);
size_t unlink_attributes(struct store *s, struct slice key, struct slice value);
size_t unlink_catch_all(struct store *s, struct slice key, struct slice value);
/* SIZE_MAX: it has used the command's MODSEQ as a version, so the step must end. */
size_t unlink_forward(struct store *s, struct slice key, struct slice value);
void unlink_settings(struct store *s);

/* ---- op_script.c ---- */
/* Replaces the targets, each followed by a NUL, of a forward that exists. Without any, it removes the forward. Once in a command. */
void forward_targets_put(struct store *s, uint64_t account, struct slice targets);

#endif
