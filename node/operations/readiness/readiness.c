#include "node/operations/readiness/readiness.h"

#include "base/clock.h"
#include "io/loop.h"
#include "node/identity/directory/ldap/service.h"
#include "node/frontend/listener/capacity.h"
#include "node/operations/readiness/config_file.h"
#include "node/operations/readiness/dependencies.h"
#include "node/operations/readiness/listener_match.h"
#include "node/operations/readiness/peers.h"
#include "node/operations/readiness/self_test.h"
#include "node/operations/readiness/shared_address_0_8.h"
#include "node/operations/readiness/sni_test.h"
#include "node/core/runtime/request_counts.h"
#include "node/core/sandbox/sandbox.h"
#include "node/core/settings/settings.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/inbound/checks/private_clients.h"
#include "replication/condition.h"
#include "replication/health.h"

#include <stdio.h>

enum {
    REQUEST_MS = 5000, /* between tests on request */
    COMPARE_MS = 1000, /* the longest that a start waits for the other nodes' reports */
    SNI_MS = 10000,
    NOTICES_MS = 2000,
    RETURN_MS = 2000, /* a fault must have been gone for so long */
    /* Messages that choke a filter make it count as silent until the next ping, a second later. */
    FILTER_CONFIRM_MS = 3000,
    SPACE_CONFIRM_MS = 2000,  /* replicas that fill up together notice it within this time */
    WRITE_WAIT_MIN_MS = 1000, /* with less, writes time out on a node that is merely busy */
};

struct test_state {
    struct fault fault; /* confirmed */
    int64_t failing_ms; /* since when it fails; 0: it does not */
    int64_t failed_ms;  /* when it last did */
    int64_t doubted_ms; /* since when another node fails it; 0: none does */
    int64_t request_ms; /* when it may be requested again */
};

struct readiness {
    struct readiness_host host;
    struct readiness_peers peers;
    struct self_test *self_test;
    struct dependencies dependencies;
    struct config_file file;
    struct conditions notices; /* of the last poll */
    int64_t notices_due_ms;

    struct buf differences; /* drift_describe */
    json_t *limits;
    int64_t differs_ms; /* drift_has_lasted */
    int64_t wait_until_ms;
    struct fault sni;
    int64_t sni_ms; /* of its last test; 0: it is due */

    struct condition_set has;
    struct test_state tests[TESTS];
    struct test_backoff backoff;
    struct offers offers;                       /* as replication has them */
    const struct fault *ejected_by[DUTIES];     /* NULL: it has not left the duty, or only because it is slow */
    bool has_logged[DUTIES];                    /* "leaving service" */
    char why_not[DUTIES][FAULT_TEXT_MAX + 100]; /* "": it has not left the duty */
};

/* ---- the configuration ---- */

static void config_publish(struct readiness *r)
{
    const struct node_config own = {.values = r->file.running,
                                    .file = r->file.text,
                                    .file_code = r->file.code,
                                    .sni_names = sni_names(r->host.tls)};
    readiness_peers_config_set(&r->peers, &own);
    json_decref(own.sni_names);
    r->sni_ms = 0;
}

static void notices_add(struct readiness *r, struct conditions *out)
{
    if (clock_steady_ms() >= r->notices_due_ms) {
        const char *gap = r->host.config->attachment_text ? sandbox_gap(r->host.config->data) : NULL;
        r->notices_due_ms = clock_steady_ms() + NOTICES_MS;
        conditions_close(&r->notices);
        checks_filter_tests_update(r->host.services->checks, &r->notices);
        private_clients_report(r->host.services, &r->notices);
        condition_add(&r->notices, CONDITION_CONVERTER_SANDBOX, "%s", gap ? gap : "");
    }
    conditions_append(out, &r->notices, "");
}

static void configs_compare(struct readiness *r, const struct node_configs *all)
{
    r->peers.has_changed = false;
    r->sni_ms = 0;
    buf_clear(&r->differences);
    drift_describe(all, &r->differences);
    json_t *limits = drift_limits(all);
    if (!json_equal(limits, r->limits)) {
        struct config *c = config_from_description(limits);
        r->host.limits_changed(r->host.arg, c);
        config_free(&c);
    }
    json_decref(r->limits);
    r->limits = limits;
}

