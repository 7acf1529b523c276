/* AUTH (RFC 4954): only on submission, and not in the clear where TLS is offered. */
#include "protocol/smtp/internal.h"

#include "base/log.h"
#include "base/probe_account.h"
#include "protocol/handover.h"

#include <stdio.h>

static const char token_denied[] = "Authentication failed: invalid user name or access token";

static void auth_refused(struct smtp *m, int code, const char *enhanced, const char *text)
{
    smtp_reply(m, code, enhanced, "%s", text);
    if (++m->auth_tries < m->limits->auth_tries_max)
        return;
    smtp_close_with(m, "4.7.0", "Too many failed logins, closing connection");
}

static void auth_succeeded(struct smtp *m)
{
    m->authenticated = true;
    m->account = m->session.client.account = m->auth.account;
    m->session.proof = m->auth.proof;
    snprintf(m->session.user, sizeof(m->session.user), "%s", m->auth.address);
    log_event(account_log_level(m->account, LOG_INFO), "login", LOG_S("session", m->session.peer.id),
              LOG_S("user", m->session.user), LOG_S("client", m->session.peer.address));
    smtp_reply(m, 235, "2.7.0", "Authentication successful");
}

static void exchange_step(struct smtp *m, enum sasl_result result);

/* Counted now: the client may cancel instead of answering the challenge. The last try gets no challenge. */
static void token_reject(struct smtp *m)
{
    m->auth_tries++;
    exchange_step(m, sasl_token_reject(&m->sasl));
}

static void auth_done(struct backend_op *op)
{
    struct smtp *m = op->owner;

    if (!session_op_end(&m->session))
        return;
    if (op->status == 0) {
        auth_succeeded(m);
    } else if (m->auth.protocol_off) {
        auth_refused(m, 535, "5.7.13", "Mail submission is disabled for this account");
    } else if (op->status == ERR_DENIED && m->auth.bearer && m->auth_tries + 1 < m->limits->auth_tries_max) {
        token_reject(m);
    } else if (op->status == ERR_DENIED) {
        auth_refused(m, 535, "5.7.8",
                     m->auth.bearer ? token_denied : "Authentication failed: invalid user name or password");
    } else {
        auth_refused(m, 454, "4.7.0",
                     op->status == ERR_BUSY ? "Too many login attempts, try again later"
                                            : "Temporary authentication failure, try again later");
    }
    if (m->mode != SMTP_MODE_AUTH)
        smtp_resume(m);
    m->session.host->wake(m->session.host);
}

static void password_check(struct smtp *m)
{
    struct backend *b = m->session.backend;

    m->auth = (struct backend_auth){.op = {.done = auth_done, .owner = m},
                                    .user = m->sasl.user,
                                    .password = m->sasl.password,
                                    .bearer = sasl_has_token(&m->sasl),
                                    .client = slice_str(m->session.peer.address)};
    smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &m->auth.op);
    b->auth->auth(b, &m->auth);
    m->auth.user = m->auth.password = (struct slice){NULL, 0};
    sasl_wipe(&m->sasl);
}

static void exchange_step(struct smtp *m, enum sasl_result result)
{
    if (result == SASL_MORE) {
        smtp_reply(m, 334, NULL, "%s", sasl_challenge(&m->sasl));
        if (m->mode != SMTP_MODE_AUTH)
            smtp_mode_set(m, SMTP_MODE_AUTH);
        return;
    }
    if (result == SASL_READY) {
        password_check(m);
        return;
    }
    if (result == SASL_CANCELED)
        smtp_reply(m, 501, "5.7.0", "Authentication canceled");
    else if (result == SASL_UNKNOWN)
        smtp_reply(m, 504, "5.5.4", "Unsupported authentication mechanism, use one of: %s",
                   sasl_mechanisms(backend_accepts_tokens(m->session.backend)));
    else if (result == SASL_REJECTED)
        smtp_reply(m, 535, "5.7.8", "%s", token_denied);
    else if (result == SASL_REFUSED)
        auth_refused(m, 535, "5.7.8", "Authentication failed: logging in as another user is not supported");
    else
        auth_refused(m, 501, "5.5.2", "Malformed response");
    smtp_resume(m);
}

void smtp_auth_run(struct smtp *m, struct slice arg)
{
    struct slice mechanism = slice_first(arg, slice_find(arg, ' '));
    struct slice initial = slice_trim(slice_from(arg, mechanism.n));
    bool tokens = backend_accepts_tokens(m->session.backend);

    if (!smtp_knows_auth(m))
        smtp_reply(m, 502, "5.5.1", "Authentication is not enabled on this port");
    else if (m->authenticated)
        smtp_reply(m, 503, "5.5.1", "Already authenticated");
    else if (!smtp_is_private(m))
        smtp_reply(m, 538, "5.7.11", "Encryption required for authentication, send STARTTLS first");
    else if (m->tx.open)
        smtp_reply(m, 503, "5.5.1", "AUTH is not allowed during a mail transaction");
    else if (mechanism.n == 0)
        smtp_reply(m, 501, "5.5.4", "Syntax: AUTH mechanism, one of: %s", sasl_mechanisms(tokens));
    else
        exchange_step(m, sasl_start(&m->sasl, tokens, mechanism, initial.n > 0, initial));
}

void smtp_auth_line(struct smtp *m, struct slice line)
{
    exchange_step(m, sasl_respond(&m->sasl, line));
}

void smtp_handover_save(struct session *s, struct handover *h)
{
    h->context = slice_str(smtp_of(s)->helo);
    h->extended = smtp_of(s)->extended;
}

void smtp_handover_resume(struct session *s, const struct handover *h)
{
    struct smtp *m = smtp_of(s);

    if (h->context.n)
        memcpy(m->helo, h->context.p, slice_first(h->context, sizeof m->helo - 1).n);
    m->extended = h->extended;
    m->sasl =
        (struct sasl){.mechanism = h->bearer ? SASL_OAUTHBEARER : SASL_PLAIN, .user = h->user, .password = h->secret};
    password_check(m);
}
