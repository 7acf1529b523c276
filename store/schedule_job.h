/* The stored form of a scheduling job (store/schedule.h). Its steps are its accounts, and then its mails. Pure. */
#ifndef STORE_SCHEDULE_JOB_H
#define STORE_SCHEDULE_JOB_H

#include "base/buf.h"
#include "base/mem.h"

/* The numbers are stored. */
enum schedule_kind {
    SCHEDULE_CHANGE, /* the organizer has changed `before` to `after`: updates the accounts' copies, and tells attendees */
    SCHEDULE_REPLY,    /* shows the accounts the new answers, and mails the reply `after` */
    SCHEDULE_INCOMING, /* applies the message `after`, which the accounts have received */
    SCHEDULE_REVIEW, /* reconciles the owner's meetings whose UIDs are in `after`, one for each of `accounts` (store/meetings.h) */
    SCHEDULE_KINDS
};

enum { SCHEDULE_METHODS = 3 };
struct schedule_mail {
    uint8_t method; /* enum itip_method */
    bool is_forced, is_outside;
    bool is_from_copy;  /* the meeting's addresses do not reach this colleague, so the mail repeats their own copy */
    bool is_notice;     /* `to` is a whole message for the job's owner and actor */
    bool has_recipient; /* of a notice: it is for the address (bytes) that precedes the message in `to` instead */
    uint64_t group;     /* recipients in one group are invited to the same occurrences */
    struct slice to;
    uint64_t mark; /* its store_address_mark when the job was created */
};

struct schedule_job {
    enum schedule_kind kind;
    uint64_t owner;     /* in whose name mail is sent */
    uint64_t actor;     /* who was logged in, or 0 */
    uint64_t organizer; /* the account with the organizer's copy, or 0 */
    int64_t created_s;
    uint64_t epoch; /* store_schedule_epoch at that time; 0 for SCHEDULE_INCOMING */
    struct slice uid, from, before, after;
    struct slice accounts; /* u64 each */
    struct slice mails;    /* by schedule_mail_write */
};

/* In schedule_job.accounts. For a change: SCHEDULE-FORCE-SEND. For a reply: the whole copy is updated. For a review: also without a
 * record. For an incoming message, from format 8 on: the account's mail is marked as an impostor's. */
#define ACCOUNT_FORCED (UINT64_C(1) << 63)
static inline size_t job_account_count(const struct schedule_job *job)
{
    return job->accounts.n / sizeof(uint64_t);
}
static inline uint64_t job_account(const struct schedule_job *job, size_t i)
{
    return get_le64(job->accounts.p + i * sizeof(uint64_t));
}

struct slice schedule_job_pack(struct arena *a, const struct schedule_job *job);
/* The result points into the value. */
bool schedule_job_unpack(struct slice value, struct schedule_job *job_r);
void schedule_mail_write(const struct schedule_mail *mail, struct buf *out);
/* Takes the first one off the list. A malformed one ends the list. */
bool schedule_mail_next(struct slice *list, struct schedule_mail *mail_r);

#endif
