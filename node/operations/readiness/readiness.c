#include "node/operations/readiness/readiness.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/identity/directory/ldap/service.h"
#include "node/frontend/listener/capacity.h"
#include "node/operations/readiness/config_file.h"
#include "node/operations/readiness/dependencies.h"
#include "node/operations/readiness/self_test.h"
#include "node/operations/readiness/shared_address_0_8.h"
#include "node/core/runtime/request_counts.h"
#include "node/core/sandbox/sandbox.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/inbound/checks/private_clients.h"
#include "replication/condition.h"
#include "replication/health.h"
#include "replication/report.h"

#include <stdio.h>

enum {
    REQUEST_MS = 5000, /* between tests on request */
    COMPARE_MS = 1000, /* the longest that a start waits for the other nodes' reports */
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

/* A member's PART_CONFIG. JSON: {"values": config_describe, "file": text, "file_code": text, "sni_names": [text]} */
struct member_config {
    struct report_part part;
    json_t *json;
    struct config *config;
};

struct readiness {
    struct readiness_host host;
    struct member_config members[REPLICATION_MEMBERS_MAX + 1]; /* the first is this node */
    struct node_configs all;                                   /* also of members that are down */
    bool has_changed;                                          /* a configuration has, since they were compared */
    int64_t change_until_ms;
    unsigned offering_n; /* members_read, at the last tick */
    struct self_test *self_test;
    struct dependencies dependencies;
    struct config_file file;
    struct conditions notices; /* of the last poll */
    int64_t notices_due_ms;

    struct buf differences; /* drift_describe */
    int64_t differs_ms;     /* since when there are any */
    json_t *limits;
    int64_t wait_until_ms;

