/* Roles and API tokens as they are stored, in attributes of the cluster. node/identity/access interprets them. Any thread.
 *
 * A grant is GRANT_VERSION u8, the role's name, confined u8, and the number of domains u8, each with its DOMAIN_ID_ATTRIBUTE and name. */
#ifndef STORE_GRANTS_H
#define STORE_GRANTS_H

#include "base/buf.h"
#include "base/hash.h"
#include "store/attributes.h"

#define ROLE_PREFIX "role/" /* of the cluster; followed by the account id in 16 hex digits */
enum { ROLE_KEY_SIZE = sizeof ROLE_PREFIX + 16, GRANT_VERSION = 1 };

/* The name of the attribute that holds a user's grant; the slice points into key_r. */
struct slice role_key(uint64_t account, char key_r[ROLE_KEY_SIZE]);
/* 0 if the name is not such a key. */
uint64_t role_key_account(struct slice key);
/* The stored grant of a user; empty if there is none. */
struct slice role_stored(struct store_view *v, uint64_t account);
/* Is its user gone? False also for a user in the copy of a domain that is elsewhere. */
bool role_is_stale(struct store_view *v, struct slice key);

/* A grant with regard to the domain that has this id. */
struct grant_scope {
    struct slice role;
    bool has_domain; /* it is confined, and lists the domain */
    bool has_others; /* it is not confined, or lists another */
};
struct grant_scope grant_scope_of(struct slice grant, struct slice domain_id);
static inline bool grant_is_only_there(struct grant_scope scope)
{
    return scope.has_domain && !scope.has_others;
}

#define TOKEN_PREFIX "api-token/" /* followed by the name */
enum {
    TOKENS_MAX = 1000,
    TOKEN_NAME_MAX = 64,
    TOKEN_KEY_SIZE = sizeof TOKEN_PREFIX + TOKEN_NAME_MAX,
    TOKEN_ACTOR_MAX = 336,
};

struct token_record {
    struct body_hash hash;
    int64_t created_ms, expires_ms; /* expires_ms 0: never */
    struct slice created_by;
    struct slice grant;
    uint64_t maker; /* the account that made it, directly or through another token; or 0 */
};

/* Begins token_record.created_by of a token that is for a program, although a user has made it. Releases before 0.9.0 only show it. */
#define TOKEN_PROGRAM_MARK "program:"
static inline bool token_has_program_mark(const struct token_record *t)
{
    return slice_eq(slice_first(t->created_by, strlen(TOKEN_PROGRAM_MARK)), SLICE_LITERAL(TOKEN_PROGRAM_MARK));
}

void token_record_encode(const struct token_record *t, struct buf *out);
/* The slices point into `stored`. */
bool token_record_decode(struct slice stored, struct token_record *t_r);
/* Such a token moves with its domain. */
bool token_is_only_for(struct slice stored, struct slice domain_id);
unsigned store_token_count(struct store_view *v);

#endif
