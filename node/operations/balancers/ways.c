#include "node/operations/balancers/ways.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/inside.h"
#include "base/log.h"
#include "io/loop.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/balancers/report.h"
#include "node/operations/balancers/view.h"
#include "node/transport/domain/topology.h"
#include "store/safe_defaults.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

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
    GIVE_MS = 3000,
    LEAVE_MS = 15000,
    CRASH_ORDER_MS = 2000,
};

/* All times are steady. */
struct ways {
    struct services *services;
    const struct config *config;
    struct local_balancer local;
    struct way_reports reports;
    json_t *view;
    json_t
        *sources; /* {MEMBER_ID: {group, sources: {ADDRESS: true}}}, from which the members' load balancers connect */
    char sources_path[PATH_MAX];
    struct conditions found; /* with steady times; they are reported once they have lasted */
    int64_t ticked_ms, awake_ms, update_ms;

    bool held_then; /* when it began to stand aside */
    /* Since when this has been true, or 0. */
    int64_t worse_ms, vacant_ms, only_shared_ms, ignored_ms;
    int64_t backoff_until_ms;

    char receiver[RESOLVER_HOST_SIZE]; /* ways_order.give_to */
    bool has_given_up;
    int64_t give_until_ms, leave_until_ms, crash_until_ms;
};

/* ---- whom the listeners trust (node/core/runtime/proxy_trust.h) ---- */

static void sources_publish(json_t *known, bool has_shared_address, bool trusts_subnets)
{
    struct member_balancers m = {.trusts_subnets = trusts_subnets};
    KEYS_EACH(id, known) {
        struct slice group = json_get_slice(json_object_get(known, id), "group");
        if (has_shared_address && m.shared_n < PROXY_SOURCES_MAX)
            m.shared_n += network_parse(slice_word(&group), &m.shared[m.shared_n]) == 0;
        KEYS_EACH(source, json_at(known, id, "sources"))
            if (m.source_n < PROXY_SOURCES_MAX)
                m.source_n += network_parse(slice_str(source), &m.sources[m.source_n]) == 0;
    }
    proxy_trust_set(&m);
}

/* A node that has just started does not know all of its sources yet. */
static void sources_read(json_t *known, const json_t *report)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%" PRIu64, json_get_u64(report, "id"));
    json_t *sources = json_copy(json_at(report, "balancer", "sources"));
    if (!sources) {
        json_object_del(known, id);
        return;
    }
    if (!json_get_bool(report, "settled"))
        json_object_update(sources, json_at(known, id, "sources"));
    json_object_set_new(known, id,
                        json_pack("{s:O*, s:o}", "group", json_at(report, "balancer", "group"), "sources", sources));
}

/* DATA/balancers keeps the sources over a restart, because a load balancer keeps running while its maild is down and reports nothing.
 * A failure to write it, as on a full disk, costs nothing while the members report. */
static void sources_update(struct ways *w, struct store_view *v)
{
    json_t *next = json_object();
    struct buf text = {};
    size_t behind_others = 0; /* members that expect a load balancer, but run none */
    KEYS_EACH(key, w->sources) {
        struct store_member member;
        uint64_t id;
        if (slice_u64(slice_str(key), UINT64_MAX, &id) == 0 && store_member_get(v, id, &member) == 0)
            json_object_set(next, key, json_object_get(w->sources, key));
    }
    ELEMENTS_EACH(report, w->reports.all) {
        sources_read(next, report);
        behind_others += json_get_bool(report, "proxied") && !json_object_get(report, "balancer");
    }
    if (!json_equal(next, w->sources) && json_append(&text, next, JSON_COMPACT))
        (void)file_replace(w->sources_path, buf_slice(&text), FILE_UNSYNCED);
    buf_close(&text);
    json_decref(w->sources);
    w->sources = next;
    /* One member's shared address must not cut a cluster off from separate load balancers that --balancer named by their subnet. */
    const bool has_shared_address = json_object_size(next) >= behind_others;
    sources_publish(next, has_shared_address, store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS);
}

/* ---- knocks ---- */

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
            if (holds && !is_here)
                knocks_plan_add(w->reports.knocks, name, shared, port, false);
            if (own && !(is_separate && is_here))
                knocks_plan_add(w->reports.knocks, name, own, port, is_separate);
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
    return !json_get_bool(own, "holds") || !balancer_standby(w->view, own, receiver);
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
                                  is_unproven && json_at(w->local.failed, shared, port)};
        json_auto_t *one = is_chosen[choice] ? json_pack("{s:{s:b}}", shared, port, true) : NULL;
        json_object_update_recursive(chosen, one);
    }
    json_decref(w->local.failed);
    w->local.failed = chosen;
}

