#include "node/operations/balancers/ways.h"

#include "base/clock.h"
#include "base/inside.h"
#include "base/log.h"
#include "base/split.h"
#include "io/loop.h"
#include "io/resolver.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/balancers/decisions.h"
#include "node/operations/balancers/knock.h"
#include "node/operations/balancers/local_balancer.h"
#include "node/operations/balancers/outside.h"
#include "node/operations/balancers/report.h"
#include "node/operations/balancers/sources.h"
#include "node/operations/balancers/view.h"
#include "node/transport/domain/topology.h"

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
    IGNORED_MS = 8000,       /* keepalived follows a request to stand aside within 3 s */
    PROBLEM_MS = 20000,      /* longer than a load balancer needs to start, or to learn of a new member */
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
    json_t *all, *view;                        /* the reports, and what follows from them */
    json_t *sources;                           /* sources.h */
    json_t *failed;                            /* {SHARED: {PORT: true}}, see report.h */
    struct conditions found;                   /* with steady times; they are reported once they have lasted */
    char cut_off[sizeof(struct reach){}.name]; /* outside_judge */
    int64_t ticked_ms, awake_ms, update_ms;

    bool stands_aside, held_then;
    /* Since when this has been true, or 0. */
    int64_t worse_ms, vacant_ms, only_shared_ms, ignored_ms;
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

/* ---- this node's report ---- */

static json_t *balancer_describe(struct ways *w, json_t *ports)
{
    const uint64_t instance = w->local.instance;
    local_balancer_poll(&w->local,
                        w->stands_aside || !balancer_has_ready_node(balancer_find(w->view, w->config->name)));
    if (w->local.instance != instance)
        json_object_clear(w->failed);
    json_t *balancer = local_balancer_describe(&w->local, w->config, w->stands_aside);
    /* It connects from the listeners' address, and from any other one of this machine from which health checks arrive. */
    json_t *sources = json_pack("{s:b}", json_get_text(json_object_get(ports, json_first_key(ports)), "address"), true);
    ELEMENTS_EACH(report, w->all)
        KEYS_EACH(address, json_object_get(report, "checkers"))
            if (!json_object_get(sources, address) && inside_machine(address))
                json_object_set_new(sources, address, json_true());
    json_object_set_new(balancer, "sources", sources);
    KEYS_EACH(shared, w->failed)
        json_object_set_new(json_at(balancer, "addresses", shared), "failed",
                            json_copy(json_object_get(w->failed, shared)));
    return balancer;
}

static json_t *report_make(struct ways *w)
{
    struct reaches outside;
    outside_test(w->config, replication_clock_ms(w->services->replication), &outside);
    (void)snprintf(w->cut_off, sizeof w->cut_off, "%s", outside_judge(&outside, w->all, w->cut_off));
    json_t *report = way_report_new(w->config, &w->node, w->watch);
    const int64_t settle_ms = w->config->shared_address ? SETTLE_MS : SETTLE_SLOW_MS;
    json_object_set_new(report, "settled", json_boolean(clock_steady_ms() - w->awake_ms >= settle_ms));
    json_object_set_new(report, "outside", outside_describe(&outside));
    json_object_set_new(report, "cut_off", json_string(w->cut_off));
    json_object_set_new(report, "knocks", knocks_results(w->knocks));
    if (w->config->shared_address && json_object_size(json_object_get(report, "ports")) > 0)
        json_object_set_new(report, "balancer", balancer_describe(w, json_object_get(report, "ports")));
    return report;
}

