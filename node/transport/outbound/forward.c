#include "node/transport/outbound/forward.h"

#include "base/domain_part.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/core/settings/settings.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "protocol/mime/idn.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/ownership.h"
#include "store/pair_route.h"

#include <stdio.h>

/* Passes SPF nowhere (RFC 6761 6.4). */
#define UNVERIFIED FORWARD_NO_RETURN "unverified.invalid"

static const char name[] = "queue.srs", key[] = SRS_SETTING_SECRET;

/* As A-labels in lower case. */
static struct slice canonical_domain_of(struct slice address, char text[ADDRESS_TEXT_MAX])
{
    return slice_str(queue_destination(address, text));
}

/* The primary name of the local or paired domain that this one is, or is below; empty if there is none. */
static struct slice domain_owner(struct store_view *v, struct slice domain)
{
    while (domain.n > 0 && store_domain_place(v, domain) == DOMAIN_OUTSIDE)
        domain = slice_from(domain, slice_find(domain, '.') + 1);
    return domain.n > 0 ? store_domain_primary(v, domain) : domain;
}

static struct slice owner_of(struct store_view *v, struct slice address, char text[ADDRESS_TEXT_MAX])
{
    return domain_owner(v, canonical_domain_of(address, text));
}

/* Any user with a forward can obtain an SRS address, and it is valid in every domain. */
static bool is_return(struct slice alias)
{
    return slice_istarts(alias, SLICE_LITERAL("SRS0="));
}

bool forward_sender_is_local(struct store_view *v, struct slice sender)
{
    return srs_domain_is_local(v, domain_part(sender));
}

bool forward_author_is_hosted(struct store_view *v, struct slice address, struct slice own)
{
    char text[ADDRESS_TEXT_MAX], own_text[ADDRESS_TEXT_MAX];
    struct slice domain = canonical_domain_of(address, text);
    while (domain.n > 0 && domain.p[domain.n - 1] == '.')
        domain.n--;
    return domain_owner(v, domain).n > 0 || domains_align(domain, canonical_domain_of(own, own_text));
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
    bool borrows_sender;           /* the sender is unauthenticated, and belongs to another local domain or the node */
};

static struct forwarder forwarder_of(struct store_view *v, const struct forward *f, struct slice alias)
{
    char sender_text[ADDRESS_TEXT_MAX], alias_text[ADDRESS_TEXT_MAX];
    struct forwarder by = {.address = alias};
    struct slice owner = owner_of(v, f->sender, sender_text);
    by.is_author = author_domain_aligns(&f->author, canonical_domain_of(alias, by.domain));
    by.borrows_sender = !f->is_authenticated && owner.n > 0 && !slice_eq(owner, owner_of(v, alias, alias_text));
    if (!f->is_authenticated && slice_ieq(domain_part(f->sender), slice_str(f->host)))
        by.borrows_sender |= !domains_align(slice_str(by.domain), slice_str(f->host));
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
        snprintf(out, SRS_ADDRESS_MAX, FORWARD_NO_RETURN "%.253s", by->domain);
}

/* The address that the queue would report a failure to. */
static void own_sender_write(const struct forward *f, const struct forwarder *by, char out[SRS_ADDRESS_MAX])
{
    if (f->is_redirect && idn_is_ascii(by->address))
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
    bool must_change = by->borrows_sender || f->is_srs_refused, done = false;
    if (setting_open(r, v, &s)) {
        struct slice domain = srs_domain_choose(v, &s, by, text);
        bool lends = lends_name(f, by, domain);
        done = !lends && !f->is_srs_refused && domain.n > 0 &&
               srs_write(f->sender, domain, s.secret, replication_trusted_ms(r), out);
        must_change |= lends || lends_name(f, by, slice_str(f->host));
    }
    buf_wipe(&s.text);
    if (done || !must_change || !by->domain[0])
        return done;
    own_sender_write(f, by, out);
    return true;
}

static bool sender_choose(struct replication *r, struct store_view *v, const struct forward *f,
                          char out[SRS_ADDRESS_MAX])
{
    bool is_local = forward_sender_is_local(v, f->sender);
    if (f->is_authenticated && is_local)
        return false;
    struct forwarder by = forwarder_choose(v, f);
    if (f->sender.n == 0 || (is_return(by.address) && (is_local || by.is_author))) {
        empty_sender_write(f, &by, out);
        return true;
    }
    if ((is_local || f->is_for_old_server) && (!by.borrows_sender || !by.domain[0]))
        return false;
    return sender_rewrite(r, v, f, &by, out);
}

/* ---- local domains that align with each other, such as a.host.example and b.host.example ---- */

struct relative_search {
    struct store_view *view;
    struct slice checked; /* the domain that SPF checks */
    struct slice own;     /* the local domain that answers for the message; may be empty */
    bool found;
};

static bool relative_look(void *arg, const struct store_domain *d)
{
    struct relative_search *s = arg;
    s->found = domains_align(d->name, s->checked) && !slice_eq(store_domain_primary(s->view, d->name), s->own);
    return !s->found;
}

static bool route_look(void *arg, struct slice attribute, struct slice route)
{
    const struct relative_search *s = arg;
    const struct store_domain d = {.name = slice_from(attribute, strlen(PAIR_ROUTE_PREFIX))};
    (void)route;
    return store_domain_place(s->view, d.name) != DOMAIN_PAIRED || relative_look(arg, &d);
}

