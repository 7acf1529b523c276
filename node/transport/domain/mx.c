/* Where the domain's mail goes: to nodes, by their names or by others that lead to their addresses, or to the host that mail
 * programs connect to, which may be a balancer, or to a gateway that relays it.
 * The greeting on port 25 shows whether it arrives. */
#include "node/transport/domain/internal.h"

#include "base/clock.h"
#include "node/transport/inbound/checks/checks.h"
#include "protocol/smtp/sts.h"

enum { GREETING_MS = 10000 };

static bool same_name(const struct host *a, const char *name)
{
    return slice_ieq(slice_str(a->name), slice_str(name));
}

static bool same_place(const struct host *a, const struct host *b)
{
    if (same_name(a, b->name))
        return true;
    for (unsigned i = 0; i < a->n; i++)
        if (host_has(b, a->addresses[i]))
            return true;
    return false;
}

static struct host *host_known(struct domain_check *c, const char *name)
{
    for (unsigned i = 0; i < c->host_n; i++)
        if (same_name(&c->hosts[i], name))
            return &c->hosts[i];
    return NULL;
}

/* The name in a 220 greeting; empty if there is none. */
static struct slice greeted_as(const struct greeting *g)
{
    struct slice line = slice_str(g->text);
    if (g->result != GREETING_READ || !slice_istarts(line, SLICE_LITERAL("220")))
        return (struct slice){0};
    line = slice_from(line, 4);
    return slice_word(&line);
}

static bool greets_as_node(const struct domain_check *c, const struct greeting *g)
{
    for (unsigned i = 0; i < c->records.host_n; i++)
        if (slice_ieq(greeted_as(g), slice_str(c->records.hosts[i])))
            return true;
    return false;
}

/* A host that is no node, and through which a node answers. */
static bool is_balancer(const struct domain_check *c, const struct host *mx)
{
    for (unsigned i = 0; i < c->host_n; i++)
        if (c->hosts[i].is_node && same_place(mx, &c->hosts[i]))
            return false;
    for (unsigned i = 0; i < c->probe_n; i++)
        if (c->probes[i].mx == mx && greets_as_node(c, &c->probes[i].greeting))
            return true;
    return false;
}

static bool is_ours(const struct domain_check *c, const struct host *mx)
{
    for (unsigned i = 0; i < c->host_n; i++)
        if (same_place(mx, &c->hosts[i]))
            return true;
    return is_balancer(c, mx);
}

static bool is_gateway(const struct domain_check *c, const struct host *mx)
{
    for (unsigned i = 0; i < mx->n && !is_ours(c, mx); i++)
        if (checks_lists_as_trusted(c->config.services, mx->addresses[i]))
            return true;
    return false;
}

/* The MX host by which mail comes to that node, or NULL. */
static const struct host *way_to(const struct part *p, const struct host *node)
{
    const struct host *clients = p->check->clients;
    for (unsigned i = 0; i < p->mx_n; i++)
        if (same_place(&p->mx[i], node))
            return &p->mx[i];
    for (unsigned i = 0; i < p->mx_n; i++)
        if ((clients && !clients->is_node && same_place(&p->mx[i], clients)) || is_balancer(p->check, &p->mx[i]) ||
            p->mx[i].is_gateway)
            return &p->mx[i];
    return NULL;
}

/* Other servers that believe the policy deliver nothing to a host that it does not name. */
static bool is_barred(const struct domain_check *c, const char *name)
{
    struct sts_policy policy;
    return c->records.policy.n && sts_policy_parse(c->records.policy, &policy) && policy.mode != STS_NONE &&
           !sts_policy_permits(&policy, slice_str(name));
}

static void way_judge(const struct part *p, struct domain_finding *f)
{
    struct domain_check *c = p->check;
    const char *node = f->write->text;
    const struct host *mx = way_to(p, host_known(c, node));
    if (!mx) {
        finding_set(f, FINDING_MISSING, "no MX record points to %s", node);
    } else if (is_barred(c, mx->name)) {
        finding_set(f, FINDING_WRONG,
                    "points to %s, which is not in the MTA-STS policy: add it with mailctl settings set mta_sts",
                    mx->name);
        f->write = NULL;
    } else {
        finding_set(f, FINDING_RIGHT, "points to %s%s%s", node, same_name(mx, node) ? "" : " via ",
                    same_name(mx, node) ? "" : mx->name);
    }
}

static void stranger_judge(struct domain_check *c, const struct host *mx)
{
    struct domain_finding *f = finding_new(c, c->records.domain, "MX", NULL);
    if (mx->unknown)
        finding_set(f, FINDING_UNKNOWN, "points to %s, whose address lookup failed temporarily", mx->name);
    else
        finding_set(
            f, FINDING_WRONG,
            "points to %s, which is not a node of this cluster: remove the record or, if that host is a gateway "
            "that relays mail to this cluster, add its address to check.trusted",
            mx->name);
}

static bool is_proxied_node(struct domain_check *c, const char *address)
{
    for (unsigned i = 0; i < c->records.host_n; i++)
        if (c->records.proxied[i] && host_has(host_known(c, c->records.hosts[i]), address))
            return true;
    return false;
}

