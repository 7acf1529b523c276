/* OAuth 2.0 credentials files, token requests and token responses. Pure. */
#include "protocol/oauth/oauth.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/escape.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/percent.h"
#include "base/sign.h"
#include "base/split.h"
#include "base/url.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { LIFETIME_S = 3600, LIFETIME_MAX_S = 86400, CLOCK_SKEW_S = 60, TENANT_MAX = 255, DESCRIPTION_MAX = 300 };
enum { KEY_MAX = 2560 }; /* bytes of an RSA key of 4096 bits; larger numbers in it would take long to try */

/* NULL unless it is a string that is not empty. */
static const char *member(const json_t *object, const char *name)
{
    const char *value = json_get_string(object, name);
    return value && value[0] ? value : NULL;
}

static bool consists_of(struct slice text, const char *alphabet)
{
    return text.n > 0 && slice_span(text, alphabet) == text.n;
}

/* RFC 6750 section 2.1, and the characters that Microsoft adds. */
static bool is_token(struct slice text)
{
    return text.n <= OAUTH_TOKEN_MAX && consists_of(text, PERCENT_UNRESERVED "+/=!*$");
}

/* ---- credentials ---- */

static struct slice space_trim(struct slice text)
{
    while (text.n && text.p[0] <= ' ')
        text = slice_from(text, 1);
    while (text.n && text.p[text.n - 1] <= ' ')
        text.n--;
    return text;
}

/* Pasted values often bring white space. `alias` may be NULL. */
static char *member_copy(const json_t *object, const char *name, const char *alias)
{
    struct slice value = space_trim(slice_str(member(object, alias && !member(object, name) ? alias : name)));
    return value.n ? mem_strndup(value) : NULL;
}

static bool is_confidential(const char *uri)
{
    struct url url;
    return consists_of(slice_str(uri), PERCENT_UNRESERVED ":/?[]&=%+") && !url_parse(slice_str(uri), &url, NULL) &&
           (url.is_https || (url.is_loopback && url.is_address));
}

static int given_parse(struct slice token, struct oauth_credentials *c, struct err_detail *e)
{
    (void)slice_iskip(&token, "Bearer ");
    if (!is_token(token))
        return err_set(e, ERR_INVALID, "expected a JSON object with OAuth credentials, or an access token on one line");
    c->secret = mem_strndup(token);
    return 0;
}

static int client_parse(const json_t *file, struct oauth_credentials *c, struct err_detail *e)
{
    char uri[TENANT_MAX + 64];
    c->grant = OAUTH_CLIENT_CREDENTIALS;
    c->client = member_copy(file, "client_id", "appId");
    c->secret = member_copy(file, "client_secret", "password");
    if (!c->client || !c->secret)
        return err_set(e, ERR_INVALID, "%s is missing: Microsoft 365 needs tenant_id, client_id and client_secret",
                       c->client ? "client_secret" : "client_id");
    if (c->token_uri)
        return 0;
    char *tenant = member_copy(file, "tenant_id", "tenant");
    if (tenant && strlen(tenant) <= TENANT_MAX && consists_of(slice_str(tenant), PERCENT_ALNUM "-.")) {
        snprintf(uri, sizeof uri, "https://login.microsoftonline.com/%s/oauth2/v2.0/token", tenant);
        c->token_uri = mem_strdup(uri);
    }
    mem_free(tenant);
    return c->token_uri ? 0 : err_set(e, ERR_INVALID, "tenant_id must be the directory (tenant) ID or its domain");
}

