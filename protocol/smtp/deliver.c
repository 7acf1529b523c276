/* DATA and BDAT, the checks of a whole message, and its delivery. */
#include "base/format.h"
#include "base/order.h"
#include "protocol/smtp/internal.h"

#include "base/log.h"
#include "base/probe_account.h"
#include "protocol/request_outcome.h"
#include "protocol/smtp/submit.h"

#include <stdio.h>
#include <stdlib.h>

/* The message is complete and without fault: to all recipients in one write, then the reply. */
static void deliver(struct smtp *m);

/* ---- DATA ---- */

/* A paired cluster counts the replies, and so cannot take a single one for LMTP's BDAT LAST. */
static bool admitted(struct smtp *m)
{
    return m->link.cluster || smtp_admitted(m, 0, smtp_recipients_named(m), m->tx.recipient_n);
}

/* Replies and returns false when no message may begin now. */
static bool recipients_ready(struct smtp *m)
{
    if (!m->tx.open)
        smtp_reply(m, 503, "5.5.1", "Need MAIL command first");
    else if (m->tx.recipient_n == 0) /* RFC 2033 4.2 wants 503 */
        smtp_reply(m, m->kind == SMTP_LMTP ? 503 : 554, "5.5.1", "No valid recipients");
    return m->tx.open && m->tx.recipient_n > 0;
}

void smtp_data_run(struct smtp *m, struct slice arg)
{
    if (arg.n > 0) {
        smtp_reply(m, 501, "5.5.4", "DATA takes no argument");
        return;
    }
    if (m->tx.params.binary || m->tx.chunked) {
        smtp_reply(m, 503, "5.5.1", "Use BDAT for this message");
        return;
    }
    if (m->tx.is_proxied) {
        smtp_proxy_data(m);
        return;
    }
    if (!recipients_ready(m) || !admitted(m))
        return;
    smtp_content_begin(&m->content, m->limits->message_max, false);
    smtp_passage_begin(m);
    smtp_reply(m, 354, NULL, "End data with <CR><LF>.<CR><LF>");
    smtp_mode_set(m, SMTP_MODE_DATA);
}

/* The same reply for the message, or with LMTP for each recipient (RFC 2033 4.2); ends the transaction. */
__attribute__((format(printf, 4, 5))) static void message_refuse(struct smtp *m, int code, const char *enhanced,
                                                                 const char *format, ...)
{
    size_t n = m->kind == SMTP_LMTP ? m->tx.recipient_n : 1, said = buf_len(&m->session.out);
    char text[512 + SMTP_ADDRESS_MAX];

    FORMAT_ARGUMENTS(text, format);
    for (size_t i = 0; i < n; i++)
        smtp_reply(m, code, enhanced, "%s", text);
    smtp_refusal_tell(m, said, smtp_recipients_named(m), m->tx.recipient_n);
    smtp_transaction_reset(m);
    smtp_resume(m);
}

static bool content_accepted(struct smtp *m)
{
    unsigned faults = m->content.faults;

    if (faults & SMTP_FAULT_TOOBIG)
        message_refuse(m, 552, "5.3.4", "Message is too big");
    else if (faults & SMTP_FAULT_UNCONVERTIBLE)
        message_refuse(m, 554, "5.6.3", "Binary content is malformed or too complex to convert, send it as base64");
    else if (faults & SMTP_FAULT_BLOCKED)
        message_refuse(m, 451, "4.3.0", CRASH_REFUSAL);
    return faults == 0;
}

size_t smtp_data_input(struct smtp *m, struct slice in)
{
    bool end;
    size_t used = smtp_content_data(&m->content, in, &end);

    if (m->tx.is_proxied)
        smtp_proxy_content(m, slice_first(in, used), end);
    else if (!end)
        smtp_passage_go_on(m);
    else if (content_accepted(m))
        deliver(m);
    return used;
}

/* ---- BDAT (RFC 3030) ---- */

