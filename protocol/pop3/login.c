/* USER and PASS, AUTH (RFC 5034), and taking the maildrop. */
#include "protocol/pop3/internal.h"

#include "base/log.h"
#include "base/probe_account.h"
#include "base/utf8.h"
#include "protocol/handover.h"

#include <stdio.h>

/* ---- the maildrop ---- */

/* A turn's worth; those that come or go meanwhile are as if they had before. */
static bool message_add(void *arg, const struct message_info *info)
{
    struct pop3 *p = arg;

    ARRAY_GROW(p->messages, p->message_n, p->message_cap, 64);
    p->messages[p->message_n++] = (struct pop3_message){.uid = info->uid, .size = info->size};
    p->octets += info->size;
    p->taken = info->uid;
    return !session_turn_over(&p->session);
}

struct uidls {
    struct pop3 *p;
    size_t at; /* in messages */
};

static bool uidl_add(void *arg, uint32_t uid, struct slice uidl)
{
    struct uidls *u = arg;
    while (u->at < u->p->message_n && u->p->messages[u->at].uid < uid)
        u->at++;
    if (u->at < u->p->message_n && u->p->messages[u->at].uid == uid)
        u->p->messages[u->at].uidl = arena_copy(&u->p->uidls, uidl);
    return true;
}

static int maildrop_find(struct pop3 *p)
{
    struct backend_view *v = p->session.backend->mailbox->view_open(p->session.backend, p->account);
    struct mailbox_info *info = mem_alloc(sizeof(*info));
    int rv = v->ops->mailbox_find(v, SLICE_LITERAL("INBOX"), info);

    if (rv == 0) {
        p->mailbox = info->id;
        p->uidvalidity = info->uidvalidity;
        p->last = info->uidnext - 1;
    }
    mem_free(info);
    v->ops->close(v);
    return rv;
}

void pop3_maildrop_take(struct pop3 *p)
{
    struct backend_view *v = p->session.backend->mailbox->view_open(p->session.backend, p->account);
    size_t before = p->message_n;

    if (p->taken < p->last)
        v->ops->message_each(v, p->mailbox, p->taken + 1, p->last, message_add, p);
    if (p->message_n > before && v->ops->uidls)
        v->ops->uidls(v, p->mailbox, p->messages[before].uid, p->taken, uidl_add, &(struct uidls){p, before});
    v->ops->close(v);
    if (p->message_n > before && p->taken < p->last) {
        session_again(&p->session);
        return;
    }
    pop3_ok(p, "%zu messages, %llu octets", p->message_n, (unsigned long long)p->octets);
    pop3_resume(p, POP3_TRANSACTION);
    p->session.host->wake(p->session.host);
}

/* The login's read barrier has made this node's views current. */
static void maildrop_open(struct pop3 *p)
{
    if (maildrop_find(p) == 0) {
        pop3_move(p, POP3_TAKING);
        session_again(&p->session);
        return;
    }
    pop3_err(p, "[SYS/TEMP] ", "Mailbox is temporarily unavailable, try again later");
    p->session.user[0] = '\0';
    pop3_resume(p, POP3_AUTHORIZATION);
    p->session.host->wake(p->session.host);
}

/* ---- the password ---- */

static void auth_refused(struct pop3 *p, const char *code, const char *text)
{
    pop3_err(p, code, text);
    if (++p->auth_tries >= p->limits->auth_tries_max)
        pop3_move(p, POP3_CLOSING);
}

static void logged_in(struct pop3 *p)
{
    p->account = p->session.client.account = p->auth.account;
    p->session.proof = p->auth.proof;
    snprintf(p->session.user, sizeof(p->session.user), "%s", p->auth.address);
    log_event(account_log_level(p->account, LOG_INFO), "login", LOG_S("session", p->session.peer.id),
              LOG_S("user", p->session.user), LOG_S("client", p->session.peer.address));
    maildrop_open(p);
}

static void exchange_step(struct pop3 *p, enum sasl_result result);

/* Counted now: the client may cancel instead of answering the challenge. The last try gets no challenge. */
static void token_reject(struct pop3 *p)
{
    p->auth_tries++;
    exchange_step(p, sasl_token_reject(&p->sasl));
}

static void auth_done(struct backend_op *op)
{
    struct pop3 *p = op->owner;

    if (!session_op_end(&p->session))
        return;
    if (op->status == 0) {
        logged_in(p);
        return;
    }
    if (p->auth.protocol_off) {
        auth_refused(p, "[SYS/PERM] ", "POP3 is disabled for this account");
    } else if (op->status == ERR_DENIED && p->auth.bearer && p->auth_tries + 1 < p->limits->auth_tries_max) {
        token_reject(p);
    } else if (op->status == ERR_DENIED) {
        auth_refused(p, "[AUTH] ", "Authentication failed");
    } else {
        auth_refused(p, "[SYS/TEMP] ",
                     op->status == ERR_BUSY ? "Too many login attempts, try again later"
                                            : "Temporary authentication failure, try again later");
    }
    if (p->state != POP3_AUTH)
        pop3_resume(p, POP3_AUTHORIZATION);
    p->session.host->wake(p->session.host);
}

