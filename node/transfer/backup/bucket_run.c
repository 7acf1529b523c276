#include "node/transfer/backup/bucket_run.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/core/backup/age.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/out.h"
#include "node/transfer/backup/place.h"
#include "node/transfer/backup/records.h"
#include "node/core/cluster/writes.h"
#include "node/mailbox/objectstore/probe.h"
#include "store/tiering.h"

#include <inttypes.h>
#include <stdio.h>

enum { BARRIER_MS = 15000, TOKEN_SIZE = 16, WRITERS_KEPT = 8, WRITER_SIZE = 8, NUMBER_SIZE = 24 };

struct run {
    struct services *services;
    const struct bucket_order *order;
    struct job *job;
    struct bucket_state state; /* at the start */
    struct backup_start start;
    uint8_t token[TOKEN_SIZE];
    int64_t started_ms;   /* the cluster's clock */
    int64_t heartbeat_ms; /* steady */
    bool rival;
};

/* The state with everything that was committed before the call. */
static int state_sync(const struct run *r, struct bucket_state *st_r, struct err_detail *e)
{
    *st_r = (struct bucket_state){0};
    const int rc = read_barrier_wait(r->services, BARRIER_MS, e);
    return rc ? rc : bucket_state_read(r->services, st_r, e);
}

static int fence(void *arg, struct err_detail *e)
{
    const struct run *r = arg;
    AUTO(bucket_state) now = {};
    int rc = state_sync(r, &now, e);
    if (rc == 0 && (!slice_eq(buf_slice(&now.run), slice_make(r->token, sizeof r->token)) ||
                    !slice_eq(buf_slice(&now.bucket), buf_slice(&r->state.bucket))))
        rc = err_set(e, ERR_BUSY, "a later backup has taken over, or the backup bucket was changed");
    return rc;
}

static bool is_listed(struct slice writers, uint64_t writer)
{
    for (; writers.n >= WRITER_SIZE; writers = slice_from(writers, WRITER_SIZE))
        if (get_le64(writers.p) == writer)
            return true;
    return false;
}

/* Earlier writers stay listed, because their last upload may complete late. */
static int claim(void *arg, uint64_t found, uint64_t writer, struct err_detail *e)
{
    struct run *r = arg;
    AUTO(bucket_state) now = {};
    AUTO_BUF writers = {};
    int rc = state_sync(r, &now, e);
    const struct slice known = buf_slice(&now.writers);
    const size_t kept = (size_t)WRITERS_KEPT * WRITER_SIZE;
    r->rival = rc == 0 && found && known.n && !is_listed(known, found);
    if (r->rival)
        rc = err_set(e, ERR_CONFLICT,
                     "another cluster has written to the backup, or it was rolled back: see mailctl backup status");
    buf_put_u64(&writers, writer);
    buf_put_u64(&writers, found);
    buf_append(&writers, known.p, known.n < kept ? known.n : kept);
    if (rc == 0)
        rc = fence(r, e);
    if (rc == 0)
        rc = bucket_state_write(r->services, &(struct bucket_change){BACKUP_WRITERS, buf_slice(&writers)}, 1, e);
    return rc;
}

/* Takes the reference. The caller frees the text. */
static char *text_of(json_t *record)
{
    char *text = json_dumps(record, JSON_COMPACT);
    json_decref(record);
    return text;
}

static char *heartbeat_of(struct run *r, const struct backup_progress *p)
{
    r->heartbeat_ms = clock_steady_ms();
    return text_of(json_pack("{s:s, s:I, s:s, s:I, s:I}", "node", r->order->node, "time_ms",
                             (json_int_t)replication_trusted_ms(r->services->replication), "what", p->what, "messages",
                             (json_int_t)p->bodies, "total", (json_int_t)p->total));
}

static bool step(void *arg, const struct backup_progress *p)
{
    struct run *r = arg;
    if (clock_steady_ms() - r->heartbeat_ms >= BACKUP_HEARTBEAT_MS) {
        char *alive = heartbeat_of(r, p);
        struct err_detail ignored;
        if (fence(r, &ignored) == 0)
            bucket_state_write(r->services, &(struct bucket_change){BACKUP_ALIVE, slice_str(alive)}, 1, &ignored);
        free(alive);
    }
    return r->job->watch.step(r->job->watch.arg, p);
}

/* Fences earlier runs before the catalog is read, and keeps the packs to which the new point will refer. */
static int begin(struct run *r, struct err_detail *e)
{
    char now[NUMBER_SIZE];
    char *alive = heartbeat_of(r, &(struct backup_progress){.what = "starting"});
    random_bytes(r->token, sizeof r->token);
    (void)snprintf(now, sizeof now, "%" PRId64, replication_time_ms(r->services->replication) - BARRIER_MS);
    const struct bucket_change changes[] = {{BACKUP_RUN, slice_make(r->token, sizeof r->token)},
                                            {BACKUP_ALIVE, slice_str(alive)},
                                            {TIERING_BACKUP_HOLD, slice_str(now)}};
    const int rc = bucket_state_write(r->services, changes, r->state.refer_to_cold && !r->state.holds_packs ? 3 : 2, e);
    free(alive);
    return rc ? rc : fence(r, e);
}

