#include "node/transfer/migration/runner.h"

#include "base/clock.h"
#include "base/domain_part.h"
#include "base/json.h"
#include "base/log.h"
#include "node/transfer/migration/child.h"
#include "node/transfer/migration/schedule.h"
#include "node/core/runtime/attribute_update.h"
#include "replication/condition.h"
#include "store/attribute_value.h"

#include <stdio.h>

enum {
    RUNS_MAX = IMPORTS_MAX - 2, /* leaves some for mailctl import */
    DOMAIN_RUNS_MAX = 4,        /* and one more for a requested pass */
    CANDIDATES_MAX = 64,        /* that one tick reads */
    PROGRESS_MS = 5000,
    BARRIER_MS = 5000,
    UPDATE_ROUNDS = 3,
};

struct run {
    struct migration_due due; /* account 0: the slot is free */
    char domain[MIGRATION_DOMAIN_SIZE], name[MIGRATION_NAME_SIZE];
    json_t *job;
    int64_t serial; /* the user's, at the start */
    uint64_t term;
    enum migration_pass pass;
    int64_t begun_ms; /* replication_trusted_ms */
    int64_t write_ms; /* when progress is recorded next, by the steady clock */
    bool is_writing, is_recorded;
    struct migration_child child;
    struct attribute_update update;
};

struct migration_runner {
    struct loop *loop;
    struct services *services;
    struct imports *imports;
    const char *(*refusal_text)(const char *text);
    uint64_t term;        /* 0: not the leader */
    uint64_t synced_term; /* in which the last read barrier began */
    bool is_syncing;
    struct read_barrier barrier;
    struct migration_schedule schedule;
    struct run runs[RUNS_MAX];
};

static void run_close(struct run *run)
{
    migration_child_close(&run->child);
    json_decref(run->job);
    *run = (struct run){0};
}

/* NULL: the user has left the migration, another pass was requested, or the source was replaced. */
static json_t *run_user_read(const struct run *run, struct store_view *v, struct migration_entry *entry_r)
{
    json_auto_t *job = migration_job_read(v, slice_str(run->domain));
    json_t *user = migration_user_read(v, slice_str(run->domain), run->due.account, entry_r);
    if (json_get_int(user, "serial") != run->serial ||
        strcmp(json_get_text(job, "secret"), json_get_text(run->job, "secret")) != 0) {
        json_decref(PTR_TAKE(user));
    }
    return user;
}

/* ---- recording ---- */

/* The importer counts the folders as it reaches them, so an earlier pass may know more. */
static void progress_record(const struct run *run, json_t *user, int64_t now_ms)
{
    const json_t *line = run->child.progress;
    json_t *progress =
        json_pack("{s:I, s:b}", "term", (json_int_t)run->term, "throttled", json_get_bool(line, "throttled"));
    json_object_set_new(user, "progress", progress);
    if (run->pass != PASS_COPY && run->pass != PASS_LAST)
        return;
    if (json_get_int(line, "total") > json_get_int(user, "found"))
        json_set_int(user, "found", json_get_int(line, "total"));
    if (json_get_int(line, "done") > json_get_int(user, "done"))
        json_set_int(user, "done", json_get_int(line, "done"));
    int64_t left = json_get_int(user, "found") - json_get_int(user, "done");
    int64_t copied = json_get_int(line, "messages");
    if (copied > 0 && left > 0 && left < INT32_MAX && now_ms > run->begun_ms)
        json_set_int(progress, "left_ms", left * (now_ms - run->begun_ms) / copied);
}

/* A domain that has no room for more attributes gets no reports, but goes on migrating. */
static void report_write(struct run *run, struct store_view *v, unsigned part, struct slice value)
{
    char name[MIGRATION_NAME_SIZE];
    struct attribute_update *u = &run->update;
    const struct slice key = migration_report_name(run->due.account, part, name);
    if (!slice_eq(attribute_value(v, u->owner, name), value))
        attributes_command_add(&u->arena, u->command.attributes_set, u->owner, key, value)->optional = true;
}

/* Of a longer one, the beginning and the end are kept. */
static void protocol_log_write(struct run *run, struct store_view *v)
{
    struct slice rest = buf_slice(&run->child.log);
    for (unsigned part = 1; part <= MIGRATION_LOG_PARTS; part++) {
        const size_t room = (size_t)(MIGRATION_LOG_PARTS - part) * ATTRIBUTE_VALUE_MAX;
        report_write(run, v, part, slice_first(rest, ATTRIBUTE_VALUE_MAX));
        rest = slice_from(rest, rest.n > room + ATTRIBUTE_VALUE_MAX ? rest.n - room : ATTRIBUTE_VALUE_MAX);
    }
}

