/* LOGIN, AUTHENTICATE (RFC 9051 6.2, RFC 4959 SASL-IR), UNAUTHENTICATE (RFC 8437) and STARTTLS. */
#include "protocol/imap/internal.h"

#include "base/log.h"
#include "base/probe_account.h"
#include "protocol/backend_auth.h"
#include "protocol/handover.h"
#include "protocol/sasl/sasl.h"

struct auth_run {
    struct sasl sasl;
    struct slice user, password; /* LOGIN */
    struct slice mechanism, initial;
    bool has_initial;
    struct backend_auth auth;
    uint64_t received; /* im->received when the login's read barrier began */
};

static bool plaintext_refused(struct imap *im)
{
    if (im->s.peer.tls || !im->s.peer.tls_available)
        return false;
    imap_finish(im, "NO [PRIVACYREQUIRED] Plaintext authentication is disabled, use STARTTLS first");
    return true;
}

static void auth_cleanup(struct imap *im)
{
    struct auth_run *r = im->data;
    if (r->password.p != NULL) /* ours: in the command's text or the arena */
        mem_wipe((void *)(uintptr_t)r->password.p, r->password.n);
    sasl_close(&r->sasl);
}

static struct auth_run *auth_new(struct imap *im)
{
    struct auth_run *r = arena_alloc(&im->arena, sizeof *r);
    im->data = r;
    im->cleanup = auth_cleanup;
    return r;
}

/* Whatever it was: who goes on trying is to connect anew for it. */
static void auth_failed(struct imap *im, const char *why)
{
    imap_finish(im, "NO %s", why);
    if (++im->auth_failed_n >= im->limits->auth_tries_max)
        imap_bye_at(im, "Too many failed logins", im->limits->auth_tries_max, "(limits.login_tries)");
}

static void auth_refused(struct imap *im)
{
    auth_failed(im, "[AUTHENTICATIONFAILED] Authentication failed");
}

static void sasl_step(struct imap *im, enum sasl_result result);

/* Counted now: the client may cancel instead of answering the challenge. The last try gets no challenge. */
static void token_reject(struct imap *im)
{
    struct auth_run *r = im->data;
    im->auth_failed_n++;
    sasl_step(im, sasl_token_reject(&r->sasl));
    imap_wake(im);
}

static void auth_done(struct backend_op *op)
{
    struct imap *im = op->owner;
    struct auth_run *r = container_of(op, struct auth_run, auth.op);
    if (!session_op_end(&im->s))
        return;
    if (r->auth.protocol_off) {
        auth_failed(im, "[CONTACTADMIN] IMAP is disabled for this account");
        return;
    }
    if (op->status == ERR_DENIED) {
        if (r->auth.bearer && !im->s.closing && im->auth_failed_n + 1 < im->limits->auth_tries_max)
            token_reject(im);
        else
            auth_refused(im);
        return;
    }
    if (op->status != 0) {
        auth_failed(im, op->status == ERR_BUSY ? "[UNAVAILABLE] Too many login attempts, try again later"
                                               : "[UNAVAILABLE] Temporarily unavailable, try again later");
        return;
    }
    im->account = im->s.client.account = r->auth.account;
    im->s.proof = r->auth.proof;
    im->covered = r->received;
    im->state = IMAP_AUTHENTICATED;
    struct backend *backend = im->s.backend;
    im->inbox_prefix = backend->mailbox->has_inbox_prefix && backend->mailbox->has_inbox_prefix(backend, im->account);
    memcpy(im->s.user, r->auth.address, sizeof im->s.user);
    log_event(account_log_level(im->account, LOG_INFO), "login", LOG_S("session", im->s.peer.id),
              LOG_S("client", im->s.peer.address), LOG_S("user", im->s.user));
    AUTO_BUF text = {};
    imap_capability_write(im, &text);
    imap_finish(im, "OK [%.*s] Logged in", (int)buf_len(&text), (const char *)buf_slice(&text).p);
}

static void auth_start(struct imap *im, struct slice user, struct slice password)
{
    struct auth_run *r = im->data;
    r->auth.bearer = sasl_has_token(&r->sasl);
    if (!r->auth.bearer && (user.n == 0 || user.n > SASL_USER_MAX || password.n > SASL_PASSWORD_MAX)) {
        /* The backend logs all other failures. */
        log_event(LOG_INFO, "login failed", LOG_S("session", im->s.peer.id), LOG_S("client", im->s.peer.address));
        auth_refused(im);
        return;
    }
    r->auth.op.done = auth_done;
    r->auth.op.owner = im;
    r->received = im->received;
    r->auth.user = user;
    r->auth.password = password;
    r->auth.client = slice_str(im->s.peer.address);
    im->s.blocked = true;
    session_op_begin(&im->s, &r->auth.op);
    im->s.backend->auth->auth(im->s.backend, &r->auth);
}