const char *readiness_reloaded(struct readiness *r, const struct config *fresh, bool has_tls)
{
    config_file_reloaded(&r->file, fresh, has_tls);
    config_publish(r);
    if (r->self_test)
        self_test_repeat(r->self_test);
    return r->file.text;
}

void readiness_notices(const struct readiness *r, struct conditions *out)
{
    drift_notices(&r->peers.all, out);
}

void readiness_configs(const struct readiness *r, struct node_configs *all_r)
{
    *all_r = r->peers.all;
}

/* ---- tests ---- */

static bool is_of_self_test(enum test test)
{
    return test == TEST_SESSION || test == TEST_CERTIFICATE_DATES || test == TEST_CERTIFICATE_ISSUER ||
           test == TEST_CERTIFICATE_NAME || test == TEST_CERTIFICATE_TRUST;
}

static bool has_failed_a_request(void)
{
    for (unsigned i = 0; i < REQUEST_PROTOCOLS; i++)
        if (request_totals_get(i).failed > 0)
            return true;
    return false;
}

static void capacity_test(const struct readiness *r, const struct node_configs *all, struct fault *fault)
{
    const char *ids[LISTENERS_LIMITS];
    for (unsigned i = listeners_limits_reached(r->host.listeners, ids); i-- > 0;)
        drift_capacity_test(all, ids[i], fault);
    if (r->host.config->write_wait_ms < WRITE_WAIT_MIN_MS && has_failed_a_request())
        drift_capacity_test(all, "[limits] write_wait_ms", fault);
}

static bool is_of_filters(enum test test)
{
    return test == TEST_FILTER || test == TEST_MILTER || test == TEST_SCANNER;
}

static unsigned filters_count(const struct config *c, enum test test)
{
    return test == TEST_FILTER ? c->filter_rspamd != NULL : milters_count(c);
}

/* Most nodes have no more filters than this one. Otherwise it must not draw the mail that the others defer. */
static bool has_usual_filters(const struct node_configs *all, enum test test)
{
    const unsigned own = filters_count(all->nodes[0].config, test);
    unsigned serving = 0, without = 0;
    for (unsigned i = 0; i < all->n; i++) {
        serving += all->nodes[i].config->clients;
        without += all->nodes[i].config->clients && filters_count(all->nodes[i].config, test) <= own;
    }
    return 2 * without > serving;
}

static int64_t sni_result(struct readiness *r, const struct node_configs *all, struct fault *fault)
{
    if (!r->sni_ms || clock_steady_ms() - r->sni_ms >= SNI_MS) {
        r->sni_ms = clock_steady_ms();
        r->sni = (struct fault){0};
        sni_test(r->host.tls, all, (time_t)(replication_clock_ms(r->host.services->replication) / 1000), &r->sni);
    }
    *fault = r->sni;
    return r->sni_ms;
}

static bool lacks_ca_file(const struct node_configs *all)
{
    for (unsigned i = 1; !all->nodes[0].config->queue_ca_file && i < all->n; i++)
        if (all->nodes[i].config->queue_ca_file)
            return true;
    return false;
}

/* Without the others' ca_file, a node cannot judge its certificate. Only mail for routes can then need that CA. */
static int64_t trust_result(const struct readiness *r, const struct node_configs *all, struct fault *fault)
{
    struct store_view *v;
    const int64_t passed_ms = self_test_result(r->self_test, TEST_CERTIFICATE_TRUST, fault);
    if (fault->duties && lacks_ca_file(all) && store_view_open(r->host.services->store, &v) == 0) {
        fault->duties = setting_value(v, SETTING_QUEUE_ROUTES).n > 0 && !all->awaits_change ? DUTIES_OUTBOUND : 0;
        store_view_close(&v);
    }
    return passed_ms;
}