/* chunk-size [ SP "LAST" ]. 0 or ERR_INVALID. */
static int bdat_parse(struct smtp *m, struct slice arg)
{
    struct slice size = slice_first(arg, slice_find(arg, ' '));
    struct slice last = slice_trim(slice_from(arg, size.n));

    m->chunk_last = slice_ieq(last, SLICE_LITERAL("LAST"));
    if (last.n > 0 && !m->chunk_last)
        return ERR_INVALID;
    return slice_u64(size, INT64_MAX, &m->chunk_left);
}

/* Replies and returns false when the chunk is refused; its octets are to be dropped then. */
static bool chunk_allowed(struct smtp *m)
{
    if (!recipients_ready(m))
        return false;
    if (m->tx.is_proxied) {
        smtp_proxy_bdat(m);
    } else if (!m->tx.chunked) {
        if (!admitted(m))
            return false;
        smtp_content_begin(&m->content, m->limits->message_max, m->tx.params.binary);
        smtp_passage_begin(m);
        m->tx.chunked = true;
    }
    return true;
}

static void chunk_end(struct smtp *m)
{
    if (m->chunk_refused) { /* replied when it began: the octets had to be taken off first */
        smtp_resume(m);
        return;
    }
    if (m->chunk_last)
        smtp_content_chunk_end(&m->content);
    if (!m->chunk_last) {
        if (m->content.faults & SMTP_FAULT_TOOBIG) { /* no use in sending on */
            size_t said = buf_len(&m->session.out);
            smtp_reply(m, 552, "5.3.4", "Message is too big");
            smtp_refusal_tell(m, said, smtp_recipients_named(m), m->tx.recipient_n);
            smtp_transaction_reset(m);
        } else {
            smtp_reply(m, 250, "2.0.0", "Ok");
        }
        smtp_resume(m);
    } else if (content_accepted(m)) {
        deliver(m);
    }
}

void smtp_bdat_run(struct smtp *m, struct slice arg)
{
    /* Without a size nobody knows where the next command begins: guessing is how commands get smuggled. */
    if (bdat_parse(m, arg) != 0) {
        smtp_reply(m, 501, "5.5.4", "Syntax: BDAT size [LAST]");
        smtp_mode_set(m, SMTP_MODE_CLOSING);
        return;
    }
    m->chunk_refused = !chunk_allowed(m);
    if (m->chunk_refused)
        smtp_transaction_reset(m);
    smtp_mode_set(m, SMTP_MODE_CHUNK);
    if (m->chunk_left == 0 && m->tx.is_proxied)
        smtp_proxy_content(m, SLICE_LITERAL(""), true);
    else if (m->chunk_left == 0)
        chunk_end(m);
}

size_t smtp_chunk_input(struct smtp *m, struct slice in)
{
    if (in.n > m->chunk_left)
        in.n = (size_t)m->chunk_left;
    m->chunk_left -= in.n;
    if (m->tx.is_proxied) {
        smtp_proxy_content(m, in, m->chunk_left == 0);
        return in.n;
    }
    if (!m->chunk_refused) {
        smtp_content_chunk(&m->content, in);
        smtp_passage_go_on(m);
    }
    if (m->chunk_left == 0)
        chunk_end(m);
    return in.n;
}

/* ---- delivery ---- */

static const struct smtp_dropped *dropped_list(const struct smtp *m, size_t *n_r)
{
    *n_r = buf_len(&m->tx.dropped) / sizeof(struct smtp_dropped);
    return (const void *)buf_slice(&m->tx.dropped).p;
}

/* Sorts the targets, and returns how many differ. */
static size_t targets_sort(struct smtp *m, size_t all)
{
    size_t n = 0;

    qsort(m->targets, all, sizeof(*m->targets), order_u64);
    for (size_t i = 0; i < all; i++)
        if (n == 0 || m->targets[n - 1] != m->targets[i])
            m->targets[n++] = m->targets[i];
    return n;
}

/* Every account once, however many recipients lead to it; and the one whose address it is sent as, if that is shared. */
static void targets_make(struct smtp *m, uint64_t lent)
{
    size_t dropped_n, all = m->tx.account_n;
    const struct smtp_dropped *dropped = dropped_list(m, &dropped_n);

    m->targets = mem_alloc((all + 1 + dropped_n) * sizeof(*m->targets));
    if (all > 0)
        memcpy(m->targets, m->tx.accounts, all * sizeof(*m->targets));
    if (lent != 0)
        m->targets[all++] = lent;
    all = m->reached_n = targets_sort(m, all);
    for (size_t i = 0; i < dropped_n; i++)
        m->targets[all++] = dropped[i].account;
    m->target_n = dropped_n ? targets_sort(m, all) : all;
    m->target_status = mem_zalloc((m->target_n + 1) * sizeof(*m->target_status));
}

