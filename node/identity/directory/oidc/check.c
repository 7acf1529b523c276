#include "node/identity/directory/oidc/check.h"

#include "base/auto.h"
#include "base/domain_part.h"
#include "base/json.h"
#include "node/identity/directory/address_tenure.h"
#include "node/identity/directory/old_login.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/clock_gap.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CACHE_S = 60,        /* how long a revoked token or a withdrawn key may go unnoticed by cached logins */
    USER_NAME_MAX = 320, /* bytes of a user claim */
    CANDIDATES_MAX = 8,  /* addresses in a token that are tried when the client has named no user */
    OPAQUE_MAX = 8192,   /* bytes */
};

static const char unavailable[] = "the OIDC provider is unavailable";
static const char busy[] = "too many logins are waiting for the OIDC provider";

void token_check_open(struct token_check *c)
{
    c->is_jwt = jwt_parse(c->credential->secret, &c->jwt) == 0;
}

/* During a clock jump either time may be the provider's, and only the later one admits no expired token. */
static int64_t now_ms(const struct token_check *c)
{
    struct replication *r = c->provider->context->services->replication;
    return replication_clock_jump_ms(r) > 0 ? replication_median_ms(r) : replication_trusted_ms(r);
}

void token_check_end(struct token_check *c, int status, const char *reason)
{
    c->credential->status = status;
    c->credential->reason = reason;
    c->credential->cache_s = 0;
    if (status == 0) {
        int64_t remaining_s = c->expires_s - now_ms(c) / 1000 - 1;
        c->credential->account = c->account;
        c->credential->issued_s = c->issued_s;
        c->credential->cache_s = (uint32_t)(remaining_s > CACHE_S ? CACHE_S : remaining_s > 0 ? remaining_s : 0);
    }
    jwt_close(&c->jwt);
    json_decref(c->nameless);
    c->done(c);
}

static void fail_temporarily(struct token_check *c, int status)
{
    token_check_end(c, status, status == ERR_BUSY ? busy : unavailable);
}

/* ---- users ---- */

/* Only ASCII letters are folded: no other character may turn one user's name into another's. */
static bool address_make(struct store_view *v, const char *name, const char *bare_domain, char out[ADDRESS_TEXT_MAX])
{
    char text[ADDRESS_TEXT_MAX];
    bool bare = strchr(name, '@') == NULL;
    if (strlen(name) > USER_NAME_MAX || (bare && !bare_domain))
        return false;
    snprintf(text, sizeof text, "%s%s%s", name, bare ? "@" : "", bare ? bare_domain : "");
    address_to_find(v, slice_str(text), out);
    slice_lower(out, slice_str(out));
    return true;
}

static struct slice primary_domain_of(struct store_view *v, struct slice address)
{
    return store_domain_primary(v, domain_part_or_all(address));
}

static bool is_user_claim(struct store_view *v, struct slice domain, const char *claim)
{
    struct slice stored;
    AUTO(oidc_config) config = {0};
    return store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_OIDC), &stored) == 0 &&
           oidc_config_parse(stored, &config) == NULL && strcmp(config.policy.user_claim, claim) == 0;
}

/* The claims are not verified yet. They only select the provider, which then checks everything. */
static int account_guess(json_t *claims, struct store_view *v, struct store_account *account_r)
{
    char address[ADDRESS_TEXT_MAX];
    unsigned tried = 0;
    for (void *at = json_object_iter(claims); at && tried < CANDIDATES_MAX; at = json_object_iter_next(claims, at)) {
        const char *value = json_string_value(json_object_iter_value(at));
        if (!value || !address_make(v, value, NULL, address))
            continue;
        tried++;
        if ((store_account_find(v, slice_str(address), account_r) == 0 ||
             old_login_find(v, slice_str(address), 0, account_r, NULL)) && /* account_match checks its end */
            is_user_claim(v, primary_domain_of(v, account_r->address), json_object_iter_key(at)))
            return 0;
    }
    return ERR_NOTFOUND;
}

int token_check_domain(const struct token_check *c, struct store_view *v, char out[ADDRESS_TEXT_MAX])
{
    struct store_account account;
    uint64_t claimed = c->credential->account;
    if ((claimed ? store_account_get(v, claimed, &account) : account_guess(c->jwt.claims, v, &account)) != 0)
        return ERR_NOTFOUND;
    struct slice domain = primary_domain_of(v, account.address);
    snprintf(out, ADDRESS_TEXT_MAX, "%.*s", (int)domain.n, (const char *)domain.p);
    return 0;
}

