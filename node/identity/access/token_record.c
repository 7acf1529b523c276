#include "node/identity/access/token_record.h"

#include "base/auto.h"
#include "base/base64.h"
#include "node/identity/access/principal.h"

#include <openssl/crypto.h>

enum { SECRET_BYTES = 32 };
_Static_assert((int)ADMIN_ACTOR_MAX == TOKEN_ACTOR_MAX, "any actor can be stored");
_Static_assert(sizeof TOKEN_TEXT_PREFIX + (size_t)(SECRET_BYTES + TOKEN_NAME_MAX + 2) / 3 * 4 <= TOKEN_TEXT_SIZE,
               "the longest token fits");

void token_generate(struct slice name, char text_r[TOKEN_TEXT_SIZE])
{
    uint8_t raw[SECRET_BYTES + TOKEN_NAME_MAX];
    struct buf text = {0};
    random_bytes(raw, SECRET_BYTES);
    memcpy(raw + SECRET_BYTES, name.p, name.n);
    base64url_encode(slice_make(raw, SECRET_BYTES + name.n), &text);
    snprintf(text_r, TOKEN_TEXT_SIZE, TOKEN_TEXT_PREFIX "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
    buf_wipe(&text);
    mem_wipe(raw, sizeof raw);
}

struct slice token_key(struct slice name, char key_r[TOKEN_KEY_SIZE])
{
    key_r[0] = 0;
    if (name.n > 0 && name.n <= TOKEN_NAME_MAX)
        snprintf(key_r, TOKEN_KEY_SIZE, TOKEN_PREFIX "%.*s", (int)name.n, (const char *)name.p);
    return slice_str(key_r);
}

struct slice token_key_of_text(struct slice text, char key_r[TOKEN_KEY_SIZE])
{
    struct slice prefix = SLICE_LITERAL(TOKEN_TEXT_PREFIX);
    AUTO_SECRET raw = {};
    bool valid = text.n < TOKEN_TEXT_SIZE && slice_eq(slice_first(text, prefix.n), prefix) &&
                 base64url_decode(slice_from(text, prefix.n), SECRET_BYTES + TOKEN_NAME_MAX, &raw) == 0;
    return token_key(valid ? slice_from(buf_slice(&raw), SECRET_BYTES) : SLICE_LITERAL(""), key_r);
}

bool token_record_matches(const struct token_record *t, struct slice text)
{
    struct body_hash hash = body_hash_of(text);
    return CRYPTO_memcmp(hash.b, t->hash.b, sizeof hash.b) == 0;
}
