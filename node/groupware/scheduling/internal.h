/* What the files of node/groupware/scheduling share. A scheduler is a coroutine on a worker. It plans one command at a time from one view. */
#ifndef NODE_SCHEDULING_INTERNAL_H
#define NODE_SCHEDULING_INTERNAL_H

#include "base/auto.h"
#include "node/core/runtime/frame.h"
#include "node/groupware/calendar/bindings.h"
#include "node/groupware/calendar/calendar.h"
#include "node/transport/delivery/imip/imip.h"
#include "store/schedule_job.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/room.h"
#include "node/identity/sharing/schedule_tag.h"
#include "protocol/itip/words.h"
#include "store/meetings.h"

/* RFC 6638 3.2.9. */
#define STATUS_PENDING "1.0"
#define STATUS_SENT "1.1"
#define STATUS_DELIVERED "1.2"
#define STATUS_ANSWERED "2.0"
#define STATUS_UNKNOWN_USER "3.7"
#define STATUS_FAILED "5.1"
#define STATUS_REJECTED "5.3"

enum { ATTEMPTS_MAX = 100 }; /* of one command. Each conflict means that another write has succeeded */

struct scheduling {
    struct imip_handler handler;
    const struct session_limits *limits;
    const char *hostname;
    _Atomic unsigned running;
    _Atomic bool is_stopping, is_sweeping;
    struct counter *failures;
    _Atomic unsigned failed, late; /* jobs that the last sweep could not finish, and the old ones among them */
    /* The sweep's. */
    uint64_t seen_id;
    struct number_map deferred, logged;
    int64_t retry_ms;
};

struct notice {
    struct schedule_job job; /* the owner, or 0 if there is no notice; the actor; the last UID */
    enum itip_language language;
    struct buf header, text;
};

struct scheduler {
    struct scheduling *service;
    struct worker_backend *worker;
    struct session_peer peer;
    uint64_t peer_account; /* whose request has started it, or 0 */
    struct backend_client client;
    void (*run)(struct scheduler *s);
    void *arg;
    struct frame frame;
    struct task *done; /* of whoever waits; NULL once it is posted */
    uv_timer_t patience;
    char reason[200];                    /* why its last mail was deferred */
    struct number_map refusing;          /* accounts that could not take a copy */
    const struct scheduling_write *heir; /* while it plans a write that has a predecessor */

    /* The plan. */
    struct arena arena;
    struct store_view *view;
    struct number_map times;
    struct itip itip;
    Merlion__Command *command;
    Merlion__ScheduleStep step;
    struct notice notice;
    struct buf requests;              /* struct schedule_mail, written: notices to delegates */
    struct schedule_job requests_job; /* for them, unless the plan has another */
    bool is_withdrawn; /* the job predates a restore or `user secure`: it sends no mail, and makes no new copies */
    size_t bytes;      /* of items, uncompressed */
    int error;         /* it must not be committed */
};

/* ---- scheduler.c ---- */

void scheduler_start(struct worker_backend *worker, void (*run)(struct scheduler *s), void *arg, struct task *done);
/* The same from a thread that may block, until it has ended. 0, or ERR_UNAVAILABLE if the node is stopping. */
int scheduling_wait(struct services *services, void (*run)(struct scheduler *s), void *arg);
/* Posts `done` after this time at the latest. */
void scheduler_release_after(struct scheduler *s, uint64_t ms);
struct calendar_caller scheduler_caller(struct scheduler *s);
/* Drops the last plan with its arena, and opens a new view. */
int plan_begin(struct scheduler *s, uint64_t actor);
/* Records an error, and returns whether there is none so far. */
bool plan_check(struct scheduler *s, int rc);
bool plan_is_full(const struct scheduler *s);
void plan_job_add(struct scheduler *s, struct schedule_job *job);
/* Closes the view. ERR_CONFLICT: plan again. */
int plan_commit(struct scheduler *s);
/* ---- copies.c: an account's copy of a meeting ---- */

