#include "node/operations/maintenance/repack.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/disruption_0_8.h"
#include "node/core/cluster/writes.h"
#include "node/core/config/config.h"
#include "node/core/runtime/disk_space.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "node/operations/maintenance/check.h"
#include "store/index_rewrite.h"
#include "store/repack.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* The store is repacked when its file is larger than it would be by this share, and by so many bytes. Under load, that many
     * free pages would be back at once. */
    WASTE_SHARE = 5,
    WASTE_QUIET = 1 << 20,
    WASTE_BUSY = 64 << 20,
    QUIET_COMMANDS = 5, /* a second */
    QUIET_MS = 10 * 1000,
    PACKED_PERMILLE = 900,    /* how full repacking makes the leaves, until it has been measured */
    SURVEY_BYTES = 256 << 10, /* of change, and a hundredth of the file, before it is sampled again */
    STEP_BYTES = 1 << 20,
    STEP_REST_MAX_US = 200 * 1000,
    REST_FACTOR = 20, /* times as long as the metadata store took */
    RETRY_FACTOR = 30,
    LOOK_MS = 500, /* between two looks at the lock */
    WRITE_MS = 2000,
};

struct repacker {
    const struct config *config;
    const struct checker *checker;
    struct background_job *job;
    const char *part;          /* that is being repacked */
    struct err_detail failure; /* of the last run */

    uint64_t applied;
    struct store_stats surveyed; /* when `space` was taken */
    struct store_space space;
    uint64_t packed_permille;
    bool lacks_room, has_turn;
    struct repack_claims claims;

    /* Steady clock. */
    int64_t busy_ms, next_ms, state_next_ms;
    int64_t looked_ms, stepped_us;
};

/* ---- the lock ---- */

/* lease: NULL releases the lock. */
static bool lock_write(struct repacker *r, struct disruption *lock, json_t *lease)
{
    struct setting_command set;
    struct err_detail e;
    disruption_command(lock, DISRUPTION_REPACK, lease, NULL, &set);
    return write_command_within(r->job->services, WRITE_MS, &set.command, &e) == 0;
}

/* Takes the lock, or keeps it. A maintenance turn can last for days, so a node that refuses mail for lack of space ignores it. */
static bool turn_hold(struct repacker *r)
{
    DISRUPTION(lock);
    r->looked_ms = clock_steady_ms();
    if (disruption_read(r->job->services, &lock))
        return false;
    if (disruption_is_busy(&lock))
        return lock.kind == DISRUPTION_MAINTENANCE && (r->job->now.disk_full || r->job->now.state_full);
    if (repack_claims_apply(&lock))
        return repack_claim(&r->claims, r->job, r->has_turn);
    if (!lock.is_own && (lock.held || r->has_turn)) /* the latter: it was canceled, or has lapsed */
        return false;
    json_auto_t *lease =
        json_pack("{s:I, s:I}", "started_ms", r->has_turn ? json_get_int(lock.held, "started_ms") : lock.now_ms,
                  "deadline_ms", lock.now_ms + DISRUPTION_LEASE_MS);
    return json_get_int(lock.held, "deadline_ms") - lock.now_ms > DISRUPTION_LEASE_MS / 2 ||
           lock_write(r, &lock, lease) || r->has_turn;
}

/* If this fails, the lease lapses. */
static void turn_release(struct repacker *r)
{
    DISRUPTION(lock);
    r->has_turn = false;
    if (disruption_read(r->job->services, &lock) == 0 && lock.kind == DISRUPTION_REPACK && lock.is_own)
        (void)lock_write(r, &lock, NULL);
}

/* A store_watch. */
static bool part_step(void *arg, uint64_t done, uint64_t total)
{
    struct repacker *r = arg;
    if (r->has_turn && clock_steady_ms() - r->looked_ms >= LOOK_MS && !(r->has_turn = turn_hold(r)))
        log_event(LOG_INFO, "repacking gives way", LOG_S("part", r->part));
    background_report(r->job, "%s: %u %%", r->part, done < total ? (unsigned)(done * 100 / total) : 100);
    return r->has_turn && !background_is_stopping(r->job);
}

