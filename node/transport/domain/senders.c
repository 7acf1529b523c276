/* What others think of our addresses: may they send for the domain (SPF), and do their names lead back to them? */
#include "node/transport/domain/internal.h"

#include "node/transport/domain/topology.h"
#include "node/transport/inbound/checks/spf_dns.h"

#include <stdio.h>

/* ---- the addresses that mail comes from ---- */

static void sender_add(struct domain_check *c, struct sender s)
{
    for (unsigned i = 0; i < c->sender_n; i++)
        if (strcmp(c->senders[i].address, s.address) == 0)
            return;
    c->senders[c->sender_n++] = s;
}

static bool is_six(const char *address)
{
    return strchr(address, ':') != NULL;
}

static bool host_is_all(const struct host *h, bool (*test)(const char *address))
{
    for (unsigned i = 0; i < h->n; i++)
        if (!test(h->addresses[i]))
            return false;
    return h->n > 0;
}

/* Do receivers see this source address of the node? A private one is translated by NAT, unless the whole network is private. A
 * node whose name resolves to loopback is a local test. */
static bool is_visible(const struct host *h, const char *address)
{
    if (host_is_all(h, domain_address_is_loopback))
        return false;
    return !domain_source_is_private(address) || host_is_all(h, domain_source_is_private);
}

/* Where the source address is not known, the addresses of the node's name stand in for it. */
static void node_senders_add(struct domain_check *c, const struct host *h)
{
    bool known[2] = {false, false}; /* IPv4, IPv6 */
    for (unsigned i = 0; i < c->records.source_n; i++) {
        const struct domain_source *s = &c->records.sources[i];
        if (!s->host || !slice_ieq(slice_str(s->host), slice_str(h->name)))
            continue;
        if (is_visible(h, s->address)) {
            known[is_six(s->address)] = true;
            sender_add(c, (struct sender){.address = s->address, .host = h->name});
        } else if (!is_six(s->address) && domain_source_is_private(s->address)) {
            finding_set(
                finding_new(c, h->name, "SPF", NULL), FINDING_NOTE,
                "sends from the private address %s: assuming that NAT translates it to the address of this name",
                s->address);
        }
    }
    for (unsigned i = 0; i < h->n; i++)
        if (!known[is_six(h->addresses[i])] && !c->records.excluded[is_six(h->addresses[i])])
            sender_add(c, (struct sender){.address = h->addresses[i], .host = h->name});
}

static void configured_sender_add(struct domain_check *c, const struct domain_source *s)
{
    const char *address = s->address, *host = NULL;
    bool visible = !domain_source_is_private(address);
    for (unsigned i = 0; i < c->host_n; i++) {
        const struct host *h = &c->hosts[i];
        visible = visible || (h->is_node && is_visible(h, address));
        if (h->is_node && host_has(h, address))
            host = h->name;
    }
    if (visible)
        sender_add(c, (struct sender){address, s->ehlo ? s->ehlo : host, s->unshared, s->for_bounces});
}

void senders_find(struct domain_check *c)
{
    const struct domain_records *r = &c->records;
    size_t most = r->source_n + 1;
    for (unsigned i = 0; i < c->host_n; i++)
        most += c->hosts[i].n;
    c->senders = arena_alloc(&c->records.arena, most * sizeof c->senders[0]);
    for (unsigned i = 0; i < c->host_n && !r->smarthost && !r->fixed_source; i++)
        if (c->hosts[i].sends)
            node_senders_add(c, &c->hosts[i]);
    for (unsigned i = 0; i < r->source_n; i++)
        if (!r->sources[i].host)
            configured_sender_add(c, &r->sources[i]);
}

/* ---- SPF, by our own evaluator: for each of them ---- */

static void sender_next(struct part *p);

static const char spf_version[] = "v=spf1";

/* RFC 7208 4.5. Returns the number of SPF records in a TXT answer, and the last one. */
static unsigned spf_records_find(const struct dns_answer *a, const char **last_r)
{
    const char *text = a->texts;
    unsigned n = 0;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++, text += strlen(text) + 1) {
        struct slice record = slice_str(text);
        if (slice_ieq(slice_first(record, slice_find(record, ' ')), slice_str(spf_version))) {
            *last_r = text;
            n++;
        }
    }
    return n;
}

static bool names_include(const struct domain_records *r, const char *record)
{
    for (struct slice rest = slice_str(record), term; r->include && (term = slice_word(&rest)).n > 0;)
        if (slice_ieq(slice_from(term, slice_find(term, ':') + 1), slice_str(r->include)))
            return true;
    return false;
}

/* A published record may authorize other senders and sets the domain's policy, so ours is never proposed in its place. */
static void proposal_begin(struct part *p, const struct dns_answer *a)
{
    const char *published = NULL;
    p->spf_read = true;
    if (spf_records_find(a, &published) == 0)
        return;
    p->proposal = *p->finding->write;
    p->proposal.text = arena_str(&p->check->records.arena, slice_str(published));
    p->proposal_at = strlen(spf_version);
    p->finding->write = NULL;
}

