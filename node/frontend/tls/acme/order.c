#include "node/frontend/tls/acme/order.h"

#include "base/clock.h"

enum { ORDER_MS = 5 * 60 * 1000 /* the authority's time for each of both steps */ };

/* What usually is behind it, and what to do. Types: RFC 8555 6.7. */
static const struct {
    const char *type, *advice;
} advice[] = {
    {"connection",
     "port 80 of this host is unreachable: open it in the firewall and forward it to the nodes' http listener"},
    {"unauthorized", "port 80 of this host is answered by another server: forward it to the nodes' http listener"},
    {"incorrectResponse", "port 80 of this host is answered by another server: forward it to the nodes' http listener"},
    {"dns", "the CA cannot resolve this name: publish an A or AAAA record for it"},
    {"caa", "a CAA record forbids this CA to issue certificates for this name"},
    {"rejectedIdentifier", "the CA does not issue certificates for this name"},
};

static int refused(struct acme_client *c, const struct acme_refusal *r, struct err_detail *e)
{
    const char *what = "the CA could not validate control of this name";
    for (size_t i = 0; i < sizeof advice / sizeof advice[0]; i++)
        if (strcmp(r->type, advice[i].type) == 0)
            what = advice[i].advice;
    return err_set(e, ERR_DENIED, "%s (%s says: %s)", what, c->host, r->detail[0] ? r->detail : "no reason given");
}

static int payload_post(struct acme_client *c, const char *url, struct buf *payload, struct err_detail *e)
{
    int r = client_post(c, url, buf_slice(payload), e);
    buf_close(payload);
    return r;
}

static int account_register(struct acme_client *c, const char *contact, const struct acme_binding *binding,
                            struct err_detail *e)
{
    struct buf payload = {0};
    if (c->at.bound && !binding)
        return err_set(e, ERR_DENIED,
                       "%s requires external account binding: set certificates.eab to the credentials from this CA",
                       c->host);
    acme_account_write(contact, binding, &payload);
    return payload_post(c, c->at.account, &payload, e);
}

/* A binding may be valid only once, so look for the account first (RFC 8555 7.3.1). */
int order_account(struct acme_client *c, const char *contact, const struct acme_binding *binding, struct err_detail *e)
{
    int r = ERR_DENIED;
    if (binding || c->at.bound)
        r = client_post(c, c->at.account, SLICE_LITERAL("{\"onlyReturnExisting\":true,\"termsOfServiceAgreed\":true}"),
                        e);
    if (r == ERR_DENIED && !c->limited && c->status < 500)
        r = account_register(c, contact, binding, e);
    return r || c->location[0] ? r : err_set(e, ERR_PROTOCOL, "%s returned no account URL", c->host);
}

static int nonsense(struct acme_client *c, struct err_detail *e)
{
    return err_set(e, ERR_PROTOCOL, "invalid response from %s", c->host);
}

static int authorization_get(struct acme_client *c, const char *url, struct acme_authorization *a, struct err_detail *e)
{
    int r = client_post(c, url, (struct slice){0}, e);
    return r == 0 && acme_authorization_read(c->directory, buf_slice(&c->body), a) ? nonsense(c, e) : r;
}

/* The pause is for the followers of the paired clusters, which apply the challenge after their leader. */
static int challenge_begin(struct acme_client *c, const struct acme_authorization *a, struct err_detail *peer_refusal,
                           struct err_detail *e)
{
    struct buf authorization = {0};
    buf_printf(&authorization, "%s.", a->token);
    acme_key_thumbprint(c->key, &authorization);
    int r = c->announce(c->arg, buf_slice(&authorization), peer_refusal) > 0 ? client_rest(c) : 0;
    buf_close(&authorization);
    return r ? r : client_post(c, a->challenge, SLICE_LITERAL("{}"), e);
}

static bool is_wrong_answer(const struct acme_refusal *r)
{
    return strcmp(r->type, "unauthorized") == 0 || strcmp(r->type, "incorrectResponse") == 0;
}

