/* Decides whether accounts in two stores, such as a backup and the running cluster, are the same. An address can be reused, and ids
 * coincide between clusters and between the two sides of a forced recovery, so an account is identified by its id together with its
 * creation time. An account that is loaded from a stream inherits the identity of the original. Any thread. */
#ifndef STORE_ACCOUNT_IDENTITY_H
#define STORE_ACCOUNT_IDENTITY_H

#include "store/store.h"

/* Names an account outside its store. */
struct account_ref {
    uint64_t id;
    struct slice address, identity;
};
enum { IDENTITY_TEXT_SIZE = 96 };

/* The result points into the view and into `text`. */
struct account_ref account_ref_make(struct store_view *v, const struct store_account *a, char text[IDENTITY_TEXT_SIZE]);
/* 0: it is *a_r, which may be renamed or hidden. ERR_NOTFOUND: its address is unused. ERR_CONFLICT: the address belongs to the
 * different account *a_r, or to an alias. a_r->id is 0 if there is no account. */
int account_ref_find(struct store_view *v, const struct account_ref *ref, struct store_account *a_r);
/* The name of the setting that has an account's inherited identity. */
char *account_identity_setting(uint64_t account, char name[IDENTITY_TEXT_SIZE]);

/* Until a loaded account is activated, it has this marker instead of a password hash. That is the one field which every format
 * can set together with the account, and replace together with its lock. No password matches it. */
char *account_loading_marker(struct slice identity, uint64_t position, char text[IDENTITY_TEXT_SIZE]);
bool account_is_loading(const struct store_account *a);

#endif
