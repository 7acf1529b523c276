/* The session's part in Sieve: it tells the backend the envelope, and refuses the recipients whose scripts reject the message
 * (RFC 5429 2.1). */
#include "protocol/smtp/internal.h"

/* A reply can refuse an account only if no other account or remote address depends on that reply. SMTP has one reply for the
 * message, LMTP one for each recipient. JMAP has none: its submission exists by then. */
static bool is_sole_subject(const struct smtp *m, const struct smtp_recipient *r)
{
    if (m->kind == SMTP_LMTP)
        return r->n == 1 && !r->foreign;
    return !m->submit && m->reached_n == 1 && m->tx.foreign_n == 0;
}

static struct delivery_address *address_find(const struct delivery_target *t, const char *text)
{
    for (unsigned i = 0; i < t->address_n; i++)
        if (slice_ieq(slice_str(t->addresses[i].text), slice_str(text)))
            return &t->addresses[i];
    return NULL;
}

/* For a target that has an address already. Call it before t->refusable takes the new one into account. */
static void address_add(const struct smtp *m, struct delivery_target *t, const struct smtp_recipient *r)
{
    bool per_address = m->kind == SMTP_LMTP;
    if (slice_ieq(slice_str(t->address), slice_str(r->address)) || address_find(t, r->address))
        return;
    if (!t->addresses) {
        t->addresses = mem_zalloc(DELIVERY_ADDRESSES_MAX * sizeof *t->addresses);
        t->addresses[t->address_n++] = (struct delivery_address){t->address, per_address && t->refusable, NULL};
    }
    if (t->address_n == DELIVERY_ADDRESSES_MAX)
        t->truncated = true;
    else
        t->addresses[t->address_n++] =
            (struct delivery_address){r->address, per_address && is_sole_subject(m, r), NULL};
}

/* Of the addresses that lead to an account, those that are its alone come first. */
static void targets_fill(struct smtp *m, bool only_direct)
{
    for (size_t i = 0; i < m->tx.recipient_n; i++) {
        const struct smtp_recipient *r = &m->tx.recipients[i];
        for (size_t k = 0; k < r->n && (r->n == 1 || !only_direct); k++) {
            struct delivery_target *t = &m->envelope.targets[smtp_target_index(m, m->tx.accounts[r->first + k])];
            if (t->address)
                address_add(m, t, r);
            t->refusable = (t->refusable || !t->address) && is_sole_subject(m, r);
            if (!t->address) {
                t->address = r->address;
                t->notify = r->notify;
            }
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
        .forged = checked && m->check.forged,
        .sender_verified = smtp_submits(m) || (checked && m->check.sender_authenticated) ||
                           (m->tx.params.origin.kind != SMTP_ORIGIN_UNKNOWN && smtp_link_vouches(m)),
        .is_redirect = m->tx.params.origin.kind == SMTP_ORIGIN_REDIRECT,
        .trusted = m->tx.trusted,
        .relayed = smtp_is_relayed(m) || smtp_is_ordered(m),
        .scored = checked && m->check.scored,
        .score = checked ? m->check.score : 0,
        .verdict = checked ? m->passage.verdict : smtp_sender_verdict(m),
    };
    for (size_t i = 0; i < m->target_n; i++)
        m->envelope.targets[i].junk = smtp_screen_is_junk(m, m->targets[i]);
    targets_fill(m, true);
    targets_fill(m, false);
    smtp_original_to_targets_mark(m);
}

void smtp_sieve_end(struct smtp *m)
{
    for (size_t i = 0; m->envelope.targets && i < m->target_n; i++) {
        struct delivery_target *t = &m->envelope.targets[i];
        for (unsigned k = 0; k < t->address_n; k++)
            mem_free(t->addresses[k].rejection);
        mem_free(t->addresses);
        mem_free(t->rejection);
    }
    mem_free(PTR_TAKE(m->envelope.targets));
}

const char *smtp_sieve_rejection(const struct smtp *m, const struct smtp_recipient *r)
{
    if (r->n != 1)
        return NULL;
    const struct delivery_target *t = &m->envelope.targets[smtp_target_index(m, m->tx.accounts[r->first])];
    const struct delivery_address *address = address_find(t, r->address);
    return address && address->rejection ? address->rejection : t->rejection;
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
