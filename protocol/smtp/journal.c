/* The copy for the journal: a report of who sent the message to whom, with the message itself in it, as archives know it from
 * Exchange. It is made while the message comes in, of the same octets, and is part of the same write: both are there, or neither.
 *
 * What the sender wrote gets into the report's own lines only as one line of bounded length, and no Received lines do: else he
 * could name recipients there, or make an archive elsewhere refuse the report. So that a server that sends reports back here to
 * somebody whose mail is copied, too, makes no endless loop, a field counts reports of reports. Others can write that field as well:
 * too high a number has the message refused, and none keeps it out of the journal. */
#include "base/split.h"
#include "base/utf8.h"
#include "protocol/smtp/internal.h"

#include "base/hash.h"
#include "protocol/mime/text.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    VALUE_MAX = 900,     /* with its name below the 998 octets of a line (RFC 5322 2.1.1) */
    EXPANDED_MAX = 1000, /* who are named in place of lists: some 100 KB, and a millisecond of this loop */
};

static const char reports_field[] = "X-Merlion-Journal";

static bool is_journaled(struct smtp *m)
{
    const struct backend_delivery_ops *ops = m->session.backend->delivery;

    return m->tx.journaled || (smtp_submits(m) && ops->journaled &&
                               ops->journaled(m->session.backend, m->account, slice_str(m->tx.sender)));
}

static void room(void *arg)
{
    struct smtp *m = arg;

    m->passage.journal_full = false;
    smtp_block(m);
    m->session.host->wake(m->session.host);
}

/* "1234567890abcdef ": whose reports are counted. */
static void cluster_write(struct smtp *m, char out[18])
{
    snprintf(out, 18, "%016" PRIx64 " ", m->session.backend->delivery->cluster(m->session.backend));
}

uint64_t smtp_journal_reports(struct smtp *m, struct slice header)
{
    struct header_field field;
    uint64_t most = 0, n;
    char cluster[18];

    if (!is_journaled(m))
        return 0;
    cluster_write(m, cluster);
    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_ieq(field.name, slice_str(reports_field)) && slice_istarts(field.value, slice_str(cluster)) &&
            slice_u64(slice_from(field.value, strlen(cluster)), SMTP_REPORTS_MAX, &n) == 0 && n > most)
            most = n;
    return most;
}

/* On one line, whatever it holds. */
static void value_write(struct slice value, struct buf *out)
{
    AUTO_BUF line = {};

    header_unfold(value, &line);
    const struct slice v = utf8_cut(buf_slice(&line), VALUE_MAX);
    for (size_t i = 0; i < v.n; i++)
        buf_append_byte(out, v.p[i] == '\t' ? ' ' : v.p[i] < ' ' || v.p[i] == 0x7f ? '?' : v.p[i]);
}

/* The first field of that name. */
static void field_copy(struct slice header, const char *name, struct buf *out)
{
    struct header_field field;

    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_ieq(field.name, slice_str(name))) {
            buf_printf(out, "%s: ", name);
            value_write(field.value, out);
            buf_append_str(out, "\r\n");
            return;
        }
}

/* Who gets the mail for that address, if there are not too many left to be named. */
static void recipient_write(struct smtp *m, const struct smtp_recipient *r, size_t *left, struct buf *out)
{
    const struct smtp_transaction *t = &m->tx;
    struct slice named = slice_str(r->address);
    AUTO_BUF who = {};

    if (r->n + r->foreign_n <= *left) {
        *left -= r->n + r->foreign_n;
        if (r->n > 0)
            m->session.backend->delivery->addresses(m->session.backend, t->accounts + r->first, r->n, &who);
        for (size_t i = 0; i < r->foreign_n; i++) {
            buf_append_slice(&who, t->foreign[r->foreign_first + i].address);
            buf_append_byte(&who, 0);
        }
    }
    if (buf_len(&who) == 0)
        buf_printf(out, "Recipient: %s\r\n", r->address);
    for (struct slice rest = buf_slice(&who); rest.n > 0;) {
        struct slice one = split_next(&rest, 0);
        buf_append_str(out, "Recipient: ");
        buf_append_slice(out, one);
        if (!slice_ieq(one, named))
            buf_printf(out, ", Expanded: %s", r->address);
        buf_append_str(out, "\r\n");
    }
}

