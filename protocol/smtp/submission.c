/* What a submission server makes of a message's header (RFC 6409 8): From, Date and Message-ID are put in where they lack,
 * and Bcc goes (RFC 5322 3.6.3), which is for the recipients that it names and for nobody else. */
#include "protocol/smtp/internal.h"

#include "protocol/mime/address.h"
#include "protocol/mime/from_rewrite.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/loose_name.h"
#include "protocol/mime/text.h"

#include <stdio.h>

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
    AUTO_BUF value = {};
    size_t at = 0;

    while (buf_len(name) == 0 && header_next(header, &at, &field)) {
        if (!slice_ieq(field.name, SLICE_LITERAL("From")))
            continue;
        buf_clear(&value);
        header_unfold(field.value, &value);
        mime_address_each(buf_slice(&value), name_take, name);
    }
}

/* Encoded words (RFC 2047) must not be quoted; anything that could end the name must be. */
static bool name_is_plain(struct slice name)
{
    return !slice_has_control(name) && !slice_has_any(name, "()<>[]:;@\\,.\"");
}

static void from_field_write(struct slice name, const char *address, struct buf *out)
{
    buf_append_str(out, "From: ");
    if (name_is_plain(name))
        buf_append_slice(out, name);
    else
        buf_append_quoted(out, name);
    buf_append_str(out, name.n > 0 ? " <" : "<");
    idn_ascii_write(slice_str(address), out);
    buf_append_str(out, ">\r\n");
}

static void from_write(const struct smtp *m, struct slice message, struct buf *out)
{
    AUTO_BUF name = {};
    char daemon[sizeof("mailer-daemon@") + sizeof(m->session.peer.local_name)];

    snprintf(daemon, sizeof(daemon), "mailer-daemon@%s", m->session.peer.local_name);
    const char *without_sender = m->authenticated ? m->session.user : daemon;
    author_name(message, &name);
    from_field_write(buf_slice(&name), m->tx.sender[0] ? m->tx.sender : without_sender, out);
}

/* Resent-From keeps the queue from signing the message, on nodes of every release (node/transport/outbound/queue/deliver/sign.c). Sender shows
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

    if (smtp_is_on_behalf(m) && !m->behalf.rewritten)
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

struct from_repair {
    bool needed;
    struct buf field; /* the result */
};

/* Quotes would disable an encoded word (RFC 2047 5). */
static bool name_can_be_written(struct slice name)
{
    return name.n <= AUTHOR_NAME_MAX && (name_is_plain(name) || !memmem(name.p, name.n, "=?", 2));
}

static bool from_repair_take(void *arg, const struct mime_address *a)
{
    struct from_repair *r = arg;
    struct smtp_path path;

    r->needed |= a->host.n > 0 && a->host.p[a->host.n - 1] == '.';
    r->needed = r->needed && buf_len(&r->field) == 0 && name_can_be_written(a->name) && smtp_author_path(a, &path);
    if (r->needed)
        from_field_write(a->name, path.address, &r->field);
    return r->needed;
}

/* Rewrites a From with one address if its name lacks quotes or its domain ends with a dot, so that other servers find the address that
 * was checked. Returns false, and appends nothing, for any other value. */
static bool from_repair(struct slice value, struct buf *out)
{
    AUTO_BUF line = {};

    header_unfold(value, &line);
    struct from_repair r = {.needed = loose_name_length(buf_slice(&line)) > 0};
    bool repaired = mime_address_each(buf_slice(&line), from_repair_take, &r) && r.needed && buf_len(&r.field) > 0;
    if (repaired)
        buf_append_slice(out, buf_slice(&r.field));
    buf_close(&r.field);
    return repaired;
}

static void field_write(const struct smtp *m, const struct header_field *field, struct buf *out)
{
    if (!smtp_is_on_behalf(m) && slice_ieq(field->name, SLICE_LITERAL("From")) && from_repair(field->value, out))
        return;
    if (m->behalf.local && slice_ieq(field->name, SLICE_LITERAL("Sender")))
        buf_append_str(out, "X-Original-");
    /* Without blanks before the colon, which must not be generated (RFC 5322 4.5) and which some DKIM verifiers cannot parse. */
    buf_append_slice(out, field->name);
    buf_append_slice(out, slice_from(field->line, slice_find(field->line, ':')));
}

size_t smtp_submission_header(const struct smtp *m, struct slice message, struct buf *out)
{
    struct slice header = slice_first(message, header_length(message));
    struct header_field field;
    AUTO_BUF ascii = {}, rewritten = {};
    size_t done = 0, at = 0, length = header.n;

    if (m->behalf.rewritten) {
        header_from_rewrite(header, slice_str(m->behalf.address), FROM_VIA, &rewritten);
        header = buf_slice(&rewritten);
    }
    /* U-labels alone must not make the message bounce at a host without SMTPUTF8. */
    if (m->tx.params.utf8 && m->tx.foreign_n > 0 && idn_header_write(header, &ascii))
        header = buf_slice(&ascii);
    while (header_next(header, &at, &field)) {
        buf_append(out, header.p + done, (size_t)(field.line.p - header.p) - done);
        if (stays(m, field.name) && !smtp_field_is_forged(m, &field))
            field_write(m, &field, out);
        done = at;
    }
    buf_append_slice(out, slice_from(header, done));
    return length;
}
