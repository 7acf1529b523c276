#include "node/operations/balancers/ways.h"

#include "base/clock.h"
#include "base/inside.h"
#include "base/log.h"
#include "io/loop.h"
#include "io/resolver.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/balancers/decisions.h"
#include "node/operations/balancers/inventory.h"
#include "node/operations/balancers/knock.h"
#include "node/operations/balancers/local_balancer.h"
#include "node/operations/balancers/report.h"
#include "node/operations/balancers/sources.h"
#include "node/operations/balancers/view.h"
#include "node/transport/domain/topology.h"
#include "replication/condition.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    LISTED_MAX = 32,
    UPDATE_MS = 950,  /* every fifth tick, in step with the results of the knocks */
    SETTLE_MS = 3000, /* until HAProxy has checked a node that has started; others take up to SETTLE_SLOW_MS */
    SETTLE_SLOW_MS = 35000,
    CONFIRM_MS = 2500,       /* longer than the witnesses of a fault that all share can differ */
    VACANT_MS = 3000,        /* longer than a standby needs to take a released address */
    BACKOFF_MS = 600 * 1000, /* after it has given the address up in vain */
    NOTICE_MS = 10000,       /* longer than a new member needs to get into the load balancers */
    IGNORED_MS = 8000,       /* keepalived follows a request to stand aside within 3 s */
    PROBLEM_MS = 20000,
    CRASH_ORDER_MS = 2000,
};

/* All times are steady. */
struct ways {
    struct services *services;
    const struct config *config;
    struct proxy_watch *watch;
    struct knocks *knocks;
    struct way_reports reports;
    struct local_balancer local;
    struct ways_node node;
    json_t *all, *view;        /* the reports, and what follows from them */
    json_t *sources;           /* sources.h */
    json_t *failed;            /* {SHARED: {PORT: true}}, see report.h */
    json_t *notices, *noticed; /* those that have lasted; {text: since when} */
    int64_t ticked_ms, awake_ms, update_ms;

    bool stands_aside, held_then;
    /* Since when this has been true, or 0. */
    int64_t worse_ms, vacant_ms, only_shared_ms, ignored_ms, alone_ms;
    int64_t backoff_until_ms;

    char receiver[RESOLVER_HOST_SIZE]; /* ways_address_give */
    bool has_given_up;
    int64_t give_until_ms, leave_until_ms, crash_until_ms;
};

/* Whether the condition has been true for so long. */
static bool has_lasted(int64_t *since_ms, bool condition, int64_t ms)
{
    const int64_t now = clock_steady_ms();
    *since_ms = !condition ? 0 : *since_ms ? *since_ms : now;
    return condition && now - *since_ms >= ms;
}

static bool is_this_machine(const char *address)
{
    return domain_address_is_loopback(address) || inside_machine(address);
}

/* ---- this node's report ---- */

/* Its listeners' address, and any other one of this machine from which health checks arrive. */
static json_t *sources_find(const struct ways *w, json_t *ports)
{
    const char *address = json_get_text(json_first(ports), "address");
    json_t *sources = json_pack("{s:b}", address, true), *checker;
    for (size_t i = 0; i < json_array_size(w->all); i++)
        json_object_foreach(json_object_get(json_array_get(w->all, i), "checkers"), address, checker)
        {
            if (!json_object_get(sources, address) && inside_machine(address))
                json_object_set_new(sources, address, json_true());
        }
    return sources;
}

/* Otherwise HAProxy fails keepalived's check on purpose, as without a quorum. */
static bool has_ready_node(const struct ways *w)
{
    const json_t *own = balancer_find(w->view, w->config->name);
    return json_array_size(json_object_get(own, "uses")) + json_array_size(json_object_get(own, "unused")) > 0;
}

