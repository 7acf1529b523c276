/* What others think of our addresses: may they send for the domain (SPF), and do their names lead back to them? */
#include "node/domain/internal.h"

#include "node/inbound/checks/spf_dns.h"

#include <stdio.h>

/* ---- SPF, by our own evaluator: for each address of each node ---- */

static void sender_next(struct part *p);

static void sender_end(struct part *p)
{
    const struct host *h = p->host;
    const char *address = h->addresses[p->at], *name = spf_result_names[spf_result(p->spf)];
    switch (spf_result(p->spf)) {
    case SPF_PASS:
        p->at++;
        spf_free(&p->spf);
        sender_next(p);
        break;
    case SPF_NONE:
        part_end(p, FINDING_MISSING, "no record found");
        break;
    case SPF_TEMPERROR:
        part_end(p, FINDING_UNKNOWN, "DNS lookup failed for the record or a name that it refers to (temperror)");
        break;
    case SPF_PERMERROR:
        part_end(
            p, FINDING_WRONG,
            "receivers cannot evaluate it (permerror): there must be one valid record, with at most ten DNS lookups");
        break;
    default:
        part_end(p, FINDING_WRONG, "does not authorize %s (%s): %s", address, h->name, name);
    }
}

static void spf_got(struct dns_lookup *l, const struct dns_answer *a);

static void spf_go_on(struct part *p)
{
    const struct spf_question *q = spf_question(p->spf);
    if (q)
        part_ask(p, spf_asker(q), q->name, spf_got);
    else
        sender_end(p);
}

static void spf_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    spf_take(p->spf, a);
    spf_go_on(p);
}

/* The next address; `host` and `at` say which one it is. */
static void sender_next(struct part *p)
{
    struct domain_check *c = p->check;
    const struct host *end = c->hosts + c->host_n;
    while (p->host < end && (!p->host->is_node || p->at >= p->host->n)) {
        p->host++;
        p->at = 0;
    }
    if (p->host == end) {
        part_end(p, FINDING_RIGHT, "authorizes all nodes");
        return;
    }
    char sender[DNS_NAME_MAX + 16];
    snprintf(sender, sizeof sender, "postmaster@%s", c->records.domain);
    p->spf = spf_new(&(struct spf_identity){p->host->addresses[p->at], p->host->name, sender});
    spf_go_on(p);
}

void senders_judge(struct domain_check *c, struct domain_finding *f)
{
    struct part *p = part_new(c, f);
    unsigned known = 0;
    for (unsigned i = 0; i < c->host_n; i++)
        known += c->hosts[i].is_node ? c->hosts[i].n : 0;
    p->host = c->hosts;
    if (known)
        sender_next(p);
    else
        part_end(p, FINDING_UNKNOWN, "no node has an IP address to check");
}

/* ---- reverse names ---- */

static void back_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *name = p->mx[0].name, *address = p->finding->name;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (strcmp(a->addresses[i], address) == 0) {
            part_end(p, FINDING_RIGHT, "%s (forward-confirmed)", name);
            return;
        }
    part_end(p, FINDING_WRONG,
             "is %s, which does not resolve to this address: ask the address's provider to set the PTR record to %s",
             name, p->host->name);
}

static void name_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (slice_ieq(slice_str(a->names[i]), slice_str(p->host->name))) {
            part_end(p, FINDING_RIGHT, "%s", p->host->name);
            return;
        }
    if (a->result == DNS_TEMPORARY) {
        part_end_without(p, a);
    } else if (a->result != DNS_FOUND || a->n == 0) {
        part_end(
            p, FINDING_MISSING,
            "no reverse DNS, so many receivers reject its mail: ask the address's provider to set the PTR record to %s",
            p->host->name);
    } else {
        p->mx[0].name = arena_str(&p->check->records.arena, slice_str(a->names[0]));
        part_ask(p, strchr(p->finding->name, ':') ? dns_addresses_six : dns_addresses_four, p->mx[0].name, back_got);
    }
}

void reverse_judge(struct domain_check *c)
{
    char name[DNS_REVERSE_MAX];
    for (unsigned i = 0; i < c->host_n; i++)
        for (unsigned k = 0; c->hosts[i].is_node && k < c->hosts[i].n; k++) {
            const char *address = c->hosts[i].addresses[k];
            if (!dns_reverse(address, name))
                continue;
            struct part *p = part_new(c, finding_new(c, address, "PTR", NULL));
            p->host = &c->hosts[i];
            part_ask(p, dns_names, name, name_got);
        }
}