/* Inserts a term, and returns where it ends. */
static size_t proposal_insert(struct part *p, size_t before, const char *mechanism, const char *value)
{
    struct slice old = slice_str(p->proposal.text);
    AUTO_BUF text = {};
    buf_append_slice(&text, slice_first(old, before));
    buf_printf(&text, " %s:%s", mechanism, value);
    size_t at = buf_len(&text);
    buf_append_slice(&text, slice_from(old, before));
    p->proposal.text = arena_str(&p->check->records.arena, buf_slice(&text));
    p->finding->write = &p->proposal;
    return at;
}

/* An address goes before the record's own terms, where none of them can override it, and costs no DNS lookup. The include goes
 * after them, so that the domain's other senders do not pay for its lookups, and only if those fit the limit. */
static void proposal_add(struct part *p, const struct sender *s)
{
    const struct domain_records *r = &p->check->records;
    const char *text = p->proposal.text, *last = strrchr(text, ' ');
    const bool is_covered = r->include && p == p->check->own_spf && !s->unshared;
    if (is_covered && (p->proposes_include || p->includes))
        return;
    if (is_covered && !names_include(r, text) && last && last[1] && strcasecmp(last + 2, "all") == 0 &&
        p->spf_questions - 1 + r->include_lookups <= SPF_LOOKUPS_MAX)
        p->proposes_include = proposal_insert(p, (size_t)(last - text), "include", r->include) > 0;
    else
        p->proposal_at = proposal_insert(p, p->proposal_at, is_six(s->address) ? "ip6" : "ip4", s->address);
}

/* The finding names the first such sender; the proposal has all of them. */
static void sender_unauthorized(struct part *p)
{
    const struct sender *s = &p->check->senders[p->at];
    if (p->finding->state != FINDING_WRONG)
        finding_set(p->finding, FINDING_WRONG, "does not authorize %s (%s): %s", s->address,
                    s->host ? s->host : "a configured source address", spf_result_names[spf_result(p->spf)]);
    p->lacks_unshared |= s->unshared;
    if (p->proposal.text)
        proposal_add(p, s);
}

static void sender_end(struct part *p)
{
    switch (spf_result(p->spf)) {
    case SPF_NEUTRAL:
    case SPF_FAIL:
    case SPF_SOFTFAIL:
    case SPF_PASS:
        if (spf_result(p->spf) != SPF_PASS)
            sender_unauthorized(p);
        p->at++;
        spf_free(&p->spf);
        sender_next(p);
        break;
    case SPF_NONE:
        part_end_absent(p);
        break;
    case SPF_TEMPERROR:
        part_end(p, FINDING_UNKNOWN, "DNS lookup failed for the record or a name that it refers to (temperror)");
        break;
    case SPF_PERMERROR:
        p->finding->write = NULL;
        part_end(
            p, FINDING_WRONG,
            "receivers cannot evaluate it (permerror): there must be one valid record, with at most ten DNS lookups");
        break;
    }
}

static void spf_got(struct dns_lookup *l, const struct dns_answer *a);

static void spf_go_on(struct part *p)
{
    const struct spf_question *q = spf_question(p->spf);
    const char *include = p->check->records.include;
    if (!q) {
        sender_end(p);
        return;
    }
    p->spf_questions++;
    p->includes |= include && q->wanted == SPF_TXT && strcasecmp(q->name, include) == 0;
    part_ask(p, spf_dns_kind(q), q->name, spf_got);
}

static void spf_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    if (!p->spf_read)
        proposal_begin(p, a);
    spf_take(p->spf, a);
    spf_go_on(p);
}

/* `at` is the next sender. */
static void sender_next(struct part *p)
{
    struct domain_check *c = p->check;
    while (p->at < c->sender_n && (c->senders[p->at].for_bounces || (p == c->shared_spf && c->senders[p->at].unshared)))
        p->at++;
    if (p->at == c->sender_n) {
        if (p->finding->state != FINDING_WRONG)
            finding_set(p->finding, FINDING_RIGHT, "authorizes all nodes");
        part_over(p);
        return;
    }
    const struct sender *s = &c->senders[p->at];
    char sender[DNS_NAME_MAX + 16];
    snprintf(sender, sizeof sender, "postmaster@%s", p->finding->name);
    p->spf_questions = 0;
    p->spf = spf_new(&(struct spf_identity){s->address, s->host ? s->host : c->records.domain, sender});
    spf_go_on(p);
}