void smtp_deliver_free(struct smtp *m)
{
    smtp_sieve_end(m);
    mem_free(m->targets);
    mem_free(m->target_status);
    mem_free(m->target_places);
    m->targets = NULL;
    m->target_status = NULL;
    m->target_places = NULL;
    m->target_n = 0;
}

struct verdict {
    int code;
    const char *enhanced, *text;
};

static struct verdict verdict_of(int status)
{
    switch (status) {
    case ERR_NOSPACE:
        return (struct verdict){452, "4.3.1", "Insufficient system storage, try again later"};
    case ERR_QUOTA:
    case ERR_MESSAGES:
        return (struct verdict){452, "4.2.2", "Mailbox is full"};
    case ERR_TOOBIG:
        return (struct verdict){552, "5.3.4", "Message is too big"};
    case ERR_NOTFOUND:
        return (struct verdict){450, "4.2.0", "Mailbox was removed during delivery, try again"};
    case ERR_BUSY: /* only when it goes elsewhere */
        return (struct verdict){450, "4.7.1", "Hourly or daily recipient limit exceeded, try again later"};
    case ERR_DENIED: /* the account was stopped a moment ago */
        return (struct verdict){550, "5.7.1", SMTP_STOPPED};
    default:
        return (struct verdict){451, "4.3.0", "Cannot store mail now, try again later"};
    }
}

size_t smtp_target_index(const struct smtp *m, uint64_t account)
{
    const uint64_t *at = bsearch(&account, m->targets, m->target_n, sizeof(account), order_u64);

    ENSURE(at);
    return (size_t)(at - m->targets);
}

/* 0 when any of the accounts got it: a retry would bring the others no nearer and this one a second copy. */
static int status_of_accounts(const struct smtp *m, const uint64_t *accounts, size_t n)
{
    int status = n == 0 ? ERR_NOTFOUND : 0;

    for (size_t i = 0; i < n; i++) {
        status = m->target_status[smtp_target_index(m, accounts[i])];
        if (status == 0)
            return 0;
    }
    return status;
}

int smtp_recipient_status(const struct smtp *m, const struct smtp_recipient *r)
{
    return smtp_sieve_rejection(m, r) ? ERR_DENIED : status_of_accounts(m, m->tx.accounts + r->first, r->n);
}

static void failures_log(const struct smtp *m)
{
    for (size_t i = 0; i < m->target_n; i++)
        if (m->target_status[i] != 0)
            log_event(LOG_WARN, "not delivered to one account", LOG_S("session", m->session.peer.id),
                      LOG_S("id", m->tx.id), LOG_U("account", m->targets[i]), LOG_E("error", m->target_status[i]));
}

static void outcome_reply(struct smtp *m, int status, const char *address)
{
    struct verdict v = verdict_of(status);

    if (status == ERR_DENIED && smtp_sender_suspended(m, slice_str(m->tx.sender)))
        v.text = SMTP_DOMAIN_SUSPENDED;
    if (status == 0 && address)
        smtp_reply(m, 250, "2.1.5", "<%s> delivered, id %s", address, m->tx.id);
    else if (status == 0)
        smtp_reply(m, 250, "2.0.0", "Ok: queued as %s", m->tx.id);
    else if (address)
        smtp_reply(m, v.code, v.enhanced, "<%s>: %s", address, v.text);
    else
        smtp_reply(m, v.code, v.enhanced, "%s", v.text);
}