/* ---- the metadata store ---- */

static uint64_t distance(uint64_t a, uint64_t b)
{
    return a > b ? a - b : b - a;
}

static void survey(struct repacker *r, bool is_new)
{
    struct store *store = r->job->services->store;
    struct store_stats now;
    store_stats(store, &now);
    const uint64_t change = distance(now.allocated, r->surveyed.allocated) + distance(now.used, r->surveyed.used);
    if ((is_new || change > SURVEY_BYTES + now.allocated / 100) && store_space_get(store, &r->space) == 0)
        r->surveyed = now;
}

static uint64_t packed_bytes(const struct repacker *r)
{
    const uint64_t leaves = r->space.records * 1000 / r->packed_permille;
    return r->space.others + (leaves < r->space.leaves ? leaves : r->space.leaves);
}

static bool wastes(const struct repacker *r, uint64_t least)
{
    const uint64_t packed = packed_bytes(r);
    return r->space.file > packed + packed / WASTE_SHARE && r->space.file > packed + least;
}

/* Enough is left that mail is accepted and indexed. */
static bool has_room(const struct repacker *r, uint64_t bytes)
{
    return disk_space_without_bodies(r->config->data, 0).free > bytes + disk_free_minimum(r->config->disk_reserve);
}

/* A mount point cannot be renamed, and a symbolic link would be replaced. */
static bool state_is_plain(const struct repacker *r)
{
    char path[PATH_MAX];
    struct stat data, state;
    (void)snprintf(path, sizeof path, "%s/state", r->config->data);
    return stat(r->config->data, &data) == 0 && lstat(path, &state) == 0 && S_ISDIR(state.st_mode) &&
           state.st_dev == data.st_dev;
}

static const char *state_obstacle(const struct repacker *r)
{
    const int64_t interval_ms = r->config->repack_interval_s * 1000LL;
    if (!wastes(r, WASTE_BUSY) && clock_steady_ms() - r->busy_ms < (interval_ms < QUIET_MS ? interval_ms : QUIET_MS))
        return "fewer writes";
    if (clock_steady_ms() < r->state_next_ms)
        return "the end of its rest";
    if (!state_is_plain(r))
        return "DATA/state to be a plain directory";
    return has_room(r, packed_bytes(r)) ? NULL : "disk space";
}

/* Works half of the time. */
static bool state_step(void *arg, uint64_t records, uint64_t total)
{
    struct repacker *r = arg;
    const int64_t worked_us = clock_steady_us() - r->stepped_us;
    usleep((useconds_t)(worked_us < STEP_REST_MAX_US ? worked_us : STEP_REST_MAX_US));
    r->stepped_us = clock_steady_us();
    r->lacks_room = !has_room(r, 0);
    return part_step(r, records, total) && !r->lacks_room;
}

static bool state_is_due(struct repacker *r)
{
    return wastes(r, WASTE_QUIET) && !state_obstacle(r);
}

static int state_repack(struct repacker *r, struct err_detail *e)
{
    const struct store_repack_order order = {.step_bytes = STEP_BYTES, .watch = {r, state_step}};
    const int64_t begun_ms = clock_steady_ms();
    r->stepped_us = clock_steady_us();
    const int rc = store_repack(r->job->services->store, &order, e);
    r->state_next_ms = clock_steady_ms() + REST_FACTOR * (clock_steady_ms() - begun_ms);
    if (rc == ERR_CANCELED && r->lacks_room)
        return err_set(e, ERR_NOSPACE, "the disk has no room for the copy of the metadata store");
    if (rc)
        return rc;
    survey(r, true);
    if (r->space.records > WASTE_QUIET) /* so that a store that cannot be packed better is left alone */
        r->packed_permille = r->space.records * 1000 / r->space.leaves;
    return 0;
}

