#include "node/core/cluster/sealed.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/url.h"
#include "node/core/settings/route_password.h"
#include "replication/keys.h"

static const char prefix[] = "sealed:";
enum { SECRET_MAX = 64 * 1024 };

bool secret_is_sealed(struct slice s)
{
    return slice_eq(slice_first(s, sizeof prefix - 1), slice_str(prefix));
}

void secret_seal(struct replication *r, const char *setting, struct slice secret, struct buf *out)
{
    AUTO_BUF sealed = {};
    if (secret_is_sealed(secret)) {
        buf_append_slice(out, secret);
        return;
    }
    replication_seal(r, slice_str(setting), secret, &sealed);
    buf_append_str(out, prefix);
    base64url_encode(buf_slice(&sealed), out);
}

int secret_open(struct replication *r, const char *setting, struct slice sealed, struct buf *out)
{
    AUTO_BUF raw = {};
    int rc = secret_is_sealed(sealed) ? base64url_decode(slice_from(sealed, sizeof prefix - 1), SECRET_MAX, &raw)
                                      : ERR_CORRUPT;
    if (rc == 0)
        rc = replication_open(r, slice_str(setting), buf_slice(&raw), out);
    return rc == ERR_UNAVAILABLE ? rc : rc ? ERR_CORRUPT : 0;
}

int secret_open_with(struct slice keys, struct slice setting, struct slice sealed, struct buf *out)
{
    AUTO_BUF raw = {};
    bool is_open = secret_is_sealed(sealed) &&
                   base64url_decode(slice_from(sealed, sizeof prefix - 1), SECRET_MAX, &raw) == 0 &&
                   replication_open_with(keys, setting, buf_slice(&raw), out) == 0;
    return is_open ? 0 : ERR_CORRUPT;
}

bool secret_has_current_key(struct replication *r, struct slice sealed)
{
    AUTO_BUF raw = {};
    return secret_is_sealed(sealed) && base64url_decode(slice_from(sealed, sizeof prefix - 1), SECRET_MAX, &raw) == 0 &&
           replication_has_current_key(r, buf_slice(&raw));
}

typedef int secret_change(struct replication *r, const char *setting, struct slice value, struct buf *out);

static int route_password_change(struct replication *r, const char *setting, struct slice value, secret_change *change,
                                 struct buf *out)
{
    AUTO_SECRET before = {}, after = {};
    route_password_read(value, &before);
    int rc = change(r, setting, buf_slice(&before), &after);
    route_password_write(buf_slice(&after), out);
    return rc;
}

/* Each word "KEY=value" with another value, all else as it is. */
static int words_change(struct replication *r, const char *setting, const char *key, struct slice text,
                        secret_change *change, struct buf *out)
{
    size_t n = strlen(key);
    const bool is_routes = n > 0 && strcmp(setting, "queue.routes") == 0;
    int rc = 0;
    while (text.n && rc == 0) {
        size_t end = is_routes ? route_word_length(text) : 0;
        while (!is_routes && end < text.n && text.p[end] > ' ')
            end++;
        struct slice word = slice_first(text, end);
        if (slice_eq(slice_first(word, n), slice_str(key))) {
            buf_append_str(out, key);
            rc = is_routes ? route_password_change(r, setting, slice_from(word, n), change, out)
                           : change(r, setting, slice_from(word, n), out);
        } else {
            buf_append_slice(out, word);
        }
        buf_append_slice(out, slice_first(slice_from(text, end), 1)); /* what ended the word */
        text = slice_from(text, end + 1);
    }
    return rc;
}

static int seal(struct replication *r, const char *setting, struct slice value, struct buf *out)
{
    secret_seal(r, setting, value, out);
    return 0;
}

void secret_seal_words(struct replication *r, const char *setting, const char *key, struct slice text, struct buf *out)
{
    words_change(r, setting, key, text, seal, out);
}

static int open_if_sealed(struct replication *r, const char *setting, struct slice value, struct buf *out)
{
    if (secret_is_sealed(value))
        return secret_open(r, setting, value, out);
    buf_append_slice(out, value);
    return 0;
}

int secret_open_words(struct replication *r, const char *setting, const char *key, struct slice text, struct buf *out)
{
    return words_change(r, setting, key, text, open_if_sealed, out);
}

static int seal_if_url(struct replication *r, const char *setting, struct slice word, struct buf *out)
{
    if (url_is_http(word))
        return seal(r, setting, word, out);
    buf_append_slice(out, word);
    return 0;
}

void secret_seal_urls(struct replication *r, const char *setting, struct slice text, struct buf *out)
{
    words_change(r, setting, "", text, seal_if_url, out);
}
