/* A domain's keys get successors. */
#include "base/auto.h"
#include "node/core/settings/dkim_keys.h"

#include "base/base64.h"
#include "node/core/cluster/sealed.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define MINUTE "%Y%m%d%H%M"

enum { WEEK_MS = 7 * 24 * 3600 * 1000 };

static bool selector_taken(const struct dkim_keys *old, struct slice selector)
{
    for (unsigned i = 0; i < old->n; i++)
        if (slice_eq(old->key[i].selector, selector))
            return true;
    return false;
}

/* "m202612181432r": none is ever used again, as DNS may still show the record of an older key. */
static struct slice selector_make(const struct dkim_keys *old, enum sign_kind kind, int64_t now_ms, char out[32])
{
    time_t now = (time_t)(now_ms / 1000);
    struct tm tm;
    char minute[20];
    strftime(minute, sizeof minute, MINUTE, gmtime_r(&now, &tm));
    snprintf(out, 32, "m%s%c", minute, kind == SIGN_RSA ? 'r' : 'e');
    for (unsigned i = 2; selector_taken(old, slice_str(out)); i++)
        snprintf(out, 32, "m%s%c%u", minute, kind == SIGN_RSA ? 'r' : 'e', i);
    return slice_str(out);
}

int64_t dkim_key_made_ms(const struct dkim_key *k)
{
    char text[32] = "";
    struct tm tm = {0};
    memcpy(text, k->selector.p, k->selector.n < sizeof text ? k->selector.n : sizeof text - 1);
    if (text[0] != 'm' || strspn(text + 1, "0123456789") != 12)
        return 0;
    text[13] = 0;
    return strptime(text + 1, MINUTE, &tm) ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* Both kinds are made together: the third key follows the first. */
bool dkim_keys_have_room(const struct dkim_keys *k, int64_t now_ms)
{
    return k->n < DKIM_KEYS_MAX || dkim_key_made_ms(&k->key[2]) <= now_ms - WEEK_MS;
}

static void line_put(struct replication *r, const char *setting, const struct dkim_keys *old,
                     const struct sign_key *made, struct buf *out)
{
    char selector[32];
    AUTO_SECRET der = {};
    AUTO_BUF public = {}, text = {}, sealed = {};
    struct dkim_key k = {.kind = sign_key_kind(made)};
    k.selector = selector_make(old, k.kind, replication_trusted_ms(r), selector);
    sign_key_public(made, &public);
    base64_encode(buf_slice(&public), &text);
    sign_key_write(made, &der);
    secret_seal(r, setting, buf_slice(&der), &sealed);
    k.public = buf_slice(&text);
    k.sealed = buf_slice(&sealed);
    dkim_key_write(&k, out);
}

/* The newest ones stay: mail that they signed may still be on its way, and the new ones are not published yet. */
static void old_keep(const struct dkim_keys *old, struct buf *out)
{
    unsigned newer[2] = {0};
    bool keep[DKIM_KEYS_MAX] = {false};
    for (unsigned i = old->n; i-- > 0;)
        keep[i] = newer[old->key[i].kind]++ < DKIM_KEYS_KEPT - 1;
    for (unsigned i = 0; i < old->n; i++)
        if (keep[i])
            dkim_key_write(&old->key[i], out);
}

void dkim_keys_renew(struct replication *r, const char *setting, struct slice text, struct sign_key *const made[2],
                     struct buf *out)
{
    struct dkim_keys old;
    dkim_keys_read(text, &old);
    old_keep(&old, out);
    for (unsigned kind = 0; kind < 2; kind++)
        line_put(r, setting, &old, made[kind], out);
}