/* Returns when the test last passed. */
static int64_t result_read(struct readiness *r, const struct node_configs *all, enum test test, struct fault *fault)
{
    if (tests_of_conditions() >> test & 1) {
        condition_fault_add(fault, &r->has, test);
        return clock_steady_ms();
    }
    if (test == TEST_CERTIFICATE_TRUST)
        return trust_result(r, all, fault);
    if (is_of_self_test(test))
        return self_test_result(r->self_test, test, fault);
    if (is_of_filters(test)) {
        const bool has_any =
            (test == TEST_FILTER ? r->host.config->filter_rspamd : r->host.config->filter_milter) != NULL;
        const int64_t passed_ms = has_any ? dependency_result(&r->dependencies, test, fault) : clock_steady_ms();
        return has_usual_filters(all, test) ? passed_ms : 0;
    }
    if (test == TEST_SNI)
        return sni_result(r, all, fault);
    if (test == TEST_CAPACITY)
        capacity_test(r, all, fault);
    else if (test == TEST_LISTENERS)
        listener_match_test(all, listeners_proxy_watch(r->host.listeners), fault);
    else
        return dependency_result(&r->dependencies, test, fault);
    return clock_steady_ms();
}

static void fault_follow(struct test_state *s, const struct fault *seen, int64_t confirm_ms, int64_t now)
{
    s->failing_ms = !seen->duties ? 0 : s->failing_ms ? s->failing_ms : now;
    if (seen->duties && (s->fault.duties || now - s->failing_ms >= confirm_ms)) {
        s->fault = *seen;
        s->failed_ms = now;
    } else if (now - s->failed_ms >= RETURN_MS) {
        s->fault.duties = 0;
    }
}

static void test_request(struct readiness *r, enum test test, int64_t now)
{
    if (now < r->tests[test].request_ms)
        return;
    r->tests[test].request_ms = now + REQUEST_MS;
    if (is_of_self_test(test))
        self_test_repeat(r->self_test);
    else if (test == TEST_SNI)
        r->sni_ms = 0;
    else
        dependency_test(&r->dependencies, test);
}

/* A result from before another node's failure proves nothing: the cause may be one that all nodes share. */
static void test_run(struct readiness *r, const struct node_configs *all, enum test test, bool is_doubted,
                     struct test_results *own)
{
    const int64_t now = clock_steady_ms();
    struct test_state *s = &r->tests[test];
    struct fault seen = {0};
    if (is_doubted && !s->doubted_ms)
        s->request_ms = 0;
    s->doubted_ms = !is_doubted ? 0 : s->doubted_ms ? s->doubted_ms : now;
    struct node_configs configs = *all;
    configs.awaits_change &= !s->fault.duties; /* a change elsewhere does not excuse an older fault */
    int64_t passed_ms = result_read(r, &configs, test, &seen);
    const bool needs_confirmation = is_of_filters(test) && !r->backoff.holds[test].active;
    fault_follow(s, &seen, needs_confirmation ? FILTER_CONFIRM_MS : 0, now);
    bool fails = seen.duties || s->fault.duties;
    bool passes = !fails && passed_ms >= (is_doubted ? s->doubted_ms : now);
    if ((is_doubted && !passes && !fails) || (all->n > 1 && dependency_needs_test(test)))
        test_request(r, test, now);
    own->passed |= (uint32_t)passes << test;
    for (unsigned d = 0; d < DUTIES; d++)
        own->failed[d] |= (s->fault.duties >> d & 1U) << test;
}

static uint64_t balancers_hash(const struct balancer_list *balancers)
{
    uint64_t bits = 0;
    for (unsigned i = 0; i < balancers->n; i++)
        bits |= (uint64_t)1 << checksum64(slice_str(balancers->addresses[i])) % 64;
    return bits;
}

/* ---- the decision ---- */

#define OUT_OF_SERVICE "out of service: "

static unsigned duties_configured(const struct config *c)
{
    return (c->clients ? DUTIES_CLIENTS : 0) | (c->queue_deliveries ? DUTIES_OUTBOUND : 0);
}

/* Returns a bit for each test that fails. */
static uint32_t failing_tests(struct readiness *r, const struct test_results *own, unsigned peers_serve)
{
    struct fault seen = {0};
    uint32_t failing = 0;
    if ((own->serves & DUTIES_CLIENTS) == 1U << DUTY_READ && (peers_serve & DUTIES_WRITE))
        fault_add(&seen, DUTIES_WRITE, "it could not store new mail. Check its disk and its memory");
    fault_follow(&r->tests[TEST_SPACE], &seen, SPACE_CONFIRM_MS, clock_steady_ms());
    for (unsigned test = 0; test < TESTS; test++)
        failing |= (uint32_t)(r->tests[test].fault.duties != 0) << test;
    return failing;
}

