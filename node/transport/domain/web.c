/* Does a web server show other servers our MTA-STS policy, wherever it is, and does it prove its name? */
#include "node/transport/domain/internal.h"

#include "protocol/smtp/sts.h"

#include <stdio.h>

/* Do they say the same of the hosts that take the domain's mail? */
static bool same_policy(const struct domain_check *c, struct slice text)
{
    struct sts_policy ours, theirs;
    if (!sts_policy_parse(text, &theirs) || !sts_policy_parse(c->records.policy, &ours) || ours.mode != theirs.mode)
        return false;
    for (unsigned i = 0; i < c->records.n; i++) {
        struct slice host = slice_str(c->records.list[i].text);
        if (c->records.list[i].kind == RECORD_MX &&
            sts_policy_permits(&ours, host) != sts_policy_permits(&theirs, host))
            return false;
    }
    return true;
}

static void fetch_next(struct part *p, const char *why);

static void fetched(struct fetch *f, const struct fetch_response *a, const char *why)
{
    struct part *p = container_of(f, struct part, fetch);
    if (!a)
        fetch_next(p, why);
    else if (same_policy(p->check, a->body))
        part_end(p, FINDING_RIGHT, "serves the current policy");
    else
        part_end(p, FINDING_WRONG, "serves a policy that differs from the setting mta_sts");
}

static void fetch_next(struct part *p, const char *why)
{
    struct domain_check *c = p->check;
    char url[DNS_NAME_MAX + 64];
    if (p->at == p->address_n || (!c->tls && fetch_trust(&c->tls, c->config.ca_file) != 0)) {
        part_end(p, FINDING_WRONG, "senders cannot fetch the policy from this host: %s%s", why,
                 p->fetch.certificate_rejected
                     ? ". The host needs a certificate for this name: mailctl settings set certificates"
                     : "");
        return;
    }
    if (!c->http)
        c->http = fetch_client_new(&c->config.loop->uv);
    snprintf(url, sizeof url, "https://%s/.well-known/mta-sts.txt", p->finding->name);
    p->fetch = (struct fetch){
        .url = url, .trust = c->tls, .address = p->addresses[p->at++], .body_max = STS_TEXT_MAX, .done = fetched};
    fetch_begin(&p->fetch, c->http);
}

static void addresses_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    if (a->result != DNS_FOUND) {
        part_end_without(p, a);
        return;
    }
    for (unsigned i = 0; i < a->n && i < WEB_ADDRESSES; i++)
        memcpy(p->addresses[p->address_n++], a->addresses[i], DNS_ADDRESS_TEXT_MAX);
    if (leads_to_clients(p->check, a))
        p->finding->write = NULL; /* the record is right, whatever else is not */
    finding_set(p->finding, FINDING_UNKNOWN, "the web server timed out");
    fetch_next(p, "this node cannot read the CA certificates");
}

void policy_judge(struct domain_check *c, struct domain_finding *f)
{
    part_ask(part_new(c, f), DNS_ADDRESSES, f->name, addresses_got);
}
