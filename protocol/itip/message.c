/* iTIP messages, and their form as mail (RFC 6047). Pure. */
#include "base/base64.h"
#include "base/civil.h"
#include "base/domain_part.h"
#include "protocol/itip/itip.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"

#define BOUNDARY "=_calendar" /* neither encoding can produce it */
enum { LINE_BYTES = 57, TITLE_MAX = 300 };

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

static void title_write(const struct itip_mail *mail, const struct ical_node *entry, struct buf *out)
{
    const struct ical_node *attendee = ical_property(entry, "ATTENDEE");
    struct slice summary = ical_text(ical_property(entry, "SUMMARY"));
    enum itip_method method = itip_method_of(mail->message);
    buf_append_str(out, method == ITIP_CANCEL    ? "Canceled: "
                        : method == ITIP_REQUEST ? (mail->is_update ? "Updated invitation: " : "Invitation: ")
                        : itip_answer_is(attendee, "ACCEPTED")  ? "Accepted: "
                        : itip_answer_is(attendee, "DECLINED")  ? "Declined: "
                        : itip_answer_is(attendee, "TENTATIVE") ? "Tentative: "
                                                                : "Reply: ");
    mime_line_write(summary.n > 0 ? summary : SLICE_LITERAL("(no title)"), TITLE_MAX, out);
}

static void time_write(const char *label, const struct ical_node *property, struct buf *out)
{
    struct ical_time time;
    if (!property || !ical_time_read(slice_trim(property->value), &time))
        return;
    int64_t day = ical_floor_div(time.s, ICAL_DAY_S);
    int minute = (int)((time.s - day * ICAL_DAY_S) / 60);
    struct civil_date date = civil_date_of_day(day - (time.form == ICAL_FORM_DATE && ical_is(property, "DTEND")));
    buf_printf(out, "%s: %04d-%02d-%02d", label, date.year, date.month, date.day);
    if (time.form != ICAL_FORM_DATE) {
        buf_printf(out, " %02d:%02d ", minute / 60, minute % 60);
        buf_append_slice(out, time.form == ICAL_FORM_UTC ? SLICE_LITERAL("UTC") : ical_param(property, "TZID"));
    }
    buf_append_byte(out, '\n');
}

static void line_write(const char *label, struct slice text, struct buf *out)
{
    if (text.n > 0)
        buf_printf(out, "%s%.*s\n", label, (int)text.n, (const char *)text.p);
}

static void entry_describe(const struct itip_mail *mail, const struct ical_node *entry, struct buf *out)
{
    title_write(mail, entry, out);
    buf_append_str(out, "\n\n");
    time_write("Only the occurrence of", itip_id(entry), out);
    time_write("Start", ical_property(entry, "DTSTART"), out);
    time_write("End", ical_property(entry, "DTEND"), out);
    time_write("Due", ical_property(entry, "DUE"), out);
    if (ical_property(entry, "RRULE"))
        buf_append_str(out, "This event repeats.\n");
    line_write("Location: ", ical_text(ical_property(entry, "LOCATION")), out);
    line_write("Organizer: ", itip_address(ical_property(entry, "ORGANIZER")), out);
    line_write("\n", ical_text(ical_property(entry, "DESCRIPTION")), out);
    buf_append_byte(out, '\n');
}

static void header_write(const struct itip *t, const struct itip_mail *mail, struct buf *out)
{
    struct buf text = {0};
    struct slice domain = domain_part(mail->from);
    mime_mailbox_field_write(SLICE_LITERAL("From"), mail->from_name, mail->from, out);
    for (size_t i = 0; i < mail->to_n; i++)
        buf_printf(&text, "%s%.*s", i ? ", " : "", (int)mail->to[i].n, (const char *)mail->to[i].p);
    mime_raw_field_write(SLICE_LITERAL("To"), buf_slice(&text), out);
    buf_clear(&text);
    title_write(mail, ical_entry_next(mail->message, NULL), &text);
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
void itip_mail_write(const struct itip *t, const struct itip_mail *mail, struct buf *out)
{
    struct buf text = {0}, calendar = {0};
    struct slice method = ical_value(mail->message, "METHOD");
    header_write(t, mail, out);
    buf_append_str(out, "\r\n--" BOUNDARY "\r\n");
    ICAL_EACH_ENTRY(entry, mail->message)
        entry_describe(mail, entry, &text);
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
    buf_close(&text);
    buf_close(&calendar);
}