static void outcomes_reply(struct smtp *m, int status)
{
    const struct smtp_transaction *t = &m->tx;

    if (m->kind != SMTP_LMTP) {
        bool queued = t->foreign_n > 0; /* and a retry would queue it twice */
        if (status == 0 && smtp_sieve_refuse(m, &t->recipients[0]))
            return;
        outcome_reply(m, status || queued ? status : status_of_accounts(m, t->accounts, t->account_n), NULL);
        return;
    }
    for (size_t i = 0; i < t->recipient_n; i++) {
        const struct smtp_recipient *r = &t->recipients[i];
        bool decided = status != 0 || r->foreign;
        if (r->refusal)
            smtp_reply(m, 550, "5.7.1", "<%s>: %s", r->address, r->refusal);
        else if (status != 0 || !smtp_sieve_refuse(m, r))
            outcome_reply(m, decided ? status : smtp_recipient_status(m, r), r->address);
    }
}

static void message_log(const struct smtp *m, int status)
{
    struct smtp_header_facts facts = m->facts;

    if (smtp_is_submission(m) && !facts.message_id) /* the completed header has one */
        smtp_header_look(buf_slice(&m->passage.begun), &facts);
    log_event(account_log_level(m->session.client.account, status == 0 ? LOG_INFO : LOG_WARN), "message in",
              LOG_S("session", m->session.peer.id), LOG_S("id", m->tx.id), LOG_S("from", m->tx.sender),
              LOG_S("to", m->tx.recipients[0].address), LOG_U("recipients", m->tx.recipient_n),
              LOG_U("foreign", m->tx.foreign_n), LOG_U("size", m->ours + m->content.repair.size),
              LOG_E("status", status), LOG_S("message_id", facts.logged_id));
}

static void deliver_done(struct backend_op *op)
{
    struct smtp *m = op->owner;

    if (!session_op_end(&m->session))
        return;
    if (op->status == 0) {
        failures_log(m);
        session_count(&m->session, SESSION_TAKEN);
        request_report(&m->session, REQUEST_SERVED);
    }
    message_log(m, op->status);
    if (op->status ==
        ERR_TIMEOUT) /* it may be stored or not: as if the connection were lost (RFC 5321 3.8, RFC 1047) */
        smtp_close_with(m, "4.4.0", "Timeout while storing the message, delivery status unknown, closing connection");
    else
        outcomes_reply(m, op->status);
    /* Also after the end of input: a client that half-closed can still read the reply. */
    if (op->status == 0 && !m->link.cluster && m->session.backend->delivery->answered)
        m->session.backend->delivery->answered(m->session.backend, &m->write);
    if (op->status == 0) {
        smtp_receipt_send(m);
        smtp_link_delivered(m);
    }
    smtp_deliver_free(m);
    smtp_transaction_reset(m);
    smtp_resume(m);
    m->session.host->wake(m->session.host);
}

/* The same mailbox for all: what is found is the message's. */
static void targets_place(struct smtp *m, enum special_use use)
{
    m->target_places = mem_zalloc((m->target_n + 1) * sizeof(*m->target_places));
    for (size_t i = 0; i < m->target_n; i++)
        m->target_places[i] = use;
}

/* By the header, or else by MAIL. */
static uint64_t sender_lent(const struct smtp *m)
{
    struct backend *b = m->session.backend;
    bool asked =
        m->tx.lent == 0 && smtp_submits(m) && m->authenticated && b->delivery->sender_lent && m->tx.sender[0] != 0;

    return asked ? b->delivery->sender_lent(b, m->account, slice_str(m->tx.sender)) : m->tx.lent;
}

/* The team finds what one of them sent in its name. Who wrote to the team itself has it in its INBOX. */
static void sent_place(struct smtp *m, uint64_t lent)
{
    for (size_t i = 0; i < m->tx.account_n; i++)
        if (m->tx.accounts[i] == lent)
            return;
    if (!m->target_places)
        targets_place(m, USE_NONE);
    for (size_t i = 0; i < m->target_n; i++)
        if (m->targets[i] == lent)
            m->target_places[i] = USE_SENT;
}

/* What mailctl trace shows beside the client. In the transaction's arena. */
static const char *trace_summary(struct smtp *m)
{
    AUTO_BUF text = {};
    size_t quarantined = smtp_forwards_quarantined(&m->tx);

    if (smtp_is_relayed(m))
        buf_append_str(&text, "relay=yes ");
    if (m->link.cluster)
        buf_printf(&text, "cluster=%016llx ", (unsigned long long)m->link.cluster);
    if (quarantined > 0)
        buf_printf(&text, "quarantined=%zu ", quarantined);
    buf_append_str(&text, m->check.summary);
    return arena_str(&m->tx.arena, slice_trim(buf_slice(&text)));
}

