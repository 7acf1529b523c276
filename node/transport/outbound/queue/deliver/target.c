#include "node/transport/outbound/queue/deliver/target.h"

#include "base/auto.h"
#include "base/hash.h"
#include "base/inside.h"
#include "base/log.h"
#include "node/core/cluster/sealed.h"

#include <stdio.h>

/* Limits of one attempt, as Postfix's smtp_mx_address_limit and smtp_mx_session_limit. */
enum {
    ADDRESSES_MAX = 5,
    FAMILY_MIN = 2, /* addresses of a family that are tried even if the other family has used up the limit */
    SESSIONS_MAX = 2,
};

struct target_host {
    char name[DNS_NAME_MAX + 1];
    bool numeric; /* the name is the address */
};

static void end_with(struct target *t, enum smtp_outcome_kind kind, const char *enhanced, const char *text,
                     const char *what)
{
    struct smtp_outcome o;
    outcome_set(&o, kind, enhanced, "%.300s%s", what, text);
    t->events->end(t, &o);
}

void target_trouble(struct target *t, const struct smtp_outcome *o)
{
    if (t->route.oauth && strcmp(o->enhanced, "4.7.8") == 0)
        token_refused(t->tokens, t->route.password);
    if (t->has_trouble && t->trouble.kind == SMTP_DEFERRED && (o->kind == SMTP_FAILED || (t->trouble.code && !o->code)))
        return;
    t->trouble = *o;
    t->has_trouble = true;
}

/* ---- addresses of the present host ---- */

static uint16_t port_of(const struct target *t)
{
    return t->route.port ? t->route.port : t->route.tls == SMTP_TLS_WRAPPED ? 465 : 25;
}

/* What DNS or a user names must not lead into our own network, unless the setting says so; what an operator names may. */
static bool address_allowed(struct target *t, const char *address)
{
    struct smtp_outcome o;
    bool allowed = t->route.host || t->attempt->ground->plan.settings.private_hosts ||
                   (!inside_private(address) && !inside_machine(address));
    if (allowed)
        return true;
    outcome_set(&o, SMTP_FAILED, "5.4.4", "%s is a private network address", address);
    target_trouble(t, &o);
    return false;
}

static void addresses_take(struct target *t, const char *const *texts, unsigned n)
{
    t->addresses = arena_alloc(&t->attempt->arena, (n + 1) * sizeof t->addresses[0]);
    t->address_n = t->address = 0;
    for (unsigned i = 0; i < n; i++)
        if (route_address(slice_str(texts[i]), port_of(t), t->addresses[t->address_n], sizeof t->addresses[0]) == 0)
            t->address_n++;
}

/* Is that one of us? A cluster that is its own next hop would go round in circles. Members are known by their peer
 * address; loopback says nothing, as many servers may share it. */
struct member_look {
    struct inside_address address;
    bool found;
};

static bool is_member(void *arg, const struct store_member *m)
{
    struct member_look *look = arg;
    struct inside_address member;
    char text[64];
    struct slice host = slice_first(m->address, m->address.n);
    while (host.n && host.p[host.n - 1] != ':')
        host.n--;
    host.n -= host.n > 0;
    if (host.n >= 2 && host.p[0] == '[')
        host = slice_make(host.p + 1, host.n - 2);
    snprintf(text, sizeof text, "%.*s", (int)host.n, (const char *)host.p);
    look->found |= inside_parse(text, &member) && memcmp(&member, &look->address, sizeof member) == 0;
    return !look->found;
}

static bool address_is_ours(const struct target *t, const char *address)
{
    AUTO_VIEW v = nullptr;
    struct member_look look = {.found = false};
    if (attempt_is_for_old_server(t->attempt)) /* it may share a node's machine; a loop is found at RCPT */
        return false;
    if (!inside_parse(address, &look.address) || inside_loopback(&look.address) ||
        store_view_open(t->attempt->ground->services->store, &v))
        return false;
    store_member_each(v, is_member, &look);
    return look.found;
}

static void addresses_failed(struct target *t, const struct dns_answer *a, const char *host)
{
    struct smtp_outcome o;
    /* A mail host without address is its domain's fault; a smarthost's is ours to mend. */
    enum smtp_outcome_kind kind = a->result == DNS_TEMPORARY || t->route.host ? SMTP_DEFERRED : SMTP_FAILED;
    if (a->result == DNS_TEMPORARY)
        outcome_set(&o, kind, "4.4.3", "address lookup for %s failed: %s", host, a->why);
    else
        outcome_set(&o, kind, kind == SMTP_FAILED ? "5.4.4" : "4.4.4", "mail host %s has no address", host);
    target_trouble(t, &o);
}

