#include "node/identity/access/link_record.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "node/identity/access/credentials.h"
#include "node/identity/auth/routed_secret.h"
#include "store/attribute_value.h"
#include "store/safe_defaults.h"

#include <openssl/crypto.h>

#define ROLE_CHANGE_ATTRIBUTE "role-change" /* of an account: random bytes, which are new at each change of its role */
enum { RECORD_VERSION = 1, RECORD_BOUND = 2, RECORD_BY_TOKEN = 3, RAW_SIZE = sizeof(uint64_t) + 32 };
_Static_assert((RAW_SIZE * 4 + 2) / 3 + 1 == LINK_SECRET_SIZE, "a secret fits");

const char *link_kind_name(enum link_kind kind)
{
    return kind == LINK_INVITE ? "invite" : kind == LINK_RESET ? "reset" : "administrator";
}

/* The hash covers what must not change while the link is valid, beside its version. */
static struct body_hash link_hash(struct store_view *v, struct slice secret, const struct store_account *account,
                                  uint64_t maker, const struct body_hash *token)
{
    AUTO_SECRET all = {};
    buf_put_bytes(&all, account ? account->password : SLICE_LITERAL(""));
    buf_put_bytes(&all, account ? role_stored(v, account->id) : SLICE_LITERAL(""));
    buf_put_bytes(&all, secret);
    if (maker) {
        buf_put_bytes(&all, role_stored(v, maker));
        buf_append_slice(&all, attribute_value(v, owner_account(maker), ROLE_CHANGE_ATTRIBUTE));
    }
    if (token)
        buf_append(&all, token->b, sizeof token->b);
    return body_hash_of(buf_slice(&all));
}

void link_generate(struct store_view *v, const struct link_request *r, char secret_r[LINK_SECRET_SIZE],
                   struct buf *record)
{
    uint8_t raw[RAW_SIZE];
    struct buf text = {0};
    bool by_token = r->token.n > 0;
    struct token_record token = {0};
    if (by_token)
        (void)token_get(v, r->token, &token); /* if it has just been revoked, the link never works */
    random_bytes(raw, sizeof raw);
    put_le64(raw, r->account ? r->account->id : 0);
    base64url_encode(slice_make(raw, sizeof raw), &text);
    snprintf(secret_r, LINK_SECRET_SIZE, "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
    struct body_hash hash = link_hash(v, buf_slice(&text), r->account, r->maker, by_token ? &token.hash : NULL);
    buf_put_u8(record, by_token ? RECORD_BY_TOKEN : RECORD_BOUND);
    buf_put_u8(record, (uint8_t)r->kind);
    buf_put_u64(record, (uint64_t)r->expires_ms);
    buf_append(record, hash.b, sizeof hash.b);
    buf_put_u64(record, credential_version(v, r->account, CREDENTIAL_LINK));
    buf_put_u64(record, (uint64_t)r->now_ms);
    buf_put_u64(record, r->maker);
    if (by_token)
        buf_put_bytes(record, r->token);
    buf_wipe(&text);
    mem_wipe(raw, sizeof raw);
}

void link_remove_propose(struct arena *a, Merlion__AttributesSet *set, uint64_t account)
{
    Merlion__AttributeChange *change =
        attributes_command_add(a, set, owner_account(account), SLICE_LITERAL(LINK_ATTRIBUTE), SLICE_LITERAL(""));
    change->optional = true;
}

void links_made_end_propose(struct arena *a, Merlion__AttributesSet *set, uint64_t maker)
{
    uint8_t value[8];
    random_bytes(value, sizeof value);
    Merlion__AttributeChange *change = attributes_command_add(
        a, set, owner_account(maker), SLICE_LITERAL(ROLE_CHANGE_ATTRIBUTE), slice_make(value, sizeof value));
    change->optional = true;
}

static bool secret_parse(struct slice secret, uint64_t *account_r)
{
    AUTO_SECRET raw = {};
    bool valid = secret.n == LINK_SECRET_SIZE - 1 && base64url_decode(secret, RAW_SIZE, &raw) == 0;
    *account_r = read_u64(&(struct reader){.in = buf_slice(&raw)});
    return valid;
}

/* False: the record is unreadable. */
static bool record_read(struct link *link, struct credential *c, struct slice *hash_r)
{
    struct reader r = {.in = link->stored};
    uint8_t version = read_u8(&r);
    link->kind = (enum link_kind)read_u8(&r);
    c->expires_ms = (int64_t)read_u64(&r);
    *hash_r = read_exact(&r, BODY_HASH_SIZE);
    if (version >= RECORD_BOUND) {
        c->version = read_u64(&r);
        c->issued_ms = (int64_t)read_u64(&r);
        c->maker = read_u64(&r);
    }
    if (version == RECORD_BY_TOKEN)
        link->token = read_bytes(&r, TOKEN_NAME_MAX);
    return !r.failed && version >= RECORD_VERSION && version <= RECORD_BY_TOKEN;
}

int link_find(struct store_view *v, struct slice secret, struct slice client, int64_t now_ms, struct link *link_r)
{
    struct credential c = {.kind = CREDENTIAL_LINK};
    struct slice hash;
    *link_r = (struct link){0};
    secret = routed_secret_value(secret);
    if (!secret_parse(secret, &c.account) ||
        store_attribute_get(v, link_owner(c.account), SLICE_LITERAL(LINK_ATTRIBUTE), &link_r->stored) ||
        (c.account && store_account_get(v, c.account, &link_r->account)) || !record_read(link_r, &c, &hash))
        return ERR_NOTFOUND;
    struct token_record token;
    bool by_token = link_r->token.n > 0;
    if (by_token && (!token_get(v, link_r->token, &token) || token_standing(v, &token) != TOKEN_ACTIVE))
        return ERR_NOTFOUND;
    c.token_maker = by_token ? token_maker(v, &token) : 0;
    struct body_hash given =
        link_hash(v, secret, c.account ? &link_r->account : NULL, c.maker, by_token ? &token.hash : NULL);
    if (CRYPTO_memcmp(hash.p, given.b, hash.n) != 0)
        return ERR_NOTFOUND;
    if (store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS)
        c.client = client;
    enum admission verdict = credential_admit(v, &c, NULL, now_ms);
    return verdict == ADMITTED ? 0 : verdict == DENIED_NETWORK ? ERR_DENIED : ERR_NOTFOUND;
}

bool link_is_pending(struct store_view *v, const struct store_account *account, int64_t now_ms)
{
    struct link link = {0};
    struct credential c = {0};
    struct slice hash;
    (void)store_attribute_get(v, link_owner(account->id), SLICE_LITERAL(LINK_ATTRIBUTE), &link.stored);
    return record_read(&link, &c, &hash) && now_ms < c.expires_ms;
}

bool link_invitation_is_unused(struct store_view *v, const struct store_account *account)
{
    struct link link = {0};
    struct credential c = {0};
    struct slice hash;
    (void)store_attribute_get(v, link_owner(account->id), SLICE_LITERAL(LINK_ATTRIBUTE), &link.stored);
    return record_read(&link, &c, &hash) && link.kind == LINK_INVITE &&
           c.version == credential_version(v, account, CREDENTIAL_LINK);
}