/* Only the smarthost's provider knows its addresses. */
static void smarthost_spf_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *published = NULL;
    unsigned records = spf_records_find(a, &published);
    proposal_begin(p, a);
    p->includes = records == 1 && names_include(&p->check->records, published);
    if (records == 0)
        part_end_without(p, a);
    else if (records > 1)
        part_end(p, FINDING_WRONG, "multiple records found: keep only one");
    else if (p == p->check->shared_spf)
        part_end(p, FINDING_NOTE, "published, but not evaluated: this domain does not send from the nodes' addresses");
    else
        part_end(p, FINDING_NOTE, "published, but not evaluated: it must authorize the smarthost %s",
                 p->check->records.smarthost);
}

/* Signed bounces pass DMARC without this record, and its zone may be another's, so its absence does not fail the check. */
void host_spf_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *published = NULL;
    unsigned records = spf_records_find(a, &published);
    if (records == 1)
        part_end(p, FINDING_RIGHT, "has an SPF record");
    else if (a->result == DNS_TEMPORARY)
        part_end(p, FINDING_NOTE, "DNS lookup failed for its SPF record");
    else
        part_end(p, FINDING_NOTE, "bounces pass SPF only if this name has exactly one SPF record, such as \"%s\"",
                 p->finding->write->text);
}

void senders_judge(struct domain_check *c, struct domain_finding *f)
{
    struct part *p = part_new(c, f);
    const bool is_shared = f->write->kind == RECORD_SHARED_SPF;
    bool is_evaluated = !is_shared;
    *(is_shared ? &c->shared_spf : &c->own_spf) = p;
    for (unsigned i = 0; i < c->sender_n; i++)
        is_evaluated |= !c->senders[i].unshared && !c->senders[i].for_bounces;
    if (c->records.smarthost || !is_evaluated)
        part_ask(p, DNS_TXT, f->name, smarthost_spf_got);
    else if (c->sender_n)
        sender_next(p);
    else
        part_end(p, FINDING_UNKNOWN, "no node has a public IP address to check");
}

/* A fault of the shared record is reported once, for that record, and fails no domain that does without it. */
void spf_settle(struct domain_check *c)
{
    if (!c->shared_spf || c->shared_spf->finding->state == FINDING_RIGHT)
        return;
    struct domain_finding *own = c->own_spf->finding, *shared = c->shared_spf->finding;
    const bool is_faulty = shared->state == FINDING_MISSING || shared->state == FINDING_WRONG;
    if (!c->own_spf->includes && (own->state == FINDING_RIGHT || own->state == FINDING_NOTE))
        shared->state = FINDING_NOTE;
    else if (is_faulty && own->state == FINDING_WRONG && c->own_spf->includes && !c->own_spf->lacks_unshared)
        finding_set(own, FINDING_NOTE, "includes %s: correct only that record, once for all domains", shared->name);
}

/* ---- reverse names ---- */

/* What the PTR record should be; `at` is the sender. */
static const char *wanted_name(const struct part *p)
{
    const char *host = p->check->senders[p->at].host;
    return host ? host : "a name that resolves to it";
}

static void back_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *name = p->mx[0].name, *address = p->finding->name;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (strcmp(a->addresses[i], address) == 0) {
            part_end(p, FINDING_RIGHT, "%s (forward-confirmed)", name);
            return;
        }
    if (a->result == DNS_TEMPORARY)
        part_end_without(p, a);
    else if (slice_ieq(slice_str(name), slice_str(wanted_name(p))))
        part_end(p, FINDING_WRONG,
                 "is %s, which does not resolve to this address: add an %s record, because the node sends from it",
                 name, is_six(address) ? "AAAA" : "A");
    else
        part_end(
            p, FINDING_WRONG,
            "is %s, which does not resolve to this address: ask the address's provider to set the PTR record to %s",
            name, wanted_name(p));
}

static void name_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    unsigned chosen = 0;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (slice_ieq(slice_str(a->names[i]), slice_str(wanted_name(p))))
            chosen = i;
    if (a->result == DNS_TEMPORARY) {
        part_end_without(p, a);
    } else if (a->result != DNS_FOUND || a->n == 0) {
        part_end(
            p, FINDING_MISSING,
            "no reverse DNS, so many receivers reject its mail: ask the address's provider to set the PTR record to %s",
            wanted_name(p));
    } else {
        p->mx[0].name = arena_str(&p->check->records.arena, slice_str(a->names[chosen]));
        part_ask(p, strchr(p->finding->name, ':') ? DNS_AAAA : DNS_A, p->mx[0].name, back_got);
    }
}

void reverse_judge(struct domain_check *c)
{
    char name[DNS_REVERSE_MAX];
    for (unsigned i = 0; i < c->sender_n; i++) {
        if (!dns_reverse(c->senders[i].address, name))
            continue;
        struct part *p = part_new(c, finding_new(c, c->senders[i].address, "PTR", NULL));
        p->at = i;
        part_ask(p, DNS_PTR, name, name_got);
    }
}