static void envelope_write(struct smtp *m, struct slice header, struct buf *out)
{
    size_t left = EXPANDED_MAX;

    buf_printf(out, "Sender: %s\r\n", m->tx.sender);
    field_copy(header, "Message-ID", out);
    for (size_t i = 0; i < m->tx.recipient_n; i++)
        recipient_write(m, &m->tx.recipients[i], &left, out);
}

static void from_write(struct smtp *m, struct buf *out)
{
    struct backend *b = m->session.backend;
    const char *host = m->session.peer.local_name;

    buf_append_str(out, "From: <mailer-daemon@");
    if (b->delivery->journal_domain)
        b->delivery->journal_domain(b, slice_str(smtp_submits(m) ? m->tx.sender : m->tx.recipients[0].address), host,
                                    out);
    else
        buf_append_str(out, host);
    buf_append_str(out, ">\r\n");
}

static void report_write(struct smtp *m, struct slice header, struct buf *out)
{
    const char *host = m->session.peer.local_name, *boundary = m->passage.boundary;
    int64_t now = smtp_now_ms(m);
    char cluster[18];

    smtp_passage_received(m, out);
    cluster_write(m, cluster);
    buf_printf(out, "%s: %s%" PRIu64 "\r\n", reports_field, cluster, m->facts.reports + 1);
    from_write(m, out);
    field_copy(header, "Subject", out);
    smtp_date_field_write(now, out);
    smtp_message_id_write(now, host, out);
    buf_printf(out,
               "X-MS-Journal-Report:\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
               "Content-Type: multipart/mixed; boundary=\"%s\"\r\n\r\n"
               "--%s\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n",
               boundary, boundary);
    envelope_write(m, header, out);
    buf_printf(out, "\r\n--%s\r\nContent-Type: message/%s\r\nContent-Transfer-Encoding: 8bit\r\n\r\n", boundary,
               m->tx.params.utf8 ? "global" : "rfc822");
}

/* Nobody can write it into a message before it is made. */
static void boundary_make(char out[SMTP_BOUNDARY_MAX])
{
    uint8_t random[16];

    random_bytes(random, sizeof(random));
    hex_encode(slice_make(random, sizeof(random)), out);
}

void smtp_journal_begin(struct smtp *m, struct slice header)
{
    const struct body_in_config c = {.client = &m->session.client, .room = room, .arg = m};
    AUTO_BUF report = {};

    if (!is_journaled(m))
        return;
    boundary_make(m->passage.boundary);
    report_write(m, header, &report);
    m->passage.journal_header_at = buf_len(&report);
    m->passage.journal_header_n = header.n;
    m->passage.journal = m->session.backend->ops->body_begin(m->session.backend, &c);
    smtp_journal_feed(m, buf_slice(&report));
}

void smtp_journal_feed(struct smtp *m, struct slice octets)
{
    if (m->passage.journal && octets.n > 0)
        m->passage.journal_full = !m->session.backend->ops->body_feed(m->passage.journal, octets);
}

struct body_in *smtp_journal_take(struct smtp *m)
{
    struct body_in *in = m->passage.journal;
    char end[SMTP_BOUNDARY_MAX + 10];

    snprintf(end, sizeof(end), "\r\n--%s--\r\n", m->passage.boundary);
    smtp_journal_feed(m, slice_str(end));
    smtp_passage_convert(m, in, m->passage.journal_header_at, m->passage.journal_header_n);
    m->passage.journal = NULL;
    m->passage.journal_full = false;
    return in;
}
