/* Sends a job's mail (RFC 6047) through a submission session, as JMAP does, so that all its rules apply. The delivery commits with
 * the job's progress. On a scheduler. */
#include "base/arena_take.h"
#include "base/log.h"
#include "node/identity/auth/protocols.h"
#include "node/mailbox/mailstore/email.h"
#include "node/groupware/scheduling/internal.h"
#include "protocol/mime/idn.h"
#include "protocol/smtp/submit.h"

#include <stdio.h>

enum { BATCH_MAX = 50, STATUS_ATTEMPTS = 3, LOOKUP_PATIENCE_S = 120 };

_Static_assert((int)SCHEDULE_METHODS == (int)ITIP_METHODS, "schedule_mail_next checks the method");

struct sending {
    struct scheduler *scheduler;
    const struct schedule_job *job;
    struct schedule_mail first;
    struct slice to[BATCH_MAX];
    uint64_t marks[BATCH_MAX];
    const char *statuses[BATCH_MAX], *reasons[BATCH_MAX];
    bool has_passed_on[BATCH_MAX]; /* since the job was created */
    bool is_last;                  /* no mail follows these recipients */
    const struct itip_meeting *content;
    struct itip_mail mail;
    uint64_t account; /* that submits it; 0: none may */
    const char *user;
    struct smtp_submit smtp;
    int write_status;
    bool is_waiting, is_deferred;
};

void outgoing_reply_add(struct scheduler *s, struct schedule_job *job, const struct itip_meeting *reply,
                        bool is_outside)
{
    struct schedule_mail mail = {
        .method = ITIP_REPLY, .is_outside = is_outside, .to = itip_address(itip_organizer(reply))};
    struct buf list = {0};
    mail.mark = binding_mark(s->view, &s->arena, mail.to);
    schedule_mail_write(&mail, &list);
    job->mails = arena_take(&s->arena, &list);
    job->from = itip_address(ical_property(reply->entries.slots[0].node, "ATTENDEE"));
    itip_warning_remove(reply); /* it is not for the organizer */
    job->after = ical_written(reply->top);
}

void outgoing_copy_add(struct scheduler *s, const struct store_account *guest, struct buf *mails)
{
    struct schedule_mail mail = {.is_from_copy = true, .group = guest->id, .to = guest->address};
    mail.mark = binding_mark(s->view, &s->arena, mail.to);
    if (!room_get(s->view, guest->id, NULL))
        schedule_mail_write(&mail, mails);
}

/* ---- the message ---- */

/* Takes the recipients of one message off the list. */
static bool batch_take(struct sending *g, struct slice *list)
{
    struct schedule_mail next;
    if (!schedule_mail_next(list, &g->first))
        return false;
    g->to[0] = g->first.to;
    g->marks[0] = g->first.mark;
    g->mail.to_n = 1;
    for (struct slice rest = *list;
         g->mail.to_n < BATCH_MAX && g->mail.to_n < g->scheduler->service->limits->recipients_max; *list = rest) {
        if (!schedule_mail_next(&rest, &next) || next.group != g->first.group || next.method != g->first.method ||
            next.is_from_copy || g->first.is_notice || next.is_outside != g->first.is_outside ||
            next.is_forced != g->first.is_forced)
            break;
        g->marks[g->mail.to_n] = next.mark;
        g->to[g->mail.to_n++] = next.to;
    }
    g->is_last = list->n == 0;
    return true;
}

static const struct itip_meeting *copy_repeat(struct sending *g)
{
    struct scheduler *s = g->scheduler;
    struct store_account guest, organizer;
    struct copy c;
    if (!colleague_find(s->view, g->job->owner, g->first.to, &guest) || !copy_find(s, guest.id, g->job->uid, 0, &c) ||
        store_account_get(s->view, g->job->owner, &organizer) != 0 || !copy_is_organized_by(s, &c, &organizer))
        return NULL;
    g->first.method = itip_is_attending(c.meeting, NULL) ? ITIP_REQUEST : ITIP_CANCEL;
    g->mail.is_update = true;
    return c.meeting;
}

static const struct itip_meeting *content_make(struct sending *g, const struct itip_meeting *before,
                                               const struct itip_meeting *after)
{
    struct itip *t = &g->scheduler->itip;
    const struct itip_party party = {.address = g->first.to};
    if (g->first.method == ITIP_REPLY)
        return after;
    if (g->first.is_from_copy)
        return copy_repeat(g);
    struct itip_meeting *old = itip_view(t, before, &party), *now = itip_view(t, after, &party);
    g->mail.is_update = old != NULL;
    g->mail.before = old;
    return g->first.method == ITIP_CANCEL ? itip_cancellations(t, old, now, !after)
                                          : itip_updates(t, g->first.is_forced ? NULL : old, now);
}

