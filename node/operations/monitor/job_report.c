#include "node/operations/monitor/job_report.h"

#include "base/clock.h"
#include "base/json.h"
#include "protocol/admin/text.h"
#include "replication/condition.h"

#include <stdio.h>

enum {
    /* A job keeps failing after so many failures in a row, over so much time, until it succeeds or has nothing to try any more. */
    FAILING_RUNS = 3,
    FAILING_MS = 60 * 1000,
    FORGOTTEN_MS = 5 * 60 * 1000,
    RESULT_MAX = 300,
};

static bool is_overdue(const struct background_status *st, int64_t now_ms)
{
    const int64_t patience_s = st->row->patience_s ? st->row->patience_s : BACKGROUND_PATIENCE_S;
    return st->is_running && now_ms - st->progress_ms > patience_s * 1000;
}

static bool keeps_failing(const struct background_status *st, int64_t now_ms)
{
    return st->streak >= FAILING_RUNS && now_ms - st->streak_ms >= FAILING_MS && now_ms - st->failed_ms < FORGOTTEN_MS;
}

/* ---- problems ---- */

void job_report_problems(struct background *b, int64_t now_ms, struct conditions *out)
{
    struct background_status st;
    background_conditions(b, out);
    for (size_t i = 0; background_status_get(b, i, &st); i++) {
        if (is_overdue(&st, now_ms))
            condition_add(out, CONDITION_JOB_OVERDUE, "its background job %s makes no progress", st.row->name);
        if (!st.row->reports_itself && keeps_failing(&st, now_ms))
            condition_add(out, CONDITION_JOB_FAILING, "its background job %s keeps failing", st.row->name);
    }
}

/* ---- the list ---- */

static const char *state_of(const struct background_status *st, int64_t now_ms)
{
    if (st->row->is_off)
        return "off";
    if (is_overdue(st, now_ms))
        return "overdue";
    if (keeps_failing(st, now_ms))
        return "failing";
    if (st->waits_for)
        return "waiting";
    return st->is_running ? "running" : "idle";
}

static json_t *text_or_null(const char *text)
{
    return text && text[0] ? admin_text(slice_first(slice_str(text), RESULT_MAX)) : json_null();
}

static const char *result_of(const struct background_status *st)
{
    if (st->report[0])
        return st->report;
    if (st->condition.text[0])
        return st->condition.text;
    if (st->error)
        return st->why.text;
    if (st->work_error.text[0])
        return st->work_error.text;
    return st->ended_ms ? "ok" : NULL;
}

static json_t *row_of(const struct background_status *st, int64_t now_ms)
{
    const int64_t ended_ms = clock_wall_ms() - (now_ms - st->ended_ms);
    return json_pack(
        "{s:s, s:s, s:o, s:I, s:o, s:o, s:b, s:o, s:I, s:I}", "name", st->row->name, "state", state_of(st, now_ms),
        "waits_for", text_or_null(st->row->is_off ? NULL : st->waits_for), "every_ms", (json_int_t)st->row->every_ms,
        "last_run_ms", st->ended_ms ? json_integer(ended_ms) : json_null(), "took_ms",
        st->ended_ms ? json_integer(st->took_us / 1000) : json_null(), "ok",
        !st->error && !st->condition.text[0] && !st->work_error.text[0], "result", text_or_null(result_of(st)), "runs",
        (json_int_t)st->totals->runs, "failures", (json_int_t)st->totals->failures);
}

json_t *job_report_rows(struct background *b, int64_t now_ms)
{
    json_t *rows = json_array();
    struct background_status st;
    for (size_t i = 0; background_status_get(b, i, &st); i++)
        json_array_append_new(rows, row_of(&st, now_ms));
    return rows;
}

void job_report_answer(void *background, struct asked *a)
{
    json_auto_t *rows = job_report_rows(background, clock_steady_ms());
    AUTO_BUF text = {};
    json_append(&text, rows, JSON_COMPACT);
    asked_answer(&a, buf_slice(&text));
}

/* ---- metrics ---- */

static double seconds_read(void *microseconds)
{
    return metrics_read_atomic_u64(microseconds) / 1e6;
}

void job_report_metrics(struct background *b, struct metrics *m)
{
    struct background_status st;
    for (size_t i = 0; background_status_get(b, i, &st); i++) {
        char label[64];
        (void)snprintf(label, sizeof label, "name=\"%s\"", st.row->name);
        metrics_counter_read(m, "merlion_job_runs_total", "Runs of a background job", label, metrics_read_atomic_u64,
                             &st.totals->runs);
        metrics_counter_read(m, "merlion_job_failures_total", "Runs of a background job that failed", label,
                             metrics_read_atomic_u64, &st.totals->failures);
        metrics_counter_read(m, "merlion_job_seconds_total", "Time that the runs of a background job have taken", label,
                             seconds_read, &st.totals->us);
    }
}
