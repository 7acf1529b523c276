/* Stored form: u8 version, u8 flags, then with a u32 length each: endpoint, region, bucket, prefix, access key, CA, and
 * the sealed secret key. */
#include "node/mailbox/objectstore/storage_config.h"

#include "base/json.h"
#include "base/split.h"
#include "base/trim.h"
#include "base/url.h"
#include "node/core/runtime/fetch.h"
#include "replication/replication.h"

#include <ctype.h>
#include <stdio.h>

#define SEAL_NAME SLICE_LITERAL("storage.secret_key")

enum { VERSION = 1, FLAG_VIRTUAL_HOST = 1, SEALED_MAX = 1024 };

bool storage_path_is_valid(struct slice path)
{
    if (path.n == 0 || path.p[path.n - 1] == '/' || !slice_is_alnum(path, "/._-"))
        return false;
    while (path.n) {
        const struct slice part = split_next(&path, '/');
        if (part.n == 0 || slice_eq(part, SLICE_LITERAL(".")) || slice_eq(part, SLICE_LITERAL("..")))
            return false;
    }
    return true;
}

static void text_store(struct slice value, char out[STORAGE_TEXT_SIZE])
{
    snprintf(out, STORAGE_TEXT_SIZE, "%.*s", (int)value.n, value.n ? (const char *)value.p : "");
}

/* ---- endpoints ---- */

static int endpoint_set(struct storage_config *c, struct slice text, struct err_detail *e)
{
    struct url url;
    struct buf target = {0};
    const char *why = url_parse(text, &url, &target);
    const bool has_path = buf_len(&target) > 1 || slice_find(text, '#') < text.n;
    buf_close(&target);
    if (slice_find(text, '@') < text.n)
        return err_set(e, ERR_INVALID, "--endpoint must not contain credentials: use --access-key");
    if (why)
        return err_set(e, ERR_INVALID, "--endpoint must be a URL such as https://HOST[:PORT]. %s", why);
    if (has_path)
        return err_set(e, ERR_INVALID, "--endpoint must not have a path: use --bucket and --prefix");
    if (!url.is_address && (!isalnum((uint8_t)url.host[0]) || !slice_is_alnum(slice_str(url.host), "._-")))
        return err_set(e, ERR_INVALID, "--endpoint needs a host name, an IPv4 address, or an IPv6 address in brackets");
    text_store(slice_str(url.origin), c->endpoint);
    return 0;
}

bool storage_config_is_exposed(const struct storage_config *c)
{
    struct url url;
    if (url_parse(slice_str(c->endpoint), &url, NULL) || url.is_https || url.is_loopback)
        return false;
    const char *last_label = strrchr(url.host, '.');
    return !last_label || strcmp(last_label, ".localhost") != 0;
}

/* ---- the other fields ---- */

static int region_set(struct storage_config *c, struct slice value, struct err_detail *e)
{
    if (value.n == 0 || !slice_is_alnum(value, "._-"))
        return err_set(e, ERR_INVALID, "--region must be a name such as eu-central-1");
    text_store(value, c->region);
    return 0;
}

static int bucket_set(struct storage_config *c, struct slice value, struct err_detail *e)
{
    if (slice_find(value, '/') < value.n)
        return err_set(e, ERR_INVALID, "--bucket must be the bucket's name alone; a directory in it is the --prefix");
    if (value.n == 0 || !isalnum(value.p[0]) || !slice_is_alnum(value, "._-"))
        return err_set(e, ERR_INVALID, "--bucket must begin with a letter or digit, and may also contain . _ and -");
    text_store(value, c->bucket);
    return 0;
}

static int prefix_set(struct storage_config *c, struct slice value, struct err_detail *e)
{
    value = trim_both(value, "/");
    if (value.n && !storage_path_is_valid(value))
        return err_set(e, ERR_INVALID, "--prefix must be a path such as mail/eu, of ASCII letters, digits, . _ and -");
    text_store(value, c->prefix);
    return 0;
}

static int access_key_set(struct storage_config *c, struct slice value, struct err_detail *e)
{
    if (value.n == 0 || !slice_is_alnum(value, "._-+=@:$~"))
        return err_set(e, ERR_INVALID, "--access-key must be the key's ID, without spaces, commas or slashes");
    text_store(value, c->access_key);
    return 0;
}

static int secret_key_set(struct storage_config *c, struct slice value, struct err_detail *e)
{
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ')
            return err_set(e, ERR_INVALID, "the secret key contains control characters");
    if (value.n == 0)
        return err_set(e, ERR_INVALID, "the secret key is empty");
    text_store(value, c->secret_key);
    return 0;
}

