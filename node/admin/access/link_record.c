#include "node/admin/access/link_record.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/mem.h"
#include "node/admin/access/role_grant.h"
#include "node/auth/session_credential.h"

#include <openssl/crypto.h>

enum { RECORD_VERSION = 1, RAW_SIZE = sizeof(uint64_t) + 32 };
_Static_assert((RAW_SIZE * 4 + 2) / 3 + 1 == LINK_SECRET_SIZE, "a secret fits");

const char *link_kind_name(enum link_kind kind)
{
    return kind == LINK_INVITE ? "invite" : kind == LINK_RESET ? "reset" : "administrator";
}

const char *link_objection(struct store_view *v, const struct store_account *account)
{
    if (account_uses_directory(v, account, NULL))
        return "has no local password: it is kept in the domain's LDAP directory";
    return account_logs_in(account->state) ? NULL : "is locked";
}

/* The hash covers what must not change while the link is valid. */
static struct body_hash link_hash(struct store_view *v, struct slice secret, const struct store_account *account)
{
    struct buf all = {0};
    buf_put_bytes(&all, account ? account->password : SLICE_LITERAL(""));
    buf_put_bytes(&all, account ? role_stored(v, account->id) : SLICE_LITERAL(""));
    buf_put_bytes(&all, secret);
    struct body_hash hash = body_hash_of(buf_slice(&all));
    buf_wipe(&all);
    return hash;
}

void link_generate(struct store_view *v, enum link_kind kind, const struct store_account *account, int64_t expires_ms,
                   char secret_r[LINK_SECRET_SIZE], struct buf *record)
{
    uint8_t raw[RAW_SIZE];
    struct buf text = {0};
    random_bytes(raw, sizeof raw);
    put_le64(raw, account ? account->id : 0);
    base64url_encode(slice_make(raw, sizeof raw), &text);
    snprintf(secret_r, LINK_SECRET_SIZE, "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
    struct body_hash hash = link_hash(v, buf_slice(&text), account);
    buf_put_u8(record, RECORD_VERSION);
    buf_put_u8(record, (uint8_t)kind);
    buf_put_u64(record, (uint64_t)expires_ms);
    buf_append(record, hash.b, sizeof hash.b);
    buf_wipe(&text);
    mem_wipe(raw, sizeof raw);
}

void link_remove_propose(struct arena *a, Merlion__AttributesSet *set, uint64_t account)
{
    Merlion__AttributeChange *change =
        attributes_command_add(a, set, owner_account(account), SLICE_LITERAL(LINK_ATTRIBUTE), SLICE_LITERAL(""));
    change->optional = true;
}

static bool secret_parse(struct slice secret, uint64_t *account_r)
{
    struct buf raw = {0};
    bool valid = secret.n == LINK_SECRET_SIZE - 1 && base64url_decode(secret, RAW_SIZE, &raw) == 0;
    *account_r = read_u64(&(struct reader){.in = buf_slice(&raw)});
    buf_wipe(&raw);
    return valid;
}

int link_find(struct store_view *v, struct slice secret, int64_t now_ms, struct link *link_r)
{
    uint64_t id;
    *link_r = (struct link){0};
    if (!secret_parse(secret, &id) ||
        store_attribute_get(v, link_owner(id), SLICE_LITERAL(LINK_ATTRIBUTE), &link_r->stored) ||
        (id && (store_account_get(v, id, &link_r->account) || link_objection(v, &link_r->account))))
        return ERR_NOTFOUND;
    struct body_hash given = link_hash(v, secret, id ? &link_r->account : NULL);
    struct reader r = {.in = link_r->stored};
    bool known = read_u8(&r) == RECORD_VERSION;
    link_r->kind = (enum link_kind)read_u8(&r);
    int64_t expires_ms = (int64_t)read_u64(&r);
    struct slice hash = read_exact(&r, sizeof given.b);
    bool valid = known && !r.failed && CRYPTO_memcmp(hash.p, given.b, hash.n) == 0 && now_ms < expires_ms;
    return valid ? 0 : ERR_NOTFOUND;
}
