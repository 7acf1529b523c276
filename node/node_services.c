/* Creates the caches, pools and services that all sessions share, as configured. */
#include "node/node_state.h"

#include "node/identity/auth/auth.h"
#include "node/core/cluster/debts.h"
#include "node/core/cluster/names.h"
#include "node/transport/delivery/answers.h"
#include "node/transport/delivery/sieve/delivery.h"
#include "node/transport/senders/colleague_names.h"
#include "node/identity/directory/ldap/service.h"
#include "node/identity/directory/oidc/service.h"
#include "node/transport/domain/access.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/frontend/listener/capacity.h"
#include "node/transport/relay/relay.h"
#include "node/core/runtime/memory.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/texts.h"
#include "node/frontend/tls/acme/served.h"
#include "node/frontend/tls/tls.h"
#include "node/core/trace/trace.h"

#include <stdio.h>

enum {
    COMPUTE_THREADS_MIN = 2,
    BEHIND_THREADS_MAX = 8,
    BUDGET = 256 << 20,     /* bytes of incoming messages */
    RECENT_MAX = 100 << 20, /* bytes of recently read messages */
    SCRIPTS = 128 << 20,    /* bytes of compiled Sieve scripts, at most */
    FRONTS = 16 << 20,      /* bytes of headers that were read, at most */
    ORDERS = 128 << 20,     /* bytes of SORT and THREAD results, at most */
};

size_t node_cache_size(const struct node *n, size_t most)
{
    return n->memory_max / 32 < most ? (size_t)(n->memory_max / 32) : most;
}

struct tls_config node_tls_config(const struct node *n, const struct config *c)
{
    return (struct tls_config){.certificate = c->tls_certificate,
                               .key = c->tls_key,
                               .more = c->tls_more,
                               .more_n = c->tls_more_n,
                               .data = n->config->data,
                               .host_name = n->config->hostname,
                               .legacy = config_has_legacy_listener(n->config),
                               .secrets = n->services.secrets};
}

/* The service to advertise to mail clients, or MAIL_SERVICES for none. Mail listeners without TLS are not advertised. */
static enum mail_service service_of(const struct listener_config *l)
{
    static const enum mail_service table[LISTENER_PROTOCOLS][LISTENER_TLS_IMPLICIT + 1] = {
        [LISTENER_IMAP] = {MAIL_SERVICES, MAIL_IMAP, MAIL_IMAPS},
        [LISTENER_POP3] = {MAIL_SERVICES, MAIL_POP3, MAIL_POP3S},
        [LISTENER_RELAY] = {MAIL_SERVICES, MAIL_SERVICES, MAIL_SERVICES},
        [LISTENER_SUBMISSION] = {MAIL_SERVICES, MAIL_SUBMISSION, MAIL_SUBMISSIONS},
        [LISTENER_LMTP] = {MAIL_SERVICES, MAIL_SERVICES, MAIL_SERVICES},
        [LISTENER_WEB] = {MAIL_HTTP, MAIL_SERVICES, MAIL_HTTPS},
        [LISTENER_SIEVE] = {MAIL_SERVICES, MAIL_SERVICES, MAIL_SERVICES},
    };
    return table[l->protocol][l->tls];
}

static struct mail_access own_access(const struct config *c)
{
    struct mail_access a = {0};
    bool proxied = false;
    for (unsigned i = 0; i < c->listener_n; i++) {
        const struct listener_config *l = &c->listeners[i].listener;
        enum mail_service service = service_of(l);
        if (service == MAIL_SERVICES)
            continue;
        proxied = proxied || l->proxy;
        if (a.port[service] == 0) /* the first listener wins */
            a.port[service] = l->port;
    }
    if (c->clients && !proxied && strchr(c->hostname, '.')) /* a name that clients can resolve */
        snprintf(a.host, sizeof a.host, "%s", c->hostname);
    return a;
}

static struct session_limits limits_of(const struct config *c)
{
    struct session_limits l = session_limits_default;
    l.message_max = c->message_size_max;
    l.recipients_max = c->recipients_max;
    l.command_us = c->command_cpu_s * (uint64_t)1000000;
    l.notify_max = c->notify_kb * (size_t)1024;
    l.updates_max = c->search_updates;
    l.search_keys_max = c->search_keys;
    l.ranges_max = c->set_ranges;
    l.imap_idle_s = c->imap_idle_s;
    l.line_max = c->command_line;
    l.literal_max = c->literal;
    l.auth_tries_max = c->login_tries;
    l.bad_commands_max = c->bad_commands;
    return l;
}

