/* Sieve inside the state machine. Applier thread, inside a batch; store/sieve.h has the rules. */
#ifndef STORE_APPLY_SIEVE_STATE_H
#define STORE_APPLY_SIEVE_STATE_H

#include "store/apply/queue_state.h"
#include "store/tables/sieve_schema.h"

/* ---- op_script.c ---- */
op_function op_script_put, op_script_rename, op_script_delete, op_script_activate, op_vacation_set, op_forward_set;
/* Removes the scripts and settings of an owner that is being removed. */
void scripts_drop(struct store *s, struct script_owner owner);
/* Replaces a script or setting with a valid row of table script that fits; an empty one removes it. */
void script_mirror(struct store *s, struct script_owner owner, enum script_kind kind, struct store_script script,
                   struct slice record);

/* Makes the account's filters follow the rename of a mailbox and its inferiors. */
void filters_follow_rename(struct store *s, uint64_t account, struct slice from, struct slice to);

/* ---- filter_script.c ---- */
/* Appends the script with the new names. False: it is not from the Filters page, or names none of these mailboxes. */
bool filter_script_rename(struct slice text, struct slice from, struct slice to, struct buf *out);

/* ---- sieve_keys.c: key.len is SIEVE_KEY_SIZE ---- */
bool sieve_key_present(struct store *s, uint64_t account, enum sieve_key_kind kind, const Merlion__SieveKey *key);
void sieve_key_put(struct store *s, uint64_t account, enum sieve_key_kind kind, const Merlion__SieveKey *key);
/* expires_ms 0 removes the key. */
void sieve_key_set(struct store *s, uint64_t account, enum sieve_key_kind kind, const uint8_t *digest,
                   int64_t expires_ms);
/* Makes all keys of a removed account due. */
void sieve_keys_abandon(struct store *s, uint64_t account);
/* One step of removing keys that are due. False: there were none. */
bool sieve_keys_purge(struct store *s);

/* ---- sieve_check.c ---- */
/* Removes the Sieve fields from a command, which then is what a build without them has unpacked. */
void sieve_fields_ignore(const Merlion__Command *c);
/* Checks the form and weight of c->deliver's effects, and sets each nested Deliver's body. */
int sieve_check(struct store *s, const Merlion__Command *c, const char **why_r);
/* The body that an effect of `d` names by number, or NULL. */
Merlion__Body *sieve_body(const Merlion__Deliver *outermost, const Merlion__Deliver *d, uint32_t number);
/* Has a duplicate key changed since the script ran? Not of nested effects. */
bool sieve_duplicates_changed(struct store *s, const Merlion__SieveEffects *e);
/* Must any script be evaluated again? If so, r->sieve says which. */
bool sieve_conflicts(struct store *s, const Merlion__Deliver *d, Merlion__Result *r);

/* ---- sieve_effects.c ---- */
/* As deliver_run for a checked Deliver with effects. Fills r. */
void sieve_deliver(struct store *s, Merlion__Deliver *d, Merlion__Result *r);
/* Gives r n empty entries in Result.sieve. */
void sieve_results_init(struct store *s, Merlion__Result *r, size_t n);

/* Whether any script, vacation or forward has changed after this log index (Deliver.sieve_as_of). */
bool sieve_changed_since(struct store *s, uint64_t index);

#endif
