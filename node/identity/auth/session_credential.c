#include "node/identity/auth/session_credential.h"

#include "base/hash.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/directory/credential.h"
#include "store/attribute_value.h"

/* Offsets in a packed proof. The first bytes are random, as in a hash; the zeros behind them tell it from one. */
enum { ZEROS_AT = 4, KIND_AT = 23, VERSION_AT = 24 };

struct login_proof session_credential_pack(const struct credential *c)
{
    struct login_proof p = {0};
    random_bytes(p.bytes, ZEROS_AT);
    p.bytes[KIND_AT] = (uint8_t)c->kind;
    put_le64(p.bytes + VERSION_AT, c->version);
    return p;
}

struct credential session_credential_unpack(const struct login_proof *p, uint64_t account)
{
    static const uint8_t zeros[KIND_AT - ZEROS_AT];
    if (memcmp(p->bytes + ZEROS_AT, zeros, sizeof zeros) != 0)
        return (struct credential){.kind = CREDENTIAL_LOCAL_PASSWORD, .account = account};
    return (struct credential){
        .kind = p->bytes[KIND_AT], .account = account, .version = get_le64(p->bytes + VERSION_AT)};
}

enum admission session_credential_admit(struct store_view *v, struct credential *c, const char *protocol,
                                        int64_t now_ms)
{
    struct web_logins list;
    if (c->kind != CREDENTIAL_WEB_LOGIN)
        return credential_admit(v, c, protocol, now_ms);
    web_logins_get(v, c->account, now_ms, &list);
    struct credential login = {
        .kind = c->kind, .account = c->account, .client = c->client, .login = web_logins_find(&list, c->version)};
    if (!login.login)
        return DENIED_REVOKED;
    if (second_factor_of_login(v, c->account, login.login) == SECOND_FACTOR_ENROLL)
        return DENIED_SECOND_FACTOR;
    return credential_admit(v, &login, PROTOCOL_WEBMAIL, now_ms);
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
    struct slice id = attribute_value(v, owner_account(account), ATTRIBUTE_DIRECTORY_ID);
    struct slice stamp = attribute_value(v, owner_account(account), ATTRIBUTE_DIRECTORY_PASSWORD_STAMP);
    uint8_t parts[16];
    put_le64(parts, checksum64(id));
    put_le64(parts + 8, checksum64(stamp));
    return checksum64(slice_make(parts, sizeof parts));
}
