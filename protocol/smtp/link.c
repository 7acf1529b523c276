/* What differs in a session whose client is a paired cluster. The session's thread. */
#include "protocol/smtp/link.h"

#include "base/domain_part.h"
#include "protocol/backend_paired.h"
#include "protocol/mime/text.h"
#include "protocol/smtp/internal.h"

#include <stdckdint.h>

/* These words go into Received. */
static bool word_take(struct slice *line, char *out, size_t size)
{
    struct slice word = slice_word(line);
    return word.n < size && slice_is_alnum(word, ".:_-%") && slice_copy(out, size, word);
}

static bool client_take(struct smtp *m, struct slice line, enum smtp_kind kind)
{
    struct session_peer peer = m->session.peer;
    uint64_t port;
    if (!word_take(&line, peer.address, sizeof peer.address) || slice_u64(slice_word(&line), UINT16_MAX, &port) != 0 ||
        !word_take(&line, peer.tls_version, sizeof peer.tls_version) ||
        !word_take(&line, peer.tls_cipher, sizeof peer.tls_cipher))
        return false;
    peer.port = (uint16_t)port;
    peer.tls = peer.tls_version[0] != '\0';
    m->session.peer = peer;
    m->kind = kind;
    crash_text(m->session.request.client, sizeof m->session.request.client, peer.address);
    if (kind == SMTP_RELAY)
        session_logged_out(&m->session);
    return true;
}

void smtp_link_begin(struct smtp *m, struct slice line)
{
    struct slice origin = slice_eq(slice_word(&line), SLICE_LITERAL("XLINK")) ? slice_word(&line) : SLICE_LITERAL("");
    bool is_lmtp = slice_eq(origin, SLICE_LITERAL("lmtp"));
    m->link.heard_ms = smtp_now_ms(m);
    if (slice_eq(origin, SLICE_LITERAL("queued")))
        m->link.origin = LINK_QUEUED;
    else if (slice_eq(origin, SLICE_LITERAL("submitted")))
        m->link.origin = LINK_SUBMITTED;
    else if ((is_lmtp || slice_eq(origin, SLICE_LITERAL("smtp"))) &&
             client_take(m, line, is_lmtp ? SMTP_LMTP : SMTP_RELAY))
        m->link.origin = LINK_CLIENT;
    else
        smtp_close_with(m, "4.5.2", "Malformed XLINK, closing connection");
}

bool smtp_is_from_outside(const struct smtp *m)
{
    return m->kind == SMTP_RELAY && (m->link.cluster == 0 || m->link.origin == LINK_CLIENT);
}

/* A cluster speaks only for its own domains. */
bool smtp_link_vouches(const struct smtp *m)
{
    struct backend *b = m->session.backend;
    return m->link.origin == LINK_SUBMITTED &&
           b->delivery->paired->owner(b, slice_str(m->tx.sender)) == m->link.cluster;
}

bool smtp_link_is_queue(const struct smtp *m)
{
    return m->link.origin == LINK_QUEUED || m->link.origin == LINK_SUBMITTED;
}

/* The peer measured the message's age after link.heard_ms, and the command may have been in transit ever since. If the owner
 * changed within that span, the next attempt dates the message better. */
bool smtp_link_refuses_outdated(struct smtp *m, struct slice recipient)
{
    struct backend *b = m->session.backend;
    const struct smtp_origin *o = &m->tx.params.origin;
    const int64_t transit_ms = smtp_now_ms(m) - m->link.heard_ms;
    const size_t said = buf_len(&m->session.out);
    int64_t oldest_ms;
    if (transit_ms < 0 || ckd_add(&oldest_ms, o->age_ms, transit_ms))
        oldest_ms = o->age_ms;
    if (!smtp_link_is_queue(m) ||
        !b->delivery->paired->has_new_owner(b, m->link.cluster, recipient, oldest_ms, o->is_forward))
        return false;
    if (b->delivery->paired->has_new_owner(b, m->link.cluster, recipient, o->age_ms, o->is_forward))
        smtp_reply(m, 550, "5.7.17", "<%.*s>: Recipient address rejected: Mailbox owner has changed", (int)recipient.n,
                   recipient.p);
    else
        smtp_reply(m, 451, "4.7.17", "Mailbox owner has just changed, try again later");
    smtp_refusal_tell(m, said, &recipient, 1);
    return true;
}

/* No reader can find another author. */
static bool has_one_address(struct slice header)
{
    struct header_field field;
    size_t n = 0, fields = 0;
    for (size_t at = 0; header_next(header, &at, &field);) {
        const bool is_from = slice_ieq(field.name, SLICE_LITERAL("From"));
        fields += is_from;
        n += is_from ? slice_count(field.value, '@') : 0;
    }
    return fields == 1 && n == 1;
}

/* The peer adds Resent-From to mail on behalf of another author. Without it, a user's From can be foreign only by the peer's
 * queue.sender, which does not hold here. */
bool smtp_link_needs_check(const struct smtp *m, struct slice header)
{
    struct backend *b = m->session.backend;
    const struct smtp_origin *o = &m->tx.params.origin;
    if (m->link.origin != LINK_SUBMITTED || o->verdict.result == VERDICT_LOCAL || o->verdict.result == VERDICT_PASS ||
        !b->delivery->check || b->delivery->sender_allowed(b, 0, SLICE_LITERAL("@")))
        return false;
    const struct slice author = slice_str(m->tx.identity.author_n == 1 ? m->tx.identity.authors[0] : "");
    if (smtp_link_vouches(m) && slice_ieq(author, slice_str(m->tx.sender)) && has_one_address(header))
        return false;
    return smtp_resent_block(header).n > 0 ||
           (o->kind == SMTP_ORIGIN_USER && !slice_ieq(domain_part(author), domain_part(slice_str(o->submitter))) &&
            b->delivery->paired->owner(b, author) != m->link.cluster);
}

/* If an alias forwards a redirected message, the next cluster would take it for the author's own. */
struct sender_verdict smtp_link_verdict(const struct smtp *m)
{
    const struct smtp_origin *o = &m->tx.params.origin;
    if (o->kind == SMTP_ORIGIN_REDIRECT && m->tx.foreign_n > 0 && o->verdict.result != VERDICT_FAIL)
        return (struct sender_verdict){.result =
                                           o->verdict.result == VERDICT_UNKNOWN ? VERDICT_UNKNOWN : VERDICT_UNVERIFIED};
    return o->verdict;
}

/* The reply can still be lost on the link, so duplicate suppression lasts until RSET confirms it. A queue never confirms: its messages
 * have unique trace fields, so an identical one is always a retry. */
void smtp_link_delivered(struct smtp *m)
{
    m->link.heard_ms = smtp_now_ms(m);
    if (m->link.origin != LINK_CLIENT)
        return;
    m->link.unconfirmed = PTR_TAKE(m->targets);
}

void smtp_link_confirm(struct smtp *m, struct slice line)
{
    struct backend *b = m->session.backend;
    if (m->link.unconfirmed && slice_eq(line, SLICE_LITERAL("RSET")))
        b->delivery->answered(b, &m->write);
    mem_free(PTR_TAKE(m->link.unconfirmed));
}
