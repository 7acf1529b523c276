#include "ctl/groupware/web.h"

#include "base/arena_take.h"
#include "base/base64.h"
#include "base/clock.h"
#include "base/percent.h"
#include "base/url.h"
#include "ctl/source/protocol_log.h"
#include "ctl/source/wire.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

enum { BODY_MAX = 64 << 20, TIMEOUT_S = 180, CONNECT_TIMEOUT_S = 30, TRIES_MAX = 8, WAIT_MAX_S = 120 };
enum { TRIES_BEFORE_PROBE = 3 };

/* ---- links ---- */

/* Servers send links with spaces and other characters that no URL has. */
#define LINK_CHARACTERS PERCENT_UNRESERVED "%/?:@!$&'()*+,;="

/* Appends the path and the query of an absolute link, and returns its origin. NULL, with an error text: it is invalid. */
static const char *origin_take(struct web *w, struct slice link, struct buf *path)
{
    struct url url;
    struct buf encoded = {0}, target = {0};
    percent_encode(link, LINK_CHARACTERS "[]", &encoded);
    const char *why = url_parse(buf_slice(&encoded), &url, &target);
    percent_encode(buf_slice(&target), LINK_CHARACTERS, path);
    buf_close(&encoded);
    buf_close(&target);
    if (why)
        err_set(w->e, ERR_DENIED, "invalid URL %.*s: %s", (int)slice_first(link, 100).n, (const char *)link.p, why);
    return why ? NULL : arena_str(&w->arena, slice_str(url.origin));
}

const char *web_resolve(struct web *w, struct slice link)
{
    struct buf path = {0};
    const char *origin = w->origin;
    if (url_is_http(link)) {
        origin = origin_take(w, link, &path);
    } else {
        if (link.n == 0 || link.p[0] != '/')
            buf_append(&path, w->path, (size_t)(strrchr(w->path, '/') + 1 - w->path));
        percent_encode(link, LINK_CHARACTERS, &path);
    }
    const char *copy = arena_take_str(&w->arena, &path);
    w->origin = w->origin ? w->origin : origin; /* the first link is the source */
    if (!origin || strcmp(origin, w->origin) == 0)
        return origin ? copy : NULL;
    err_set(w->e, ERR_DENIED, "%s refers to another host, %.100s, which gets no credentials unless it is the source",
            w->origin, origin);
    return NULL;
}

const char *web_link(struct web *w, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *link = arena_vprintf(&w->arena, format, args);
    va_end(args);
    return link;
}

int web_open(struct web *w, const char *url)
{
    const char *failure = libcurl_load();
    if (failure)
        return err_set(w->e, ERR_IO, "this needs libcurl (Debian: libcurl4): %s", failure);
    ENSURE(url_is_http(slice_str(url)));
    w->path = web_resolve(w, slice_str(url));
    return w->path ? 0 : ERR_INVALID;
}

void web_close(struct web *w)
{
    if (w->curl.easy)
        libcurl_request_close(&w->curl);
    buf_wipe(&w->token);
    buf_close(&w->body);
    arena_close(&w->arena);
}

/* ---- one exchange ---- */

static size_t body_receive(char *data, size_t size, size_t n, void *arg)
{
    struct web *w = arg;
    if (size * n > BODY_MAX - buf_len(&w->body))
        return 0;
    buf_append(&w->body, data, size * n);
    return size * n;
}

static bool has_tls(const struct web *w)
{
    return slice_istarts(slice_str(w->origin), SLICE_LITERAL("https:"));
}

static curl_socket_t socket_open(void *arg, curlsocktype, struct curl_sockaddr *to)
{
    struct web *w = arg;
    if (w->is_public_only && wire_is_private(&to->addr, to->addrlen))
        w->refusal = "has a private address, which this import may not connect to";
    else if (!has_tls(w) && !w->is_insecure && !wire_is_loopback(&to->addr))
        w->refusal = "would get the credentials without TLS: use https, or add --insecure";
    else
        return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    return CURL_SOCKET_BAD;
}