static void success_record(const struct run *r, const struct backup_result *b, json_t *result)
{
    char hold[NUMBER_SIZE] = "", pairings[NUMBER_SIZE] = "";
    char *text = text_of(json_incref(result));
    struct err_detail why = {""};
    if (b->refers_since_ms)
        (void)snprintf(hold, sizeof hold, "%" PRId64, b->refers_since_ms);
    if (r->start.pairings)
        (void)snprintf(pairings, sizeof pairings, "%" PRIu64, r->start.pairings);
    const struct bucket_change changes[] = {{BACKUP_RESULT, slice_str(text)},
                                            {BACKUP_PAIRINGS, slice_str(pairings)},
                                            {TIERING_BACKUP_HOLD, slice_str(hold)},
                                            {.name = BACKUP_FAILURE},
                                            {.name = BACKUP_ALIVE}};
    int rc = fence((void *)r, &why);
    backup_run_record(r->services, &(struct backup_destination){.node = r->order->node}, b, r->order->full, NULL);
    if (rc == 0)
        rc = bucket_state_write(r->services, changes, sizeof changes / sizeof *changes, &why);
    if (rc == 0 && r->state.damaged)
        rc = bucket_state_write(r->services, &(struct bucket_change){.name = BACKUP_DAMAGED}, 1, &why);
    if (rc == 0 && b->lost == 0)
        rc = backup_age_reset(r->services, &r->start, &why);
    if (rc)
        log_event(LOG_WARN, "backup to the bucket not recorded", LOG_S("point", b->name), LOG_S("why", why.text));
    log_event(LOG_INFO, "backup written to the bucket", LOG_S("point", b->name), LOG_U("messages", b->bodies),
              LOG_U("new", b->added), LOG_U("bytes", b->added_bytes), LOG_U("lost", b->lost));
    free(text);
}

/* A run that was stopped is no failure: the schedule resumes it. One that was fenced leaves the record to its successor. */
static void failure_record(const struct run *r, int status, const struct err_detail *e)
{
    struct err_detail ignored;
    if (status != ERR_CANCELED)
        log_event(LOG_WARN, "backup to the bucket failed", LOG_S("why", e->text));
    if (fence((void *)r, &ignored))
        return;
    json_t *error = json_string(e->text);
    char *text =
        text_of(json_pack("{s:I, s:s, s:o}", "time_ms", (json_int_t)replication_trusted_ms(r->services->replication),
                          "node", r->order->node, "error", error ? error : json_string(err_text(status))));
    const struct bucket_change changes[] = {{.name = BACKUP_ALIVE},
                                            {r->rival ? BACKUP_RIVAL : BACKUP_FAILURE, slice_str(text)}};
    bucket_state_write(r->services, changes, status == ERR_CANCELED ? 1 : 2, &ignored);
    free(text);
}

/* Some servers accept a lock and ignore it. */
static int lock_probe(const struct run *r, struct err_detail *e)
{
    struct storage_config config;
    if (r->state.lock_ms == 0 || json_get_int(r->state.result, "locked_until_ms"))
        return 0;
    int rc = storage_config_decode(buf_slice(&r->state.bucket), r->services->replication, &config, e);
    if (rc == 0)
        rc = bucket_probe_lock(&config, r->state.lock_compliance, &r->job->stop, e);
    storage_config_close(&config);
    return rc;
}

static int backup_make(struct run *r, json_t **result_r, struct err_detail *e)
{
    struct node_place place;
    struct backup_result b;
    const struct backup_order order = {.place = &place.place,
                                       .retention = r->state.retention,
                                       .verify_all = r->order->verify_all || r->state.damaged,
                                       .last_point = json_get_string(r->state.result, "point"),
                                       .lock_ms = r->state.lock_ms,
                                       .lock_compliance = r->state.lock_compliance,
                                       .full = r->order->full,
                                       .refer_to_cold = r->state.refer_to_cold,
                                       .data = r->order->data,
                                       .reserve_bytes = r->order->reserve_bytes,
                                       .scheduled = r->order->scheduled,
                                       .owner = {r, claim, fence}};
    const struct backup_watch watch = {r, step};
    int rc = node_place_bucket(r->services, buf_slice(&r->state.bucket), &r->job->stop, &watch, &place, e);
    if (rc == 0)
        rc = lock_probe(r, e);
    if (rc == 0)
        rc = backup_out(r->services, &order, &watch, &b, e);
    node_place_close(&place);
    if (rc) {
        failure_record(r, rc, e);
        return rc;
    }
    *result_r = backup_result_json(&b);
    json_object_set_new(*result_r, "time_ms", json_integer(r->started_ms));
    json_object_set_new(*result_r, "undeleted", json_integer((json_int_t)b.undeleted));
    json_object_set_new(*result_r, "node", json_string(r->order->node));
    json_object_set_new(*result_r, "locked_until_ms",
                        b.locked_until_ms ? json_integer(b.locked_until_ms) : json_null());
    success_record(r, &b, *result_r);
    backup_result_notes(&b, *result_r);
    return 0;
}

static int may_start(const struct run *r, struct err_detail *e)
{
    const struct bucket_state *st = &r->state;
    struct node_place none;
    if (buf_len(&st->bucket) == 0)
        return node_place_bucket(r->services, buf_slice(&st->bucket), NULL, &r->job->watch, &none, e);
    if (st->paused)
        return err_set(e, ERR_CONFLICT, "backups are paused, because %s: see mailctl backup resume --help", st->paused);
    if (r->order->scheduled && (st->alive || st->next_ms == 0 || st->next_ms > r->started_ms))
        return err_set(e, ERR_BUSY, "no backup is due");
    return 0;
}

int bucket_run(struct services *s, const struct bucket_order *o, struct job *job, json_t **result_r,
               struct err_detail *e)
{
    struct run r = {.services = s, .order = o, .job = job};
    *result_r = NULL;
    int rc = state_sync(&r, &r.state, e);
    r.start = backup_start_read(s);
    r.started_ms = replication_trusted_ms(s->replication);
    if (rc == 0)
        rc = may_start(&r, e);
    if (rc == 0)
        rc = begin(&r, e);
    if (rc == 0)
        rc = backup_make(&r, result_r, e);
    bucket_state_close(&r.state);
    return rc;
}