static void result_write(struct run *run, struct store_view *v, struct migration_entry entry, json_t *user,
                         int64_t now_ms)
{
    json_t *behind = migration_behind_read(v, slice_str(run->domain), run->due.account, user);
    const struct migration_outcome outcome = {run->pass, run->child.result, run->begun_ms, now_ms, behind};
    struct attribute_update *u = &run->update;
    struct slice list;
    const bool logs = json_get_bool(user, "logs");
    migration_pass_record(run->job, user, &outcome);
    const bool has_list = migration_behind_record(user, &outcome, &u->arena, &list);
    attribute_update_write(u, migration_user_value(&u->arena, entry, user));
    json_decref(behind);
    if (has_list)
        report_write(run, v, 0, list);
    if (logs)
        protocol_log_write(run, v);
    if (migration_user_has_failed(user))
        log_event(LOG_WARN, "migration failed", LOG_S("domain", run->domain), LOG_U("account", run->due.account),
                  LOG_S("why", json_get_text(user, "error")));
}

static int record_decide(struct attribute_update *u, struct store_view *v, struct slice)
{
    struct run *run = container_of(u, struct run, update);
    const int64_t now_ms = replication_trusted_ms(u->services->replication);
    struct migration_entry entry;
    json_auto_t *user = run_user_read(run, v, &entry);
    if (!user)
        return 0;
    if (run->child.result) {
        result_write(run, v, entry, user, now_ms);
    } else {
        progress_record(run, user, now_ms);
        attribute_update_write(u, migration_user_value(&u->arena, entry, user));
    }
    return 0;
}

static void record_done(struct attribute_update *u, enum attribute_update_outcome outcome, int)
{
    struct run *run = container_of(u, struct run, update);
    run->is_writing = false;
    run->is_recorded = run->child.result && outcome == ATTRIBUTE_UPDATE_DECIDED;
    run->write_ms = clock_steady_ms() + PROGRESS_MS;
}

/* The term keeps a deposed leader from recording its refused writes as the user's failure. */
static void record_start(struct migration_runner *r, struct run *run)
{
    run->is_writing = true;
    run->update = (struct attribute_update){.services = r->services,
                                            .home = &r->loop->queue,
                                            .owner = owner_domain(slice_str(run->domain)),
                                            .name = (const char *)migration_entry_name(run->due.account, run->name).p,
                                            .rounds_max = UPDATE_ROUNDS,
                                            .synced = true,
                                            .term = run->term,
                                            .decide = record_decide,
                                            .done = record_done};
    attribute_update_start(&run->update);
}

static void run_tend(struct migration_runner *r, struct run *run, struct store_view *v)
{
    struct migration_entry entry;
    json_t *user = run->term == r->term && !run->is_recorded ? run_user_read(run, v, &entry) : NULL;
    if (!user) {
        run_close(run);
        return;
    }
    json_decref(user);
    const bool was_running = run->child.pid != 0;
    migration_child_poll(&run->child);
    if ((was_running && run->child.result) || clock_steady_ms() >= run->write_ms)
        record_start(r, run);
}

/* ---- starting ---- */

/* Leaves the slot free if the pass is no longer due. */
static void run_start(struct migration_runner *r, struct run *run, struct store_view *v, struct migration_due due)
{
    struct store_account a;
    struct migration_entry entry;
    if (store_account_get(v, due.account, &a))
        return;
    const struct slice domain = domain_part(a.address);
    const int64_t now_ms = replication_trusted_ms(r->services->replication);
    json_auto_t *job = migration_job_read(v, domain), *user = migration_user_read(v, domain, a.id, &entry);
    const enum migration_pass pass = migration_pass_next(job, user);
    if (user && pass != PASS_NONE && json_get_int(user, "next_ms") <= now_ms) {
        *run = (struct run){.due = due,
                            .job = json_incref(job),
                            .serial = json_get_int(user, "serial"),
                            .term = r->term,
                            .pass = pass,
                            .begun_ms = now_ms};
        snprintf(run->domain, sizeof run->domain, "%.*s", (int)domain.n, (const char *)domain.p);
        int fd = migration_child_start(&run->child, r->services->replication,
                                       &(struct migration_order){job, user, entry.source, pass});
        if (fd >= 0) {
            import_begin(r->imports, fd, &(struct buf){0}, a.id, r->term, r->refusal_text);
            run->write_ms = clock_steady_ms() + PROGRESS_MS / 2;
        }
    }
}

