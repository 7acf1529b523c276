/* Cut-through delivery to the paired cluster that has the recipient's domain (link.h). That cluster answers each RCPT and the message;
 * nothing is stored here, so nothing can bounce. SMTP has one reply for a message, so a transaction belongs to the cluster of its first
 * accepted recipient, and the others get 452. A relay client's transaction goes to the cluster of its sender instead, with all
 * recipients. The session's thread. */
#include "protocol/backend_paired.h"
#include "protocol/mime/text.h"
#include "protocol/smtp/link.h"
#include "protocol/smtp/recipient.h"

enum { COMMAND_MS = 40 * 1000, MESSAGE_MS = 4 * 60 * 1000, TRACED_HEADER_MAX = 16 * 1024 };

#define UNREACHABLE "451 4.4.1 The cluster that hosts the domain does not answer, try again later\r\n"

struct smtp_proxy {
    const struct backend_paired_ops *ops;
    struct mail_link *link; /* it outlasts a transaction */
    uint64_t cluster;
    unsigned ignored; /* replies still to come that the client does not get */
    bool has_mail;    /* the link has an open transaction */
    struct backend_locate locate;
    struct backend_link_wait wait;
    unsigned expected;
    void (*then)(struct smtp *m, struct slice replies);
    struct candidate candidate;
    unsigned issuers; /* asked so far, if the candidate is an SRS address */
    struct buf header;
};

/* ---- the link ---- */

/* Takes all lines of the first reply. */
static struct slice reply_take(struct slice *text)
{
    struct slice all = *text;
    for (bool more = true; more && text->n > 0; *text = slice_from(*text, slice_find(*text, '\n') + 1))
        more = text->n > 3 && text->p[3] == '-';
    return slice_first(all, all.n - text->n);
}

static bool reply_is(struct slice reply, const char *start)
{
    return slice_istarts(reply, slice_str(start));
}

static void waited(struct backend_op *op)
{
    struct smtp *m = op->owner;
    struct smtp_proxy *p = m->proxy;
    if (!session_op_end(&m->session))
        return;
    struct buf text = p->wait.text;
    p->wait.text = (struct buf){0};
    if (op->status != 0) {
        buf_clear(&text);
        for (unsigned i = 0; i < p->wait.replies; i++)
            buf_append_str(&text, UNREACHABLE);
    }
    struct slice replies = buf_slice(&text);
    for (unsigned i = p->expected; i < p->wait.replies; i++)
        reply_take(&replies);
    p->then(m, replies);
    buf_close(&text);
    m->session.host->wake(m->session.host);
}

static void replies_await(struct smtp *m, unsigned n, unsigned timeout_ms, void (*then)(struct smtp *, struct slice))
{
    struct smtp_proxy *p = m->proxy;
    p->wait = (struct backend_link_wait){.op = {.done = waited, .owner = m}, .timeout_ms = timeout_ms};
    p->expected = n;
    p->then = then;
    if (n > 0) {
        p->wait.replies = p->ignored + n;
        p->ignored = 0;
    }
    if (n > 0 && m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &p->wait.op);
    p->ops->wait(p->link, &p->wait);
}

static void lines_send(struct smtp_proxy *p, struct buf *lines)
{
    p->ops->send(p->link, buf_slice(lines));
    buf_close(lines);
}

static void link_open(struct smtp *m, uint64_t cluster)
{
    struct smtp_proxy *p = m->proxy;
    const struct session_peer *peer = &m->session.peer;
    struct buf line = {0};
    p->ops->close(&p->link);
    p->link = p->ops->open(m->session.backend, cluster);
    p->cluster = cluster;
    p->has_mail = false;
    p->ignored = 1; /* the greeting */
    buf_printf(&line, "XLINK %s %s %u %s %s\r\n", m->kind == SMTP_LMTP ? "lmtp" : "smtp", peer->address, peer->port,
               peer->tls_version, peer->tls_cipher);
    lines_send(p, &line);
}