/* A report about delivering reports would be another one to deliver; and these go out whatever TLS is like (RFC 8460 5.3).
 * DMARC reports have the same flag, but follow TLS policies like other mail. */
static bool is_report(const struct target *t)
{
    const struct store_queue_item *i = &t->attempt->i;
    return (i->flags & QUEUE_REPORT) && !slice_istarts(i->session, SLICE_LITERAL("dmarc-report-"));
}

/* May the domain say how its hosts are known? Where an operator asks for more, or for nothing, that stands. */
static bool is_open(const struct target *t)
{
    return (t->route.tls == SMTP_TLS_MAY || t->route.tls == SMTP_TLS_REQUIRE) && !is_report(t);
}

/* ---- what the domain may want to hear of it ---- */

/* TLSA records as text, a line each. */
static void tlsa_write(struct slice records, struct buf *out)
{
    struct slice r;
    while (dns_tlsa_next(&records, &r)) {
        AUTO_BUF hex = {};
        hex_encode(slice_from(r, 3), (char *)buf_reserve(&hex, 2 * r.n + 1));
        buf_printf(out, "%u %u %u %s\n", r.p[0], r.p[1], r.p[2], (const char *)hex.base);
    }
}

static void tell(struct target *t, enum tls_policy_kind kind, const char *fault, const char *address, const char *why)
{
    AUTO_BUF policy = {};
    if (!t->is_told)
        return;
    if (kind == TLS_POLICY_TLSA)
        tlsa_write(t->tlsa, &policy);
    else if (kind == TLS_POLICY_STS)
        buf_append_slice(&policy, t->policy.text);
    tally_add(t->tally, &(struct tls_session){.domain = t->domain,
                                              .kind = kind,
                                              .policy = buf_slice(&policy),
                                              .failure = fault,
                                              .host = t->host ? t->hosts[t->host - 1].name : NULL,
                                              .address = address,
                                              .why = why});
}

static const char not_named[] = "the MX host is not listed in the policy";

void target_tell(struct target *t, const char *fault, const char *why)
{
    enum tls_policy_kind kind = t->tlsa.n                    ? TLS_POLICY_TLSA
                                : t->policy.mode != STS_NONE ? TLS_POLICY_STS
                                                             : TLS_POLICY_NONE;
    const char *address = t->attempt->address;
    if (fault && fault[0] == 0)
        return;
    if (kind == TLS_POLICY_STS && !sts_policy_permits(&t->policy, slice_str(t->attempt->host)))
        tell(t, kind, "validation-failure", address, not_named);
    else if (kind == TLS_POLICY_NONE && fault && slice_istarts(slice_str(fault), SLICE_LITERAL("certificate")))
        tell(t, kind, NULL, NULL, NULL); /* nobody promised one that can be verified */
    else
        tell(t, kind, fault, address, why);
}

/* ---- by what the host is known ---- */

/* RFC 8461 5: where there are no TLSA records. */
static void policy_apply(struct target *t)
{
    const char *host = t->hosts[t->host - 1].name;
    struct smtp_outcome o;
    if (t->address_n && t->policy.mode == STS_ENFORCE) {
        t->tls = SMTP_TLS_VERIFY;
        t->by_policy = true;
        if (!sts_policy_permits(&t->policy, slice_str(host))) {
            outcome_set(&o, SMTP_DEFERRED, "4.7.5", "MX host %.200s is not listed in the MTA-STS policy of %.200s",
                        host, t->domain);
            target_trouble(t, &o);
            tell(t, TLS_POLICY_STS, "validation-failure", NULL, not_named);
            t->address_n = 0;
        }
    }
    target_next(t);
}

/* No answer may be an attacker's doing: this host is not used then. */
static void tlsa_silent(struct target *t, const char *why)
{
    struct smtp_outcome o;
    outcome_set(&o, SMTP_DEFERRED, "4.7.5", "TLSA lookup for %s failed: %s", t->known_as, why);
    target_trouble(t, &o);
    tell(t, TLS_POLICY_TLSA, "dnssec-invalid", NULL, why);
    t->address_n = 0;
    target_next(t);
}

static void tlsa_ask(struct target *t, const char *base);

/* RFC 7672 2.1 and 2.2. A host that is an alias has them where its addresses are, or else by its own name. */
static void tlsa_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct target *t = container_of(l, struct target, lookup);
    const char *host = t->hosts[t->host - 1].name;
    if (a->result == DNS_TEMPORARY) {
        tlsa_silent(t, a->why);
    } else if (a->result == DNS_FOUND && a->secure) {
        t->tls = SMTP_TLS_REQUIRE;
        t->tlsa = arena_copy(&t->attempt->arena, slice_make(a->texts, a->texts_n));
        target_next(t);
    } else if (strcmp(t->known_as, host) != 0) {
        tlsa_ask(t, host);
    } else {
        policy_apply(t);
    }
}

