/* QUESTION_CRASHES: a node's whole set of crash records, as JSON. The answer is empty, and confirms that their blocks hold. A node
 * sends its set when that changes, when a member connects, and once a minute in case a message was lost. Main thread. */
#include "node/core/cluster/crash_sync.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/core/crash/blocks.h"
#include "node/core/crash/handler.h"
#include "node/core/crash/records.h"
#include "node/core/runtime/metrics.h"

enum { ANSWER_WAIT_MS = 2000, REFRESH_MS = 1000, REPEAT_MS = 60 * 1000 };
_Static_assert((size_t)CRASH_SET_BYTES_MAX < QUESTION_ANSWER_MAX, "a set fits into one message");

struct crash_sync {
    struct services *services;
    struct questions *questions;
    struct question farewell;
    int save_status;
    struct task crashed;
    uint64_t sent_version;
    int64_t refresh_ms, repeat_ms;
    _Atomic bool has_new_member;
};

static void set_write(struct buf *out)
{
    json_auto_t *set = crashes_copy();
    json_append(out, set, JSON_COMPACT);
}

void crash_sync_send(struct questions *all, struct question *q)
{
    *q = (struct question){
        .task = q->task, .home = questions_home(all), .kind = QUESTION_CRASHES, .wait_ms = ANSWER_WAIT_MS};
    set_write(&q->ask);
    questions_ask(all, q);
}

static void asked(void *arg, struct asked *a)
{
    struct crash_sync *sync = arg;
    if (a->member != 0) {
        crashes_merge(json_loadb((const char *)a->bytes, a->n, 0, NULL));
        crashes_refresh(sync->services->store);
        (void)crashes_save(NULL); /* the next broadcast retries, and logs a failure */
    }
    asked_answer(&a, SLICE_LITERAL(""));
}

/* ---- while another thread of this process waits in the signal handler ---- */

static void farewell_answered(struct task *)
{
    crash_farewell_end();
}

static void crashed(struct task *t)
{
    struct crash_sync *sync = container_of(t, struct crash_sync, crashed);
    if (!sync->services->replication)
        return;
    crashes_add(crash_farewell_record());
    sync->farewell.task.run = farewell_answered;
    crash_sync_send(sync->questions, &sync->farewell);
}

/* ---- in the background ---- */

void crash_sync_member_up(struct crash_sync *sync)
{
    sync->has_new_member = true;
}

static void broadcast(struct crash_sync *sync)
{
    AUTO_BUF set = {};
    struct err_detail e;
    sync->sent_version = crashes_version();
    set_write(&set);
    questions_announce(sync->questions, QUESTION_CRASHES, buf_slice(&set));
    sync->save_status = crashes_save(&e);
    if (sync->save_status)
        log_event(LOG_ERROR, "crash records not saved", LOG_S("why", e.text));
}

int crash_sync_tick(struct crash_sync *sync)
{
    int64_t now = clock_steady_ms();
    if (crashes_version() == 0)
        return 0;
    bool has_changed = crashes_version() != sync->sent_version;
    if (has_changed || now >= sync->refresh_ms) {
        sync->refresh_ms = now + REFRESH_MS;
        crashes_refresh(sync->services->store);
    }
    if (atomic_exchange(&sync->has_new_member, false) || has_changed || now >= sync->repeat_ms) {
        sync->repeat_ms = now + REPEAT_MS;
        broadcast(sync);
    }
    return sync->save_status;
}

/* ---- life ---- */

static double records_count(bool only_blocking)
{
    json_auto_t *set = crashes_copy();
    struct number_map blocks = crash_set_blocks(set, clock_wall_ms());
    unsigned n = 0;
    JSON_EACH_MEMBER(key, record, set)
        n += only_blocking ? crash_record_blocks(record, &blocks) != 0 : !crash_record_is_cleared(record);
    number_map_close(&blocks);
    return n;
}

static double records_read(void *)
{
    return records_count(false);
}

static double blocks_read(void *)
{
    return records_count(true);
}

struct crash_sync *crash_sync_new(struct services *s, struct questions *q, struct metrics *m)
{
    struct crash_sync *sync = mem_alloc(sizeof *sync);
    *sync = (struct crash_sync){.services = s, .questions = q, .crashed.run = crashed};
    questions_answerer_set(q, QUESTION_CRASHES, asked, sync);
    crash_farewell_set(questions_home(q), &sync->crashed);
    metrics_gauge(m, "merlion_crash_records", "Crashes of any node that the operator has not cleared", NULL,
                  records_read, NULL);
    metrics_gauge(m, "merlion_crash_blocks", "Crashes whose message or request is blocked", NULL, blocks_read, NULL);
    return sync;
}

void crash_sync_free(struct crash_sync **sync)
{
    crash_farewell_set(NULL, NULL);
    mem_free(PTR_TAKE(*sync));
}
