/* One HTTP request as a libcurl easy handle: its options, its limits and its result. On the client's thread. */
#include "base/auto.h"
#include "io/loop.h"
#include "node/core/runtime/fetch_internal.h"

#include "base/inside.h"
#include "base/url.h"

#include <openssl/err.h>

#define SET(t, option, value) LIBCURL_SET(&(t)->curl, option, value)

static const char malformed[] = "the web server's response is malformed or incomplete";
static const char headers_too_long[] = "the web server's response headers are too long";
static const char timed_out[] = "timed out waiting for a response";

static unsigned deadline_ms(const struct fetch *f)
{
    return f->ms ? f->ms : FETCH_MS;
}

/* ---- errors ---- */

static int status_error(struct fetch_transfer *t)
{
    long status = libcurl_info(&t->curl, CURLINFO_RESPONSE_CODE);
    if (status == 200 || t->request->any_status)
        return 0;
    return err_set(&t->why, ERR_UNAVAILABLE, "the web server responded with status %ld", status);
}

static int body_too_long(struct fetch_transfer *t)
{
    return err_set(&t->why, ERR_TOOBIG, "the web server's response is too long (more than %zu bytes)",
                   t->request->body_max);
}

static int connect_error(struct fetch_transfer *t)
{
    if (t->address_refused && !t->socket_opened)
        return err_set(&t->why, ERR_DENIED, "the web server has only private addresses");
    int cause = (int)libcurl_info(&t->curl, CURLINFO_OS_ERRNO);
    return err_set(&t->why, ERR_UNAVAILABLE, "connect: %s", cause ? uv_strerror(-cause) : "the server is unreachable");
}

/* libcurl compares the name itself, after OpenSSL has accepted the chain. */
static int certificate_error(struct fetch_transfer *t)
{
    long result = libcurl_info(&t->curl, CURLINFO_SSL_VERIFYRESULT);
    if (result == X509_V_OK || result == X509_V_ERR_UNSPECIFIED)
        result = X509_V_ERR_HOSTNAME_MISMATCH;
    t->certificate_rejected = true;
    return err_set(&t->why, ERR_UNAVAILABLE, "TLS handshake: certificate: %s", X509_verify_cert_error_string(result));
}

static int result_error(struct fetch_transfer *t, CURLcode result)
{
    const char *detail = libcurl_error_text(&t->curl, result);
    switch (result) {
    case CURLE_OK:
        return t->headers_complete || t->request->only_connects ? 0 : err_set(&t->why, ERR_PROTOCOL, malformed);
    case CURLE_COULDNT_CONNECT:
        return connect_error(t);
    case CURLE_PEER_FAILED_VERIFICATION:
        return certificate_error(t);
    case CURLE_SSL_CONNECT_ERROR:
        return err_set(&t->why, ERR_UNAVAILABLE, "TLS handshake: %s", detail);
    case CURLE_OPERATION_TIMEDOUT:
        return err_set(&t->why, ERR_TIMEOUT, timed_out);
    case CURLE_FILESIZE_EXCEEDED:
        return status_error(t) ? ERR_UNAVAILABLE : body_too_long(t);
    case CURLE_OUT_OF_MEMORY: /* how libcurl reports a header line above its own limit */
        return err_set(&t->why, ERR_PROTOCOL, headers_too_long);
    case CURLE_GOT_NOTHING:
        return err_set(&t->why, ERR_PROTOCOL, "the web server closed the connection without a response");
    case CURLE_UNSUPPORTED_PROTOCOL: /* the response has no HTTP/1 status line */
    case CURLE_WEIRD_SERVER_REPLY:
    case CURLE_BAD_CONTENT_ENCODING:
    case CURLE_PARTIAL_FILE:
        return err_set(&t->why, ERR_PROTOCOL, malformed);
    default:
        return err_set(&t->why, ERR_UNAVAILABLE, "%s", detail);
    }
}

/* ---- the end of a request ---- */

static void transfer_free(uv_handle_t *h)
{
    struct fetch_transfer *t = h->data;
    libcurl_request_close(&t->curl);
    curl_share_cleanup(t->dns_cache);
    curl_url_cleanup(t->url);
    curl_slist_free_all(t->connect_to);
    curl_slist_free_all(t->resolve);
    curl_free(t->host);
    curl_free(t->port);
    buf_close(&t->body);
    mem_free(t);
}

void fetch_cancel(struct fetch *f)
{
    struct fetch_transfer *t = f->transfer;
    if (!t)
        return;
    fetch_resolve_cancel(t);
    if (t->running)
        curl_multi_remove_handle(t->client->multi, t->curl.easy);
    ERR_clear_error(); /* closing TLS may leave errors, and the thread's other connections read the same queue */
    f->transfer = NULL;
    list_remove(&t->link);
    uv_close((uv_handle_t *)&t->deadline, transfer_free);
}

