/* RETR and TOP, and multi-line responses: sent in pieces, as fast as the client takes them (RFC 1939 3). */
#include "protocol/pop3/internal.h"

enum { SEND_PIECE = 32 * 1024 };

/* ---- a body ---- */

static enum pop3_line line_after(enum pop3_line before, struct slice sent)
{
    uint8_t last = sent.p[sent.n - 1];
    bool cr = sent.n > 1 ? sent.p[sent.n - 2] == '\r' : before == POP3_LINE_CR;
    if (last == '\n')
        return cr ? POP3_LINE_START : POP3_LINE_LF;
    return last == '\r' ? POP3_LINE_CR : POP3_LINE_AMID;
}

/* Binary mail may have bare LFs, and many clients end lines there, too: a dot behind one would be the end of the message to
 * them, and what follows a reply that the sender made up. */
static void octets_send(struct pop3 *p, struct slice in)
{
    while (in.n > 0) {
        const uint8_t *dot = memmem(in.p, in.n, "\n.", 2);
        struct slice part = dot ? slice_first(in, (size_t)(dot - in.p) + 1) : in;
        if ((p->sent == POP3_LINE_START || p->sent == POP3_LINE_LF) && part.p[0] == '.')
            buf_append_byte(&p->session.out, '.');
        buf_append_slice(&p->session.out, part);
        p->sent = line_after(p->sent, part);
        in = slice_from(in, part.n);
    }
}

/* A line of the message, or a piece of one. False: TOP wants no more. */
static bool top_line(struct pop3_top *t, size_t octets, bool ends)
{
    if (!t->in_header && t->lines == 0)
        return false;
    t->octets += octets;
    if (!ends)
        return true;
    if (!t->in_header)
        t->lines--;
    else if (t->octets == 2) /* an empty line */
        t->in_header = false;
    t->octets = 0;
    return true;
}

/* What of these octets TOP wants: all of the header, the empty line, and so many lines of the text. */
static struct slice top_cut(struct pop3 *p, struct slice in)
{
    enum pop3_line before = p->sent;
    size_t at = 0;
    while (p->top.cut && at < in.n) {
        struct slice line = slice_from(in, at);
        line = slice_first(line, slice_find(line, '\n') + 1);
        before = line_after(before, line);
        if (!top_line(&p->top, line.n, before == POP3_LINE_START))
            return slice_first(in, at);
        at += line.n;
    }
    return in;
}

/* The client was told that a message comes, and can be told of no error amid it. */
static void body_broken(struct pop3 *p)
{
    p->session.closing = true;
    p->session.host->wake(p->session.host);
}

static void body_send(struct pop3 *p)
{
    while (p->send_at < p->send_end && buf_len(&p->session.out) < SESSION_OUT_HIGH) {
        struct slice in = body_reader_at(&p->body, p->send_at, p->send_end);
        if (in.n == 0 && p->body.status)
            body_broken(p);
        if (in.n == 0)
            return;
        in = slice_first(in, SEND_PIECE);
        struct slice wanted = top_cut(p, in);
        octets_send(p, wanted);
        p->send_at = wanted.n < in.n ? p->send_end : p->send_at + in.n;
    }
    if (p->send_at == p->send_end && p->sent != POP3_LINE_START)
        buf_append_str(&p->session.out, "\r\n");
}

/* ---- listings ---- */

static void listing_send(struct pop3 *p)
{
    struct buf *out = &p->session.out;

    for (; p->send_at < p->send_end && buf_len(out) < SESSION_OUT_HIGH; p->send_at++) {
        const struct pop3_message *m = &p->messages[p->send_at];
        if (m->deleted)
            continue;
        buf_append_u64(out, p->send_at + 1);
        buf_append_byte(out, ' ');
        if (p->send == POP3_SEND_LIST)
            buf_append_u64(out, m->size);
        else
            pop3_uidl_write(p, m, out);
        buf_append_str(out, "\r\n");
    }
}