static void trace(struct smtp *m, struct slice reply, const struct slice *recipients, size_t n)
{
    struct slice begun = buf_slice(&m->proxy->header);
    struct backend_refusal r = {.client = &m->session.client,
                                .id = m->tx.id,
                                .helo = m->helo,
                                .sender = m->tx.sender,
                                .checked = "",
                                .recipients = recipients,
                                .recipient_n = (unsigned)n,
                                .header = slice_first(begun, header_length(begun)),
                                .reply = slice_first(reply, slice_find(reply, '\r'))};
    m->proxy->ops->trace(m->session.backend, m->proxy->cluster, &r);
}

/* ---- recipients ---- */

static void locate(struct smtp *m, bool is_stale);

static void rcpt_answered(struct smtp *m, struct slice replies)
{
    struct smtp_proxy *p = m->proxy;
    struct slice address = slice_str(p->candidate.path.address);
    struct slice reply = reply_take(&replies);
    if (!p->has_mail && reply_is(reply, "250")) {
        p->has_mail = true;
        reply = reply_take(&replies);
    }
    bool is_misrouted = reply_is(reply, "451 " SMTP_LINK_MISROUTED);
    bool is_unknown = reply_is(reply, "550 5.1.1") || reply_is(reply, "550 5.2.1");
    if (!smtp_is_relayed(m) && (p->issuers > 0 ? is_unknown || is_misrouted : is_misrouted && !p->locate.is_stale)) {
        locate(m, true);
        return;
    }
    buf_append_slice(&m->session.out, reply);
    if (reply_is(reply, "250")) {
        smtp_recipient_append(&m->tx, address);
        m->tx.is_proxied = true;
    } else {
        trace(m, reply, &address, 1);
    }
    if (is_unknown)
        smtp_count_unknown(m);
    smtp_resume(m);
}

static void mail_write(const struct smtp *m, struct buf *out)
{
    const struct smtp_mail_params *params = &m->tx.params;
    const char *hello = m->extended ? "EHLO" : "HELO";
    buf_printf(out, "%s %s\r\n", m->kind == SMTP_LMTP ? "LHLO" : hello, m->helo);
    buf_printf(out, "MAIL FROM:<%s>%s%s", m->tx.sender, params->utf8 ? " SMTPUTF8" : "",
               params->binary ? " BODY=BINARYMIME" : "");
    if (params->size > 0)
        buf_printf(out, " SIZE=%llu", (unsigned long long)params->size);
    if (params->relay)
        smtp_mail_dsn_write(params->ret_full, params->ret_headers, params->envid, out);
    buf_append_str(out, params->relay ? " XRELAY\r\n" : "\r\n");
}

static void rcpt_send(struct smtp *m, uint64_t cluster)
{
    struct smtp_proxy *p = m->proxy;
    struct buf lines = {0};
    if (m->tx.recipient_n > 0 && (!m->tx.is_proxied || cluster != p->cluster)) {
        smtp_recipient_defer(m, slice_str(p->candidate.path.address), SMTP_OTHER_CLUSTER);
        smtp_resume(m);
        return;
    }
    if (!m->tx.is_proxied && (cluster != p->cluster || p->ops->is_broken(p->link)))
        link_open(m, cluster);
    if (!p->has_mail) {
        mail_write(m, &lines);
        p->ignored++;
    }
    buf_printf(&lines, "RCPT TO:<%s>", p->candidate.path.address);
    const struct smtp_rcpt_params *params = &p->candidate.params;
    smtp_rcpt_dsn_write(params->notify, slice_make(params->orcpt, smtp_is_relayed(m) ? params->orcpt_n : 0), true,
                        &lines);
    buf_append_str(&lines, "\r\n");
    lines_send(p, &lines);
    replies_await(m, p->has_mail ? 1 : 2, COMMAND_MS, rcpt_answered);
}

static void located(struct backend_op *op)
{
    struct smtp *m = op->owner;
    if (!session_op_end(&m->session))
        return;
    if (m->proxy->locate.cluster)
        rcpt_send(m, m->proxy->locate.cluster);
    else
        smtp_recheck_begin(m, &m->proxy->candidate);
    m->session.host->wake(m->session.host);
}

