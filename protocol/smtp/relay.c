/* Relaying without login (relay.networks). A transaction whose client and sender are permitted is a submission without an account, on
 * the SMTP port too. Any other transaction on that port is ordinary inbound mail, whoever the client is. The cluster that has
 * the sender's domain decides and sends: see proxy.c, and XRELAY in link.h. */
#include "base/domain_part.h"
#include "protocol/backend_paired.h"
#include "protocol/smtp/internal.h"
#include "protocol/smtp/link.h"

bool smtp_is_relayed(const struct smtp *m)
{
    return m->tx.relay == RELAY_PERMITTED;
}

bool smtp_is_submission(const struct smtp *m)
{
    return m->kind == SMTP_SUBMISSION || smtp_is_relayed(m);
}

bool smtp_needs_login(struct smtp *m)
{
    struct backend *b = m->session.backend;

    if (m->kind != SMTP_SUBMISSION || m->authenticated || smtp_is_relayed(m))
        return false;
    return !b->delivery->relay_client || !b->delivery->relay_client(b, m->session.peer.address);
}

/* For a client of a paired cluster, and only in the name of this cluster's domains. */
static bool link_relay_begin(struct smtp *m)
{
    struct backend *b = m->session.backend;
    struct slice sender = slice_str(m->tx.sender);

    if (!b->delivery->paired->is_hosted(b, sender) || b->delivery->paired->owner(b, sender)) {
        smtp_reply(m, 451, SMTP_LINK_MISROUTED, "<%s>: The sender's domain is moving, try again later", m->tx.sender);
        return false;
    }
    m->tx.relay = b->delivery->relay_begin(b, m->session.peer.address, m->helo, sender);
    if (m->tx.relay == RELAY_DENIED)
        smtp_reply(m, 555, "5.7.1", "The client is not in relay.networks");
    else if (m->tx.relay == RELAY_SENDER_DENIED)
        smtp_reply(m, 553, "5.7.1", "<%s>: Sender address rejected: " SMTP_RELAY_SENDER_DENIED, m->tx.sender);
    return smtp_is_relayed(m);
}

bool smtp_relay_begin(struct smtp *m)
{
    struct backend *b = m->session.backend;
    size_t said = buf_len(&m->session.out);

    if (m->authenticated || m->kind == SMTP_LMTP || !b->delivery->relay_begin)
        return true;
    if (m->link.cluster)
        return !m->tx.params.relay || link_relay_begin(m);
    if (m->tx.relay != RELAY_SENDER_DENIED) /* by the sender's cluster */
        m->tx.relay = b->delivery->relay_begin(b, m->session.peer.address, m->helo, slice_str(m->tx.sender));
    m->session.relays |= smtp_is_relayed(m);
    if (smtp_is_relayed(m) || m->kind != SMTP_SUBMISSION)
        return true;
    smtp_reply(m, 553, "5.7.1", "<%s>: Sender address rejected: " SMTP_RELAY_SENDER_DENIED, m->tx.sender);
    smtp_refusal_tell(m, said, NULL, 0);
    return false;
}

bool smtp_address_routes(struct slice address)
{
    size_t at = address.n - domain_part_or_all(address).n;

    struct slice local = slice_first(address, at > 0 ? at - 1 : 0);
    return slice_find(local, '%') < local.n || slice_find(local, '!') < local.n || slice_find(local, '@') < local.n;
}
