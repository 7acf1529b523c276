/* AUTHENTICATE and UNAUTHENTICATE (RFC 5804 2.1 and 2.14.1). */
#include "protocol/managesieve/internal.h"

#include "base/log.h"
#include "protocol/handover.h"

#include <stdio.h>

bool managesieve_password_allowed(const struct managesieve *m)
{
    return m->session.peer.tls || !m->session.peer.tls_available;
}

static void login_refuse(struct managesieve *m, const char *code, const char *text)
{
    if (++m->auth_tries < m->limits->auth_tries_max)
        managesieve_no(m, code, text);
    else
        managesieve_bye(m, code, text);
}

static void exchange_continue(struct managesieve *m, enum sasl_result result);

/* Counted now: the client may cancel instead of answering the challenge. The last try gets no challenge. */
static void token_reject(struct managesieve *m)
{
    m->auth_tries++;
    exchange_continue(m, sasl_token_reject(&m->sasl));
}

static void login_answer(struct managesieve *m)
{
    int status = m->auth.op.status;

    if (status == 0)
        managesieve_ok(m, "Logged in");
    else if (m->auth.protocol_off)
        login_refuse(m, NULL, "ManageSieve is disabled for this account");
    else if (status == ERR_DENIED && m->auth.bearer && m->auth_tries + 1 < m->limits->auth_tries_max)
        token_reject(m);
    else if (status == ERR_DENIED)
        login_refuse(m, NULL, "Authentication failed");
    else if (status == ERR_BUSY)
        login_refuse(m, "TRYLATER", "Too many login attempts, try again later");
    else
        login_refuse(m, "TRYLATER", "Temporary authentication failure, try again later");
}

/* The session belongs to the account from this moment, so that locking it cannot miss the session. */
static void password_checked(struct backend_op *op)
{
    struct managesieve *m = op->owner;
    struct session *s = &m->session;

    if (!session_op_end(s))
        return;
    if (op->status == 0) {
        s->client.account = m->auth.account;
        s->proof = m->auth.proof;
        snprintf(s->user, sizeof s->user, "%s", m->auth.address);
        log_event(LOG_INFO, "login", LOG_S("session", s->peer.id), LOG_S("user", s->user),
                  LOG_S("client", s->peer.address));
    }
    login_answer(m);
    s->host->wake(s->host);
}

static void password_check(struct managesieve *m)
{
    struct session *s = &m->session;

    m->auth = (struct backend_auth){.op = {.done = password_checked, .owner = m},
                                    .user = m->sasl.user,
                                    .password = m->sasl.password,
                                    .bearer = sasl_has_token(&m->sasl),
                                    .client = slice_str(s->peer.address)};
    managesieve_move(m, MANAGESIEVE_PASSWORD);
    session_op_begin(s, &m->auth.op);
    s->backend->auth->auth(s->backend, &m->auth);
    m->auth.user = m->auth.password = (struct slice){0};
    sasl_wipe(&m->sasl);
}

static void mechanism_refuse(struct managesieve *m)
{
    char text[128];

    snprintf(text, sizeof text, "Unsupported authentication mechanism, use one of: %s",
             sasl_mechanisms(backend_accepts_tokens(m->session.backend)));
    managesieve_no(m, NULL, text);
}

static void exchange_continue(struct managesieve *m, enum sasl_result result)
{
    managesieve_parser_reset(&m->parser);
    switch (result) {
    case SASL_MORE:
        managesieve_string_write(&m->session.out, slice_str(sasl_challenge(&m->sasl)));
        buf_append_str(&m->session.out, "\r\n");
        managesieve_move(m, MANAGESIEVE_SASL);
        break;
    case SASL_READY:
        password_check(m);
        break;
    case SASL_CANCELED:
        managesieve_no(m, NULL, "Authentication aborted by client");
        break;
    case SASL_UNKNOWN:
        mechanism_refuse(m);
        break;
    case SASL_REJECTED:
        managesieve_no(m, NULL, "Authentication failed");
        break;
    case SASL_REFUSED:
        login_refuse(m, NULL, "Logging in as another user is not supported");
        break;
    case SASL_MALFORMED:
        login_refuse(m, NULL, "Invalid SASL response");
        break;
    }
}

void managesieve_authenticate(struct managesieve *m)
{
    struct slice initial = managesieve_argument(m, 1);

    if (!managesieve_password_allowed(m)) {
        managesieve_no(m, "ENCRYPT-NEEDED", "Plaintext authentication is disabled, use STARTTLS first");
        return;
    }
    enum sasl_result result = sasl_start(&m->sasl, backend_accepts_tokens(m->session.backend),
                                         managesieve_argument(m, 0), initial.n > 0, initial);
    exchange_continue(m, result);
}

void managesieve_sasl_response(struct managesieve *m)
{
    enum sasl_result result = SASL_MALFORMED;

    if (m->parser.count == 1)
        result = sasl_respond(&m->sasl, buf_slice(&m->parser.tokens[0].value));
    exchange_continue(m, result);
}

void managesieve_unauthenticate(struct managesieve *m)
{
    session_logged_out(&m->session);
    managesieve_ok(m, "Unauthenticate completed");
}

void managesieve_handover_resume(struct session *s, const struct handover *h)
{
    struct managesieve *m = (struct managesieve *)(void *)s;

    m->sasl =
        (struct sasl){.mechanism = h->bearer ? SASL_OAUTHBEARER : SASL_PLAIN, .user = h->user, .password = h->secret};
    password_check(m);
}
