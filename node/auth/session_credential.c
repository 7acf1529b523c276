#include "node/auth/session_credential.h"

#include "base/hash.h"
#include "node/auth/app_password.h"
#include "node/auth/protocols.h"
#include "node/directory/credential.h"

/* Offsets in a packed proof. The first bytes are random, as in a hash; the zeros behind them tell it from one. */
enum { ZEROS_AT = 4, KIND_AT = 19, EXPIRES_AT = 20, ID_AT = 24 };

struct login_proof session_credential_pack(const struct session_credential *c)
{
    struct login_proof p = {0};
    random_bytes(p.bytes, ZEROS_AT);
    p.bytes[KIND_AT] = (uint8_t)c->kind;
    put_le32(p.bytes + EXPIRES_AT, c->expires);
    put_le64(p.bytes + ID_AT, c->id);
    return p;
}

struct session_credential session_credential_unpack(const struct login_proof *p)
{
    static const uint8_t zeros[KIND_AT - ZEROS_AT];
    if (memcmp(p->bytes + ZEROS_AT, zeros, sizeof zeros) != 0)
        return (struct session_credential){.kind = CREDENTIAL_LOCAL_PASSWORD};
    return (struct session_credential){
        .kind = p->bytes[KIND_AT], .id = get_le64(p->bytes + ID_AT), .expires = get_le32(p->bytes + EXPIRES_AT)};
}

bool account_uses_directory(struct store_view *v, const struct store_account *a, struct slice *config_r)
{
    struct slice value, domain = slice_from(a->address, slice_find(a->address, '@') + 1);
    return store_attribute_get(v, owner_account(a->id), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_ID), &value) == 0 &&
           store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_LDAP), config_r ? config_r : &value) ==
               0;
}

uint64_t directory_password_version(struct store_view *v, uint64_t account)
{
    struct slice id, stamp;
    (void)store_attribute_get(v, owner_account(account), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_ID), &id);
    (void)store_attribute_get(v, owner_account(account), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_PASSWORD_STAMP), &stamp);
    uint8_t parts[16];
    put_le64(parts, checksum64(id));
    put_le64(parts + 8, checksum64(stamp));
    return checksum64(slice_make(parts, sizeof parts));
}

uint64_t account_password_version(struct store_view *v, const struct store_account *a)
{
    return account_uses_directory(v, a, NULL) ? directory_password_version(v, a->id) : checksum64(a->password);
}

static const char *app_password_revoked(struct store_view *v, uint64_t account, const char *protocol,
                                        struct session_credential *c, uint32_t now)
{
    struct app_passwords all;
    app_passwords_get(v, account, &all);
    const struct app_password *p = app_passwords_find_id(&all, c->id);
    if (!p || !(p->protocols & login_protocol_bit(protocol)))
        return "the app password was revoked";
    c->expires = p->expires;
    return app_password_expired(p, now) ? "the app password has expired" : NULL;
}

const char *session_credential_revoked(struct store_view *v, uint64_t account, const char *protocol,
                                       struct session_credential *c, uint32_t now)
{
    struct store_account a;
    if (c->kind == CREDENTIAL_TOKEN)
        return NULL;
    if (c->kind == CREDENTIAL_APP_PASSWORD)
        return app_password_revoked(v, account, protocol, c, now);
    if (c->kind == CREDENTIAL_DIRECTORY_PASSWORD && c->id != directory_password_version(v, account))
        return "the password was changed in the directory";
    if (store_account_get(v, account, &a) == 0 && app_password_policy_of_user(v, &a).required)
        return "the user must log in with an app password or a token";
    return NULL;
}
