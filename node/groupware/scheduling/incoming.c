/* Applies a mailed REQUEST, CANCEL or REPLY, whose From is verified, if that sender is entitled to the change (RFC 6047 3).
 * On a scheduler. */
#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"
#include "node/transport/senders/impostor.h"
#include "protocol/mime/compose.h"

struct incoming {
    struct scheduler *scheduler;
    const struct schedule_job *job;
    struct itip_meeting *message;
    enum itip_method method;
    struct slice organizer;
    struct roster roster;
    struct copy copy;
    bool is_marked; /* the account's mail has the warning of an impostor */
};

/* The account behind an address, if the submitter may speak for it; else 0. */
static uint64_t principal_of(struct incoming *in, struct slice address)
{
    struct scheduler *s = in->scheduler;
    struct store_account a;
    if (!in->job->actor || !colleague_find(s->view, in->job->actor, address, &a))
        return 0;
    return calendar_address_is(s->view, &a, in->job->from) || acts_for(s, in->job->actor, a.id) ? a.id : 0;
}

static bool has_same_organizer(struct incoming *in)
{
    struct scheduler *s = in->scheduler;
    struct store_account a;
    if (in->copy.organizer_id.n > 0)
        return copy_organizer_find(s, &in->copy, &a) && calendar_address_is(s->view, &a, in->organizer);
    return slice_ieq(itip_address(itip_organizer(in->copy.meeting)), in->organizer) ||
           (colleague_find(s->view, in->copy.account.id, in->organizer, &a) && copy_is_organized_by(s, &in->copy, &a));
}

static void room_request(struct incoming *in, struct itip_meeting *m, const struct itip_party *party)
{
    struct scheduler *s = in->scheduler;
    struct schedule_job job = {.kind = SCHEDULE_REPLY, .owner = in->copy.account.id, .uid = in->job->uid};
    uint64_t account = principal_of(in, in->organizer);
    struct copy organizer;
    struct refusal refusal = room_book(s, &in->copy, m, party);
    notice_delegates(s, &in->copy, m, party, in->job->actor);
    struct buf reason = {0};
    const struct itip_meeting *reply =
        in->method == ITIP_REQUEST ? itip_reply(&s->itip, in->copy.meeting, m, party) : NULL;
    if (!reply)
        return;
    itip_failure_write(language_of(s, account), refusal.failure, refusal.detail, &reason);
    ICAL_EACH_ENTRY(entry, reply->top)
        if (itip_answer_is(ical_property(entry, "ATTENDEE"), "DECLINED"))
            ical_set_text(entry, "COMMENT", buf_slice(&reason));
    buf_close(&reason);
    if (copy_find(s, account, job.uid, 0, &organizer) && copy_is_organized_by(s, &organizer, &organizer.account))
        (void)deliver_reply(s, &organizer, reply, job.owner, (struct slice){0}, &job);
    outgoing_reply_add(s, &job, reply, false);
    plan_job_add(s, &job);
}

/* iCloud gives its organizers relay addresses, and sends their mail from an address of its own. */
bool mail_is_from_organizer(struct slice from, struct slice organizer)
{
    return slice_ieq(from, organizer) || (slice_ieq(from, SLICE_LITERAL("noreply@email.apple.com")) &&
                                          slice_ieq(domain_part(organizer), SLICE_LITERAL("imip.me.com")));
}

/* The message keeps its sender's DTSTAMP, with which history.c compares later ones. */
static void message_file(struct incoming *in)
{
    struct scheduler *s = in->scheduler;
    int64_t now_s = s->itip.now_s;
    struct ical_time sent;
    if (ical_time_read(ical_value(in->message->entries.slots[0].node, "DTSTAMP"), &sent))
        s->itip.now_s = sent.s;
    inbox_add(s, &in->copy, in->message, in->method);
    s->itip.now_s = now_s;
}

/* A calendar shows the name in ORGANIZER, which need not be that in From. */
static bool poses_as_colleague(struct incoming *in)
{
    struct scheduler *s = in->scheduler;
    AUTO_BUF header = {};
    const struct impostor *found = nullptr;
    struct impostor_mark mark;
    struct slice judged = {};
    for (struct ical_node *entry = ical_entry_next(in->message->top, nullptr); entry && !found;
         entry = ical_entry_next(in->message->top, entry)) {
        const struct slice name = ical_param(ical_property(entry, "ORGANIZER"), "CN");
        if (buf_len(&header) > 0 && slice_eq(name, judged))
            continue;
        judged = name;
        buf_clear(&header);
        mime_mailbox_field_write(SLICE_LITERAL("From"), name, in->job->from, &header);
        struct impostor_check check = {.names = s->worker->services->colleague_names,
                                       .view = s->view,
                                       .header = buf_slice(&header),
                                       .verdict = VERDICT_PASS};
        while (impostor_find(&check, in->copy.account.id, &found, &mark) == ERR_BUSY)
            frame_yield(&s->frame);
        impostor_check_close(&check);
        frame_yield(&s->frame);
    }
    return found != nullptr;
}