static void duty_follow(struct readiness *r, enum duty d, uint32_t reasons, uint32_t relapsed, enum slow_cause cause)
{
    static const char *const names[DUTIES] = {"read", "write", "outbound"};
    static const char *const slow[SLOW_CAUSES] = {
        [SLOW_NONE] = "",
        [SLOW_DISK] = "slow: its disk is much slower than the other nodes'",
        [SLOW_CPU] = "slow: it gets much less CPU time than the other nodes",
        [SLOW_RESERVE] = "checking its data after a crash: other nodes serve clients",
        [SLOW_LINK] = "slow: its links to the other nodes are slow or lose packets"};
    const uint32_t failed = reasons & GRADE_TESTS, tests = failed || !(reasons & GRADE_RECOVERING) ? failed : relapsed;
    const struct fault *fault = tests ? &r->tests[TESTS - 1 - __builtin_clz(tests)].fault : NULL;
    if (fault)
        (void)snprintf(r->why_not[d], sizeof r->why_not[d], OUT_OF_SERVICE "%s%s",
                       failed ? "" : "it waits up to 40 s, because this fault has recurred: ", fault->text);
    else
        (void)snprintf(r->why_not[d], sizeof r->why_not[d], "%s", reasons ? slow[cause] : "");
    if (fault && !r->has_logged[d])
        log_event(LOG_WARN, "leaving service", LOG_S("duty", names[d]), LOG_S("why", fault->text));
    else if (!reasons && r->has_logged[d])
        log_event(LOG_INFO, "returning to service", LOG_S("duty", names[d]));
    r->has_logged[d] = fault || (reasons && r->has_logged[d]);
    r->ejected_by[d] = fault;
}

/* Completes this node's results, tells them, and follows the decision for the duties that it is configured for. */
static void decide(struct readiness *r, struct test_results *own, uint32_t failing, uint32_t peers_fail)
{
    const struct node_configs *all = &r->peers.all;
    const unsigned offered = duties_configured(r->host.config);
    struct replication *replication = r->host.services->replication;
    struct replication_health h;
    replication_health(replication, &h);
    const uint32_t relapsed = test_backoff_apply(&r->backoff, failing, peers_fail, clock_steady_ms(), own);
    readiness_peers_tell(&r->peers, replication, own);
    struct offers offers = {.n = all->n};
    for (unsigned i = 0; i < all->n; i++)
        offers.list[i] = test_results_offer(&all->nodes[i].results, all->nodes[i].member);
    tests_mark_inconclusive(&offers, all->is_balanced);
    if (memcmp(offers.list, r->offers.list, sizeof offers.list) != 0)
        replication_offers_set(replication, &offers);
    r->offers = offers;
    serving_offers_apply(&h.conditions, &offers);
    const struct serving_decision decision = serving_decide(&h.conditions, 0);
    test_backoff_note(&r->backoff, failing, &decision);
    for (unsigned d = 0; d < DUTIES; d++)
        duty_follow(r, d, offered >> d & 1 ? decision.reasons[d] : 0, relapsed, h.cause);
}

