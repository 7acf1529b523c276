#include "node/operations/monitor/uptime_burn.h"

#include "base/clock.h"
#include "node/operations/monitor/probe_plan.h"
#include "node/operations/monitor/uptime_store.h"
#include "replication/condition.h"

enum { ASK_MS = 2000, VERDICT_SLACK_MS = 30000 };
enum {
    RATE_TENTHS = 144,
    LOST_S_MIN = 30, /* for targets near 100 % */
    OUTAGES_MIN = 4, /* in the short window; the rest too */
    USERS_MIN = 5,
    FAILURES_MIN = 20,
    FAILING_INTERVALS_MIN = 6, /* more than a failover takes */
    /* While one of these is down on all nodes, probe-failing is grave already. */
    ESSENTIAL = 1 << PROBE_SUBMISSION | 1 << PROBE_IMAP | 1 << PROBE_SMTP,
};

/* With a low target, the loss of half is fast enough. */
static bool is_fast(int64_t lost, int64_t all, int64_t target)
{
    return 2 * lost > all || 10 * lost * UPTIME_WHOLE >= RATE_TENTHS * all * (UPTIME_WHOLE - target);
}

/* ---- the probe ---- */

struct losses {
    int64_t start_s, short_start_s, end_s;
    int64_t lost_s;
    unsigned outages, recent, down; /* the last two have a bit for each protocol */
};

static void run_count(struct losses *l, int64_t start_s, int64_t end_s, unsigned down)
{
    start_s = start_s > l->start_s ? start_s : l->start_s;
    end_s = end_s < l->end_s ? end_s : l->end_s;
    if (start_s >= end_s)
        return;
    l->lost_s += down ? end_s - start_s : 0;
    l->outages += down && !l->down && start_s >= l->short_start_s;
    l->recent |= end_s > l->short_start_s ? down : 0;
    l->down = down;
}

bool burn_by_probe(struct slice series, int64_t end_s, int64_t interval_s, int64_t target, struct err_detail *why_r)
{
    struct losses l = {
        .start_s = end_s - UPTIME_HOUR_S, .short_start_s = end_s - BURN_SHORT_INTERVALS * interval_s, .end_s = end_s};
    struct uptime_record *r = mem_alloc(sizeof *r);
    struct slice bytes;
    for (uint32_t hour; uptime_series_next(&series, &hour, &bytes);) {
        int64_t hour_s = (int64_t)hour * UPTIME_HOUR_S;
        uptime_record_read(bytes, r);
        for (unsigned i = 0; i < r->run_n; i++)
            run_count(&l, hour_s + (i ? r->runs[i - 1].end : 0), hour_s + r->runs[i].end,
                      uptime_protocols_in(r->runs[i].states, UPTIME_DOWN_CUT_OFF, UPTIME_DOWN));
    }
    mem_free(r);
    bool continues = (l.down && !(l.down & ESSENTIAL)) || l.outages >= OUTAGES_MIN;
    if (!continues || l.lost_s < LOST_S_MIN || !is_fast(l.lost_s, UPTIME_HOUR_S, target))
        return false;
    err_set(why_r, 0, "the error budget burns fast: %lld s were lost in the last hour, lately for %s%s",
            (long long)l.lost_s, probe_protocol_name((unsigned)__builtin_ctz(l.recent)),
            l.recent & (l.recent - 1) ? " and more" : "");
    return true;
}

/* ---- requests ---- */

void burn_window_add(struct burn_window *w, uint32_t served, const struct request_failures *failures)
{
    _Static_assert(BURN_LONG_INTERVALS % BURN_SHORT_INTERVALS == 0, "one index serves both rings");
    w->counts[w->next].served = served;
    w->counts[w->next].failed = failures->n;
    w->failures[w->next % BURN_SHORT_INTERVALS] = *failures;
    w->next = (w->next + 1) % BURN_LONG_INTERVALS;
}

static struct request_totals window_sum(const struct burn_window *w, unsigned intervals)
{
    struct request_totals sum = {0};
    for (unsigned age = 1; age <= intervals; age++) {
        unsigned i = (w->next + BURN_LONG_INTERVALS - age) % BURN_LONG_INTERVALS;
        sum.served += w->counts[i].served;
        sum.failed += w->counts[i].failed;
    }
    return sum;
}

