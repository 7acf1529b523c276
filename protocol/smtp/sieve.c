/* The session's part in Sieve: it tells the backend the envelope, and refuses the recipients whose scripts reject the message
 * (RFC 5429 2.1). */
#include "protocol/smtp/internal.h"

/* A reply can refuse an account only if no other account or remote address depends on that reply. SMTP has one reply for the
 * message, LMTP one for each recipient. */
static bool is_sole_subject(const struct smtp *m, const struct smtp_recipient *r)
{
    if (m->kind == SMTP_LMTP)
        return r->n == 1 && !r->foreign;
    return m->target_n == 1 && m->tx.foreign_n == 0;
}

/* An account that several recipients lead to gets the first address that is its alone, or else the first. */
static void targets_fill(struct smtp *m, bool only_direct)
{
    for (size_t i = 0; i < m->tx.recipient_n; i++) {
        const struct smtp_recipient *r = &m->tx.recipients[i];
        for (size_t k = 0; k < r->n && (r->n == 1 || !only_direct); k++) {
            struct delivery_target *t = &m->envelope.targets[smtp_target_index(m, m->tx.accounts[r->first + k])];
            t->refusable = (t->refusable || !t->address) && is_sole_subject(m, r);
            if (!t->address)
                t->address = r->address;
        }
    }
}

void smtp_sieve_begin(struct smtp *m, bool junk)
{
    bool checked = m->passage.checked;
    m->envelope = (struct delivery_envelope){
        .targets = mem_zalloc((m->target_n + 1) * sizeof *m->envelope.targets),
        .host = m->session.peer.local_name,
        .client = slice_str(m->session.peer.address),
        .user = slice_str(smtp_submits(m) ? m->session.user : NULL),
        .junk = junk,
        .sender_verified = smtp_submits(m) || (checked && m->check.sender_authenticated),
        .relayed = smtp_is_relayed(m),
        .scored = checked && m->check.scored,
        .score = checked ? m->check.score : 0,
    };
    for (size_t i = 0; i < m->target_n; i++)
        m->envelope.targets[i].junk = smtp_screen_is_junk(m, m->targets[i]);
    targets_fill(m, true);
    targets_fill(m, false);
}

void smtp_sieve_end(struct smtp *m)
{
    for (size_t i = 0; m->envelope.targets && i < m->target_n; i++)
        mem_free(m->envelope.targets[i].rejection);
    mem_free(m->envelope.targets);
    m->envelope.targets = NULL;
}

const char *smtp_sieve_rejection(const struct smtp *m, const struct smtp_recipient *r)
{
    return r->n == 1 ? m->envelope.targets[smtp_target_index(m, m->tx.accounts[r->first])].rejection : NULL;
}

bool smtp_sieve_refuse(struct smtp *m, const struct smtp_recipient *r)
{
    const char *reason = smtp_sieve_rejection(m, r);
    const struct slice address = slice_str(r->address);
    size_t said = buf_len(&m->session.out);
    if (!reason)
        return false;
    smtp_reply(m, 550, "5.7.1", "%s", reason);
    smtp_refusal_tell(m, said, &address, 1);
    return true;
}
