#include "node/operations/monitor/alert_outage.h"

#include "base/json.h"
#include "base/numbers.h"
#include "base/utc.h"
#include "node/core/crash/records.h"
#include "node/operations/monitor/alert_problems.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define GROUP "outage"
#define CODE "total-outage"

enum { LINE_SIZE = sizeof "1 0001800000000000 running\n" - 1, CRASH_SLACK_MS = 60000 };

/* ---- the file ---- */

static int alive_open(const char *data_dir, int flags)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/node/alive", data_dir);
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

struct alert_alive alert_alive_read(const char *data_dir)
{
    char line[LINE_SIZE];
    uint64_t ms;
    const int fd = alive_open(data_dir, O_RDONLY);
    if (fd < 0)
        return (struct alert_alive){0};
    const bool is_whole = read(fd, line, LINE_SIZE) == LINE_SIZE;
    close(fd);
    struct slice rest = slice_make(line, is_whole ? LINE_SIZE - 1 : 0);
    if (!slice_eq(slice_word(&rest), SLICE_LITERAL("1")) || slice_u64(slice_word(&rest), INT64_MAX, &ms) != 0)
        return (struct alert_alive){0};
    return (struct alert_alive){(int64_t)ms, slice_eq(slice_word(&rest), SLICE_LITERAL("stopped"))};
}

void alert_alive_write(const char *data_dir, struct alert_alive alive)
{
    char line[2 * LINE_SIZE];
    const int fd = alive_open(data_dir, O_WRONLY | O_CREAT);
    if (fd < 0)
        return;
    (void)snprintf(line, sizeof line, "1 %016lld %s\n", (long long)alive.clock_ms,
                   alive.stopped ? "stopped" : "running");
    if (write(fd, line, LINE_SIZE) == LINE_SIZE) /* or a power cut would seem to begin half a minute early */
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    close(fd);
}

/* ---- the report ---- */

struct period {
    int64_t from_ms, to_ms; /* no node ran */
    int64_t due_ms;         /* from then on, that is certain and no silence excuses it */
    int64_t back_ms;
};

/* A node without an absence has to_ms 0, which makes the period empty. */
static struct period period_of(json_t *const *answers, unsigned n, const struct alert_observation *o)
{
    struct period p = {.to_ms = n > 0 ? INT64_MAX : 0, .back_ms = o->clock_ms};
    for (unsigned i = 0; i < n; i++) {
        const json_t *a = json_object_get(answers[i], "absence");
        const int64_t from_ms = json_get_int(a, "from_ms");
        const int64_t unseen_ms = json_get_bool(a, "stopped") ? 0 : alert_round_ms(o->delay_ms);
        p.from_ms = i64_max(p.from_ms, from_ms);
        p.due_ms = i64_max(p.due_ms, i64_max(from_ms + unseen_ms, json_get_int(a, "silenced_until_ms")));
        p.to_ms = i64_min(p.to_ms, json_get_int(a, "to_ms"));
        if (json_get_int(a, "back_ms"))
            p.back_ms = i64_min(p.back_ms, json_get_int(a, "back_ms"));
    }
    return p;
}

static const char *crash_cause(const json_t *crashes, const char *node, const json_t *absence)
{
    for (size_t i = 0; i < json_array_size(crashes); i++) {
        const json_t *c = json_array_get(crashes, i);
        if (strcmp(json_get_text(c, "node"), node) == 0 && strcmp(json_get_text(c, "cause"), CRASH_CAUSE_PARSER) != 0 &&
            json_get_int(c, "time_ms") >= json_get_int(absence, "from_ms") - CRASH_SLACK_MS)
            return json_get_text(c, "cause");
    }
    return NULL;
}

static void cause_write(const json_t *answer, const json_t *crashes, struct buf *out)
{
    char when[UTC_TEXT_SIZE];
    const json_t *absence = json_object_get(answer, "absence");
    const char *node = json_get_text(answer, "node"), *crash = crash_cause(crashes, node, absence);
    const bool rebooted = json_get_bool(absence, "rebooted");
    utc_text(json_get_int(absence, "from_ms"), UTC_RFC3339, when);
    if (json_get_bool(absence, "stopped"))
        buf_printf(out, "%s was stopped at %s%s. ", node, when, rebooted ? ", and its machine restarted" : "");
    else if (crash)
        buf_printf(out, "%s crashed at about %s (%s): see `mailctl crash list`. ", node, when, crash);
    else
        buf_printf(out, "%s ended without a shutdown at about %s, %s. ", node, when,
                   rebooted ? "and its machine restarted, as after a power cut"
                            : "but its machine kept running: it was killed, or exited after an error");
}

static json_t *problem_of(json_t *const *answers, unsigned n, const json_t *crashes, const struct period *p)
{
    char from[UTC_TEXT_SIZE], to[UTC_TEXT_SIZE], back[UTC_TEXT_SIZE];
    struct buf advice = {0};
    utc_text(p->from_ms, UTC_RFC3339, from);
    buf_printf(&advice, "The outage is over. No alert could be sent until the first node started at %s. ",
               utc_text(p->to_ms, UTC_RFC3339, to));
    for (unsigned i = 0; i < n; i++)
        cause_write(answers[i], crashes, &advice);
    buf_append_str(&advice, "The nodes' logs may say more.");
    buf_append_byte(&advice, 0);
    json_t *title = json_sprintf("All nodes were down: no mail service from %s to %s", from,
                                 utc_text(p->back_ms, UTC_RFC3339, back));
    json_t *problem =
        json_pack("{s:s, s:s, s:[s], s:o, s:o, s:s, s:s, s:s, s:b}", "group", GROUP, "code", CODE, "nodes", "cluster",
                  "title", title, "advice", alert_line((const char *)buf_slice(&advice).p), "command", "mailctl status",
                  "fix", "", "runbook", "guide/monitoring.md#after-a-total-outage", "grave", false);
    buf_close(&advice);
    return problem;
}

json_t *alert_outage_find(json_t *const *answers, unsigned n, const json_t *crashes, const struct alert_ledger *l,
                          const struct alert_observation *o)
{
    const struct period p = period_of(answers, n, o);
    const json_t *last = alert_ledger_get(l, "incident", GROUP);
    const bool is_known = json_get_int(last, "since_ms") < p.to_ms && p.from_ms < json_get_int(last, "over_ms");
    if (p.to_ms - p.due_ms < o->delay_ms || is_known)
        return NULL;
    json_t *record = alert_incident_new(GROUP, last, p.from_ms, o);
    json_object_update_new(record, json_pack("{s:I, s:{s:o}}", "over_ms", (json_int_t)p.back_ms, "problems", CODE,
                                             problem_of(answers, n, crashes, &p)));
    return record;
}
