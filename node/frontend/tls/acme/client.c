#include "node/frontend/tls/acme/client.h"

#include "base/clock.h"
#include "base/task.h"
#include "base/url.h"

#include <stdio.h>
#include <time.h>

enum {
    ANSWER_MS = 30000,
    TICK_MS = 200, /* how soon the end of the thread is noticed */
    ADDRESSES_TRIED = 4,
    NONCES_TRIED = 20, /* a CA may reject several in a row (6.5), as when its front ends restart */
    REST_MIN_S = 1,
    REST_MAX_S = 30,
    RETRY_MAX_S = 7 * 86400,
};

/* ---- waiting ---- */

static void woken(uv_timer_t *t)
{
    (void)t; /* uv_run comes back, that is all */
}

/* Turns the loop until `done`, or that moment (0: none). */
static int turn(struct acme_client *c, int64_t until_ms)
{
    while (!c->done && (until_ms == 0 || clock_steady_ms() < until_ms)) {
        if (c->stopped(c->arg))
            return ERR_CANCELED;
        uv_run(&c->loop, UV_RUN_ONCE);
    }
    return 0;
}

int client_rest(struct acme_client *c)
{
    unsigned s = c->retry_s < REST_MIN_S ? REST_MIN_S : c->retry_s > REST_MAX_S ? REST_MAX_S : c->retry_s;
    c->done = false;
    return turn(c, clock_steady_ms() + (int64_t)s * 1000);
}

/* ---- one exchange ---- */

/* The three forms of RFC 9110 5.6.7. */
static bool http_date_read(struct slice field, int64_t *s_r)
{
    static const char *const forms[] = {"%a, %d %b %Y %H:%M:%S GMT", "%a, %d-%b-%y %H:%M:%S GMT",
                                        "%a %b %d %H:%M:%S %Y"};
    char text[64];
    if (field.n == 0 || !slice_copy(text, sizeof text, field))
        return false;
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        struct tm tm = {0};
        if (strptime(text, forms[i], &tm) == text + field.n) {
            *s_r = timegm(&tm);
            return true;
        }
    }
    return false;
}

unsigned client_retry_read(struct slice field, struct slice date, int64_t now_s)
{
    uint64_t s;
    int64_t at_s;
    if (http_date_read(field, &at_s)) {
        http_date_read(date, &now_s);
        return at_s <= now_s ? 0 : at_s - now_s < RETRY_MAX_S ? (unsigned)(at_s - now_s) : RETRY_MAX_S;
    }
    if (field.n == 0 || slice_span(field, ASCII_DIGITS) < field.n)
        return 0;
    return slice_u64(field, RETRY_MAX_S, &s) == 0 ? (unsigned)s : RETRY_MAX_S;
}

static void answered(struct fetch *f, const struct fetch_response *a, const char *why)
{
    struct acme_client *c = container_of(f, struct acme_client, fetch);
    c->done = true;
    buf_clear(&c->body);
    c->status = 0;
    c->retry_s = 0;
    c->location[0] = 0;
    if (!a) {
        err_set(&c->said, ERR_UNAVAILABLE, "%s", why);
        return;
    }
    struct slice location = fetch_header(a, "Location");
    c->status = a->status;
    c->retry_s = client_retry_read(fetch_header(a, "Retry-After"), fetch_header(a, "Date"), clock_wall_ms() / 1000);
    buf_append_slice(&c->body, a->body);
    snprintf(c->location, sizeof c->location, "%.*s", (int)slice_first(location, ACME_URL_MAX - 1).n,
             location.n ? (const char *)location.p : "");
    if (!acme_url_is_allowed(c->directory, c->location))
        c->location[0] = 0;
    acme_nonce_take(fetch_header(a, "Replay-Nonce"), c->nonce);
}

/* To the address that answered last, else the next ones. post: a whole body, or NULL. */
static int exchange(struct acme_client *c, const char *url, const struct buf *post, struct err_detail *e)
{
    for (unsigned i = 0; i < c->address_n && i < ADDRESSES_TRIED; i++) {
        c->done = false;
        c->fetch = (struct fetch){.url = url,
                                  .trust = c->tls,
                                  .address = c->addresses[c->address],
                                  .post = post ? buf_slice(post) : (struct slice){0},
                                  .type = post ? "application/jose+json" : NULL,
                                  .ms = ANSWER_MS,
                                  .body_max = ACME_ANSWER_MAX,
                                  .any_status = true,
                                  .done = answered};
        fetch_begin(&c->fetch, c->http);
        if (turn(c, 0)) {
            fetch_cancel(&c->fetch);
            return ERR_CANCELED;
        }
        if (c->status)
            return 0;
        c->address = (c->address + 1) % c->address_n;
    }
    return err_set(e, ERR_UNAVAILABLE, "no response from %s (%s)", c->host, c->said.text);
}

/* ---- requests ---- */