static json_t *balancer_describe(struct ways *w, json_t *ports)
{
    const uint64_t instance = w->local.instance;
    const char *shared;
    json_t *failed;
    local_balancer_poll(&w->local, w->stands_aside || !has_ready_node(w));
    if (w->local.instance != instance)
        json_object_clear(w->failed);
    json_t *balancer = local_balancer_describe(&w->local, w->config, w->stands_aside);
    json_object_set_new(balancer, "sources", sources_find(w, ports));
    json_object_foreach(w->failed, shared, failed)
    {
        json_object_set_new(json_at(balancer, "addresses", shared), "failed", json_copy(failed));
    }
    return balancer;
}

static json_t *report_make(struct ways *w)
{
    json_t *report = way_report_new(w->config, &w->node, w->watch);
    const int64_t settle_ms = w->config->shared_address ? SETTLE_MS : SETTLE_SLOW_MS;
    json_object_set_new(report, "settled", json_boolean(clock_steady_ms() - w->awake_ms >= settle_ms));
    json_object_set_new(report, "knocks", knocks_results(w->knocks));
    if (w->config->shared_address && json_object_size(json_object_get(report, "ports")) > 0)
        json_object_set_new(report, "balancer", balancer_describe(w, json_object_get(report, "ports")));
    return report;
}

/* Traffic to this machine's own addresses meets neither its firewall nor the network, so it proves nothing. */
static void entry_plan(struct ways *w, const json_t *entry)
{
    json_t *addresses = json_at(entry, "balancer", "addresses"), *address, *value;
    const char *name = json_get_text(entry, "name"), *shared, *port;
    const bool is_separate = json_get_bool(entry, "separate");
    const bool holds = json_get_bool(json_first(addresses), "holds");
    if (json_get_bool(entry, "silent") || strcmp(name, w->config->name) == 0)
        return;
    json_object_foreach(addresses, shared, address)
    {
        const bool is_here = (holds || is_separate) && is_this_machine(shared);
        json_object_foreach(json_object_get(entry, "ports"), port, value)
        {
            const char *own = inventory_own_address(entry, shared, port);
            const uint16_t number = (uint16_t)strtoul(port, NULL, 10);
            if (holds && !is_here)
                knocks_plan_add(w->knocks, name, shared, number, false);
            if (own && !(is_separate && is_here))
                knocks_plan_add(w->knocks, name, own, number, is_separate);
        }
    }
}

/* ---- standing aside ---- */

static bool is_held(const struct ways *w, const json_t *own)
{
    for (size_t i = 0; i < json_array_size(w->view); i++) {
        const json_t *b = json_array_get(w->view, i);
        if ((b == own || balancer_is_partner(own, b)) && json_get_bool(b, "holds"))
            return true;
    }
    return false;
}

/* The holder waits for the other standbys, one of which would take the address otherwise. */
static bool is_giving(const struct ways *w, const json_t *own)
{
    const json_t *receiver = balancer_find(w->view, w->receiver);
    if (w->has_given_up || !balancer_is_partner(own, receiver) || json_get_bool(receiver, "holds"))
        return false;
    for (size_t i = 0; json_get_bool(own, "holds") && i < json_array_size(w->view); i++) {
        const json_t *b = json_array_get(w->view, i);
        if (b != receiver && balancer_is_partner(own, b) && json_member_is(b, "keepalived", "backup"))
            return false;
    }
    return true;
}

static bool way_fails_only_shared(const json_t *way)
{
    return json_get_bool(way, "only_shared");
}

static bool way_is_unproven(const json_t *way)
{
    return !json_member_is(way, "state", WAY_WORKS);
}

/* A new {SHARED: {PORT: true}} of the chosen ways, or with NULL of all. */
static json_t *ways_choose(const json_t *balancer, bool (*is_chosen)(const json_t *way))
{
    const json_t *ways = json_object_get(balancer, "ways");
    json_t *chosen = json_object();
    for (size_t i = 0; i < json_array_size(ways); i++) {
        const json_t *way = json_array_get(ways, i);
        char port[24];
        (void)snprintf(port, sizeof port, "%d", (int)json_get_int(way, "port"));
        if (is_chosen && !is_chosen(way))
            continue;
        json_t *one = json_pack("{s:{s:b}}", json_get_text(way, "address"), port, true);
        json_object_update_recursive(chosen, one);
        json_decref(one);
    }
    return chosen;
}