static bool may_submit(struct store_view *v, uint64_t id, struct store_account *a_r)
{
    return store_account_get(v, id, a_r) == 0 && a_r->state == ACCOUNT_ACTIVE && !protocol_is_off(v, a_r, "submission");
}

/* By an operator, for a leaver or their successor. */
static bool is_ordered(const struct schedule_job *job)
{
    return job->kind == SCHEDULE_CHANGE && job->actor == 0;
}

/* A delegate's mail is the owner's. Others who may write to the calendar send it under their own address. */
static void sender_choose(struct sending *g)
{
    struct scheduler *s = g->scheduler;
    struct store_account actor, owner;
    if (is_ordered(g->job) ? store_account_get(s->view, g->job->owner, &actor) != 0
                           : !may_submit(s->view, g->job->actor, &actor))
        return;
    bool is_owners = may_submit(s->view, g->job->owner, &owner) && acts_for(s, actor.id, owner.id);
    const struct store_account *sender = is_owners ? &owner : &actor;
    struct slice name = colleague_name(s->view, sender);
    g->account = sender->id;
    g->user = arena_str(&s->arena, sender->address);
    g->mail.from = is_owners ? g->job->from : slice_str(g->user);
    g->mail.from_name = slice_eq(name, sender->address) ? (struct slice){0} : arena_copy(&s->arena, name);
    ICAL_EACH_ENTRY(entry, g->mail.message) {
        struct ical_node *author = ical_property(entry, g->first.method == ITIP_REPLY ? "ATTENDEE" : "ORGANIZER");
        if (author && actor.id != g->job->owner)
            ical_param_set(author, "SENT-BY", itip_mailto(&s->arena, actor.address));
    }
}

/* Every node writes the same bytes, so the repetition of a delivery to a long list is recognized. */
static struct slice text_make(struct sending *g)
{
    struct scheduler *s = g->scheduler;
    struct buf text = {0};
    buf_printf(&text, "calendar.%llx.%x.%llx", (unsigned long long)s->step.job, s->step.if_progress,
               (unsigned long long)g->job->created_s);
    g->mail.id = arena_take(&s->arena, &text);
    itip_mail_write(&s->itip, &g->mail, &text);
    s->itip.copied = 0;
    return arena_take(&s->arena, &text);
}

/* ---- the host of the session ---- */

static void host_wake(struct session_host *h)
{
    struct sending *g = container_of(h, struct sending, smtp.host);
    if (g->is_waiting)
        frame_wake_post(&g->scheduler->frame);
    g->is_waiting = false;
}

static void host_wait(struct smtp_submit *smtp)
{
    struct sending *g = container_of(smtp, struct sending, smtp);
    g->is_waiting = true;
    (void)frame_wait(&g->scheduler->frame);
}

static int64_t host_now_ms(struct session_host *h)
{
    return replication_clock_ms(container_of(h, struct sending, smtp.host)->scheduler->worker->services->replication);
}

static bool host_turn_over(struct session_host *)
{
    return false;
}

static Merlion__ScheduleStep step_after(const struct sending *g)
{
    Merlion__ScheduleStep step = g->scheduler->step;
    step.progress += (uint32_t)g->mail.to_n;
    step.finish = g->is_last;
    return step;
}

static int host_write(struct smtp_submit *smtp, struct write *w)
{
    struct sending *g = container_of(smtp, struct sending, smtp);
    struct scheduler *s = g->scheduler;
    Merlion__ScheduleStep step = step_after(g);
    struct mailstore_write write = {.w = *w, .schedule = &step};
    write.w.op = frame_op(&s->frame, w->op.client);
    write.w.identified = w->identified = w->account_n > 1;
    mailstore_write(&s->worker->backend, &write);
    (void)frame_wait(&s->frame);
    memcpy(w->receipt, write.w.receipt, sizeof w->receipt);
    return g->write_status = write.w.op.status;
}

/* ---- sending ---- */

static void statuses_fill(struct sending *g, const char *status)
{
    for (size_t i = 0; i < g->mail.to_n; i++)
        if (!g->statuses[i])
            g->statuses[i] = status;
}

