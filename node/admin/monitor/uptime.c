/* mailctl uptime. Main loop; the report is computed on the compute pool. */
#include "node/admin/dates.h"
#include "node/admin/steps.h"
#include "node/operations/drill/record.h"
#include "node/operations/monitor/uptime_record.h"
#include "node/operations/monitor/uptime_store.h"
#include "protocol/admin/date.h"
#include "protocol/admin/duration.h"

#include <time.h>

enum { ASK_MS = 3000, ROUND_MAX_S = 35 };

struct report_job {
    struct admin_call *call;
    struct uptime_query query;
    const char *zone;
    struct question pending;
    json_t *result; /* NULL: the store cannot be read */
};

/* ---- arguments ---- */

static bool month_read(const char *text, struct uptime_query *q)
{
    struct tm now = {0};
    gmtime_r(&(time_t){tzif_to_local(&q->zone, q->now_s)}, &now);
    struct tm tm = {.tm_year = now.tm_year, .tm_mon = now.tm_mon, .tm_mday = 1};
    if (text && strcmp(text, "last") == 0)
        tm.tm_mon--;
    else if (text && (strcspn(text, "-") != strlen("2026") || strptime(text, "%Y-%m", &tm) != text + strlen(text)))
        return false;
    q->since_s = tzif_to_utc(&q->zone, timegm(&tm));
    tm.tm_mon++;
    q->until_s = tzif_to_utc(&q->zone, timegm(&tm));
    return true;
}

static bool time_read(const char *text, bool is_last_day, const struct uptime_query *q, int64_t *time_s_r)
{
    struct date d;
    int64_t ms = 1000 * q->now_s;
    if (text && date_read(text, &d))
        ms = date_ms(&d, is_last_day);
    else if (text && past_time_parse(text, ms, &ms))
        return false;
    *time_s_r = ms / 1000;
    return ms >= 0;
}

static int period_read(const struct admin_request *r, struct uptime_query *q, struct err_detail *e)
{
    const char *month = admin_arg_string(r, "month");
    const char *since = admin_arg_string(r, "since");
    const char *until = admin_arg_string(r, "until");
    if (month && (since || until))
        return err_set(e, ERR_INVALID, "give either a month, or --since and --until");
    if (until && !since)
        return err_set(e, ERR_INVALID, "--until requires --since");
    if (!since && !month_read(month, q))
        return err_set(e, ERR_INVALID, "invalid month: expected one such as 2026-11, or last");
    if (since && !(time_read(since, false, q, &q->since_s) && time_read(until, true, q, &q->until_s)))
        return err_set(
            e, ERR_INVALID,
            "invalid time: expected an age such as 4h or 7d, or a date such as 2026-12-22 or \"2026-12-22 15:30\"");
    if (q->since_s > q->now_s)
        return err_set(e, ERR_INVALID, "the period has not begun yet");
    return q->since_s < q->until_s ? 0 : err_set(e, ERR_INVALID, "the period must end after its start");
}

static bool query_read(struct admin_call *c, struct report_job *j)
{
    struct uptime_query *q = &j->query;
    struct err_detail e;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    j->zone = admin_arg_string(&c->request, "time_zone");
    if (!j->zone)
        j->zone = arena_str(admin_arena(c), setting_value(v, SETTING_TIME_ZONE));
    q->now_s = admin_now_ms(c) / 1000;
    q->delay_s = ROUND_MAX_S;
    q->target = uptime_target_get(v);
    int rc = tzif_open(slice_str(j->zone), &q->zone) ? period_read(&c->request, q, &e)
                                                     : err_set(&e, ERR_INVALID, ADMIN_ZONE_UNKNOWN);
    if (rc)
        admin_fail(c, rc, NULL, "%s", e.text);
    return rc == 0;
}

/* ---- the report ---- */

static void notes_add(const struct report_job *j, struct store_view *v)
{
    bool has_incidents = json_array_size(json_object_get(j->result, "incidents")) > 0;
    bool is_history = j->query.until_s < j->query.now_s && json_object_get(j->result, "from");
    if (!is_history && !setting_equals(v, SETTING_PROBE, "yes"))
        admin_note(
            j->result,
            json_string(
                "The probe is off, so nothing is being measured. To turn it on: mailctl settings set probe yes"));
    if (j->call->barrier.status)
        admin_note(j->result,
                   json_string("This node cannot confirm that its records are current. Another node may know more."));
    for (unsigned i = 0; has_incidents && i < j->pending.answer_n; i++) {
        struct store_member m;
        if (!j->pending.answers[i].heard && store_member_get(v, j->pending.answers[i].node, &m) == 0)
            admin_note(j->result, json_sprintf("Node %.*s did not answer, so its latest measurements may be missing.",
                                               (int)m.name.n, m.name.p));
    }
}

/* Each also gets its start as text in the report's time zone. */
static json_t *drills_report(struct store_view *v, const struct uptime_query *q)
{
    json_t *drills = drill_reports(v, 1000 * q->since_s, 1000 * q->until_s, UPTIME_LIST_MAX), *drill;
    for (size_t i = 0; (drill = json_array_get(drills, i)); i++)
        uptime_time_set(q, drill, "start", json_get_int(drill, "started_ms") / 1000);
    return drills;
}

