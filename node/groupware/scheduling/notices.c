/* Tells a user by plain mail, which every client shows, whom a change has not reached and why. The failures of one command make one
 * notice, which commits with it as a job. On a scheduler. */
#include "base/arena_take.h"
#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"
#include "store/attributes.h"
#include "store/preferences.h"

enum { TEXT_MAX = 128 * 1024, UID_LINE_MAX = 500 };

enum itip_language language_of(struct scheduler *s, uint64_t account)
{
    struct slice value;
    if (store_attribute_get(s->view, owner_account(account),
                            SLICE_LITERAL(PREFERENCE_ATTRIBUTE_PREFIX "interfaceLanguage"), &value) != 0 ||
        value.n == 0)
        (void)store_attribute_get(s->view, owner_account(account),
                                  SLICE_LITERAL(PREFERENCE_ATTRIBUTE_PREFIX "language"), &value);
    return slice_istarts(value, SLICE_LITERAL("\"zh")) ? ITIP_CHINESE : ITIP_ENGLISH;
}

void notice_clear(struct notice *n)
{
    buf_close(&n->header);
    buf_close(&n->text);
    *n = (struct notice){0};
}

static void meeting_begin(struct notice *n, const struct itip_meeting *m, struct slice uid)
{
    struct buf line = {0};
    if (n->job.uid.n == 0) {
        itip_heading_write(n->language, m, &line);
        mime_text_field_write(SLICE_LITERAL("Subject"),
                              slice_first(buf_slice(&line), slice_find(buf_slice(&line), '\n')), &n->header);
        buf_clear(&line);
    } else {
        buf_append_byte(&n->text, '\n');
    }
    mime_line_write(uid, UID_LINE_MAX, &line);
    mime_text_field_write(SLICE_LITERAL("X-Merlion-Meeting"), buf_slice(&line), &n->header);
    buf_close(&line);
    itip_heading_write(n->language, m, &n->text);
    buf_append_byte(&n->text, '\n');
    n->job.uid = uid;
}

void notice_add(struct scheduler *s, uint64_t owner, uint64_t actor, const struct itip_meeting *m, struct slice address,
                enum itip_failure failure, struct slice detail)
{
    struct notice *n = &s->notice;
    if (!m || !has_records(s) || (n->job.owner && n->job.owner != owner) || room_get(s->view, owner, NULL) ||
        buf_len(&n->text) > TEXT_MAX)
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

static struct slice message_make(struct scheduler *s, const struct store_account *owner)
{
    struct slice domain = domain_part(owner->address);
    struct buf out = {0};
    unsigned long long random[2];
    random_bytes(random, sizeof random);
    buf_printf(&out, "From: Calendar <MAILER-DAEMON@%.*s>\r\n", (int)domain.n, (const char *)domain.p);
    mime_mailbox_field_write(SLICE_LITERAL("To"), SLICE_LITERAL(""), owner->address, &out);
    buf_append_slice(&out, buf_slice(&s->notice.header));
    buf_append_str(&out, "Date: ");
    mime_date_write(replication_clock_ms(s->worker->services->replication), 0, &out);
    buf_printf(&out, "\r\nMessage-ID: <calendar.%llx.%llx@%.*s>\r\n", random[0], random[1], (int)domain.n,
               (const char *)domain.p);
    buf_append_str(&out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
    mime_text_part_write(buf_slice(&s->notice.text), &out);
    return arena_take(&s->arena, &out);
}

/* It comes first, so that no deferred mail holds it up. */
void notice_attach(struct scheduler *s, struct schedule_job *job)
{
    struct store_account owner;
    struct buf mails = {0};
    if (!job->owner || job->owner != s->notice.job.owner)
        return;
    if (store_account_get(s->view, job->owner, &owner) == 0)
        schedule_mail_write(&(struct schedule_mail){.is_notice = true, .to = message_make(s, &owner)}, &mails);
    buf_append_slice(&mails, job->mails);
    job->mails = arena_take(&s->arena, &mails);
    notice_clear(&s->notice);
}