    struct condition_set has;
    struct test_state tests[TESTS];
    struct test_backoff backoff;
    const struct fault *ejected_by[DUTIES];     /* NULL: it has not left the duty, or only because it is slow */
    bool has_logged[DUTIES];                    /* "leaving service" */
    char why_not[DUTIES][FAULT_TEXT_MAX + 100]; /* "": it has not left the duty */
};

/* ---- the configuration ---- */

static bool are_equal_in(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

static void config_read(struct readiness *r, struct member_config *m)
{
    const struct slice text = bytes_slice(m->part.bytes);
    json_auto_t *before = m->json;
    m->json = json_parse(text, 0);
    if (before && m->json && !(are_equal_in(before, m->json, "values") && are_equal_in(before, m->json, "sni_names")))
        r->change_until_ms = m == r->members ? 0 : clock_steady_ms() + DRIFT_CHANGE_MS;
    config_free(&m->config);
    m->config = config_from_description(json_object_get(m->json, "values"));
    if (!m->config->name)
        config_free(&m->config);
    r->has_changed = true;
}

/* Reads the newest reports into r->all. Returns how many other members have recent offers. */
static unsigned members_read(struct readiness *r)
{
    struct replication_health h;
    replication_health(r->host.services->replication, &h);
    r->all = (struct node_configs){};
    unsigned offering_n = 0;
    for (unsigned i = 0; r->members[0].config && i <= REPLICATION_MEMBERS_MAX; i++) {
        struct member_config *m = &r->members[i];
        if (i > 0 && replication_part_update(r->host.services->replication, i - 1, PART_CONFIG, &m->part))
            config_read(r, m);
        if (!m->config)
            continue;
        const unsigned k = i == 0 ? 0 : serving_member_find(&h.serving, m->part.member);
        const bool has_offered = k < h.serving.n && h.serving.members[k].has_offered;
        offering_n += i > 0 && has_offered;
        r->all.nodes[r->all.n++] =
            (struct node_config){.config = m->config,
                                 .values = json_object_get(m->json, "values"),
                                 .file = json_get_text(m->json, "file"),
                                 .file_code = condition_code_find(json_get_slice(m->json, "file_code")),
                                 .sni_names = json_object_get(m->json, "sni_names"),
                                 .offer = has_offered ? h.serving.members[k].offer : (struct offer){}};
    }
    r->all.awaits_change = clock_steady_ms() < r->change_until_ms;
    return offering_n;
}

static void config_publish(struct readiness *r)
{
    json_auto_t *json = json_pack("{s:O, s:s, s:s, s:o}", "values", r->file.running, "file", r->file.text, "file_code",
                                  condition_kinds[r->file.code].code, "sni_names", sni_names(r->host.tls));
    AUTO_BUF text = {};
    json_append(&text, json, JSON_COMPACT);
    bytes_unref(&r->members[0].part.bytes);
    r->members[0].part.bytes = bytes_copy(buf_slice(&text));
    config_read(r, r->members);
    members_read(r);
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
    r->has_changed = false;
    self_test_repeat(r->self_test, TEST_SNI);
    buf_clear(&r->differences);
    drift_describe(all, &r->differences);
    json_auto_t *before = r->limits;
    r->limits = drift_limits(all);
    if (!json_equal(before, r->limits)) {
        struct config *c = config_from_description(r->limits);
        r->host.limits_changed(r->host.arg, c);
        config_free(&c);
    }
}

const char *readiness_reloaded(struct readiness *r, const struct config *fresh, bool has_tls)
{
    config_file_reloaded(&r->file, fresh, has_tls);
    config_publish(r);
    if (r->self_test)
        self_test_repeat(r->self_test, TEST_SESSION);
    return r->file.text;
}

struct node_configs readiness_configs(const struct readiness *r)
{
    return r ? r->all : (struct node_configs){};
}

/* ---- tests ---- */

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

static unsigned filters_count(const struct config *c, enum node_test test)
{
    return test == TEST_FILTER ? c->filter_rspamd != NULL : milters_count(c);
}

/* Most nodes have no more filters than this one. Otherwise it must not draw the mail that the others defer. */
static bool has_usual_filters(const struct node_configs *all, enum node_test test)
{
    const unsigned own = filters_count(all->nodes[0].config, test);
    unsigned serving = 0, without = 0;
    for (unsigned i = 0; i < all->n; i++) {
        serving += all->nodes[i].config->clients;
        without += all->nodes[i].config->clients && filters_count(all->nodes[i].config, test) <= own;
    }
    return 2 * without > serving;
}

/* Adds the fault of a condition with that grade. False if the number is no condition's `grade`. */
static bool condition_fault_add(struct fault *f, const struct condition_set *has, unsigned grade)
{
    bool is_grade = false;
    for (unsigned i = 0; i < CONDITION_CODES; i++) {
        const struct condition_kind *k = &condition_kinds[i];
        is_grade |= k->leaves && k->grade == grade;
        if (k->leaves && k->grade == grade && condition_set_has(has, (enum condition_code)i))
            fault_add(f, k->leaves, "it %s", k->says);
    }
    return is_grade;
}

/* Returns when the test last passed. */
static int64_t result_read(struct readiness *r, const struct node_configs *all, enum node_test test,
                           struct fault *fault)
{
    if (SELF_TESTS >> test & 1)
        return self_test_result(r->self_test, all, test, fault);
    if (test == TEST_CAPACITY) {
        capacity_test(r, all, fault);
    } else if (test == TEST_LISTENERS) {
        listener_match_test(all, listeners_proxy_watch(r->host.listeners), fault);
    } else if (!condition_fault_add(fault, &r->has, test)) {
        const int64_t passed_ms = dependency_result(&r->dependencies, test, fault);
        return FILTER_TESTS >> test & 1 && !has_usual_filters(all, test) ? 0 : passed_ms;
    }
    return clock_steady_ms();
}

static void fault_follow(struct test_state *s, const struct fault *seen, int64_t confirm_ms, int64_t now)
{
    if (has_been_true(&s->failing_ms, seen->duties, now, s->fault.duties ? 0 : confirm_ms)) {
        s->fault = *seen;
        s->failed_ms = now;
    } else if (now - s->failed_ms >= RETURN_MS) {
        s->fault.duties = 0;
    }
}

static void test_request(struct readiness *r, enum node_test test, int64_t now)
{
    if (now < r->tests[test].request_ms)
        return;
    r->tests[test].request_ms = now + REQUEST_MS;
    if (SELF_TESTS >> test & 1)
        self_test_repeat(r->self_test, test);
    else
        dependency_test(&r->dependencies, test);
}

/* A result from before another node's failure proves nothing: the cause may be one that all nodes share. */
static void test_run(struct readiness *r, const struct node_configs *all, enum node_test test, bool is_doubted,
                     struct offer *own)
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
    const bool needs_confirmation = FILTER_TESTS >> test & 1 && !r->backoff.holds[test].active;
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
static uint32_t failing_tests(struct readiness *r, const struct offer *own, unsigned peers_serve)
{
    struct fault seen = {0};
    uint32_t failing = 0;
    if ((own->duties & DUTIES_CLIENTS) == 1U << DUTY_READ && (peers_serve & DUTIES_WRITE))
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

/* Completes this node's offer, reports it, and follows the decision for the duties that it is configured for. */
static void decide(struct readiness *r, struct offer *own, uint32_t failing, uint32_t peers_fail)
{
    const unsigned offered = duties_configured(r->host.config);
    struct replication *replication = r->host.services->replication;
    struct replication_health h;
    const uint32_t relapsed = test_backoff_apply(&r->backoff, failing, peers_fail, clock_steady_ms(), own);
    r->all.nodes[0].offer = *own;
    replication_part_set(replication, PART_CONFIG, bytes_slice(r->members[0].part.bytes));
    replication_offer_set(replication, own, r->all.is_balanced);
    replication_health(replication, &h);
    const struct serving_decision decision = serving_decide(&h.serving, 0);
    test_backoff_note(&r->backoff, failing, &decision);
    for (unsigned d = 0; d < DUTIES; d++)
        duty_follow(r, d, offered >> d & 1 ? decision.reasons[d] : 0, relapsed, h.cause);
}

/* The other tests have problem codes of their own, or mean something only in comparison. */
static void problems_add(struct readiness *r, struct conditions *out)
{
    const char *const duties[DUTIES] = {r->why_not[DUTY_WRITE][0] ? "all clients" : "logins", "new mail",
                                        "outbound mail"};
    static const enum node_test unreported[] = {TEST_LISTENERS, TEST_SESSION, TEST_INODES};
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
    if (has_been_true(&r->differs_ms, buf_len(&r->differences) > 0, clock_steady_ms(), DRIFT_CHANGE_MS))
        condition_add(out, CONDITION_CONFIG_DIFFERS,
                      "its maild.conf differs in keys that must be equal on all nodes: %.*s",
                      (int)buf_len(&r->differences), (const char *)buf_slice(&r->differences).p);
}

void readiness_tick(struct readiness *r, unsigned serves, const struct condition_set *has, struct conditions *problems)
{
    const struct config *c = r->host.config;
    struct node_configs *all = &r->all;
    struct balancer_list checkers;
    proxy_watch_balancers(listeners_proxy_watch(r->host.listeners), &checkers);
    struct offer own = {.duties = serves & duties_configured(c),
                        .balancers = balancers_hash(&checkers),
                        .account = ldap_service_failing_account(r->host.services->ldap),
                        .holds_address = shared_address_is_held(c)};
    r->has = *has;
    if (config_file_poll(&r->file))
        config_publish(r);
    notices_add(r, problems);
    r->offering_n = members_read(r);
    if (all->n == 0)
        return;
    if (r->has_changed)
        configs_compare(r, all);
    all->is_balanced = drift_is_balanced(all, &checkers);

    uint32_t doubted = 0, peers_serve = 0;
    for (unsigned i = 1; i < all->n; i++) {
        const struct offer *peer = &all->nodes[i].offer;
        doubted |= peer->failed[DUTY_READ] | peer->failed[DUTY_WRITE] | peer->failed[DUTY_OUTBOUND];
        peers_serve |= peer->duties;
        r->dependencies.account = peer->account ? peer->account : r->dependencies.account;
    }
    self_test_tick(r->self_test, all, all->n > 1 && !listeners_are_full(r->host.listeners) ? own.duties : 0);
    for (unsigned test = TEST_PARSER; GRADE_TESTS >> test; test++)
        test_run(r, all, (enum node_test)test, doubted >> test & 1, &own);
    decide(r, &own, failing_tests(r, &own, peers_serve), doubted);
    problems_add(r, problems);
}

bool readiness_has_compared(struct readiness *r, unsigned voters_reachable)
{
    if (!r->wait_until_ms)
        r->wait_until_ms = clock_steady_ms() + COMPARE_MS;
    return r->offering_n + 1 >= voters_reachable || clock_steady_ms() >= r->wait_until_ms;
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
    r->self_test = self_test_new(host->services, host->config, host->tls, &host->loop->uv);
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
    for (struct member_config *m = (*r)->members; m <= (*r)->members + REPLICATION_MEMBERS_MAX; m++) {
        bytes_unref(&m->part.bytes);
        json_decref(m->json);
        config_free(&m->config);
    }
    config_file_close(&(*r)->file);
    buf_close(&(*r)->differences);
    json_decref((*r)->limits);
    conditions_close(&(*r)->notices);
    mem_free(PTR_TAKE(*r));
}