static void tlsa_ask(struct target *t, const char *base)
{
    char name[DNS_NAME_MAX + 16];
    t->known_as = base;
    snprintf(name, sizeof name, "_%u._tcp.%s", port_of(t), base);
    t->lookup.done = tlsa_got;
    dns_ask(t->dns, DNS_TLSA, name, &t->lookup);
}

static void alias_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct target *t = container_of(l, struct target, lookup);
    if (a->result == DNS_TEMPORARY)
        tlsa_silent(t, a->why);
    else if (a->result == DNS_FOUND && a->secure)
        tlsa_ask(t, t->known_as);
    else
        policy_apply(t);
}

/* An alias may be signed, though what it leads to is not. */
static void dane_begin(struct target *t, const struct dns_answer *a)
{
    const char *host = t->hosts[t->host - 1].name;
    bool is_alias = a->owner[0] && strcmp(a->owner, host) != 0;
    if (a->secure) {
        tlsa_ask(t, is_alias ? arena_str(&t->attempt->arena, slice_str(a->owner)) : host);
    } else if (is_alias) {
        t->lookup.done = alias_got;
        dns_ask(t->dns, DNS_CNAME, host, &t->lookup);
    } else {
        policy_apply(t);
    }
}

/* DNS gives IPv6 and IPv4 addresses in turn. Either family is first equally often, so that a fault of one does not delay
 * all mail (Postfix's smtp_address_preference = any). */
static void families_shuffle(const char **texts, unsigned n)
{
    uint8_t random;
    random_bytes(&random, sizeof random);
    for (unsigned i = 0; (random & 1) && i + 1 < n; i += 2) {
        const char *first = texts[i];
        texts[i] = texts[i + 1];
        texts[i + 1] = first;
    }
}

static void addresses_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct target *t = container_of(l, struct target, lookup);
    const char *texts[DNS_ADDRESSES_MAX];
    unsigned n = 0;
    if (a->result != DNS_FOUND)
        addresses_failed(t, a, t->hosts[t->host - 1].name);
    for (unsigned i = 0; i < a->n; i++) {
        if (!address_is_ours(t, a->addresses[i])) {
            if (address_allowed(t, a->addresses[i]))
                texts[n++] = a->addresses[i];
            continue;
        }
        struct smtp_outcome o;
        struct slice destination = t->attempt->destination;
        outcome_set(&o, SMTP_FAILED, "5.4.6", "mail for %.*s loops back to this server (%s)", (int)destination.n,
                    (const char *)destination.p, a->addresses[i]);
        target_trouble(t, &o);
        t->host_n = t->host; /* and so would those behind it */
        break;
    }
    families_shuffle(texts, n);
    addresses_take(t, texts, n);
    if (t->address_n && t->secure && is_open(t))
        dane_begin(t, a);
    else
        policy_apply(t);
}

/* ---- one after another ---- */

static bool family_is_open(const struct target *t, enum route_family f)
{
    bool within_limit = t->tried[ROUTE_IPV4] + t->tried[ROUTE_IPV6] < ADDRESSES_MAX || t->tried[f] < FAMILY_MIN;
    return !t->route.unused[f] && within_limit && t->sessions < SESSIONS_MAX;
}

static void address_use(struct target *t)
{
    const enum route_family family = route_family_of(t->addresses[t->address]);
    t->tried[family]++;
    if (t->attempt->pool.n > 0) {
        t->source = t->attempt->sources[family].address;
        t->ehlo = t->attempt->sources[family].ehlo;
    }
    t->attempt->host = t->hosts[t->host - 1].name;
    t->attempt->address = t->addresses[t->address++];
    t->events->use(t);
}

static void host_use(struct target *t)
{
    const struct target_host *h = &t->hosts[t->host++];
    const char *const *texts;
    unsigned n = route_host(t->attempt->ground->plan.settings.routes, slice_str(h->name), &texts);
    t->tls = t->route.tls;
    t->tlsa = (struct slice){0};
    t->known_as = h->name;
    t->by_policy = false;
    if (n == 0 && h->numeric) {
        addresses_take(t, (const char *[]){h->name}, address_allowed(t, h->name));
        target_next(t);
    } else if (n > 0) {
        addresses_take(t, texts, n);
        target_next(t);
    } else if (route_is_address(slice_str(h->name))) { /* invalid in an MX record, but the meaning is plain */
        struct dns_answer a = {.result = DNS_FOUND, .n = 1};
        snprintf(a.addresses[0], sizeof a.addresses[0], "%.45s", h->name);
        addresses_got(&t->lookup, &a);
    } else {
        t->lookup.done = addresses_got;
        dns_ask(t->dns, DNS_ADDRESSES, h->name, &t->lookup);
    }
}

