/* Start, loop turn, stop. */
#include "replication/core/core.h"

#include "base/clock.h"

#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HEARTBEAT_MS = 100,
    ELECTION_MS = 500,
    WRITE_WAIT_MS = 30000,
    VOTERS_TARGET = 3,
    HANDOVER_MS = 3000,
    REPLACE_AFTER_MS = 60000,
    PREFER_AFTER_MS = 60000,
    DEAD_AFTER_MS = 1000,
    BULK_DEAD_MS = 5000,
    HOUR_MS = 3600 * 1000
};

void core_fatal(struct replication *r, int status, const char *why)
{
    if (atomic_exchange(&r->failed, true))
        return;
    log_event(LOG_ERROR, "fatal", LOG_E("error", status), LOG_S("why", why));
    if (r->c.fatal)
        r->c.fatal(r->c.arg, status, why);
}

/* ---- turns ---- */

/* Does anything wait for a moment that only ticks notice? */
static bool busy(struct replication *r)
{
    return r->life != CORE_RUNNING || proposals_open(r) || reads_open(r) || r->gone.leader != 0 || r->syncing ||
           lost_asks(r) || r->membership.step != CHANGE_IDLE || !list_empty(&r->digests) || !list_empty(&r->statuses);
}

static void tick_cb(uv_timer_t *h);

/* The timer repeats for when there are no turns any more. */
static void pace(struct replication *r)
{
    int64_t now = clock_steady_ms(), due = ticks_raft_due(r, now);
    if (busy(r) && due > r->ticked_ms + CORE_TICK_MS)
        due = r->ticked_ms + CORE_TICK_MS;
    if (due == r->tick_due_ms)
        return;
    r->tick_due_ms = due;
    uv_update_time(&r->loop.uv);
    uv_timer_start(&r->tick, tick_cb, due > now ? (uint64_t)(due - now) : 0, CORE_TICK_MS);
}

static void turn(struct replication *r)
{
    if (r->life == CORE_CLOSING || atomic_load(&r->failed))
        return;
    core_raft_turn(r);
    elections_turn(r);
    duplicate_turn(r);
    if (!atomic_load(&r->admission_pending)) {
        member_requests_turn(r);
        proposals_turn(r);
        reads_turn(r);
    }
    commits_turn(r);
    zone_rule_turn(r);
    raft_guard_flush(&r->guard);
    pace(r);
}

static void prepare_cb(uv_prepare_t *h)
{
    turn(h->data);
}

static void handover_step(struct replication *r, int64_t now);

static void tick(struct replication *r, int64_t now)
{
    r->ticked_ms = now;
    if (r->life == CORE_CLOSING || atomic_load(&r->failed)) {
        handover_step(r, now);
        return;
    }
    core_raft_tick(r);
    lost_tick(r, now);
    proposals_tick(r, now);
    reads_tick(r, now);
    membership_tick(r, now);
    core_roster_tick(r, now);
    kept_tick(r, now);
    torn_log_tick(r);
    core_sync_tick(r);
    status_applied(r, now);
    contact_tick(r, now);
    lag_tick(r, now);
    zone_rule_tick(r, now);
    lease_tick(r, now);
    gone_tick(r, now);
    tell_tick(r);
    keys_tick(r, now);
    status_now_update(r);
    handover_step(r, now);
}

static void tick_cb(uv_timer_t *h)
{
    struct replication *r = h->data;
    int64_t now = clock_steady_ms();
    r->tick_due_ms = 0;
    if (now >= ticks_raft_due(r, now)) {
        r->raft_ticked_ms = now;
        raft_guard_tick(&r->guard);
    }
    tick(r, now);
}

/* A follower's timer hardly ever fires: it ticks when it is awake anyway. */
static void check_cb(uv_check_t *h)
{
    struct replication *r = h->data;
    int64_t now = clock_steady_ms();
    turn(r);
    if (now - r->ticked_ms >= r->c.heartbeat_ms)
        tick(r, now);
}