static bool pem_key_read(struct slice pem, struct sign_key **key_r)
{
    struct buf digits = {0}, der = {0};
    buf_reserve(&digits, pem.n); /* growing would leave copies */
    while (pem.n) {
        struct slice line = split_next(&pem, '\n');
        if (slice_find(line, '-') == line.n)
            buf_append_slice(&digits, space_trim(line));
    }
    bool is_read = base64_decode(buf_slice(&digits), KEY_MAX, &der) == 0 && buf_len(&der) &&
                   sign_key_read(buf_slice(&der), key_r) == 0;
    buf_wipe(&digits);
    buf_wipe(&der);
    return is_read && sign_key_kind(*key_r) == SIGN_RSA && sign_key_bits(*key_r) >= 1024 &&
           sign_key_bits(*key_r) <= 4096;
}

static int service_account_parse(const json_t *file, struct oauth_credentials *c, struct err_detail *e)
{
    c->grant = OAUTH_SERVICE_ACCOUNT;
    c->client = member_copy(file, "client_email", NULL);
    c->key_id = member_copy(file, "private_key_id", NULL);
    if (!c->client || !c->token_uri)
        return err_set(e, ERR_INVALID, "client_email or token_uri is missing: use the key file as it was downloaded");
    if (!pem_key_read(slice_str(member(file, "private_key")), &c->key))
        return err_set(e, ERR_INVALID, "private_key is not an intact RSA key of 1024 to 4096 bits in PEM format");
    return 0;
}

static int object_parse(const json_t *file, struct oauth_credentials *c, struct err_detail *e)
{
    if (member(file, "access_token"))
        return given_parse(space_trim(slice_str(member(file, "access_token"))), c, e);
    if (json_object_get(file, "web") || json_object_get(file, "installed") || member(file, "refresh_token"))
        return err_set(e, ERR_INVALID, "these credentials are for a user's consent: use the key of a service account");
    c->scope = member_copy(file, "scope", NULL);
    c->token_uri = member_copy(file, "token_uri", NULL);
    if (json_object_get(file, "token_uri") && !(c->token_uri && is_confidential(c->token_uri)))
        return err_set(e, ERR_INVALID, "token_uri must be an https URL");
    bool is_google = json_object_get(file, "private_key") || json_object_get(file, "client_email");
    return is_google ? service_account_parse(file, c, e) : client_parse(file, c, e);
}

int oauth_credentials_parse(struct slice text, struct oauth_credentials *credentials_r, struct err_detail *e)
{
    json_error_t error;
    *credentials_r = (struct oauth_credentials){0};
    if (text.n > OAUTH_CREDENTIALS_MAX)
        return err_set(e, ERR_INVALID, "the credentials are larger than %d bytes", OAUTH_CREDENTIALS_MAX);
    (void)slice_iskip(&text, "\ufeff");
    if (!slice_istarts(space_trim(text), SLICE_LITERAL("{")))
        return given_parse(space_trim(text), credentials_r, e);
    json_auto_t *file = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    if (!file)
        return err_set(e, ERR_INVALID, "invalid JSON in line %d, column %d", error.line, error.column);
    int rc = object_parse(file, credentials_r, e);
    if (rc)
        oauth_credentials_close(credentials_r);
    return rc;
}

void oauth_credentials_close(struct oauth_credentials *c)
{
    if (c->secret)
        mem_wipe(c->secret, strlen(c->secret));
    mem_free(c->secret);
    mem_free(c->token_uri);
    mem_free(c->client);
    mem_free(c->scope);
    mem_free(c->key_id);
    sign_key_free(&c->key);
    *c = (struct oauth_credentials){0};
}

/* ---- requests ---- */

static void field_write(struct buf *body, const char *prefix, const char *value)
{
    buf_append_str(body, prefix);
    percent_encode(slice_str(value), PERCENT_FORM, body);
}

/* Takes the object. */
static void jwt_part_write(json_t *object, struct buf *out)
{
    char *text = json_dumps(object, JSON_COMPACT);
    base64url_encode(slice_str(text), out);
    free(text);
    json_decref(object);
}