static int ca_set(struct storage_config *c, struct slice pem, struct err_detail *e)
{
    SSL_CTX *trust = NULL;
    const int rc = pem.n ? fetch_trust_pem(&trust, pem) : 0;
    SSL_CTX_free(trust);
    if (rc)
        return err_set(e, ERR_INVALID, "--ca-file contains no certificate in PEM format");
    if (pem.n && memmem(pem.p, pem.n, "PRIVATE KEY-----", strlen("PRIVATE KEY-----")))
        return err_set(e, ERR_INVALID, "--ca-file contains a private key; it needs only certificates");
    mem_free(c->ca);
    c->ca = pem.n ? mem_strndup(pem) : NULL;
    return 0;
}

static const struct field {
    const char *name, *argument, *label;
    size_t max;
    int (*set)(struct storage_config *c, struct slice value, struct err_detail *e);
} fields[] = {
    {"endpoint", "endpoint", "--endpoint", STORAGE_TEXT_SIZE - 1, endpoint_set},
    {"region", "region", "--region", STORAGE_TEXT_SIZE - 1, region_set},
    {"bucket", "bucket", "--bucket", STORAGE_TEXT_SIZE - 1, bucket_set},
    {"prefix", "prefix", "--prefix", STORAGE_TEXT_SIZE - 1, prefix_set},
    {"access_key", "access_key", "--access-key", STORAGE_TEXT_SIZE - 1, access_key_set},
    {"ca", "ca", "--ca-file", STORAGE_CA_MAX, ca_set},
    {"secret_key", "password", "the secret key", STORAGE_TEXT_SIZE - 1, secret_key_set},
};
enum { FIELD_N = sizeof fields / sizeof *fields, PUBLIC_FIELD_N = FIELD_N - 1 };

int storage_config_set(struct storage_config *c, const char *name, struct slice value, struct err_detail *e)
{
    const struct field *f = fields;
    while (strcmp(f->name, name) != 0)
        ENSURE(++f < fields + FIELD_N);
    if (value.n > f->max)
        return err_set(e, ERR_INVALID, "%s is longer than %zu bytes", f->label, f->max);
    return f->set(c, slice_trim(value), e);
}

int storage_config_check(const struct storage_config *c, struct err_detail *e)
{
    const char *const required[][2] = {{c->endpoint, "--endpoint"},
                                       {c->region, "--region"},
                                       {c->bucket, "--bucket"},
                                       {c->access_key, "--access-key"},
                                       {c->secret_key, "the secret key"}};
    struct url url;
    for (size_t i = 0; i < sizeof required / sizeof *required; i++)
        if (!required[i][0][0])
            return err_set(e, ERR_INVALID,
                           "%s is missing: a bucket needs --endpoint, --region, --bucket, --access-key and its secret",
                           required[i][1]);
    if (c->virtual_host && !url_parse(slice_str(c->endpoint), &url, NULL) && url.is_address)
        return err_set(e, ERR_INVALID, "--virtual-host needs a host name in --endpoint, not an IP address");
    return 0;
}

int storage_config_update(struct storage_config *c, const json_t *args, struct err_detail *e)
{
    const bool virtual_host = json_get_bool(args, "virtual_host");
    const bool path_style = json_get_bool(args, "path_style");
    const char *ca_file = json_get_string(args, "ca_file");
    int rc = ca_file && !*ca_file ? ca_set(c, SLICE_LITERAL(""), e) : 0;
    if (virtual_host && path_style)
        return err_set(e, ERR_INVALID, "--virtual-host and --path-style exclude each other");
    if (virtual_host || path_style)
        c->virtual_host = virtual_host;
    for (size_t i = 0; i < FIELD_N && rc == 0; i++) {
        const json_t *value = json_object_get(args, fields[i].argument);
        if (json_is_string(value))
            rc = storage_config_set(c, fields[i].name, slice_make(json_string_value(value), json_string_length(value)),
                                    e);
    }
    return rc ? rc : storage_config_check(c, e);
}

/* ---- the whole ---- */

void storage_config_close(struct storage_config *c)
{
    mem_free(c->ca);
    mem_wipe(c, sizeof *c);
}

void storage_config_copy(const struct storage_config *from, struct storage_config *to_r)
{
    *to_r = *from;
    to_r->ca = from->ca ? mem_strdup(from->ca) : NULL;
}