static void report(struct fetch_transfer *t)
{
    struct fetch *f = t->request;
    const struct fetch_response response = {.status = (int)libcurl_info(&t->curl, CURLINFO_RESPONSE_CODE),
                                            .body = buf_slice(&t->body),
                                            .handle = t->curl.easy};
    f->is_unreachable =
        (t->error == ERR_TIMEOUT || t->error == ERR_UNAVAILABLE) && !libcurl_info(&t->curl, CURLINFO_NUM_CONNECTS);
    fetch_cancel(f);
    f->error = t->error;
    f->certificate_rejected = t->certificate_rejected;
    f->done(f, t->error ? NULL : &response, t->error ? t->why.text : NULL);
}

void fetch_finish(struct fetch_transfer *t, CURLcode result)
{
    if (!t->error)
        t->error = result_error(t, result);
    report(t);
}

static void deadline_reached(uv_timer_t *timer)
{
    struct fetch_transfer *t = timer->data;
    if (!t->error)
        t->error = err_set(&t->why, ERR_TIMEOUT, t->running ? timed_out : "DNS lookup timed out");
    report(t);
}

void fetch_fail(struct fetch_transfer *t, int error, const char *why)
{
    if (!t->error)
        t->error = err_set(&t->why, error, "%s", why);
    uv_timer_start(&t->deadline, deadline_reached, 0, 0);
}

