#include "protocol/smtp/internal.h"

#include "base/format.h"
#include "base/log.h"
#include "base/probe_account.h"
#include "protocol/request_outcome.h"
#include "protocol/smtp/link.h"

#include <stdio.h>

#define BIT(mode) (1u << SMTP_MODE_##mode)
static const unsigned moves[] = {
    [SMTP_MODE_COMMAND] = BIT(DATA) | BIT(CHUNK) | BIT(AUTH) | BIT(WAIT) | BIT(CLOSING),
    [SMTP_MODE_DATA] = BIT(COMMAND) | BIT(WAIT) | BIT(CLOSING),
    [SMTP_MODE_CHUNK] = BIT(COMMAND) | BIT(WAIT) | BIT(CLOSING),
    [SMTP_MODE_AUTH] = BIT(COMMAND) | BIT(WAIT) | BIT(CLOSING),
    [SMTP_MODE_WAIT] = BIT(COMMAND) | BIT(AUTH) | BIT(CLOSING),
    [SMTP_MODE_CLOSING] = BIT(CLOSING),
};

void smtp_mode_set(struct smtp *m, enum smtp_mode to)
{
    ENSURE(moves[m->mode] & 1u << to);
    m->mode = to;
    m->session.closing = to == SMTP_MODE_CLOSING;
    smtp_block(m);
}

void smtp_block(struct smtp *m)
{
    m->session.blocked = m->mode == SMTP_MODE_WAIT || m->passage.full || m->passage.journal_full;
}

/* RFC 3463: what follows the class. */
static enum session_event refusal_of(const char *enhanced)
{
    static const struct {
        const char *detail;
        enum session_event event;
    } table[] = {{"1.1", SESSION_NO_RECIPIENT},   {"2.1", SESSION_NO_RECIPIENT}, {"2.2", SESSION_MAILBOX_FULL},
                 {"3.1", SESSION_NO_STORAGE},     {"3.4", SESSION_TOO_BIG},      {"1.", SESSION_MALFORMED},
                 {"5.", SESSION_MALFORMED},       {"6.", SESSION_MALFORMED},     {"4.6", SESSION_MALFORMED},
                 {"7.1", SESSION_AGAINST_POLICY}, {"7.", SESSION_NO_LOGIN}};

    for (size_t i = 0; enhanced && i < sizeof(table) / sizeof(table[0]); i++)
        if (strncmp(enhanced + 2, table[i].detail, strlen(table[i].detail)) == 0)
            return table[i].event;
    return SESSION_BUSY;
}

/* Storage, the quorum, a filter or the old server has failed. Other temporary errors are limits and policy. */
static bool is_own_failure(const char *enhanced, const char *text)
{
    if (!enhanced || enhanced[0] != '4')
        return false;
    if (strcmp(enhanced, "4.7.1") == 0)
        return slice_istarts(slice_str(text), SLICE_LITERAL("Spam filter unavailable")) ||
               slice_istarts(slice_str(text), SLICE_LITERAL("Mail filter unavailable"));
    if (strcmp(enhanced, "4.3.0") == 0)
        return !strstr(text, "domain is suspended");
    return strcmp(enhanced, "4.3.1") == 0 || strcmp(enhanced, "4.4.0") == 0 || strcmp(enhanced, "4.4.1") == 0;
}

void smtp_reply(struct smtp *m, int code, const char *enhanced, const char *format, ...)
{
    char text[512 + SMTP_ADDRESS_MAX];

    FORMAT_ARGUMENTS(text, format);
    buf_printf(&m->session.out, "%d %s%s%s\r\n", code, enhanced ? enhanced : "", enhanced ? " " : "", text);
    if (code >= 400)
        session_count(&m->session, refusal_of(enhanced));
    if (is_own_failure(enhanced, text))
        request_report(&m->session, REQUEST_FAILED);
}

void smtp_close_with(struct smtp *m, const char *enhanced, const char *text)
{
    smtp_reply(m, 421, enhanced, "%s %s", m->session.peer.local_name, text);
    smtp_mode_set(m, SMTP_MODE_CLOSING);
}

