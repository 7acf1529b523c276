/* Credential admission: the rules of admission.h. Any thread. */
#include "node/identity/auth/admission.h"

#include "base/hash.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/password_history.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login.h"
#include "node/identity/directory/credential.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/domain_limits.h"
#include "store/clock_gap.h"
#include "store/removed_users.h"

/* ---- versions ---- */

static struct slice provider_of(struct store_view *v, const struct store_account *a)
{
    return attribute_value(v, owner_domain(address_domain(a->address)), ATTRIBUTE_OIDC);
}

bool account_has_provider(struct store_view *v, const struct store_account *a)
{
    return provider_of(v, a).n > 0;
}

/* 0: never. */
int64_t credentials_revoked_ms(struct store_view *v, uint64_t account)
{
    return (int64_t)slice_u64_or(attribute_value(v, owner_account(account), REVOKED_ATTRIBUTE), INT64_MAX, 0);
}

enum credential_kind account_password_kind(struct store_view *v, const struct store_account *a)
{
    return account_uses_directory(v, a, NULL) ? CREDENTIAL_DIRECTORY_PASSWORD : CREDENTIAL_LOCAL_PASSWORD;
}

uint64_t account_password_version(struct store_view *v, const struct store_account *a)
{
    if (account_password_kind(v, a) == CREDENTIAL_LOCAL_PASSWORD)
        return checksum64(a->password);
    return directory_password_version(v, a->id) +
           password_history_generation(attribute_value(v, owner_account(a->id), PASSWORD_HISTORY_ATTRIBUTE));
}

static uint64_t renewal(struct store_view *v)
{
    struct slice renewed = {0};
    (void)store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed);
    return checksum64(renewed);
}

/* Stored in web logins and links, so the layout is fixed. */
static uint64_t web_version(struct store_view *v, const struct store_account *a)
{
    uint8_t parts[40];
    put_le64(parts, a->id);
    put_le64(parts + 8, account_password_version(v, a));
    put_le64(parts + 16,
             checksum64(attribute_value(v, owner_domain(address_domain(a->address)), WEB_GENERATION_ATTRIBUTE)));
    put_le64(parts + 24, renewal(v));
    put_le64(parts + 32, (uint64_t)a->created_ms); /* restored into another cluster, it may get the same id */
    return checksum64(slice_make(parts, sizeof parts)) | 1;
}

uint64_t credential_version(struct store_view *v, const struct store_account *a, enum credential_kind kind)
{
    if (!a)
        return renewal(v) | 1;
    if (kind == CREDENTIAL_OAUTH_TOKEN) {
        uint64_t reinstated_s = 0;
        (void)slice_u64(attribute_value(v, owner_account(a->id), REINSTATED_ATTRIBUTE), INT64_MAX, &reinstated_s);
        return checksum64(provider_of(v, a)) + (uint64_t)credentials_revoked_ms(v, a->id) + reinstated_s;
    }
    if (kind == CREDENTIAL_LOCAL_PASSWORD || kind == CREDENTIAL_DIRECTORY_PASSWORD)
        return account_password_version(v, a);
    return web_version(v, a);
}

/* ---- the rules of each kind ---- */

enum admission account_admit(struct store_view *v, const struct store_account *a, const char *protocol)
{
    if (!account_logs_in(a->state) || account_kind_get(v, a->id) != KIND_USER)
        return DENIED_LOCKED;
    if (store_account_suspended(v, a->id))
        return DENIED_SUSPENDED;
    return protocol && protocol_is_off(v, a, protocol) ? DENIED_PROTOCOL_OFF : ADMITTED;
}

/* A clock jump that now_ms ignores may be real. It counts, unless the cluster has issued the credential since. */
static bool has_expired(struct store_view *v, const struct credential *c, int64_t now_ms)
{
    if (c->expires_ms == 0)
        return false;
    const struct clock_gaps gaps = clock_gaps_get(v);
    const int64_t stamp_ms = c->kind == CREDENTIAL_OAUTH_TOKEN ? 0 : c->issued_ms;
    return now_ms + clock_gaps_ignored_ms(&gaps, stamp_ms, now_ms) >= c->expires_ms;
}

static enum admission password_admit(struct store_view *v, const struct store_account *a, const struct credential *c,
                                     const char *protocol)
{
    if (c->kind != account_password_kind(v, a))
        return DENIED_SUPERSEDED;
    return protocol && app_password_policy_of_user(v, a).required ? DENIED_APP_PASSWORD_REQUIRED : ADMITTED;
}