static void failure_log(const struct sending *g, struct slice to, const char *reason)
{
    log_event(LOG_WARN, "calendar mail not sent", LOG_B("from", g->job->from), LOG_B("to", to),
              LOG_S("reason", reason));
    counter_add(g->scheduler->service->failures, 1);
}

/* A full mailbox does not hold up the other recipients, and a failed lookup does so only briefly. */
static bool is_worth_retry(const struct sending *g, const struct smtp_outcome *o)
{
    return o->kind == SMTP_DEFERRED && strncmp(o->enhanced, "4.2.", 4) != 0 &&
           (strcmp(o->enhanced, "4.3.0") != 0 || job_age_s(g->scheduler, g->job) < LOOKUP_PATIENCE_S);
}

/* The batch ends before a recipient who is deferred. */
static size_t recipients_submit(struct sending *g)
{
    size_t accepted = 0;
    for (size_t i = 0; i < g->mail.to_n; i++) {
        struct smtp_client_recipient r = {.address = g->to[i]};
        if (g->has_passed_on[i]) {
            g->reasons[i] = "the address has lost its owner";
            g->statuses[i] = STATUS_UNKNOWN_USER;
        } else if (smtp_submit_recipient(&g->smtp, &r)) {
            accepted++;
        } else if (is_worth_retry(g, &r.outcome)) {
            g->is_deferred = i == 0;
            g->is_last &= i == 0;
            g->mail.to_n = i ? i : g->mail.to_n;
            break;
        } else {
            g->reasons[i] = arena_str(&g->scheduler->arena, slice_str(r.outcome.text));
            g->statuses[i] = strncmp(r.outcome.enhanced, "5.1.", 4) == 0 ? STATUS_UNKNOWN_USER : STATUS_FAILED;
        }
    }
    return accepted;
}

static struct session_peer peer_make(const struct scheduler *s, uint64_t actor)
{
    struct session_peer peer = {.address = "127.0.0.1"}; /* filters and the trace expect a client */
    uint64_t random;
    if (actor == s->peer_account)
        peer = s->peer;
    random_bytes(&random, sizeof random);
    snprintf(peer.id, sizeof peer.id, "c%015llx", (unsigned long long)(random >> 4));
    snprintf(peer.local_name, sizeof peer.local_name, "%s", s->service->hostname);
    return peer;
}

/* 0: committed. ERR_DENIED: refused for good. */
static int submit(struct sending *g)
{
    struct scheduler *s = g->scheduler;
    struct slice text = text_make(g);
    struct smtp_client_mail envelope = {.sender = g->mail.from, .utf8 = !idn_is_ascii(text)};
    struct session_peer peer = peer_make(s, g->job->actor);
    memset((void *)g->statuses, 0, sizeof g->statuses);
    memset((void *)g->reasons, 0, sizeof g->reasons);
    g->write_status = ERR_CANCELED;
    g->smtp = (struct smtp_submit){
        .host = {.wake = host_wake, .released = host_wake, .now_ms = host_now_ms, .turn_over = host_turn_over},
        .wait = host_wait,
        .write = host_write,
        .is_ordered = is_ordered(g->job),
        .mail = &envelope};
    smtp_submit_open(&g->smtp, &s->worker->backend, &peer, s->service->limits, g->account, g->user, "caldav");
    bool has_sender = smtp_submit_sender(&g->smtp), has_recipients = has_sender && recipients_submit(g) > 0;
    if (has_recipients) {
        smtp_submit_begin(&g->smtp, text.n);
        (void)smtp_submit_feed(&g->smtp, text);
    }
    smtp_submit_close(&g->smtp);
    g->smtp.mail = NULL;
    if (g->write_status == 0 || g->write_status == ERR_CONFLICT)
        return g->write_status;
    return g->smtp.outcome.kind == SMTP_FAILED || (has_sender && !has_recipients && !g->is_deferred) ? ERR_DENIED
                                                                                                     : ERR_BUSY;
}

/* A batch may be larger than the hourly limit. */
static int submit_within_rate(struct sending *g)
{
    int rc = g->account ? submit(g) : ERR_DENIED;
    while (g->write_status == ERR_BUSY && g->mail.to_n > 1) {
        g->mail.to_n /= 2;
        g->is_last = false;
        rc = submit(g);
    }
    return rc;
}

static void feed_resumed(void *)
{
}

