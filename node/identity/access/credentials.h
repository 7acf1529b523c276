/* The principals of API tokens and of users with a role. Any thread. */
#ifndef NODE_ADMIN_CREDENTIALS_H
#define NODE_ADMIN_CREDENTIALS_H

#include "node/identity/access/principal.h"
#include "node/identity/access/token_record.h"
#include "store/store.h"

/* 0, or ERR_DENIED for a token that is unknown or not admitted (node/identity/auth/admission.h). now_ms: wall clock. */
int principal_of_token(struct store_view *v, struct slice token, struct slice client, int64_t now_ms,
                       struct principal *p_r);
/* The account that made the token; 0: none did. For a token of an earlier format, it is found by its address. */
uint64_t token_maker(struct store_view *v, const struct token_record *t);
/* A token is a program's if no user has made it, or if it has TOKEN_PROGRAM_MARK. Any other is its maker's, and follows the maker's
 * account from STORE_FORMAT_SAFE_DEFAULTS on. */
bool token_is_personal(const struct token_record *t);
/* Does this token follow its maker's account under the active format? */
bool token_follows_maker(struct store_view *v, const struct token_record *t);

enum token_standing {
    TOKEN_ACTIVE,
    TOKEN_PAUSED, /* the maker is locked, has left, or is in a suspended domain */
    TOKEN_ENDED,  /* the maker is gone, or no longer an administrator */
};
/* What the maker's account means for a personal token, whatever the format. Expiry does not count. */
enum token_standing token_maker_standing(struct store_view *v, const struct token_record *t);
/* The same if token_follows_maker, and otherwise TOKEN_ACTIVE. */
enum token_standing token_standing(struct store_view *v, const struct token_record *t);

/* The name of the API token that the principal is; empty if it is none. */
struct slice principal_token(const struct principal *p);
/* False: there is no token of this name. It may have expired. */
bool token_get(struct store_view *v, struct slice name, struct token_record *t_r);
/* token_record.maker for a token that this principal makes. */
uint64_t principal_maker(struct store_view *v, const struct principal *p);
/* With the role granted to the account, or ROLE_USER; `fresh` is false. 0 or ERR_NOTFOUND. It does not check that the account
 * may log in. */
int principal_of_account(struct store_view *v, uint64_t account, struct principal *p_r);

#endif
