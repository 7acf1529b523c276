/* Mirrors a domain's pending scheduling jobs, by id. A job may also have accounts of other domains: the target gets 0 for these, and
 * the source goes on with them. A job is not sent if it is very large, or its id is taken; the mirror then waits for its end.
 *
 * A value is the progress (u32) and the job, with global ids. Its epoch is 1 if it is withdrawn, and each of its accounts is followed
 * by a byte for ACCOUNT_FORCED. Any thread; changes on the applier's. */
#include "store/account/dav_mirror.h"
#include "store/schedule.h"

enum { JOB_BYTES_MAX = 2 << 20 };

/* 0: it is no account of the domain. */
static uint64_t global_of(const struct mirror_place *p, uint64_t account)
{
    return colleague_global(p, account & ~ACCOUNT_FORCED);
}

/* False: nothing is left to do for the domain. */
static bool job_export(const struct mirror_place *p, struct schedule_job job, uint32_t progress, struct buf *out)
{
    AUTO_ARENA a = {};
    AUTO_BUF accounts = {};
    job.epoch = store_schedule_job_is_withdrawn(p->view, &job);
    job.owner = global_of(p, job.owner);
    job.actor = global_of(p, job.actor);
    job.organizer = global_of(p, job.organizer);
    bool has_work = job.owner != 0;
    for (size_t i = 0; i < job_account_count(&job); i++) {
        uint64_t global = global_of(p, job_account(&job, i));
        has_work |= global && i >= progress;
        buf_put_u64(&accounts, global);
        buf_put_u8(&accounts, (job_account(&job, i) & ACCOUNT_FORCED) != 0);
    }
    job.accounts = buf_slice(&accounts);
    if (has_work) {
        struct slice packed = schedule_job_pack(&a, &job);
        buf_put_u32(out, progress);
        buf_append(out, packed.p, packed.n <= JOB_BYTES_MAX ? packed.n : 0);
    }
    return has_work;
}

static void job_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    struct store_schedule_job stored;
    struct schedule_job job;
    for (uint64_t id = scan->from.n >= 8 ? get_be64(scan->from.p) : 0;
         store_schedule_job_next(p->view, id, &stored) == 0; id = stored.id + 1)
        if (schedule_job_unpack(stored.value, &job) && job_export(p, job, stored.progress, &scan->value) &&
            !value_emit(scan, key_u64(&k, stored.id)))
            return;
}

/* Takes the domain's work out of a job. False: the job stays, for other domains. */
static bool job_leave(const struct mirror_place *p, uint64_t id)
{
    struct store_schedule_job stored;
    struct schedule_job job;
    AUTO_BUF accounts = {};
    if (store_schedule_job_next(p->view, id, &stored) != 0 || stored.id != id)
        return true;
    if (!schedule_job_unpack(stored.value, &job))
        return false;
    bool stays = job.owner && !global_of(p, job.owner);
    for (size_t i = 0; i < job_account_count(&job); i++) {
        uint64_t account = global_of(p, job_account(&job, i)) ? 0 : job_account(&job, i);
        stays |= !job.owner && (account & ~ACCOUNT_FORCED);
        buf_put_u64(&accounts, account);
    }
    job.accounts = buf_slice(&accounts);
    if (stays)
        schedule_job_put(p->store, id, stored.progress, schedule_job_pack(&p->store->command_arena, &job));
    else
        schedule_job_drop(p->store, id);
    return !stays;
}

/* False: the account has not arrived. */
static bool account_import(const struct mirror_place *p, uint64_t *id)
{
    uint64_t global = *id;
    *id = mirror_account_local(p, global);
    return *id || !global;
}

static void job_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct schedule_job job;
    AUTO_BUF accounts = {};
    uint64_t id = item->key.n == 8 ? get_be64(item->key.p) : 0;
    if (id == 0 || id > p->modseq || !schedule_job_unpack(slice_from(item->value, 4), &job))
        return;
    bool is_valid = account_import(p, &job.owner) && account_import(p, &job.actor) && account_import(p, &job.organizer);
    bool has_work = job.owner != 0;
    uint32_t progress = get_le32(item->value.p);
    for (struct reader in = {.in = job.accounts}; is_valid && in.in.n > 0;) {
        uint64_t account = read_u64(&in), forced = read_u8(&in) ? ACCOUNT_FORCED : 0;
        is_valid = !in.failed && account_import(p, &account);
        has_work |= account && buf_len(&accounts) / 8 >= progress;
        buf_put_u64(&accounts, account | forced);
    }
    job.accounts = buf_slice(&accounts);
    job.epoch += store_schedule_epoch(p->view, job.owner, job.actor);
    if (is_valid && has_work && job.created_s >= 0 && job_leave(p, id))
        schedule_job_put(p->store, id, progress, schedule_job_pack(&p->store->command_arena, &job));
}

static void job_remove(const struct mirror_place *p, struct slice key)
{
    (void)job_leave(p, get_be64(key.p));
}

const struct mirror_section dav_job_section = {
    .name = "dav.job",
    .scope = MIRROR_DOMAIN_LAST,
    .scan = job_scan,
    .put = job_put,
    .remove = job_remove,
};