static void request_apply(struct incoming *in)
{
    struct scheduler *s = in->scheduler;
    struct copy *c = &in->copy;
    uint64_t organizer = principal_of(in, in->organizer);
    bool is_room = room_get(s->view, c->account.id, NULL);
    if (is_room ? !colleague_is(s->view, organizer, c->account.id)
                : !organizer && !mail_is_from_organizer(in->job->from, in->organizer))
        return;
    if (calendar_address_is(s->view, &c->account, in->organizer) || (c->item.version && !has_same_organizer(in)))
        return;
    if (!c->item.version && in->method == ITIP_REQUEST && history_supersedes(s, c, in->message))
        return;
    if (in->is_marked || poses_as_colleague(in))
        in->message = itip_warning_add(&s->itip, in->message, language_of(s, c->account.id));
    if (in->method == ITIP_CANCEL && !c->item.version && copy_is_writable(s, c))
        message_file(in); /* it may have overtaken its invitation */
    const struct itip_party *party = party_make(s, &c->account, in->message, c->meeting, &in->roster);
    struct itip_meeting *m = itip_mail_apply(&s->itip, c->meeting, in->message, party);
    if (m && is_room && in->method == ITIP_CANCEL && copy_is_writable(s, c))
        message_file(in);
    if (m && is_room) {
        room_request(in, m, party);
    } else if (m && !itip_is_exhausted(&s->itip) && !slice_eq(ical_written(m->top), c->text) &&
               copy_is_writable(s, c) && copy_put(s, c, m, false)) {
        notice_delegates(s, c, m, party, in->job->actor);
        message_file(in);
    }
}

/* The submitter of a reply is among the job's accounts, so that their own copy shows the answer. */
static void reply_apply(struct incoming *in)
{
    struct scheduler *s = in->scheduler;
    struct copy *c = &in->copy;
    struct schedule_job job = {.kind = SCHEDULE_REPLY, .uid = in->job->uid};
    uint64_t attendee = principal_of(in, itip_address(ical_property(in->message->entries.slots[0].node, "ATTENDEE")));
    uint64_t sender = principal_of(in, in->job->from);
    /* Outlook omits ORGANIZER. A room answers only through its calendar, where conflicts are checked. */
    if (!c->meeting || (in->organizer.n > 0 && !has_same_organizer(in)) || room_get(s->view, attendee, NULL) ||
        room_get(s->view, sender, NULL))
        return;
    if (copy_is_organized_by(s, c, &c->account)) {
        if (deliver_reply(s, c, in->message, attendee, in->job->from, &job))
            plan_job_add(s, &job);
    } else if (attendee == c->account.id &&
               reply_record(s, c, in->message, party_make(s, &c->account, c->meeting, in->message, NULL), true)) {
        reminders_add(s, attendee, meeting_parse(s, c->text), c->meeting,
                      party_make(s, &c->account, c->meeting, NULL, NULL));
        copy_put(s, c, c->meeting, false);
    }
}

/* Exchange names an occurrence of an all-day series by its local midnight. */
static void dates_align(struct incoming *in)
{
    enum { DATE_LENGTH = 8 };
    const struct ical_node *master =
        in->message->master || !in->copy.meeting ? in->message->master : in->copy.meeting->master;
    if (ical_value(master, "DTSTART").n != DATE_LENGTH)
        return;
    in->message = itip_open(&in->scheduler->itip, ical_clone(&in->scheduler->arena, in->message->top));
    ICAL_EACH_ENTRY(entry, in->message->top) {
        ICAL_EACH_PROPERTY(id, entry, "RECURRENCE-ID") {
            ical_value_set(id, slice_first(id->value, DATE_LENGTH));
            ical_param_remove(id, "TZID");
            ical_param_set(id, "VALUE", SLICE_LITERAL("DATE"));
        }
    }
    itip_reindex(&in->scheduler->itip, in->message);
}

/* Clients expect a URI. */
static void addresses_repair(struct scheduler *s, const struct itip_meeting *m)
{
    ICAL_EACH_ENTRY(entry, m->top)
        ICAL_EACH_PROPERTY(p, entry, NULL)
            if ((ical_is(p, "ORGANIZER") || ical_is(p, "ATTENDEE")) && p->value.n > 0 &&
                slice_eq(slice_trim(p->value), itip_address(p)))
                ical_value_set(p, itip_mailto(&s->arena, itip_address(p)));
}

void incoming_step(struct scheduler *s, const struct schedule_job *job)
{
    struct itip_meeting *message = meeting_parse(s, job->after);
    struct incoming in = {.scheduler = s, .job = job, .organizer = itip_address(itip_organizer(message))};
    if (!message || !itip_has_one_organizer(message) || itip_is_exhausted(&s->itip)) {
        s->step.progress = (uint32_t)job_account_count(job);
        return;
    }
    addresses_repair(s, message);
    in.method = itip_method_of(message->top);
    in.roster = roster_make(s, in.method == ITIP_REPLY ? NULL : message, NULL);
    for (; s->step.progress < job_account_count(job) && !plan_is_full(s); s->step.progress++) {
        in.message = message;
        s->itip.copied = 0;
        uint64_t listed = job_account(job, s->step.progress), account = listed & ~ACCOUNT_FORCED;
        in.is_marked = listed != account;
        bool is_own = account == job->actor && in.method != ITIP_REPLY;
        if (!copy_find(s, is_own ? principal_of(&in, in.organizer) : account, job->uid, 0, &in.copy))
            continue;
        dates_align(&in);
        if (is_own) { /* in a step of its own, because the rooms' answers change this copy */
            mailed_apply(s, job, &in.copy, in.message);
            s->step.progress++;
            return;
        }
        (in.method == ITIP_REPLY ? reply_apply : request_apply)(&in);
    }
}