/* Takes the reference. */
static void failures_set(struct ways *w, json_t *failed)
{
    json_decref(w->failed);
    w->failed = failed;
}

/* A standby's tests cannot show these failures, so without a record it would count as good again, and the address would circle. */
static void failures_remember(struct ways *w, const json_t *own)
{
    json_t *only_shared = ways_choose(own, way_fails_only_shared);
    const bool has_failed = has_lasted(&w->only_shared_ms, json_object_size(only_shared) > 0, KNOCK_ROUND_MS);
    const bool holds = json_get_bool(own, "holds") && clock_steady_ms() >= w->leave_until_ms;
    const char *shared, *port;
    json_t *ports, *value;
    void *next;
    if (has_lasted(&w->ignored_ms, w->stands_aside && json_member_is(own, "keepalived", "backup"), IGNORED_MS)) {
        failures_set(w, ways_choose(own, NULL));
    } else if (holds && has_failed) {
        failures_set(w, json_incref(only_shared));
    } else if (holds && json_object_size(w->failed) > 0) {
        json_t *unproven = ways_choose(own, way_is_unproven);
        json_object_foreach(w->failed, shared, ports)
        {
            json_object_foreach_safe(ports, next, port, value) {
                if (!json_at(unproven, shared, port))
                    json_object_del(ports, port);
            }
        }
        json_decref(unproven);
    }
    json_decref(only_shared);
}

/* Why this node's load balancer should not have the address, or NULL. Without a holder, any load balancer is better than none. */
static const char *aside_reason(struct ways *w, const json_t *own, bool is_removed)
{
    const int64_t now = clock_steady_ms();
    const bool is_leaving = !w->node.is_listening && balancer_has_sound_standby(w->view, own);
    const bool is_worse = has_lasted(&w->worse_ms, is_leaving || balancer_better(w->view, own), CONFIRM_MS);
    const bool is_vacant = has_lasted(&w->vacant_ms, !is_held(w, own), VACANT_MS);
    if (is_removed)
        return "this node is no member of the cluster";
    if (is_vacant) {
        w->has_given_up |= w->stands_aside && now < w->give_until_ms;
        w->backoff_until_ms = w->stands_aside && w->held_then && is_worse ? now + BACKOFF_MS : w->backoff_until_ms;
        return NULL;
    }
    if (now < w->leave_until_ms || (now < w->give_until_ms && is_giving(w, own)))
        return "failover drill";
    const bool is_receiver = now < w->give_until_ms && strcmp(w->receiver, w->config->name) == 0;
    return is_worse && !is_receiver && now >= w->backoff_until_ms ? json_get_text(own, "cause") : NULL;
}

static void aside_decide(struct ways *w, const json_t *own, bool is_removed)
{
    const char *why = aside_reason(w, own, is_removed);
    if (why && !w->stands_aside)
        log_event(LOG_WARN, "leaving the shared address to another node", LOG_S("why", why));
    else if (!why && w->stands_aside)
        log_event(LOG_INFO, "standing by for the shared address again");
    if (!w->stands_aside)
        w->held_then = json_get_bool(own, "holds");
    w->stands_aside = why != NULL;
}

/* ---- for the operator ---- */

/* A member that sends no reports may have a load balancer, and may get clients. */
static void stop_risks_publish(const struct ways *w, bool is_complete)
{
    for (size_t i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        const char *name = is_complete ? json_get_text(json_array_get(w->all, i), "name") : "";
        const json_t *balancer = balancer_find(w->view, name);
        const uint64_t id = way_reports_member(&w->reports, name);
        w->services->last_balancers[i] = balancer && balancer_is_last(w->view, w->all, balancer) ? id : 0;
        w->services->only_backends[i] = balancers_use_only(w->view, name) ? id : 0;
    }
}