bool smtp_traffic(struct smtp *m, enum traffic what)
{
    struct backend *b = m->session.backend;

    if (m->session.client.account == PROBE_ACCOUNT)
        return true;
    if (smtp_is_relayed(m))
        return what != TRAFFIC_RECIPIENT || b->delivery->relay_recipient(b, m->session.peer.address);
    if (!smtp_is_from_outside(m) || !b->delivery->traffic || b->delivery->traffic(b, m->session.peer.address, what))
        return true;
    if (!m->limited)
        log_event(LOG_INFO, "a network is at its limit", LOG_S("session", m->session.peer.id),
                  LOG_S("client", m->session.peer.address));
    m->limited = true;
    return false;
}

void smtp_count_bad(struct smtp *m)
{
    if (++m->bad_commands <= m->limits->bad_commands_max || m->mode == SMTP_MODE_CLOSING)
        return;
    log_event(LOG_INFO, "too many bad commands", LOG_S("session", m->session.peer.id),
              LOG_S("client", m->session.peer.address));
    smtp_close_with(m, "4.7.0", "Too many bad commands, closing connection");
}

void smtp_resume(struct smtp *m)
{
    if (m->mode != SMTP_MODE_CLOSING && m->mode != SMTP_MODE_COMMAND)
        smtp_mode_set(m, SMTP_MODE_COMMAND);
    if (m->shutdown && m->mode == SMTP_MODE_COMMAND && !m->tx.open && m->transactions > 0)
        smtp_close_with(m, "4.3.2", "Shutting down, try again");
}

int64_t smtp_now_ms(struct smtp *m)
{
    return m->session.host->now_ms(m->session.host);
}

bool smtp_knows_auth(const struct smtp *m)
{
    return m->kind == SMTP_SUBMISSION;
}

/* Where there is no TLS to be had, somebody in front ends it (maild.conf(5), tls = none). */
bool smtp_is_private(const struct smtp *m)
{
    return m->session.peer.tls || !m->session.peer.tls_available;
}

bool smtp_offers_auth(const struct smtp *m)
{
    return smtp_knows_auth(m) && smtp_is_private(m) && !m->authenticated;
}

void smtp_transaction_reset(struct smtp *m)
{
    struct smtp_transaction *t = &m->tx;

    smtp_proxy_reset(m);
    mem_free(t->recipients);
    mem_free(t->accounts);
    mem_free(t->foreign);
    buf_close(&t->marked);
    buf_close(&t->dropped);
    arena_close(&t->arena);
    *t = (struct smtp_transaction){0};
    m->check.summary[0] = '\0';
    m->session.request.sender[0] = '\0';
    session_request_end(&m->session);
    smtp_passage_drop(m);
}

void smtp_greeting_forget(struct smtp *m)
{
    smtp_transaction_reset(m);
    m->helo[0] = '\0';
    m->extended = false;
}

/* ---- input ---- */

static void line_run(struct smtp *m, struct slice line)
{
    smtp_link_confirm(m, line);
    if (m->link.cluster && m->link.origin == LINK_NEW)
        smtp_link_begin(m, line);
    else if (m->mode == SMTP_MODE_AUTH)
        smtp_auth_line(m, line);
    else
        smtp_command_run(m, line);
    if (m->mode == SMTP_MODE_COMMAND && !m->session.starttls)
        smtp_resume(m);
}

static void line_too_long(struct smtp *m)
{
    smtp_reply(m, 500, "5.5.2", "Line too long");
    if (m->mode == SMTP_MODE_AUTH) {
        sasl_close(&m->sasl);
        smtp_mode_set(m, SMTP_MODE_COMMAND);
    }
    smtp_count_bad(m);
}

static size_t line_input(struct smtp *m, struct slice in)
{
    struct slice line;
    size_t used;

    switch (line_read(&m->line, in, &line, &used)) {
    case LINE_MORE:
        break;
    case LINE_TOO_LONG:
        line_too_long(m);
        break;
    case LINE_READY:
        line_run(m, line);
        break;
    }
    return used;
}

static size_t smtp_input(struct session *s, struct slice in)
{
    struct smtp *m = smtp_of(s);
    size_t used = 0;

    while (used < in.n && buf_len(&s->out) < SESSION_OUT_HIGH && (used == 0 || !session_turn_over(s))) {
        /* What was sent in plaintext after STARTTLS may be an attacker's: it is never looked at (RFC 3207 6). */
        if (s->starttls || m->mode == SMTP_MODE_CLOSING)
            return in.n;
        if (s->blocked)
            break;
        struct slice rest = slice_from(in, used);
        if (m->mode == SMTP_MODE_DATA)
            used += smtp_data_input(m, rest);
        else if (m->mode == SMTP_MODE_CHUNK)
            used += smtp_chunk_input(m, rest);
        else
            used += line_input(m, rest);
    }
    return used;
}

