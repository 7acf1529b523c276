/* Schedules the probe's rounds, and turns their results into samples, problems, metrics and heartbeats. */
#include "node/operations/monitor/probe.h"

#include "base/clock.h"
#include "base/log.h"
#include "io/loop.h"
#include "io/pem.h"
#include "node/core/config/config.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/monitor/probe_check.h"
#include "node/operations/monitor/probe_heartbeat.h"
#include "node/core/runtime/metrics.h"
#include "node/frontend/tls/tls.h"
#include "replication/condition.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    TIMEOUT_EXTRA_MS = 2000, /* a check may take this much longer than the interval, */
    TIMEOUT_MAX_MS = 10000,  /* up to this */
    ROUNDS_MAX = 16,         /* in progress; requests get half of them */
    FAILURES_MIN = 2,        /* in a row, for a problem */
    HEARTBEAT_INTERVALS = 6,
};

struct round {
    struct list link;
    struct probe_client client;
    struct probe_check *checks[PROBE_PROTOCOLS]; /* in progress */
    struct probe_report report;
    unsigned paths; /* a bit for each enum probe_path of its checks */
    bool scheduled; /* otherwise it was requested, and is no sample */
    bool excused;   /* a failure is explained by the node's own state, which is reported anyway */
};

struct probe {
    struct services *services;
    const struct config *config;
    struct tls *tls;
    struct task_queue *home;
    SSL_CTX *trust; /* loaded at its first use */
    struct heartbeat heartbeat;
    struct probe_passes passes;
    bool is_off[PROBE_PROTOCOLS]; /* as in the last outcome from this cluster */
    probe_observer *observer;
    void *observer_arg;

    struct probe_plan plan;
    struct list rounds; /* in progress, oldest first */
    uint64_t started, ended;
    bool requested;
    int64_t scheduled_ms; /* the last interval that has a round */
    struct probe_report last;
    struct probe_sample counted; /* its sample, without the failures of checks that have never passed */
    bool is_good;                /* that has no failure, and the node has no other sign of an outage */
    bool is_witness;             /* that round came from another machine than the server's */
    bool is_hearsay;             /* it stayed on this machine while another node is a witness, or ways_are_cut_off */
    unsigned failures;           /* rounds in a row */
};

/* ---- results ---- */

/* PROBE_PROTOCOLS if there is none. */
static enum probe_protocol first_failure(const struct probe_sample *s)
{
    unsigned i = 0;
    while (i < PROBE_PROTOCOLS && !s->results[i].reason[0])
        i++;
    return i;
}

/* An obstacle is no failure of a check, and stays. */
static bool has_never_passed(const struct probe_report *r, enum probe_protocol i)
{
    return r->sample.results[i].state == PROBE_DOWN && !r->details[i].has_passed;
}

static struct probe_sample sample_counted(const struct probe_report *r)
{
    struct probe_sample s = r->sample;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        if (has_never_passed(r, i))
            s.results[i] = (struct probe_result){.state = PROBE_NOT_MEASURED};
    return s;
}

bool probe_report_is_good(const struct probe_report *report)
{
    return probe_sample_has(&report->sample, PROBE_UP) && first_failure(&report->sample) == PROBE_PROTOCOLS;
}

/* Names all failed protocols, and the first one's reason. */
static void failure_describe(const struct probe_sample *s, struct err_detail *e)
{
    AUTO_BUF names = {};
    enum probe_protocol first = first_failure(s);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        if (s->results[i].state == PROBE_DOWN)
            buf_printf(&names, "%s%s", buf_len(&names) ? ", " : " for ", probe_protocol_name(i));
    buf_append_byte(&names, 0);
    if (first == PROBE_PROTOCOLS)
        err_set(e, 0, "the probe has no result yet");
    else
        err_set(e, 0, "the probe fails%s: %s", (const char *)buf_slice(&names).p, s->results[first].reason);
}

