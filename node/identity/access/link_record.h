/* One-time links, as given to people and as stored. Any thread.
 *
 * A link's secret is the base64url form of an account id and 32 random bytes. The id finds the record, which holds the secret's
 * SHA-256 hash. It is the attribute LINK_ATTRIBUTE of that account, or of the cluster for the console link, whose id is 0. So each
 * has one link at a time. */
#ifndef NODE_ADMIN_LINK_RECORD_H
#define NODE_ADMIN_LINK_RECORD_H

#include "base/buf.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/link_attribute.h"
#include "store/attributes.h"
#include "store/command.pb-c.h"

enum { LINK_SECRET_SIZE = 55 };

/* The numbers are stored. */
enum link_kind { LINK_INVITE = 1, LINK_RESET, LINK_ADMINISTRATOR };
/* "invite", "reset" or "administrator". */
const char *link_kind_name(enum link_kind kind);

/* Slices are valid until the view closes. */
struct link {
    enum link_kind kind;
    struct store_account account; /* all zero for LINK_ADMINISTRATOR */
    struct slice stored;
    struct slice token; /* the name of the API token that made it; empty: none did */
};

static inline struct attribute_owner link_owner(uint64_t account)
{
    return account ? owner_account(account) : owner_cluster();
}

struct link_request {
    enum link_kind kind;
    const struct store_account *account; /* NULL for LINK_ADMINISTRATOR */
    uint64_t maker;                      /* principal.account */
    struct slice token;                  /* principal_token */
    int64_t now_ms, expires_ms;
};
/* Makes a secret, and appends its record. That is bound to the account's present password, role and credential_version,
 * and to its maker and the maker's role or to its token. */
void link_generate(struct store_view *v, const struct link_request *r, char secret_r[LINK_SECRET_SIZE],
                   struct buf *record);
/* Adds the removal of the account's link, for a command that changes its role: the hash alone would match again once the former
 * role is back. */
void link_remove_propose(struct arena *a, Merlion__AttributesSet *set, uint64_t account);
/* The same for the links that the account has made. Needs STORE_FORMAT_SAFE_DEFAULTS. */
void links_made_end_propose(struct arena *a, Merlion__AttributesSet *set, uint64_t maker);
/* 0, ERR_NOTFOUND if the link is unknown, used, expired or void, or ERR_DENIED if its user may not log in to the web from the client's
 * address. The secret is compared in constant time. */
int link_find(struct store_view *v, struct slice secret, struct slice client, int64_t now_ms, struct link *link_r);
/* Has the account a link that has not expired? */
bool link_is_pending(struct store_view *v, const struct store_account *account, int64_t now_ms);
/* Has the account an invitation, perhaps an expired one, and still the password that it had then? */
bool link_invitation_is_unused(struct store_view *v, const struct store_account *account);

#endif