struct slice fetch_header(const struct fetch_response *r, const char *name)
{
    struct curl_header *header;
    if (curl_easy_header(r->handle, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK)
        return (struct slice){0};
    return slice_trim(slice_str(header->value));
}

/* ---- libcurl's callbacks ---- */

static curl_socket_t socket_open(void *arg, curlsocktype, struct curl_sockaddr *to)
{
    struct fetch_transfer *t = arg;
    char address[DNS_ADDRESS_TEXT_MAX];
    if (t->request->public_only &&
        (uv_ip_name(&to->addr, address, sizeof address) || inside_private(address) || inside_machine(address))) {
        t->address_refused = true;
        return CURL_SOCKET_BAD;
    }
    int fd = socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    if (fd < 0)
        return CURL_SOCKET_BAD;
    t->socket_opened = true;
    fetch_client_socket_opened(t->client, fd);
    return fd;
}

static int resolver_refuse(void *, void *, void *)
{
    return 1;
}

/* Shares the caller's parsed certificates. Given a file, libcurl would read and parse it on the loop. */
static CURLcode trust_share(CURL *, void *ctx, void *trust)
{
    return SSL_CTX_set1_verify_cert_store(ctx, SSL_CTX_get_cert_store(trust)) == 1 ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

static size_t header_received(const char *line, size_t size, size_t n, void *arg)
{
    struct fetch_transfer *t = arg;
    (void)size; /* always 1 */
    t->header_n += n;
    if (t->header_n > FETCH_HEADERS_MAX) {
        t->error = err_set(&t->why, ERR_PROTOCOL, headers_too_long);
    } else if (libcurl_headers_end(&t->curl, line, n)) {
        t->headers_complete = true;
        t->error = status_error(t);
    }
    return t->error ? 0 : n;
}

static size_t body_received(const char *data, size_t, size_t n, void *arg)
{
    struct fetch_transfer *t = arg;
    struct fetch *f = t->request;
    if (n > f->body_max - t->body_n) {
        t->error = body_too_long(t);
        return 0;
    }
    t->body_n += n;
    if (f->write)
        f->write(f, slice_make(data, n));
    else
        buf_append(&t->body, data, n);
    return n;
}

static size_t body_wanted(char *out, size_t size, size_t n, void *arg)
{
    struct fetch_transfer *t = arg;
    size_t given = t->request->read(t->request, (uint8_t *)out, size * n);
    t->paused = given == 0;
    return t->paused ? CURL_READFUNC_PAUSE : given;
}

void fetch_resume(struct fetch *f)
{
    struct fetch_transfer *t = f->transfer;
    if (!t || !t->paused)
        return;
    t->paused = false;
    curl_easy_pause(t->curl.easy, CURLPAUSE_CONT);
}

/* ---- the start of a request ---- */

/* libcurl connects to a placeholder name, for which a cache that no other request shares has the addresses. So it never
 * looks a name up, and the URL's host still goes into SNI, the Host header and the certificate check. */
void fetch_connect(struct fetch_transfer *t, const char *addresses)
{
    libcurl_list_add(&t->connect_to, "::server.invalid:%s", t->port);
    libcurl_list_add(&t->resolve, "server.invalid:%s:%s", t->port, addresses);
    t->dns_cache = curl_share_init();
    if (!t->dns_cache || curl_share_setopt(t->dns_cache, CURLSHOPT_SHARE, CURL_LOCK_DATA_DNS) != CURLSHE_OK)
        mem_lacking(0);
    SET(t, CURLOPT_SHARE, t->dns_cache);
    SET(t, CURLOPT_CONNECT_TO, t->connect_to);
    SET(t, CURLOPT_RESOLVE, t->resolve);
    if (!t->error)
        t->error = libcurl_options_check(&t->curl, &t->why);
    t->running = !t->error && curl_multi_add_handle(t->client->multi, t->curl.easy) == CURLM_OK;
    if (!t->running)
        fetch_fail(t, ERR_UNAVAILABLE, "libcurl cannot start the request");
}

bool fetch_url_is_valid(struct slice url)
{
    AUTO_FREE char *text = mem_strndup(url);
    CURLU *parsed = curl_url();
    bool valid = url_is_http(url) && curl_url_set(parsed, CURLUPART_URL, text, 0) == CURLUE_OK;
    curl_url_cleanup(parsed);
    mem_wipe(text, url.n);
    return valid;
}

static int url_read(struct fetch_transfer *t)
{
    const struct fetch *f = t->request;
    if (!url_is_http(slice_str(f->url)))
        return err_set(&t->why, ERR_INVALID, "invalid URL: it must begin with https:// or http://");
    if (!f->trust && slice_istarts(slice_str(f->url), SLICE_LITERAL("https://")))
        return err_set(&t->why, ERR_INVALID, "no CA certificates are loaded");
    CURLUcode rc =
        curl_url_set(t->url, CURLUPART_URL, f->url, (f->url_credentials ? 0 : CURLU_DISALLOW_USER) | CURLU_PATH_AS_IS);
    if (rc == CURLUE_OK)
        rc = curl_url_get(t->url, CURLUPART_HOST, &t->host, 0);
    if (rc == CURLUE_OK)
        rc = curl_url_get(t->url, CURLUPART_PORT, &t->port, CURLU_DEFAULT_PORT);
    return rc == CURLUE_OK ? 0 : err_set(&t->why, ERR_INVALID, "invalid URL: %s", curl_url_strerror(rc));
}

static void connection_configure(struct fetch_transfer *t)
{
    SET(t, CURLOPT_PRIVATE, t);
    /* A connection or TLS session of another request was checked by that request's rules. */
    SET(t, CURLOPT_FRESH_CONNECT, 1L);
    SET(t, CURLOPT_FORBID_REUSE, 1L);
    SET(t, CURLOPT_CONNECT_ONLY, (long)t->request->only_connects);
    SET(t, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    /* libcurl divides this time among the addresses. */
    SET(t, CURLOPT_CONNECTTIMEOUT_MS, (long)deadline_ms(t->request));
    SET(t, CURLOPT_RESOLVER_START_FUNCTION, resolver_refuse);
    SET(t, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    SET(t, CURLOPT_OPENSOCKETDATA, t);
}

static void tls_configure(struct fetch_transfer *t)
{
    SET(t, CURLOPT_CAINFO, (const char *)NULL);
    SET(t, CURLOPT_CAPATH, (const char *)NULL);
    SET(t, CURLOPT_SSL_CTX_FUNCTION, trust_share);
    SET(t, CURLOPT_SSL_CTX_DATA, t->request->trust);
}

static void headers_configure(struct fetch_transfer *t)
{
    const struct fetch *f = t->request;
    libcurl_list_add(&t->curl.headers, "Connection: close");
    if (f->type)
        libcurl_list_add(&t->curl.headers, "Content-Type: %s", f->type);
    char *lines = mem_strdup(f->headers ? f->headers : ""), *rest = NULL;
    for (const char *line = strtok_r(lines, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest))
        libcurl_list_add(&t->curl.headers, "%s", line);
    mem_free(lines);
    if (f->user) {
        SET(t, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
        SET(t, CURLOPT_USERNAME, f->user);
        SET(t, CURLOPT_PASSWORD, f->password ? f->password : "");
    }
}

static void exchange_configure(struct fetch_transfer *t)
{
    const struct fetch *f = t->request;
    SET(t, CURLOPT_CURLU, t->url);
    if (f->type && f->read) {
        SET(t, CURLOPT_POST, 1L);
        SET(t, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)f->read_n);
        SET(t, CURLOPT_READFUNCTION, body_wanted);
        SET(t, CURLOPT_READDATA, t);
    } else if (f->type) {
        SET(t, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)f->post.n);
        SET(t, CURLOPT_COPYPOSTFIELDS, f->post.n ? (const char *)f->post.p : "");
    }
    SET(t, CURLOPT_MAXFILESIZE_LARGE, (curl_off_t)f->body_max);
    SET(t, CURLOPT_HEADERFUNCTION, header_received);
    SET(t, CURLOPT_HEADERDATA, t);
    SET(t, CURLOPT_WRITEFUNCTION, body_received);
    SET(t, CURLOPT_WRITEDATA, t);
}

void fetch_begin(struct fetch *f, struct fetch_client *client)
{
    ENSURE(!f->transfer);
    struct fetch_transfer *t = mem_zalloc(sizeof *t);
    f->transfer = t;
    t->request = f;
    t->client = client;
    libcurl_request_begin(&t->curl, "merlion");
    t->url = curl_url();
    if (!t->url)
        mem_lacking(0);
    list_append(&client->transfers, &t->link);
    loop_timer_init(client->timer.loop, &t->deadline, t);
    t->error = url_read(t);
    connection_configure(t);
    tls_configure(t);
    headers_configure(t);
    exchange_configure(t);
    uv_timer_start(&t->deadline, deadline_reached, t->error ? 0 : deadline_ms(f), 0);
    if (!t->error)
        fetch_resolve(t);
}