static void failures_count(struct probe *p, const struct round *r)
{
    struct err_detail e;
    bool good = first_failure(&p->counted) == PROBE_PROTOCOLS;
    if (good && p->failures >= FAILURES_MIN)
        log_event(LOG_INFO, "probe succeeds again");
    p->failures = good || r->excused ? 0 : p->failures + 1;
    if (p->failures == FAILURES_MIN) {
        failure_describe(&p->counted, &e);
        log_event(LOG_WARN, "probe failed", LOG_S("why", e.text));
    }
}

static void problems_add(struct probe *p, struct conditions *problems)
{
    struct err_detail e;
    if (p->failures >= FAILURES_MIN) {
        failure_describe(&p->counted, &e);
        condition_add(problems, CONDITION_PROBE_FAILING, "%s", e.text);
    }
    if (p->heartbeat.failures >= FAILURES_MIN && heartbeat_refresh(&p->heartbeat))
        condition_add(problems, CONDITION_HEARTBEAT_FAILING, "cannot call the heartbeat URL: %s",
                      p->heartbeat.why.text);
}

static void success_write(void *arg, const char *name, struct buf *out)
{
    const struct probe *p = arg;
    for (unsigned i = 0; p->plan.enabled && i < PROBE_PROTOCOLS; i++) {
        const struct probe_result *r = &p->counted.results[i];
        if (r->state == PROBE_UP || r->reason[0])
            metrics_sample_write(out, name, "protocol", probe_protocol_name(i), r->state == PROBE_UP);
    }
}

static void duration_write(void *arg, const char *name, struct buf *out)
{
    const struct probe *p = arg;
    for (unsigned i = 0; p->plan.enabled && i < PROBE_PROTOCOLS; i++)
        if (p->last.sample.results[i].state != PROBE_NOT_MEASURED)
            metrics_sample_write(out, name, "protocol", probe_protocol_name(i), (double)p->last.details[i].ms / 1000);
}

/* ---- rounds ---- */

SSL_CTX *probe_trust_load(const struct config *c)
{
    SSL_CTX *trust;
    if (fetch_trust(&trust, NULL) == ERR_NOMEM)
        mem_lacking(0);
    if (c->queue_ca_file)
        (void)pem_trust_load(trust, c->queue_ca_file, NULL);
    return trust;
}

static SSL_CTX *trust_get(struct probe *p)
{
    if (!p->trust)
        p->trust = probe_trust_load(p->config);
    return p->trust;
}

static void generated_find(void *only_generated, const struct tls_shown *s)
{
    *(bool *)only_generated &= s->generated;
}

bool probe_is_self_signed(struct tls *tls)
{
    bool only_generated = true;
    tls_each(tls, generated_find, &only_generated);
    return only_generated;
}

static void client_prepare(struct probe *p, struct probe_client *c)
{
    uint64_t random;
    random_bytes(&random, sizeof random);
    (void)snprintf(c->subject, sizeof c->subject, "%016" PRIx64, random);
    c->plan = p->plan;
    c->password = probe_token_make(p->services, PROBE_TOKEN_PASSWORD);
    c->mark = probe_token_make(p->services, PROBE_TOKEN_MARK);
    c->sender = probe_token_make(p->services, PROBE_TOKEN_SENDER);
    c->timeout_ms = p->plan.interval_ms + TIMEOUT_EXTRA_MS;
    if (c->timeout_ms > TIMEOUT_MAX_MS)
        c->timeout_ms = TIMEOUT_MAX_MS;
    c->trust = trust_get(p);
    c->needs_each_family = !p->plan.is_local;
    /* While the node itself has nothing better, which is a problem of its own. */
    c->accepts_self_signed = probe_is_self_signed(p->tls);
}

