#include "node/core/cluster/disruption.h"

#include "node/core/cluster/disruption_0_8.h"
#include "node/core/cluster/writes.h"
#include "replication/condition.h"

#include <unistd.h>

#define LOCK_SETTING "member.lock"

constexpr unsigned WAIT_MS = 2000;
constexpr unsigned POLL_US = 100 * 1000;

static const struct {
    const char *name;
    const char *setting; /* of its record, if it is a run */
    const char *title;   /* of a run; otherwise what the holder does */
} kinds[DISRUPTION_KINDS] = {
    [DISRUPTION_REPACK] = {"repack", nullptr, "is repacking"},
    [DISRUPTION_MAINTENANCE] = {"maintenance", nullptr, "has the turn for maintenance"},
    [DISRUPTION_RESTART] = {"restart", "member.restart", "rolling restart"},
    [DISRUPTION_DRILL] = {"drill", DISRUPTION_DRILL_SETTING, "failover drill"},
};

/* ---- reading ---- */

/* A lease that ends too far in the future was taken before the clocks were set back. */
static bool has_lapsed(const struct disruption *d, struct store_view *v)
{
    const int64_t left_ms = json_get_int(d->held, "deadline_ms") - d->now_ms;
    if (d->kind == DISRUPTION_REPACK && (left_ms < 0 || left_ms > 2 * DISRUPTION_LEASE_MS))
        return true;
    return !kinds[d->kind].setting && store_member_get(v, json_get_u64(d->held, "id"), &(struct store_member){}) != 0;
}

int disruption_read(const struct services *s, struct disruption *d)
{
    AUTO_VIEW v = nullptr;
    struct store_member self = {};
    struct replication_now now;
    disruption_close(d);
    const int rc = store_view_open(s->store, &v);
    if (rc)
        return rc;
    replication_now(s->replication, &now);
    (void)store_member_get(v, now.id, &self);
    d->now_ms = replication_clock_ms(s->replication);
    d->format = store_view_format(v);
    d->taker = json_pack("{s:I, s:o?, s:o?}", "id", (json_int_t)now.id, "name", json_of_slice(self.name), "renewed",
                         json_of_slice(setting_get(v, "renewed.time")));
    d->held = setting_record(v, LOCK_SETTING, &d->arena, &d->stored);
    for (enum disruption_kind k = DISRUPTION_REPACK; k < DISRUPTION_KINDS; k++) {
        if (kinds[k].setting)
            d->records[k] = arena_copy(&d->arena, setting_get(v, kinds[k].setting));
        if (json_member_is(d->held, "kind", kinds[k].name))
            d->kind = k;
    }
    disruption_0_8_read(d, v);
    if (!d->kind || has_lapsed(d, v)) {
        json_decref(PTR_TAKE(d->held));
        d->kind = DISRUPTION_NONE;
    } else if (kinds[d->kind].setting) {
        err_set(&d->why, 0, "a %s is running", kinds[d->kind].title);
    } else {
        err_set(&d->why, 0, "%s %s", json_get_text(d->held, "name"), kinds[d->kind].title);
    }
    d->is_own = d->held && json_get_u64(d->held, "id") == now.id;
    return 0;
}

void disruption_close(struct disruption *d)
{
    json_decref(d->held);
    json_decref(d->taker);
    arena_close(&d->arena);
    *d = (struct disruption){};
}

json_t *disruption_record(const struct disruption *d, enum disruption_kind kind)
{
    return d->records[kind].n ? json_loadb((const char *)d->records[kind].p, d->records[kind].n, 0, nullptr) : nullptr;
}

void disruption_conditions(const struct services *s, struct conditions *out)
{
    DISRUPTION(d);
    if (disruption_read(s, &d) == 0 && d.kind == DISRUPTION_MAINTENANCE &&
        d.now_ms > json_get_int(d.held, "deadline_ms"))
        condition_add_for(out, CONDITION_MAINTENANCE_OVERDUE, json_get_text(d.held, "name"),
                          "it has not returned from its maintenance");
}

/* ---- writing ---- */