/* Without a submission: for the server's own notices, and for the answer of a room, which cannot log in. */
static int local_deliver(struct sending *g, struct slice text, uint64_t *accounts, struct slice *addresses, unsigned n)
{
    struct scheduler *s = g->scheduler;
    struct backend *b = &s->worker->backend;
    int statuses[2] = {0};
    struct write_message message = {
        .in = b->ops->body_begin(
            b, &(struct body_in_config){.client = &s->client, .delivery = true, .room = feed_resumed}),
        .internal_ms = host_now_ms(&g->smtp.host)};
    (void)b->ops->body_feed(message.in, text);
    struct write w = {.op.client = &s->client,
                      .kind = WRITE_DELIVER,
                      .messages = &message,
                      .message_n = 1,
                      .accounts = accounts,
                      .account_n = n,
                      .account_status = statuses,
                      .recipients = addresses,
                      .recipient_n = n};
    return host_write(&g->smtp, &w);
}

/* A notice that no mailbox takes is skipped. */
static int notice_send(struct sending *g)
{
    struct scheduler *s = g->scheduler;
    uint64_t accounts[] = {g->job->owner, g->job->actor};
    struct slice addresses[2];
    struct store_account a;
    struct reader text = {.in = g->first.to};
    unsigned n = 0;
    if (g->first.has_recipient) /* by address, because the job may have moved to another cluster */
        accounts[0] = accounts[1] = store_account_find(s->view, read_bytes(&text, text.in.n), &a) == 0 ? a.id : 0;
    for (size_t i = 0; i < 2; i++) {
        if ((i == 0 || accounts[1] != accounts[0]) && store_account_get(s->view, accounts[i], &a) == 0) {
            accounts[n] = a.id;
            addresses[n++] = arena_copy(&s->arena, a.address);
        }
    }
    store_view_close(&s->view);
    int rc = n ? local_deliver(g, text.in, accounts, addresses, n) : ERR_NOTFOUND;
    if (rc == 0 || rc == ERR_CONFLICT || rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT)
        return rc;
    s->step = step_after(g);
    return store_view_open(s->worker->services->store, &s->view) ? ERR_UNAVAILABLE : plan_commit(s);
}

/* Shows the owner what became of mail to outsiders. Those who wait behind a deferred mail are pending too. Returns whether that
 * is new. */
static bool statuses_plan(struct sending *g, struct slice waiting)
{
    struct scheduler *s = g->scheduler;
    AUTO(number_map) places = {};
    struct schedule_mail mail;
    struct copy c;
    uint64_t place;
    if (!g->first.is_outside || !copy_find(s, g->job->owner, g->job->uid, 0, &c) || !c.meeting ||
        !copy_is_writable(s, &c))
        return false;
    for (size_t i = 0; i < g->mail.to_n; i++)
        number_map_add(&places, itip_address_key(g->to[i]), i);
    while (schedule_mail_next(&waiting, &mail))
        number_map_add(&places, itip_address_key(mail.to), BATCH_MAX);
    ICAL_EACH_ENTRY(entry, c.meeting->top) {
        ICAL_EACH_PROPERTY(p, entry, g->first.method == ITIP_REPLY ? "ORGANIZER" : "ATTENDEE") {
            if (!number_map_get(&places, itip_address_key(itip_address(p)), &place))
                continue;
            const char *status = place < BATCH_MAX ? g->statuses[place] : STATUS_PENDING;
            if (!ical_param_is(p, "SCHEDULE-STATUS", status) && !ical_param_is(p, "SCHEDULE-STATUS", STATUS_ANSWERED))
                ical_param_set(p, "SCHEDULE-STATUS", slice_str(status));
        }
    }
    return copy_is_edited(&c) && copy_put(s, &c, c.meeting, true);
}

static void failure_report(const struct sending *g, struct slice to, enum itip_failure failure, const char *reason)
{
    notice_add(g->scheduler, g->job->owner, g->job->actor, g->content, to, failure, slice_str(reason));
}

static void failures_report(const struct sending *g, int rc, const char *reason, struct slice waiting)
{
    AUTO(number_map) seen = {};
    struct schedule_mail mail;
    for (size_t i = 0; i < g->mail.to_n && rc != ERR_BUSY; i++)
        if (rc || g->reasons[i])
            failure_report(g, g->to[i], ITIP_NOT_SENT, g->reasons[i] ? g->reasons[i] : reason);
    while (rc == ERR_BUSY && reason[0] && schedule_mail_next(&waiting, &mail))
        if (number_map_add(&seen, itip_address_key(mail.to), 0))
            failure_report(g, mail.to, ITIP_DELAYED, reason);
}