/* ---- life ---- */

static void smtp_go_on(struct session *s)
{
    (void)s; /* replies are short: nothing waits for room */
}

static void smtp_tls_started(struct session *s)
{
    struct smtp *m = smtp_of(s);

    s->starttls = false;
    smtp_proxy_close(m);
    line_close(&m->line);
    smtp_greeting_forget(m);
}

static void smtp_timed_out(struct session *s)
{
    struct smtp *m = smtp_of(s);

    if (m->mode == SMTP_MODE_DATA && m->content.has_false_end)
        smtp_close_with(m, "4.4.2",
                        "Timeout exceeded: a message must end with <CR><LF>.<CR><LF>, not with a bare <LF>");
    else if (m->mode != SMTP_MODE_WAIT && m->mode != SMTP_MODE_CLOSING)
        smtp_close_with(m, "4.4.2", "Timeout exceeded, closing connection");
}

static void smtp_shutdown(struct session *s)
{
    struct smtp *m = smtp_of(s);

    m->shutdown = true;
    if (m->mode == SMTP_MODE_COMMAND && !s->starttls)
        smtp_resume(m);
}

/* Replies are written whole, and 421 may answer any command (RFC 5321 3.8). */
static bool smtp_between_responses(struct session *s)
{
    (void)s;
    return true;
}

static int64_t smtp_idle_timeout_ms(struct session *s)
{
    (void)s;
    return SMTP_IDLE_MS;
}

static void smtp_close(struct session *s)
{
    session_gone(s);
    smtp_proxy_close(smtp_of(s));
    smtp_passage_drop(smtp_of(s));
}

static void smtp_free(struct session *s)
{
    struct smtp *m = smtp_of(s);

    ENSURE(s->closed && s->pending == 0);
    smtp_deliver_free(m);
    smtp_transaction_reset(m);
    smtp_proxy_free(m);
    mem_free(m->link.unconfirmed);
    smtp_content_close(&m->content);
    sasl_close(&m->sasl);
    line_close(&m->line);
    buf_close(&s->out);
    mem_free(m);
}

#define SMTP_OPS(name)                                                                                                 \
    {                                                                                                                  \
        .protocol = name, .input = smtp_input, .go_on = smtp_go_on, .tls_started = smtp_tls_started,                   \
        .timed_out = smtp_timed_out, .shutdown = smtp_shutdown, .idle_timeout_ms = smtp_idle_timeout_ms,               \
        .between_responses = smtp_between_responses, .close = smtp_close, .free = smtp_free                            \
    }
static const struct session_ops ops[] = {
    [SMTP_RELAY] = SMTP_OPS("smtp"),
    [SMTP_SUBMISSION] = SMTP_OPS("submission"),
    [SMTP_LMTP] = SMTP_OPS("lmtp"),
};

static struct session *session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                   const struct session_limits *limits, enum smtp_kind kind, uint64_t cluster)
{
    struct smtp *m = mem_zalloc(sizeof(*m));

    session_init(&m->session, &ops[kind], h, b, peer);
    m->limits = limits;
    m->kind = kind;
    m->link.cluster = cluster;
    if (kind == SMTP_LMTP || cluster)
        m->session.client.account = 0; /* a relay of ours, with everybody's mail */
    m->line.accepts_lf = true;
    m->line.max = kind == SMTP_SUBMISSION ? SASL_LINE_MAX : SMTP_LINE_MAX;
    if (m->line.max > limits->line_max)
        m->line.max = limits->line_max;
    if (smtp_traffic(m, TRAFFIC_CONNECTION))
        smtp_reply(m, 220, NULL, "%s %s Merlion ready", peer->local_name, kind == SMTP_LMTP ? "LMTP" : "ESMTP");
    else
        smtp_close_with(m, "4.7.1", SMTP_LIMITED);
    return &m->session;
}

struct session *smtp_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                 const struct session_limits *limits, enum smtp_kind kind)
{
    return session_new(h, b, peer, limits, kind, 0);
}

struct session *smtp_link_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                      const struct session_limits *limits, uint64_t cluster)
{
    return session_new(h, b, peer, limits, SMTP_RELAY, cluster);
}
