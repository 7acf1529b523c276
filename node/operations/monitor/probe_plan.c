#include "node/operations/monitor/probe_plan.h"

#include "io/resolver.h"
#include "node/core/cluster/setting.h"
#include "node/core/config/config.h"
#include "node/transport/domain/access.h"
#include "node/pairing/record.h"

#include <stdio.h>

#define VIA_LOCAL "local"

static const struct {
    enum listener_protocol listener;
    enum mail_service implicit, starttls;
} protocols[PROBE_PROTOCOLS] = {
    [PROBE_SUBMISSION] = {LISTENER_SUBMISSION, MAIL_SUBMISSIONS, MAIL_SUBMISSION},
    [PROBE_IMAP] = {LISTENER_IMAP, MAIL_IMAPS, MAIL_IMAP},
    [PROBE_POP3] = {LISTENER_POP3, MAIL_POP3S, MAIL_POP3},
    [PROBE_HTTPS] = {LISTENER_WEB, MAIL_HTTPS, MAIL_HTTPS},
    [PROBE_SMTP] = {.listener = LISTENER_RELAY},
    [PROBE_DAV] = {LISTENER_WEB, MAIL_HTTPS, MAIL_HTTPS},
};

static void hosts_copy(char out[PROBE_HOSTS_SIZE], struct slice hosts)
{
    (void)snprintf(out, PROBE_HOSTS_SIZE, "%.*s", (int)hosts.n, (const char *)hosts.p);
}

static bool is_host(struct slice word)
{
    char text[PROBE_HOSTS_SIZE];
    union resolver_address address;
    struct mail_access name;
    struct err_detail e;
    hosts_copy(text, word);
    return resolver_address_parse(text, &address) || access_parse(word, &name, &e) == 0;
}

int probe_via_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    if (slice_eq(value, SLICE_LITERAL(VIA_LOCAL)))
        return 0;
    if (value.n >= PROBE_HOSTS_SIZE)
        return err_set(e, ERR_INVALID, "%s: at most %d characters", name, PROBE_HOSTS_SIZE - 1);
    for (struct slice word; (word = slice_word(&value)).n > 0;)
        if (!is_host(word))
            return err_set(e, ERR_INVALID,
                           "%s: expected either local, or IP addresses and full host names without ports", name);
    return 0;
}

static bool has_name(struct slice names, struct slice name)
{
    for (struct slice word; (word = slice_word(&names)).n > 0;)
        if (slice_eq(word, name))
            return true;
    return false;
}

struct name_search {
    struct store_view *view;
    struct slice name;
    bool is_found;
};

static bool member_match(void *arg, const struct store_member *m)
{
    struct name_search *s = arg;
    s->is_found |= slice_eq(m->name, s->name) || slice_eq(setting_of_member(s->view, m->id, "zone"), s->name);
    return !s->is_found;
}

/* The name of a removed node may stay, so that an export can still be applied. */
int probe_except_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    for (struct slice word; (word = slice_word(&value)).n > 0;) {
        struct name_search s = {v, word, has_name(setting_value(v, SETTING_PROBE_EXCEPT), word)};
        store_member_each(v, member_match, &s);
        if (!s.is_found)
            return err_set(e, ERR_INVALID, "%s: no such node or zone: %.*s; see mailctl node list", name, (int)word.n,
                           (const char *)word.p);
    }
    return 0;
}

bool probe_is_excepted(struct store_view *v, const char *node, const char *zone)
{
    const struct slice names = setting_value(v, SETTING_PROBE_EXCEPT);
    return has_name(names, slice_str(node)) || (zone && has_name(names, slice_str(zone)));
}

static const struct listener_config *listener_find(const struct config *c, enum probe_protocol p, enum listener_tls tls)
{
    for (unsigned i = 0; i < c->listener_n; i++)
        if (c->listeners[i].listener.protocol == protocols[p].listener && c->listeners[i].listener.tls == tls)
            return &c->listeners[i].listener;
    return NULL;
}