static void check_start(struct round *r, enum probe_protocol i)
{
    const struct probe_plan *plan = &r->client.plan;
    if (plan->targets[i].port == 0)
        return;
    (void)snprintf(r->report.details[i].server, sizeof r->report.details[i].server, "%.255s:%u%s%.255s", plan->name,
                   plan->targets[i].port, plan->public_address ? "" : " via ",
                   plan->public_address ? "" : plan->targets[i].hosts);
    r->checks[i] = probe_check_start(&r->client, i,
                                     r->report.sample.results[PROBE_SUBMISSION].state == PROBE_UP &&
                                         !r->report.details[PROBE_SUBMISSION].is_paired);
}

static void round_start(struct probe *p, int64_t time_ms, bool scheduled)
{
    struct store_view *v;
    if (store_view_open(p->services->store, &v))
        return;
    struct round *r = mem_zalloc(sizeof *r);
    list_append(&p->rounds, &r->link);
    p->started++;
    p->requested = false;
    r->scheduled = scheduled;
    r->report.sample = (struct probe_sample){
        .time_ms = time_ms, .interval_ms = p->plan.interval_ms, .public_address = p->plan.public_address};
    if (p->plan.enabled)
        r->client.history = probe_passes_read(&p->passes, v, &p->plan);
    probe_plan_clusters_read(p->services, v, &p->plan);
    store_view_close(&v);
    if (!p->plan.obstacle)
        client_prepare(p, &r->client);
    r->report.accepts_self_signed = r->client.accepts_self_signed;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        if (p->plan.obstacle && i < PROBE_FIRST_PROTOCOLS)
            (void)snprintf(r->report.sample.results[i].reason, PROBE_REASON_MAX, "%s", p->plan.obstacle);
        else if (i != PROBE_IMAP || !r->checks[PROBE_SUBMISSION])
            check_start(r, i);
}

static void check_end(struct probe *p, struct round *r, enum probe_protocol i)
{
    struct probe_outcome o = probe_check_end(&r->checks[i]);
    if (o.is_off || o.peer == PROBE_PEER_OWN)
        p->is_off[i] = o.is_off;
    if (p->is_off[i]) /* also while the server cannot be reached to say so */
        o.result = (struct probe_result){.state = PROBE_NOT_MEASURED};
    r->report.sample.results[i] = o.result;
    r->report.details[i].ms = o.ms;
    r->paths |= 1U << o.path;
    r->report.details[i].is_paired = o.peer == PROBE_PEER_PAIRED;
    if (p->is_off[i])
        r->report.details[i].server[0] = 0;
    if (o.result.state == PROBE_UP)
        probe_passes_add(&p->passes, &r->client.plan, i, o.peer == PROBE_PEER_OWN);
}

/* True: all its checks have ended. */
static bool round_advance(struct probe *p, struct round *r)
{
    bool ended = true;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        if (r->checks[i] && probe_check_poll(r->checks[i])) {
            check_end(p, r, i);
            if (i == PROBE_SUBMISSION)
                check_start(r, PROBE_IMAP);
        }
        ended = ended && !r->checks[i];
    }
    return ended;
}

static void round_free(struct round *r)
{
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        if (r->checks[i])
            probe_check_end(&r->checks[i]);
    list_remove(&r->link);
    mem_wipe(&r->client.password, sizeof r->client.password);
    mem_free(r);
}

static void heartbeat_follow(struct probe *p, const struct probe_sample *s)
{
    struct heartbeat *h = &p->heartbeat;
    const int64_t now = clock_steady_ms(), next_ms = now + HEARTBEAT_INTERVALS * s->interval_ms - s->interval_ms / 2;
    if (!p->plan.enabled || !heartbeat_refresh(h))
        return;
    if (p->is_good && !p->is_hearsay && now >= h->due_ms) {
        h->due_ms = h->test_ms = next_ms;
        heartbeat_call(h, trust_get(p), false, NULL, NULL);
    } else if (now >= h->test_ms) {
        h->test_ms = next_ms;
        heartbeat_call(h, trust_get(p), true, NULL, NULL);
    }
}