static void applier_has_news(void *arg)
{
    struct replication *r = arg;
    struct applier_news n;
    applier_take(r->applier, &n);
    if (n.cluster_changed && r->life != CORE_CLOSING) /* first: results may be subject to a new acknowledge.zones */
        core_peers_refresh(r);
    while (n.results) {
        struct applier_result *x = n.results;
        n.results = x->next;
        proposals_result(r, x);
        bytes_unref(&x->result);
        mem_free(x);
    }
    if (r->life == CORE_CLOSING)
        return;
    core_sync_news(r, &n);
    reads_applied(r);
    status_applied(r, clock_steady_ms());
    status_now_update(r);
}

static void applier_missing(void *arg)
{
    struct replication *r = arg;
    if (r->life != CORE_CLOSING)
        bulk_missing_kick(r->bulk);
}

static void applier_changed(void *arg, const struct store_change *c)
{
    struct replication *r = arg;
    if (r->c.changed)
        r->c.changed(r->c.arg, c);
}

static void applier_judged(void *arg, uint64_t account, const struct body_hash *hash, bool junk)
{
    struct replication *r = arg;
    if (r->c.judged)
        r->c.judged(r->c.arg, account, hash, junk);
}

static void applier_account_barred(void *arg, uint64_t account)
{
    struct replication *r = arg;
    if (r->c.account_barred)
        r->c.account_barred(r->c.arg, account);
}

static void applier_cluster_changed(void *arg)
{
    struct replication *r = arg;
    core_roster_keep(r);
    if (r->c.cluster_changed)
        r->c.cluster_changed(r->c.arg);
}

static void applier_queue_changed(void *arg, bool retry)
{
    struct replication *r = arg;
    if (r->c.queue_changed)
        r->c.queue_changed(r->c.arg, retry);
}

static void any_fatal(void *arg, int status, const char *why)
{
    core_fatal(arg, status, why);
}

/* ---- start ---- */

static struct replication *replication_new(const struct replication_config *c, struct store *s, struct blob_log *b)
{
    struct replication *r = mem_zalloc(sizeof *r);
    r->c = *c;
    r->data_dir = mem_strdup(c->data_dir);
    r->advertise = mem_strdup(c->advertise ? c->advertise : "");
    r->hostname = mem_strdup(c->hostname ? c->hostname : "");
    r->zone = mem_strdup(c->zone ? c->zone : "");
    r->listen = mem_strdup(c->listen ? c->listen : "");
    size_t n = strlen(c->data_dir) + sizeof "/raft";
    r->raft_dir = mem_alloc(n);
    snprintf(r->raft_dir, n, "%s/raft", c->data_dir);
    r->c.heartbeat_ms = c->heartbeat_ms ? c->heartbeat_ms : HEARTBEAT_MS;
    r->c.election_ms = c->election_ms ? c->election_ms : ELECTION_MS;
    r->c.write_wait_ms = c->write_wait_ms ? c->write_wait_ms : WRITE_WAIT_MS;
    r->c.voters_target = c->voters_target ? c->voters_target : VOTERS_TARGET;
    r->c.dead_after_ms = c->dead_after_ms ? c->dead_after_ms : DEAD_AFTER_MS;
    r->prefer_after_ms = c->prefer_after_ms ? c->prefer_after_ms : PREFER_AFTER_MS;
    r->replace_after_ms = c->replace_after_ms ? c->replace_after_ms : REPLACE_AFTER_MS;
    r->store = s;
    r->blobs = b;
    r->healing = store_is_aside(c->data_dir);
    r->started_ms = clock_steady_ms();
    r->fresh_last = &r->fresh;
    r->mark.fd = -1;
    pthread_mutex_init(&r->now_lock, NULL);
    core_peers_init(r);
    status_init(r);
    proposals_init(r);
    reads_init(r);
    list_init(&r->zone_rule.barriers);
    member_requests_init(r);
    return r;
}