/* Makes the authority ask for http://NAME/.well-known/acme-challenge/…, which any node answers (certificates_proof). */
static int authorize(struct acme_client *c, const char *url, struct err_detail *e)
{
    struct acme_authorization a;
    struct err_detail peer_refusal = {{0}};
    int64_t until = clock_steady_ms() + ORDER_MS;
    int r = authorization_get(c, url, &a, e);
    if (r == 0 && a.state == ACME_PENDING && !a.challenge[0])
        return err_set(e, ERR_PROTOCOL, "%s offers no http-01 challenge for this name", c->host);
    if (r == 0 && a.state == ACME_PENDING)
        r = challenge_begin(c, &a, &peer_refusal, e);
    while (r == 0 && (r = authorization_get(c, url, &a, e)) == 0 && a.state != ACME_VALID && a.state != ACME_INVALID) {
        if (clock_steady_ms() > until)
            return err_set(e, ERR_TIMEOUT, "%s did not validate this name within five minutes", c->host);
        r = client_rest(c);
    }
    if (r == 0 && a.state == ACME_INVALID && peer_refusal.text[0] && is_wrong_answer(&a.refusal))
        return err_set(e, ERR_DENIED, "port 80 of this host is answered by another server, and %s (%s says: %s)",
                       peer_refusal.text, c->host, a.refusal.detail);
    return r == 0 && a.state == ACME_INVALID ? refused(c, &a.refusal, e) : r;
}

static int order_take(struct acme_client *c, struct acme_order *o, struct err_detail *e)
{
    if (acme_order_read(c->directory, buf_slice(&c->body), o))
        return nonsense(c, e);
    return o->state == ACME_INVALID ? refused(c, &o->refusal, e) : 0;
}

/* Until it is in one of the two states. url: of the order. */
static int order_await(struct acme_client *c, const char *url, struct acme_order *o, enum acme_state state,
                       struct err_detail *e)
{
    int64_t until = clock_steady_ms() + ORDER_MS;
    int r = 0;
    while (r == 0 && o->state != state && o->state != ACME_VALID) {
        if (clock_steady_ms() > until)
            return err_set(e, ERR_TIMEOUT, "%s did not issue the certificate within five minutes", c->host);
        r = client_rest(c);
        if (r == 0)
            r = client_post(c, url, (struct slice){0}, e);
        if (r == 0)
            r = order_take(c, o, e);
    }
    return r;
}

static int finalize(struct acme_client *c, const char *url, const char *name, const struct acme_key *key,
                    struct acme_order *o, struct err_detail *e)
{
    struct buf payload = {0};
    int r = c->making(c->arg, e);
    if (r)
        return r;
    acme_finalize_write(key, name, &payload);
    r = payload_post(c, o->finalize, &payload, e);
    if (r == 0)
        r = order_take(c, o, e);
    return r ? r : order_await(c, url, o, ACME_VALID, e);
}

/* A CA refuses `replaces` for a certificate that is replaced already, or is of another account or CA (RFC 9773 5). */
static int order_new(struct acme_client *c, const char *name, const char *replaces, struct err_detail *e)
{
    struct buf payload = {0};
    if (replaces[0] && c->at.renewal[0]) {
        acme_order_write(name, replaces, &payload);
        int r = payload_post(c, c->at.order, &payload, e);
        if (r != ERR_DENIED || c->limited || c->retry_s)
            return r;
    }
    acme_order_write(name, "", &payload);
    return payload_post(c, c->at.order, &payload, e);
}

int order_certificate(struct acme_client *c, const char *name, const char *replaces, const struct acme_key *key,
                      struct acme_certificate *made, struct buf *out, struct err_detail *e)
{
    struct acme_order o;
    char url[ACME_URL_MAX];
    int r = order_new(c, name, replaces, e);
    if (r == 0)
        r = c->location[0] ? order_take(c, &o, e) : nonsense(c, e);
    if (r)
        return r;
    memcpy(url, c->location, sizeof url);
    if (o.state == ACME_PENDING && (r = authorize(c, o.authorization, e)))
        return r;
    if ((r = client_post(c, url, (struct slice){0}, e)) || (r = order_take(c, &o, e)) ||
        (r = order_await(c, url, &o, ACME_READY, e)) || (r = finalize(c, url, name, key, &o, e)) ||
        (r = client_post(c, o.certificate, (struct slice){0}, e)))
        return r;
    return acme_chain_read(key, name, buf_slice(&c->body), made, out, e);
}
