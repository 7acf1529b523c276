/* The revocation list of a user, a domain, an alias or the cluster: digests of the grants that were replaced or removed, such as a
 * password, an app password, a forward's target or a share. A restore and `mailctl apply` consult it, so that an old backup or export
 * does not give them back. A command that gives a grant again takes it off the list.
 *
 * The store keeps the lists from STORE_FORMAT_SAFE_DEFAULTS on, as internal settings (store/apply/revocations.c). A user's list is
 * found by the account's identity. A removal adds the user's restrictions, and leaves a copy under the address. Any thread. */
#ifndef STORE_REVOCATIONS_H
#define STORE_REVOCATIONS_H

#include "base/buf.h"
#include "store/store.h"

constexpr size_t REVOCATIONS_MAX = 1024; /* in one list; the oldest are dropped */
constexpr size_t REVOCATIONS_KEY_SIZE = sizeof "revocations/" + 16;

struct revocations {
    struct slice digests; /* u64 each, the oldest first */
    /* The rest describes a user at their last removal, and is zero otherwise. */
    uint8_t state;       /* enum account_state */
    uint64_t password;   /* grant_digest("password", hash) */
    uint64_t factor;     /* the digest of the second factor; 0: none */
    struct slice limits; /* attributes, each as its name and its value in the form of buf_put_bytes */
};

/* name: an identity (store/account_identity.h), an address, a domain or "cluster". */
struct slice revocations_key(struct slice name, char out[REVOCATIONS_KEY_SIZE]);
/* The slices point into `record`. An empty one is an empty list. */
struct revocations revocations_read(struct slice record);
void revocations_write(const struct revocations *list, struct buf *out);
bool revocations_have(const struct revocations *list, uint64_t digest);

/* Each lock includes the weaker ones: active, no-sending, no-login, locked. */
static inline bool account_state_is_stricter(enum account_state a, enum account_state b)
{
    return a != b && a != ACCOUNT_ACTIVE && (b == ACCOUNT_ACTIVE || a < b);
}

/* ---- digests, which are never 0 ---- */

/* Stands in the list of an address for a grant that its user still had at their removal. Only that address's next owner is denied it. */
static inline uint64_t grant_digest_left(uint64_t digest)
{
    return digest ^ 2;
}
/* kind: "password", "script", "role", or the name of an attribute. */
uint64_t grant_digest(const char *kind, struct slice value);
/* For what is given to an address, in any case. kind: "forward", "share", "acl", or "dav"; detail: what tells two of them apart. */
uint64_t grant_digest_to(const char *kind, struct slice address, uint64_t detail);
static inline uint64_t grant_digest_of_share(struct slice member, uint32_t rights, bool send_as)
{
    return grant_digest_to("share", member, (uint64_t)rights << 1 | send_as);
}
/* In the list of a removed address, for something that sent mail to it or was shared with it: an alias, a user, a domain or a setting. */
static inline uint64_t grant_digest_of_referrer(struct slice name)
{
    return grant_digest_to("referrer", name, 0);
}
/* The end of a value of the attribute "totp": the number of its recovery codes, and their hashes. Empty if there are no codes. */
struct slice recovery_codes_find(struct slice totp);
/* Takes the next grant off an attribute's value, and returns its digest; 0 at the end. Only the app passwords have several. *entry_r
 * is the part of the value that holds it. */
uint64_t attribute_grant_next(struct slice name, struct slice value, size_t *offset, struct slice *entry_r);

/* ---- reading; owner: an address, a domain or "cluster" ---- */

/* The list of the account with that address, which may be hidden; otherwise that of the name. Valid until the view closes. */
struct revocations store_revocations(struct store_view *v, struct slice owner);
/* It also consults what earlier accounts with that address have left, because `mailctl apply` creates a user as a new account.
 * For an account that has taken over the address, all that they had counts as revoked. */
bool store_is_revoked(struct store_view *v, struct slice owner, uint64_t digest);
/* Whether a removed user's password was changed after it had this hash. A new hash of the same password is no change. */
bool revocations_have_password(const struct revocations *list, struct slice hash);

#endif
