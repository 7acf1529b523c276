#include "node/operations/maintenance/janitor.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/operations/maintenance/check.h"
#include "node/operations/maintenance/sweep_schedule.h"
#include "node/core/runtime/disk_space.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "node/mailbox/search/texts/texts.h"
#include "store/compaction.h"
#include "store/tiering.h"

#include <stdatomic.h>

/* Each look goes through the index of all bodies: it takes a hundredth of a processor at most, however many there are. */
enum { REST_S = 30, SHARE = 100 };
/* While bodies move to the bucket it looks more often, and may take more; as much as it needs if mail is about to be refused. */
enum { TIERING_SHARE = 10 };
/* The same while space is short. The disk is tight in the last sixteenth above the floor. */
enum { SHORT_SHARE = 10, TIGHT_REST_S = 5, TIGHT_PERMILLE = COMPACTION_USUAL_PERMILLE / 4 };
enum { SPARE_BYTES = 16 << 20 }; /* that compaction leaves of the reserve, for the Raft log and the indexes */
/* A sweep works for so long, or for one segment, and then rests SHORT_SHARE times as long. */
enum { SWEEP_SLICE_US = 100 * 1000 };

struct janitor {
    struct services *services;
    struct background_job *job;
    const struct checker *checker;
    const char *data;
    uint64_t reserve, free_min, segment; /* bytes */
    uint64_t looked_free;                /* free bytes after the last look */
    int64_t count_us;                    /* of took_us, the search that found nothing more */
    bool undecided;                      /* struct compaction */
    struct sweep_schedule sweeps;
    struct blob_sweep sweep;
    bool has_sweep_failed; /* the last one that has ended */
    int64_t sweep_us;      /* steady; its next slice */
    int64_t next_us;       /* steady; no look before, unless space gets short */
    int64_t looked_us, took_us;
    uint64_t cold_bodies;  /* at the last look */
    int64_t cold_index_us; /* steady; its next collection */
    _Atomic uint64_t corrupt, free_bytes;
    atomic_bool is_measured;
};

/* Saves what lists need of a cold body. False: the body stays, because the node is stopping or the indexer still needs it. Shortly
 * before mail would be refused, the indexer has to read it from the bucket instead. */
static bool cold_release(struct janitor *j, const struct store_content *content)
{
    if (background_is_stopping(j->job))
        return false;
    if (!texts_release(j->services->texts, content->email_id) && atomic_load(&j->free_bytes) > j->free_min / 4 * 3) {
        j->cold_bodies = 0; /* look again soon */
        return false;
    }
    cold_index_throttle(j->services->cold_index);
    cold_index_add(j->services->cold_index, &content->hash, slice_make(NULL, 0));
    return true;
}

static bool body_is_live(void *arg, const struct body_hash *hash)
{
    struct janitor *j = arg;
    struct services *s = j->services;
    struct store_view *v;
    struct store_content content;
    if (atomic_load(&s->bodies_held) || store_view_open(s->store, &v)) {
        j->undecided = true;
        return true;
    }
    bool referenced = store_content_get(v, hash, &content) == 0;
    store_view_close(&v);
    return referenced && !(content.pack && cold_release(j, &content));
}

static bool body_is_tiered(void *arg, const struct body_hash *hash)
{
    struct janitor *j = arg;
    struct store_view *v;
    struct store_content content;
    if (atomic_load(&j->services->bodies_held) || store_view_open(j->services->store, &v))
        return false;
    bool is_cold = store_content_get(v, hash, &content) == 0 && content.pack;
    store_view_close(&v);
    return is_cold && cold_release(j, &content);
}

static struct store_tiering tiering_now(struct services *s)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t = {0};
    if (store_view_open(s->store, &v) == 0)
        store_tiering_get(v, &t);
    return t;
}

static bool reserve_is_near(const struct janitor *j)
{
    struct blob_stats st;
    blob_stats(j->services->blobs, &st);
    return st.free_bytes < j->free_min;
}

static void cold_index_maintain(struct janitor *j)
{
    if (clock_steady_us() >= j->cold_index_us) {
        int64_t begun_us = clock_thread_us();
        while (!background_is_stopping(j->job) && cold_index_collect(j->services->cold_index))
            continue;
        j->cold_index_us = clock_steady_us() + REST_S * 1000000LL + SHARE * (clock_thread_us() - begun_us);
    }
    while (!background_is_stopping(j->job) && cold_index_trim(j->services->cold_index))
        continue;
}

static void disk_measure(struct janitor *j)
{
    struct blob_stats st;
    blob_stats(j->services->blobs, &st);
    atomic_store(&j->corrupt, st.corrupt);
    atomic_store(&j->free_bytes, st.free_bytes);
    atomic_store(&j->is_measured, true);
}

bool janitor_disk_get(struct janitor *j, uint64_t *corrupt_r, uint64_t *free_bytes_r)
{
    bool is_measured = atomic_load(&j->is_measured);
    *corrupt_r = atomic_load(&j->corrupt);
    *free_bytes_r = atomic_load(&j->free_bytes);
    return is_measured;
}

