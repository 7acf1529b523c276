#include "node/transport/senders/match.h"

#include "base/domain_part.h"
#include "node/core/runtime/address.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/pair_route.h"
#include "node/transport/senders/spelling.h"
#include "store/subaddress.h"

#include <ctype.h>
#include <stdio.h>

/* A network's rank is its prefix length, and a domain's rises with its number of labels. */
enum { RANK_DOMAIN = 200, RANK_ADDRESS = 1000, RANK_SUBADDRESS, DOMAIN_LABELS_MAX = 16 };

enum origin { ORIGIN_ENVELOPE, ORIGIN_AUTHOR, ORIGIN_CLIENT };

/* The name of an attribute that would match the sender. */
struct candidate {
    struct slice name;
    unsigned rank;
    enum origin origin;
};

struct slice sender_address_normalize(struct arena *a, struct slice address)
{
    char text[ADDRESS_TEXT_MAX];
    size_t n = strlen(address_ascii(address, text));
    while (n > 0 && text[n - 1] == '.')
        n--;
    for (size_t i = 0; i < n; i++)
        text[i] = (char)tolower((unsigned char)text[i]);
    return arena_copy(a, slice_make(text, n));
}

struct slice sender_paired_domain(struct store_view *v, struct arena *a, struct slice address)
{
    const struct slice domain = sender_address_normalize(a, domain_part(address));
    return pair_route_find(v, domain).place == PAIR_REMOTE ? domain : SLICE_LITERAL("");
}

/* Returns the name of the attribute. */
static struct slice candidate_add(struct sender_matcher *m, struct slice pattern, unsigned rank, enum origin origin)
{
    AUTO_BUF name = {};
    buf_append_str(&name, SENDER_ENTRY_PREFIX);
    buf_append_slice(&name, pattern);
    struct candidate c = {arena_copy(&m->arena, buf_slice(&name)), rank, origin};
    if (c.name.n <= ATTRIBUTE_NAME_MAX)
        buf_append(&m->candidates, &c, sizeof c);
    return c.name;
}

static void domains_add(struct sender_matcher *m, struct slice domain, enum origin origin)
{
    unsigned labels = 0;
    for (size_t at = domain.n; at-- > 0 && labels < DOMAIN_LABELS_MAX;)
        if (at == 0 || domain.p[at - 1] == '.')
            candidate_add(m, slice_from(domain, at), RANK_DOMAIN + ++labels, origin);
}

static void address_add(struct sender_matcher *m, const char *given, enum origin origin)
{
    struct slice address = sender_address_normalize(&m->arena, slice_str(given));
    struct slice domain = domain_part(address);
    if (domain.n == 0)
        return;
    uint8_t text[SUBADDRESS_MAX];
    struct slice base = m->view ? store_address_owner(m->view, address, text) : address;
    if (base.n == 0 || base.n == address.n)
        base = subaddress_strip(SUBADDRESS_DEFAULT, address, text);
    candidate_add(m, address, base.n > 0 ? RANK_SUBADDRESS : RANK_ADDRESS, origin);
    if (base.n > 0)
        candidate_add(m, base, RANK_ADDRESS, origin);
    domains_add(m, domain, origin);
}

static void networks_add(struct sender_matcher *m)
{
    struct network client;
    AUTO_BUF text = {};
    if (network_parse(slice_str(m->sender->client), &client) != 0)
        return;
    for (unsigned bits = sender_network_is_ipv4(&client) ? NETWORK_IPV4_BITS : 0; bits <= client.bits; bits++) {
        buf_clear(&text);
        sender_network_write(&client, bits, &text);
        m->host = candidate_add(m, buf_slice(&text), bits + 1, ORIGIN_CLIENT);
    }
}

static void candidates_prepare(struct sender_matcher *m)
{
    const struct sender_identity *s = m->sender;
    m->prepared = true;
    address_add(m, s->envelope, ORIGIN_ENVELOPE);
    for (unsigned i = 0; i < s->author_n; i++)
        address_add(m, s->authors[i], ORIGIN_AUTHOR);
    networks_add(m);
}

static bool entry_see(void *found, struct slice, struct slice)
{
    *(bool *)found = true;
    return false;
}

static bool host_is_allowed(const struct sender_matcher *m, struct attribute_owner owner)
{
    struct slice value;
    return m->host.n > 0 && store_attribute_get(m->view, owner, m->host, &value) == 0 &&
           sender_entry_read(value).action != ENTRY_BLOCK;
}

/* Why an allow or trust entry does not apply, or NULL. A sender that may still be authenticated gets the benefit of the doubt, so
 * that RCPT refuses only what is certain. */
static const char *objection_find(const struct sender_matcher *m, struct attribute_owner owner,
                                  const struct candidate *c, enum sender_action action)
{
    const struct sender_identity *s = m->sender;
    if ((c->origin == ORIGIN_ENVELOPE && !s->envelope_authenticated && !s->unverified) ||
        (c->origin == ORIGIN_AUTHOR && (!s->author_authenticated || s->forged)))
        return "the sender is not authenticated by SPF or DKIM";
    if (!s->forged || action == ENTRY_TRUST || (c->origin == ORIGIN_ENVELOPE && host_is_allowed(m, owner)))
        return NULL;
    return "From fails DMARC or may be forged (for a list or forwarder, see mailctl sender trust)";
}