/* Nodes serve pages without a quorum, and a paired cluster answers, but nobody can log in. Another protocol's login shows a quorum
 * that this node cannot see. */
static void quorum_require(struct probe_report *r)
{
    struct probe_result *results = r->sample.results;
    bool has_quorum = !r->sample.cut_off;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        has_quorum = has_quorum || (i != PROBE_HTTPS && !r->details[i].is_paired && results[i].state == PROBE_UP);
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        if (has_quorum || results[i].state != PROBE_UP)
            continue;
        results[i].state = PROBE_DOWN;
        (void)snprintf(results[i].reason, PROBE_REASON_MAX, "%s, but logins need a quorum",
                       r->details[i].is_paired ? "a paired cluster answers" : "pages load");
    }
}

/* Traffic to this machine's own address meets neither its firewall nor the network, so a success proves nothing. */
static struct probe_sample sample_witnessed(const struct probe *p)
{
    struct probe_sample s = p->counted;
    for (unsigned i = 0; p->is_hearsay && i < PROBE_PROTOCOLS; i++)
        if (s.results[i].state == PROBE_UP)
            s.results[i].state = PROBE_NOT_MEASURED;
    return s;
}

static void round_end(struct probe *p, struct round *r)
{
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++)
        r->report.details[i].has_passed =
            r->client.history.has_passed[i] || r->report.sample.results[i].state == PROBE_UP;
    if (!r->report.sample.cut_off)
        probe_passes_replicate(&p->passes, p->services, p->home);
    quorum_require(&r->report);
    p->ended++;
    p->last = r->report;
    p->counted = sample_counted(&r->report);
    p->is_good =
        first_failure(&p->counted) == PROBE_PROTOCOLS && (probe_sample_has(&p->counted, PROBE_UP) || !r->excused);
    failures_count(p, r);
    const bool is_local = r->paths >> PROBE_PATH_LOCAL & 1;
    p->is_witness = !is_local && r->paths >> PROBE_PATH_REMOTE & 1 && !r->report.sample.cut_off;
    p->is_hearsay = (is_local && ways_has_witness(p->services->ways)) || ways_are_cut_off(p->services->ways);
    const struct probe_sample witnessed = sample_witnessed(p);
    heartbeat_follow(p, &p->counted);
    if (r->scheduled && p->observer)
        p->observer(p->observer_arg, &witnessed);
    round_free(r);
}

/* A small correction of the cluster's time must not repeat an interval. */
static void rounds_schedule(struct probe *p)
{
    int64_t now = replication_clock_ms(p->services->replication), start = now - now % p->plan.interval_ms;
    bool due = start > p->scheduled_ms || start < p->scheduled_ms - p->plan.interval_ms;
    if (p->plan.enabled && due && p->started - p->ended < ROUNDS_MAX) {
        p->scheduled_ms = start;
        round_start(p, start, true);
    } else if (p->requested && p->started - p->ended < ROUNDS_MAX / 2) {
        round_start(p, now, false);
    }
}

void probe_tick(struct probe *p, const struct replication_now *now, bool serving, struct conditions *problems)
{
    struct store_view *v;
    if (store_view_open(p->services->store, &v) == 0) {
        probe_plan_read(p->services, p->config, v, &p->plan);
        store_view_close(&v);
        rounds_schedule(p);
    }
    LIST_EACH(it, next, &p->rounds) {
        struct round *r = container_of(it, struct round, link);
        r->report.sample.cut_off |= !now->writable;
        r->excused |= !now->writable || !serving || !p->plan.enabled;
        if (round_advance(p, r) && it == p->rounds.next)
            round_end(p, r);
    }
    if (p->plan.enabled)
        problems_add(p, problems);
    else
        p->failures = 0;
}

/* ---- for other modules ---- */

uint64_t probe_request(struct probe *p)
{
    p->requested = true;
    return p->started + 1;
}