static int assertion_write(const struct oauth_credentials *c, const char *user, int64_t now_ms, struct buf *out)
{
    AUTO_SECRET signature = {};
    const size_t start = buf_len(out);
    const json_int_t issued = now_ms / 1000 - CLOCK_SKEW_S;
    json_t *claims = json_pack("{s:s, s:s, s:s, s:s, s:I, s:I}", "iss", c->client, "sub", user, "scope",
                               c->scope ? c->scope : "https://mail.google.com/", "aud", c->token_uri, "iat", issued,
                               "exp", issued + LIFETIME_S);
    if (!claims)
        return ERR_INVALID;
    jwt_part_write(json_pack("{s:s, s:s, s:s*}", "alg", "RS256", "typ", "JWT", "kid", c->key_id), out);
    buf_append_byte(out, '.');
    jwt_part_write(claims, out);
    const struct body_hash digest = body_hash_of(slice_from(buf_slice(out), start));
    sign_make(c->key, digest.b, &signature);
    buf_append_byte(out, '.');
    base64url_encode(buf_slice(&signature), out);
    return 0;
}

int oauth_request_write(const struct oauth_credentials *c, const char *user, int64_t now_ms, struct buf *body)
{
    if (c->grant == OAUTH_GIVEN_TOKEN)
        return ERR_INVALID;
    if (c->grant == OAUTH_SERVICE_ACCOUNT) {
        field_write(body, "grant_type=", "urn:ietf:params:oauth:grant-type:jwt-bearer");
        buf_append_str(body, "&assertion=");
        return assertion_write(c, user, now_ms, body);
    }
    field_write(body, "grant_type=client_credentials&client_id=", c->client);
    field_write(body, "&scope=", c->scope ? c->scope : "https://outlook.office365.com/.default");
    field_write(body, "&client_secret=", c->secret);
    return 0;
}

void oauth_xoauth2_write(const char *user, struct slice token, struct buf *out)
{
    AUTO_SECRET plain = {};
    buf_printf(&plain, "user=%s\001auth=Bearer %.*s\001\001", user, (int)token.n, (const char *)token.p);
    base64_encode(buf_slice(&plain), out);
}

/* ---- responses ---- */

static int failure_describe(long status, const json_t *response, struct err_detail *e)
{
    static const char *const names[] = {"error", "error_description"};
    AUTO_BUF text = {};
    buf_printf(&text, "the token endpoint answered with HTTP status %ld%s", status,
               status == 200 ? ", but without a token" : "");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *value = member(response, names[i]);
        if (!value)
            continue;
        buf_append_str(&text, ": ");
        escape_text(slice_first(slice_make(value, strcspn(value, "\r\n")), DESCRIPTION_MAX), ESCAPE_LINE, &text);
    }
    struct slice error = slice_str(member(response, "error"));
    int rc = error.n ? ERR_DENIED : ERR_PROTOCOL;
    if (status == 408 || status == 429 || status >= 500 || slice_eq(error, SLICE_LITERAL("temporarily_unavailable")))
        rc = ERR_UNAVAILABLE;
    err_set(e, rc, "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
    return rc;
}

/* Microsoft's older endpoints send the number as a string. */
static int64_t lifetime_s(const json_t *response)
{
    uint64_t seconds;
    if (slice_u64(slice_str(member(response, "expires_in")), LIFETIME_MAX_S, &seconds) != 0)
        seconds = json_get_u64(response, "expires_in");
    return seconds > 0 && seconds <= LIFETIME_MAX_S ? (int64_t)seconds : LIFETIME_S;
}

int oauth_response_parse(long status, struct slice body, struct buf *token, int64_t *usable_ms_r, struct err_detail *e)
{
    json_auto_t *response = json_parse(body, 0);
    struct slice value = slice_str(member(response, "access_token"));
    int rc = status == 200 && is_token(value) ? 0 : failure_describe(status, response, e);
    if (rc == 0) {
        buf_append_slice(token, value);
        *usable_ms_r = lifetime_s(response) * 1000 * 4 / 5;
    }
    return rc;
}
