/* Records a directory's answer in the account's password history (password_history.h), by compare-and-set. It belongs to the
 * thread of the check's home queue. */
#ifndef NODE_AUTH_PASSWORD_HISTORY_WRITE_H
#define NODE_AUTH_PASSWORD_HISTORY_WRITE_H

#include "node/identity/directory/credential.h"
#include "node/core/runtime/attribute_update.h"

/* The caller's until `done`. */
struct password_history_write {
    const struct credential_check *check;           /* answered with 0 or ERR_DENIED */
    void (*done)(struct password_history_write *w); /* once, possibly inside the call */
    uint32_t generation; /* as it was before the bind. Afterwards: the one to which an accepted password belongs */
    bool is_local;       /* as in struct attribute_update */
    bool recorded;       /* the history is up to date, so an accepted password may be cached */
    bool outdated;       /* the password must be refused, although the directory has accepted it */
    /* Private. */
    struct attribute_update update;
    uint16_t password;
    uint32_t decided_generation;
};
void password_history_write_start(struct services *services, struct password_history_write *w);

/* Adds the change that ends all that has logged in with the account's directory password. Set AttributesSet.notify. */
void password_history_end(struct store_view *v, struct arena *a, Merlion__AttributesSet *set, uint64_t account);

#endif