/* Only the cluster that made an SRS address can verify it, so each that has had the domain is asked. */
static void locate(struct smtp *m, bool is_stale)
{
    struct smtp_proxy *p = m->proxy;
    struct slice address = slice_str(p->candidate.path.address);
    uint64_t issuer = p->ops->srs_issuer(m->session.backend, address, p->issuers);
    if (issuer) {
        p->issuers++;
        rcpt_send(m, issuer);
    } else if (p->issuers > 0) {
        smtp_recipient_refuse(m, p->candidate.path.address, RECIPIENT_UNKNOWN);
        smtp_resume(m);
    } else {
        p->locate =
            (struct backend_locate){.op = {.done = located, .owner = m}, .address = address, .is_stale = is_stale};
        session_op_begin(&m->session, &p->locate.op);
        p->ops->locate(m->session.backend, &p->locate);
    }
}

static bool may_proxy(const struct smtp *m)
{
    struct backend *b = m->session.backend;
    return b->delivery->paired && b->delivery->paired->any(b) && !m->link.cluster && !smtp_is_submission(m);
}

bool smtp_proxy_rcpt(struct smtp *m, const struct candidate *c, enum recipient_kind kind)
{
    struct backend *b = m->session.backend;
    const struct backend_paired_ops *ops = b->delivery->paired;
    if (!may_proxy(m))
        return false;
    if (kind != RECIPIENT_FOREIGN && (kind != RECIPIENT_UNKNOWN || !ops->srs_issuer(b, slice_str(c->path.address), 0)))
        return false;
    if (!m->proxy)
        m->proxy = mem_zalloc(sizeof *m->proxy);
    m->proxy->ops = ops;
    m->proxy->candidate = *c;
    m->proxy->issuers = 0;
    locate(m, false);
    return true;
}

bool smtp_has_other_owner(const struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;
    return may_proxy(m) && b->delivery->paired->owner(b, address);
}

/* The domain may even have arrived here since the recipient was looked up. */
bool smtp_is_misrouted(const struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;
    return m->link.cluster ? !smtp_is_relayed(m) : may_proxy(m) && b->delivery->paired->is_hosted(b, address);
}

/* ---- relay clients ---- */

/* This cluster's own rule still applies if the owner has none for the client. If that rule names the sender, it also bridges an
 * outage of the owner. */
static bool is_left_to_us(struct smtp *m, struct slice reply)
{
    struct backend *b = m->session.backend;
    if (reply_is(reply, UNREACHABLE))
        return b->delivery->relay_sender(b, m->session.peer.address, slice_str(m->tx.sender));
    return reply_is(reply, "555") || reply_is(reply, "553 5.7.1");
}

static void mail_answered(struct smtp *m, struct slice reply)
{
    size_t said = buf_len(&m->session.out);
    smtp_mode_set(m, SMTP_MODE_COMMAND);
    m->tx.params.relay = false;
    if (reply_is(reply, "250")) {
        buf_append_slice(&m->session.out, reply);
        smtp_transaction_open(m);
        m->tx.relay = RELAY_PERMITTED;
        m->tx.is_proxied = m->proxy->has_mail = m->session.relays = true;
    } else if (is_left_to_us(m, reply)) {
        m->tx.relay = reply_is(reply, "553") ? RELAY_SENDER_DENIED : RELAY_DENIED;
        smtp_proxy_close(m);
        smtp_mail_decide(m);
    } else {
        buf_append_slice(&m->session.out, reply);
        smtp_refusal_tell(m, said, NULL, 0);
        smtp_transaction_reset(m);
    }
    if (m->mode == SMTP_MODE_COMMAND)
        smtp_resume(m);
}

/* Only the owner can sign and journal the mail, and knows the domain's aliases, restricted lists and suspension. */
bool smtp_proxy_mail(struct smtp *m)
{
    struct backend *b = m->session.backend;
    const struct backend_paired_ops *ops = b->delivery->paired;
    struct buf lines = {0};
    if (m->authenticated || m->kind == SMTP_LMTP || m->link.cluster || !ops || !ops->any(b))
        return false;
    uint64_t cluster = ops->owner(b, slice_str(m->tx.sender));
    if (!cluster || !b->delivery->relay_client || !b->delivery->relay_client(b, m->session.peer.address))
        return false;
    if (!m->proxy)
        m->proxy = mem_zalloc(sizeof *m->proxy);
    m->proxy->ops = ops;
    if (cluster != m->proxy->cluster || ops->is_broken(m->proxy->link))
        link_open(m, cluster);
    m->tx.params.relay = true;
    mail_write(m, &lines);
    m->proxy->ignored++;
    lines_send(m->proxy, &lines);
    replies_await(m, 1, COMMAND_MS, mail_answered);
    return true;
}

