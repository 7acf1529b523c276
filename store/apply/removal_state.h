/* The sweep after a user's removal inside the state machine. Applier thread, inside a batch; store/removal.h has the rules.
 * Arguments must not lie in the map, and results are in the command's arena. */
#ifndef STORE_APPLY_REMOVAL_STATE_H
#define STORE_APPLY_REMOVAL_STATE_H

#include "store/address_change.h"
#include "store/apply/rename_state.h"
#include "store/dormant.h"
#include "store/removed_users.h"
#include "store/tables/removal_schema.h"

/* ---- removed_users.c (store/removed_users.h) ---- */
op_function op_user_reinstate;
/* Would a removal keep this account? */
bool removed_user_is_kept(struct store *s, const struct account *a);
/* Takes the account's address away. removal_user_begin must follow. */
void removed_user_keep(struct store *s, struct account *a);
/* False: there is no such removed user, or none whose time is over. */
bool removed_user_erase(struct store *s, uint64_t account);
bool removed_user_expire(struct store *s);
/* mailbox.c. It answers in every command. */
bool account_removed(struct store *s, uint64_t account);
/* store/account/addresses.c: the account is about to lose its address. */
void account_address_end(struct store *s, struct account *a);
/* store/account/dav.c. False: there was no such grant. */
bool dav_received_drop(struct store *s, uint64_t owner, uint64_t collection, uint64_t grantee);

/* ---- removal_sweep.c ---- */
/* After a user, an alias or the old name of a domain has been removed. Does nothing below STORE_FORMAT_REMOVAL. */
void removal_begin(struct store *s, struct slice address);
/* The same for a user who is kept as this account; 0: erased. */
void removal_user_begin(struct store *s, struct slice address, uint64_t account);
/* That account, until the sweep has finished with the address; otherwise 0. */
uint64_t removal_account(struct store *s, struct slice address);
/* After a domain has been removed, or an alias of the domain `successor`. Does nothing below STORE_FORMAT_SAFE_DEFAULTS. */
void removal_domain_begin(struct store *s, struct slice name, struct slice successor);
/* False: there is nothing to do now. */
bool removal_step(struct store *s);
/* Also while dormant references return. */
bool removal_running(struct store *s);
/* After an alias has got these targets: if one is a former target, its dormant references begin to return. */
void removal_undo(struct store *s, struct slice address, struct slice targets);
/* For commands that give a canonical address to a user, or targets to an alias: 0 or ERR_BUSY. */
int removal_address_check(struct store *s, struct slice address, const char **why_r);

/* ---- unlink.c: removes the recorded addresses from one place. A result of type size_t is the work, in records read ---- */
/* Does this text, in any letter case and with or without a +detail, name a recorded address or domain? */
bool names_removed(struct store *s, struct slice text);
/* Each takes the key and the value of a row of its table. Only the value lies in the map. */
/* *dormant_r: a target that may return; empty if there is none. */
size_t unlink_alias(struct store *s, struct slice key, struct slice value, bool *emptied_r, struct slice *dormant_r);
size_t unlink_attributes(struct store *s, struct slice key, struct slice value);
size_t unlink_catch_all(struct store *s, struct slice key, struct slice value);
/* SIZE_MAX: it has used the command's MODSEQ as a version, so the step must end. */
size_t unlink_forward(struct store *s, struct slice key, struct slice value);
void unlink_settings(struct store *s);
/* The length of the word at the start, as node/transport/relay/networks.c reads it. */
size_t relay_word_length(struct slice text, bool ends_at_comma);
#define RELAY_SENDERS_OPTION "senders="

/* ---- address_change.c ---- */
/* False also for the copy of a domain that a paired cluster has. */
bool domain_is_here(struct store *s, struct slice domain);
bool address_changes_are_recorded(struct store *s);
/* Does nothing for an address of another cluster. new_address: empty, unless it was renamed. */
void address_change_record(struct store *s, enum address_change_kind kind, struct slice address,
                           struct slice new_address);
/* t->to: empty if the domain was removed. */
void domain_change_record(struct store *s, const struct retarget *t, bool no_alias);
/* The attribute ADDRESS_CHANGE_APPLY. The check returns 0 or ERR_BUSY. */
int address_change_check(struct store *s, struct slice value, const char **why_r);
void address_change_apply(struct store *s, struct attribute_owner owner, struct slice value);

/* ---- op_domain_rename.c ---- */
/* Begins the steps that rewrite the references to a paired cluster's domain. No rename or removal may be running. */
void domain_rename_follow(struct store *s, const struct retarget *t, bool no_alias);

/* ---- op_user_rename.c ---- */
/* Lets an alias, a domain's catch-all or the cluster's settings follow a user's rename. Returns the work. */
size_t referrer_retarget(struct store *s, const struct retarget *t, struct attribute_owner referrer);

/* ---- dormant.c: nothing happens below STORE_FORMAT_DORMANT ---- */
/* For attributes that the state machine adds by itself. A fifth is left for those that operators set. */
bool attributes_have_room(struct store *s, struct attribute_owner owner);
/* Before the sweep of an alias that had these targets. A user who still has the address is their own target. */
void dormant_begin(struct store *s, struct slice address, struct slice targets);
/* The same for a paired cluster's alias. change: the number of the change; 0 if the alias had no targets. */
void dormant_begin_paired(struct store *s, struct slice address, uint64_t change);
void dormant_forget(struct store *s, struct slice address);
/* Keeps a reference that the sweep takes out; sets its stamp. 0: that is not an alias whose references are kept. */
size_t dormant_note(struct store *s, struct slice removed, struct dormant_reference r);
/* After the sweep. */
size_t dormant_end(struct store *s, struct slice address);
/* A command has replaced the value of the owner's place with this name; empty: of any place with that storage. */
void dormant_place_replaced(struct store *s, struct attribute_owner owner, enum place_storage storage,
                            struct slice name);
/* A command has written any attribute. is_edit: it depended on the previous value. */
void dormant_attribute_written(struct store *s, struct attribute_owner owner, struct slice name, bool is_edit);
/* Lets dormant_step return the references, if one of the targets is a former one, or they are NULL. */
bool dormant_wake(struct store *s, struct slice address, const struct slice *targets);
/* The first alias for which dormant_step has work. */
bool dormant_returning(struct store *s, struct slice *address_r);
/* Not while a sweep runs. False: there is nothing to do. */
bool dormant_step(struct store *s, size_t left);

/* ---- relink.c ---- */
/* Returns the work, or SIZE_MAX as unlink_forward does. */
size_t relink(struct store *s, const struct dormant_reference *r);

/* ---- op_alias.c: by the stored spelling of the address ---- */
/* The targets lie in the map. */
bool alias_targets_get(struct store *s, struct slice address, struct slice *targets_r);
void alias_targets_put(struct store *s, struct slice address, struct slice targets);

/* ---- op_script.c ---- */
/* Replaces the targets, each followed by a NUL, of a forward that exists. Without any, it removes the forward. Once in a command. */
void forward_targets_put(struct store *s, uint64_t account, struct slice targets);
/* Creates the forward if necessary, with these FORWARD_ bits. False: nothing was changed. Once in a command, as the former. */
bool forward_target_add(struct store *s, uint64_t account, struct slice target, unsigned bits);

#endif
