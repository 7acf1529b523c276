/* Accounts that nobody can log in to, whatever their lock says: shared mailboxes and leavers. Any thread. */
#ifndef NODE_AUTH_ACCOUNT_KIND_H
#define NODE_AUTH_ACCOUNT_KIND_H

#include "store/attributes.h"

/* Attributes of an account. */
#define SHARED_MAILBOX_ATTRIBUTE "shared-mailbox" /* "1" */
#define LEAVER_ATTRIBUTE "leaver"                 /* node/admin/common/leaver_record.h */

enum account_kind { KIND_USER, KIND_SHARED, KIND_LEAVER };

static inline enum account_kind account_kind_get(struct store_view *v, uint64_t account)
{
    struct slice value;
    if (store_attribute_get(v, owner_account(account), SLICE_LITERAL(LEAVER_ATTRIBUTE), &value) == 0)
        return KIND_LEAVER;
    if (store_attribute_get(v, owner_account(account), SLICE_LITERAL(SHARED_MAILBOX_ATTRIBUTE), &value) == 0)
        return KIND_SHARED;
    return KIND_USER;
}

/* The JSON member "kind". */
static inline const char *account_kind_name(enum account_kind kind)
{
    return kind == KIND_LEAVER ? "leaver" : kind == KIND_SHARED ? "shared" : "user";
}

#endif