/* The other tests have problem codes of their own, or mean something only in comparison. */
static void problems_add(struct readiness *r, struct conditions *out)
{
    const char *const duties[DUTIES] = {r->why_not[DUTY_WRITE][0] ? "all clients" : "logins", "new mail",
                                        "outbound mail"};
    static const enum test unreported[] = {TEST_LISTENERS, TEST_SESSION, TEST_INODES};
    unsigned d = 0;
    while (d < DUTIES && !r->ejected_by[d])
        d++;
    if (d < DUTIES)
        condition_add(out, CONDITION_OUT_OF_SERVICE, "it leaves %s to the other nodes: %s", duties[d],
                      r->why_not[d] + strlen(OUT_OF_SERVICE));
    for (size_t i = 0; i < sizeof unreported / sizeof unreported[0]; i++)
        if (r->tests[unreported[i]].fault.duties && (d == DUTIES || r->ejected_by[d] != &r->tests[unreported[i]].fault))
            condition_add(out, CONDITION_SELF_TEST_FAILING, "it fails a test of its own service: %s",
                          r->tests[unreported[i]].fault.text);
    if (r->tests[TEST_SCANNER].fault.duties && r->host.config->clients && !r->why_not[DUTY_WRITE][0])
        condition_add(out, CONDITION_NO_NODE_SCANS,
                      "it defers mail for lack of a virus scanner, and no other node takes over");
    if (drift_has_lasted(buf_len(&r->differences) > 0, clock_steady_ms(), &r->differs_ms))
        condition_add(out, CONDITION_CONFIG_DIFFERS,
                      "its maild.conf differs in keys that must be equal on all nodes: %.*s",
                      (int)buf_len(&r->differences), (const char *)buf_slice(&r->differences).p);
}

void readiness_tick(struct readiness *r, unsigned serves, const struct condition_set *has, struct conditions *problems)
{
    const struct config *c = r->host.config;
    struct node_configs *all = &r->peers.all;
    struct balancer_list checkers;
    proxy_watch_balancers(listeners_proxy_watch(r->host.listeners), &checkers);
    struct test_results own = {.serves = serves & duties_configured(c),
                               .balancers = balancers_hash(&checkers),
                               .account = ldap_service_failing_account(r->host.services->ldap),
                               .holds_address = shared_address_is_held(c)};
    r->has = *has;
    if (config_file_poll(&r->file))
        config_publish(r);
    notices_add(r, problems);
    readiness_peers_refresh(&r->peers, r->host.services->replication);
    if (all->n == 0)
        return;
    if (r->peers.has_changed)
        configs_compare(r, all);
    all->is_balanced = drift_is_balanced(all, &checkers);

    uint32_t doubted = 0, peers_serve = 0;
    for (unsigned i = 1; i < all->n; i++) {
        const struct test_results *peer = &all->nodes[i].results;
        doubted |= peer->failed[DUTY_READ] | peer->failed[DUTY_WRITE] | peer->failed[DUTY_OUTBOUND];
        peers_serve |= peer->serves;
        r->dependencies.account = peer->account ? peer->account : r->dependencies.account;
    }
    self_test_tick(r->self_test, all, all->n > 1 && !listeners_are_full(r->host.listeners) ? own.serves : 0);
    for (unsigned test = TEST_PARSER; GRADE_TESTS >> test; test++)
        test_run(r, all, (enum test)test, doubted >> test & 1, &own);
    decide(r, &own, failing_tests(r, &own, peers_serve), doubted);
    problems_add(r, problems);
}

bool readiness_has_compared(struct readiness *r, unsigned voters_reachable)
{
    if (!r->wait_until_ms)
        r->wait_until_ms = clock_steady_ms() + COMPARE_MS;
    return r->peers.fresh_n + 1 >= voters_reachable || clock_steady_ms() >= r->wait_until_ms;
}

const char *readiness_why_not(const struct readiness *r, enum duty d)
{
    return r->why_not[d][0] ? r->why_not[d] : NULL;
}

/* ---- life ---- */

struct readiness *readiness_new(const struct readiness_host *host)
{
    struct readiness *r = mem_zalloc(sizeof *r);
    r->host = *host;
    r->self_test = self_test_new(host->services, host->config, &host->loop->uv);
    r->dependencies =
        (struct dependencies){.services = host->services, .config = host->config, .loop = &host->loop->uv};
    config_file_init(&r->file, host->config);
    r->limits = json_copy(r->file.running);
    config_publish(r);
    return r;
}

void readiness_stop(struct readiness *r)
{
    self_test_free(&r->self_test);
    dependencies_close(&r->dependencies);
}

void readiness_free(struct readiness **r)
{
    if (!*r)
        return;
    readiness_peers_close(&(*r)->peers);
    config_file_close(&(*r)->file);
    buf_close(&(*r)->differences);
    json_decref((*r)->limits);
    conditions_close(&(*r)->notices);
    mem_free(*r);
    *r = NULL;
}
