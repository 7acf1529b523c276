#include "node/transport/domain/topology.h"

#include "base/inside.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/settings/pools.h"
#include "node/transport/outbound/queue/plan/sender_route.h"
#include "store/attribute_value.h"
#include "store/domain_place.h"
#include "store/domains.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static const char no_domain[] = "unlisted.invalid"; /* gets only the routes and sources that all domains get */

int spf_include_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (!route_is_dns_name(value))
        return err_set(e, ERR_INVALID, "%s: expected one DNS name, such as _spf.example.org", name);
    if (store_domain_place(v, value) != DOMAIN_OUTSIDE)
        return err_set(e, ERR_INVALID, "%s: a mail domain has its own SPF record; put _spf. before the name", name);
    return 0;
}

bool domain_address_is_loopback(const char *address)
{
    struct inside_address a;
    return inside_parse(address, &a) && inside_loopback(&a);
}

bool domain_source_is_private(const char *address)
{
    return inside_private(address) && !domain_address_is_loopback(address);
}

/* ---- this node ---- */

/* Connecting a UDP socket selects a route and a source address, and sends nothing. The destinations are documentation addresses,
 * which take the default route. */
static const char *default_source(int family, char text[INET6_ADDRSTRLEN])
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(25)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(25)};
    struct sockaddr *a = family == AF_INET ? (struct sockaddr *)&four : (struct sockaddr *)&six;
    socklen_t size = family == AF_INET ? sizeof four : sizeof six;
    void *raw = family == AF_INET ? (void *)&four.sin_addr : (void *)&six.sin6_addr;
    text[0] = '\0';
    inet_pton(family, family == AF_INET ? "203.0.113.1" : "2001:db8:ffff::1", raw);
    int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, a, size) == 0 && getsockname(fd, a, &size) == 0)
        inet_ntop(family, raw, text, INET6_ADDRSTRLEN);
    if (fd >= 0)
        close(fd);
    return domain_address_is_loopback(text) ? "" : text;
}

void domain_topology_answer(bool proxied, struct asked *a)
{
    struct buf answer = {0};
    char text[INET6_ADDRSTRLEN];
    buf_put_u8(&answer, proxied);
    buf_put_bytes(&answer, slice_str(default_source(AF_INET, text)));
    buf_put_bytes(&answer, slice_str(default_source(AF_INET6, text)));
    asked_answer(&a, buf_slice(&answer));
    buf_close(&answer);
}

void domain_sources_each(struct store_view *v, struct slice node, void (*each)(void *arg, const char *address),
                         void *arg)
{
    const struct route_pool_line *line;
    struct routes *routes = pools_load(v);
    char text[INET6_ADDRSTRLEN];
    if (default_source(AF_INET, text)[0])
        each(arg, text);
    if (default_source(AF_INET6, text)[0])
        each(arg, text);
    for (unsigned i = 0; routes && (line = route_pool_line(routes, i)); i++)
        if (pool_address_is_here(line, node))
            each(arg, line->key);
    if (routes)
        route_sources_each(routes, NULL, each, arg);
    routes_free(&routes);
}

/* ---- all nodes ---- */

static void source_add(struct domain_records *r, const char *address, const char *host)
{
    int family = strchr(address, ':') ? AF_INET6 : AF_INET;
    char canonical[INET6_ADDRSTRLEN];
    struct in6_addr raw;
    if (inet_pton(family, address, &raw) != 1 || !inet_ntop(family, &raw, canonical, sizeof canonical))
        return;
    for (unsigned i = 0; i < r->source_n; i++)
        if (strcmp(r->sources[i].address, canonical) == 0 && (!host || r->sources[i].host == host))
            return;
    if (r->source_n == DOMAIN_SOURCES_MAX)
        r->more_sources = true;
    else
        r->sources[r->source_n++] =
            (struct domain_source){.address = arena_str(&r->arena, slice_str(canonical)), .host = host};
}

static struct slice answer_of(const struct question *q, uint64_t node)
{
    for (unsigned i = 0; i < q->answer_n; i++)
        if (q->answers[i].node == node && q->answers[i].bytes.base)
            return buf_slice(&q->answers[i].bytes);
    return (struct slice){0};
}