/* Could this envelope sender authenticate a From in a local domain other than that of the address `by`? */
static bool vouches_for_other(struct store_view *v, const struct forward *f, struct slice sender, struct slice by)
{
    char checked[ADDRESS_TEXT_MAX], own[ADDRESS_TEXT_MAX], author[ADDRESS_TEXT_MAX];
    struct relative_search s = {.view = v,
                                .checked = sender.n > 0 ? canonical_domain_of(sender, checked) : slice_str(f->host)};
    if (!author_domain_aligns(&f->author, s.checked))
        return false;
    s.own = is_return(by) ? SLICE_LITERAL("") : owner_of(v, by, own);
    if (f->author.is_ambiguous) {
        store_domain_each(v, SLICE_LITERAL(""), relative_look, &s);
        if (!s.found)
            store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PAIR_ROUTE_PREFIX), SLICE_LITERAL(""), route_look,
                                 &s);
        return s.found;
    }
    struct slice owner = domain_owner(v, slice_str(domain_canonical(slice_str(f->author.name), author)));
    return owner.n > 0 && !slice_eq(owner, s.own);
}

/* A local sender that stays answers for the message. Otherwise, each forwarder does. */
static bool is_safe_sender(struct store_view *v, const struct forward *f, struct slice sender)
{
    char text[ADDRESS_TEXT_MAX];
    if (slice_eq(sender, f->sender) && owner_of(v, sender, text).n > 0)
        return !vouches_for_other(v, f, sender, sender);
    for (size_t i = 0; i < f->alias_n; i++) {
        struct slice by = f->aliases[i];
        bool is_repeated = i > 0 && slice_eq(by, f->aliases[i - 1]);
        if (domain_part(by).n > 0 && !is_repeated && vouches_for_other(v, f, sender, by))
            return false;
    }
    return true;
}

/* Replaces the chosen sender, which is in `out` if is_changed, by one that does not align. The message can then pass DMARC only by its
 * own signature. Returns as forward_sender does. */
static bool sender_confine(struct store_view *v, const struct forward *f, bool is_changed, char out[SRS_ADDRESS_MAX])
{
    char text[ADDRESS_TEXT_MAX];
    if (is_safe_sender(v, f, is_changed ? slice_str(out) : f->sender))
        return is_changed;
    struct slice domain = canonical_domain_of(f->sender, text), host = slice_str(f->host);
    if (domain.n > 0 && domain_owner(v, domain).n == 0 && !domains_align(domain, host) &&
        is_safe_sender(v, f, f->sender))
        return false;
    snprintf(out, SRS_ADDRESS_MAX, "%s", author_domain_aligns(&f->author, host) ? UNVERIFIED : "");
    return true;
}

bool forward_sender(struct replication *r, struct store_view *v, const struct forward *f, char out[SRS_ADDRESS_MAX])
{
    bool is_generated = f->is_authenticated && f->sender.n == 0;
    return !is_generated && sender_confine(v, f, sender_choose(r, v, f, out), out);
}

bool forward_sender_on_behalf(struct store_view *v, const struct forward *f, uint64_t account,
                              char out[SRS_ADDRESS_MAX])
{
    struct store_account a;
    if (slice_ieq(setting_value(v, SETTING_QUEUE_SENDER), SLICE_LITERAL("any")))
        return false;
    const struct slice user = store_account_get(v, account, &a) == 0 ? a.address : SLICE_LITERAL(UNVERIFIED);
    const struct forward own = {
        .sender = f->sender, .author = f->author, .host = f->host, .aliases = &user, .alias_n = 1};
    const struct forwarder by = forwarder_of(v, &own, user);
    empty_sender_write(&own, &by, out);
    return sender_confine(v, &own, f->sender.n == 0, out);
}

/* ---- returns, and the setting ---- */

/* The addresses that this cluster made in a domain stay valid after the domain has moved away. Others are for its owner to judge. */
static bool is_valid_after_move(struct replication *r, struct store_view *v, const struct srs_setting *s,
                                struct slice address, char out[SRS_ADDRESS_MAX])
{
    char text[ADDRESS_TEXT_MAX];
    return s->secret.n > 0 && store_domain_is_elsewhere(v, canonical_domain_of(address, text)) &&
           srs_read(address, domain_part(address), s->secret, replication_trusted_ms(r), out) == SRS_GOOD;
}

enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX])
{
    struct srs_setting s = {0};
    enum srs found = SRS_NONE;
    if (slice_istarts(address, SLICE_LITERAL(FORWARD_NO_RETURN)) && forward_sender_is_local(v, address))
        return SRS_WRONG;
    if (slice_istarts(address, SLICE_LITERAL("SRS0=")) && setting_open(r, v, &s)) {
        struct slice domain = s.domain.n > 0 ? s.domain : domain_part(address);
        if (srs_domain_is_local(v, domain))
            found = srs_read(address, domain, s.secret, replication_trusted_ms(r), out);
    }
    if (found == SRS_NONE && is_valid_after_move(r, v, &s, address, out))
        found = SRS_GOOD;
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