/* An alias does not count, unless it is an old login: it may lead to several users. Returns NULL, or the reason for a refusal. */
static const char *account_match(struct token_check *c, struct store_view *v, const json_t *claims,
                                 struct claims_result *result)
{
    const struct provider *p = c->provider;
    const json_t *issued = json_object_get(claims, "iat");
    struct store_account account;
    struct old_login old = {0};
    if (!address_make(v, result->user, p->config.bare_names ? p->domain : NULL, c->address))
        return "the token's user claim is not an email address";
    if (!slice_eq(primary_domain_of(v, slice_str(c->address)), slice_str(p->domain)))
        return "the token is for a user of another domain";
    if (store_account_find(v, slice_str(c->address), &account) != 0 &&
        !(old_login_find(v, slice_str(c->address), now_ms(c), &account, &old) &&
          slice_eq(primary_domain_of(v, account.address), slice_str(p->domain))))
        return "the token is for an unknown user";
    if (c->credential->account && c->credential->account != account.id)
        return "the token is for another user";
    double issued_s = json_number_value(issued);
    bool covered = old.account ? issued_s >= (double)store_latest_s(v, old.since_s)
                               : address_tenure_covers_token(v, &account, slice_str(c->address), issued_s);
    if (json_is_number(issued) && !covered) {
        result->claim = "iat";
        return "the token was issued before the account got its address";
    }
    c->account = account.id;
    c->issued_s = issued_s > 0 && issued_s < UINT32_MAX ? (int64_t)issued_s : 0;
    return NULL;
}

/* ---- claims ---- */

static void evidence_set(struct token_check *c, const json_t *object, const char *name)
{
    char *value = json_dumps(json_object_get(object, name), JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII);
    snprintf(c->evidence, sizeof c->evidence, "%.60s is %.200s", name, value ? value : "missing");
    free(value);
}

/* Returns NULL, or the reason for a refusal. */
static const char *id_token_claims_check(const struct token_check *c, int64_t now_s, struct claims_result *result_r)
{
    const struct oidc_config *config = &c->provider->config;
    json_t *claims = c->jwt.claims;
    json_t *audiences = json_pack("[s]", config->client_id);
    const struct claims_policy policy = {config->policy.issuer, audiences, NULL, config->policy.user_claim};
    const json_t *party = json_object_get(claims, "azp");
    json_object_del(claims,
                    "typ"); /* Keycloak's "ID", which rules out an access token; here the nonce tells them apart */
    const char *refusal = claims_check(claims, CLAIMS_JWT, &policy, now_s, result_r);
    json_decref(audiences);
    if (refusal)
        return refusal;
    if (party && !slice_eq(slice_str(json_string_value(party)), slice_str(config->client_id)))
        return "the ID token was issued to another client";
    if (!slice_eq(json_get_slice(claims, "nonce"), slice_str(c->nonce)))
        return "the ID token belongs to another login";
    const int64_t ignored_s = (now_ms(c) - replication_clock_ms(c->provider->context->services->replication)) / 1000;
    if (c->authenticated_since_s && json_number_value(json_object_get(claims, "auth_time")) <
                                        (double)(c->authenticated_since_s + ignored_s - CLAIMS_CLOCK_SKEW_S))
        return "the provider has not authenticated the user again";
    return NULL;
}

static enum claims_source source_of(const struct token_check *c)
{
    if (c->is_jwt)
        return CLAIMS_JWT;
    return oidc_config_is_google(&c->provider->config) ? CLAIMS_TOKENINFO : CLAIMS_INTROSPECTION;
}

/* False: the check has ended. True also if only the user is missing, the first time: then c->nameless is set. */
static bool claims_accept(struct token_check *c, const json_t *claims)
{
    struct claims_result result;
    struct store_view *v;
    int64_t now_s = now_ms(c) / 1000;
    const char *refusal = c->nonce ? id_token_claims_check(c, now_s, &result)
                                   : claims_check(claims, source_of(c), &c->provider->config.policy, now_s, &result);
    if (result.lacks_user && !c->nonce && !c->nameless) {
        c->nameless = json_deep_copy(claims);
        return true;
    }
    if (!refusal) {
        if (store_view_open(c->provider->context->services->store, &v) != 0) {
            token_check_end(c, ERR_UNAVAILABLE, "cannot read the metadata store");
            return false;
        }
        const struct clock_gaps gaps = clock_gaps_get(v);
        if (!clock_gaps_cover(&gaps, replication_clock_jump_ms(c->provider->context->services->replication))) {
            store_view_close(&v);
            token_check_end(c, ERR_UNAVAILABLE, "the clocks have jumped, and the leader has not recorded that yet");
            return false;
        }
        refusal = account_match(c, v, claims, &result);
        store_view_close(&v);
    }
    c->expires_s = now_s + result.lifetime_s;
    c->credential->expires_s = result.lifetime_s ? c->expires_s : now_s + 60;
    if (!refusal)
        return true;
    evidence_set(c, claims, result.claim);
    token_check_end(c, ERR_DENIED, refusal);
    return false;
}

static void refresh_await(struct token_check *c, void (*done)(struct refresh_wait *w, int status))
{
    c->wait.done = done;
    int rc = provider_refresh_wait(c->provider, &c->wait);
    if (rc != 0)
        fail_temporarily(c, rc);
}

