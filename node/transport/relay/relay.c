#include "node/transport/relay/relay.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/debts.h"
#include "node/transport/relay/balancers.h"
#include "node/transport/relay/networks.h"
#include "node/core/runtime/address.h"
#include "node/core/runtime/client.h"
#include "node/core/runtime/worker_backend.h"
#include "replication/condition.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/lists.h"

#include <stdio.h>

enum { HOUR_MS = 3600 * 1000, PROBLEM_MS = 10 * 60 * 1000, LOG_EVERY_MS = 10000 };
enum { BY_CLIENT = LIMIT_RELAY, BY_CLUSTER };

struct relay {
    struct balancers *balancers;
    struct counter *accepted, *limited, *denied_sender, *denied_balancer;
    pthread_mutex_t lock; /* for the rest */
    char refused[64];     /* the last client that was refused as a load balancer */
    enum balancer_sign refused_sign;
    int64_t problem_until_ms, quiet_until_ms; /* steady */
};

static const char *const sign_texts[] = {
    [BALANCER_CONFIGURED] = "it is in proxy_trusted",
    [BALANCER_HEALTH_CHECK] = "it requests /readyz",
    [BALANCER_MANY_CLIENTS] = "mail from many different servers comes from it",
};

struct relay *relay_new(struct metrics *m)
{
    static const char recipients[] = "Recipients of mail from relay.networks, by result";
    static const char denied[] = "Times that a client in relay.networks was not permitted to relay, by reason";
    struct relay *r = mem_zalloc(sizeof *r);
    r->balancers = balancers_new();
    r->accepted = metrics_counter(m, "merlion_relay_recipients_total", recipients, "result=\"accepted\"");
    r->limited = metrics_counter(m, "merlion_relay_recipients_total", recipients, "result=\"limited\"");
    r->denied_sender = metrics_counter(m, "merlion_relay_denied_total", denied, "reason=\"sender\"");
    r->denied_balancer = metrics_counter(m, "merlion_relay_denied_total", denied, "reason=\"balancer\"");
    pthread_mutex_init(&r->lock, NULL);
    return r;
}

void relay_free(struct relay **r)
{
    if (!*r)
        return;
    balancers_free(&(*r)->balancers);
    pthread_mutex_destroy(&(*r)->lock);
    mem_free(PTR_TAKE(*r));
}

/* ---- load balancers ---- */

void relay_exclude_proxies(struct relay *r, const struct network *networks, unsigned n)
{
    balancers_configure(r->balancers, networks, n);
}

void relay_note_health_check(struct relay *r, const char *address)
{
    balancers_note_health_check(r->balancers, address, clock_steady_ms());
}

void relay_problem(struct relay *r, struct conditions *out)
{
    AUTO_LOCK(&r->lock);
    if (clock_steady_ms() < r->problem_until_ms)
        condition_add(out, CONDITION_RELAY_FROM_BALANCER,
                      "%s is in relay.networks but may not relay, because it looks like a load balancer: %s",
                      r->refused, sign_texts[r->refused_sign]);
}

static void balancer_report(struct relay *r, const char *client, enum balancer_sign sign)
{
    int64_t now = clock_steady_ms();
    counter_add(r->denied_balancer, 1);
    pthread_mutex_lock(&r->lock);
    bool is_logged = now >= r->quiet_until_ms;
    if (is_logged)
        r->quiet_until_ms = now + LOG_EVERY_MS;
    snprintf(r->refused, sizeof r->refused, "%s", client);
    r->refused_sign = sign;
    r->problem_until_ms = now + PROBLEM_MS;
    pthread_mutex_unlock(&r->lock);
    if (is_logged)
        log_event(LOG_WARN, "relay denied to a load balancer", LOG_S("client", client), LOG_S("why", sign_texts[sign]));
}

/* After a PROXY header of type LOCAL or UNKNOWN, the client address is the proxy's own, which is in proxy_trusted. */
static bool is_balancer(struct relay *r, const struct relay_rule *rule, const char *client)
{
    enum balancer_sign sign = balancers_find(r->balancers, client, clock_steady_ms());
    if (sign == BALANCER_NONE || (rule->direct && sign != BALANCER_CONFIGURED))
        return false;
    balancer_report(r, client, sign);
    return true;
}

/* ---- permissions ---- */

