#include "node/backup/schedule.h"

#include "base/clock.h"
#include "node/backup/bucket_run.h"
#include "node/backup/bucket_state.h"
#include "node/cluster/problems.h"

enum { PAUSE_MS = 5000 }; /* between two runs, in case that the outcome of the first could not be recorded */

struct backup_schedule {
    struct services *services;
    struct jobs *jobs; /* its own, so that a long backup keeps no operator from restoring mail */
    struct job job;
    struct bucket_order order;
    int64_t pause_ms; /* steady */
};

static void work(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, job);
    struct err_detail e = {""};
    json_t *result;
    bucket_run(b->services, &b->order, j, &result, &e);
    json_decref(result);
}

static void tick(struct job *j)
{
    (void)j;
}

static void done(struct job *j)
{
    container_of(j, struct backup_schedule, job)->pause_ms = clock_steady_ms() + PAUSE_MS;
}

struct backup_schedule *backup_schedule_new(struct services *s, struct loop *loop, const char *node, const char *data)
{
    struct backup_schedule *b = mem_zalloc(sizeof *b);
    b->services = s;
    b->jobs = jobs_new(loop);
    b->order = (struct bucket_order){.node = node, .data = data, .scheduled = true};
    return b;
}

static void problems_add(const struct services *s, const struct bucket_state *st, struct member_problems *problems)
{
    const char *error = json_string_value(json_object_get(st->failure, "error"));
    const json_int_t lost = json_integer_value(json_object_get(st->result, "lost"));
    if (st->paused)
        member_problems_add(problems, PROBLEM_BACKUP_PAUSED, "backups to the bucket are paused: %s", st->paused);
    else if (error)
        member_problems_add(problems, PROBLEM_BACKUP_FAILING, "the last backup to the bucket failed: %s", error);
    else if (lost)
        member_problems_add(problems, PROBLEM_BACKUP_FAILING, "message bodies that the last backup lacks: %lld",
                            (long long)lost);
    if (st->damaged && !st->paused)
        member_problems_add(problems, PROBLEM_BACKUP_DAMAGED, "the backup in the bucket is damaged");
    if (!st->paused && bucket_key_is_unexported(s, st))
        member_problems_add(problems, PROBLEM_BACKUP_KEY, "a restore would need a storage key that was never exported");
}

void backup_schedule_tick(struct backup_schedule *b, const struct replication_now *now,
                          struct member_problems *problems)
{
    struct bucket_state st;
    if (!now->is_leader || !now->clock_known || !b->services->storage)
        return;
    if (bucket_state_read(b->services, &st, NULL) == 0)
        problems_add(b->services, &st, problems);
    const bool due = st.next_ms && !st.alive && st.next_ms <= replication_clock_ms(b->services->replication);
    bucket_state_close(&st);
    if (due && !jobs_busy(b->jobs) && clock_steady_ms() >= b->pause_ms) {
        b->job = (struct job){.work = work, .tick = tick, .done = done};
        job_start(b->jobs, &b->job);
    }
}

void backup_schedule_stop(struct backup_schedule *b)
{
    jobs_stop(b->jobs);
}

void backup_schedule_free(struct backup_schedule **b)
{
    if (*b)
        jobs_free(&(*b)->jobs);
    mem_free(*b);
    *b = NULL;
}