/* ---- UserInfo ---- */

static void userinfo_got(struct introspection *i, int status, const json_t *userinfo)
{
    struct token_check *c = container_of(i, struct token_check, introspection);
    if (status == ERR_DENIED) {
        token_check_end(c, status, "the token does not name the user, and the provider's UserInfo endpoint refuses it");
    } else if (status != 0) {
        fail_temporarily(c, status);
    } else if (!claims_add_userinfo(c->nameless, userinfo, c->provider->config.policy.user_claim)) {
        evidence_set(c, userinfo, "sub");
        token_check_end(c, ERR_DENIED, "UserInfo is not about the token's subject");
    } else if (claims_accept(c, c->nameless)) {
        token_check_end(c, 0, NULL);
    }
}

/* The provider vouches for the claims, by its signature or by introspection. */
static void claims_verified(struct token_check *c)
{
    if (!c->nameless) {
        token_check_end(c, 0, NULL);
    } else if (c->provider->userinfo_endpoint.url && json_is_string(json_object_get(c->nameless, "sub"))) {
        c->introspection =
            (struct introspection){.userinfo = true, .token = c->credential->secret, .done = userinfo_got};
        provider_introspect(c->provider, &c->introspection);
    } else {
        evidence_set(c, c->nameless, c->provider->config.policy.user_claim);
        token_check_end(c, ERR_DENIED, "the token lacks the claim that names the user");
    }
}

/* ---- JWTs ---- */

static void keys_refreshed(struct refresh_wait *w, int status);

static void signature_check(struct token_check *c, bool keys_are_fresh)
{
    int rc = jwt_verify(&c->jwt, c->provider->keys);
    if (rc == ERR_NOTFOUND && !keys_are_fresh) {
        refresh_await(c, keys_refreshed);
    } else if (rc == ERR_NOTFOUND) {
        evidence_set(c, c->jwt.header, "kid");
        token_check_end(c, ERR_DENIED, "the token is not signed with a key of the provider");
    } else if (rc != 0) {
        token_check_end(c, rc, "the token's signature is invalid");
    } else {
        claims_verified(c);
    }
}

static void keys_refreshed(struct refresh_wait *w, int status)
{
    struct token_check *c = container_of(w, struct token_check, wait);
    if (status != 0)
        fail_temporarily(c, status);
    else
        signature_check(c, !w->joined);
}

static void jwt_check(struct token_check *c)
{
    const char *refusal = jwt_header_check(&c->jwt);
    if (refusal) {
        evidence_set(c, c->jwt.header, c->jwt.algorithm ? "typ" : "alg");
        token_check_end(c, ERR_DENIED, refusal);
    } else if (claims_accept(c, c->jwt.claims)) {
        signature_check(c, false);
    }
}

/* ---- opaque tokens ---- */

static void introspected(struct introspection *i, int status, const json_t *claims)
{
    struct token_check *c = container_of(i, struct token_check, introspection);
    if (status == ERR_DENIED)
        token_check_end(c, status, "the provider reports that the token is not active");
    else if (status != 0)
        fail_temporarily(c, status);
    else if (claims_accept(c, claims))
        claims_verified(c);
}

/* UserInfo cannot stand in: it answers for the tokens of every application of the provider. */
static void introspect(struct token_check *c)
{
    if (!c->provider->introspection_endpoint.url && !oidc_config_is_google(&c->provider->config)) {
        token_check_end(c, ERR_DENIED, "the token is not a JWT, and the provider has no introspection endpoint");
        return;
    }
    c->introspection = (struct introspection){.token = c->credential->secret, .done = introspected};
    provider_introspect(c->provider, &c->introspection);
}

/* Introspection needs no keys, so a refresh that has failed only at the keys is good enough. */
static void endpoints_refreshed(struct refresh_wait *w, int status)
{
    struct token_check *c = container_of(w, struct token_check, wait);
    if (c->provider->discovered)
        introspect(c);
    else
        fail_temporarily(c, status);
}

bool token_is_b64token(struct slice token)
{
    return token.n > 0 && slice_is_alnum(token, "+/-._~=");
}

static void opaque_check(struct token_check *c)
{
    const struct provider *p = c->provider;
    bool google = oidc_config_is_google(&p->config);
    if (c->credential->secret.n > OPAQUE_MAX || !token_is_b64token(c->credential->secret))
        token_check_end(c, ERR_DENIED, "the token is malformed");
    else if (!google && !p->config.client_id)
        token_check_end(c, ERR_DENIED, "the token is not a JWT, and no client for introspection is configured");
    else if (google || p->discovered)
        introspect(c);
    else
        refresh_await(c, endpoints_refreshed);
}

void token_check_run(struct token_check *c, struct provider *p)
{
    c->provider = p;
    if (c->is_jwt)
        jwt_check(c);
    else
        opaque_check(c);
}
