/* Where the domain's mail goes: to nodes, by their names or by others that lead to their addresses, or to the host that mail
 * programs connect to, which may be a balancer. */
#include "node/domain/internal.h"

#include "protocol/smtp/sts.h"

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

static bool is_ours(const struct domain_check *c, const struct host *mx)
{
    for (unsigned i = 0; i < c->host_n; i++)
        if (same_place(mx, &c->hosts[i]))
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
        if (clients && !clients->is_node && same_place(&p->mx[i], clients))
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
        finding_set(f, FINDING_WRONG,
                    "points to %s, which is not a node of this cluster: remove the record unless that host relays mail "
                    "to this cluster",
                    mx->name);
}

static bool is_way(const struct domain_finding *f)
{
    return f->write && f->write->kind == RECORD_MX;
}

static void all_judge(struct part *p)
{
    struct domain_check *c = p->check;
    LIST_EACH(it, tmp, &c->findings) {
        struct domain_finding *f = container_of(it, struct domain_finding, place);
        if (is_way(f))
            way_judge(p, f);
    }
    for (unsigned i = 0; i < p->mx_n; i++)
        if (!is_ours(c, &p->mx[i]))
            stranger_judge(c, &p->mx[i]);
    part_over(p);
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
        part_ask(p, dns_addresses, p->mx[p->at].name, address_got);
    else
        all_judge(p);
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
    LIST_EACH(it, tmp, &c->findings) {
        struct domain_finding *f = container_of(it, struct domain_finding, place);
        if (is_way(f) && a->result == DNS_NULL_MX)
            finding_set(f, FINDING_WRONG,
                        "a null MX record says that the domain accepts no mail: replace it with this record");
        else if (is_way(f))
            finding_set_without(f, a);
    }
    part_over(p);
}

void mx_judge(struct domain_check *c)
{
    part_ask(part_new(c, NULL), dns_mx, c->records.domain, mx_got);
}
