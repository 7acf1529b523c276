#include "node/outbound/forward.h"

#include "base/domain_part.h"
#include "base/hash.h"
#include "base/log.h"
#include "protocol/mime/compose.h"
#include "store/domains.h"

#include <ctype.h>
#include <stdio.h>

/* Stands in for an empty sender. Mail to it is rejected, so bounces cannot loop. */
#define NO_RETURN "SRS0=none@"

static const char name[] = "queue.srs", key[] = SRS_SETTING_SECRET;

/* As A-labels in lower case. */
static struct slice canonical_domain_of(struct slice address, char text[ADDRESS_TEXT_MAX])
{
    address_ascii(domain_part(address), text);
    for (char *c = text; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return slice_str(text);
}

/* The primary name of the local domain that the address is in or below; empty if there is none. */
static struct slice owner_of(struct store_view *v, struct slice address, char text[ADDRESS_TEXT_MAX])
{
    struct slice domain = canonical_domain_of(address, text);
    while (domain.n > 0 && !store_domain_is_ours(v, domain))
        domain = slice_from(domain, slice_find(domain, '.') + 1);
    return domain.n > 0 ? store_domain_primary(v, domain) : domain;
}

bool forward_sender_is_local(struct store_view *v, struct slice sender)
{
    return srs_domain_is_local(v, domain_part(sender));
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

/* The address that answers for a forward. */
struct forwarder {
    struct slice address;
    char domain[ADDRESS_TEXT_MAX]; /* empty if unknown */
    bool is_author;                /* From is in that domain */
    bool borrows_sender;           /* the sender is unauthenticated, and belongs to another local domain */
};

static struct forwarder forwarder_of(struct store_view *v, const struct forward *f, struct slice alias)
{
    char sender_text[ADDRESS_TEXT_MAX], alias_text[ADDRESS_TEXT_MAX];
    struct forwarder by = {.address = alias};
    struct slice owner = owner_of(v, f->sender, sender_text);
    by.is_author = author_domain_aligns(&f->author, canonical_domain_of(alias, by.domain));
    by.borrows_sender = !f->is_authenticated && owner.n > 0 && !slice_eq(owner, owner_of(v, alias, alias_text));
    return by;
}

/* Aliases of several domains can share a transaction. The one whose name does least for the message answers for all. */
static struct forwarder forwarder_choose(struct store_view *v, const struct forward *f)
{
    struct forwarder best = forwarder_of(v, f, f->aliases[0]);
    for (size_t i = 1; i < f->alias_n; i++) {
        if (domain_part(f->aliases[i]).n == 0 || slice_eq(domain_part(f->aliases[i]), domain_part(f->aliases[i - 1])))
            continue;
        struct forwarder by = forwarder_of(v, f, f->aliases[i]);
        if (!best.domain[0] || by.is_author < best.is_author ||
            (by.is_author == best.is_author && by.borrows_sender > best.borrows_sender))
            best = by;
    }
    return best;
}

/* Would an SPF pass for this domain authenticate a From that is not the forwarder's? */
static bool lends_name(const struct forward *f, const struct forwarder *by, struct slice domain)
{
    return by->domain[0] && author_domain_aligns(&f->author, domain) && !domains_align(slice_str(by->domain), domain);
}

/* For an empty sender, SPF checks the name in EHLO (RFC 7208 2.4). */
static void empty_sender_write(const struct forward *f, const struct forwarder *by, char out[SRS_ADDRESS_MAX])
{
    out[0] = '\0';
    if (lends_name(f, by, slice_str(f->host)))
        snprintf(out, SRS_ADDRESS_MAX, NO_RETURN "%.253s", by->domain);
}

/* The address that the queue would report a failure to. */
static void own_sender_write(const struct forward *f, const struct forwarder *by, char out[SRS_ADDRESS_MAX])
{
    if (f->is_redirect && mime_text_is_ascii(by->address))
        snprintf(out, SRS_ADDRESS_MAX, "%.*s", (int)by->address.n, (const char *)by->address.p);
    else
        snprintf(out, SRS_ADDRESS_MAX, "postmaster@%.253s", by->domain);
}

/* The setting's domain, else the forwarder's, else any local one; empty if there is none. */
static struct slice srs_domain_choose(struct store_view *v, const struct srs_setting *s, const struct forwarder *by,
                                      char text[ADDRESS_TEXT_MAX])
{
    text[0] = '\0';
    if (s->domain.n > 0)
        return slice_str(address_ascii(s->domain, text));
    if (srs_domain_is_local(v, slice_str(by->domain)))
        return slice_str(by->domain);
    store_domain_each(v, SLICE_LITERAL(""), domain_take, text);
    return slice_str(text);
}

static bool sender_rewrite(struct replication *r, struct store_view *v, const struct forward *f,
                           const struct forwarder *by, char out[SRS_ADDRESS_MAX])
{
    struct srs_setting s = {0};
    char text[ADDRESS_TEXT_MAX];
    bool must_change = by->borrows_sender, done = false;
    if (setting_open(r, v, &s)) {
        struct slice domain = srs_domain_choose(v, &s, by, text);
        bool lends = lends_name(f, by, domain);
        done = !lends && domain.n > 0 && srs_write(f->sender, domain, s.secret, replication_trusted_ms(r), out);
        must_change |= lends || lends_name(f, by, slice_str(f->host));
    }
    buf_wipe(&s.text);
    if (done || !must_change || !by->domain[0])
        return done;
    own_sender_write(f, by, out);
    return true;
}

bool forward_sender(struct replication *r, struct store_view *v, const struct forward *f, char out[SRS_ADDRESS_MAX])
{
    bool is_local = forward_sender_is_local(v, f->sender);
    if (f->is_authenticated && (is_local || f->sender.n == 0))
        return false;
    struct forwarder by = forwarder_choose(v, f);
    /* Any user with a forward can obtain an SRS address, and it is valid in every domain. */
    bool is_return = slice_istarts(by.address, SLICE_LITERAL("SRS0="));
    if (f->sender.n == 0 || (is_return && (is_local || by.is_author))) {
        empty_sender_write(f, &by, out);
        return true;
    }
    if ((is_local || f->is_for_old_server) && (!by.borrows_sender || !by.domain[0]))
        return false;
    return sender_rewrite(r, v, f, &by, out);
}

enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX])
{
    struct srs_setting s = {0};
    enum srs found = SRS_NONE;
    if (slice_istarts(address, SLICE_LITERAL(NO_RETURN)) && forward_sender_is_local(v, address))
        return SRS_WRONG;
    if (slice_istarts(address, SLICE_LITERAL("SRS0=")) && setting_open(r, v, &s)) {
        struct slice domain = s.domain.n > 0 ? s.domain : domain_part(address);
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