static void replication_delete(struct replication **rp)
{
    struct replication *r = PTR_TAKE(*rp);
    while (r->fresh) {
        struct applier_entry *e = r->fresh;
        r->fresh = e->next;
        mem_free(e);
    }
    applier_free(&r->applier);
    mark_close(&r->mark);
    if (r->member)
        identity_close(&r->identity);
    member_reports_close(r);
    pthread_mutex_destroy(&r->now_lock);
    buf_close(&r->shared_config);
    mem_free(r->data_dir);
    mem_free(r->raft_dir);
    mem_free(r->advertise);
    mem_free(r->hostname);
    mem_free(r->zone);
    mem_free(r->listen);
    mem_free(r);
}

static int applier_begin(struct replication *r)
{
    struct applier_config c = {.store = r->store,
                               .blobs = r->blobs,
                               .mark = &r->mark,
                               .data_dir = r->data_dir,
                               .node = r->identity.node_id,
                               .boot = r->boot,
                               .home = &r->loop.queue,
                               .arg = r,
                               .news = applier_has_news,
                               .missing = applier_missing,
                               .changed = applier_changed,
                               .account_barred = applier_account_barred,
                               .judged = applier_judged,
                               .cluster_changed = applier_cluster_changed,
                               .queue_changed = applier_queue_changed,
                               .fatal = any_fatal};
    return applier_start(&c, &r->applier);
}

static void body_nowhere(void *arg, const struct body_hash *hash)
{
    struct replication *r = arg;
    applier_body_nowhere(r->applier, hash);
}

static void bodies_lost(void *arg, uint64_t n)
{
    struct replication *r = arg;
    atomic_store(&r->lost, n);
}

static bool scrub_ready(void *arg)
{
    struct replication *r = arg;
    pthread_mutex_lock(&r->now_lock);
    bool level = r->now.level;
    pthread_mutex_unlock(&r->now_lock);
    return level;
}

static void scrub_report(void *arg, const struct scrub_status *s)
{
    struct replication *r = arg;
    pthread_mutex_lock(&r->now_lock);
    r->now.scrub = *s;
    pthread_mutex_unlock(&r->now_lock);
}

static int bulk_begin(struct replication *r, struct err_detail *e)
{
    char address[256];
    const char *colon = strrchr(r->listen, ':');
    if (!colon || atoi(colon + 1) <= 0)
        return err_set(e, ERR_INVALID, "peer address %s: expected HOST:PORT", r->listen);
    snprintf(address, sizeof address, "%.*s:%d", (int)(colon - r->listen), r->listen, atoi(colon + 1) + 1);
    struct bulk_config c = {.identity = &r->identity,
                            .listen = address,
                            .blobs = r->blobs,
                            .store = r->store,
                            .zone = r->zone,
                            .data_dir = r->data_dir,
                            .reserve_bytes = 2 * r->c.disk_reserve_bytes,
                            .dead_ms = BULK_DEAD_MS,
                            .arg = r,
                            .hello_ok = core_hello_ok,
                            .nowhere = body_nowhere,
                            .lost = bodies_lost,
                            .fatal = any_fatal};
    return bulk_start(&c, &r->bulk, e);
}

static void raft_closed(struct raft *raft)
{
    struct replication *r = container_of(raft, struct replication, raft);
    r->raft_closed = true;
}

/* Bodies that are being appended still come home, to a loop that has ended. */
static void bodies_wait(struct replication *r)
{
    while (r->applier && applier_pending(r->applier) > 0) {
        task_queue_run(&r->loop.queue);
        usleep(1000);
    }
    task_queue_run(&r->loop.queue);
}