struct copy {
    struct store_account account;
    struct dav_item item; /* version 0: there is none */
    struct slice text;
    struct itip_meeting *meeting;
    struct bindings bindings;
    struct slice organizer_id;   /* from its schedule tag or bindings; empty: the address decides */
    struct slice former_address; /* of a renamed organizer: it is in `text`, and replaced in `meeting` */
};
struct itip_meeting *meeting_parse(struct scheduler *s, struct slice text);
/* False: the account is gone. Skips the item with the version `except`. */
bool copy_find(struct scheduler *s, uint64_t account, struct slice uid, uint64_t except, struct copy *c_r);
void copy_read(struct scheduler *s, struct copy *c);
/* By organizer_id. False: it has none, or the account is gone. */
bool copy_organizer_find(struct scheduler *s, const struct copy *c, struct store_account *a_r);
bool copy_is_organized_by(struct scheduler *s, const struct copy *c, const struct store_account *organizer);
bool copy_is_writable(struct scheduler *s, const struct copy *c);
static inline bool copy_is_edited(const struct copy *c)
{
    return c->meeting && c->meeting->top->raw.n == 0;
}
/* Plans a CHECK or a DELETE, on the condition that the copy is as it was read. */
Merlion__DavChange *copy_change(struct scheduler *s, const struct copy *c, Merlion__DavChange__Action action);
/* The same for a PUT. NULL: the result exceeds a limit. */
Merlion__DavChange *copy_put(struct scheduler *s, const struct copy *c, const struct itip_meeting *m, bool keeps_tag);
void inbox_add(struct scheduler *s, const struct copy *c, const struct itip_meeting *m, enum itip_method method);
/* Sets SCHEDULE-STATUS in the party's properties of that name. */
void status_set(const struct itip_meeting *m, const char *name, const struct itip_party *party, const char *status);

/* ---- renames.c ---- */

/* Sets c->former_address. */
void renames_detect(struct scheduler *s, struct copy *c);
/* m: a version of that copy, or NULL. */
void renames_apply(struct scheduler *s, const struct copy *c, const struct itip_meeting *m);

/* ---- history.c ---- */

/* For an account without a copy: whether a mailed invitation precedes the meeting's cancellation, or the deletion of its copy. */
bool history_supersedes(struct scheduler *s, const struct copy *c, const struct itip_meeting *request);

/* ---- roster.c: the accounts behind attendees' addresses ---- */

struct roster {
    struct roster_member {
        uint64_t account;
        struct slice address;
        bool is_list;
    } * members; /* by account */
    size_t n;
};
/* The organizer's colleagues, through the lists that the organizer may send to. A lost address counts as a list of the one who was
 * invited by it. b: of the organizer's copy, or NULL for the members of all lists. */
struct roster roster_make(struct scheduler *s, const struct itip_meeting *m, const struct bindings *b);
bool roster_has(const struct roster *roster, uint64_t account);
/* The account's addresses in two meetings, and its lists in the roster. Each may be NULL. */
const struct itip_party *party_make(struct scheduler *s, const struct store_account *a, const struct itip_meeting *m,
                                    const struct itip_meeting *other, const struct roster *roster);

/* Whether the user is the owner, or a delegate who may write. */
bool acts_for(struct scheduler *s, uint64_t user, uint64_t owner);

/* ---- record.c ---- */

struct record {
    struct dav_item item; /* version 0: there is none yet, and the organizer's copy is taken to be what was sent */
    uint64_t sequence;    /* the highest that was sent */
    uint64_t digest;      /* itip_digest of what was sent last; 0: the meeting was canceled */
    struct slice guests;  /* the accounts and rooms that were given a copy, and the outsiders */
    bool is_mailed;       /* an attendee has had it only by mail, and so goes by SEQUENCE */
    struct slice value;
};
struct record record_read(struct scheduler *s, uint64_t organizer, struct slice uid);
/* Whether the attendees have `m`, which may be NULL. */
bool record_matches(struct scheduler *s, const struct record *r, const struct itip_meeting *m);
/* Takes the first guest who still exists off the list. */
bool record_guest_next(struct scheduler *s, struct slice *guests, struct store_account *a_r);
/* Adds the outsiders who were invited, and whom `m` does not name, to its first entry. */
void record_outsiders_add(struct scheduler *s, const struct record *r, const struct itip_meeting *m);
/* Plans the record for `m`, with the roster and r->guests; or, if `m` is NULL, for a canceled meeting. */
void record_write(struct scheduler *s, const struct record *r, const struct itip_meeting *m, uint64_t sequence,
                  const struct roster *roster);

/* ---- notices.c ---- */

