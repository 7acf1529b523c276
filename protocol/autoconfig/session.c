/* HTTP for mail programs that set themselves up (setup.h), over any listener: one request after another, each answered at once. */
#include "protocol/http/http_head.h"
#include "protocol/session.h"
#include "protocol/autoconfig/setup.h"

#include <stdio.h>

enum { WEB_IDLE_MS = 15000 }; /* the host ends a connection after some minutes, however busy */

struct web {
    struct session session; /* first */
    size_t wanted;          /* octets of the request under way, as far as known */
    bool continued;         /* it was told to send its body */
};

struct answer {
    int status;
    const char *type, *fields; /* fields: more of them, each with its CRLF */
    struct buf location, body;
};

static struct web *web_of(struct session *s)
{
    return (struct web *)(void *)s;
}

static const char page_fields[] =
    "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; "
    "base-uri 'none'; frame-ancestors 'none'\r\nReferrer-Policy: no-referrer\r\n";

/* The same where there is TLS: who stands in between could name his own server instead, and would be sent passwords. */
static bool elsewhere(struct web *m, const struct http_head *h, struct answer *r, const struct mail_access *a)
{
    if (m->session.peer.tls || !a || !a->port[MAIL_HTTPS])
        return false;
    r->status = 302;
    buf_printf(&r->location, "Location: https://%s:%u%.*s%s%.*s\r\n", a->host, a->port[MAIL_HTTPS], (int)h->path.n,
               (const char *)h->path.p, h->query.n ? "?" : "", (int)h->query.n,
               h->query.n ? (const char *)h->query.p : "");
    return true;
}

/* People come by the name of a mail host, too: "mail.example.org" is example.org's. */
static bool page_elsewhere(struct web *m, const struct http_head *h, struct answer *r)
{
    struct backend *b = m->session.backend;
    struct slice domain = setup_domain_host(h->host);
    struct mail_access a;
    if (b->web->access(b, domain, &a) && b->web->access(b, slice_from(domain, slice_find(domain, '.') + 1), &a))
        return false;
    return elsewhere(m, h, r, &a);
}

static void outlook_answer(struct web *m, struct slice body, struct answer *r)
{
    char address[SETUP_ADDRESS_MAX];
    struct mail_access a;
    struct backend *b = m->session.backend;
    int64_t now = m->session.host->now_ms(m->session.host);
    if (!setup_address_xml(body, address))
        setup_outlook_error(&r->body, 600, now);
    else if (setup_wants_other(body))
        setup_outlook_error(&r->body, 601, now);
    else if (b->web->access(b, setup_domain_address(address), &a))
        setup_outlook_error(&r->body, 500, now);
    else
        setup_outlook(&r->body, address, &a);
}

static void get_answer(struct web *m, enum setup_kind kind, const struct http_head *h, struct answer *r)
{
    char address[SETUP_ADDRESS_MAX];
    struct mail_access access, *a = &access;
    struct backend *b = m->session.backend;
    bool right = setup_address_query(h->query, address);
    struct slice domain = address[0] ? setup_domain_address(address) : setup_domain_host(h->host);
    if (!right || b->web->access(b, domain, a))
        a = NULL;
    if (kind != SETUP_THUNDERBIRD && elsewhere(m, h, r, a))
        return; /* Outlook asks without TLS only for that; Thunderbird's file says nothing that it does not ask about */
    if (kind == SETUP_PAGE && page_elsewhere(m, h, r))
        return;
    if (kind == SETUP_PAGE) {
        r->type = "text/html; charset=utf-8";
        r->fields = page_fields;
        setup_page(&r->body, address, a, !right || (address[0] && !a));
    } else if (kind == SETUP_OUTLOOK) {
        r->status = 404;
    } else if (!a || (kind == SETUP_APPLE && !address[0])) {
        r->status = 404;
    } else if (kind == SETUP_THUNDERBIRD) {
        setup_thunderbird(&r->body, domain, a);
    } else {
        r->type = "application/x-apple-aspen-config";
        r->fields = "Content-Disposition: attachment; filename=\"mail.mobileconfig\"\r\n";
        setup_apple(&r->body, address, a);
    }
}

