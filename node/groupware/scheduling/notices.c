/* Tells a user by plain mail, which every client shows, whom a change has not reached and why. The failures of one command make one
 * notice, which commits with it as a job. Delegates hear of requests in the same way. On a scheduler. */
#include "base/arena_take.h"
#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"
#include "node/identity/sharing/grants.h"
#include "protocol/backend_senders.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"
#include "store/preferences.h"

enum { TEXT_MAX = 128 * 1024, UID_LINE_MAX = 500, DELEGATES_MAX = 20 };

enum itip_language language_of(struct scheduler *s, uint64_t account)
{
    return preference_is_chinese(s->view, account) ? ITIP_CHINESE : ITIP_ENGLISH;
}

void notice_clear(struct notice *n)
{
    buf_close(&n->header);
    buf_close(&n->text);
    *n = (struct notice){0};
}

static void subject_write(struct slice text, struct buf *out)
{
    mime_text_field_write(SLICE_LITERAL("Subject"), slice_first(text, slice_find(text, '\n')), out);
}

static void meeting_begin(struct notice *n, const struct itip_meeting *m, struct slice uid)
{
    AUTO_BUF line = {};
    if (n->job.uid.n == 0) {
        itip_heading_write(n->language, m, &line);
        subject_write(buf_slice(&line), &n->header);
        buf_clear(&line);
    } else {
        buf_append_byte(&n->text, '\n');
    }
    mime_line_write(uid, UID_LINE_MAX, &line);
    mime_text_field_write(SLICE_LITERAL("X-Merlion-Meeting"), buf_slice(&line), &n->header);
    itip_heading_write(n->language, m, &n->text);
    buf_append_byte(&n->text, '\n');
    n->job.uid = uid;
}

void notice_add(struct scheduler *s, uint64_t owner, uint64_t actor, const struct itip_meeting *m, struct slice address,
                enum itip_failure failure, struct slice detail)
{
    struct notice *n = &s->notice;
    if (!m || (n->job.owner && n->job.owner != owner) || room_get(s->view, owner, NULL) || buf_len(&n->text) > TEXT_MAX)
        return;
    struct slice uid = ical_value(m->entries.slots[0].node, "UID");
    n->job.owner = owner;
    n->job.actor = actor;
    n->language = language_of(s, owner);
    if (!slice_eq(uid, n->job.uid))
        meeting_begin(n, m, arena_copy(&s->arena, uid));
    buf_printf(&n->text, "%.*s: ", (int)address.n, (const char *)address.p);
    itip_failure_write(n->language, failure, detail, &n->text);
    buf_append_str(&n->text, buf_len(&n->text) > TEXT_MAX ? "\n...\n" : "\n");
}

static struct slice message_make(struct scheduler *s, const struct store_account *owner, const struct notice *n)
{
    struct slice domain = domain_part(owner->address);
    struct buf out = {0};
    unsigned long long random[2];
    random_bytes(random, sizeof random);
    buf_printf(&out, "From: Calendar <MAILER-DAEMON@%.*s>\r\n", (int)domain.n, (const char *)domain.p);
    mime_mailbox_field_write(SLICE_LITERAL("To"), SLICE_LITERAL(""), owner->address, &out);
    buf_append_slice(&out, buf_slice(&n->header));
    buf_append_str(&out, "Date: ");
    mime_date_write(replication_clock_ms(s->worker->services->replication), 0, &out);
    buf_printf(&out, "\r\nMessage-ID: <calendar.%llx.%llx@%.*s>\r\n", random[0], random[1], (int)domain.n,
               (const char *)domain.p);
    buf_append_str(&out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
    mime_text_part_write(buf_slice(&n->text), &out);
    return arena_take(&s->arena, &out);
}

/* The first entry that waits for an answer, and did not before, or not at this time. The owner alone can answer a private one. */
static const struct ical_node *request_find(struct itip *t, const struct itip_meeting *before,
                                            const struct itip_meeting *m, const struct itip_party *party)
{
    const struct ical_node *found = NULL;
    ICAL_EACH_ENTRY(entry, m->top) {
        const struct ical_node *old = itip_occurrence(t, before, itip_id(entry));
        const struct ical_node *attendee = itip_attendee(entry, party, false);
        if (ical_property(entry, "CLASS") && !ical_value_is(entry, "CLASS", "PUBLIC"))
            return NULL;
        if (!found && attendee && itip_answer_is(attendee, "NEEDS-ACTION") && !itip_is_canceled(entry) &&
            (!itip_same(t, old, entry, ITIP_TIMES) || itip_is_canceled(old) ||
             !itip_answer_is(itip_attendee(old, party, false), "NEEDS-ACTION")))
            found = entry;
    }
    return found;
}

static void request_add(struct scheduler *s, const struct copy *c, const struct ical_node *entry,
                        const struct store_account *delegate)
{
    struct notice n = {0};
    AUTO_BUF to = {};
    itip_request_write(language_of(s, delegate->id), colleague_name(s->view, &c->account), entry, &n.text);
    subject_write(buf_slice(&n.text), &n.header);
    mime_text_field_write(SLICE_LITERAL("X-Merlion-Request-For"), c->account.address, &n.header);
    if (itip_has_warning(entry))
        buf_append_str(&n.header, IMPOSTOR_FIELD ": invitation\r\n");
    buf_put_bytes(&to, delegate->address);
    buf_append_slice(&to, message_make(s, delegate, &n));
    schedule_mail_write(&(struct schedule_mail){.is_notice = true, .has_recipient = true, .to = buf_slice(&to)},
                        &s->requests);
    s->requests_job = (struct schedule_job){.owner = c->account.id, .uid = arena_copy(&s->arena, c->item.uid)};
    s->bytes += buf_len(&to);
    notice_clear(&n);
}

void notice_delegates(struct scheduler *s, const struct copy *c, const struct itip_meeting *m,
                      const struct itip_party *party, uint64_t actor)
{
    if (s->is_withdrawn)
        return;
    bool is_room = room_get(s->view, c->account.id, NULL);
    struct grant_list grants = grants_given(s->view, &s->arena, c->account.id, is_room ? DAV_ID_ANY : DAV_ID_HOME);
    const struct ical_node *entry = grants.n ? request_find(&s->itip, c->meeting, m, party) : NULL;
    AUTO(number_map) told = {};
    struct store_account a;
    for (const struct dav_grant *g = grants.all; entry && g < grants.all + grants.n && told.n < DELEGATES_MAX; g++)
        if (g->level >= DAV_LEVEL_WRITE && g->collection <= DAV_ID_CALENDAR && g->grantee != actor &&
            store_account_get(s->view, g->grantee, &a) == 0 && account_logs_in(a.state) &&
            number_map_add(&told, a.id, 0))
            request_add(s, c, entry, &a);
}

/* Notices come first, so that no deferred mail holds them up. */
void notice_attach(struct scheduler *s, struct schedule_job *job)
{
    struct store_account owner;
    if (job->owner && job->owner == s->notice.job.owner) {
        if (store_account_get(s->view, job->owner, &owner) == 0)
            schedule_mail_write(&(struct schedule_mail){.is_notice = true, .to = message_make(s, &owner, &s->notice)},
                                &s->requests);
        notice_clear(&s->notice);
    }
    if (buf_len(&s->requests) == 0)
        return;
    buf_append_slice(&s->requests, job->mails);
    job->mails = arena_take(&s->arena, &s->requests);
    s->requests = (struct buf){0};
}