void target_next(struct target *t)
{
    for (; t->address < t->address_n && !family_is_open(t, route_family_of(t->addresses[t->address])); t->address++)
        t->skipped = true;
    if (attempt_must_stop(t->attempt))
        t->events->end(t, NULL);
    else if (t->address < t->address_n)
        address_use(t);
    else if (t->host < t->host_n && (family_is_open(t, ROUTE_IPV4) || family_is_open(t, ROUTE_IPV6)))
        host_use(t);
    else if (t->skipped && t->tried[ROUTE_IPV4] + t->tried[ROUTE_IPV6] == 0 &&
             (!t->has_trouble || t->trouble.kind == SMTP_FAILED))
        end_with(t, SMTP_DEFERRED, "4.4.4", " has no mail host in the address family of the route or source address",
                 t->domain);
    else if (t->has_trouble)
        t->events->end(t, &t->trouble);
    else
        end_with(t, SMTP_DEFERRED, "4.4.4", "no mail host was found", "");
}

void target_after_session(struct target *t, bool source_refused)
{
    if (source_refused)
        t->route.unused[route_family_of(t->attempt->address)] = true;
    else
        t->sessions++;
    target_next(t);
}

/* ---- hosts ---- */

static struct target_host *host_add(struct target *t, const char *name)
{
    if (!t->hosts)
        t->hosts = arena_alloc(&t->attempt->arena, DNS_HOSTS_MAX * sizeof t->hosts[0]);
    struct target_host *h = &t->hosts[t->host_n++];
    snprintf(h->name, sizeof h->name, "%s", name);
    return h;
}

/* RFC 5321 5.1: hosts that are not better than ourselves are left out. */
static bool hosts_take(struct target *t, const struct dns_answer *a)
{
    unsigned n = a->n;
    for (unsigned i = 0; i < a->n; i++)
        if (slice_ieq(slice_str(a->mx[i].host), slice_str(t->attempt->ground->hostname)))
            for (n = 0; n < i && a->mx[n].preference < a->mx[i].preference; n++)
                ;
    for (unsigned i = 0; i < n; i++)
        host_add(t, a->mx[i].host);
    return n > 0;
}

/* The name whose mail hosts are wanted. */
static const char *name_asked(struct target *t)
{
    return t->route.host ? t->route.host : arena_str(&t->attempt->arena, t->attempt->destination);
}

static void policy_got(struct policy_lookup *l, const struct sts_policy *p)
{
    struct target *t = container_of(l, struct target, policy_lookup);
    if (p) {
        t->policy = *p;
        t->policy.text = arena_copy(&t->attempt->arena, p->text);
    } else if (l->trouble) {
        tell(t, TLS_POLICY_STS, l->trouble, NULL, NULL);
    }
    target_next(t);
}

static void mx_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct target *t = container_of(l, struct target, lookup);
    char what[DNS_NAME_MAX + 1];
    const char *name = name_asked(t);
    t->secure = a->secure;
    switch (a->result) {
    case DNS_FOUND:
        if (hosts_take(t, a))
            break;
        end_with(t, SMTP_FAILED, "5.4.6", " loops back to this server, which is its most preferred MX host", name);
        return;
    case DNS_NO_DATA: /* the implicit MX */
        host_add(t, name);
        break;
    case DNS_NULL_MX:
        end_with(t, SMTP_FAILED, "5.1.10", " does not accept mail (null MX)", name);
        return;
    case DNS_NO_NAME:
        end_with(t, t->route.host ? SMTP_DEFERRED : SMTP_FAILED, t->route.host ? "4.4.4" : "5.1.2", " does not exist",
                 name);
        return;
    case DNS_TEMPORARY:
        snprintf(what, sizeof what, "MX lookup for %.200s failed: ", name);
        end_with(t, SMTP_DEFERRED, "4.4.3", a->why, what);
        return;
    }
    t->is_told = is_open(t) && !t->route.host && t->attempt->ground->plan.settings.reports;
    if (is_open(t))
        policy_ask(t->policies, t->domain, &t->policy_lookup);
    else
        target_next(t);
}