static void local_target(const struct config *c, enum probe_protocol p, struct probe_target *t)
{
    const struct listener_config *l = p == PROBE_SMTP ? NULL : listener_find(c, p, LISTENER_TLS_IMPLICIT);
    t->starttls = !l;
    if (!l && protocols[p].listener != LISTENER_WEB)
        l = listener_find(c, p, LISTENER_TLS_STARTTLS);
    if (!l && p == PROBE_SMTP)
        l = listener_find(c, p, LISTENER_TLS_NONE);
    if (!l)
        return;
    t->port = l->port;
    hosts_copy(t->hosts, slice_str(listener_is_wildcard(l) ? "127.0.0.1 ::1" : l->address));
}

static void remote_target(const struct mail_access *a, struct slice via, enum probe_protocol p, struct probe_target *t)
{
    t->starttls = a->port[protocols[p].implicit] == 0;
    t->port = a->port[t->starttls ? protocols[p].starttls : protocols[p].implicit];
    hosts_copy(t->hosts, via.n > 0 ? via : slice_str(a->host));
}

static void smtp_target(const struct config *c, struct slice server, struct slice hosts, struct probe_target *t)
{
    local_target(c, PROBE_SMTP, t);
    t->port = access_smtp_port(server, t->port);
    hosts_copy(t->hosts, hosts);
}

/* Returns the obstacle, if any. */
static const char *targets_read(const struct services *s, const struct config *c, struct store_view *v,
                                struct probe_plan *plan)
{
    struct mail_access access;
    struct slice via = slice_trim(setting_value(v, SETTING_PROBE_VIA));
    bool named = access_get(s, v, &access, NULL) == 0, local = slice_eq(via, SLICE_LITERAL(VIA_LOCAL)), any = false;
    struct slice server = setting_value(v, SETTING_CLIENTS_SERVER);
    plan->public_address = via.n == 0;
    plan->is_local = local;
    hosts_copy(plan->public_name, slice_word(&(struct slice){server.p, server.n}));
    slice_lower(plan->public_name, slice_str(plan->public_name));
    if (!named && !local)
        return "the public host name is unknown; set clients.server";
    hosts_copy(plan->name, slice_str(named ? access.host : c->hostname));
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++) {
        if (local)
            local_target(c, p, &plan->targets[p]);
        else if (p == PROBE_SMTP)
            smtp_target(c, server, via.n > 0 ? via : slice_str(access.host), &plan->targets[p]);
        else
            remote_target(&access, via, p, &plan->targets[p]);
        any = any || plan->targets[p].port != 0;
    }
    return any ? NULL : "no protocol is offered with TLS; see clients.server";
}

void probe_plan_clusters_read(const struct services *s, struct store_view *v, struct probe_plan *plan)
{
    struct replication_now now;
    struct pair_record pairs[PAIR_PEERS_MAX];
    replication_now(s->replication, &now);
    plan->cluster = now.cluster_id;
    for (unsigned i = 0, n = pair_records(v, PAIR_PEER_PREFIX, pairs); i < n; i++)
        plan->paired[i] = pairs[i].peer.cluster;
}

int64_t probe_interval_ms(struct store_view *v)
{
    const uint64_t interval_s = setting_number(v, SETTING_PROBE_INTERVAL_S, PROBE_INTERVAL_S_MAX);
    return (int64_t)(interval_s ? interval_s : 1) * 1000;
}

void probe_plan_read(const struct services *s, const struct config *c, struct store_view *v, struct probe_plan *plan_r)
{
    *plan_r = (struct probe_plan){.interval_ms = probe_interval_ms(v)};
    if (!setting_equals(v, SETTING_PROBE, "yes")) {
        plan_r->obstacle = "the probe is off; turn it on with mailctl settings set probe yes";
    } else if (!c->clients) {
        plan_r->obstacle = "this node does not probe, because it serves no clients";
        plan_r->is_exempt = true;
    } else if (probe_is_excepted(v, c->name, c->zone)) {
        plan_r->obstacle = "this node does not probe, because of the setting probe.except";
        plan_r->is_exempt = true;
    } else {
        plan_r->enabled = true;
        plan_r->obstacle = targets_read(s, c, v, plan_r);
    }
}