static struct sender_match scope_match(struct sender_matcher *m, struct attribute_owner owner, struct slice scope)
{
    struct sender_match best = {0};
    unsigned best_rank = 0;
    bool has_entries = false;
    store_attribute_each(m->view, owner, SLICE_LITERAL(SENDER_ENTRY_PREFIX), SLICE_LITERAL(""), entry_see,
                         &has_entries);
    if (!has_entries)
        return best;
    if (!m->prepared)
        candidates_prepare(m);
    struct slice all = buf_slice(&m->candidates);
    const struct candidate *candidates = (const struct candidate *)all.p;
    for (size_t i = 0; i < all.n / sizeof *candidates; i++) {
        const struct candidate *c = &candidates[i];
        struct slice value;
        if (c->rank < best_rank || sender_entry_get(m->view, owner, c->name, &value) != 0)
            continue;
        struct sender_rule rule = {sender_entry_read(value).action, slice_from(c->name, strlen(SENDER_ENTRY_PREFIX)),
                                   scope};
        bool allow = rule.action != ENTRY_BLOCK;
        const char *objection = allow ? objection_find(m, owner, c, rule.action) : NULL;
        if (objection && !best.why_ignored) {
            best.ignored = rule;
            best.why_ignored = objection;
        }
        if (objection || (allow && c->rank == best_rank))
            continue;
        best.outcome = allow ? SENDER_ALLOWED : SENDER_BLOCKED;
        best.decided = rule;
        best_rank = c->rank;
    }
    return best;
}

/* The members of a list mostly share these scopes. */
static struct sender_match cached_match(struct sender_matcher *m, struct sender_scope_cache *cache,
                                        enum attribute_owner_kind kind, struct slice name)
{
    if (name.n == 0)
        return (struct sender_match){0};
    if (!cache->valid || !slice_eq(cache->name, name)) {
        struct slice normal = sender_address_normalize(&m->arena, name);
        struct attribute_owner owner =
            kind == OWNER_DOMAIN ? owner_domain(store_domain_primary(m->view, normal)) : owner_cluster();
        cache->valid = true;
        cache->name = arena_copy(&m->arena, name);
        cache->match = scope_match(m, owner, kind == OWNER_DOMAIN ? owner.name : normal);
    }
    return cache->match;
}

/* Takes the result of the next wider scope. An ignored entry of a narrower one is kept. */
static void match_widen(struct sender_match *match, struct sender_match wider)
{
    if (match->why_ignored) {
        wider.ignored = match->ignored;
        wider.why_ignored = match->why_ignored;
    }
    *match = wider;
}

struct sender_match sender_match_cluster(struct sender_matcher *m)
{
    return cached_match(m, &m->cluster, OWNER_CLUSTER, SLICE_LITERAL("cluster"));
}

struct sender_match sender_match_find(struct sender_matcher *m, struct slice recipient, uint64_t account)
{
    struct sender_match match = {0};
    struct store_account user;
    if (account != 0 && store_account_get(m->view, account, &user) == 0) {
        match = scope_match(m, owner_account(account), user.address);
        if (match.outcome == SENDER_NEUTRAL)
            match_widen(&match, cached_match(m, &m->home, OWNER_DOMAIN, domain_part(user.address)));
    }
    if (match.outcome == SENDER_NEUTRAL) {
        struct sender_match addressed = cached_match(m, &m->addressed, OWNER_DOMAIN, domain_part(recipient));
        /* An alias does not lend its domain's trust to the users of another domain. */
        if (account == 0 || !m->sender->forged || addressed.outcome != SENDER_ALLOWED)
            match_widen(&match, addressed);
    }
    if (match.outcome == SENDER_NEUTRAL)
        match_widen(&match, sender_match_cluster(m));
    return match;
}

static void rule_write(struct sender_rule rule, struct buf *out)
{
    buf_printf(out, "%ssender %s %.*s for %.*s", buf_len(out) ? "; " : "", sender_action_names[rule.action],
               (int)rule.pattern.n, (const char *)rule.pattern.p, (int)rule.scope.n, (const char *)rule.scope.p);
}

void sender_match_describe(const struct sender_matcher *m, struct sender_match match, char *out, size_t size)
{
    AUTO_BUF text = {};
    if (match.outcome != SENDER_NEUTRAL)
        rule_write(match.decided, &text);
    if (match.outcome == SENDER_ALLOWED && m->sender->objected) {
        buf_append_str(&text, " does not override a milter, the spam filter's action or an ambiguous From");
    } else if (match.outcome != SENDER_ALLOWED && match.why_ignored) {
        rule_write(match.ignored, &text);
        buf_printf(&text, " has no effect: %s", match.why_ignored);
    }
    snprintf(out, size, "%s", buf_terminate(&text));
}

void sender_matcher_close(struct sender_matcher *m)
{
    buf_close(&m->candidates);
    arena_close(&m->arena);
}