static void password_check(struct pop3 *p, struct slice user, struct slice password, bool bearer)
{
    struct backend *b = p->session.backend;

    p->auth = (struct backend_auth){.op = {.done = auth_done, .owner = p},
                                    .user = user,
                                    .password = password,
                                    .bearer = bearer,
                                    .client = slice_str(p->session.peer.address)};
    pop3_move(p, POP3_LOGIN);
    session_op_begin(&p->session, &p->auth.op);
    b->auth->auth(b, &p->auth);
    p->auth.user = p->auth.password = (struct slice){NULL, 0};
}

void pop3_handover_resume(struct session *s, const struct handover *h)
{
    password_check(pop3_of(s), h->user, h->secret, h->bearer);
}

static bool clear_refused(struct pop3 *p)
{
    if (!pop3_password_allowed(p))
        pop3_err(p, "[SYS/PERM] ", "Plaintext authentication is disabled, use STLS first");
    return !pop3_password_allowed(p);
}

void pop3_user_run(struct pop3 *p, struct slice arg)
{
    struct slice name = slice_trim(arg);

    if (clear_refused(p))
        return;
    p->name[0] = '\0';
    if (name.n == 0 || name.n > SASL_USER_MAX || !utf8_valid(name)) {
        pop3_err(p, "", "Usage: USER <email address>");
        return;
    }
    slice_copy(p->name, sizeof(p->name), name);
    pop3_ok(p, "Password required"); /* for every name: who exists is not told */
}

void pop3_pass_run(struct pop3 *p, struct slice arg)
{
    if (clear_refused(p))
        return;
    if (p->name[0] == '\0') {
        pop3_err(p, "", "No username given, send USER first");
        return;
    }
    if (arg.n == 0 || arg.n > SASL_PASSWORD_MAX || !utf8_valid(arg)) { /* RFC 6856 2.2 */
        auth_refused(p, "[AUTH] ", "Authentication failed");
        return;
    }
    password_check(p, slice_str(p->name), arg, false);
    p->name[0] = '\0';
}

/* ---- AUTH ---- */

static void exchange_step(struct pop3 *p, enum sasl_result result)
{
    if (result == SASL_MORE) {
        buf_printf(&p->session.out, "+ %s\r\n", sasl_challenge(&p->sasl));
        pop3_move(p, POP3_AUTH);
        return;
    }
    if (result == SASL_READY) {
        password_check(p, p->sasl.user, p->sasl.password, sasl_has_token(&p->sasl));
        sasl_wipe(&p->sasl);
        return;
    }
    if (result == SASL_CANCELED)
        pop3_err(p, "", "Authentication aborted by client");
    else if (result == SASL_UNKNOWN)
        buf_printf(&p->session.out, "-ERR Unsupported authentication mechanism, use one of: %s\r\n",
                   sasl_mechanisms(backend_accepts_tokens(p->session.backend)));
    else if (result == SASL_REJECTED)
        pop3_err(p, "[AUTH] ", "Authentication failed");
    else if (result == SASL_REFUSED)
        auth_refused(p, "[AUTH] ", "Logging in as another user is not supported");
    else
        auth_refused(p, "", "Invalid SASL response");
    pop3_resume(p, POP3_AUTHORIZATION);
}

static void mechanisms_list(struct pop3 *p, bool tokens)
{
    buf_append_str(&p->session.out, "+OK\r\n");
    if (pop3_password_allowed(p))
        sasl_mechanisms_write(tokens, "", "\r\n", &p->session.out);
    buf_append_str(&p->session.out, ".\r\n");
}

void pop3_auth_run(struct pop3 *p, struct slice arg)
{
    struct slice mechanism = slice_first(arg, slice_find(arg, ' '));
    struct slice initial = slice_trim(slice_from(arg, mechanism.n));
    bool tokens = backend_accepts_tokens(p->session.backend);

    if (mechanism.n == 0) /* older than CAPA, and still asked */
        mechanisms_list(p, tokens);
    else if (!clear_refused(p))
        exchange_step(p, sasl_start(&p->sasl, tokens, mechanism, initial.n > 0, initial));
}

void pop3_auth_line(struct pop3 *p, struct slice line)
{
    exchange_step(p, sasl_respond(&p->sasl, line));
}