static enum admission app_password_admit(struct store_view *v, struct credential *c, const char *protocol,
                                         int64_t now_ms)
{
    struct app_passwords all;
    app_passwords_get(v, c->account, &all);
    const struct app_password *p = app_passwords_find_id(&all, c->version);
    if (!p)
        return DENIED_REVOKED;
    if (c->client.p && !app_password_allows_client(p, c->client))
        return DENIED_NETWORK;
    c->issued_ms = (int64_t)p->created * 1000;
    c->expires_ms = (int64_t)p->expires * 1000;
    if (has_expired(v, c, now_ms))
        return DENIED_EXPIRED;
    return protocol && (p->protocols & login_protocol_scopes(protocol)) ? ADMITTED : DENIED_OTHER_PROTOCOL;
}

static enum admission oauth_token_admit(struct store_view *v, const struct credential *c)
{
    const int64_t revoked_ms = store_latest_ms(v, credentials_revoked_ms(v, c->account));
    return c->issued_ms && c->issued_ms <= revoked_ms ? DENIED_REVOKED : ADMITTED;
}

/* A user who has yet to enroll a required second factor is admitted, for that alone (principal.must_enroll). */
static enum admission web_login_admit(struct store_view *v, const struct store_account *a,
                                      const struct web_login *login)
{
    if (login->oidc && !account_has_provider(v, a))
        return DENIED_SUPERSEDED;
    return second_factor_of_login(v, a->id, login) == SECOND_FACTOR_UNPROVEN ? DENIED_SECOND_FACTOR : ADMITTED;
}

/* The maker has seen the secret, and must not keep a way in through it. */
static enum admission link_admit(struct store_view *v, const struct store_account *a, const struct credential *c)
{
    struct store_account maker;
    if (a && account_password_kind(v, a) != CREDENTIAL_LOCAL_PASSWORD)
        return DENIED_SUPERSEDED;
    if (c->maker && (store_account_get(v, c->maker, &maker) != 0 || account_admit(v, &maker, NULL) != ADMITTED ||
                     c->issued_ms <= credentials_revoked_ms(v, c->maker)))
        return DENIED_REVOKED;
    return c->token_maker && c->issued_ms <= credentials_revoked_ms(v, c->token_maker) ? DENIED_REVOKED : ADMITTED;
}

/* Billing may still read a suspended domain's usage. */
static enum admission api_token_admit(struct store_view *v, const struct credential *c)
{
    for (unsigned i = 0; i < c->domain_n; i++)
        if (store_domain_suspension(v, c->domains[i]) == DOMAIN_ACTIVE)
            return ADMITTED;
    return c->domain_n && !c->read_only ? DENIED_SUSPENDED : ADMITTED;
}

static enum admission kind_admit(struct store_view *v, const struct store_account *a, struct credential *c,
                                 const char *protocol, int64_t now_ms)
{
    if (c->kind == CREDENTIAL_APP_PASSWORD)
        return app_password_admit(v, c, protocol, now_ms);
    if (c->version && c->version != credential_version(v, a, c->kind))
        return DENIED_SUPERSEDED;
    if (has_expired(v, c, now_ms))
        return DENIED_EXPIRED;
    if (c->kind == CREDENTIAL_API_TOKEN)
        return api_token_admit(v, c);
    if (c->kind == CREDENTIAL_LINK)
        return link_admit(v, a, c);
    if (!a)
        return DENIED_NO_USER;
    if (c->kind == CREDENTIAL_OAUTH_TOKEN)
        return oauth_token_admit(v, c);
    return c->kind == CREDENTIAL_WEB_LOGIN ? web_login_admit(v, a, c->login) : password_admit(v, a, c, protocol);
}

/* A suspension and a protocol switch come last: the client is told of them, so its credential must be valid otherwise. */
enum admission credential_admit(struct store_view *v, struct credential *c, const char *protocol, int64_t now_ms)
{
    struct store_account a;
    if (c->account && store_account_get(v, c->account, &a) != 0)
        return DENIED_NO_USER;
    enum admission of_account = c->account ? account_admit(v, &a, protocol) : ADMITTED;
    if (of_account == DENIED_LOCKED)
        return of_account;
    if (c->account && c->client.p && !account_allows_client(v, &a, network_scope_of(protocol), c->client))
        return DENIED_NETWORK;
    enum admission of_kind = kind_admit(v, c->account ? &a : NULL, c, protocol, now_ms);
    return of_kind != ADMITTED ? of_kind : of_account;
}