void smtp_proxy_relay_rcpt(struct smtp *m, const struct candidate *c)
{
    m->proxy->candidate = *c;
    rcpt_send(m, m->proxy->cluster);
}

/* ---- the message ---- */

static void message_answered(struct smtp *m, struct slice replies)
{
    const struct slice *named = smtp_recipients_named(m);
    unsigned n = m->proxy->expected;
    buf_append_slice(&m->session.out, replies);
    for (unsigned i = 0; i < n; i++)
        trace(m, reply_take(&replies), named + i, n == 1 ? m->tx.recipient_n : 1);
    smtp_transaction_reset(m);
    smtp_resume(m);
}

static void data_answered(struct smtp *m, struct slice reply)
{
    if (!reply_is(reply, "354")) {
        message_answered(m, reply);
        return;
    }
    buf_append_slice(&m->session.out, reply);
    smtp_content_begin(&m->content, 0, false); /* keeps nothing, and finds the same end as the other side */
    smtp_resume(m);
    smtp_mode_set(m, SMTP_MODE_DATA);
}

void smtp_proxy_data(struct smtp *m)
{
    m->proxy->ops->send(m->proxy->link, SLICE_LITERAL("DATA\r\n"));
    replies_await(m, 1, COMMAND_MS, data_answered);
}

void smtp_proxy_bdat(struct smtp *m)
{
    struct buf line = {0};
    buf_printf(&line, "BDAT %llu%s\r\n", (unsigned long long)m->chunk_left, m->chunk_last ? " LAST" : "");
    lines_send(m->proxy, &line);
    m->tx.chunked = true;
}

static void chunk_answered(struct smtp *m, struct slice reply)
{
    if (!reply_is(reply, "250")) {
        message_answered(m, reply);
        return;
    }
    buf_append_slice(&m->session.out, reply);
    smtp_resume(m);
}

static void drained(struct smtp *m, struct slice)
{
    m->passage.full = false;
    smtp_block(m);
}

void smtp_proxy_content(struct smtp *m, struct slice bytes, bool ends)
{
    struct smtp_proxy *p = m->proxy;
    bool has_room = p->ops->send(p->link, bytes);
    buf_append_slice(&p->header, slice_first(bytes, TRACED_HEADER_MAX - buf_len(&p->header)));
    if (ends && m->tx.chunked && !m->chunk_last) {
        replies_await(m, 1, MESSAGE_MS, chunk_answered);
    } else if (ends) {
        replies_await(m, m->kind == SMTP_LMTP ? (unsigned)m->tx.recipient_n : 1, MESSAGE_MS, message_answered);
    } else if (!has_room) {
        m->passage.full = true;
        smtp_block(m);
        replies_await(m, 0, MESSAGE_MS, drained);
    }
}

/* ---- the end ---- */

/* After a delivery, RSET also confirms that its reply has arrived. */
void smtp_proxy_reset(struct smtp *m)
{
    struct smtp_proxy *p = m->proxy;
    if (!p || !p->has_mail)
        return;
    p->ops->send(p->link, SLICE_LITERAL("RSET\r\n"));
    p->ignored++;
    p->has_mail = false;
    buf_close(&p->header);
}

void smtp_proxy_close(struct smtp *m)
{
    struct smtp_proxy *p = m->proxy;
    if (!p)
        return;
    p->ops->close(&p->link);
    p->cluster = 0;
    p->has_mail = false;
}

void smtp_proxy_free(struct smtp *m)
{
    if (!m->proxy)
        return;
    buf_close(&m->proxy->wait.text);
    buf_close(&m->proxy->header);
    mem_free(m->proxy);
}