/* Traffic to this machine's own addresses meets neither its firewall nor the network, so it proves nothing. */
static void entry_plan(struct ways *w, const json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    const bool is_separate = json_get_bool(entry, "separate"), holds = inventory_holds(entry);
    if (json_get_bool(entry, "silent") || strcmp(name, w->config->name) == 0)
        return;
    KEYS_EACH(shared, json_at(entry, "balancer", "addresses")) {
        const bool is_here = (holds || is_separate) && (domain_address_is_loopback(shared) || inside_machine(shared));
        KEYS_EACH(port, json_object_get(entry, "ports")) {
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

/* The holder waits for the other standbys, one of which would take the address otherwise. */
static bool is_giving(const struct ways *w, const json_t *own)
{
    const json_t *receiver = balancer_find(w->view, w->receiver);
    if (w->has_given_up || !balancer_is_partner(own, receiver) || json_get_bool(receiver, "holds"))
        return false;
    ELEMENTS_EACH(b, w->view)
        if (json_get_bool(own, "holds") && b != receiver && balancer_is_standby(own, b))
            return false;
    return true;
}

enum choice { CHOOSE_ALL, CHOOSE_ONLY_SHARED, CHOOSE_UNPROVEN, CHOOSE_STILL_FAILED };

static void failures_set(struct ways *w, const json_t *own, enum choice choice)
{
    json_t *chosen = json_object();
    WAYS_EACH(way, own) {
        const char *shared = json_get_text(way, "address");
        char port[24];
        (void)snprintf(port, sizeof port, "%d", (int)json_get_int(way, "port"));
        const bool is_unproven = !json_member_is(way, "state", WAY_WORKS);
        const bool is_chosen[] = {true, json_get_bool(way, "only_shared"), is_unproven,
                                  is_unproven && json_at(w->failed, shared, port)};
        json_t *one = is_chosen[choice] ? json_pack("{s:{s:b}}", shared, port, true) : NULL;
        json_object_update_recursive(chosen, one);
        json_decref(one);
    }
    json_decref(w->failed);
    w->failed = chosen;
}

/* A standby's tests cannot show these failures, so without a record it would count as good again, and the address would circle. */
static void failures_remember(struct ways *w, const json_t *own)
{
    bool only_shared = false;
    WAYS_EACH(way, own)
        only_shared |= json_get_bool(way, "only_shared");
    const bool has_failed = has_lasted(&w->only_shared_ms, only_shared, KNOCK_ROUND_MS);
    const bool holds = json_get_bool(own, "holds") && clock_steady_ms() >= w->leave_until_ms;
    if (has_lasted(&w->ignored_ms, w->stands_aside && json_member_is(own, "keepalived", "backup"), IGNORED_MS))
        failures_set(w, own, CHOOSE_ALL);
    else if (holds)
        failures_set(w, own, has_failed ? CHOOSE_ONLY_SHARED : CHOOSE_STILL_FAILED);
}

/* Why this node's load balancer should not have the address, or NULL. Without a holder, any load balancer is better than none. */
static const char *aside_reason(struct ways *w, const json_t *own, bool is_removed)
{
    const int64_t now = clock_steady_ms();
    const bool is_leaving = !w->node.is_listening && balancer_has_sound_standby(w->view, own);
    const bool is_worse = has_lasted(&w->worse_ms, is_leaving || balancer_better(w->view, own), CONFIRM_MS);
    const bool is_vacant = has_lasted(&w->vacant_ms, !balancer_address_is_held(w->view, own), VACANT_MS);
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
static void stop_risks_publish(const struct ways *w)
{
    for (size_t i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        const char *name = w->reports.is_complete ? json_get_text(json_array_get(w->all, i), "name") : "";
        const json_t *balancer = balancer_find(w->view, name);
        const uint64_t id = ways_member(w, name);
        w->services->last_balancers[i] = balancer && balancer_is_last(w->view, w->all, balancer) ? id : 0;
        w->services->only_backends[i] = balancers_use_only(w->view, name) ? id : 0;
    }
}

/* Each node reports its own load balancer, and the leader the separate ones. All follow those, so that a new leader leaves no gap. */
static void conditions_report(struct ways *w, bool is_leader, struct conditions *out)
{
    const json_t *own = balancer_find(w->view, w->config->name);
    struct conditions found = {};
    ELEMENTS_EACH(b, w->view)
        if (b == own || json_member_is(b, "kind", "separate"))
            balancer_conditions(w->view, w->all, b, &found);
    condition_add_for(&found, CONDITION_SHARED_ADDRESS, w->config->name, "%s",
                      balancer_address_fault(w->view, w->all, own, w->reports.is_complete));
    conditions_date(&found, &w->found, clock_steady_ms());
    conditions_close(&w->found);
    w->found = found;
    CONDITIONS_EACH(c, &found) {
        const bool is_own = strcmp(c->subject, w->config->name) == 0;
        const int64_t wait_ms = condition_kinds[c->code].leaves ? 2 * CONFIRM_MS : PROBLEM_MS;
        if ((is_own || is_leader) && clock_steady_ms() - c->since_ms >= wait_ms)
            condition_add_for(out, c->code, is_own ? "" : c->subject, "%s", c->detail);
    }
    if (w->cut_off[0])
        condition_add(out, CONDITION_OUTSIDE_UNREACHABLE, "it lacks %s, which another node has", w->cut_off);
}

static void failing_write(void *arg, const char *name, struct buf *out)
{
    const struct ways *w = arg;
    ELEMENTS_EACH(b, w->view) {
        unsigned n = 0;
        WAYS_EACH(way, b)
            n += json_member_is(way, "state", WAY_FAILS);
        metrics_sample_write(out, name, "balancer", json_get_text(b, "name"), n);
    }
}

/* ---- the tick ---- */

static void view_update(struct ways *w, struct slice listed)
{
    json_t *knocked = json_object(); /* has the separate load balancers that any node still remembers */
    ELEMENTS_EACH(report, w->all)
        if (!json_get_bool(report, "silent"))
            json_object_update(knocked, json_object_get(report, "knocks"));
    json_t *shown = inventory_make(w->all, listed, knocked);
    json_t *tested = inventory_make(w->all, listed, knocks_answered(w->knocks));
    json_decref(w->view);
    w->view = view_make(w->all, shown, replication_clock_ms(w->services->replication));
    ELEMENTS_EACH(entry, tested)
        entry_plan(w, entry);
    knocks_plan_end(w->knocks);
    json_decref(knocked);
    json_decref(shown);
    json_decref(tested);
}

static void update(struct ways *w, const struct replication_now *now)
{
    struct store_view *v;
    struct store_member record;
    if (store_view_open(w->services->store, &v))
        return;
    json_t *report = report_make(w);
    json_decref(w->all);
    w->all = way_reports_exchange(&w->reports, now->id, report, v);
    balancer_sources_update(&w->sources, w->config, w->all, v);
    view_update(w, setting_value(v, SETTING_BALANCER_ADDRESSES));
    const bool is_removed = now->refused == ERR_DENIED || (now->applied > 0 && !now->syncing && w->node.is_listening &&
                                                           store_member_get(v, now->id, &record) == ERR_NOTFOUND);
    store_view_close(&v);
    const json_t *own = balancer_find(w->view, w->config->name);
    if (own) {
        failures_remember(w, own);
        aside_decide(w, own, is_removed);
    }
    stop_risks_publish(w);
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
    conditions_report(w, now->is_leader, problems);
}

/* ---- for other modules ---- */

const json_t *ways_view(const struct ways *w)
{
    return w->view;
}

uint64_t ways_member(const struct ways *w, const char *name)
{
    return json_get_u64(balancer_find(w->all, name), "id");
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
    ELEMENTS_EACH(report, w->all)
        if (json_get_bool(report, "probes") && !json_get_bool(report, "silent") &&
            !json_get_text(report, "cut_off")[0] && !json_member_is(report, "name", w->config->name))
            return true;
    return false;
}

bool ways_are_cut_off(const struct ways *w)
{
    const json_t *own = balancer_find(w->view, w->config->name);
    ELEMENTS_EACH(b, w->view)
        if (json_get_bool(b, "cut_off") && json_get_bool(b, "holds") && (!own || balancer_is_partner(own, b)))
            return true;
    return w->cut_off[0];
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
        failures_set(w, own, CHOOSE_UNPROVEN);
    else if (has_failed && (w->vacant_ms || w->has_given_up))
        failures_set(w, own, CHOOSE_ALL);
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
        while (word.n > 0) {
            char text[RESOLVER_HOST_SIZE];
            union resolver_address address;
            const struct slice one = split_next(&word, ',');
            (void)snprintf(text, sizeof text, "%.*s", (int)one.n, (const char *)one.p);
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

struct ways *ways_new(struct services *s, const struct config *c, struct loop *loop, struct proxy_watch *watch,
                      struct metrics *m)
{
    struct ways *w = mem_alloc(sizeof *w);
    *w = (struct ways){.services = s,
                       .config = c,
                       .watch = watch,
                       .knocks = knocks_new(&loop->uv),
                       .reports = {.services = s},
                       .view = json_array(),
                       .sources = balancer_sources_load(c),
                       .failed = json_object()};
    metrics_gauge_family(m, "merlion_ways_in_failing",
                         "Addresses and ports on which the load balancer fails, also as a standby", failing_write, w);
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
    conditions_close(&w->found);
    json_decref(w->sources);
    mem_free(w);
    *wp = NULL;
}
