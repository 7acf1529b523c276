#include "node/outbound/forward.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/runtime/address.h"
#include "node/cluster/sealed.h"

static const char name[] = "queue.srs", key[] = " password=";

static bool is_ours(struct store_view *v, struct slice domain)
{
    char text[ADDRESS_TEXT_MAX];
    address_ascii(domain, text);
    for (char *c = text; *c; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c | 0x20);
    return domain.n > 0 && store_domain_is_ours(v, slice_str(text));
}

static struct slice domain_of(struct slice address)
{
    return slice_from(address, slice_find(address, '@') + 1);
}

struct slice forward_setting_domain(struct slice value)
{
    value = slice_trim(value);
    return slice_first(value, slice_find(value, ' '));
}

/* With its secret in the open: buf_wipe it. False: there is none, or it does not open now. */
static bool setting_open(struct replication *r, struct store_view *v, struct buf *text, struct slice *domain_r,
                         struct slice *secret_r)
{
    struct slice value;
    if (store_setting_get(v, slice_str(name), &value) || value.n == 0)
        return false;
    int rc = secret_open_words(r, name, key + 1, value, text);
    if (rc)
        log_event(LOG_ERROR, "the secret of queue.srs does not open", LOG_E("error", rc));
    *domain_r = forward_setting_domain(buf_slice(text));
    *secret_r = slice_from(buf_slice(text), domain_r->n + sizeof key - 1);
    return rc == 0 && secret_r->n > 0 && is_ours(v, *domain_r);
}

bool forward_sender(struct replication *r, struct store_view *v, struct slice sender, char out[SRS_ADDRESS_MAX])
{
    struct buf text = {0};
    struct slice domain, secret;
    bool done = sender.n > 0 && !is_ours(v, domain_of(sender)) && setting_open(r, v, &text, &domain, &secret) &&
                srs_write(sender, domain, secret, replication_clock_ms(r), out);
    buf_wipe(&text);
    return done;
}

enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX])
{
    struct buf text = {0};
    struct slice domain, secret;
    enum srs found = SRS_NONE;
    if (slice_istarts(address, SLICE_LITERAL("SRS0=")) && setting_open(r, v, &text, &domain, &secret))
        found = srs_read(address, domain, secret, replication_clock_ms(r), out);
    buf_wipe(&text);
    return found;
}

int forward_setting_check(struct store_view *v, struct slice value, struct err_detail *e)
{
    struct slice domain = forward_setting_domain(value), rest = slice_from(slice_trim(value), domain.n);
    if (!is_ours(v, domain))
        return err_set(e, ERR_INVALID, "%s must be a local domain: see mailctl domain list", name);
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
    if (value.n == 0 || forward_setting_domain(value).n < value.n)
        return;
    random_bytes(secret, sizeof secret);
    hex_encode(slice_make(secret, sizeof secret), text);
    buf_append_str(out, key);
    buf_append_str(out, text);
}
