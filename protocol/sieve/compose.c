/* The text of vacation replies, notifications and rejections. Pure. */
#include "protocol/sieve/compose_policy.h"

#include "base/hash.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/text.h"
#include "protocol/sieve/message.h"
#include "protocol/smtp/srs.h"
#include "protocol/smtp/trace.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    SUBJECT_MAX = 512, /* bytes */
    MESSAGE_ID_MAX = 250,
    REFERENCES_MAX = 20,
    REFERENCES_READ_MAX = 16 * 1024,
    RETURNED_HEADER_MAX = 32 * 1024,
};

/* ---- the original message ---- */

static struct slice original_field(const struct sieve_compose *c, const char *name,
                                   struct slice (*form)(const struct sieve_field *f))
{
    struct sieve_fields fields = sieve_message_fields(c->message, slice_str(name));
    return fields.n > 0 ? form(fields.v[0]) : slice_make(NULL, 0);
}

/* Removes the first well-formed "<id>" from *list and returns it. Empty: there is none. */
static struct slice message_id_take(struct slice *list)
{
    for (;;) {
        *list = slice_from(*list, slice_find(*list, '<'));
        if (list->n == 0)
            return *list;
        size_t n = 1 + slice_span_visible(slice_from(*list, 1), "<>");
        struct slice id = slice_first(*list, n + 1);
        *list = slice_from(*list, n);
        if (id.n > 2 && id.n <= MESSAGE_ID_MAX && id.p[id.n - 1] == '>')
            return id;
    }
}

static struct slice original_id(const struct sieve_compose *c)
{
    struct slice value = original_field(c, "Message-ID", sieve_field_raw);
    return message_id_take(&value);
}

/* RFC 5322 3.6.4. Of a long thread, the first and the latest references are kept. */
static void thread_fields_write(const struct sieve_compose *c, struct buf *out)
{
    struct slice id = original_id(c), list = original_field(c, "References", sieve_field_raw);
    AUTO_BUF references = {};
    size_t n = 0;

    if (id.n == 0)
        return;
    list = slice_first(list.n ? list : original_field(c, "In-Reply-To", sieve_field_raw), REFERENCES_READ_MAX);
    for (struct slice rest = list; message_id_take(&rest).n > 0;)
        n++;
    for (size_t i = 0; i < n; i++) {
        struct slice reference = message_id_take(&list);
        if (i > 0 && n - i >= REFERENCES_MAX - 1)
            continue;
        buf_append_slice(&references, reference);
        buf_append_byte(&references, ' ');
    }
    buf_append_slice(&references, id);
    mime_raw_field_write(SLICE_LITERAL("In-Reply-To"), id, out);
    mime_raw_field_write(SLICE_LITERAL("References"), buf_slice(&references), out);
}

/* ---- common fields ---- */

/* `given` if there is one, else the original subject after the prefix, else the fallback. */
static void subject_write(const struct sieve_compose *c, struct slice given, const char *prefix, const char *fallback,
                          struct buf *out)
{
    struct slice original = original_field(c, "Subject", sieve_field_text);
    AUTO_BUF subject = {};

    if (given.n == 0)
        buf_append_str(&subject, original.n > 0 ? prefix : fallback);
    mime_line_write(given.n > 0 ? given : original, SUBJECT_MAX, &subject);
    mime_text_field_write(SLICE_LITERAL("Subject"), buf_slice(&subject), out);
}

/* Parses a mailbox that the user may send as. */
static bool sender_parse(const struct sieve_compose *c, struct slice text, struct arena *a,
                         struct sieve_mailbox *from_r)
{
    return sieve_mailbox_parse(text, a, from_r) &&
           (sieve_is_own_address(c, from_r->address) || (c->may_send_as && c->may_send_as(c->arg, from_r->address)));
}

/* Date, Message-ID and From, which is the first permitted one of `wanted`, `otherwise` and the user's address. */
static void mail_begin(const struct sieve_compose *c, struct slice wanted, struct slice otherwise,
                       struct sieve_mail *mail)
{
    AUTO_ARENA arena = {};
    struct sieve_mailbox from;
    AUTO_BUF name = {};

    if (!sender_parse(c, wanted, &arena, &from) && !sender_parse(c, otherwise, &arena, &from))
        from = (struct sieve_mailbox){.address = slice_first(c->user, SIEVE_ADDRESS_MAX)};
    snprintf(mail->from, sizeof(mail->from), "%.*s", (int)from.address.n,
             from.address.n ? (const char *)from.address.p : "");
    text_decode_words(from.name, &name);
    smtp_date_field_write(c->now_ms, &mail->text);
    smtp_message_id_write(c->now_ms, c->host, &mail->text);
    mime_mailbox_field_write(SLICE_LITERAL("From"), buf_slice(&name), from.address, &mail->text);
}