int client_get(struct acme_client *c, const char *url, struct err_detail *e)
{
    if (!acme_url_is_allowed(c->directory, url))
        return err_set(e, ERR_PROTOCOL, "invalid response from %s", c->host);
    return exchange(c, url, NULL, e);
}

static int nonce_get(struct acme_client *c, struct err_detail *e)
{
    int r = c->nonce[0] ? 0 : exchange(c, c->at.nonce, NULL, e);
    return r || c->nonce[0] ? r : err_set(e, ERR_PROTOCOL, "%s returned no nonce", c->host);
}

static int refused(struct acme_client *c, struct acme_refusal *why, struct err_detail *e)
{
    c->limited = false;
    if (c->status < 400)
        return 0;
    acme_refusal_read(buf_slice(&c->body), why);
    c->limited = strcmp(why->type, "rateLimited") == 0 || c->status == 429;
    if (c->limited)
        return err_set(e, ERR_DENIED, "rate limit exceeded at %s (%s)", c->host, why->detail);
    return err_set(e, ERR_DENIED, "%s rejected the request: %s (%s, status %d)", c->host,
                   why->detail[0] ? why->detail : "no reason given", why->type, c->status);
}

int client_post(struct acme_client *c, const char *url, struct slice payload, struct err_detail *e)
{
    struct acme_refusal why = {{0}, {0}};
    int r = 0;
    for (unsigned i = 0; i < NONCES_TRIED; i++) {
        AUTO_BUF request = {};
        r = nonce_get(c, e);
        if (r)
            return r;
        acme_request_write(c->key, c->account, c->nonce, url, payload, &request);
        c->nonce[0] = 0;
        r = exchange(c, url, &request, e);
        if (r == 0)
            r = refused(c, &why, e);
        if (r != ERR_DENIED || strcmp(why.type, "badNonce") != 0)
            return r;
    }
    return r;
}

/* ---- life ---- */

static void found(struct dns_lookup *l, const struct dns_answer *a)
{
    struct acme_client *c = container_of(l, struct acme_client, lookup);
    c->done = true;
    c->why = a->why ? a->why : "no such name";
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        memcpy(c->addresses[c->address_n++], a->addresses[i], DNS_ADDRESS_TEXT_MAX);
}

static int server_find(struct acme_client *c, struct err_detail *e)
{
    struct url url;
    if (url_parse(slice_str(c->directory), &url, NULL) || !acme_url_is_allowed(c->directory, c->directory))
        return err_set(e, ERR_INVALID, "%s is not a valid ACME directory URL", c->directory);
    snprintf(c->host, sizeof c->host, "%.*s", DNS_NAME_MAX, url.host);
    if (url.is_address) {
        memcpy(c->addresses[c->address_n++], c->host, DNS_ADDRESS_TEXT_MAX); /* a short one */
        return 0;
    }
    c->done = false;
    c->lookup.done = found;
    dns_ask(c->dns, DNS_ADDRESSES, c->host, &c->lookup);
    int r = turn(c, 0);
    dns_cancel(&c->lookup);
    return r || c->address_n ? r : err_set(e, ERR_UNAVAILABLE, "DNS lookup of %s failed (%s)", c->host, c->why);
}

static int tls_open(struct acme_client *c, struct err_detail *e)
{
    int r = fetch_trust(&c->tls, c->ca_file);
    if (r == ERR_NOMEM)
        return err_set(e, r, "cannot create a TLS context");
    return r ? err_set(e, r, "cannot read the trusted CA certificates") : 0;
}

static int directory_read(struct acme_client *c, struct err_detail *e)
{
    int r = exchange(c, c->directory, NULL, e);
    if (r)
        return r;
    if (c->status != 200 || acme_directory_read(c->directory, buf_slice(&c->body), &c->at))
        return err_set(e, ERR_PROTOCOL, "%s is not an ACME directory (status %d)", c->directory, c->status);
    return 0;
}

int client_open(struct acme_client *c, struct err_detail *e)
{
    const struct dns_config dc = {.servers = c->resolvers};
    ENSURE(uv_loop_init(&c->loop) == 0);
    c->http = fetch_client_new(&c->loop);
    uv_timer_init(&c->loop, &c->tick);
    uv_timer_start(&c->tick, woken, TICK_MS, TICK_MS);
    int r = dns_new(&c->loop, &dc, &c->dns, e);
    if (r || (r = tls_open(c, e)) || (r = server_find(c, e)))
        return r;
    return directory_read(c, e);
}

void client_close(struct acme_client *c)
{
    fetch_client_free(&c->http);
    if (c->dns)
        dns_free(&c->dns);
    SSL_CTX_free(c->tls);
    uv_close((uv_handle_t *)&c->tick, NULL);
    uv_run(&c->loop, UV_RUN_DEFAULT); /* what is closed still has to go */
    ENSURE(uv_loop_close(&c->loop) == 0);
    buf_close(&c->body);
}