/* Returns the view that the rule points into, for the caller to close; NULL if the client is not in relay.networks. */
static struct store_view *rule_open(struct backend *b, const char *client, struct relay_rule *rule_r)
{
    struct store_view *v;
    if (store_view_open(worker_of(b)->services->store, &v) != 0)
        return NULL;
    if (relay_rule_find(setting_value(v, SETTING_RELAY_NETWORKS), client, rule_r))
        return v;
    store_view_close(&v);
    return NULL;
}

static bool is_local(struct store_view *v, struct slice sender)
{
    char text[ADDRESS_TEXT_MAX];
    const char *at = strrchr(address_ascii(sender, text), '@');
    return at && store_domain_place(v, slice_str(at + 1)) == DOMAIN_HERE;
}

/* An address or a domain in the rule also stands for its spellings in the domain's aliases. A restricted list must be
 * named, since it gets the bounces. */
static bool rule_permits(struct store_view *v, const struct relay_rule *rule, struct slice sender)
{
    char text[ADDRESS_TEXT_MAX];
    AUTO_ARENA arena = {};
    struct slice senders = rule->senders.n > 0 ? rule->senders : setting_value(v, SETTING_RELAY_SENDERS);
    struct slice given = slice_str(address_to_find(v, sender, text));
    struct slice primary;
    bool local = is_local(v, sender);
    bool permitted;
    if (!local || !store_address_form(&arena, given, &primary)) {
        permitted = relay_senders_match(senders, given, local);
    } else {
        primary = store_address_primary(v, &arena, primary);
        permitted = store_list_is_restricted(v, primary)
                        ? relay_senders_name(senders, given) || relay_senders_name(senders, primary)
                        : relay_senders_match(senders, given, true) || relay_senders_match(senders, primary, true);
    }
    return permitted;
}

bool backend_relay_client(struct backend *b, const char *client)
{
    struct relay_rule rule;
    AUTO_VIEW v = rule_open(b, client, &rule);
    if (!v)
        return false;
    return !is_balancer(worker_of(b)->services->relay, &rule, client);
}

enum relay_permission backend_relay_begin(struct backend *b, const char *client, const char *helo, struct slice sender)
{
    struct relay *r = worker_of(b)->services->relay;
    struct relay_rule rule;
    struct store_view *v = rule_open(b, client, &rule);
    if (!v)
        return RELAY_DENIED;
    bool permitted = rule_permits(v, &rule, sender), is_foreign = !is_local(v, sender);
    store_view_close(&v);
    if (is_foreign) /* even if it is permitted: with senders=any, a load balancer would be an open relay */
        balancers_note_inbound(r->balancers, client, helo, clock_steady_ms());
    if (is_balancer(r, &rule, client))
        return RELAY_DENIED;
    counter_add(r->denied_sender, !permitted);
    return permitted ? RELAY_PERMITTED : RELAY_SENDER_DENIED;
}

bool backend_relay_sender(struct backend *b, const char *client, struct slice sender)
{
    struct relay_rule rule;
    AUTO_VIEW v = rule_open(b, client, &rule);
    if (!v)
        return false;
    return rule_permits(v, &rule, sender);
}

/* ---- rate limits ---- */

static bool recipient_pay(struct debts *limits, const char *client, uint64_t per_client, uint64_t total)
{
    struct price prices[2];
    struct payment payments[2];
    unsigned n = 0;
    if (per_client > 0) {
        prices[n] = price_limit(BY_CLIENT, per_client, HOUR_MS);
        payments[n] = (struct payment){.price = &prices[n], .a = client_number(slice_str(client)), .b = per_client};
        n++;
    }
    if (total > 0) {
        prices[n] = price_limit(BY_CLUSTER, total, HOUR_MS);
        payments[n] = (struct payment){.price = &prices[n], .b = total};
        n++;
    }
    return n == 0 || debts_pay(limits, payments, n, clock_steady_ms());
}

/* The limit is part of the key, so that raising it takes effect at once. */
bool backend_relay_recipient(struct backend *b, const char *client)
{
    struct services *s = worker_of(b)->services;
    struct relay_rule rule;
    struct store_view *v = rule_open(b, client, &rule);
    if (!v)
        return false;
    uint64_t per_client = rule.has_rate ? rule.rate : setting_number(v, SETTING_RELAY_RATE, RELAY_RATE_MAX);
    uint64_t total = setting_number(v, SETTING_RELAY_TOTAL_RATE, RELAY_RATE_MAX);
    store_view_close(&v);
    bool paid = recipient_pay(s->limits, client, per_client, total);
    counter_add(paid ? s->relay->accepted : s->relay->limited, 1);
    return paid;
}
