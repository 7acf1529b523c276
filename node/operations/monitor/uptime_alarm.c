#include "node/operations/monitor/uptime_alarm.h"

#include "base/clock.h"
#include "node/operations/monitor/probe_plan.h"
#include "node/operations/monitor/uptime_burn.h"
#include "node/operations/monitor/uptime_record.h"
#include "node/operations/monitor/uptime_sample.h"
#include "node/operations/monitor/uptime_store.h"
#include "replication/condition.h"

enum { ASK_MS = 2000, VERDICT_SLACK_MS = 30000 };

struct uptime_alarm {
    struct services *services;
    struct questions *questions;
    bool is_stopped, is_probing;
    int64_t target, interval_ms;

    struct question question;
    bool is_asking;
    unsigned watched;         /* further samples after which to ask */
    int64_t end_s;            /* other nodes may still be measuring the time after this */
    int64_t burning_until_ms; /* steady clock: a node that stops probing drops its verdict */
    struct err_detail by_probe;

    int64_t next_ms; /* steady clock */
    uint64_t served[REQUEST_PROTOCOLS];
    struct burn_window windows[REQUEST_PROTOCOLS];
    struct err_detail by_requests; /* empty: they do not burn it */
};

static void answered(struct task *t)
{
    struct uptime_alarm *a = container_of(t, struct uptime_alarm, question.task);
    struct buf series = {0};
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
    buf_close(&series);
    question_close(&a->question);
}

void uptime_alarm_sample(struct uptime_alarm *a, const struct probe_sample *sample)
{
    if (uptime_sample_has(sample, PROBE_DOWN))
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

static void settings_read(struct uptime_alarm *a)
{
    struct store_view *v;
    if (store_view_open(a->services->store, &v))
        return;
    uint64_t interval_s = setting_number(v, SETTING_PROBE_INTERVAL_S, PROBE_INTERVAL_S_MAX);
    a->is_probing = setting_equals(v, SETTING_PROBE, "yes");
    a->interval_ms = (int64_t)(interval_s ? interval_s : 1) * 1000;
    a->target = uptime_target_get(v);
    store_view_close(&v);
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
    int64_t steady_ms = clock_steady_ms();
    settings_read(a);
    if (steady_ms >= a->next_ms) {
        a->next_ms = steady_ms + a->interval_ms;
        requests_judge(a, now->writable);
    }
    if (a->is_probing && now->writable)
        condition_add(problems, CONDITION_ERROR_BUDGET_BURNING, "%s",
                      steady_ms < a->burning_until_ms ? a->by_probe.text : a->by_requests.text);
}

struct uptime_alarm *uptime_alarm_new(struct services *s, struct questions *questions)
{
    struct uptime_alarm *a = mem_zalloc(sizeof *a);
    a->services = s;
    a->questions = questions;
    return a;
}

void uptime_alarm_stop(struct uptime_alarm *a)
{
    a->is_stopped = true;
}

void uptime_alarm_free(struct uptime_alarm **a)
{
    question_close(&(*a)->question);
    mem_free(*a);
    *a = NULL;
}