void pop3_send_begin(struct pop3 *p, enum pop3_send what, size_t end)
{
    p->send = what;
    p->send_at = 0;
    p->send_end = end;
    pop3_move(p, POP3_SENDING);
    pop3_send_more(p);
}

void pop3_send_more(struct pop3 *p)
{
    if (p->send == POP3_SEND_BODY)
        body_send(p);
    else
        listing_send(p);
    if (p->send_at < p->send_end)
        return;
    buf_append_str(&p->session.out, ".\r\n");
    body_reader_close(&p->body);
    pop3_resume(p, POP3_TRANSACTION);
}

/* ---- RETR and TOP ---- */

static void body_refused(struct pop3 *p)
{
    if (p->body.status == ERR_NOTFOUND)
        pop3_err(p, "", "Message was deleted by another session");
    else
        pop3_err(p, "[SYS/TEMP] ", "Message is temporarily unavailable, try again later");
    body_reader_close(&p->body);
    pop3_resume(p, POP3_TRANSACTION);
}

/* Its first octets are here, or the next ones. */
static void body_ready(struct body_reader *r)
{
    struct pop3 *p = r->owner;
    if (p->state == POP3_FETCH && r->status) {
        body_refused(p);
    } else if (p->state == POP3_FETCH) {
        p->messages[p->fetched].read |= !p->top.cut;
        p->untold |= !p->top.cut;
        pop3_ok(p, "%zu octets", p->send_end);
        pop3_send_begin(p, POP3_SEND_BODY, p->send_end);
    } else if (p->state == POP3_SENDING) {
        pop3_send_more(p);
    }
    p->session.host->wake(p->session.host);
}

static void message_fetch(struct pop3 *p, const struct pop3_message *m)
{
    struct backend *b = p->session.backend;
    struct backend_view *v = b->mailbox->view_open(b, p->account);
    struct message_info info;
    int rv = v->ops->message_get(v, p->mailbox, m->uid, &info);

    v->ops->close(v);
    if (rv != 0) {
        pop3_err(p, "", "Message was deleted by another session");
        return;
    }
    if (b->mailbox->given)
        b->mailbox->given(&p->session, p->top.cut && p->top.lines == 0 ? ACT_HEADERS : ACT_CONTENT, p->mailbox,
                          &(struct given_message){info.email_id, m->uid}, 1);
    body_reader_open(&p->body, &p->session, &info.hash, body_ready, p);
    p->body.hint = (struct read_hint){.mailbox = p->mailbox, .uid = m->uid};
    p->body.alone = p->top.cut; /* mostly its first piece is enough */
    p->sent = POP3_LINE_START;
    p->send_end = (size_t)info.size;
    p->fetched = (size_t)(m - p->messages);
    pop3_move(p, POP3_FETCH);
    if (info.size > 0)
        (void)body_reader_at(&p->body, 0, info.size);
    else
        body_ready(&p->body);
}

void pop3_retr_run(struct pop3 *p, struct slice arg)
{
    const struct pop3_message *m = pop3_message_take(p, arg);

    if (!m)
        return;
    p->top = (struct pop3_top){0};
    message_fetch(p, m);
}

void pop3_top_run(struct pop3 *p, struct slice arg)
{
    struct slice number, lines;
    uint64_t lines_n;

    arg = slice_trim(arg);
    number = slice_first(arg, slice_find(arg, ' '));
    lines = slice_trim(slice_from(arg, number.n));
    if (lines.n == 0 || slice_u64(lines, UINT32_MAX, &lines_n) != 0) {
        pop3_err(p, "", "Usage: TOP <message number> <number of lines>");
        return;
    }
    const struct pop3_message *m = pop3_message_take(p, number);
    if (!m)
        return;
    p->top = (struct pop3_top){.cut = true, .in_header = true, .lines = lines_n};
    message_fetch(p, m);
}