enum itip_language language_of(struct scheduler *s, uint64_t account);
/* Tells the owner, and the actor unless that is 0, when the plan commits. */
void notice_add(struct scheduler *s, uint64_t owner, uint64_t actor, const struct itip_meeting *m, struct slice address,
                enum itip_failure failure, struct slice detail);
/* Tells those who answer for c's owner, except the actor, if `m` is about to replace `c` with something new to answer. */
void notice_delegates(struct scheduler *s, const struct copy *c, const struct itip_meeting *m,
                      const struct itip_party *party, uint64_t actor);
/* Moves the plan's notice into a job of the same owner, and those for delegates into any job. */
void notice_attach(struct scheduler *s, struct schedule_job *job);
void notice_clear(struct notice *n);

/* ---- rooms.c ---- */

/* Why a room declines, if it does. */
struct refusal {
    enum itip_failure failure;
    struct slice detail;
};
/* Writes the room's answers into `m`, and plans its copy, if that is needed. */
struct refusal room_book(struct scheduler *s, const struct copy *c, struct itip_meeting *m,
                         const struct itip_party *party);
/* For a direct write. False: the room is taken. */
bool room_admits(struct scheduler *s, const struct copy *c, struct itip_meeting *m, const struct itip_party *party);

/* ---- leavers.c ---- */

/* For s->heir: replaces a room's missing copy by its booking for the predecessor, which the new one then overwrites. */
void room_inherit(struct scheduler *s, struct copy *c, const struct store_account *organizer);

/* ---- reminders.c ---- */

/* Adds the default reminder to the entries of `after` that the party now accepts, and marks those whose reminder they remove. */
void reminders_add(struct scheduler *s, uint64_t account, const struct itip_meeting *before,
                   const struct itip_meeting *after, const struct itip_party *party);

/* ---- organize.c ---- */

/* Completes edit->after, lists in the job whom the change concerns, and plans the record. Either meeting may be NULL. */
void organize(struct scheduler *s, struct itip_edit edit, const struct copy *old, bool may_mail,
              struct schedule_job *job);

/* ---- steps. Each begins at s->step.progress, and advances it ---- */

/* deliver.c: makes the accounts' copies agree with the organizer's `m`, which gets statuses and rooms' answers. */
void deliver_copies(struct scheduler *s, const struct schedule_job *job, struct itip_meeting *m,
                    const struct bindings *b);
void deliver_step(struct scheduler *s, const struct schedule_job *job);
/* Edits c->meeting. False: the reply does not apply. */
bool reply_record(struct scheduler *s, struct copy *c, const struct itip_meeting *reply, const struct itip_party *party,
                  bool is_mailed);
/* Records a reply in the organizer's copy, and adds to `job` who is to see it. False: it does not apply. */
bool deliver_reply(struct scheduler *s, struct copy *organizer, const struct itip_meeting *reply, uint64_t attendee,
                   struct slice mailed_by, struct schedule_job *job);
/* incoming.c */
bool mail_is_from_organizer(struct slice from, struct slice organizer);
void incoming_step(struct scheduler *s, const struct schedule_job *job);
/* mailed.c: applies the organizer's own REQUEST or CANCEL to their copy. */
void mailed_apply(struct scheduler *s, const struct schedule_job *job, struct copy *c,
                  const struct itip_meeting *message);
/* review.c */
void review_step(struct scheduler *s, const struct schedule_job *job);
/* outgoing.c: also commits. is_held: earlier mail to outsiders is waiting. ERR_BUSY: deferred. */
int outgoing_step(struct scheduler *s, const struct schedule_job *job, bool is_held);
void outgoing_reply_add(struct scheduler *s, struct schedule_job *job, const struct itip_meeting *reply,
                        bool is_outside);
/* Appends to a job's mails one that repeats the colleague's copy. */
void outgoing_copy_add(struct scheduler *s, const struct store_account *guest, struct buf *mails);

/* ---- jobs.c ---- */

int64_t job_age_s(const struct scheduler *s, const struct schedule_job *job);
bool job_is_expired(const struct scheduler *s, const struct schedule_job *job);
size_t jobs_count(struct scheduler *s, uint64_t actor, uint64_t owner); /* owner 0: any */
/* Runs the jobs of one meeting, oldest first. key: imip_key of its UID. */
void jobs_run(struct scheduler *s, uint64_t key);

#endif