static void nodes_read(struct domain_records *r, const struct replication_status *s, const struct question *q)
{
    bool self_proxied = false;
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].self)
            self_proxied = read_u8(&(struct reader){.in = answer_of(q, s->members[i].id)});
    for (unsigned i = 0; i < r->host_n; i++) {
        struct reader in = {.in = answer_of(q, r->host_ids[i])};
        r->proxied[i] = in.in.n ? read_u8(&in) : self_proxied;
        for (unsigned family = 0; family < 2 && !r->no_deliveries[i]; family++)
            source_add(r, arena_str(&r->arena, read_bytes(&in, INET6_ADDRSTRLEN)), r->hosts[i]);
    }
}

static void configured_source_add(void *records, const char *address)
{
    source_add(records, address, NULL);
}

static void excluded_sources_drop(struct domain_records *r, const struct routes *routes)
{
    unsigned kept = 0;
    r->excluded[ROUTE_IPV4] = route_family_is_excluded(routes, ROUTE_IPV4);
    r->excluded[ROUTE_IPV6] = route_family_is_excluded(routes, ROUTE_IPV6);
    for (unsigned i = 0; i < r->source_n; i++)
        if (!r->excluded[route_family_of(r->sources[i].address)])
            r->sources[kept++] = r->sources[i];
    r->source_n = kept;
}

/* Any pool can forward mail with a sender in the domain of queue.srs, unless forwards have their own. */
static void pools_add(struct domain_records *r, struct store_view *v, const struct routes *routes, struct slice domain)
{
    const struct route_pool_line *line;
    const struct slice forwards = slice_str(route_pool_of(routes, SLICE_LITERAL("forwards")));
    const struct slice bounces = slice_str(route_pool_of(routes, SLICE_LITERAL("bounces")));
    const struct slice srs = srs_setting_word(setting_value(v, SETTING_QUEUE_SRS));
    json_t *own = pools_of_domain(v, routes, domain);
    for (unsigned i = 0; (line = route_pool_line(routes, i)); i++) {
        const bool is_used = json_object_get(own, line->pool) || slice_eq(forwards, slice_str(line->pool)) ||
                             (forwards.n == 0 && slice_eq(store_domain_primary(v, srs), domain));
        struct domain_source *s = &r->sources[r->source_n];
        if (line->is_address && (is_used || slice_eq(bounces, slice_str(line->pool))))
            source_add(r, line->key, NULL);
        if (s < r->sources + r->source_n) {
            s->ehlo = line->ehlo ? arena_str(&r->arena, slice_str(line->ehlo)) : NULL;
            s->for_bounces = !is_used;
        }
    }
    json_decref(own);
}

static void routes_read(struct domain_records *r, struct store_view *v, const char *domain)
{
    struct routes *routes = pools_load(v);
    if (!routes)
        return;
    const struct route *usual = route_of_sender(routes, v, slice_str(domain));
    if (!usual)
        usual = route_find(routes, slice_str(no_domain));
    const struct slice primary = store_domain_primary(v, slice_str(domain));
    const bool has_pool = attribute_value(v, owner_domain(primary), POOL_ATTRIBUTE).n > 0;
    r->fixed_source = usual->source || has_pool;
    if (usual->host || r->fixed_source)
        r->source_n = 0; /* the nodes' default addresses are not used */
    excluded_sources_drop(r, routes);
    if (usual->host)
        r->smarthost = arena_str(&r->arena, slice_str(usual->host));
    if (!usual->host && !has_pool)
        route_sources_each(routes, domain, configured_source_add, r);
    if (!usual->host)
        pools_add(r, v, routes, primary);
    routes_free(&routes);
}

/* ---- records ---- */

static void mx_add(struct domain_records *r, const char *host)
{
    domain_record_add(r, RECORD_MX, "", slice_str(host))->priority = 10;
}

static void inbound_add(struct domain_records *r)
{
    bool any_proxied = false, any_serves = false;
    for (unsigned i = 0; i < r->host_n; i++) {
        if (r->no_clients[i])
            continue;
        any_serves = true;
        any_proxied = any_proxied || r->proxied[i];
        if (!r->proxied[i])
            mx_add(r, r->hosts[i]);
    }
    if (!any_serves)
        domain_note_add(r, "the MX record is omitted: no node that responds serves clients (see mailctl status)");
    r->lacks_balancer = any_proxied && r->own;
    if (r->lacks_balancer)
        domain_note_add(r, "the MX record is omitted: " DOMAIN_BALANCER_HINT);
    else if (any_proxied && r->clients)
        mx_add(r, r->clients);
}

static bool is_same_host(const char *a, const char *b)
{
    return a && slice_ieq(slice_str(a), slice_str(b));
}

