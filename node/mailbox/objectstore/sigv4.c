#include "node/mailbox/objectstore/sigv4.h"

#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"

#include <openssl/hmac.h>
#include <time.h>

enum { MAC_SIZE = 32, DAY_LENGTH = 8 };

void sigv4_hash(struct slice content, char hash_r[SIGV4_HASH_SIZE])
{
    const struct body_hash hash = body_hash_of(content);
    hex_encode(slice_make(hash.b, sizeof hash.b), hash_r);
}

void sigv4_date(int64_t wall_ms, char date_r[SIGV4_DATE_SIZE])
{
    const time_t seconds = wall_ms / 1000;
    struct tm utc;
    ENSURE(gmtime_r(&seconds, &utc) && strftime(date_r, SIGV4_DATE_SIZE, "%Y%m%dT%H%M%SZ", &utc));
}

/* `key` may be mac_r. */
static void mac(struct slice key, struct slice text, uint8_t mac_r[MAC_SIZE])
{
    uint8_t result[MAC_SIZE];
    ENSURE(HMAC(EVP_sha256(), key.p, (int)key.n, text.p, text.n, result, NULL));
    memcpy(mac_r, result, MAC_SIZE);
    mem_wipe(result, sizeof result);
}

static void names_append(const struct sigv4_request *r, struct buf *out)
{
    for (size_t i = 0; i < r->header_n; i++)
        buf_printf(out, "%s%s", i ? ";" : "", r->headers[i].name);
}

static void scope_append(const struct sigv4_request *r, struct buf *out)
{
    buf_printf(out, "%.*s/%s/s3/aws4_request", DAY_LENGTH, r->date, r->region);
}

static void string_to_sign(const struct sigv4_request *r, struct buf *out)
{
    AUTO_BUF canonical = {};
    char hash[SIGV4_HASH_SIZE];
    buf_printf(&canonical, "%s\n%s\n%s\n", r->method, r->path, r->query ? r->query : "");
    for (size_t i = 0; i < r->header_n; i++)
        buf_printf(&canonical, "%s:%s\n", r->headers[i].name, r->headers[i].value);
    buf_append_byte(&canonical, '\n');
    names_append(r, &canonical);
    buf_printf(&canonical, "\n%s", r->content_hash);
    sigv4_hash(buf_slice(&canonical), hash);
    buf_printf(out, "AWS4-HMAC-SHA256\n%s\n", r->date);
    scope_append(r, out);
    buf_printf(out, "\n%s", hash);
}

void sigv4_authorization(const struct sigv4_request *r, struct buf *out)
{
    struct buf secret = {0};
    struct buf text = {0};
    uint8_t chain[MAC_SIZE];
    const struct slice key = slice_make(chain, sizeof chain);
    char signature[2 * MAC_SIZE + 1];

    buf_printf(&secret, "AWS4%s", r->secret_key);
    string_to_sign(r, &text);
    mac(buf_slice(&secret), slice_make(r->date, DAY_LENGTH), chain);
    mac(key, slice_str(r->region), chain);
    mac(key, SLICE_LITERAL("s3"), chain);
    mac(key, SLICE_LITERAL("aws4_request"), chain);
    mac(key, buf_slice(&text), chain);
    hex_encode(key, signature);
    buf_wipe(&secret);
    buf_close(&text);

    buf_printf(out, "AWS4-HMAC-SHA256 Credential=%s/", r->access_key);
    scope_append(r, out);
    buf_append_str(out, ", SignedHeaders=");
    names_append(r, out);
    buf_printf(out, ", Signature=%s", signature);
}
