/* The message's way from the client to the backend.
 *
 *   held_max octets ──header is whole──► our lines, the header, and from then on each portion as it comes
 *       └── the final dot comes first: small mail, judged before the backend hears of it
 *
 * Only the header is looked at here. It is looked for at held_max octets and then each time there are twice as many, so that the
 * cost stays linear, up to HEADER_MAX: Received lines are at its top, and a submission whose authors may stand behind that is
 * refused. */
#include "protocol/smtp/internal.h"

#include "base/text.h"
#include "protocol/backend_mailbox.h"
#include "protocol/mime/line_scan.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"

enum { HEADER_MAX = 1 << 20, FINGERPRINT_BODY = 4096 };
_Static_assert((size_t)MIME_BINARY_HEADER_MAX <= HEADER_MAX, "the header of a converted message is known in full");
_Static_assert((size_t)MIME_FIELD_MAX >= HEADER_MAX, "readers see the whole From that was checked");

void smtp_passage_begin(struct smtp *m)
{
    smtp_passage_drop(m);
    m->passage.look_at = m->limits->held_max;
    m->passage.checked = smtp_is_checked(m);
    crash_text(m->session.request.sender, sizeof m->session.request.sender, m->tx.sender);
    if (!session_request_begin(&m->session, "DATA", NULL))
        m->content.faults |= SMTP_FAULT_BLOCKED;
}

void smtp_passage_drop(struct smtp *m)
{
    m->session.backend->ops->body_abandon(&m->passage.in);
    m->session.backend->ops->body_abandon(&m->passage.journal);
    buf_close(&m->passage.header);
    buf_close(&m->passage.begun);
    smtp_content_close(&m->content);
    m->passage = (struct smtp_passage){0};
    smtp_block(m);
}

/* ---- what we put before it ---- */

void smtp_passage_received(struct smtp *m, struct buf *out)
{
    struct smtp_with with = {m->kind == SMTP_LMTP, m->extended, m->tx.params.utf8, m->session.peer.tls,
                             m->authenticated};
    char name[16];

    smtp_with_name(&with, name);
    struct smtp_trace trace = {.peer = &m->session.peer,
                               .helo = m->helo,
                               .with = name,
                               .id = m->tx.id,
                               .for_only = m->tx.recipient_n == 1 ? m->tx.recipients[0].address : NULL,
                               .now_ms = smtp_now_ms(m)};
    struct backend *b = m->session.backend;
    trace.hides_client = m->authenticated && b->mailbox->setting_yes(b, SLICE_LITERAL("received.hide_client"));
    smtp_received_write(&trace, out);
}

static void trace_add(struct smtp *m, struct slice results, struct buf *out)
{
    smtp_return_path_write(m->tx.sender, out);
    smtp_original_to_write(m, out);
    m->skip = (unsigned)buf_len(out);
    buf_append_slice(out, results);
    smtp_passage_received(m, out);
}

/* ---- handing on ---- */

static void room(void *arg)
{
    struct smtp *m = arg;

    m->passage.full = false;
    smtp_block(m);
    m->session.host->wake(m->session.host);
}

struct slice smtp_passage_shown(const struct smtp *m)
{
    return buf_slice(smtp_is_submission(m) ? &m->passage.begun : &m->passage.header);
}

void smtp_passage_convert(struct smtp *m, struct body_in *in, size_t header_at, size_t header_n)
{
    if (in && m->content.plan)
        m->session.backend->ops->body_convert(in, mime_binary_encoder_new(m->content.plan, header_at, header_n));
}

