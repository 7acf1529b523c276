/* sweep_schedule.h */
#include "node/operations/maintenance/sweep_schedule.h"

#include "base/json.h"
#include "base/log.h"
#include "replication/node_file.h"

#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>

enum { INTERVAL_MS = 14 * 24 * 3600 * 1000, RETRY_MS = 6 * 3600 * 1000 };

static const char file_name[] = "swept";

static void record_save(const struct sweep_schedule *s, int64_t begun_ms)
{
    char text[48];
    struct err_detail e = {""};
    (void)snprintf(text, sizeof text, "{\"begun_ms\": %" PRId64 "}\n", begun_ms);
    if (node_file_replace(s->data_dir, file_name, slice_str(text), &e))
        log_event(LOG_WARN, "time of the body sweep not saved", LOG_S("why", e.text));
}

/* A node without a valid record begins its first interval now, so that an upgrade does not rewrite all mail. */
static int64_t record_load(const struct sweep_schedule *s, int64_t time_ms)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/node/%s", s->data_dir, file_name);
    json_auto_t *record = json_load_file(path, 0, NULL);
    const int64_t begun_ms = json_get_int(record, "begun_ms");
    if (begun_ms > 0 && begun_ms <= time_ms)
        return begun_ms;
    if (begun_ms <= 0)
        record_save(s, time_ms);
    return time_ms; /* a store that is being rebuilt may be older than the record */
}

bool sweep_schedule_due(struct sweep_schedule *s, int64_t time_ms)
{
    if (time_ms == 0)
        return false;
    if (s->due_ms == 0)
        s->due_ms = record_load(s, time_ms) + INTERVAL_MS;
    if (s->begun_ms == 0 && time_ms >= s->due_ms)
        s->begun_ms = time_ms;
    return s->begun_ms != 0;
}

void sweep_schedule_end(struct sweep_schedule *s, int64_t time_ms, bool complete)
{
    if (complete) {
        record_save(s, s->begun_ms);
        log_event(LOG_INFO, "body sweep complete", LOG_I("begun_ms", s->begun_ms));
    } else {
        log_event(LOG_WARN, "body sweep incomplete");
    }
    s->due_ms = complete ? s->begun_ms + INTERVAL_MS : time_ms + RETRY_MS;
    s->begun_ms = 0;
}
