/* What a submission server makes of a message's header (RFC 6409 8): From, Date and Message-ID are put in where they lack,
 * and Bcc goes (RFC 5322 3.6.3), which is for the recipients that it names and for nobody else. */
#include "protocol/smtp/internal.h"

#include "protocol/mime/address.h"
#include "protocol/mime/quote.h"
#include "protocol/mime/text.h"

enum { AUTHOR_NAME_MAX = 200 };

/* "Cron Daemon" or "root" of a From without an address. */
static bool name_take(void *arg, const struct mime_address *a)
{
    struct buf *name = arg;

    buf_append_slice(name, slice_first(a->name.n > 0 ? a->name : a->mailbox, AUTHOR_NAME_MAX));
    return false;
}

static void author_name(struct slice message, struct buf *name)
{
    struct slice header = slice_first(message, header_length(message));
    struct header_field field;
    struct buf value = {0};
    size_t at = 0;

    while (buf_len(name) == 0 && header_next(header, &at, &field)) {
        if (!slice_ieq(field.name, SLICE_LITERAL("From")))
            continue;
        buf_clear(&value);
        header_unfold(field.value, &value);
        mime_address_each(buf_slice(&value), name_take, name);
    }
    buf_close(&value);
}

/* Encoded words (RFC 2047) must not be quoted; anything that could end the name must be. */
static void name_write(struct slice name, struct buf *out)
{
    bool plain = true;

    for (size_t i = 0; i < name.n; i++)
        plain &= name.p[i] >= ' ' && name.p[i] != 0x7f && !strchr("()<>[]:;@\\,.\"", name.p[i]);
    if (plain)
        buf_append_slice(out, name);
    else
        quote_write(out, name);
}

static void from_write(const struct smtp *m, struct slice message, struct buf *out)
{
    const char *address = m->tx.sender[0] ? m->tx.sender : m->session.user;
    struct buf name = {0};

    author_name(message, &name);
    buf_append_str(out, "From: ");
    if (buf_len(&name) > 0) {
        name_write(buf_slice(&name), out);
        buf_append_byte(out, ' ');
    }
    buf_printf(out, "<%s>\r\n", address);
    buf_close(&name);
}

/* Resent-From keeps the queue from signing the message, on nodes of every release (node/outbound/queue/deliver/sign.c). Sender shows
 * the user in IMAP's ENVELOPE. The client's own Sender is not enough: ENVELOPE omits an address that is too long or comes too late. */
static void behalf_write(const struct smtp_behalf *b, int64_t now, struct buf *out)
{
    if (!b->resent) {
        buf_printf(out, "Resent-From: <%s>\r\nResent-", b->address);
        smtp_date_field_write(now, out);
    }
    if (b->local)
        buf_printf(out, "Sender: <%s>\r\n", b->address);
}

void smtp_submission_complete(struct smtp *m, struct slice message, struct buf *out)
{
    int64_t now = smtp_now_ms(m);

    if (smtp_is_on_behalf(m))
        behalf_write(&m->behalf, now, out);
    if (m->complete_from)
        from_write(m, message, out);
    if (!m->facts.date)
        smtp_date_field_write(now, out);
    if (!m->facts.message_id)
        smtp_message_id_write(now, m->session.peer.local_name, out);
}

static bool stays(const struct smtp *m, struct slice name)
{
    if (slice_ieq(name, SLICE_LITERAL("Bcc")) || slice_ieq(name, SLICE_LITERAL("Resent-Bcc")))
        return false;
    return !m->complete_from || !slice_ieq(name, SLICE_LITERAL("From"));
}

size_t smtp_submission_header(const struct smtp *m, struct slice message, struct buf *out)
{
    struct slice header = slice_first(message, header_length(message));
    struct header_field field;
    size_t done = 0, at = 0;

    while (header_next(header, &at, &field)) {
        size_t from = (size_t)(field.line.p - header.p);
        if (m->behalf.local && slice_ieq(field.name, SLICE_LITERAL("Sender"))) {
            buf_append(out, header.p + done, from - done);
            buf_append_str(out, "X-Original-");
            done = from;
        }
        if (stays(m, field.name) && !smtp_field_is_forged(m, &field))
            continue;
        buf_append(out, header.p + done, from - done);
        done = from + field.line.n;
    }
    buf_append_slice(out, slice_from(header, done));
    return header.n;
}