/* For one segment. The floor keeps a copy from pausing the indexer or causing an early purge. */
static struct compaction compaction_plan(struct janitor *j)
{
    struct store_position p;
    store_position(j->services->store, &p); /* before any look at the state */
    disk_measure(j);
    const uint64_t free_bytes = atomic_load(&j->free_bytes);
    j->undecided = false;
    return (struct compaction){.time_ms = p.time_ms,
                               .linger_ms = TIERING_LINGER_MS,
                               .is_live = body_is_live,
                               .is_cold = tiering_now(j->services).cold_bodies ? body_is_tiered : NULL,
                               .arg = j,
                               .undecided = &j->undecided,
                               .garbage_permille =
                                   compaction_permille(free_bytes, j->free_min + j->segment, disk_bodies_size(j->data)),
                               .spare_bytes = free_bytes / 2 < SPARE_BYTES ? free_bytes / 2 : SPARE_BYTES};
}

static bool must_pause(struct janitor *j)
{
    return background_is_stopping(j->job) || atomic_load(&j->services->bodies_held);
}

static bool look_is_due(const struct janitor *j, unsigned permille, uint64_t cold_bodies)
{
    const int64_t now_us = clock_steady_us(), rested_us = now_us - j->looked_us;
    if (cold_bodies > j->cold_bodies && (rested_us >= TIERING_SHARE * j->took_us || reserve_is_near(j)))
        return true;
    if (permille == COMPACTION_USUAL_PERMILLE)
        return rested_us >= REST_S * 1000000LL && now_us >= j->next_us;
    const int64_t rest_us = (permille < TIGHT_PERMILLE ? TIGHT_REST_S : REST_S) * 1000000LL;
    return atomic_load(&j->free_bytes) + j->segment <= j->looked_free ||
           (rested_us >= rest_us && rested_us >= SHORT_SHARE * j->count_us);
}

static uint64_t compact(struct janitor *j)
{
    uint64_t freed = 0, part = 1;
    const int64_t begun_us = clock_thread_us();
    while (!must_pause(j) && part > 0) {
        const struct compaction c = compaction_plan(j);
        const int64_t part_us = clock_thread_us();
        part = blob_compact(j->services->blobs, &c);
        j->count_us = clock_thread_us() - part_us;
        freed += part;
        cold_index_trim(j->services->cold_index);
    }
    j->looked_free = atomic_load(&j->free_bytes);
    j->looked_us = clock_steady_us();
    j->took_us = clock_thread_us() - begun_us;
    j->next_us = j->looked_us + SHARE * j->took_us;
    return freed;
}

/* Unlike compaction, a sweep may gain almost no space, so it stays out of the reserve. */
static uint64_t sweep_slice(struct janitor *j, int64_t time_ms)
{
    const int64_t begun_us = clock_steady_us();
    if (begun_us < j->sweep_us || !sweep_schedule_due(&j->sweeps, time_ms))
        return 0;
    bool more = true;
    j->sweep.freed = 0;
    while (more && !must_pause(j) && clock_steady_us() - begun_us < SWEEP_SLICE_US) {
        struct compaction c = compaction_plan(j);
        struct blob_sweep after = j->sweep;
        c.spare_bytes = j->reserve + SPARE_BYTES;
        more = blob_sweep_step(j->services->blobs, &c, &after);
        if (j->undecided) /* the step is repeated */
            break;
        j->sweep = after;
    }
    const uint64_t freed = j->sweep.freed;
    const int64_t now_us = clock_steady_us();
    j->sweep_us = now_us + SHORT_SHARE * (now_us - begun_us);
    if (!more) {
        sweep_schedule_end(&j->sweeps, time_ms, !j->sweep.incomplete);
        j->has_sweep_failed = j->sweep.incomplete;
        j->sweep = (struct blob_sweep){0};
    }
    return freed;
}

static void collect(struct janitor *j)
{
    const struct compaction c = compaction_plan(j);
    blob_tight_set(j->services->blobs, c.garbage_permille < TIGHT_PERMILLE);
    cold_index_maintain(j);
    if (must_pause(j))
        return;
    uint64_t freed = 0;
    const uint64_t cold_bodies = tiering_now(j->services).cold_bodies;
    if (look_is_due(j, c.garbage_permille, cold_bodies)) {
        j->cold_bodies = cold_bodies;
        freed = compact(j);
    }
    freed += sweep_slice(j, c.time_ms);
    if (freed)
        log_event(LOG_INFO, "space of bodies freed", LOG_U("bytes", freed));
}

static int janitor_run(struct background_job *job)
{
    struct janitor *j = job->state;
    j->job = job;
    if (checker_is_owed(j->checker)) /* it would delete the bodies whose references a corrupt page hides */
        job->waits_for = "the integrity check";
    else
        collect(j);
    if (j->has_sweep_failed)
        err_set(&job->work_error, 0,
                "the last sweep left deleted bodies on the disk, for lack of space or after an error");
    return 0;
}

struct janitor *janitor_new(struct services *s, const struct checker *checker, const char *data_dir,
                            uint64_t disk_reserve)
{
    struct janitor *j = mem_zalloc(sizeof *j);
    *j = (struct janitor){.services = s,
                          .checker = checker,
                          .data = data_dir,
                          .reserve = disk_reserve,
                          .free_min = disk_free_minimum(disk_reserve),
                          .segment = disk_segment_bytes(data_dir),
                          .sweeps = {.data_dir = data_dir},
                          .looked_us = clock_steady_us(),
                          .cold_index_us = clock_steady_us() + REST_S * 1000000LL};
    return j;
}

const struct background_calls janitor_job = {.run = janitor_run, .close = background_state_free};