void disruption_end(json_t *run, const char *state, json_t *error, int64_t now_ms)
{
    json_object_update_new(
        run, json_pack("{s:s, s:o*, s:I}", "state", state, "error", error, "ended_ms", (json_int_t)now_ms));
}

void disruption_holder_remove(json_t *run)
{
    json_object_del(run, "id");
    json_object_del(run, "name");
    json_object_del(run, "renewed");
}

/* A new reference. */
static json_t *lock_new(enum disruption_kind kind, const json_t *record)
{
    static const char *const shared[] = {"id", "name", "state", "started_ms", "deadline_ms"};
    json_t *lock = json_pack("{s:s}", "kind", kinds[kind].name);
    for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++)
        (void)json_object_set(lock, shared[i], json_object_get(record, shared[i]));
    return lock;
}

void disruption_command(struct disruption *d, enum disruption_kind kind, json_t *record, disruption_ending *ending,
                        struct setting_command *command_r)
{
    const bool holds = record && !json_is_integer(json_object_get(record, "ended_ms"));
    if (holds && (d->kind != kind || !kinds[kind].setting))
        json_object_update(record, d->taker);
    json_auto_t *lock = holds                        ? lock_new(kind, record)
                        : d->held && d->kind != kind ? json_incref(d->held)
                                                     : json_pack("{s:I}", "ended_ms", (json_int_t)d->now_ms);
    setting_swap_command(command_r, LOCK_SETTING, setting_record_text(lock, &d->arena), d->stored);
    if (ending && !holds)
        ending(record, &d->arena, command_r);
    if (kinds[kind].setting)
        setting_swap_add(command_r, kinds[kind].setting, setting_record_text(record, &d->arena), d->records[kind]);
    disruption_0_8_command(d, kind, command_r);
}

/* ---- runs ---- */

/* After a conflict or any other failure, the next round decides again. */
static void run_advance(struct disruption_follower *f, struct disruption *d, json_t *run)
{
    struct setting_command set;
    struct err_detail e;
    const json_t *renewed = json_object_get(run, "renewed");
    if (renewed && !json_equal(renewed, json_object_get(d->taker, "renewed")))
        disruption_end(run, "canceled", json_string("the cluster was restored or recovered"), d->now_ms);
    else if (d->kind != f->kind)
        disruption_end(run, "canceled", json_string(d->why.text), d->now_ms);
    else
        f->advance(f->job->state, run);
    if (slice_eq(setting_record_text(run, &d->arena), d->records[f->kind]))
        return;
    disruption_command(d, f->kind, run, f->ending, &set);
    int rc = ERR_UNAVAILABLE;
    for (unsigned i = 0; i < f->write_tries && rc && rc != ERR_CONFLICT && !background_is_stopping(f->job); i++)
        rc = write_command(f->job->services, &f->waiter, &set.command, nullptr, nullptr, &e);
}

/* Returns whether a run was under way. Only then is a read barrier worth its cost. */
static bool round_run(struct disruption_follower *f)
{
    struct services *s = f->job->services;
    struct err_detail e;
    DISRUPTION(d);
    replication_now(s->replication, &f->now);
    const bool is_current = f->is_following && f->now.clock_known && read_barrier_wait(s, WAIT_MS, &e) == 0;
    if (disruption_read(s, &d))
        return false;
    json_auto_t *run = disruption_record(&d, f->kind);
    const bool is_running = disruption_is_running(run);
    if (is_running)
        f->failure.text[0] = 0;
    else if (f->is_following && json_member_is(run, "state", "failed"))
        err_set(&f->failure, 0, "the %s failed: %s", kinds[f->kind].title, json_get_text(run, "error"));
    if (is_running && is_current)
        run_advance(f, &d, run);
    else if (!is_running && f->is_following)
        f->ended(f->job->state, run);
    f->has_advanced = is_running && is_current;
    f->is_following = is_running;
    return is_running;
}

void disruption_follow(struct disruption_follower *f, struct background_job *job)
{
    f->job = job;
    f->waiter.wait_ms = WAIT_MS;
    while (!background_is_stopping(job) && round_run(f))
        usleep(POLL_US);
    job->work_error = f->failure;
}