static bool report_work(void *arg, struct store_view *v)
{
    struct report_job *j = arg;
    AUTO_BUF series = {};
    uptime_store_read(v, &j->query, &series);
    for (unsigned i = 0; i < j->pending.answer_n; i++)
        uptime_series_merge(&series, buf_slice(&j->pending.answers[i].bytes));
    j->result = uptime_report(buf_slice(&series), &j->query);
    json_object_set_new(j->result, "failover_drills", drills_report(v, &j->query));
    json_object_set_new(j->result, "time_zone", admin_text(slice_str(j->zone)));
    json_object_set_new(j->result, "server",
                        admin_text(slice_word((struct slice[]){setting_value(v, SETTING_CLIENTS_SERVER)})));
    notes_add(j, v);
    return false;
}

/* Pending records are collected before the barrier: one that is replicated meanwhile is then seen twice, instead of never. */
static bool report_make(struct admin_call *c, struct report_job *j)
{
    (void)admin_ask(c, &j->pending); /* if the node is stopping, the next step fails */
    admin_synced_if_possible(c, admin_wake);
    if (!admin_wait(c) || !query_read(c, j))
        return false;
    /* All reports share one account, and so one thread of the pool. */
    if (admin_try_pieces(c, c->host->services->compute, UINT64_MAX, report_work, j))
        admin_fail(c, ERR_UNAVAILABLE, "try again", "cannot read the uptime records");
    return j->result != NULL;
}

ADMIN_COROUTINE(uptime)
{
    struct report_job j = {.call = c, .pending = {.kind = QUESTION_UPTIME, .wait_ms = ASK_MS}};
    AUTO_BUF csv = {};
    if (admin_needs_member(c) && report_make(c, &j)) {
        if (admin_arg_bool(&c->request, "csv")) {
            uptime_report_csv(j.result, &csv);
            json_object_clear(j.result);
            json_object_set_new(j.result, "csv", json_stringn((const char *)buf_slice(&csv).p, buf_len(&csv)));
        }
        admin_ok(c, j.result);
    }
    question_close(&j.pending);
    tzif_close(&j.query.zone);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define UPTIME_TOTALS "availability, met:bool, up_ms:int, down_ms:int, unmeasured_ms:int"
#define UPTIME_LINE "protocol, " UPTIME_TOTALS ", not_probed_ms:int, budget_ms:int, budget_left_ms:int"
#define UPTIME_INCIDENTS "[{kind, start, start_ms:int, duration_ms:int, ongoing:bool, protocols:[string], cause}]"

ADMIN_OPERATION(uptime, 52, uptime,
    .name = "uptime",
    .looks = true,
    .summary = "Report availability, error budget and incidents for a month or any period",
    .about = "Shows what the built-in probe has measured, against the setting `uptime.target`. `all` is the time in which "
             "every probed protocol worked. `outbound` is the time in which mail could leave for other servers, and is not part of `all`. "
             "Time without a measurement counts against availability, and percentages are "
             "rounded down. The error budget is the time that the target allows to be lost in the whole period. A second "
             "table counts the requests of real clients, without their own errors, in every hour that the period touches.\n\n"
             "Months and dates are in the cluster's time zone, unless --time-zone names another. "
             "Records are kept for 13 months. The exit status is 0 whether or not the target is met.",
    .manual = "guide/uptime.md",
    .examples = "mailctl uptime\nmailctl uptime last --csv\nmailctl uptime 2026-11\nmailctl uptime --since 2026-10-01 --until 2026-12-31\n",
    .args = {{"month", ADMIN_STRING, .positional = true, .help = "a month such as 2026-11, or `last` (default: the current month)"},
             {"since", ADMIN_STRING, .time = true, .help = "the start of another period: an age (4h, 7d), a day, or \"2026-12-22 15:30\""},
             {"until", ADMIN_STRING, .time = true, .last_day = true, .help = "its end, in the same format; a day is included (default: now)"},
             {"csv", ADMIN_BOOL, .help = "give the report as CSV"},
             {"time_zone", ADMIN_STRING, .inner = true, .help = "the time zone of months and days (default: the cluster's)"}},
    .done = "", /* ctl/show_uptime.c has the tables */
    .route = {"GET", "/uptime",
              "{csv?, server?, time_zone?, target?, since?, since_ms?:int, until?, until_ms?:int, from?, from_ms?:int, to?, to_ms?:int, "
              "internal_ms?:int, read_only_ms?:int, protocols?:[{" UPTIME_LINE "}], outbound?:{" UPTIME_LINE ", incidents:" UPTIME_INCIDENTS "}, "
              "requests?:[{protocol, attempted:int, served:int, failed:int, availability, met:bool}], "
              "days?:[{start, start_ms:int, " UPTIME_TOTALS "}], incident_count?:int, "
              "incidents?:" UPTIME_INCIDENTS ", "
              "event_count?:int, events?:[{kind, time, time_ms:int, text}], "
              "failover_drills?:[{start, start_ms:int, " DRILL_MEMBERS "}]}"},
    .access = {.roles = AUDITOR, .free = "month since until csv time_zone"})