/* "[192.0.2.1]", "[IPv6:2001:db8::1]" (RFC 5321 4.1.3). */
static bool literal_parse(struct slice destination, char *out, size_t n)
{
    if (destination.n < 3 || destination.p[0] != '[' || destination.p[destination.n - 1] != ']')
        return false;
    struct slice a = slice_make(destination.p + 1, destination.n - 2);
    if (slice_istarts(a, SLICE_LITERAL("IPv6:")))
        a = slice_from(a, 5);
    if (!route_is_address(a))
        return false;
    snprintf(out, n, "%.*s", (int)a.n, (const char *)a.p);
    return true;
}

static char *keep(struct target *t, const char *s)
{
    return s ? arena_str(&t->attempt->arena, slice_str(s)) : NULL;
}

/* One that does not open is none: the smarthost refuses it, mail waits, and the log says why. */
static char *password_open(struct target *t, const char *sealed)
{
    AUTO_SECRET open = {};
    if (!sealed)
        return NULL;
    /* After maild convert it is in clear text, until the setting is set again. */
    int rc = secret_open_words(t->attempt->ground->services->replication, "queue.routes", "", slice_str(sealed), &open);
    if (rc)
        log_event(LOG_ERROR, "a smarthost's password does not open", LOG_E("error", rc));
    return arena_str(&t->attempt->arena, buf_slice(&open));
}

/* Copied, as the settings may change meanwhile. */
static void route_take(struct target *t)
{
    const struct route *r = attempt_route(t->attempt);
    struct old_server *old = &t->attempt->old_server;
    if (attempt_is_for_old_server(t->attempt)) { /* reached as by the probes, and never with a smarthost's password */
        t->route = (struct route){.host = old->host, .port = old->port, .direct = true, .tls = old->tls};
        return;
    }
    t->route = *r;
    t->route.host = keep(t, r->host);
    t->route.user = keep(t, r->user);
    t->route.rewrite = keep(t, r->rewrite);
    t->route.password = password_open(t, r->password);
    for (unsigned family = 0; t->attempt->pool.n > 0 && family < ROUTE_FAMILIES; family++)
        t->route.unused[family] |= !t->attempt->sources[family].address;
    t->source = t->attempt->pool.n > 0 ? NULL : keep(t, r->source);
    if (t->source)
        t->route.unused[route_family_of(t->source) == ROUTE_IPV4 ? ROUTE_IPV6 : ROUTE_IPV4] = true;
}

static void hosts_find(struct target *t)
{
    const char *const *texts;
    char literal[64];
    const char *name = t->domain;
    if (!t->route.host && literal_parse(t->attempt->destination, literal, sizeof literal)) {
        host_add(t, literal)->numeric = true;
        if (address_is_ours(t, literal)) {
            end_with(t, SMTP_FAILED, "5.4.6", " is an address of this server", literal);
            return;
        }
    } else if (t->route.direct || route_host(t->attempt->ground->plan.settings.routes, slice_str(name), &texts)) {
        host_add(t, name)->numeric = route_is_address(slice_str(name));
        t->secure = true; /* an operator says so */
    } else {
        t->lookup.done = mx_got;
        dns_ask(t->dns, DNS_MX, name, &t->lookup);
        return;
    }
    target_next(t);
}

static void token_got(struct token_lookup *l, const char *token, const struct smtp_outcome *failure)
{
    struct target *t = container_of(l, struct target, token_lookup);
    t->route.password = keep(t, token);
    if (token)
        hosts_find(t);
    else
        t->events->end(t, failure);
}

void target_start(struct target *t)
{
    if (t->attempt->cluster) { /* no route applies, and the link finds a node */
        t->domain = t->known_as = t->attempt->host;
        t->tls = SMTP_TLS_NONE;
        t->events->use(t);
        return;
    }
    route_take(t);
    t->domain = name_asked(t);
    t->token_lookup.done = token_got;
    if (t->route.oauth)
        token_ask(t->tokens, t->route.user, t->route.password, &t->token_lookup);
    else
        hosts_find(t);
}

/* ---- life ---- */

void target_init(struct target *t, struct attempt *a, struct dns *dns, struct policies *policies, struct tally *tally,
                 struct tokens *tokens, const struct target_events *events)
{
    *t = (struct target){
        .attempt = a, .dns = dns, .policies = policies, .tally = tally, .tokens = tokens, .events = events};
    policy_lookup_init(&t->policy_lookup, policy_got);
    list_init(&t->token_lookup.waiting);
}

void target_cancel(struct target *t)
{
    dns_cancel(&t->lookup);
    policy_cancel(&t->policy_lookup);
    list_remove(&t->token_lookup.waiting);
}