const struct probe_report *probe_report(const struct probe *p, uint64_t round)
{
    return p->ended >= round ? &p->last : NULL;
}

bool probe_works(const struct probe *p)
{
    const struct probe_result *r = p->last.sample.results;
    return p->plan.enabled && r[PROBE_SUBMISSION].state == PROBE_UP && r[PROBE_IMAP].state == PROBE_UP;
}

bool probe_is_witness(const struct probe *p)
{
    return p->plan.enabled && p->is_witness;
}

bool probe_sees_service(const struct probe *p)
{
    static const enum probe_protocol essential[] = {PROBE_SUBMISSION, PROBE_IMAP, PROBE_SMTP};
    for (size_t i = 0; i < sizeof essential / sizeof essential[0]; i++)
        if (p->counted.results[essential[i]].reason[0] && p->last.details[essential[i]].has_passed)
            return false;
    const bool is_hearsay = p->is_hearsay && ways_has_witness(p->services->ways);
    return !is_hearsay && (probe_works(p) || (p->plan.enabled && p->ended > 0 && !p->counted.cut_off));
}

void probe_conditions(const struct probe *p, struct conditions *out)
{
    AUTO_BUF names = {};
    const char *reason = NULL;
    for (unsigned i = 0; p->plan.enabled && i < PROBE_PROTOCOLS; i++) {
        if (!has_never_passed(&p->last, i))
            continue;
        buf_printf(&names, "%s%s", reason ? ", " : "", probe_protocol_name(i));
        reason = reason ? reason : p->last.sample.results[i].reason;
    }
    if (reason)
        condition_add_for(out, CONDITION_PROBE_NEVER_PASSED, "cluster", "the probe has never passed for %.*s (%s)",
                          (int)buf_len(&names), (const char *)buf_slice(&names).p, reason);
}

void probe_observe(struct probe *p, probe_observer *observer, void *arg)
{
    p->observer = observer;
    p->observer_arg = arg;
}

bool probe_heartbeat_id(struct probe *p, char *id, size_t size)
{
    if (!heartbeat_refresh(&p->heartbeat))
        return false;
    (void)snprintf(id, size, "%016" PRIx64, heartbeat_url_hash(&p->heartbeat));
    return true;
}

bool probe_is_exempt(const struct probe *p)
{
    return p->plan.is_exempt;
}

void probe_heartbeat_test(struct probe *p, probe_heartbeat_done *done, void *arg)
{
    struct err_detail e;
    if (p->plan.obstacle) {
        done(arg, p->plan.obstacle);
    } else if (p->is_good) {
        heartbeat_call(&p->heartbeat, trust_get(p), false, done, arg);
    } else {
        failure_describe(&p->counted, &e);
        done(arg, e.text);
    }
}

struct probe *probe_new(struct services *s, const struct config *c, struct tls *tls, struct loop *loop,
                        struct metrics *m)
{
    struct probe *p = mem_alloc(sizeof *p);
    *p = (struct probe){.services = s, .config = c, .tls = tls, .home = &loop->queue};
    list_init(&p->rounds);
    heartbeat_init(&p->heartbeat, s, &loop->uv);
    metrics_gauge_family(
        m, "merlion_probe_success",
        "1 if this node's last probe of the protocol succeeded. Absent while the node does not probe, and until "
        "the check has passed once",
        success_write, p);
    metrics_gauge_family(m, "merlion_probe_duration_seconds", "Duration of this node's last probe of the protocol",
                         duration_write, p);
    return p;
}

void probe_stop(struct probe *p)
{
    p->plan = (struct probe_plan){.obstacle = "the node is stopping"};
    LIST_EACH(it, next, &p->rounds)
        round_free(container_of(it, struct round, link));
    heartbeat_close(&p->heartbeat);
}

void probe_free(struct probe **p)
{
    if (!*p)
        return;
    SSL_CTX_free((*p)->trust);
    mem_free(PTR_TAKE(*p));
}