static bool is_listed(const struct domain_records *r, unsigned source)
{
    for (unsigned i = 0; i < source; i++)
        if (strcmp(r->sources[i].address, r->sources[source].address) == 0)
            return true;
    return false;
}

static bool has_public_source(const struct domain_records *r, const char *host)
{
    for (unsigned i = 0; i < r->source_n; i++)
        if (r->sources[i].host == host && !domain_source_is_private(r->sources[i].address))
            return true;
    return false;
}

/* Names cover nodes behind NAT, whose public addresses only DNS knows. "mx" does so only while MX records name the nodes. */
static void names_put(struct domain_records *r, struct buf *out)
{
    bool mx_are_nodes = r->host_n <= SPF_LOOKUPS_MAX && !domain_clients_is_balancer(r);
    unsigned lookups = 0;
    for (unsigned i = 0; i < r->host_n; i++)
        mx_are_nodes = mx_are_nodes && !r->proxied[i] && !r->no_clients[i];
    if (mx_are_nodes) {
        buf_append_str(out, " mx");
        return;
    }
    for (unsigned i = 0; i < r->host_n; i++) {
        bool spared = r->no_deliveries[i] || (r->host_n > SPF_LOOKUPS_MAX && has_public_source(r, r->hosts[i]));
        if (!spared && strchr(r->hosts[i], '.') && lookups++ < SPF_LOOKUPS_MAX)
            buf_printf(out, " a:%s", r->hosts[i]);
    }
    if (lookups > SPF_LOOKUPS_MAX)
        domain_note_add(
            r, "SPF allows only ten host names: add the public addresses of the other nodes with ip4: and ip6:");
}

/* Each name costs all domains one of their ten lookups, so only nodes with an unknown public address are named. */
static void shared_names_put(struct domain_records *r, struct buf *out)
{
    r->include_lookups = 1;
    for (unsigned i = 0; i < r->host_n; i++) {
        bool is_known = has_public_source(r, r->hosts[i]);
        for (unsigned k = 0; k < r->source_n; k++)
            is_known &= r->sources[k].host != r->hosts[i] || !domain_source_is_private(r->sources[k].address);
        if (!is_known && !r->no_deliveries[i] && strchr(r->hosts[i], '.') && r->include_lookups++ < SPF_LOOKUPS_MAX)
            buf_printf(out, " a:%s", r->hosts[i]);
    }
    if (r->include_lookups > SPF_LOOKUPS_MAX)
        domain_note_add(r, "SPF allows only ten lookups: replace each a: with ip4: and ip6:, and add the other nodes");
}

/* kind: RECORD_SPF or RECORD_SHARED_SPF. shared_smarthost: the one that the shared record covers, or NULL. */
static void outbound_add(struct domain_records *r, enum record_kind kind, const char *shared_smarthost)
{
    const bool is_shared = kind == RECORD_SHARED_SPF, includes = r->include && !is_shared;
    struct buf text = {0};
    char note[ROUTE_TEXT_MAX + 400];
    buf_append_str(&text, "v=spf1");
    for (unsigned i = 0; i < r->source_n; i++) {
        const struct domain_source *s = &r->sources[i];
        if (is_listed(r, i) || s->for_bounces || (includes && !s->unshared))
            continue;
        if (!domain_source_is_private(s->address)) {
            buf_printf(&text, " ip%c:%s", strchr(s->address, ':') ? '6' : '4', s->address);
        } else if (!s->host) {
            snprintf(note, sizeof note, "the source address %s is private: add its public address to the SPF record",
                     s->address);
            domain_note_add(r, note);
        }
    }
    if (r->more_sources)
        domain_note_add(r, "there are too many source addresses to list: add their networks to the SPF record");
    if (r->smarthost && !is_same_host(shared_smarthost, r->smarthost)) {
        snprintf(note, sizeof note,
                 "mail leaves through the smarthost %s: add its provider's include: to the SPF record%s%s",
                 r->smarthost, is_shared ? " of " : "", is_shared ? r->include : "");
        domain_note_add(r, note);
    }
    if (includes)
        buf_printf(&text, " include:%s", r->include);
    else if (is_shared)
        shared_names_put(r, &text);
    else
        names_put(r, &text);
    buf_append_str(&text, r->smarthost || r->more_sources ? " ~all" : " -all");
    domain_record_add(r, kind, "", buf_slice(&text))->name = is_shared ? r->include : r->domain;
    buf_close(&text);
}