/* rc: the outcome of the submission. A refusal advances the job here. */
static int outcome_record(struct sending *g, int rc, struct slice waiting)
{
    struct scheduler *s = g->scheduler;
    int recorded = ERR_CONFLICT;
    statuses_fill(g, rc == 0 ? STATUS_SENT : rc == ERR_BUSY ? STATUS_PENDING : STATUS_REJECTED);
    const char *reason = s->is_withdrawn ? "withdrawn by a restore or by user secure"
                         : g->account    ? g->smtp.outcome.text
                                         : "the user may not send";
    for (size_t i = 0; i < g->mail.to_n && rc != ERR_BUSY; i++)
        if (rc || g->reasons[i])
            failure_log(g, g->to[i], g->reasons[i] ? g->reasons[i] : reason);
    if (rc == ERR_BUSY)
        snprintf(s->reason, sizeof s->reason, "%.*s", (int)sizeof s->reason - 1, g->smtp.outcome.text);
    if (rc == ERR_DENIED) {
        s->step = step_after(g);
    } else {
        s->step.job = 0;
    }
    for (unsigned i = 0; i < STATUS_ATTEMPTS && recorded == ERR_CONFLICT; i++) {
        if (store_view_open(s->worker->services->store, &s->view) != 0)
            return ERR_UNAVAILABLE;
        s->command = dav_command_new(&s->arena, 0);
        s->step.add.len = 0;
        if (statuses_plan(g, rc == ERR_BUSY ? waiting : (struct slice){0}) || rc != ERR_BUSY)
            failures_report(g, rc, reason, waiting);
        recorded = s->step.job || s->notice.job.owner || s->command->dav_write->n_changes ? plan_commit(s) : 0;
    }
    return rc == ERR_DENIED ? recorded : rc;
}

static int batch_send(struct sending *g, bool is_held, bool is_expired, struct slice waiting)
{
    struct scheduler *s = g->scheduler;
    struct store_account organizer;
    for (size_t i = 0; i < g->mail.to_n; i++)
        g->has_passed_on[i] = binding_has_passed_on(s->view, &s->arena, g->to[i], g->marks[i]);
    bool answers_colleague = g->first.method == ITIP_REPLY && !g->has_passed_on[0] &&
                             colleague_find(s->view, g->job->owner, g->first.to, &organizer);
    bool is_rooms = answers_colleague && room_get(s->view, g->job->owner, NULL);
    g->mail.language = language_of(s, answers_colleague ? organizer.id : g->job->owner);
    g->mail.from = g->job->from;
    if (!is_rooms)
        sender_choose(g);
    store_view_close(&s->view);
    int rc = s->is_withdrawn                  ? ERR_DENIED
             : is_rooms                       ? local_deliver(g, text_make(g), &organizer.id, g->to, 1)
             : is_held && g->first.is_outside ? ERR_BUSY
                                              : submit_within_rate(g);
    if (rc == ERR_CONFLICT)
        return rc;
    return outcome_record(g, rc == 0 ? 0 : rc == ERR_DENIED || is_expired ? ERR_DENIED : ERR_BUSY, waiting);
}

int outgoing_step(struct scheduler *s, const struct schedule_job *job, bool is_held)
{
    struct sending g = {.scheduler = s, .job = job, .mail.to = g.to};
    const struct itip_meeting *before = meeting_parse(s, job->before), *after = meeting_parse(s, job->after);
    struct slice list = job->mails;
    bool is_expired = job_is_expired(s, job);
    s->itip.now_s = job->created_s;
    for (size_t i = job_account_count(job); i < s->step.progress && list.n > 0; i++)
        (void)schedule_mail_next(&list, &g.first);
    for (struct slice waiting = list; !plan_is_full(s) && batch_take(&g, &list); waiting = list) {
        if (g.first.is_notice)
            return notice_send(&g);
        s->itip.copied = 0;
        g.content = content_make(&g, before, after);
        if (itip_is_exhausted(&s->itip)) { /* too many differences: the attendee gets the whole meeting instead */
            s->itip.copied = 0;
            g.content = content_make(&g, NULL, after);
        }
        if (g.content) {
            g.mail.message = itip_message(&s->itip, g.content, g.first.method);
            return batch_send(&g, is_held, is_expired, waiting);
        }
        s->step.progress += (uint32_t)g.mail.to_n;
        frame_yield(&s->frame);
    }
    s->step.finish = !schedule_mail_next(&list, &g.first);
    return plan_commit(s);
}