bool storage_config_same_place(const struct storage_config *a, const struct storage_config *b)
{
    return strcmp(a->endpoint, b->endpoint) == 0 && strcmp(a->bucket, b->bucket) == 0 &&
           strcmp(a->prefix, b->prefix) == 0;
}

json_t *storage_config_json(const struct storage_config *c)
{
    return json_pack("{s:s,s:s,s:s,s:s,s:s,s:b,s:b}", "endpoint", c->endpoint, "region", c->region, "bucket", c->bucket,
                     "prefix", c->prefix, "access_key", c->access_key, "virtual_host", c->virtual_host, "custom_ca",
                     c->ca != NULL);
}

void storage_config_encode(const struct storage_config *c, struct replication *r, struct buf *out)
{
    const char *const texts[PUBLIC_FIELD_N] = {c->endpoint, c->region, c->bucket, c->prefix, c->access_key, c->ca};
    AUTO_BUF sealed = {};
    buf_put_u8(out, VERSION);
    buf_put_u8(out, c->virtual_host ? FLAG_VIRTUAL_HOST : 0);
    for (size_t i = 0; i < PUBLIC_FIELD_N; i++)
        buf_put_bytes(out, slice_str(texts[i]));
    replication_seal(r, SEAL_NAME, slice_str(c->secret_key), &sealed);
    buf_put_bytes(out, buf_slice(&sealed));
}

/* The last of values_r is the sealed secret. */
static int stored_split(struct slice stored, uint8_t *flags_r, struct slice values_r[FIELD_N])
{
    struct reader in = {.in = stored};
    if (read_u8(&in) > VERSION)
        return ERR_VERSION;
    *flags_r = read_u8(&in);
    for (size_t i = 0; i < FIELD_N; i++)
        values_r[i] = read_bytes(&in, i < PUBLIC_FIELD_N ? fields[i].max : SEALED_MAX);
    return in.failed || in.in.n ? ERR_CORRUPT : 0;
}

struct slice storage_config_sealed(struct slice stored)
{
    struct slice values[FIELD_N];
    uint8_t flags;
    return stored_split(stored, &flags, values) ? (struct slice){0} : values[PUBLIC_FIELD_N];
}

/* The values were validated when they were set. A stricter later release must still reach the bucket. */
int storage_config_decode(struct slice stored, struct replication *r, struct storage_config *c_r, struct err_detail *e)
{
    char *const texts[] = {c_r->endpoint, c_r->region, c_r->bucket, c_r->prefix, c_r->access_key};
    enum { TEXT_N = sizeof texts / sizeof *texts };
    struct slice values[FIELD_N];
    AUTO_SECRET secret = {};
    uint8_t flags = 0;
    *c_r = (struct storage_config){0};
    int rc = stored_split(stored, &flags, values);
    if (rc == 0 &&
        (values[0].n == 0 || !memmem(values[0].p, values[0].n, "://", 3) || !slice_is_alnum(values[0], ":/[]._-")))
        rc = ERR_CORRUPT;
    if (rc)
        return err_set(e, rc, "cannot read the bucket's configuration: %s", err_text(rc));
    rc = r ? replication_open(r, SEAL_NAME, values[PUBLIC_FIELD_N], &secret) : 0;
    if (rc)
        return err_set(e, rc, "cannot decrypt the bucket's secret key: %s",
                       rc == ERR_UNAVAILABLE
                           ? "this node lacks the cluster's key (after a restore without keys, set --access-key again)"
                           : err_text(rc));
    for (size_t i = 0; i < TEXT_N; i++)
        text_store(values[i], texts[i]);
    c_r->ca = values[TEXT_N].n ? mem_strndup(values[TEXT_N]) : NULL;
    c_r->virtual_host = flags & FLAG_VIRTUAL_HOST;
    text_store(buf_slice(&secret), c_r->secret_key);
    return 0;
}

int storage_config_decode_with(struct slice stored, struct slice keys, struct storage_config *c_r, struct err_detail *e)
{
    AUTO_SECRET secret = {};
    int rc = storage_config_decode(stored, NULL, c_r, e);
    if (rc == 0 && (rc = replication_open_with(keys, SEAL_NAME, storage_config_sealed(stored), &secret)) != 0) {
        storage_config_close(c_r);
        err_set(e, rc, "cannot decrypt the bucket's secret key: %s", err_text(rc));
    }
    text_store(buf_slice(&secret), c_r->secret_key);
    return rc;
}
