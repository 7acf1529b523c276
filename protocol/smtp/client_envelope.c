/* MAIL and RCPT as this server takes them: what its offers do not allow is settled here, before anything is sent. */
#include "protocol/smtp/client_internal.h"

#include "protocol/mime/idn.h"
#include "protocol/mime/text.h"
#include "protocol/smtp/origin.h"
#include "protocol/smtp/path.h"
#include "protocol/smtp/xtext.h"

#include <inttypes.h>

/* An address that came from elsewhere than a session (an alias) may be anything: never a second command. */
static bool address_valid(struct slice address, enum smtp_path_kind kind)
{
    char text[SMTP_ADDRESS_MAX + 3];
    struct smtp_path path;
    size_t used = 0;

    if (address.n > SMTP_ADDRESS_MAX)
        return false;
    text[0] = '<';
    if (address.n > 0)
        memcpy(text + 1, address.p, address.n);
    text[address.n + 1] = '>';
    return smtp_path_parse(slice_make(text, address.n + 2), kind, &path, &used) == SMTP_PATH_OK &&
           used == address.n + 2;
}

/* Without SMTPUTF8, the domain is written in A-labels (RFC 5891). */
static void address_write(const struct smtp_client *c, struct slice address, struct buf *out)
{
    if (c->mail.utf8)
        buf_append_slice(out, address);
    else
        idn_ascii_write(address, out);
}

/* ---- what cannot go to this server ---- */

struct refusal {
    const char *enhanced, *text; /* NULL: none */
};

/* For every recipient. A header with 8-bit bytes that came without SMTPUTF8 is passed on as it is, as in Postfix. */
static bool message_needs_utf8(const struct client_mail *t)
{
    return idn_needs_utf8(t->mail->sender) ||
           (t->mail->utf8 && !idn_is_ascii(slice_first(t->content, header_length(t->content))));
}

/* RFC 6531 3.4: the parameter is not sent needlessly, because a later host might bounce the message for it. */
static bool wants_utf8(const struct client_mail *t)
{
    bool wants = message_needs_utf8(t);

    for (size_t i = 0; i < t->mail->n && !wants; i++)
        wants = idn_needs_utf8(t->mail->recipients[i].address);
    return wants;
}

/* Of all its recipients. */
static struct refusal mail_refusal(const struct smtp_client *c)
{
    const struct client_mail *t = &c->mail;
    const struct smtp_client_mail *m = t->mail;

    if (!address_valid(m->sender, SMTP_PATH_RETURN))
        return (struct refusal){"5.1.7", "the sender's address is malformed"};
    if (!c->offers.utf8 && message_needs_utf8(t))
        return (struct refusal){"5.6.7", "the message requires SMTPUTF8, but the server does not offer it"};
    if (t->binary && !(c->offers.binary && c->offers.chunking))
        return (struct refusal){"5.6.3", "the message is binary, but the server does not offer BINARYMIME"};
    if (m->eight && !t->binary && !c->offers.eight)
        return (struct refusal){"5.6.3", "the message contains 8-bit data, but the server does not offer 8BITMIME"};
    return (struct refusal){NULL, NULL};
}

static struct refusal recipient_refusal(const struct smtp_client *c, struct slice address)
{
    if (!address_valid(address, SMTP_PATH_FORWARD))
        return (struct refusal){"5.1.3", "the address is malformed"};
    if (!c->mail.utf8 && idn_needs_utf8(address))
        return (struct refusal){"5.6.7", "the address requires SMTPUTF8, but the server does not offer it"};
    return (struct refusal){NULL, NULL};
}

static void all_fail(struct smtp_client_mail *m, const struct smtp_outcome *o)
{
    for (size_t i = 0; i < m->n; i++)
        m->recipients[i].outcome = *o;
}

static bool size_fits(const struct smtp_client *c)
{
    struct smtp_outcome o;
    uint64_t n = client_content_size(c);

    if (!c->offers.size || c->offers.size_max == 0 || n <= c->offers.size_max)
        return true;
    client_outcome_local(&o, SMTP_FAILED, "5.3.4",
                         "message size %" PRIu64 " exceeds the server's limit of %" PRIu64 " bytes", n,
                         c->offers.size_max);
    all_fail(c->mail.mail, &o);
    return false;
}

bool client_envelope_prepare(struct smtp_client *c)
{
    struct client_mail *t = &c->mail;
    struct smtp_client_mail *m = t->mail;
    struct smtp_outcome o;
    struct smtp_lines lines = {0};

    if (m->rest)
        lines = m->rest->lines;
    else
        smtp_lines_look(&lines, t->content);
    /* A server might take a CR or LF alone for a line's end, and what follows for the end of DATA. */
    t->binary = m->binary || lines.bare || lines.last == '\r';
    t->chunked = c->offers.chunking;
    t->utf8 = c->offers.utf8 && wants_utf8(t);
    t->crlf = !t->binary && t->content.n > 0 && lines.last != '\n';
    struct refusal r = mail_refusal(c);
    if (r.enhanced) {
        client_outcome_local(&o, SMTP_FAILED, r.enhanced, "%s", r.text);
        all_fail(m, &o);
        return false;
    }
    if (!size_fits(c))
        return false;
    for (size_t i = 0; i < m->n; i++) {
        r = recipient_refusal(c, m->recipients[i].address);
        if (r.enhanced)
            client_outcome_local(&m->recipients[i].outcome, SMTP_FAILED, r.enhanced, "%s", r.text);
        else
            t->rcpts[t->n++] = i;
    }
    return t->n > 0;
}

/* ---- commands ---- */

void client_mail_command(struct smtp_client *c)
{
    const struct client_mail *t = &c->mail;
    const struct smtp_client_mail *m = t->mail;

    buf_append_str(&c->out, "MAIL FROM:<");
    address_write(c, m->sender, &c->out);
    buf_append_str(&c->out, ">");
    if (c->offers.size)
        buf_printf(&c->out, " SIZE=%" PRIu64, client_content_size(c));
    if (t->binary)
        buf_append_str(&c->out, " BODY=BINARYMIME");
    else if (c->offers.eight)
        buf_append_str(&c->out, m->eight ? " BODY=8BITMIME" : "");
    if (t->utf8)
        buf_append_str(&c->out, " SMTPUTF8");
    if (c->offers.dsn)
        smtp_mail_dsn_write(m->ret_full, m->ret_headers, m->envid, &c->out);
    if (c->offers.origin && m->origin)
        smtp_origin_write(m->origin, &c->out);
    buf_append_str(&c->out, "\r\n");
}

/* RFC 3461 5.2.1: what NOTIFY is sent on for has an original address, too. */
static void dsn_params_write(struct smtp_client *c, const struct smtp_client_recipient *r)
{
    AUTO_BUF plain = {};

    if (r->orcpt.n > 0) {
        buf_append_slice(&plain, r->orcpt);
    } else if (r->notify != 0) {
        buf_append_str(&plain, idn_is_ascii(r->address) ? "rfc822;" : "utf-8;");
        buf_append_slice(&plain, r->address);
    }
    smtp_rcpt_dsn_write(r->notify, buf_slice(&plain), c->mail.utf8, &c->out);
}

void client_rcpt_command(struct smtp_client *c, size_t at)
{
    const struct smtp_client_recipient *r = &c->mail.mail->recipients[c->mail.rcpts[at]];

    buf_append_str(&c->out, "RCPT TO:<");
    address_write(c, r->address, &c->out);
    buf_append_str(&c->out, ">");
    if (c->offers.dsn)
        dsn_params_write(c, r);
    buf_append_str(&c->out, "\r\n");
}
