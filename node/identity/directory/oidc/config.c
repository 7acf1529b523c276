#include "node/identity/directory/oidc/config.h"

#include "base/auto.h"
#include "base/json.h"
#include "base/url.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/fetch.h"

#include <stdio.h>

enum { NAME_MAX_BYTES = 512 };

/* ---- URLs ---- */

static bool is_word(const char *text, size_t max)
{
    size_t n = 0;
    while (text && (uint8_t)text[n] > ' ' && text[n] != 0x7f)
        n++;
    return n > 0 && n <= max && text[n] == 0;
}

static bool url_read(const char *text, struct url *url_r)
{
    return is_word(text, OIDC_URL_MAX) && !url_parse(slice_str(text), url_r, NULL);
}

static bool issuer_is_valid(const char *issuer)
{
    struct url url;
    return url_read(issuer, &url) && (url.is_https || url.is_loopback) && !strpbrk(issuer, "?#") &&
           !strstr(issuer, "/.well-known/");
}

bool oidc_endpoint_allowed(const char *issuer, const char *url, bool *public_only_r)
{
    struct url own, other;
    if (!url_read(issuer, &own) || !url_read(url, &other))
        return false;
    *public_only_r = strcmp(own.origin, other.origin) != 0;
    return other.is_https || !*public_only_r;
}

/* ---- members ---- */

static bool optional_word_is_valid(const json_t *object, const char *name)
{
    return !json_object_get(object, name) || is_word(json_get_string(object, name), NAME_MAX_BYTES);
}

static bool audiences_are_valid(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!is_word(json_string_value(json_array_get(list, i)), NAME_MAX_BYTES))
            return false;
    return json_array_size(list) > 0 && json_array_size(list) <= OIDC_AUDIENCES_MAX;
}

static const char *members_check(const json_t *object)
{
    const json_t *secret = json_object_get(object, "client_secret");
    const json_t *bare_names = json_object_get(object, "bare_names");
    if (!issuer_is_valid(json_get_string(object, "issuer")))
        return "an issuer: an https URL without credentials, a query or /.well-known/ (http only for localhost)";
    if (!audiences_are_valid(json_object_get(object, "audiences")))
        return "audiences: a list of 1 to 20 names without spaces";
    if (!optional_word_is_valid(object, "claim"))
        return "a claim name without spaces";
    if (!optional_word_is_valid(object, "scope"))
        return "one scope, without spaces";
    if (!optional_word_is_valid(object, "client_id"))
        return "a client id without spaces";
    if (!secret != !json_object_get(object, "client_id"))
        return "a client id and a client secret together";
    if (secret && !(is_word(json_string_value(secret), (size_t)2 * OIDC_SECRET_MAX) &&
                    strncmp(json_string_value(secret), "sealed:", strlen("sealed:")) == 0))
        return "client_secret in the encrypted form that mailctl export writes; set a new one with mailctl oidc set";
    return !bare_names || json_is_boolean(bare_names) ? NULL : "true or false for bare_names";
}

static bool ca_is_valid(const json_t *ca)
{
    SSL_CTX *trust = NULL;
    struct slice pem = slice_str(json_string_value(ca));
    bool valid = pem.n <= OIDC_CA_MAX && !strstr(pem.n ? (const char *)pem.p : "", "PRIVATE KEY") &&
                 fetch_trust_pem(&trust, pem) == 0;
    SSL_CTX_free(trust);
    return valid;
}

/* Takes the reference to root. */
static const char *config_take(json_t *root, struct oidc_config *config_r)
{
    const char *expected = members_check(root);
    *config_r = (struct oidc_config){0};
    if (expected) {
        json_decref(root);
        return expected;
    }
    if (!json_object_get(root, "claim"))
        json_object_set_new(root, "claim", json_string("email"));
    *config_r = (struct oidc_config){.root = root,
                                     .policy = {.issuer = json_get_string(root, "issuer"),
                                                .audiences = json_object_get(root, "audiences"),
                                                .scope = json_get_string(root, "scope"),
                                                .user_claim = json_get_string(root, "claim")},
                                     .bare_names = json_get_bool(root, "bare_names"),
                                     .client_id = json_get_string(root, "client_id"),
                                     .client_secret = json_get_string(root, "client_secret"),
                                     .ca = json_get_string(root, "ca")};
    return NULL;
}

const char *oidc_config_from_json(const json_t *object, struct oidc_config *config_r)
{
    static const char *const names[] = {"issuer",     "audiences", "claim",         "scope",
                                        "bare_names", "client_id", "client_secret", "ca"};
    const char *expected = NULL;
    json_t *root = json_object();
    size_t known = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const json_t *value = json_object_get(object, names[i]);
        bool is_default = json_is_null(value) || (json_is_false(value) && strcmp(names[i], "bare_names") == 0);
        known += value != NULL;
        if (value && !is_default)
            json_object_set_new(root, names[i], json_deep_copy(value));
    }
    if (!json_is_object(object) || known != json_object_size(object))
        expected = "an object with issuer and audiences, and optionally claim, scope, bare_names, client_id, "
                   "client_secret and ca";
    else if (json_object_get(root, "ca") && !ca_is_valid(json_object_get(root, "ca")))
        expected = "CA certificates in PEM format, of at most 48 KiB and without a private key";
    if (!expected)
        return config_take(root, config_r);
    *config_r = (struct oidc_config){0};
    json_decref(root);
    return expected;
}

const char *oidc_config_parse(struct slice stored, struct oidc_config *config_r)
{
    return config_take(jwt_object_parse(stored), config_r);
}

void oidc_config_write(const struct oidc_config *config, struct buf *out)
{
    ENSURE(json_append(out, config->root, JSON_COMPACT | JSON_SORT_KEYS));
}

void oidc_config_close(struct oidc_config *config)
{
    json_decref(config->root);
    *config = (struct oidc_config){0};
}

bool oidc_config_has_client(struct slice stored)
{
    AUTO(oidc_config) config = {0};
    return stored.n > 0 && oidc_config_parse(stored, &config) == NULL && config.client_id;
}

bool oidc_config_is_google(const struct oidc_config *config)
{
    return strcmp(config->policy.issuer, OIDC_ISSUER_GOOGLE) == 0;
}

/* ---- the client secret ---- */

const char *oidc_seal_name(const char *issuer, char out[OIDC_SEAL_NAME_MAX])
{
    snprintf(out, OIDC_SEAL_NAME_MAX, ATTRIBUTE_OIDC " %s", issuer);
    return out;
}

void oidc_secret_seal(struct replication *r, const char *issuer, struct slice secret, struct buf *out)
{
    char name[OIDC_SEAL_NAME_MAX];
    secret_seal(r, oidc_seal_name(issuer, name), secret, out);
}

int oidc_secret_open(struct replication *r, const struct oidc_config *config, struct buf *out)
{
    char name[OIDC_SEAL_NAME_MAX];
    return secret_open(r, oidc_seal_name(config->policy.issuer, name), slice_str(config->client_secret), out);
}
