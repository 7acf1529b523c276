#include "protocol/autoconfig/handler.h"

#include "protocol/autoconfig/setup.h"

struct web {
    struct http_handler handler; /* first */
    struct session *session;
    unsigned links;
    struct buf body;
};

struct answer {
    int status;
    const char *type;
    struct buf fields, body;
};

static struct web *web_of(struct http_handler *h)
{
    return (struct web *)(void *)h;
}

static const char page_fields[] =
    "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; "
    "base-uri 'none'; frame-ancestors 'none'\r\nReferrer-Policy: no-referrer\r\n";

/* The same where there is TLS: who stands in between could name his own server instead, and would be sent passwords. */
static bool elsewhere(struct web *m, const struct http_request *h, struct answer *r, const struct mail_access *a)
{
    if (m->session->peer.tls || !a || !a->port[MAIL_HTTPS])
        return false;
    r->status = 302;
    buf_printf(&r->fields, "Location: https://%s:%u%.*s%s%.*s\r\n", a->host, a->port[MAIL_HTTPS], (int)h->path.n,
               (const char *)h->path.p, h->query.n ? "?" : "", (int)h->query.n,
               h->query.n ? (const char *)h->query.p : "");
    return true;
}

/* People come by the name of a mail host, too: "mail.example.org" is example.org's. */
static bool page_elsewhere(struct web *m, const struct http_request *h, struct answer *r)
{
    struct backend *b = m->session->backend;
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
    struct backend *b = m->session->backend;
    int64_t now = m->session->host->now_ms(m->session->host);
    if (!setup_address_xml(body, address))
        setup_outlook_error(&r->body, 600, now);
    else if (setup_wants_other(body))
        setup_outlook_error(&r->body, 601, now);
    else if (b->web->access(b, setup_domain_address(address), &a))
        setup_outlook_error(&r->body, 500, now);
    else
        setup_outlook(&r->body, address, &a);
}

static void get_answer(struct web *m, enum setup_kind kind, const struct http_request *h, struct answer *r)
{
    char address[SETUP_ADDRESS_MAX];
    struct mail_access access, *a = &access;
    struct backend *b = m->session->backend;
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
        buf_append_str(&r->fields, page_fields);
        setup_page(&r->body, address, a, !right || (address[0] && !a), m->links);
    } else if (kind == SETUP_OUTLOOK || !a || (kind == SETUP_APPLE && !address[0])) {
        r->status = 404;
    } else if (kind == SETUP_THUNDERBIRD) {
        setup_thunderbird(&r->body, domain, a);
    } else {
        r->type = "application/x-apple-aspen-config";
        buf_append_str(&r->fields, "Content-Disposition: attachment; filename=\"mail.mobileconfig\"\r\n");
        setup_apple(&r->body, address, a);
    }
}

/* By the host alone; without a policy there is no body, and 404. */
static void sts_answer(struct web *m, const struct http_request *h, struct answer *r)
{
    struct backend *b = m->session->backend;
    r->type = "text/plain";
    if (b->web->sts_policy(b, setup_domain_host(h->host), &r->body)) {
        buf_close(&r->body);
        r->status = 404;
    }
}

static void proof_answer(struct web *m, const struct http_request *h, struct answer *r)
{
    struct backend *b = m->session->backend;
    r->type = "application/octet-stream";
    if (b->web->certificate_proof(b, h->host, setup_token(h->path), &r->body))
        r->status = 404;
}

static bool on_begin(struct http_handler *handler, const struct http_request *r)
{
    enum setup_kind kind = setup_kind_of(r->path);
    bool is_post = http_request_is(r, "POST");
    if (is_post && kind == SETUP_OUTLOOK && !r->has_length && !r->is_chunked)
        http_refuse(handler->session, 411, NULL);
    else if (is_post ? kind != SETUP_OUTLOOK && kind != SETUP_NONE : !http_request_is(r, "GET"))
        http_refuse(handler->session, 405, NULL);
    else if (kind == SETUP_NONE)
        return false;
    web_of(handler)->session = http_session_base(handler->session);
    handler->body_max = SETUP_BODY_MAX;
    return true;
}

static void on_body(struct http_handler *handler, struct slice piece)
{
    buf_append_slice(&web_of(handler)->body, piece);
}

static void on_end(struct http_handler *handler, const struct http_request *h)
{
    struct web *m = web_of(handler);
    struct answer r = {.status = 200, .type = "application/xml; charset=utf-8"};
    enum setup_kind kind = setup_kind_of(h->path);
    if (http_request_is(h, "POST"))
        outlook_answer(m, buf_slice(&m->body), &r);
    else if (kind == SETUP_STS)
        sts_answer(m, h, &r);
    else if (kind == SETUP_PROOF)
        proof_answer(m, h, &r);
    else
        get_answer(m, kind, h, &r);
    if (buf_len(&r.body) == 0)
        http_respond_status(handler->session, r.status, buf_slice(&r.fields));
    else
        http_respond(handler->session, &(struct http_response){r.status, r.type, buf_slice(&r.fields)},
                     buf_slice(&r.body));
    buf_close(&r.fields);
    buf_close(&r.body);
    buf_close(&m->body);
}

static void on_free(struct http_handler *handler)
{
    buf_close(&web_of(handler)->body);
    mem_free(handler);
}

struct http_handler *autoconfig_handler_new(unsigned links)
{
    static const struct http_handler_ops ops = {.begin = on_begin, .body = on_body, .end = on_end, .free = on_free};
    struct web *m = mem_zalloc(sizeof *m);
    m->handler.ops = &ops;
    m->links = links;
    return &m->handler;
}

struct session *web_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer)
{
    struct http_session *s = http_session_new(h, b, peer, &(struct http_session_options){.idle_ms = HTTP_WEB_IDLE_MS});
    http_session_add(s, autoconfig_handler_new(0));
    return http_session_base(s);
}