/* ---- the indexes ---- */

static bool bodies_are_due(struct repacker *r)
{
    return blob_index_rewrite_is_due(r->job->services->blobs);
}

static int bodies_repack(struct repacker *r, struct err_detail *e)
{
    return blob_index_rewrite(r->job->services->blobs, &(struct store_watch){r, part_step}, e);
}

static bool cold_is_due(struct repacker *r)
{
    return cold_index_shrink_is_due(r->job->services->cold_index);
}

static int cold_repack(struct repacker *r, struct err_detail *e)
{
    return cold_index_shrink(r->job->services->cold_index, &(struct store_watch){r, part_step}, e);
}

/* ---- the job ---- */

/* The metadata store comes last, as it needs the most free space. */
static const struct {
    const char *name;
    bool (*is_due)(struct repacker *r);
    int (*run)(struct repacker *r, struct err_detail *e);
} parts[] = {
    {"body index", bodies_are_due, bodies_repack},
    {"cold index", cold_is_due, cold_repack},
    {"metadata store", state_is_due, state_repack},
};
enum { PARTS = sizeof parts / sizeof *parts };

static void work(struct repacker *r)
{
    r->failure.text[0] = 0;
    r->has_turn = true;
    for (size_t i = 0; i < PARTS && r->has_turn && !background_is_stopping(r->job); i++) {
        struct err_detail e = {""};
        r->part = parts[i].name;
        if (!parts[i].is_due(r))
            continue;
        const int64_t begun_ms = clock_steady_ms();
        log_event(LOG_INFO, "repacking", LOG_S("part", r->part));
        const int rc = parts[i].run(r, &e);
        if (rc == 0)
            log_event(LOG_INFO, "repacked", LOG_S("part", r->part), LOG_I("ms", clock_steady_ms() - begun_ms));
        if (rc == 0 || rc == ERR_CANCELED || rc == ERR_BUSY)
            continue;
        r->failure = e;
        log_event(LOG_WARN, "repacking failed", LOG_S("part", r->part), LOG_S("why", e.text));
    }
    r->next_ms = clock_steady_ms() + r->config->repack_interval_s * 1000LL * (r->failure.text[0] ? RETRY_FACTOR : 1);
    turn_release(r);
}

static bool any_is_due(struct repacker *r)
{
    for (size_t i = 0; i < PARTS; i++)
        if (parts[i].is_due(r))
            return true;
    return false;
}

static int repack_run(struct background_job *job)
{
    struct repacker *r = job->state;
    const int64_t now_ms = clock_steady_ms();
    r->job = job;
    if (job->now.applied != r->applied)
        survey(r, false);
    if (job->now.applied - r->applied > QUIET_COMMANDS)
        r->busy_ms = now_ms;
    r->applied = job->now.applied;

    if (!any_is_due(r))
        job->waits_for = wastes(r, WASTE_QUIET) ? state_obstacle(r) : NULL;
    else if (checker_is_owed(r->checker)) /* a corrupt page could crash LMDB */
        job->waits_for = "the integrity check";
    else if (now_ms < r->next_ms)
        job->waits_for = "the end of its rest";
    else if (job->now.clock_known && turn_hold(r))
        work(r);
    else
        job->waits_for = "its turn";
    if (!job->waits_for && now_ms >= r->next_ms) /* nothing is left to try */
        r->failure.text[0] = 0;
    job->work_error = r->failure; /* the node works without it, so this is no problem of mailctl status */
    return 0;
}

struct repack_claims *repacker_claims(struct repacker *r)
{
    return &r->claims;
}

struct repacker *repacker_new(const struct config *config, const struct checker *checker)
{
    struct repacker *r = mem_zalloc(sizeof *r);
    r->config = config;
    r->checker = checker;
    r->packed_permille = PACKED_PERMILLE;
    return r;
}

void repacker_free(struct repacker **r)
{
    mem_free(PTR_TAKE(*r));
}

const struct background_calls repack_job = {.run = repack_run};
