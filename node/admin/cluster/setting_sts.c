/* Compares an enforced MTA-STS policy with the MX records of the local domains. Main loop. */
#include "node/admin/cluster/setting_change.h"

#include "io/dns.h"
#include "node/admin/steps.h"
#include "protocol/smtp/sts.h"

enum { DOMAINS_MAX = 200, WARNINGS_MAX = 10, DNS_MS = 1000, POLL_MS = 20 };

struct comparison {
    struct admin_call *call;
    struct sts_policy policy;
    struct dns *dns;
    unsigned domains, pending, compared, mismatches;
};

struct mx_lookup {
    struct dns_lookup lookup;
    struct comparison *comparison;
    const char *domain;
};

static void mx_compare(struct dns_lookup *l, const struct dns_answer *a)
{
    const struct mx_lookup *mx = container_of(l, struct mx_lookup, lookup);
    struct comparison *x = mx->comparison;
    x->pending--;
    x->compared += a->result == DNS_FOUND || a->result == DNS_NULL_MX;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (!sts_policy_permits(&x->policy, slice_str(a->mx[i].host)) && x->mismatches++ < WARNINGS_MAX)
            admin_note(x->call->answer,
                       json_sprintf("Warning: the policy lacks %s, an MX host of %s. Senders that obey "
                                    "MTA-STS will not deliver to it.",
                                    a->mx[i].host, mx->domain));
}

static bool domain_ask(void *arg, const struct store_domain *d)
{
    struct comparison *x = arg;
    if (x->domains++ == DOMAINS_MAX)
        return false;
    struct mx_lookup *mx = arena_alloc(admin_arena(x->call), sizeof *mx);
    *mx = (struct mx_lookup){{.done = mx_compare}, x, arena_str(admin_arena(x->call), d->name)};
    x->pending++;
    dns_ask(x->dns, DNS_MX, mx->domain, &mx->lookup);
    return true;
}

/* False: some domains are left to check. */
static bool domains_compare(struct comparison *x)
{
    const struct admin_host *host = x->call->host;
    const struct dns_config config = {.servers = host->config->queue_resolvers, .timeout_ms = DNS_MS};
    struct store_view *v;
    struct err_detail e;
    if (store_view_open(host->services->store, &v))
        return false;
    int rc = dns_new(&host->loop->uv, &config, &x->dns, &e);
    if (rc == 0)
        store_domain_each(v, SLICE_LITERAL(""), domain_ask, x);
    store_view_close(&v);
    while (x->pending > 0 && rc == 0)
        rc = admin_sleep(x->call, POLL_MS);
    dns_free(&x->dns);
    return rc == 0 && x->compared == x->domains && x->mismatches <= WARNINGS_MAX;
}

ADMIN_COROUTINE(sts_warn)
{
    struct comparison x = {.call = c};
    AUTO_BUF text = {};
    struct err_detail e;
    if (sts_policy_write(slice_str(admin_arg_string(&c->request, "value")), &text, &e) == 0 &&
        sts_policy_parse(buf_slice(&text), &x.policy) && x.policy.mode == STS_ENFORCE && !domains_compare(&x))
        admin_note(c->answer,
                   json_string("Not all MX records could be checked against the policy: see mailctl domain check."));
    admin_ok(c, c->answer);
}

void setting_sts_warn(struct admin_call *c)
{
    sts_warn(c);
}