static void deliver_start(struct smtp *m, enum special_use use)
{
    const struct smtp_transaction *t = &m->tx;
    uint64_t lent = sender_lent(m);
    size_t dropped_n;
    const struct smtp_dropped *dropped = dropped_list(m, &dropped_n);

    targets_make(m, lent);
    smtp_sieve_begin(m, use == USE_JUNK);
    for (size_t i = 0; i < dropped_n; i++) {
        struct delivery_target *target = &m->envelope.targets[smtp_target_index(m, dropped[i].account)];
        if (!target->address && dropped[i].account != lent) /* else it gets the message in another way */
            target->dropped = dropped[i].outcome;
    }
    if (smtp_screen_marks_apply(m) || use != USE_NONE || t->allowed)
        targets_place(m, use);
    for (size_t i = 0; m->target_places && i < m->target_n; i++)
        if (m->envelope.targets[i].junk)
            m->target_places[i] = USE_JUNK;
    if (lent != 0)
        sent_place(m, lent);
    m->messages[0] = (struct write_message){.in = smtp_passage_take(m), .internal_ms = smtp_now_ms(m)};
    m->messages[1] = (struct write_message){.in = smtp_journal_take(m), .internal_ms = m->messages[0].internal_ms};
    m->write = (struct write){.op = {.done = deliver_done, .owner = m},
                              .kind = WRITE_DELIVER,
                              .messages = m->messages,
                              .message_n = m->messages[1].in ? 2 : 1,
                              .accounts = m->targets,
                              .account_n = (unsigned)m->target_n,
                              .places = m->target_places,
                              .account_status = m->target_status,
                              .sender = slice_str(t->sender),
                              .foreign = t->foreign,
                              .foreign_n = (unsigned)t->foreign_n,
                              .submitter = smtp_submits(m) && !smtp_is_ordered(m) ? m->account : 0,
                              .identified = m->facts.identified,
                              .skip = m->skip,
                              .utf8 = t->params.utf8,
                              .eight = m->content.eight || m->eight,
                              .binary = m->content.stays_binary,
                              .ret_full = t->params.ret_full,
                              .ret_headers = t->params.ret_headers,
                              .envid = t->params.envid,
                              .session = slice_str(t->id),
                              .recipients = smtp_recipients_named(m),
                              .recipient_n = (unsigned)t->recipient_n,
                              .helo = m->helo,
                              .checked = trace_summary(m),
                              .envelope = &m->envelope};
    if (m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &m->write.op);
    if (m->submit)
        m->submit->due = &m->write;
    else
        m->session.backend->ops->write(m->session.backend, &m->write);
}

/* Other servers would hold junk against us, so aliases do not forward it. If that leaves nobody who gets the message, it is refused,
 * which tells the sender at once. */
static void verdict_follow(struct smtp *m, int status)
{
    struct smtp_transaction *t = &m->tx;
    struct verdict v = verdict_of(status);
    bool junk = m->check.verdict == CHECK_JUNK;

    if (junk)
        smtp_forwards_quarantine_all(t, smtp_submits(m));
    if (status != 0) {
        message_refuse(m, v.code, v.enhanced, "%s", v.text);
    } else if (m->check.verdict == CHECK_REFUSE) {
        message_refuse(m, 550, "5.7.1", "%s", m->check.refusal);
    } else if (m->check.verdict == CHECK_DEFER) {
        message_refuse(m, 451, "4.7.1", "%s", m->check.refusal);
    } else if (junk && t->account_n == 0 && smtp_forwards_quarantined(t) == t->foreign_n) {
        message_refuse(m, 550, "5.7.1",
                       "<%s>: Suspected spam or forged mail is not forwarded to other servers. Message rejected for "
                       "all recipients; check SPF, DKIM and DNS blocklists",
                       t->recipients[0].address);
    } else {
        smtp_passage_front(m, buf_slice(&m->check.results));
        deliver_start(m, junk ? USE_JUNK : USE_NONE);
    }
}