/* A standby's tests cannot show these failures, so without a record it would count as good again, and the address would circle. */
static void failures_remember(struct ways *w, const json_t *own)
{
    bool only_shared = false;
    WAYS_EACH(way, own)
        only_shared |= json_get_bool(way, "only_shared");
    const bool has_failed = has_been_true(&w->only_shared_ms, only_shared, clock_steady_ms(), KNOCK_ROUND_MS);
    const bool holds = json_get_bool(own, "holds") && clock_steady_ms() >= w->leave_until_ms;
    if (has_been_true(&w->ignored_ms, w->local.stands_aside && json_member_is(own, "keepalived", "backup"),
                      clock_steady_ms(), IGNORED_MS))
        failures_set(w, own, CHOOSE_ALL);
    else if (holds)
        failures_set(w, own, has_failed ? CHOOSE_ONLY_SHARED : CHOOSE_STILL_FAILED);
}

/* Why this node's load balancer should not have the address, or NULL. Without a holder, any load balancer is better than none. */
static const char *aside_reason(struct ways *w, const json_t *own, bool is_removed)
{
    const int64_t now = clock_steady_ms();
    const bool is_leaving = !w->reports.node.is_listening && balancer_has_sound_standby(w->view, own);
    const bool is_worse =
        has_been_true(&w->worse_ms, is_leaving || balancer_better(w->view, own), clock_steady_ms(), CONFIRM_MS);
    const bool is_held = json_get_bool(own, "holds") || balancer_other_holder(w->view, own);
    const bool is_vacant = has_been_true(&w->vacant_ms, !is_held, clock_steady_ms(), VACANT_MS);
    if (is_removed)
        return "this node is no member of the cluster";
    if (is_vacant) {
        w->has_given_up |= w->local.stands_aside && now < w->give_until_ms;
        w->backoff_until_ms =
            w->local.stands_aside && w->held_then && is_worse ? now + BACKOFF_MS : w->backoff_until_ms;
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
    if (why && !w->local.stands_aside)
        log_event(LOG_WARN, "leaving the shared address to another node", LOG_S("why", why));
    else if (!why && w->local.stands_aside)
        log_event(LOG_INFO, "standing by for the shared address again");
    if (!w->local.stands_aside)
        w->held_then = json_get_bool(own, "holds");
    w->local.stands_aside = why != NULL;
}

/* ---- for the operator ---- */

/* A member that sends no reports may have a load balancer, and may get clients. */
static void stop_risks_publish(const struct ways *w)
{
    for (size_t i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        const char *name = w->reports.is_complete ? json_get_text(json_array_get(w->reports.all, i), "name") : "";
        const json_t *balancer = balancer_find(w->view, name);
        const uint64_t id = ways_member(w, name);
        w->services->last_balancers[i] = balancer && balancer_is_last(w->view, w->reports.all, balancer) ? id : 0;
        w->services->only_backends[i] = balancers_use_only(w->view, name) ? id : 0;
    }
}

/* Each node reports its own load balancer, and the leader the separate ones. All follow those, so that a new leader leaves no gap.
 * A node of 0.8.0, whose report lacks "outside", does not report a failing port. */
static void conditions_report(struct ways *w, bool is_leader, struct conditions *out)
{
    const json_t *own = balancer_find(w->view, w->config->name);
    struct conditions found = {};
    ELEMENTS_EACH(b, w->view)
        if (b == own || json_member_is(b, "kind", "separate") ||
            !json_object_get(balancer_find(w->reports.all, json_get_text(b, "name")), "outside"))
            balancer_conditions(w->view, w->reports.all, b, &found);
    condition_add_for(&found, CONDITION_SHARED_ADDRESS, w->config->name, "%s",
                      balancer_address_fault(w->view, w->reports.all, own, w->reports.is_complete));
    conditions_date(&found, &w->found, clock_steady_ms());
    conditions_close(&w->found);
    w->found = found;
    CONDITIONS_EACH(c, &found) {
        const bool is_own = strcmp(c->subject, w->config->name) == 0;
        const bool leaves = condition_kinds[c->code].leaves;
        const int64_t wait_ms = leaves ? 2 * CONFIRM_MS : PROBLEM_MS;
        if ((is_own || (is_leader && !leaves)) && clock_steady_ms() - c->since_ms >= wait_ms)
            condition_add_for(out, c->code, is_own ? "" : c->subject, "%s", c->detail);
    }
    if (w->reports.cut_off[0])
        condition_add(out, CONDITION_OUTSIDE_UNREACHABLE, "it lacks %s, which another node has", w->reports.cut_off);
}

static void failing_write(void *arg, const char *name, struct buf *out)
{
    const struct ways *w = arg;
    ELEMENTS_EACH(b, w->view)
        metrics_sample_write(out, name, "balancer", json_get_text(b, "name"),
                             (double)elements_count(json_object_get(b, "ways"), "state", WAY_FAILS));
}

/* ---- the tick ---- */

static void view_update(struct ways *w, struct slice listed)
{
    json_auto_t *knocked = json_object(); /* has the separate load balancers that any node still remembers */
    ELEMENTS_EACH(report, w->reports.all)
        if (!json_get_bool(report, "silent"))
            json_object_update(knocked, json_object_get(report, "knocks"));
    json_auto_t *shown = inventory_make(w->reports.all, listed, knocked);
    json_auto_t *tested = inventory_make(w->reports.all, listed, knocks_answered(w->reports.knocks));
    json_decref(w->view);
    w->view = view_make(w->reports.all, shown, replication_clock_ms(w->services->replication));
    ELEMENTS_EACH(entry, tested)
        entry_plan(w, entry);
    knocks_plan_end(w->reports.knocks);
}

static void update(struct ways *w, const struct replication_now *now)
{
    struct store_view *v;
    struct store_member record;
    if (store_view_open(w->services->store, &v))
        return;
    const bool is_settled = clock_steady_ms() - w->awake_ms >= (w->config->shared_address ? SETTLE_MS : SETTLE_SLOW_MS);
    way_reports_exchange(&w->reports, now->id, w->view, is_settled, v);
    sources_update(w, v);
    view_update(w, setting_value(v, SETTING_BALANCER_ADDRESSES));
    const bool is_removed =
        now->refused == ERR_DENIED || (now->applied > 0 && !now->syncing && w->reports.node.is_listening &&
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
    const bool has_news = knocks_tick(w->reports.knocks, replication_clock_ms(w->services->replication));
    const bool is_urgent = w->worse_ms && !w->local.stands_aside;
    if (has_news || ms >= w->update_ms || ms < w->give_until_ms || is_urgent ||
        memcmp(node, &w->reports.node, sizeof *node) != 0) {
        w->reports.node = *node;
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
    return json_get_u64(balancer_find(w->reports.all, name), "id");
}

void ways_each_losing_trust(const struct ways *w, void (*visit)(void *arg, const char *address), void *arg)
{
    struct balancer_list checkers;
    proxy_watch_balancers(w->reports.watch, &checkers);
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
    return w->local.stands_aside;
}

bool ways_has_witness(const struct ways *w)
{
    ELEMENTS_EACH(report, w->reports.all)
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
    return w->reports.cut_off[0];
}

bool ways_obey(struct ways *w, const struct ways_order *o)
{
    const int64_t now = clock_steady_ms();
    const json_t *own = balancer_find(w->view, w->config->name);
    w->has_given_up &= o->give_to && strcmp(o->give_to, w->receiver) == 0;
    (void)snprintf(w->receiver, sizeof w->receiver, "%s", o->give_to ? o->give_to : "");
    w->give_until_ms = o->give_to ? now + GIVE_MS : 0;
    if (o->leaves && o->has_failed && (json_get_bool(own, "holds") || w->vacant_ms))
        failures_set(w, own, json_get_bool(own, "holds") ? CHOOSE_UNPROVEN : CHOOSE_ALL);
    if (o->leaves || strcmp(w->receiver, w->config->name) == 0) { /* a receiver may still be leaving after a drill */
        w->leave_until_ms = o->leaves ? now + LEAVE_MS : 0;
        w->update_ms = 0;
    }
    if (o->crashes)
        w->crash_until_ms = now + CRASH_ORDER_MS;
    return !o->crashes || (w->local.text[0] && local_balancer_crash_order(w->config, true));
}

int balancer_addresses_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    unsigned count = 0;
    for (struct slice word; (word = slice_word(&value)).n > 0;)
        while (word.n > 0) {
            char text[RESOLVER_HOST_SIZE];
            if (!inventory_address_next(&word, text) || ++count > LISTED_MAX)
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
                       .local.failed = json_object(),
                       .reports = {s, c, watch, &w->local, knocks_new(&loop->uv), .all = json_array()},
                       .view = json_array()};
    (void)snprintf(w->sources_path, sizeof w->sources_path, "%s/balancers", c->data);
    w->sources = json_load_file(w->sources_path, 0, NULL);
    w->sources = w->sources ? w->sources : json_object();
    metrics_gauge_family(m, "merlion_ways_in_failing",
                         "Addresses and ports on which the load balancer fails, also as a standby", failing_write, w);
    if (c->shared_address)
        (void)local_balancer_crash_order(c, false);
    return w;
}

void ways_stop(struct ways *w)
{
    knocks_free(&w->reports.knocks);
}

void ways_free(struct ways **wp)
{
    struct ways *w = *wp;
    if (!w)
        return;
    ways_stop(w);
    way_reports_close(&w->reports);
    json_decref(w->view);
    json_decref(w->local.failed);
    conditions_close(&w->found);
    json_decref(w->sources);
    mem_free(w);
    *wp = NULL;
}
