/* The client's side of a submission session that has no connection. On a coroutine of the backend's thread. */
#include "protocol/smtp/submit.h"

#include "protocol/mime/address.h"
#include "protocol/mime/text.h"
#include "protocol/smtp/internal.h"

#include <stdio.h>

/* ---- the dialogue ---- */

/* Every reply here is one line: the code, the enhanced code and a text. */
static void reply_take(struct smtp_submit *s)
{
    struct slice line = buf_slice(&s->session->out);
    uint64_t code = 451;
    if (line.n == 0)
        return;
    line = slice_first(line, slice_find(line, '\r'));
    (void)slice_u64(slice_word(&line), 599, &code);
    line = slice_trim(line);
    s->outcome = (struct smtp_outcome){.code = (int)code, .kind = code < 400 ? SMTP_DELIVERED : SMTP_DEFERRED};
    if (code >= 500)
        s->outcome.kind = SMTP_FAILED;
    snprintf(s->outcome.text, sizeof s->outcome.text, "%.*s", (int)line.n, (const char *)line.p);
    line = slice_word(&line);
    snprintf(s->outcome.enhanced, sizeof s->outcome.enhanced, "%.*s", (int)line.n, (const char *)line.p);
    buf_clear(&s->session->out);
}

static void unblock(struct smtp_submit *s)
{
    while (s->session->blocked) {
        struct write *w = PTR_TAKE(s->due);
        if (w) {
            w->op.status = s->write(s, w);
            w->op.done(&w->op);
        } else {
            s->wait(s);
        }
    }
}

static void input(struct smtp_submit *s, struct slice bytes)
{
    while (bytes.n > 0) {
        bytes = slice_from(bytes, s->session->ops->input(s->session, bytes));
        unblock(s);
    }
    reply_take(s);
}

static void outcome_reset(struct smtp_submit *s)
{
    s->outcome = (struct smtp_outcome){
        .kind = SMTP_DEFERRED, .code = 451, .enhanced = "4.3.0", .text = "4.3.0 The message could not be submitted"};
}

/* Closes the line. It is run as it is, so no byte of an address can begin another command. */
static bool command_run(struct smtp_submit *s, struct buf *line)
{
    outcome_reset(s);
    if (!s->session->closing)
        smtp_command_run(smtp_of(s->session), buf_slice(line));
    buf_close(line);
    unblock(s);
    reply_take(s);
    return s->outcome.kind == SMTP_DELIVERED;
}

/* ---- the session ---- */

void smtp_submit_open(struct smtp_submit *s, struct backend *b, const struct session_peer *peer,
                      const struct session_limits *limits, uint64_t account, const char *user, const char *helo)
{
    s->session = smtp_session_new(&s->host, b, peer, limits, SMTP_SUBMISSION);
    struct smtp *m = smtp_of(s->session);
    m->submit = s;
    m->extended = m->authenticated = true;
    m->account = m->session.client.account = account;
    snprintf(m->session.user, sizeof m->session.user, "%s", user);
    snprintf(m->helo, sizeof m->helo, "%s", helo);
    buf_clear(&m->session.out);
    outcome_reset(s);
}

void smtp_submit_close(struct smtp_submit *s)
{
    s->session->closed = true; /* but not gone, which would cancel a receipt */
    while (s->session->pending > 0)
        s->wait(s);
    s->session->ops->close(s->session);
    s->session->ops->free(s->session);
    s->session = NULL;
}

bool smtp_submit_sender(struct smtp_submit *s)
{
    const struct smtp_client_mail *mail = s->mail;
    struct smtp *m = smtp_of(s->session);
    struct buf line = {0};
    buf_append_str(&line, "MAIL FROM:<");
    buf_append_slice(&line, mail->sender);
    buf_printf(&line, ">%s%s", mail->utf8 ? " SMTPUTF8" : "", mail->binary ? " BODY=BINARYMIME" : "");
    smtp_mail_dsn_write(mail->ret_full, mail->ret_headers, mail->envid, &line);
    if (command_run(s, &line))
        return true;
    s->refusal = !smtp_may_send(m) || smtp_sender_suspended(m, mail->sender) ? SUBMIT_SUSPENDED : SUBMIT_SENDER;
    return false;
}

bool smtp_submit_recipient(struct smtp_submit *s, struct smtp_client_recipient *r)
{
    struct buf line = {0};
    buf_append_str(&line, "RCPT TO:<");
    buf_append_slice(&line, r->address);
    buf_append_byte(&line, '>');
    smtp_rcpt_dsn_write(r->notify, r->orcpt, true, &line);
    smtp_of(s->session)->refused = 0; /* the client is told of all invalid recipients at once */
    bool is_accepted = command_run(s, &line);
    r->outcome = s->outcome;
    return is_accepted;
}

void smtp_submit_begin(struct smtp_submit *s, uint64_t size)
{
    struct buf line = {0};
    buf_printf(&line, "BDAT %llu LAST", (unsigned long long)size);
    (void)command_run(s, &line);
    s->refusal = SUBMIT_MESSAGE; /* until it is accepted */
}

static enum smtp_submit_refusal message_refusal(const struct smtp_submit *s)
{
    const struct smtp *m = smtp_of(s->session);
    if (s->outcome.kind == SMTP_DELIVERED)
        return SUBMIT_ACCEPTED;
    if (m->write.op.status == ERR_DENIED)
        return SUBMIT_SUSPENDED;
    if (m->author == SMTP_AUTHOR_OK)
        return SUBMIT_MESSAGE;
    return m->author == SMTP_AUTHOR_FOREIGN ? SUBMIT_AUTHOR : SUBMIT_MALFORMED;
}

bool smtp_submit_feed(void *submit, struct slice bytes)
{
    struct smtp_submit *s = submit;
    const struct smtp *m = smtp_of(s->session);
    if (m->mode == SMTP_MODE_CHUNK && !m->chunk_refused)
        input(s, slice_first(bytes, m->chunk_left));
    s->refusal = message_refusal(s);
    return m->mode == SMTP_MODE_CHUNK && !m->chunk_refused;
}

struct smtp_submit_target smtp_submit_target(const struct smtp_submit *s, size_t n)
{
    const struct smtp_transaction *t = &smtp_of(s->session)->tx;
    ENSURE(n < t->recipient_n);
    const struct smtp_recipient *r = &t->recipients[n];
    return (struct smtp_submit_target){.account = r->n == 1 && !r->foreign ? t->accounts[r->first] : 0,
                                       .is_remote = r->remote};
}

/* ---- envelopes from headers ---- */

struct address_walk {
    void (*each)(void *arg, const char *address, bool is_valid);
    void *arg;
};

static bool address_take(void *arg, const struct mime_address *a)
{
    const struct address_walk *w = arg;
    struct smtp_path path;
    if (a->kind == MIME_ADDRESS_MAILBOX) {
        bool is_valid = smtp_author_path(a, &path);
        w->each(w->arg, path.address, is_valid);
    }
    return true;
}

void smtp_header_address_each(struct slice header, const char *name,
                              void (*each)(void *arg, const char *address, bool is_valid), void *arg)
{
    struct header_field field;
    AUTO_BUF value = {};
    for (size_t at = 0; header_next(header, &at, &field);) {
        if (!slice_ieq(field.name, slice_str(name)))
            continue;
        buf_clear(&value);
        header_unfold(field.value, &value);
        mime_address_each_repaired(buf_slice(&value), address_take, &(struct address_walk){each, arg});
    }
}