static void reply_recipient_write(const struct sieve_compose *c, struct buf *out)
{
    char original[SRS_ADDRESS_MAX];
    mime_mailbox_field_write(SLICE_LITERAL("To"), slice_make(NULL, 0), srs_original(c->from, original), out);
}

static void mail_end(struct sieve_mail *mail, bool null_sender)
{
    struct slice text = buf_slice(&mail->text);

    mail->null_sender = null_sender;
    mail->utf8 = !idn_is_ascii(slice_first(text, header_length(text)));
}

/* Fields for responders that do not know Auto-Submitted. */
static const char no_reply_fields[] = "Precedence: bulk\r\nX-Auto-Response-Suppress: All\r\n";

/* ---- vacation ---- */

/* A :mime reason (RFC 5230 4.4). Only its Content- fields are used. One that does not start with a header is plain text. */
static void entity_write(struct slice reason, struct buf *out)
{
    AUTO_BUF lines = {};
    struct header_field f;
    bool has_type = false, has_encoding = false;

    mime_lines_write(reason, &lines);
    struct slice entity = buf_slice(&lines), body = slice_from(entity, header_length(entity));
    for (size_t at = 0; header_next(entity, &at, &f);) {
        if (!slice_istarts(f.name, SLICE_LITERAL("Content-")) || f.name.n > SIEVE_FIELD_NAME_MAX)
            continue;
        has_type |= slice_ieq(f.name, SLICE_LITERAL("Content-Type"));
        has_encoding |= slice_ieq(f.name, SLICE_LITERAL("Content-Transfer-Encoding"));
        mime_raw_field_write(f.name, f.value, out);
    }
    if (has_type || has_encoding) {
        buf_append_str(out, has_encoding || idn_is_ascii(body) ? "" : "Content-Transfer-Encoding: 8bit\r\n");
        buf_append_str(out, "\r\n");
        buf_append_slice(out, body);
    } else {
        size_t at = 0;
        bool has_header = slice_istarts(entity, SLICE_LITERAL("\r\n")) ||
                          (body.n > 0 && header_next(entity, &at, &f) && f.line.p == entity.p);
        mime_text_part_write(has_header ? body : entity, out);
    }
}

void sieve_vacation_write(const struct sieve_compose *c, const struct sieve_vacation *v, struct sieve_mail *mail_r)
{
    struct buf *out = &mail_r->text;

    mail_begin(c, v->from, sieve_addressed_as(c, v), mail_r);
    reply_recipient_write(c, out);
    subject_write(c, v->subject, "Auto: ", "Automated reply", out);
    thread_fields_write(c, out);
    buf_printf(out, "Auto-Submitted: auto-replied (vacation)\r\n%sMIME-Version: 1.0\r\n", no_reply_fields);
    if (v->mime)
        entity_write(v->reason, out);
    else
        mime_text_part_write(v->reason, out);
    mail_end(mail_r, true);
}

/* ---- notify ---- */

static void recipients_write(const char *name, struct sieve_strings list, struct buf *out)
{
    AUTO_BUF value = {};

    for (size_t i = 0; i < list.count; i++)
        buf_printf(&value, "%s<%.*s>", i ? ", " : "", (int)list.items[i].n, (const char *)list.items[i].p);
    if (list.count > 0)
        mime_raw_field_write(slice_str(name), buf_slice(&value), out);
}

void sieve_notify_write(const struct sieve_compose *c, const struct sieve_notify *n, struct sieve_mail *mail_r)
{
    struct buf *out = &mail_r->text, submitted = {0};

    mail_begin(c, n->from, slice_make(NULL, 0), mail_r);
    recipients_write("To", n->to, out);
    recipients_write("Cc", n->cc, out);
    subject_write(c, n->subject, "Notification: ", "Notification: (no subject)", out);
    buf_append_str(&submitted, "auto-notified; owner-email=");
    buf_append_quoted(&submitted, c->user);
    mime_raw_field_write(SLICE_LITERAL("Auto-Submitted"), buf_slice(&submitted), out);
    buf_close(&submitted);
    buf_append_str(out, no_reply_fields);
    buf_append_str(out, n->importance == 1   ? "X-Priority: 1 (Highest)\r\nImportance: High\r\n"
                        : n->importance == 3 ? "X-Priority: 5 (Lowest)\r\nImportance: Low\r\n"
                                             : "X-Priority: 3 (Normal)\r\nImportance: Normal\r\n");
    for (size_t i = 0; i + 1 < n->fields.count; i += 2)
        mime_text_field_write(n->fields.items[i], n->fields.items[i + 1], out);
    buf_append_str(out, "MIME-Version: 1.0\r\n");
    mime_text_part_write(n->body.n > 0 ? n->body : SLICE_LITERAL("Notification of new message."), out);
    mail_end(mail_r, c->from.n == 0); /* RFC 5436 2.7 */
}

