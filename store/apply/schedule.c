/* Command.schedule: adds a job to the outbox of calendar scheduling, or advances one (store/schedule.h). Applier thread. */
#include "store/schedule.h"

#include "store/apply/dav_state.h"
#include "store/apply/queue_state.h"

static bool has_progress(struct store *s, uint64_t job, uint32_t expected)
{
    struct key k;
    struct slice value;
    uint32_t progress;
    return batch_get(s, TABLE_SCHEDULE, key_pair(&k, job, SCHEDULE_PROGRESS), &value) &&
           record_u32_read(value, &progress) && progress == expected;
}

static void progress_put(struct store *s, uint64_t job, uint32_t progress)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_u32_write(b, progress);
    batch_put(s, TABLE_SCHEDULE, key_pair(&k, job, SCHEDULE_PROGRESS), buf_slice(b));
}

void schedule_job_put(struct store *s, uint64_t job, uint32_t progress, struct slice value)
{
    struct key k;
    progress_put(s, job, progress);
    struct buf *b = batch_value(s);
    record_opaque_write(b, value);
    batch_put(s, TABLE_SCHEDULE, key_pair(&k, job, SCHEDULE_VALUE), buf_slice(b));
}

void schedule_job_drop(struct store *s, uint64_t job)
{
    struct key k;
    batch_del(s, TABLE_SCHEDULE, key_pair(&k, job, SCHEDULE_PROGRESS));
    batch_del(s, TABLE_SCHEDULE, key_pair(&k, job, SCHEDULE_VALUE));
}

bool schedule_command_begin(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScheduleStep *step = c->schedule;
    if (!step || s->st.format < STORE_FORMAT_DAV)
        return true;
    if (step->add.len > SCHEDULE_JOB_MAX) {
        op_refuse(r, ERR_TOOBIG, "the scheduling job is too large");
    } else if (step->job && !has_progress(s, step->job, step->if_progress)) {
        op_refuse(r, ERR_CONFLICT, "this step of the scheduling job is already done");
        r->mismatch = true;
    }
    return r->status == 0;
}

void schedule_command_end(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScheduleStep *step = c->schedule;
    if (!step || s->st.format < STORE_FORMAT_DAV || r->status)
        return;
    /* The command itself may have raised the format, or dropped the job. */
    if (step->job && !has_progress(s, step->job, step->if_progress))
        return;
    if (step->job && step->finish)
        schedule_job_drop(s, step->job);
    else if (step->job)
        progress_put(s, step->job, step->progress);
    if (step->add.len == 0 || (c->op_case == MERLION__COMMAND__OP_DELIVER && !deliver_brought_any(r)))
        return;
    schedule_job_put(s, s->modseq, 0, slice_make(step->add.data, step->add.len));
    r->modseq = s->modseq;
}
