/* iTIP messages, and their form as mail (RFC 6047). Pure. */
#include "base/base64.h"
#include "base/domain_part.h"
#include "protocol/itip/words.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"

#define BOUNDARY "=_calendar" /* neither encoding can produce it */
enum { LINE_BYTES = 57 };

static const char *const methods[ITIP_METHODS] = {"REQUEST", "CANCEL", "REPLY"};

enum itip_method itip_method_of(const struct ical_node *top)
{
    enum itip_method method = ITIP_REQUEST;
    while (method < ITIP_METHODS && !ical_value_is(top, "METHOD", methods[method]))
        method++;
    return method;
}

void itip_strip(struct ical_node *entry)
{
    static const char *const params[] = {"SCHEDULE-AGENT", "SCHEDULE-STATUS", "SCHEDULE-FORCE-SEND", ITIP_MAIL_STAMP};
    for (struct ical_node *node = entry->first, *next; node; node = next) {
        next = node->next;
        if (itip_is_personal(node) || ical_is(node, ITIP_SENT_SEQUENCE) || ical_is(node, ITIP_MAIL_STAMP))
            ical_remove(node);
        else if (ical_is(node, "ATTENDEE") || ical_is(node, "ORGANIZER"))
            for (size_t i = 0; i < sizeof params / sizeof *params; i++)
                ical_param_remove(node, params[i]);
    }
}

struct ical_node *itip_message(struct itip *t, const struct itip_meeting *m, enum itip_method method)
{
    char now[ICAL_TIME_TEXT_SIZE];
    struct ical_node *top = ical_clone(t->arena, m->top);
    ical_set(top, "METHOD", slice_str(methods[method]));
    ICAL_EACH_ENTRY(entry, top) {
        itip_strip(entry);
        ical_set(entry, "DTSTAMP", ical_time_text(t->now_s, ICAL_FORM_UTC, now));
    }
    return top;
}

/* ---- mail ---- */

static void header_write(const struct itip *t, const struct itip_mail *mail, struct buf *out)
{
    struct buf text = {0};
    struct slice domain = domain_part(mail->from);
    mime_mailbox_field_write(SLICE_LITERAL("From"), mail->from_name, mail->from, out);
    for (size_t i = 0; i < mail->to_n; i++)
        buf_printf(&text, "%s%.*s", i ? ", " : "", (int)mail->to[i].n, (const char *)mail->to[i].p);
    mime_raw_field_write(SLICE_LITERAL("To"), buf_slice(&text), out);
    buf_clear(&text);
    itip_subject_write(mail, ical_entry_next(mail->message, NULL), &text);
    mime_text_field_write(SLICE_LITERAL("Subject"), buf_slice(&text), out);
    buf_close(&text);
    buf_append_str(out, "Date: ");
    mime_date_write(t->now_s * 1000, 0, out);
    buf_printf(out, "\r\nMessage-ID: <%.*s@%.*s>\r\n", (int)mail->id.n, (const char *)mail->id.p, (int)domain.n,
               (const char *)domain.p);
    if (itip_method_of(mail->message) != ITIP_REQUEST) /* an organizer does want to hear of a vacation */
        buf_append_str(out, "Auto-Submitted: auto-generated\r\n");
    buf_append_str(out, "MIME-Version: 1.0\r\nContent-Type: multipart/alternative; boundary=\"" BOUNDARY "\"\r\n");
}

/* Outlook shows its buttons only if the calendar is an alternative with a method, and not an attachment. */
void itip_mail_write(struct itip *t, const struct itip_mail *mail, struct buf *out)
{
    AUTO_BUF text = {}, calendar = {};
    struct slice method = ical_value(mail->message, "METHOD");
    header_write(t, mail, out);
    buf_append_str(out, "\r\n--" BOUNDARY "\r\n");
    itip_text_write(t, mail, &text);
    mime_text_part_write(buf_slice(&text), out);
    buf_printf(out,
               "\r\n--" BOUNDARY "\r\nContent-Type: text/calendar; charset=UTF-8; method=%.*s\r\n"
               "Content-Transfer-Encoding: base64\r\n\r\n",
               (int)method.n, (const char *)method.p);
    mime_lines_write(ical_written(mail->message), &calendar);
    for (struct slice rest = buf_slice(&calendar); rest.n > 0; rest = slice_from(rest, LINE_BYTES)) {
        base64_encode(slice_first(rest, LINE_BYTES), out);
        buf_append_str(out, "\r\n");
    }
    buf_append_str(out, "--" BOUNDARY "--\r\n");
}