/* After a failed start, on the starting thread. */
static void start_undo(struct replication *r)
{
    r->life = CORE_CLOSING;
    if (r->applier)
        applier_stop(r->applier);
    if (r->bulk)
        bulk_stop(&r->bulk);
    core_peers_close(r);
    if (r->raft_ready) {
        raft_close(&r->raft, raft_closed);
        while (!r->raft_closed)
            uv_run(&r->loop.uv, UV_RUN_ONCE);
        raft_uv_close(&r->guard.io);
    }
    loop_stop(&r->loop);
    loop_run(&r->loop);
    bodies_wait(r);
    loop_close(&r->loop);
}

static void handles_start(struct replication *r)
{
    uv_prepare_init(&r->loop.uv, &r->prepare);
    uv_check_init(&r->loop.uv, &r->check);
    uv_timer_init(&r->loop.uv, &r->tick);
    uv_timer_init(&r->loop.uv, &r->commits.timer);
    uv_timer_init(&r->loop.uv, &r->reads.timer);
    r->prepare.data = r->check.data = r->tick.data = r;
    uv_prepare_start(&r->prepare, prepare_cb);
    uv_check_start(&r->check, check_cb);
    uv_timer_start(&r->tick, tick_cb, CORE_TICK_MS, CORE_TICK_MS);
    reports_start(r);
}

/* The applier first (libraft hands entries over while it starts), then the log, then whoever may ask. */
static int member_start(struct replication *r, struct err_detail *e)
{
    int rc = loop_init(&r->loop, "raft");
    if (rc != 0)
        return err_set(e, rc, "cannot create the replication event loop: %s", err_text(rc));
    if ((rc = core_mark_open(r, e)) == 0 && (rc = applier_begin(r)) == 0 && (rc = core_raft_open(r, e)) == 0 &&
        (rc = bulk_begin(r, e)) == 0 && (rc = core_raft_start(r, e)) == 0)
        rc = core_peers_start(r, e);
    lost_ask(r);
    if (rc != 0) {
        start_undo(r);
        return rc;
    }
    handles_start(r);
    status_now_update(r);
    r->scrub = scrub_start(&(struct scrub_config){.data_dir = r->data_dir,
                                                  .store = r->store,
                                                  .blobs = r->blobs,
                                                  .bytes_per_s = r->c.scrub_bytes_per_s,
                                                  .interval_s = r->c.scrub_interval_s,
                                                  .arg = r,
                                                  .ready = scrub_ready,
                                                  .report = scrub_report});
    if ((rc = loop_start(&r->loop)) != 0)
        err_panic(__FILE__, __LINE__, "cannot start the replication thread");
    bulk_missing_kick(r->bulk);
    return 0;
}

int replication_start(const struct replication_config *c, struct store *s, struct blob_log *b, struct replication **r_r,
                      struct err_detail *e)
{
    if (replication_given_up(c->data_dir))
        return err_set(e, ERR_STALE, REPLICATION_FENCED);
    struct replication *r = replication_new(c, s, b);
    int rc = identity_load(c->data_dir, &r->identity, e);
    r->member = rc == 0;
    if (rc == 0 && c->format_max && c->format_max < r->identity.format_max)
        r->identity.format_max = c->format_max;
    if (rc == 0)
        rc = identity_boot_next(r->data_dir, (uint64_t)clock_wall_ms(), &r->boot, e);
    if (rc == 0)
        rc = duplicate_start(r, e);
    if (rc == 0) {
        trust_get(r->identity.trust, &r->kept_roster);
        trust_invited_set(r->identity.trust, core_invited, r);
        rc = member_start(r, e);
    }
    if (rc == ERR_NOTFOUND && !r->member)
        rc = 0; /* no member yet: answers "unavailable" until init or join and a new start */
    if (rc != 0) {
        replication_delete(&r);
        return rc;
    }
    *r_r = r;
    return 0;
}

/* ---- stop ---- */

struct stop_step {
    struct task task;
    struct replication *r;
    sem_t done;
};

static void pending_cancel(struct replication *r)
{
    proposals_cancel(r);
    reads_cancel(r);
    zone_barriers_cancel(r);
    membership_requests_cancel(r);
    status_cancel(r);
}

