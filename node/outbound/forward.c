#include "node/outbound/forward.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/runtime/address.h"

#include <stdio.h>

static const char name[] = "queue.srs", key[] = SRS_SETTING_SECRET;

static struct slice domain_of(struct slice address)
{
    return slice_from(address, slice_find(address, '@') + 1);
}

/* With its secret in the open: buf_wipe it. False: there is none, or it does not open now. */
static bool setting_open(struct replication *r, struct store_view *v, struct srs_setting *s_r)
{
    int rc = srs_setting_open(r, v, s_r);
    if (rc && rc != ERR_NOTFOUND)
        log_event(LOG_ERROR, "the secret of queue.srs does not open", LOG_E("error", rc));
    return rc == 0;
}

static bool domain_take(void *out, const struct store_domain *d)
{
    snprintf(out, ADDRESS_TEXT_MAX, "%.*s", (int)d->name.n, (const char *)d->name.p);
    return false;
}

/* The alias's domain, else any local one; empty if there is none. */
static struct slice domain_choose(struct store_view *v, struct slice alias, char out[ADDRESS_TEXT_MAX])
{
    out[0] = 0;
    if (srs_domain_is_local(v, domain_of(alias)))
        address_ascii(domain_of(alias), out);
    else
        store_domain_each(v, SLICE_LITERAL(""), domain_take, out);
    return slice_str(out);
}

bool forward_sender(struct replication *r, struct store_view *v, struct slice sender, struct slice alias,
                    char out[SRS_ADDRESS_MAX])
{
    struct srs_setting s = {0};
    char chosen[ADDRESS_TEXT_MAX];
    bool done = sender.n > 0 && !srs_domain_is_local(v, domain_of(sender)) && setting_open(r, v, &s);
    if (done) {
        struct slice domain = s.domain.n > 0 ? s.domain : domain_choose(v, alias, chosen);
        done = domain.n > 0 && srs_write(sender, domain, s.secret, replication_trusted_ms(r), out);
    }
    buf_wipe(&s.text);
    return done;
}

enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX])
{
    struct srs_setting s = {0};
    enum srs found = SRS_NONE;
    if (slice_istarts(address, SLICE_LITERAL("SRS0=")) && setting_open(r, v, &s)) {
        struct slice domain = s.domain.n > 0 ? s.domain : domain_of(address);
        if (srs_domain_is_local(v, domain))
            found = srs_read(address, domain, s.secret, replication_trusted_ms(r), out);
    }
    buf_wipe(&s.text);
    return found;
}

static bool is_off(struct slice value)
{
    return slice_eq(slice_trim(value), SLICE_LITERAL(SRS_SETTING_OFF));
}

int forward_setting_check(struct store_view *v, struct slice value, struct err_detail *e)
{
    struct slice word = srs_setting_word(value), rest = slice_from(slice_trim(value), word.n);
    if (!is_off(value) && !slice_eq(word, SLICE_LITERAL(SRS_SETTING_AUTO)) && !srs_domain_is_local(v, word))
        return err_set(e, ERR_INVALID, "%s must be a local domain, auto or off: see mailctl domain list", name);
    if (rest.n && (!slice_istarts(rest, slice_str(key)) || slice_find(slice_from(rest, 1), ' ') < rest.n - 1))
        return err_set(e, ERR_INVALID, "%s: expected only a domain, or the value that mailctl settings list shows",
                       name);
    return 0;
}

void forward_setting_write(struct slice value, struct buf *out)
{
    uint8_t secret[16];
    char text[2 * sizeof secret + 1];
    value = slice_trim(value);
    buf_append_slice(out, value);
    if (value.n == 0 || is_off(value) || srs_setting_word(value).n < value.n)
        return;
    random_bytes(secret, sizeof secret);
    hex_encode(slice_make(secret, sizeof secret), text);
    buf_append_str(out, key);
    buf_append_str(out, text);
}