/* By the host alone; without a policy there is no body, and 404. */
static void sts_answer(struct web *m, const struct http_head *h, struct answer *r)
{
    struct backend *b = m->session.backend;
    r->type = "text/plain";
    if (b->web->sts_policy(b, setup_domain_host(h->host), &r->body)) {
        buf_close(&r->body);
        r->status = 404;
    }
}

static void proof_answer(struct web *m, const struct http_head *h, struct answer *r)
{
    struct backend *b = m->session.backend;
    r->type = "application/octet-stream";
    if (b->web->certificate_proof(b, setup_token(h->path), &r->body))
        r->status = 404;
}

static void answer_write(struct web *m, const struct http_head *h, const struct answer *r)
{
    struct buf *out = &m->session.out;
    buf_printf(out,
               "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nCache-Control: no-store\r\n"
               "X-Content-Type-Options: nosniff\r\n%s",
               r->status, http_reason(r->status), r->type, buf_len(&r->body), r->fields ? r->fields : "");
    buf_append_slice(out, buf_slice(&r->location));
    buf_printf(out, "Connection: %s\r\n\r\n", h->keep ? "keep-alive" : "close");
    if (!h->head)
        buf_append_slice(out, buf_slice(&r->body));
}

static void request_answer(struct web *m, int status, const struct http_head *h, struct slice body)
{
    struct answer r = {.status = status, .type = "application/xml; charset=utf-8"};
    enum setup_kind kind = status == 200 ? setup_kind_of(h->path) : SETUP_NONE;
    if (h->post && kind == SETUP_OUTLOOK)
        outlook_answer(m, body, &r);
    else if (h->post && kind != SETUP_NONE)
        r.status = 405;
    else if (kind == SETUP_STS)
        sts_answer(m, h, &r);
    else if (kind == SETUP_PROOF)
        proof_answer(m, h, &r);
    else if (kind != SETUP_NONE)
        get_answer(m, kind, h, &r);
    else if (status == 200)
        r.status = 404;
    if (buf_len(&r.body) == 0) {
        r.type = "text/plain; charset=utf-8";
        buf_printf(&r.body, "%d %s\n", r.status, http_reason(r.status));
    }
    answer_write(m, h, &r);
    buf_close(&r.location);
    buf_close(&r.body);
}

static size_t web_input(struct session *s, struct slice in)
{
    struct web *m = web_of(s);
    struct http_head h;
    size_t used;
    if (in.n > 0 && (in.p[0] == '\r' || in.p[0] == '\n')) /* RFC 9112 2.2: empty lines before a request */
        return 1;
    if (in.n == 0 || in.n < m->wanted)
        return 0;
    int status = http_head_parse(in, SETUP_BODY_MAX, &h, &used);
    if (status == HTTP_HEAD_MORE)
        return 0;
    if (status == 200 && in.n < used + h.body) {
        if (h.waits && !m->continued)
            buf_append_str(&s->out, "HTTP/1.1 100 Continue\r\n\r\n");
        m->continued = true;
        m->wanted = used + h.body;
        return 0;
    }
    request_answer(m, status, &h, slice_first(slice_from(in, used), h.body));
    m->wanted = 0;
    m->continued = false;
    s->closing = !h.keep;
    return h.keep ? used + h.body : in.n;
}

static void web_go_on(struct session *s)
{
    (void)s; /* nothing takes longer than its request */
}

static void web_end(struct session *s)
{
    s->closing = true;
}

static int64_t web_idle_timeout_ms(struct session *s)
{
    (void)s;
    return WEB_IDLE_MS;
}

static void web_free(struct session *s)
{
    buf_close(&s->out);
    mem_free(s);
}

static const struct session_ops ops = {
    .protocol = "web",
    .input = web_input,
    .go_on = web_go_on,
    .tls_started = web_go_on, /* it is on from the first octet, or never */
    .timed_out = web_end,
    .shutdown = web_end,
    .idle_timeout_ms = web_idle_timeout_ms,
    .close = session_gone,
    .free = web_free,
};

struct session *web_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer)
{
    struct web *m = mem_zalloc(sizeof *m);
    session_init(&m->session, &ops, h, b, peer);
    return &m->session;
}