/* Of the short window, without the user who had the most. 0 unless the others failed in enough intervals. */
static uint64_t shared_failures(const struct burn_window *w)
{
    struct request_failures all = {0};
    struct request_user top = {0};
    for (const struct request_failures *f = w->failures; f < w->failures + BURN_SHORT_INTERVALS; f++)
        for (const struct request_user *u = f->users; u < f->users + REQUEST_USERS_MAX && u->account; u++)
            request_failures_add(&all, u->account, u->n);
    for (const struct request_user *u = all.users; u < all.users + REQUEST_USERS_MAX; u++)
        top = u->n > top.n ? *u : top;
    uint64_t failures = 0;
    unsigned intervals = 0;
    for (const struct request_failures *f = w->failures; f < w->failures + BURN_SHORT_INTERVALS; f++) {
        uint32_t n = f->n;
        for (const struct request_user *u = f->users; u < f->users + REQUEST_USERS_MAX; u++)
            n -= u->account == top.account ? u->n : 0;
        failures += n;
        intervals += n > 0;
    }
    return all.users[USERS_MIN - 1].account && intervals >= FAILING_INTERVALS_MIN ? failures : 0;
}

bool burn_by_requests(const struct burn_window *w, const char *protocol, int64_t target, struct err_detail *why_r)
{
    struct request_totals recent = window_sum(w, BURN_SHORT_INTERVALS), all = window_sum(w, BURN_LONG_INTERVALS);
    uint64_t shared = recent.failed >= FAILURES_MIN ? shared_failures(w) : 0;
    uint64_t long_failed = all.failed - (recent.failed - shared);
    if (shared < FAILURES_MIN || !is_fast((int64_t)shared, (int64_t)(shared + recent.served), target) ||
        !is_fast((int64_t)long_failed, (int64_t)(long_failed + all.served), target))
        return false;
    uint64_t attempted = recent.served + recent.failed;
    err_set(why_r, 0, "the error budget burns fast: %llu of the last %llu %s requests of users failed",
            (unsigned long long)recent.failed, (unsigned long long)attempted, protocol);
    return true;
}

/* ---- the alarm ---- */

static void answered(struct task *t)
{
    struct uptime_alarm *a = container_of(t, struct uptime_alarm, question.task);
    AUTO_BUF series = {};
    struct store_view *v;
    a->is_asking = false;
    if (!a->is_stopped && store_view_open(a->services->store, &v) == 0) {
        uptime_store_read_span(v, a->end_s - UPTIME_HOUR_S, a->end_s, &series);
        store_view_close(&v);
        for (unsigned i = 0; i < a->question.answer_n; i++)
            uptime_series_merge(&series, buf_slice(&a->question.answers[i].bytes));
        bool burns = burn_by_probe(buf_slice(&series), a->end_s, a->interval_ms / 1000, a->target, &a->by_probe);
        a->burning_until_ms = burns ? clock_steady_ms() + a->interval_ms + VERDICT_SLACK_MS : 0;
    }
    question_close(&a->question);
}

void uptime_alarm_sample(struct uptime_alarm *a, const struct probe_sample *sample)
{
    if (probe_sample_has(sample, PROBE_DOWN))
        a->watched = BURN_SHORT_INTERVALS;
    else if (a->watched > 0)
        a->watched--;
    if (a->watched == 0 || sample->cut_off || !a->is_probing) {
        a->burning_until_ms = 0;
    } else if (!a->is_asking) {
        a->is_asking = true;
        a->end_s = sample->time_ms / 1000;
        a->question = (struct question){
            .task.run = answered, .home = questions_home(a->questions), .kind = QUESTION_UPTIME, .wait_ms = ASK_MS};
        questions_ask(a->questions, &a->question);
    }
}

/* The lack of a quorum is reported anyway, so the failures that it causes are left out. */
static void requests_judge(struct uptime_alarm *a, bool has_quorum)
{
    a->by_requests.text[0] = 0;
    for (unsigned p = 0; p < REQUEST_PROTOCOLS; p++) {
        uint64_t served = request_totals_get(p).served;
        struct request_failures failures = request_failures_take(p);
        burn_window_add(&a->windows[p], (uint32_t)(served - a->served[p]),
                        has_quorum ? &failures : &(struct request_failures){0});
        a->served[p] = served;
        if (!a->by_requests.text[0])
            (void)burn_by_requests(&a->windows[p], request_protocol_name(p), a->target, &a->by_requests);
    }
}

void uptime_alarm_tick(struct uptime_alarm *a, const struct replication_now *now, struct conditions *problems)
{
    const int64_t steady_ms = clock_steady_ms();
    struct store_view *v;
    if (store_view_open(a->services->store, &v) == 0) {
        a->is_probing = setting_equals(v, SETTING_PROBE, "yes");
        a->interval_ms = probe_interval_ms(v);
        a->target = uptime_target_get(v);
        store_view_close(&v);
    }
    if (steady_ms >= a->next_ms) {
        a->next_ms = steady_ms + a->interval_ms;
        requests_judge(a, now->writable);
    }
    if (a->is_probing && now->writable)
        condition_add(problems, CONDITION_ERROR_BUDGET_BURNING, "%s",
                      steady_ms < a->burning_until_ms ? a->by_probe.text : a->by_requests.text);
}