/* ---- reject ---- */

/* The address that the sender used, so that a rejection does not reveal the account behind an alias. */
static struct slice rejecting_address(const struct sieve_compose *c)
{
    return c->to.n > 0 ? c->to : c->user;
}

static void explanation_write(const struct sieve_compose *c, struct slice reason, struct buf *out)
{
    AUTO_BUF text = {};

    buf_append_str(&text, "Your message to <");
    buf_append_slice(&text, rejecting_address(c));
    buf_append_str(&text, "> was rejected by the recipient's mail filter:\r\n\r\n");
    buf_append_slice(&text, reason);
    mime_text_part_write(buf_slice(&text), out);
}

/* RFC 8098 3, and RFC 6533 6 for an address that is not ASCII. */
static void disposition_write(const struct sieve_compose *c, struct buf *out)
{
    struct slice id = original_id(c), address = rejecting_address(c);
    bool ascii = idn_is_ascii(address);
    AUTO_BUF recipient = {};

    buf_append_str(out, ascii ? "Content-Type: message/disposition-notification\r\n"
                              : "Content-Type: message/global-disposition-notification\r\n"
                                "Content-Transfer-Encoding: 8bit\r\n");
    buf_printf(out, "\r\nReporting-UA: %s; Merlion\r\n", c->host);
    buf_append_str(&recipient, ascii ? "rfc822; " : "utf-8; ");
    buf_append_slice(&recipient, address);
    mime_raw_field_write(SLICE_LITERAL("Final-Recipient"), buf_slice(&recipient), out);
    if (id.n > 0)
        mime_raw_field_write(SLICE_LITERAL("Original-Message-ID"), id, out);
    buf_append_str(out, "Disposition: automatic-action/MDN-sent-automatically; deleted\r\n");
}

/* Only the header goes back, so that a rejection cannot carry someone else's content to a third party. */
static void returned_header_write(const struct sieve_compose *c, struct buf *out)
{
    struct slice header = sieve_message_header(c->message);
    AUTO_BUF fields = {};
    struct header_field f;

    for (size_t at = 0; header_next(header, &at, &f) && at <= RETURNED_HEADER_MAX;)
        if (f.name.n <= SIEVE_FIELD_NAME_MAX && f.name.p[0] != '-')
            mime_raw_field_write(f.name, f.value, &fields);
    buf_append_str(out, idn_is_ascii(buf_slice(&fields))
                            ? "Content-Type: text/rfc822-headers\r\n\r\n"
                            : "Content-Type: message/global-headers\r\nContent-Transfer-Encoding: 8bit\r\n\r\n");
    buf_append_slice(out, buf_slice(&fields));
}

void sieve_reject_write(const struct sieve_compose *c, struct slice reason, struct sieve_mail *mail_r)
{
    struct buf *out = &mail_r->text;
    char boundary[24];
    uint64_t random;

    random_bytes(&random, sizeof(random));
    snprintf(boundary, sizeof(boundary), "=_%016" PRIx64, random);
    mail_begin(c, c->to, slice_make(NULL, 0), mail_r);
    reply_recipient_write(c, out);
    subject_write(c, slice_make(NULL, 0), "Rejected: ", "Your message was rejected", out);
    thread_fields_write(c, out);
    buf_printf(
        out,
        "Auto-Submitted: auto-replied (rejected)\r\n%sMIME-Version: 1.0\r\n"
        "Content-Type: multipart/report; report-type=disposition-notification;\r\n boundary=\"%s\"\r\n\r\n--%s\r\n",
        no_reply_fields, boundary, boundary);
    explanation_write(c, reason, out);
    buf_printf(out, "\r\n--%s\r\n", boundary);
    disposition_write(c, out);
    buf_printf(out, "\r\n--%s\r\n", boundary);
    returned_header_write(c, out);
    buf_printf(out, "\r\n--%s--\r\n", boundary);
    mail_end(mail_r, true);
}

void sieve_reject_reply_write(struct slice reason, size_t max, struct buf *out)
{
    AUTO_BUF line = {};

    mime_line_write(reason, max, &line);
    struct slice text = buf_slice(&line);
    if (!text.p || text.n == 0 || !idn_is_ascii(text))
        text = SLICE_LITERAL("Message rejected by the recipient's mail filter");
    for (size_t i = 0; i < text.n; i++)
        buf_append_byte(out, text.p[i] == '\t' ? ' ' : text.p[i]);
}

/* ---- redirect ---- */

void sieve_redirect_field_write(struct slice user, struct buf *out)
{
    mime_text_field_write(SLICE_LITERAL(SIEVE_REDIRECTED_FIELD), user, out);
}
