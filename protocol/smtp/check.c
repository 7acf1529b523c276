/* Mail from other servers, and users' own, between its last octet and its delivery: it is checked, what was found goes before it,
 * and says whether and where it is delivered. */
#include "protocol/smtp/internal.h"

#include "base/probe_account.h"
#include "protocol/mime/results.h"
#include "protocol/mime/text.h"

bool smtp_is_checked(struct smtp *m)
{
    const struct backend_delivery_ops *ops = m->session.backend->delivery;

    return (smtp_is_from_outside(m) || smtp_submits(m)) && m->session.client.account != PROBE_ACCOUNT && ops->checks &&
           ops->checks(m->session.backend, smtp_submits(m) ? NULL : m->session.peer.address);
}

bool smtp_field_is_forged(const struct smtp *m, const struct header_field *f)
{
    return slice_ieq(f->name, SLICE_LITERAL("Authentication-Results")) &&
           results_claim(f->value, slice_str(m->session.peer.local_name));
}

static bool is_removed(const struct smtp *m, size_t at)
{
    for (unsigned i = 0; i < m->check.removed_n; i++)
        if (m->check.removed[i] == at)
            return true;
    return false;
}

void smtp_check_header(const struct smtp *m, struct slice header, struct buf *out)
{
    struct header_field field;
    size_t done = 0;

    for (size_t at = 0; header_next(header, &at, &field);) {
        size_t from = (size_t)(field.line.p - header.p);
        if (!smtp_field_is_forged(m, &field) && !is_removed(m, from))
            continue;
        buf_append(out, header.p + done, from - done);
        done = from + field.line.n;
    }
    buf_append_slice(out, slice_from(header, done));
}

static void check_done(struct backend_op *op)
{
    struct smtp *m = op->owner;
    struct backend_check *c = &m->check;

    if (m->session.closed) {
        m->session.backend->ops->body_abandon(&c->in);
        buf_close(&c->results);
        buf_close(&c->changed);
    }
    if (!session_op_end(&m->session))
        return;
    m->passage.in = c->in;
    m->content.eight |= c->eight;
    if (c->sender_authenticated)
        smtp_forwards_allow_bounce(&m->tx);
    if (op->status == 0)
        smtp_screen(m);
    else
        smtp_screened(m, op->status);
    m->session.host->wake(m->session.host);
}

/* Filters know outgoing mail by its user. A client in relay.networks has its address instead. */
static const char *filter_user(const struct smtp *m)
{
    if (smtp_is_relayed(m))
        return m->session.peer.address;
    if (smtp_link_is_queue(m))
        return m->tx.params.origin.submitter;
    return smtp_submits(m) ? m->session.user : NULL;
}

void smtp_check(struct smtp *m)
{
    struct body_in *in = smtp_passage_take(m);
    const bool is_paired = smtp_link_is_queue(m);

    m->check = (struct backend_check){.op = {.done = check_done, .owner = m},
                                      .in = in,
                                      .header = smtp_passage_shown(m),
                                      .completed = m->passage.completed_n,
                                      .behalf_header = m->behalf.local || is_paired ? buf_slice(&m->passage.header)
                                                                                    : (struct slice){0},
                                      .is_paired = is_paired,
                                      .binary = m->content.plan || m->content.stays_binary,
                                      .helo = m->helo,
                                      .sender = m->tx.sender,
                                      .user = filter_user(m),
                                      .recipients = smtp_recipients_named(m),
                                      .recipient_n = (unsigned)m->tx.recipient_n,
                                      .peer = &m->session.peer,
                                      .id = m->tx.id};
    if (m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &m->check.op);
    m->session.backend->delivery->check(m->session.backend, &m->check);
}