/* Leadership goes first, so that the others need no election; then nothing new is taken. */
static void handover_step(struct replication *r, int64_t now)
{
    if (r->life != CORE_HANDING_OVER)
        return;
    bool leader = core_is_leader(r) && core_voters(r) > 1 && !atomic_load(&r->failed);
    if (leader && now < r->handover_until_ms) {
        membership_transfer(r, membership_best_heir(r), NULL); /* nothing while one is under way */
        return;
    }
    r->life = CORE_CLOSING;
    pending_cancel(r);
    sem_post(&r->stop->done);
}

static void handover_begin(struct task *t)
{
    struct stop_step *s = container_of(t, struct stop_step, task);
    s->r->stop = s;
    replication_drain(s->r, true);
    s->r->handover_until_ms = clock_steady_ms() + HANDOVER_MS;
    s->r->life = CORE_HANDING_OVER;
    handover_step(s->r, clock_steady_ms());
}

static void close_begin(struct task *t)
{
    struct stop_step *s = container_of(t, struct stop_step, task);
    struct replication *r = s->r;
    core_peers_close(r);
    uv_close((uv_handle_t *)&r->prepare, NULL);
    uv_close((uv_handle_t *)&r->check, NULL);
    uv_close((uv_handle_t *)&r->tick, NULL);
    uv_close((uv_handle_t *)&r->commits.timer, NULL);
    uv_close((uv_handle_t *)&r->reads.timer, NULL);
    uv_close((uv_handle_t *)&r->reports.timer, NULL);
    raft_close(&r->raft, raft_closed);
    loop_stop(&r->loop);
    sem_post(&s->done);
}

static void step_run(struct replication *r, void (*run)(struct task *t))
{
    struct stop_step s = {.task.run = run, .r = r};
    sem_init(&s.done, 0, 0);
    task_post(&r->loop.queue, &s.task);
    while (sem_wait(&s.done) != 0)
        continue;
    sem_destroy(&s.done);
}

void replication_stop(struct replication **rp)
{
    struct replication *r = PTR_TAKE(*rp);
    if (!r)
        return;
    if (r->member) {
        step_run(r, handover_begin);
        scrub_stop(&r->scrub);
        applier_stop(r->applier);
        bulk_stop(&r->bulk);
        step_run(r, close_begin);
        loop_join(&r->loop);
        ENSURE(r->raft_closed);
        raft_uv_close(&r->guard.io);
        bodies_wait(r);
        pending_cancel(r);
        loop_close(&r->loop);
    }
    replication_delete(&r);
}

/* ---- bodies: the bulk loop's ---- */

/* Up to a full hour, so that the same mail that comes again and again is written once an hour. */
static int64_t kept_until(int64_t now_ms)
{
    return (now_ms / HOUR_MS + 2) * HOUR_MS;
}

void replication_body_put(struct replication *r, struct body_put *p)
{
    if (r->member) {
        if (p->until_ms == 0) {
            p->until_ms = kept_until(replication_time_ms(r));
            if (p->record)
                blob_record_keep(p->record, p->until_ms);
            else
                blob_draft_until(p->draft, p->until_ms);
        }
        p->voters = atomic_load(&r->voters);
        p->two_zones = p->voters & ZONE_RULE_TOKEN_BIT;
        bulk_body_put(r->bulk, p);
        return;
    }
    p->status = ERR_UNAVAILABLE;
    task_post(p->home, &p->task);
}

struct body_sending *replication_body_ahead(struct replication *r, struct blob_draft *d)
{
    return r->member ? bulk_body_ahead(r->bulk, d) : NULL;
}

void replication_body_get(struct replication *r, struct body_get *g)
{
    if (r->member) {
        bulk_body_get(r->bulk, g);
        return;
    }
    g->status = ERR_UNAVAILABLE;
    task_post(g->home, &g->task);
}
