/* The job that reconciles undeleted, restored and imported meetings with their records (store/meetings.h). Any thread. */
#include "store/meetings.h"

#include "base/clock.h"
#include "store/schedule.h"

bool meetings_review_add(struct arena *a, Merlion__Command *command, bool is_import)
{
    const Merlion__DavWrite *w = command->dav_write;
    struct schedule_job job = {.kind = SCHEDULE_REVIEW, .created_s = clock_wall_ms() / 1000};
    AUTO_BUF accounts = {}, uids = {};
    for (size_t i = 0; i < w->n_changes; i++) {
        const Merlion__DavItem *item = w->changes[i]->item;
        if (!item || !item->schedule_tag[0] || item->end_s < job.created_s)
            continue;
        job.owner = w->changes[i]->account;
        buf_put_u64(&accounts, job.owner | (is_import ? 0 : ACCOUNT_FORCED));
        buf_put_bytes(&uids, slice_make(item->uid.data, item->uid.len));
    }
    job.accounts = buf_slice(&accounts);
    job.after = buf_slice(&uids);
    if (job.owner) {
        struct slice packed = schedule_job_pack(a, &job);
        merlion__schedule_step__init(command->schedule = arena_alloc(a, sizeof *command->schedule));
        command->schedule->add = (ProtobufCBinaryData){packed.n, (uint8_t *)packed.p};
    }
    return job.owner != 0;
}