static void notices_update(struct ways *w)
{
    json_t *found = json_array(), *noticed = json_object(), *notice;
    size_t i;
    balancers_notices(w->view, w->all, found);
    json_array_clear(w->notices);
    json_array_foreach(found, i, notice)
    {
        const char *text = json_get_text(notice, "text");
        int64_t since_ms = json_get_int(w->noticed, text);
        if (has_lasted(&since_ms, true, NOTICE_MS))
            json_array_append(w->notices, notice);
        json_object_set_new(noticed, text, json_integer(since_ms));
    }
    json_decref(found);
    json_decref(w->noticed);
    w->noticed = noticed;
}

/* ---- the tick ---- */

/* The separate load balancers that any node still remembers. */
static json_t *knocked_list(const json_t *reports)
{
    json_t *names = json_object();
    for (size_t i = 0; i < json_array_size(reports); i++)
        if (!json_get_bool(json_array_get(reports, i), "silent"))
            json_object_update(names, json_object_get(json_array_get(reports, i), "knocks"));
    return names;
}

static void view_update(struct ways *w, struct slice listed)
{
    json_t *knocked = knocked_list(w->all), *shown = inventory_make(w->all, listed, knocked);
    json_t *tested = inventory_make(w->all, listed, knocks_answered(w->knocks));
    json_decref(w->view);
    w->view = view_make(w->all, shown, replication_clock_ms(w->services->replication));
    knocks_plan_begin(w->knocks);
    for (size_t i = 0; i < json_array_size(tested); i++)
        entry_plan(w, json_array_get(tested, i));
    knocks_plan_end(w->knocks);
    json_decref(knocked);
    json_decref(shown);
    json_decref(tested);
}

static void update(struct ways *w, const struct replication_now *now)
{
    struct store_view *v;
    struct store_member record;
    bool is_complete;
    if (store_view_open(w->services->store, &v))
        return;
    way_reports_own_set(&w->reports, now->id, report_make(w));
    json_decref(w->all);
    w->all = way_reports_all(&w->reports, v, &is_complete);
    balancer_sources_update(&w->sources, w->config, &w->reports, v);
    view_update(w, setting_value(v, SETTING_BALANCER_ADDRESSES));
    const bool is_removed = now->refused == ERR_DENIED || (now->applied > 0 && !now->syncing && w->node.is_listening &&
                                                           store_member_get(v, now->id, &record) == ERR_NOTFOUND);
    store_view_close(&v);
    const json_t *own = balancer_find(w->view, w->config->name);
    if (own) {
        failures_remember(w, own);
        aside_decide(w, own, is_removed);
    }
    (void)has_lasted(&w->alone_ms, own && is_complete && balancer_lacks_standby(w->view, own), 0);
    stop_risks_publish(w, is_complete);
    notices_update(w);
}

void ways_tick(struct ways *w, const struct replication_now *now, const struct ways_node *node,
               struct conditions *problems)
{
    const int64_t ms = clock_steady_ms();
    if (!w->ticked_ms || ms - w->ticked_ms > SETTLE_MS) /* it has missed health checks, as in a pause */
        w->awake_ms = ms;
    w->ticked_ms = ms;
    const bool has_news = knocks_tick(w->knocks, replication_clock_ms(w->services->replication));
    const bool is_urgent = w->worse_ms && !w->stands_aside;
    if (has_news || ms >= w->update_ms || ms < w->give_until_ms || is_urgent ||
        memcmp(node, &w->node, sizeof *node) != 0) {
        w->node = *node;
        w->update_ms = ms + UPDATE_MS;
        update(w, now);
    }
    if (w->crash_until_ms && ms >= w->crash_until_ms) {
        w->crash_until_ms = 0;
        (void)local_balancer_crash_order(w->config, false);
    }
    if (w->alone_ms && ms - w->alone_ms >= PROBLEM_MS)
        condition_add(problems, CONDITION_SHARED_ADDRESS,
                      "no other load balancer could serve clients if this one failed. See: mailctl balancer status");
}

/* ---- for other modules ---- */

const json_t *ways_view(const struct ways *w)
{
    return w->view;
}

uint64_t ways_member(const struct ways *w, const char *name)
{
    return way_reports_member(&w->reports, name);
}

