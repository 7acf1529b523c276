/* What is refused is told to the backend: senders ask what became of their mail, and readers why it does not come. */
#include "protocol/smtp/internal.h"

struct slice *smtp_recipients_named(struct smtp *m)
{
    struct smtp_transaction *t = &m->tx;

    if (t->named_n == t->recipient_n && t->named)
        return t->named;
    t->named = arena_alloc(&t->arena, (t->recipient_n + 1) * sizeof(*t->named));
    t->named_n = t->recipient_n;
    for (size_t i = 0; i < t->recipient_n; i++)
        t->named[i] = slice_str(t->recipients[i].address);
    return t->named;
}

void smtp_refusal_tell(struct smtp *m, size_t said, const struct slice *recipients, size_t n)
{
    struct backend *b = m->session.backend;
    struct slice reply = slice_from(buf_slice(&m->session.out), said);

    if (!b->delivery->refused)
        return;
    struct backend_refusal r = {.client = &m->session.client,
                                .id = m->tx.id[0] ? m->tx.id : m->session.peer.id,
                                .helo = m->helo,
                                .sender = m->tx.sender ? m->tx.sender : "",
                                .checked = m->check.summary,
                                .recipients = recipients,
                                .recipient_n = (unsigned)n,
                                .header = smtp_passage_header(m),
                                .reply = slice_first(reply, slice_find(reply, '\r'))};
    b->delivery->refused(b, &r);
}