void imap_handover_save(struct session *s, struct handover *h)
{
    h->context = slice_str(imap_of(s)->tag);
}

void imap_handover_resume(struct session *s, const struct handover *h)
{
    struct imap *im = imap_of(s);
    struct slice tag = slice_first(h->context, IMAP_TAG_MAX);
    if (tag.n)
        memcpy(im->tag, tag.p, tag.n);
    im->command = imap_command_find(SLICE_LITERAL("LOGIN"), false);
    auth_new(im)->sasl.mechanism = h->bearer ? SASL_OAUTHBEARER : SASL_PLAIN;
    auth_start(im, h->user, h->secret);
}

bool imap_login_parse(struct imap *im, struct imap_args *a)
{
    struct auth_run *r = auth_new(im);
    imap_args_space(a);
    r->user = imap_args_astring(a);
    imap_args_space(a);
    r->password = imap_args_astring(a);
    return a->error == NULL;
}

void imap_login_run(struct imap *im)
{
    struct auth_run *r = im->data;
    if (!plaintext_refused(im))
        auth_start(im, r->user, r->password);
}

bool imap_authenticate_parse(struct imap *im, struct imap_args *a)
{
    struct auth_run *r = auth_new(im);
    imap_args_space(a);
    r->mechanism = imap_args_atom(a);
    if (a->error == NULL && imap_args_try(a, ' ')) {
        r->has_initial = true;
        r->initial = slice_from(a->in, a->at);
        a->at = a->in.n;
    }
    return a->error == NULL;
}

static void sasl_line(struct imap *im, struct slice line);

static void sasl_step(struct imap *im, enum sasl_result result)
{
    struct auth_run *r = im->data;
    switch (result) {
    case SASL_MORE:
        buf_printf(&im->s.out, "+ %s\r\n", sasl_challenge(&r->sasl));
        if (im->line == NULL)
            imap_input_reset(&im->in);
        im->line = sasl_line;
        im->in.raw = true;
        im->s.blocked = false;
        break;
    case SASL_READY:
        auth_start(im, r->sasl.user, r->sasl.password);
        sasl_wipe(&r->sasl);
        break;
    case SASL_REJECTED:
        imap_finish(im, "NO [AUTHENTICATIONFAILED] Authentication failed");
        break;
    case SASL_CANCELED:
        imap_finish_bad(im, "Authentication aborted by client");
        break;
    case SASL_MALFORMED:
        imap_finish_bad(im, "Invalid SASL response");
        break;
    case SASL_REFUSED:
        imap_finish(im, "NO [AUTHORIZATIONFAILED] Logging in as another user is not supported");
        break;
    case SASL_UNKNOWN:
        imap_finish(im, "NO [CANNOT] Unsupported authentication mechanism");
        break;
    }
}

/* The exchange has its own copy. The line is freed before the command ends, without being wiped. */
static void line_wipe(struct imap *im)
{
    mem_wipe(im->in.line.base, im->in.line.cap);
}

static void sasl_line(struct imap *im, struct slice line)
{
    struct auth_run *r = im->data;
    enum sasl_result result = sasl_respond(&r->sasl, line);
    line_wipe(im);
    sasl_step(im, result);
}

void imap_authenticate_run(struct imap *im)
{
    struct auth_run *r = im->data;
    if (plaintext_refused(im))
        return;
    enum sasl_result result =
        sasl_start(&r->sasl, backend_accepts_tokens(im->s.backend), r->mechanism, r->has_initial, r->initial);
    line_wipe(im);
    sasl_step(im, result);
}

/* Not offered where the connection is compressed: what the client pipelines behind it would not be. */
void imap_unauthenticate_run(struct imap *im)
{
    if (im->compressed) {
        imap_finish_bad(im, "UNAUTHENTICATE is not allowed on a compressed connection");
        return;
    }
    imap_box_close(im);
    imap_notify_drop(im);
    session_logged_out(&im->s);
    im->account = 0;
    im->state = IMAP_NOT_AUTHENTICATED;
    im->rev2 = im->utf8 = im->utf8_accept = im->condstore = im->condstore_told = im->qresync = im->uidonly = false;
    imap_finish(im, "OK UNAUTHENTICATE completed");
}

void imap_starttls_run(struct imap *im)
{
    if (im->s.peer.tls || !im->s.peer.tls_available) {
        imap_finish_bad(im, im->s.peer.tls ? "TLS is already active" : "TLS is not available");
        return;
    }
    imap_finish(im, "OK Begin TLS negotiation now");
    im->s.starttls = true;
}
