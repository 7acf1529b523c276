/* NOTIFY=SUCCESS of a submission (RFC 3461 4.1): who asked is told of the mailboxes here that have the message. What goes
 * elsewhere is the queue's to tell. The notice is on its way when the client has its reply: nobody waits for it. */
#include "protocol/smtp/internal.h"

#include "base/log.h"
#include "protocol/smtp/dsn.h"

#include <stdio.h>

struct receipt {
    struct write write;
    struct write_message message;
    struct smtp *session;
    uint64_t account; /* the submitter's own */
    int status;
};

static void receipt_done(struct backend_op *op)
{
    struct receipt *r = op->owner;
    int status = op->status ? op->status : r->status;

    if (status != 0)
        log_event(LOG_WARN, "receipt lost", LOG_U("account", r->account), LOG_E("error", status));
    (void)session_op_end(&r->session->session);
    mem_free(r);
}

static size_t recipients_fill(struct smtp *m, struct dsn_recipient *to)
{
    size_t n = 0;

    for (size_t i = 0; i < m->tx.recipient_n; i++) {
        const struct smtp_recipient *r = &m->tx.recipients[i];
        if (!(r->notify & SMTP_NOTIFY_SUCCESS) || r->n == 0 || smtp_recipient_status(m, r) != 0)
            continue;
        to[n++] = (struct dsn_recipient){.action = DSN_DELIVERED,
                                         .address = slice_str(r->address),
                                         .orcpt = r->orcpt,
                                         .enhanced = "2.1.5",
                                         .reply = SLICE_LITERAL("delivered to the mailbox"),
                                         .last_attempt_ms = smtp_now_ms(m)};
    }
    return n;
}

static void notice_write(struct smtp *m, const struct dsn_recipient *recipients, size_t n, struct buf *out)
{
    const char *host = m->session.peer.local_name;
    char from[300];

    snprintf(from, sizeof(from), "mailer-daemon@%s", host);
    struct dsn d = {.to = slice_str(m->tx.sender),
                    .reporting = slice_str(host),
                    .from = slice_str(from),
                    .envid = m->tx.params.envid,
                    .now_ms = smtp_now_ms(m),
                    .arrival_ms = m->messages[0].internal_ms,
                    .recipients = recipients,
                    .n = n,
                    .original = slice_from(buf_slice(&m->passage.begun), m->skip),
                    .utf8 = m->tx.params.utf8};
    snprintf(d.message_id, sizeof(d.message_id), "receipt-%s@%.60s", m->tx.id, host);
    smtp_return_path_write("", out);
    dsn_write(&d, out);
}

static void no_room(void *arg)
{
    (void)arg; /* it is whole already */
}

static void receipt_deliver(struct smtp *m, struct buf *text)
{
    struct receipt *r = mem_zalloc(sizeof(*r));

    const struct backend_ops *ops = m->session.backend->ops;
    struct body_in_config c = {.client = &m->session.client, .delivery = true, .room = no_room, .arg = m};

    *r = (struct receipt){.session = m, .account = m->account};
    r->message.in = ops->body_begin(m->session.backend, &c);
    ops->body_feed(r->message.in, buf_slice(text));
    r->message.internal_ms = smtp_now_ms(m);
    r->write = (struct write){.op = {.done = receipt_done, .owner = r},
                              .kind = WRITE_DELIVER,
                              .messages = &r->message,
                              .message_n = 1,
                              .accounts = &r->account,
                              .account_n = 1,
                              .account_status = &r->status};
    session_op_begin(&m->session, &r->write.op);
    ops->write(m->session.backend, &r->write);
}

void smtp_receipt_send(struct smtp *m)
{
    struct dsn_recipient *recipients = arena_alloc(&m->tx.arena, m->tx.recipient_n * sizeof(*recipients));
    size_t n = m->authenticated && m->tx.sender[0] ? recipients_fill(m, recipients) : 0;
    AUTO_BUF text = {};

    if (n == 0)
        return;
    notice_write(m, recipients, n, &text);
    receipt_deliver(m, &text);
}
