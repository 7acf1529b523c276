/* The IMAP client session of an import source (RFC 3501, 9051). The source's thread. */
#include "ctl/source/imap_client.h"

#include "base/base64.h"
#include "ctl/source/protocol_log.h"
#include "protocol/oauth/oauth.h"

#include <stdio.h>
#include <unistd.h>

enum {
    CONNECT_ATTEMPTS = 3,  /* after a lost connection */
    SILENT_LOSSES_MAX = 30 /* connections lost in a row without a BYE: the fault is not that of a message then */
};

/* ---- commands ---- */

/* The wire is closed; the next command on a mailbox opens a new one. */
static int connection_lost(struct imap *im, int rc, struct err_detail *e)
{
    protocol_log_remark("connection lost", "");
    wire_close(&im->wire);
    im->silent_losses += !im->farewell[0];
    return im->farewell[0] ? err_set(e, rc, "the old server closed the connection: %s", im->farewell) : rc;
}

static void farewell_keep(struct imap *im, struct slice text)
{
    imap_refusal_note(im, text);
    text = slice_first(slice_trim(text), sizeof im->farewell);
    snprintf(im->farewell, sizeof im->farewell, "BYE %.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

static int replies_read(struct imap *im, const char *tag, imap_untagged *each, struct err_detail *e)
{
    for (;;) {
        bool cut;
        int rc = wire_reply(&im->wire, im->s.config.message_max, &im->reply, &cut, e);
        if (rc)
            return connection_lost(im, rc, e);
        protocol_log_imap_response(buf_slice(&im->reply));
        arena_reset(&im->arena);
        struct reply r = {buf_slice(&im->reply), &im->arena};
        if (reply_char(&r, '*')) {
            if (reply_word(&r, "BYE"))
                farewell_keep(im, r.in);
            else if (each && (rc = each(im, &r, cut)) != 0)
                return rc;
        } else if (reply_char(&r, '+')) {
            return 1;
        } else if (reply_word(&r, tag)) {
            imap_refusal_note(im, r.in); /* a throttled FETCH of Gmail can end in OK */
            if (reply_word(&r, "OK"))
                return 0;
            struct slice why = slice_first(slice_trim(r.in), 200);
            return err_set(e, ERR_DENIED, "the old server replied: %.*s", (int)why.n, (const char *)why.p);
        }
    }
}

int imap_client_command(struct imap *im, struct buf *text, imap_untagged *each, struct err_detail *e)
{
    char tag[16];
    struct buf line = {0};
    snprintf(tag, sizeof tag, "m%u", ++im->tag);
    im->refusal = REFUSAL_NONE;
    protocol_log_imap_command(buf_slice(text));
    buf_printf(&line, "%s ", tag);
    buf_append_slice(&line, buf_slice(text));
    buf_append_str(&line, "\r\n");
    int rc = wire_send(&im->wire, buf_slice(&line), e);
    buf_wipe(&line);
    buf_wipe(text);
    return rc ? connection_lost(im, rc, e) : replies_read(im, tag, each, e);
}

int imap_client_say(struct imap *im, const char *text, imap_untagged *each, struct err_detail *e)
{
    struct buf b = {0};
    buf_append_str(&b, text);
    return imap_client_command(im, &b, each, e);
}

/* ---- login ---- */

static int capability(struct imap *im, struct reply *r, bool)
{
    if (!reply_word(r, "CAPABILITY"))
        return 0;
    for (struct slice word; (word = reply_atom(r)).n;) {
        im->starttls |= slice_ieq(word, SLICE_LITERAL("STARTTLS"));
        im->plain |= slice_ieq(word, SLICE_LITERAL("AUTH=PLAIN"));
        im->no_login |= slice_ieq(word, SLICE_LITERAL("LOGINDISABLED"));
        im->special_use |= slice_ieq(word, SLICE_LITERAL("SPECIAL-USE"));
        im->has_namespace |= slice_ieq(word, SLICE_LITERAL("NAMESPACE"));
        im->has_xoauth2 |= slice_ieq(word, SLICE_LITERAL("AUTH=XOAUTH2"));
        im->has_sasl_ir |= slice_ieq(word, SLICE_LITERAL("SASL-IR"));
        im->is_gmail |= slice_ieq(word, SLICE_LITERAL("X-GM-EXT-1"));
    }
    return 0;
}

static int capabilities(struct imap *im, struct err_detail *e)
{
    im->starttls = im->plain = im->no_login = im->special_use = im->has_namespace = im->has_xoauth2 = im->has_sasl_ir =
        false;
    return imap_client_say(im, "CAPABILITY", capability, e);
}

/* No password goes out in the clear, but on this machine. */
static int secure(struct imap *im, struct err_detail *e)
{
    int rc = capabilities(im, e);
    if (rc || im->tls)
        return rc;
    if (im->starttls && (rc = imap_client_say(im, "STARTTLS", NULL, e)) == 0 &&
        (rc = wire_tls(&im->wire, im->host, im->s.config.insecure, e)) == 0)
        return capabilities(im, e);
    if (rc == 0 && !im->wire.loopback && !im->s.config.insecure)
        rc = err_set(e, ERR_DENIED, "%s does not offer TLS: --insecure would send the password in cleartext", im->host);
    return rc;
}

/* Answers a continuation request, and wipes the line. */
static int response_send(struct imap *im, struct buf *line, struct err_detail *e)
{
    char tag[16];
    snprintf(tag, sizeof tag, "m%u", im->tag);
    protocol_log_hide(buf_slice(line));
    buf_append_str(line, "\r\n");
    int rc = wire_send(&im->wire, buf_slice(line), e);
    buf_wipe(line);
    return rc ? rc : replies_read(im, tag, NULL, e);
}

static int xoauth2_auth(struct imap *im, struct slice token, struct err_detail *e)
{
    struct buf line = {0};
    if (!im->has_xoauth2)
        return err_set(e, ERR_DENIED, "the old server does not offer XOAUTH2: use a password instead of --oauth");
    int rc = im->has_sasl_ir ? 1 : imap_client_say(im, "AUTHENTICATE XOAUTH2", NULL, e);
    if (rc <= 0)
        return rc;
    buf_append_str(&line, im->has_sasl_ir ? "AUTHENTICATE XOAUTH2 " : "");
    oauth_xoauth2_write(im->s.config.login, token, &line);
    rc = im->has_sasl_ir ? imap_client_command(im, &line, NULL, e) : response_send(im, &line, e);
    return rc == 1 ? response_send(im, &line, e)
                   : rc; /* an error comes as a challenge, which needs an empty response */
}

static int plain_auth(struct imap *im, struct err_detail *e)
{
    struct buf secret = {0}, line = {0};
    int rc = imap_client_say(im, "AUTHENTICATE PLAIN", NULL, e);
    if (rc <= 0)
        return rc ? rc : err_set(e, ERR_PROTOCOL, "the old server did not prompt for a password in AUTHENTICATE PLAIN");
    buf_append_byte(&secret, 0);
    buf_append_str(&secret, im->s.config.login);
    buf_append_byte(&secret, 0);
    buf_append_str(&secret, im->s.config.password);
    base64_encode(buf_slice(&secret), &line);
    buf_wipe(&secret);
    return response_send(im, &line, e);
}

/* A server that takes no passwords gets the password as a token. */
static int login(struct imap *im, struct slice token, struct err_detail *e)
{
    struct buf b = {0};
    struct err_detail why = {{0}};
    int rc;
    if (token.n || (im->has_xoauth2 && im->no_login && !im->plain)) {
        rc = xoauth2_auth(im, token.n ? token : slice_str(im->s.config.password), &why);
    } else if (im->plain || im->no_login) {
        rc = plain_auth(im, &why);
    } else {
        buf_append_str(&b, "LOGIN ");
        buf_append_quoted(&b, slice_str(im->s.config.login));
        buf_append_byte(&b, ' ');
        buf_append_quoted(&b, slice_str(im->s.config.password));
        rc = imap_client_command(im, &b, NULL, &why);
    }
    if (rc > 0)
        rc = err_set(&why, ERR_PROTOCOL, "the old server sent an unexpected challenge");
    const char *hint = rc == ERR_DENIED && im->has_xoauth2 && !token.n ? " (this server may require --oauth)" : "";
    return rc ? err_set(e, rc, "login as %s: %s%s", im->s.config.login, why.text, hint) : 0;
}

static int greeted(struct imap *im, struct err_detail *e)
{
    bool cut;
    int rc = wire_reply(&im->wire, 0, &im->reply, &cut, e);
    struct reply r = {buf_slice(&im->reply), &im->arena};
    protocol_log_imap_response(r.in);
    im->is_exchange |= strstr(arena_str(&im->arena, r.in), "Microsoft Exchange") != NULL;
    imap_refusal_note(im, r.in);
    if (rc == 0 && !(reply_char(&r, '*') && reply_word(&r, "OK")))
        rc = err_set(e, ERR_UNAVAILABLE, "%s sent an unexpected greeting: %.*s", im->host,
                     (int)(r.in.n < 200 ? r.in.n : 200), (const char *)r.in.p);
    return rc;
}

static int session_open(struct imap *im, struct err_detail *e)
{
    const struct source_config *c = &im->s.config;
    struct buf token = {0};
    im->farewell[0] = '\0';
    int rc = c->token_get ? c->token_get(c->token_arg, c->login, &token, e) : 0;
    im->refusal = rc == ERR_UNAVAILABLE ? REFUSAL_OUTAGE : REFUSAL_NONE;
    if (rc == 0)
        rc = wire_open(&im->wire, im->host, im->port, c->is_public_only, e);
    c->status->is_private = rc == WIRE_PRIVATE;
    if (rc == 0 && im->tls)
        rc = wire_tls(&im->wire, im->host, im->s.config.insecure, e);
    if (rc == 0)
        rc = greeted(im, e);
    if (rc == 0)
        rc = secure(im, e);
    if (rc == 0)
        rc = login(im, buf_slice(&token), e);
    buf_wipe(&token);
    c->status->is_login_refused = rc == ERR_DENIED && !im->refusal;
    if (rc == 0)
        rc = capabilities(im, e);
    if (rc)
        wire_close(&im->wire);
    return rc;
}

int imap_client_open(struct imap *im, struct err_detail *e)
{
    for (;;) {
        int rc = session_open(im, e), again = rc ? imap_backoff(im, e) : 0;
        if (again <= 0)
            return again ? again : rc;
    }
}

int imap_client_ensure(struct imap *im, struct err_detail *e)
{
    struct err_detail why = {{0}};
    if (im->wire.fd >= 0)
        return 0;
    if (im->silent_losses >= SILENT_LOSSES_MAX)
        return err_set(e, ERR_UNAVAILABLE,
                       "the old server keeps closing the connection: run the import again to resume");
    for (unsigned attempt = 0; attempt < CONNECT_ATTEMPTS; attempt++) {
        sleep(attempt);
        int rc = imap_client_open(im, &why);
        if (rc == 0)
            return 0;
        if (rc == ERR_BUSY || rc == ERR_CANCELED)
            return err_set(e, rc, "%s", why.text);
    }
    return err_set(e, ERR_UNAVAILABLE, "cannot reconnect to the old server (%s): run the import again to resume",
                   why.text);
}