static void greeting_judge(struct domain_check *c, const struct mx_probe *probe)
{
    const struct greeting *g = &probe->greeting;
    const char *address = probe->address;
    struct domain_finding *f = finding_new(c, probe->mx->name, "SMTP", NULL);
    struct slice name = greeted_as(g);
    if (greets_as_node(c, g) || slice_istarts(name, SLICE_LITERAL("*"))) /* some firewalls mask the greeting */
        finding_set(f, FINDING_RIGHT, "%s answers: %s", address, g->text);
    else if (name.n && probe->mx->is_gateway)
        finding_set(f, FINDING_RIGHT, "the gateway %s answers: %s", address, g->text);
    else if (name.n)
        finding_set(f, FINDING_WRONG, "%s is answered by a server that is not a node of this cluster: %s", address,
                    g->text);
    else if (g->result == GREETING_READ)
        finding_set(f, g->text[0] == '4' ? FINDING_UNKNOWN : FINDING_WRONG, "%s does not accept mail: %s", address,
                    g->text);
    else if (g->result == GREETING_UNREACHABLE)
        finding_set(f, FINDING_UNKNOWN, "this node cannot reach port 25 of %s (%s): test it from another network",
                    address, g->text);
    else if (is_proxied_node(c, address))
        finding_set(f, FINDING_WRONG,
                    "%s sends no greeting, because this node accepts mail only through the load balancer: remove this "
                    "MX record",
                    address);
    else if (g->result == GREETING_REFUSED)
        finding_set(f, FINDING_WRONG, "port 25 of %s is closed (%s)", address, g->text);
    else if (!is_ours(c, probe->mx))
        finding_set(f, FINDING_WRONG, "%s accepts the connection but sends no greeting", address);
    else
        finding_set(
            f, FINDING_WRONG,
            "%s accepts the connection but sends no greeting: check that nodes are ready, and that they and the load "
            "balancer agree on the PROXY protocol",
            address);
}

/* The records cannot name the balancer, but one that is published shows itself by its greeting. */
static void unnamed_balancer_judge(const struct part *p)
{
    struct domain_finding *f = finding_new(p->check, p->check->records.domain, "MX", NULL);
    finding_set(f, FINDING_MISSING, "%s", DOMAIN_BALANCER_HINT);
    for (unsigned i = 0; i < p->check->probe_n; i++)
        if (greets_as_node(p->check, &p->check->probes[i].greeting) || p->check->probes[i].mx->is_gateway)
            finding_set(f, FINDING_RIGHT, "points to %s", p->check->probes[i].mx->name);
}

static bool is_way(const struct domain_finding *f)
{
    return f->write && f->write->kind == RECORD_MX;
}

static void all_judge(struct part *p)
{
    struct domain_check *c = p->check;
    for (unsigned i = 0; i < p->mx_n; i++)
        p->mx[i].is_gateway = is_gateway(c, &p->mx[i]);
    LIST_EACH_OF(struct domain_finding, f, &c->findings, place)
        if (is_way(f))
            way_judge(p, f);
    for (unsigned i = 0; i < p->mx_n; i++)
        if (!is_ours(c, &p->mx[i]) && !p->mx[i].is_gateway)
            stranger_judge(c, &p->mx[i]);
    if (c->records.lacks_balancer)
        unnamed_balancer_judge(p);
    for (unsigned i = 0; i < c->probe_n; i++)
        greeting_judge(c, &c->probes[i]);
    part_over(p);
}

static void probe_done(struct greeting *g)
{
    struct part *p = container_of(g, struct mx_probe, greeting)->part;
    if (--p->check->probes_open == 0)
        all_judge(p);
}

static void probes_begin(struct part *p)
{
    struct domain_check *c = p->check;
    for (unsigned i = 0; i < p->mx_n; i++)
        c->probes_open += p->mx[i].n;
    if (c->probes_open == 0) {
        all_judge(p);
        return;
    }
    c->probes = arena_alloc(&c->records.arena, c->probes_open * sizeof c->probes[0]);
    c->probes_until_ms = clock_steady_ms() + GREETING_MS;
    for (unsigned i = 0; i < p->mx_n; i++)
        for (unsigned k = 0; k < p->mx[i].n; k++) {
            struct mx_probe *probe = &c->probes[c->probe_n++];
            *probe = (struct mx_probe){
                .greeting.done = probe_done, .part = p, .mx = &p->mx[i], .address = p->mx[i].addresses[k]};
            greeting_begin(&probe->greeting, &c->config.loop->uv, probe->address);
        }
}

static void mx_next(struct part *p);

static void address_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    host_take(&p->mx[p->at++], &p->check->records.arena, a);
    mx_next(p);
}

static void mx_next(struct part *p)
{
    if (p->at < p->mx_n)
        part_ask(p, DNS_ADDRESSES, p->mx[p->at].name, address_got);
    else
        probes_begin(p);
}

static void mx_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    struct domain_check *c = p->check;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        p->mx[p->mx_n++].name = arena_str(&c->records.arena, slice_str(a->mx[i].host));
    if (p->mx_n) {
        mx_next(p);
        return;
    }
    LIST_EACH_OF(struct domain_finding, f, &c->findings, place) {
        if (is_way(f) && a->result == DNS_NULL_MX)
            finding_set(f, FINDING_WRONG,
                        "a null MX record says that the domain accepts no mail: replace it with this record");
        else if (is_way(f))
            finding_set_without(f, a);
    }
    if (c->records.lacks_balancer && a->result == DNS_TEMPORARY)
        finding_set_without(finding_new(c, c->records.domain, "MX", NULL), a);
    else if (c->records.lacks_balancer)
        unnamed_balancer_judge(p);
    part_over(p);
}

void mx_judge(struct domain_check *c)
{
    part_ask(part_new(c, NULL), DNS_MX, c->records.domain, mx_got);
}