void ways_notices(const struct ways *w, json_t *notices)
{
    json_array_extend(notices, w->notices);
}

void ways_each_losing_trust(const struct ways *w, void (*visit)(void *arg, const char *address), void *arg)
{
    struct balancer_list checkers;
    proxy_watch_balancers(w->watch, &checkers);
    for (unsigned i = 0; i < checkers.n; i++) {
        bool loses = false;
        for (unsigned k = 0; k < w->config->listener_n && !loses; k++) {
            const struct listener_config *l = &w->config->listeners[k].listener;
            loses = l->proxy && proxy_trust_will_end(l->trusted, l->trusted_n, checkers.addresses[i]);
        }
        if (loses)
            visit(arg, checkers.addresses[i]);
    }
}

bool ways_stands_aside(const struct ways *w)
{
    return w->stands_aside;
}

bool ways_has_witness(const struct ways *w)
{
    for (size_t i = 1; i < json_array_size(w->all); i++)
        if (json_get_bool(json_array_get(w->all, i), "probes") && !json_get_bool(json_array_get(w->all, i), "silent"))
            return true;
    return false;
}

void ways_address_give(struct ways *w, const char *name, int64_t lease_ms)
{
    if (!name || strcmp(name, w->receiver) != 0)
        w->has_given_up = false;
    (void)snprintf(w->receiver, sizeof w->receiver, "%s", name ? name : "");
    w->give_until_ms = name ? clock_steady_ms() + lease_ms : 0;
}

void ways_address_leave(struct ways *w, int64_t lease_ms, bool has_failed)
{
    const json_t *own = balancer_find(w->view, w->config->name);
    if (has_failed && json_get_bool(own, "holds"))
        failures_set(w, ways_choose(own, way_is_unproven));
    else if (has_failed && (w->vacant_ms || w->has_given_up))
        failures_set(w, ways_choose(own, NULL));
    w->leave_until_ms = clock_steady_ms() + lease_ms;
    w->update_ms = 0;
}

bool ways_balancer_crash(struct ways *w)
{
    w->crash_until_ms = clock_steady_ms() + CRASH_ORDER_MS;
    return w->local.text[0] && local_balancer_crash_order(w->config, true);
}

int balancer_addresses_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    unsigned count = 0;
    for (struct slice word; (word = slice_word(&value)).n > 0;)
        for (size_t n; word.n > 0; word = slice_from(word, n < word.n ? n + 1 : n)) {
            char text[RESOLVER_HOST_SIZE];
            union resolver_address address;
            n = slice_find(word, ',');
            (void)snprintf(text, sizeof text, "%.*s", (int)n, (const char *)word.p);
            if (!resolver_address_parse(text, &address) || ++count > LISTED_MAX)
                return err_set(
                    e, ERR_INVALID,
                    "%s: %.60s: expected up to %d IP addresses without ports. Spaces separate the load balancers, and "
                    "commas the addresses of one",
                    name, text, LISTED_MAX);
        }
    return 0;
}

/* ---- life ---- */

struct ways *ways_new(struct services *s, const struct config *c, struct loop *loop, struct proxy_watch *watch)
{
    struct ways *w = mem_alloc(sizeof *w);
    *w = (struct ways){.services = s,
                       .config = c,
                       .watch = watch,
                       .knocks = knocks_new(&loop->uv),
                       .reports = {.services = s},
                       .view = json_array(),
                       .sources = balancer_sources_load(c),
                       .failed = json_object(),
                       .notices = json_array()};
    if (c->shared_address)
        (void)local_balancer_crash_order(c, false);
    return w;
}

void ways_stop(struct ways *w)
{
    knocks_free(&w->knocks);
}

void ways_free(struct ways **wp)
{
    struct ways *w = *wp;
    if (!w)
        return;
    knocks_free(&w->knocks);
    way_reports_close(&w->reports);
    json_decref(w->all);
    json_decref(w->view);
    json_decref(w->failed);
    json_decref(w->notices);
    json_decref(w->noticed);
    json_decref(w->sources);
    mem_free(w);
    *wp = NULL;
}
