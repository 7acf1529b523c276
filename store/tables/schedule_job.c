/* The stored form of a scheduling job. Pure. */
#include "store/schedule_job.h"

#include "base/arena_take.h"

enum { VERSION = 1, MAIL_FORCED = 1, MAIL_OUTSIDE = 2, MAIL_MARKED = 4, MAIL_FROM_COPY = 8, MAIL_NOTICE = 16 };

struct slice schedule_job_pack(struct arena *a, const struct schedule_job *job)
{
    struct buf b = {0};
    const struct slice parts[] = {job->uid, job->from, job->before, job->after, job->accounts, job->mails};
    buf_put_u8(&b, VERSION);
    buf_put_u8(&b, (uint8_t)job->kind);
    buf_put_u64(&b, job->owner);
    buf_put_u64(&b, job->actor);
    buf_put_u64(&b, job->organizer);
    buf_put_u64(&b, (uint64_t)job->created_s);
    buf_put_u64(&b, job->epoch);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        buf_put_bytes(&b, parts[i]);
    return arena_take(a, &b);
}

bool schedule_job_unpack(struct slice value, struct schedule_job *job_r)
{
    struct reader r = {.in = value};
    struct slice *parts[] = {&job_r->uid,   &job_r->from, &job_r->before, &job_r->after, &job_r->accounts,
                             &job_r->mails, NULL};
    uint8_t version = read_u8(&r);
    job_r->kind = read_u8(&r);
    job_r->owner = read_u64(&r);
    job_r->actor = read_u64(&r);
    job_r->organizer = read_u64(&r);
    job_r->created_s = (int64_t)read_u64(&r);
    job_r->epoch = read_u64(&r);
    for (size_t i = 0; parts[i]; i++)
        *parts[i] = read_bytes(&r, value.n);
    return !r.failed && version == VERSION && job_r->kind < SCHEDULE_KINDS;
}

void schedule_mail_write(const struct schedule_mail *mail, struct buf *out)
{
    buf_put_u8(out, mail->method);
    buf_put_u8(out, (uint8_t)(((mail->is_notice ? mail->has_recipient : mail->is_forced) ? MAIL_FORCED : 0) |
                              (mail->is_outside ? MAIL_OUTSIDE : 0) | (mail->mark ? MAIL_MARKED : 0) |
                              (mail->is_from_copy ? MAIL_FROM_COPY : 0) | (mail->is_notice ? MAIL_NOTICE : 0)));
    buf_put_u64(out, mail->group);
    buf_put_bytes(out, mail->to);
    if (mail->mark)
        buf_put_u64(out, mail->mark);
}

bool schedule_mail_next(struct slice *list, struct schedule_mail *mail_r)
{
    struct reader r = {.in = *list};
    mail_r->method = read_u8(&r);
    uint8_t flags = read_u8(&r);
    mail_r->is_outside = flags & MAIL_OUTSIDE;
    mail_r->is_from_copy = flags & MAIL_FROM_COPY;
    mail_r->is_notice = flags & MAIL_NOTICE;
    mail_r->is_forced = !mail_r->is_notice && flags & MAIL_FORCED;
    mail_r->has_recipient = mail_r->is_notice && flags & MAIL_FORCED; /* one stored bit serves both */
    mail_r->group = read_u64(&r);
    mail_r->to = read_bytes(&r, list->n);
    mail_r->mark = flags & MAIL_MARKED ? read_u64(&r) : 0;
    r.failed |= mail_r->method >= SCHEDULE_METHODS;
    *list = r.failed ? SLICE_LITERAL("") : r.in;
    return !r.failed;
}
