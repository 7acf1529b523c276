/* Domain aliases and renames inside the state machine. Applier thread, inside a batch; store/domains.h has the rules.
 * Unless stated otherwise, names are canonical, arguments must not lie in the map, and results are in the command's arena. */
#ifndef STORE_APPLY_RENAME_STATE_H
#define STORE_APPLY_RENAME_STATE_H

#include "store/apply/state.h"
#include "store/tables/domain_schema.h"

op_function op_user_rename, op_domain_alias_add, op_domain_alias_remove, op_domain_rename, op_forward_retarget;

/* ---- op_domain.c ---- */
/* Call before a name gets its record in table domain. Records the time, unless the name has such a record already. */
void domain_tenure_begin(struct store *s, struct slice name);
/* Removes the record of a domain or domain alias, and its time. */
void domain_name_drop(struct store *s, struct slice name);

/* ---- op_domain_alias.c ---- */
struct table_reader batch_reader(struct store *s);
/* A record of table domain or setting; empty if there is none. */
struct slice batch_string(struct store *s, enum table t, struct slice key);
void batch_string_put(struct store *s, enum table t, struct slice key, struct slice text);
void batch_setting_put(struct store *s, struct slice name, struct slice text); /* empty removes */
struct slice batch_address_stored(struct store *s, struct slice address);
bool domain_is_alias(struct store *s, struct slice domain);
/* For commands that need a primary domain: 0, ERR_NOTFOUND, or ERR_CONFLICT for an alias. */
int domain_primary_check(struct store *s, struct slice domain, const char **why_r);
/* For commands that remove: 0, or ERR_CONFLICT if the address is in a domain alias. */
int address_primary_check(struct store *s, struct slice address, const char **why_r);
/* The domain's aliases, separated by spaces. */
struct slice domain_aliases(struct store *s, struct slice domain);
bool domain_has_alias_room(struct store *s, struct slice domain);
void domain_alias_link(struct store *s, struct slice alias, struct slice domain);
/* Removes the alias, and its DKIM keys. */
void domain_alias_drop(struct store *s, struct slice alias);
/* DomainRemove of an alias. */
void domain_alias_remove(struct store *s, struct slice alias, Merlion__Result *r);

/* ---- op_user_rename.c ---- */
/* Changes the address of an account to one that is free. Returns the number of members who were notified. */
size_t account_readdress(struct store *s, struct account *a, struct slice address);

/* ---- op_domain_rename.c ---- */
/* Is this the old or the new name of the domain that is being renamed? */
bool domain_in_rename(struct store *s, struct slice domain);
/* For commands that add a domain or domain alias: 0, or ERR_BUSY while references follow a paired cluster's rename of it. */
int domain_new_check(struct store *s, struct slice name, const char **why_r);
/* For a new reference to an address in any letter case: the new spelling if its domain is being renamed, since the steps
 * may have passed that place already. Otherwise the address itself. */
struct slice address_renamed(struct store *s, struct slice address);
/* The same for addresses that are each followed by a NUL byte. */
struct slice targets_renamed(struct store *s, struct slice targets);
/* The same for the value of an attribute, if it is one that names the senders of a list. */
struct slice attribute_renamed(struct store *s, struct slice name, struct slice value);
/* False: no domain is being renamed. The last step sets r->renamed. */
bool domain_rename_step(struct store *s, Merlion__Result *r);

/* ---- retarget.c: references to a renamed address or domain ---- */
struct retarget {
    struct slice from, to; /* two addresses or two domains */
};
/* False: the address, in any letter case, is not affected. */
bool retarget_address(struct store *s, const struct retarget *t, struct slice address, struct slice *result_r);
/* The same for addresses separated by NUL bytes. In the result, each is followed by one. */
bool retarget_list(struct store *s, const struct retarget *t, struct slice list, struct slice *result_r);
/* The local part in a key of table address, in the given domain. */
struct slice address_of_key(struct store *s, struct slice key, struct slice domain);
/* Rewrites the targets and the permitted senders of the alias at this key, if there is one. Returns the work, in
 * addresses read. */
size_t retarget_alias(struct store *s, const struct retarget *t, struct slice key);
void retarget_catch_all(struct store *s, const struct retarget *t, struct slice domain);
/* Those of store/address_places.h, and logins.domain. Idempotent. */
void retarget_settings(struct store *s, const struct retarget *t);
/* queue.srs, for a domain that ceases to be local. */
void retarget_srs(struct store *s, const struct retarget *t);
/* For a domain whose old name is about to be removed. */
void retarget_relay_senders(struct store *s, const struct retarget *t);

/* ---- op_script.c ---- */
void scripts_domain_move(struct store *s, struct slice from, struct slice to);
/* False: nothing was changed. At most one call that returns true in a command, whose MODSEQ is the new version. */
bool retarget_forward(struct store *s, const struct retarget *t, uint64_t account);

#endif