void smtp_passage_front(struct smtp *m, struct slice results)
{
    const struct buf *changed = &m->check.changed;
    struct slice came = slice_from(smtp_passage_shown(m), m->passage.completed_n);
    struct slice header = buf_len(changed) > 0 ? buf_slice(changed) : smtp_passage_shown(m);
    struct buf front = {0};

    trace_add(m, results, &front);
    m->ours = (unsigned)buf_len(&front) + m->passage.completed_n;
    if (smtp_is_submission(m))
        buf_append_slice(&front, header);
    else
        smtp_check_header(m, header, &front);
    m->passage.verdict = smtp_sender_verdict(m);
    verdict_header_filtered(&m->passage.verdict, smtp_passage_shown(m), buf_slice(&front));
    m->eight = line_scan_has_8bit(slice_from(buf_slice(&front), m->skip)); /* a filter's fields may have some */
    m->session.backend->delivery->body_front(m->passage.in, buf_slice(&front), came);
    smtp_passage_convert(m, m->passage.in, 0, buf_len(&front));
    if (smtp_is_submission(m)) {
        buf_close(&m->passage.begun);
        m->passage.begun = front;
    } else {
        buf_close(&front);
    }
}

/* What comes before its body is known when it was checked. A submission is completed before that, for whoever reads it. */
static void checked_begin(struct smtp *m)
{
    const struct backend_ops *ops = m->session.backend->ops;
    struct smtp_passage *p = &m->passage;
    struct slice content = buf_slice(&m->content.body), header = slice_first(content, header_length(content));

    if (smtp_is_submission(m)) {
        smtp_submission_complete(m, content, &p->begun);
        p->completed_n = (unsigned)buf_len(&p->begun);
        smtp_submission_header(m, content, &p->begun);
    }
    if (buf_len(&p->header) == 0) /* else its authors were looked at */
        buf_append_slice(&p->header, header);
    buf_consume(&m->content.body, header.n);
    /* A user's own mail needs no signature. An empty message has no buffer, and NULL would mean that it is not checked. */
    bool is_unsigned = (smtp_is_submission(m) && !m->behalf.local) || buf_len(&p->header) == 0;
    struct body_in_config c = {.client = &m->session.client,
                               .delivery = true,
                               .checked_header = is_unsigned ? SLICE_LITERAL("\r\n") : buf_slice(&p->header),
                               .room = room,
                               .arg = m};
    p->in = ops->body_begin(m->session.backend, &c);
    smtp_journal_begin(m, smtp_passage_shown(m));
    smtp_journal_feed(m, smtp_passage_shown(m));
}

/* The backend hears of the message: its header is there, and what is to be known of it. */
static void body_begin(struct smtp *m)
{
    if (m->passage.checked) {
        checked_begin(m);
        return;
    }
    const struct backend_ops *ops = m->session.backend->ops;
    struct slice content = buf_slice(&m->content.body);
    struct buf header = {0};

    trace_add(m, (struct slice){0}, &header);
    size_t trace = buf_len(&header);
    if (smtp_is_submission(m)) /* RFC 6409 8: nobody else completes a message */
        smtp_submission_complete(m, content, &header);
    m->eight = line_scan_has_8bit(slice_from(buf_slice(&header), m->skip));
    m->ours = (unsigned)buf_len(&header);
    if (smtp_is_submission(m))
        buf_consume(&m->content.body, smtp_submission_header(m, content, &header));
    struct body_in_config c = {.client = &m->session.client, .ours = m->ours, .delivery = true, .room = room, .arg = m};
    m->passage.in = ops->body_begin(m->session.backend, &c);
    ops->body_feed(m->passage.in, buf_slice(&header));
    m->passage.header_n = buf_len(&header);
    if (smtp_is_submission(m)) {
        smtp_journal_begin(m, slice_from(buf_slice(&header), trace));
        smtp_journal_feed(m, slice_from(buf_slice(&header), trace));
        m->passage.begun = header;
    } else {
        struct slice own = slice_first(content, header_length(content));
        m->passage.header_n += own.n;
        smtp_journal_begin(m, own);
        buf_close(&header);
    }
}