/* Sessions keep the limits that they began with, so none are freed before the node stops. They change only with a maild.conf. */
struct later_limits {
    struct later_limits *next;
    struct session_limits limits;
};

void node_limits_change(void *node, const struct config *c)
{
    struct node *n = node;
    struct later_limits *l = mem_alloc(sizeof *l);
    *l = (struct later_limits){n->later_limits, limits_of(c)};
    n->later_limits = l;
    listeners_limits_set(n->listeners, &l->limits);
    jmap_server_limits_set(n->jmap, &l->limits);
    dav_server_limits_set(n->dav, &l->limits);
}

int node_services_open(struct node *n, struct err_detail *e)
{
    const struct config *c = n->config;
    unsigned cores = (unsigned)uv_available_parallelism();
    n->memory_max = c->memory ? c->memory : memory_mark_default();
    n->services.write_wait_ms = c->write_wait_ms;
    n->services.maintenance_off = !c->maintenance;
    n->services.budget = budget_new(BUDGET);
    n->services.compute = compute_new(cores > COMPUTE_THREADS_MIN ? cores : COMPUTE_THREADS_MIN);
    n->services.behind = compute_new_behind(cores < BEHIND_THREADS_MAX ? cores : BEHIND_THREADS_MAX);
    n->services.recent = recent_new(c->message_size_max < RECENT_MAX / 2 ? 2 * c->message_size_max : RECENT_MAX);
    n->services.steps = lanes_new(1);
    n->services.copies = lanes_new(2);
    n->services.fronts = recent_new(node_cache_size(n, FRONTS));
    n->services.orders = recent_new(node_cache_size(n, ORDERS));
    n->services.answers = answers_new();
    n->services.colleague_names = colleague_names_new();
    n->services.sieve = sieve_service_new(node_cache_size(n, SCRIPTS), n->metrics);
    n->services.password_cost = c->password_cost;
    logins_open(&n->services, cores, n->metrics);
    n->services.ldap = ldap_service_new(&n->services, n->metrics);
    n->services.greys = names_new(CHECK_GREYS_S, 0);
    n->services.limits = debts_new(LIMITS_MS);
    n->services.relay = relay_new(n->metrics);
    for (unsigned i = 0; i < c->listener_n; i++)
        relay_exclude_proxies(n->services.relay, c->listeners[i].listener.trusted, c->listeners[i].listener.trusted_n);
    const struct mail_access access = own_access(c);
    access_open(&n->services, &access);
    n->limits = limits_of(c);
    if (c->search_index)
        n->services.texts = texts_open(c->data);
    else
        texts_remove(c->data);
    if (c->attachment_text)
        n->services.attached = attached_open(c->data, c->attachment_text);
    int r = trace_start(&n->services, c->data, c->trace, n->metrics, &n->services.trace);
    if (r)
        return err_set(e, r, "cannot start the trace thread: %s", err_text(r));
    if ((r = oidc_service_start(&n->services, c->queue_resolvers, n->metrics, &n->services.oidc, e)))
        return r;
    const struct tls_config files = node_tls_config(n, c);
    r = tls_new(&files, &n->tls, e);
    if (r == 0 && c->filter_milter && checks_milters_check(c->filter_milter))
        return err_set(e, ERR_INVALID,
                       "%s: [filter] milter = %s: expected up to 8 addresses, each inet:ADDRESS:PORT or unix:/PATH",
                       c->path, c->filter_milter);
    const struct checks_config checks = {c->queue_resolvers, c->filter_rspamd, c->filter_controller, c->filter_milter};
    if (r == 0)
        n->served = served_new(&n->services, n->tls, n->metrics);
    return r ? r : checks_start(&n->services, &checks, n->metrics, &n->services.checks, e);
}

void node_services_close(struct node *n)
{
    for (struct later_limits *l; (l = n->later_limits); mem_free(l))
        n->later_limits = l->next;
    answers_free(&n->services.answers);
    sieve_service_free(&n->services.sieve);
    colleague_names_free(&n->services.colleague_names);
    lanes_free(&n->services.steps);
    lanes_free(&n->services.copies);
    recent_free(&n->services.recent);
    recent_free(&n->services.fronts);
    recent_free(&n->services.orders);
    budget_free(&n->services.budget);
    logins_close(&n->services);
    ldap_service_free(&n->services.ldap);
    names_free(&n->services.greys);
    debts_free(&n->services.limits);
    relay_free(&n->services.relay);
    access_close(&n->services);
}