/* Adds the record that all domains include, which is the same whichever domain it is printed for. Returns its text, or NULL. */
static const char *shared_add(struct domain_records *r, struct store_view *v)
{
    const struct slice name = setting_value(v, SETTING_SPF_INCLUDE);
    if (name.n > 0 && store_domain_place(v, name) == DOMAIN_OUTSIDE)
        r->include = arena_str(&r->arena, name);
    if (!r->include)
        return NULL;
    routes_read(r, v, no_domain);
    domain_note_add(
        r, "the SPF record that follows is for all domains: publish it once, and update it when the nodes change");
    outbound_add(r, RECORD_SHARED_SPF, NULL);
    return r->list[r->n - 1].text;
}

/* Marks the configured source addresses that the shared record lacks. */
static void unshared_mark(struct domain_records *r, const char *shared)
{
    char term[INET6_ADDRSTRLEN + 8];
    for (struct domain_source *s = r->sources; shared && s < r->sources + r->source_n; s++) {
        snprintf(term, sizeof term, " ip%c:%s ", strchr(s->address, ':') ? '6' : '4', s->address);
        s->unshared = !s->host && !strstr(shared, term);
    }
}

/* The record is the same whichever domain it is printed for. Addresses that settings name are therefore left to "~all". */
static void host_spf_add(struct domain_records *r, const char *host, bool has_other_sources)
{
    struct buf text = {0};
    buf_append_str(&text, "v=spf1");
    for (unsigned i = 0; i < r->source_n; i++) {
        const struct domain_source *s = &r->sources[i];
        if (is_same_host(s->host, host) && !domain_source_is_private(s->address))
            buf_printf(&text, " ip%c:%s", strchr(s->address, ':') ? '6' : '4', s->address);
    }
    buf_append_str(&text, has_other_sources ? " a ~all" : " a -all");
    domain_record_add(r, RECORD_HOST_SPF, "", buf_slice(&text))->name = host;
    buf_close(&text);
}

/* How many of the first n nodes send mail under this name. */
static unsigned senders_count(const struct domain_records *r, const char *host, unsigned n)
{
    unsigned count = 0;
    for (unsigned i = 0; i < n; i++)
        count += !r->no_deliveries[i] && is_same_host(r->hosts[i], host);
    return count;
}

/* A name may have only one SPF record, and a local domain has its own. A name that nodes share may not resolve to all of them. */
static void hosts_spf_add(struct domain_records *r, struct store_view *v)
{
    bool has_other_sources =
        r->smarthost || r->fixed_source || setting_value(v, SETTING_QUEUE_POOLS).n > 0 || pools_old_sources(v).n > 0;
    for (unsigned i = 0; i < r->source_n; i++)
        has_other_sources = has_other_sources || !r->sources[i].host;
    for (unsigned i = 0; i < r->host_n; i++) {
        const char *host = r->hosts[i];
        if (!r->no_deliveries[i] && strchr(host, '.') && senders_count(r, host, i) == 0 &&
            !is_same_host(r->include, host) && store_domain_place(v, slice_str(host)) == DOMAIN_OUTSIDE)
            host_spf_add(r, host, has_other_sources || senders_count(r, host, r->host_n) > 1);
    }
    for (unsigned i = 0; i < r->source_n; i++) {
        const char *ehlo = r->sources[i].ehlo;
        bool is_new = ehlo && !domain_source_is_private(r->sources[i].address) &&
                      store_domain_place(v, slice_str(ehlo)) == DOMAIN_OUTSIDE;
        for (unsigned k = 0; is_new && k < r->n; k++)
            is_new = r->list[k].kind == RECORD_NOTE || !is_same_host(r->list[k].name, ehlo);
        if (is_new)
            host_spf_add(r, ehlo, true);
    }
}

void domain_topology_add(struct domain_records *r, struct store_view *v, const struct replication_status *status,
                         const struct question *q)
{
    unsigned others = r->n;
    nodes_read(r, status, q);
    inbound_add(r);
    const char *shared = shared_add(r, v), *shared_smarthost = r->smarthost;
    if (shared) { /* the domain's own routes apply to the nodes' addresses anew */
        r->source_n = 0;
        r->smarthost = NULL;
        nodes_read(r, status, q);
    }
    routes_read(r, v, r->domain);
    unshared_mark(r, shared);
    outbound_add(r, RECORD_SPF, shared_smarthost);
    hosts_spf_add(r, v);
    for (unsigned i = others; i < r->n; i++) {
        struct domain_record last = r->list[r->n - 1];
        memmove(r->list + 1, r->list, (r->n - 1) * sizeof last);
        r->list[0] = last;
    }
}