static void connection_prepare(struct web *w)
{
    struct libcurl_request *c = &w->curl;
    if (c->easy)
        libcurl_request_end(c);
    libcurl_request_begin(c, "mailctl/" MERLION_VERSION);
    LIBCURL_SET(c, CURLOPT_URL, web_link(w, "%s%s", w->origin, w->path));
    LIBCURL_SET(c, CURLOPT_TIMEOUT, (long)TIMEOUT_S);
    LIBCURL_SET(c, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    LIBCURL_SET(c, CURLOPT_WRITEFUNCTION, body_receive);
    LIBCURL_SET(c, CURLOPT_WRITEDATA, w);
    LIBCURL_SET(c, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    LIBCURL_SET(c, CURLOPT_OPENSOCKETDATA, w);
    if (has_tls(w) && !w->is_public_only)
        LIBCURL_SET(c, CURLOPT_PROXY, (char *)NULL); /* that of the environment */
    if (getenv("SSL_CERT_FILE"))                     /* as for IMAP */
        LIBCURL_SET(c, CURLOPT_CAINFO, getenv("SSL_CERT_FILE"));
    if (w->is_insecure) {
        LIBCURL_SET(c, CURLOPT_SSL_VERIFYPEER, 0L);
        LIBCURL_SET(c, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    libcurl_list_add(&c->headers, "Authorization: %s %.*s", w->token_get ? "Bearer" : "Basic", (int)buf_len(&w->token),
                     (const char *)buf_slice(&w->token).p);
}

/* With CURLOPT_PASSWORD, libcurl would write the password into the URL of a redirect, which error messages quote. */
static int token_make(struct web *w)
{
    struct buf plain = {0};
    if (w->token_get)
        return w->token_get(w->arg, &w->token, w->e);
    buf_printf(&plain, "%s:%s", w->login, w->password ? w->password : "");
    base64_encode(buf_slice(&plain), &w->token);
    buf_wipe(&plain);
    return 0;
}

static int exchange(struct web *w, const struct web_request *r)
{
    struct libcurl_request *c = &w->curl;
    w->status = 0;
    w->refusal = NULL;
    buf_clear(&w->body);
    if (atomic_load(w->stop))
        return err_set(w->e, ERR_CANCELED, "interrupted");
    if (w->deadline_ms && clock_steady_ms() > w->deadline_ms)
        return err_set(w->e, ERR_CANCELED, "not complete yet: the next pass continues");
    int rc = buf_len(&w->token) ? 0 : token_make(w);
    if (rc)
        return rc;
    connection_prepare(w);
    if (r->header)
        libcurl_list_add(&c->headers, "%s", r->header);
    if (r->method) {
        libcurl_list_add(&c->headers, "Content-Type: application/xml; charset=utf-8");
        LIBCURL_SET(c, CURLOPT_CUSTOMREQUEST, r->method);
        LIBCURL_SET(c, CURLOPT_POSTFIELDSIZE, (long)r->xml.n);
        LIBCURL_SET(c, CURLOPT_POSTFIELDS, r->xml.p);
    }
    rc = libcurl_options_check(c, w->e);
    const CURLcode result = rc ? CURLE_OK : libcurl.easy_perform(c->easy);
    w->status = libcurl_info(c, CURLINFO_RESPONSE_CODE);
    protocol_log_http(r->method ? r->method : "GET", w->path, w->status, buf_slice(&w->body));
    if (result == CURLE_OK)
        return rc;
    if (result == CURLE_WRITE_ERROR)
        return err_set(w->e, ERR_TOOBIG, "the response exceeds %d MiB", BODY_MAX >> 20);
    return w->refusal ? err_set(w->e, ERR_DENIED, "%s %s", w->origin, w->refusal)
                      : err_set(w->e, ERR_UNAVAILABLE, "cannot reach %s: %s", w->origin, libcurl_error_text(c, result));
}

/* ---- retries ---- */

/* Google gives 403 for its rate limits. */
static bool is_throttled(const struct web *w)
{
    const struct slice body = buf_slice(&w->body);
    return w->status == 429 || w->status == 503 || w->status == 504 ||
           (w->status == 403 && body.p && memmem(body.p, body.n, "LimitExceeded", 13));
}

static bool throttle_wait(struct web *w, unsigned tries)
{
    curl_off_t seconds = 0;
    libcurl.easy_getinfo(w->curl.easy, CURLINFO_RETRY_AFTER, &seconds);
    if (seconds > WAIT_MAX_S)
        return false;
    for (seconds = seconds > 0 ? seconds : 1 << tries / 2; seconds > 0 && !atomic_load(w->stop); seconds--)
        sleep(1);
    return true;
}

static int status_fail(struct web *w, bool is_busy)
{
    const int rc = is_busy                                ? ERR_UNAVAILABLE
                   : w->status == 401 || w->status == 403 ? ERR_DENIED
                   : w->status == 404 || w->status == 410 ? ERR_NOTFOUND
                                                          : ERR_PROTOCOL;
    return err_set(w->e, rc, "%sHTTP %ld from %s%.*s",
                   rc == ERR_DENIED        ? "check the credentials and their permissions: "
                   : rc == ERR_UNAVAILABLE ? "the server is busy: "
                                           : "",
                   w->status, w->origin, (int)strcspn(w->path, "?"), w->path);
}

/* A broken item can get 503 or 504, or lose the connection, for ever. It is told from an outage by a probe just before the attempt. */
int web_run(struct web *w, struct web_request r)
{
    bool was_lost = false;
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        const bool probes = (was_lost || (tries >= TRIES_BEFORE_PROBE && w->status >= 500)) && w->probe.link;
        if (probes)
            w->path = w->probe.link;
        const bool others_work = probes && exchange(w, &w->probe) == 0 && w->status / 100 == 2;
        const bool had_token = w->token_get && buf_len(&w->token) > 0;
        const char *path = web_resolve(w, slice_str(r.link));
        if (!path)
            return ERR_DENIED;
        r.link = w->path = path;
        char *location = NULL;
        int rc = exchange(w, &r);
        if (rc == 0 && w->status / 100 == 2 && !w->probe.link)
            w->probe = r;
        if (rc == 0 && w->status >= 500 && others_work)
            return status_fail(w, false);
        if (rc == ERR_UNAVAILABLE && was_lost && others_work) {
            w->status = 502; /* as from a gateway, for web_can_continue */
            return err_set(w->e, ERR_PROTOCOL, WEB_LOST " at %s%.*s", w->origin, (int)strcspn(path, "?"), path);
        }
        was_lost = rc == ERR_UNAVAILABLE && !probes && w->probe.link;
        if (was_lost)
            continue;
        if (rc || w->status / 100 == 2)
            return rc;
        libcurl.easy_getinfo(w->curl.easy, CURLINFO_REDIRECT_URL, &location);
        if (location)
            r.link = location;
        else if (w->status == 401 && had_token)
            buf_wipe(&w->token);
        else if (!is_throttled(w) || !throttle_wait(w, tries))
            break;
    }
    return status_fail(w, is_throttled(w));
}

bool web_can_continue(const struct web *w, int rc)
{
    return w->status && w->status != 401 &&
           (rc == ERR_NOTFOUND || rc == ERR_DENIED || rc == ERR_PROTOCOL || rc == ERR_TOOBIG);
}
