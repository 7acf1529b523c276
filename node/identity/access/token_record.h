/* API tokens, as given to clients and as stored. Pure.
 *
 * A token is TOKEN_TEXT_PREFIX and the base64url form of 32 random bytes and the token's name. The name finds the record, a
 * cluster attribute, which holds the SHA-256 hash of the whole token. */
#ifndef NODE_ADMIN_TOKEN_RECORD_H
#define NODE_ADMIN_TOKEN_RECORD_H

#include "store/grants.h"

#define TOKEN_TEXT_PREFIX "merlion_"
enum { TOKEN_TEXT_SIZE = 144 };

/* name: 1 to TOKEN_NAME_MAX bytes. */
void token_generate(struct slice name, char text_r[TOKEN_TEXT_SIZE]);
/* The name of a token's attribute; empty if the name is too long. The slice points into key_r. */
struct slice token_key(struct slice name, char key_r[TOKEN_KEY_SIZE]);
/* The same from a token; empty if it is malformed. */
struct slice token_key_of_text(struct slice text, char key_r[TOKEN_KEY_SIZE]);

/* In constant time. */
bool token_record_matches(const struct token_record *t, struct slice text);
static inline bool token_record_expired(const struct token_record *t, int64_t now_ms)
{
    return t->expires_ms && now_ms >= t->expires_ms;
}

#endif