void smtp_screened(struct smtp *m, int status)
{
    if (m->tx.refusal)
        message_refuse(m, 550, "5.7.1", "%s", m->tx.refusal);
    else if (m->passage.checked || status != 0)
        verdict_follow(m, status);
    else
        deliver_start(m, USE_NONE);
    buf_close(&m->check.results);
    buf_close(&m->check.changed);
}

/* ---- who wrote it ---- */

static void author_rechecked(struct backend_op *op);

static void trial_end(struct smtp *m)
{
    smtp_reply(m, 250, "2.0.0", "Ok");
    smtp_transaction_reset(m);
    smtp_resume(m);
}

/* status: how the recheck ended, when it was one. */
static void author_decide(struct smtp *m, bool rechecked, int status)
{
    char address[SMTP_ADDRESS_MAX + 1];

    m->author = smtp_author_check(m, smtp_passage_header(m), address);
    switch (m->author) {
    case SMTP_AUTHOR_OK:
        if (smtp_is_on_behalf(m) && !rechecked) /* From may have become the user's a moment ago */
            smtp_sync(m, author_rechecked);
        else if (m->submit && m->submit->is_trial)
            trial_end(m);
        else if (smtp_passage_is_stale(m))
            message_refuse(m, 451, "4.3.0", "Cannot store mail now, try again later");
        else if (m->passage.checked)
            smtp_check(m);
        else
            smtp_screen(m);
        break;
    case SMTP_AUTHOR_MANY:
        message_refuse(m, 550, "5.6.0", "Message has too many addresses in From and Sender");
        break;
    case SMTP_AUTHOR_UNCLEAR:
        message_refuse(
            m, 550, "5.6.0",
            "From or Sender is malformed: use Name <address>, and quote a name that contains special characters");
        break;
    case SMTP_AUTHOR_FOREIGN:
        if (!rechecked) /* this node may be a moment behind, as with recipients */
            smtp_sync(m, author_rechecked);
        else if (status != 0)
            message_refuse(m, 451, "4.3.0", "<%s>: Temporary lookup failure, try again later", address);
        else if (smtp_sender_suspended(m, slice_str(address)))
            message_refuse(m, 550, "5.7.1", "<%s>: " SMTP_DOMAIN_SUSPENDED, address);
        else if (smtp_is_relayed(m))
            message_refuse(m, 550, "5.7.1", "<%s>: From or Sender header rejected: " SMTP_RELAY_SENDER_DENIED, address);
        else
            message_refuse(m, 550, "5.7.1", "<%s>: From or Sender header rejected: not owned by user %s", address,
                           m->session.user);
        break;
    }
}

static void author_rechecked(struct backend_op *op)
{
    struct smtp *m = op->owner;

    if (!session_op_end(&m->session))
        return;
    author_decide(m, true, op->status);
    m->session.host->wake(m->session.host);
}

static void deliver(struct smtp *m)
{
    bool known = smtp_passage_complete(m);

    if (!content_accepted(m))
        return;
    if (m->facts.received > m->limits->received_max || m->facts.reports >= SMTP_REPORTS_MAX) /* RFC 5321 6.3 */
        message_refuse(m, 554, "5.4.6", "Too many hops, mail loop detected");
    else if (m->tx.loops)
        message_refuse(m, 554, "5.4.6", "Mail loop detected: the domain's previous server returned this message");
    else if (m->tx.all_looped)
        message_refuse(m, 554, "5.4.6", "Mail loop detected: <%s> has forwarded this message before",
                       m->tx.recipients[0].address);
    else if (!known && (m->passage.checked || smtp_is_submission(m)))
        message_refuse(m, 552, "5.3.4", "Message header is too large");
    else if (smtp_is_submission(m) && m->content.repair.header.has_moved_bcc)
        message_refuse(m, 550, "5.6.0",
                       "Bcc follows a line that is not a header field, so all recipients would see it: indent or "
                       "remove that line");
    else if (smtp_is_submission(m))
        author_decide(m, false, 0);
    else if (m->passage.checked)
        smtp_check(m);
    else
        smtp_screen(m);
}