static void hand_on(struct smtp *m)
{
    if (buf_len(&m->content.body) > 0)
        m->passage.full = !m->session.backend->ops->body_feed(m->passage.in, buf_slice(&m->content.body));
    smtp_journal_feed(m, buf_slice(&m->content.body));
    if (m->passage.full) /* it may be long until more is wanted */
        buf_close(&m->content.body);
    else
        buf_clear(&m->content.body);
    smtp_block(m);
}

/* Of what stays the same when the sender retries, even from another host or with new trace fields and signatures. */
static uint64_t fingerprint_of(struct slice header, struct slice body)
{
    uint64_t sum = checksum64(slice_first(body, FINGERPRINT_BODY));
    struct header_field f;

    for (size_t at = 0; header_next(header, &at, &f);)
        if (words_have("message-id from subject date", f.name))
            sum += checksum64(f.value);
    return sum;
}

/* May set SMTP_FAULT_BLOCKED instead. */
static void header_look(struct smtp *m, struct slice content)
{
    struct slice header = slice_first(content, header_length(content));
    m->session.request.fingerprint = fingerprint_of(header, slice_from(content, header.n));
    session_enter(&m->session);
    if (crash_request_is_blocked()) {
        m->content.faults |= SMTP_FAULT_BLOCKED;
        return;
    }
    smtp_header_look(content, &m->facts);
    m->facts.reports = smtp_journal_reports(m, header);
    smtp_old_server_loop_check(m, header);
    smtp_forwards_loop_check(m, header);
    smtp_screen_authors_read(m, header);
    smtp_original_to_header_read(m, header);
    /* The rest of a longer header is not known. */
    m->passage.checked |=
        smtp_link_needs_check(m, header) || (m->link.origin == LINK_SUBMITTED && header.n >= HEADER_MAX);
}

/* Whoever may be refused now is judged at the end: this node may be a moment behind. */
static void authors_note(struct smtp *m, struct slice header)
{
    char address[SMTP_ADDRESS_MAX + 1];

    (void)smtp_author_check(m, header, address);
    m->passage.completed = m->complete_from;
    m->passage.on_behalf = smtp_is_on_behalf(m);
    m->passage.rewritten = m->behalf.rewritten;
    buf_append_slice(&m->passage.header, header);
}

void smtp_passage_go_on(struct smtp *m)
{
    struct smtp_passage *p = &m->passage;
    struct slice content = buf_slice(&m->content.body);

    if (m->content.faults) {
        smtp_passage_drop(m);
    } else if (p->in) {
        hand_on(m);
    } else if (content.n >= p->look_at) {
        size_t header = header_length(content);
        p->look_at = 2 * content.n;
        p->known = header < content.n && header <= HEADER_MAX;
        if (!p->known && content.n < HEADER_MAX)
            return;
        header_look(m, content);
        if (m->content.faults)
            return;
        if (smtp_is_submission(m))
            authors_note(m, slice_first(content, header));
        body_begin(m);
        hand_on(m);
    }
}

bool smtp_passage_complete(struct smtp *m)
{
    if (m->passage.in)
        return m->passage.known;
    struct slice content = buf_slice(&m->content.body);
    header_look(m, content);
    return content.n <= HEADER_MAX || header_length(content) <= HEADER_MAX;
}

struct slice smtp_passage_header(const struct smtp *m)
{
    return buf_slice(m->passage.in ? &m->passage.header : &m->content.body);
}

bool smtp_passage_is_stale(const struct smtp *m)
{
    return m->passage.in && (m->passage.completed != m->complete_from || m->passage.on_behalf != smtp_is_on_behalf(m) ||
                             m->passage.rewritten != m->behalf.rewritten);
}

struct body_in *smtp_passage_take(struct smtp *m)
{
    if (!m->passage.in)
        body_begin(m);
    hand_on(m);
    struct body_in *in = m->passage.in;
    if (!m->passage.checked) /* else after the checks, which must see it as it came */
        smtp_passage_convert(m, in, 0, m->passage.header_n);
    m->passage.in = NULL;
    m->passage.full = false;
    return in;
}
