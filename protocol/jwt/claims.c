#include "protocol/jwt/claims.h"

#include "protocol/jwt/internal.h"

struct validation {
    const json_t *claims;
    enum claims_source source;
    const struct claims_policy *policy;
    int64_t now_s;
    struct claims_result *result;
};

/* Records the name, so that a refusal can point to the claim that was read last. */
static const json_t *claim_get(const struct validation *v, const char *name)
{
    v->result->claim = name;
    return json_object_get(v->claims, name);
}

static struct slice text_of(const json_t *value)
{
    return slice_str(json_string_value(value));
}

static const char *active_check(const struct validation *v)
{
    bool active = v->source != CLAIMS_INTROSPECTION || json_is_true(claim_get(v, "active"));
    return active ? NULL : "the provider reports that the token is not active";
}

static const char *issuer_check(const struct validation *v)
{
    const json_t *issuer = claim_get(v, "iss");
    if (!issuer && v->source != CLAIMS_JWT)
        return NULL;
    return slice_eq(text_of(issuer), slice_str(v->policy->issuer)) ? NULL : "the token is from another issuer";
}

static bool is_bearer_or_missing(const json_t *type)
{
    return !type || slice_ieq(text_of(type), SLICE_LITERAL("Bearer")) ||
           slice_ieq(text_of(type), SLICE_LITERAL("access_token"));
}

/* Keycloak marks ID and refresh tokens with typ. Logout tokens have events. */
static const char *type_check(const struct validation *v)
{
    if (claim_get(v, "cnf"))
        return "the token is bound to a key of its client";
    if (!is_bearer_or_missing(claim_get(v, "typ")) || !is_bearer_or_missing(claim_get(v, "token_type")) ||
        claim_get(v, "events"))
        return "the token is not an access token";
    return NULL;
}

static const char *audience_check(const struct validation *v)
{
    const json_t *given = claim_get(v, "aud");
    if (!given && v->source == CLAIMS_INTROSPECTION)
        given = claim_get(v, "client_id");
    JSON_EACH(wanted, v->policy->audiences)
        if (json_equal(given, wanted) || array_has(given, json_string_value(wanted)))
            return NULL;
    return "the token is for another audience";
}

static bool time_read(const struct validation *v, const json_t *value, double *time_r)
{
    uint64_t number = 0;
    bool is_text = v->source == CLAIMS_TOKENINFO && slice_u64(text_of(value), INT64_MAX, &number) == 0;
    *time_r = is_text ? (double)number : json_number_value(value);
    return is_text || json_is_number(value);
}

static const char *expiry_check(const struct validation *v)
{
    const json_t *value = claim_get(v, "exp");
    double expiry;
    v->result->lifetime_s = INT32_MAX;
    if (!value && v->source == CLAIMS_INTROSPECTION)
        return NULL;
    if (!time_read(v, value, &expiry))
        return "the token has no valid expiry time";
    double remaining = expiry - (double)v->now_s;
    if (remaining <= 0)
        return "the token has expired";
    if (remaining < INT32_MAX)
        v->result->lifetime_s = (int64_t)remaining;
    return NULL;
}

static const char *start_check(const struct validation *v)
{
    const json_t *value = claim_get(v, "nbf");
    double start;
    bool started = !value || (time_read(v, value, &start) && start <= (double)(v->now_s + CLAIMS_CLOCK_SKEW_S));
    return started ? NULL : "the token is not valid yet";
}

/* Entra ID calls the claim scp. Either may be a list, or words in a string. */
static const char *scope_check(const struct validation *v)
{
    if (!v->policy->scope)
        return NULL;
    const json_t *given = claim_get(v, json_object_get(v->claims, "scp") ? "scp" : "scope");
    struct slice words = text_of(given);
    for (struct slice word = slice_word(&words); word.n > 0; word = slice_word(&words))
        if (slice_eq(word, slice_str(v->policy->scope)))
            return NULL;
    return array_has(given, v->policy->scope) ? NULL : "the token lacks the required scope";
}

static const char *verified_check(const struct validation *v)
{
    const json_t *value = claim_get(v, "email_verified");
    bool verified = !value || json_is_true(value) || slice_ieq(text_of(value), SLICE_LITERAL("true"));
    return verified ? NULL : "the provider has not verified the user's email address";
}

static const char *user_check(const struct validation *v)
{
    const json_t *user = claim_get(v, v->policy->user_claim);
    v->result->lacks_user = text_of(user).n == 0;
    if (v->result->lacks_user)
        return "the token lacks the claim that names the user";
    v->result->user = json_string_value(user);
    return NULL;
}

const char *claims_check(const json_t *claims, enum claims_source source, const struct claims_policy *policy,
                         int64_t now_s, struct claims_result *result_r)
{
    static const char *(*const checks[])(const struct validation *) = {active_check,   issuer_check,   type_check,
                                                                       audience_check, expiry_check,   start_check,
                                                                       scope_check,    verified_check, user_check};
    const struct validation v = {claims, source, policy, now_s, result_r};
    const char *refusal = NULL;
    *result_r = (struct claims_result){0};
    for (size_t i = 0; i < sizeof checks / sizeof checks[0] && !refusal; i++)
        refusal = checks[i](&v);
    return refusal;
}

bool claims_add_userinfo(json_t *claims, const json_t *userinfo, const char *user_claim)
{
    const char *const names[] = {user_claim, "email_verified"};
    const json_t *subject = json_object_get(claims, "sub");
    if (text_of(subject).n == 0 || !json_equal(subject, json_object_get(userinfo, "sub")))
        return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (json_object_get(userinfo, names[i]))
            json_object_set(claims, names[i], json_object_get(userinfo, names[i]));
    return true;
}