/* The domain with the fewest runs goes first. The last slot is kept for requested passes, and for a domain without a run. */
static struct migration_due *due_choose(struct migration_runner *r)
{
    struct migration_due *best = NULL;
    unsigned best_runs = DOMAIN_RUNS_MAX + 1;
    for (size_t k = 0; k < r->schedule.found.n && best_runs > 0; k++) {
        struct migration_due *due = &r->schedule.found.due[k];
        unsigned all = 0, of_domain = 0;
        for (const struct run *run = r->runs; due->account && run < r->runs + RUNS_MAX; run++) {
            all += run->due.account != 0;
            of_domain += run->due.domain == due->domain;
            if (run->due.account == due->account)
                due->account = 0;
        }
        const bool has_slot = due->since_ms < 0 || !of_domain || (of_domain < DOMAIN_RUNS_MAX && all + 1 < RUNS_MAX);
        if (due->account && of_domain < best_runs && has_slot) {
            best = due;
            best_runs = of_domain;
        }
    }
    return best;
}

static void runs_start(struct migration_runner *r, struct store_view *v)
{
    unsigned candidates = 0;
    for (struct run *run = r->runs; run < r->runs + RUNS_MAX; run++)
        while (!run->due.account) {
            struct migration_due *due =
                candidates++ < CANDIDATES_MAX && !imports_full(r->imports) ? due_choose(r) : NULL;
            if (!due)
                return;
            if (!imports_have(r->imports, due->account)) /* that of a killed child may still be writing */
                run_start(r, run, v, *due);
            due->account = 0;
        }
}

static void synced(struct task *t)
{
    container_of(t, struct migration_runner, barrier.task)->is_syncing = false;
}

/* Has this node applied all that the previous leader imported? A cluster that never had a migration does not ask. */
static bool is_synced(struct migration_runner *r, struct store_view *v)
{
    struct slice changed;
    if (r->is_syncing || store_attribute_get(v, owner_cluster(), SLICE_LITERAL(MIGRATION_CHANGED), &changed))
        return false;
    if (r->synced_term == r->term && r->barrier.status == 0)
        return true;
    r->synced_term = r->term;
    r->is_syncing = true;
    r->barrier = (struct read_barrier){
        .task.run = synced, .home = &r->loop->queue, .deadline_ms = clock_steady_ms() + BARRIER_MS};
    replication_read(r->services->replication, &r->barrier);
    return false;
}

static bool has_runs(const struct migration_runner *r)
{
    for (const struct run *run = r->runs; run < r->runs + RUNS_MAX; run++)
        if (run->due.account)
            return true;
    return false;
}

static void runner_tick(struct migration_runner *r, const struct replication_now *now)
{
    AUTO_VIEW v = nullptr;
    r->term = now->is_leader && now->clock_known ? now->term : 0;
    if (!r->term && !has_runs(r)) {
        migration_schedule_close(&r->schedule);
        return;
    }
    if (store_view_open(r->services->store, &v))
        return;
    for (struct run *run = r->runs; run < r->runs + RUNS_MAX; run++)
        if (run->due.account && !run->is_writing)
            run_tend(r, run, v);
    if (r->term && is_synced(r, v)) {
        migration_schedule_step(&r->schedule, v, replication_trusted_ms(r->services->replication));
        runs_start(r, v);
    } else {
        migration_schedule_close(&r->schedule);
    }
}

static int runner_run(struct background_job *job)
{
    struct migration_runner *r = job->state;
    runner_tick(r, &job->now);
    if (!r->term)
        job->waits_for = "leadership";
    if (r->schedule.found.failed)
        err_set(&job->work_error, 0, "users whose last pass failed: %u; see mailctl migration status",
                r->schedule.found.failed);
    if (r->schedule.found.failing)
        condition_add(&job->conditions, CONDITION_MIGRATION_FAILING,
                      "users whose migration keeps failing: %u, the first in %s", r->schedule.found.failing,
                      r->schedule.found.failing_domain);
    return 0;
}

struct migration_runner *migration_runner_new(struct loop *loop, struct services *s, struct imports *imports,
                                              const char *(*refusal_text)(const char *text))
{
    struct migration_runner *r = mem_alloc(sizeof *r);
    *r = (struct migration_runner){.loop = loop, .services = s, .imports = imports, .refusal_text = refusal_text};
    return r;
}

static void runner_close(struct background_job *job)
{
    struct migration_runner *r = job->state;
    for (struct run *run = r->runs; run < r->runs + RUNS_MAX; run++)
        if (run->due.account)
            run_close(run);
    migration_schedule_close(&r->schedule);
    mem_free(r);
}

const struct background_calls migration_job = {.run = runner_run, .close = runner_close};
