#include "node/mailbox/objectstore/s3_connection.h"

#include "base/clock.h"
#include "base/libcurl.h"
#include "node/mailbox/objectstore/s3_response.h"
#include "node/mailbox/objectstore/s3_xml.h"

#include <inttypes.h>
#include <openssl/err.h>
#include <stdio.h>

enum {
    CANCEL_POLL_MS = 50,
    CONNECT_MS = 5000,
    IDLE_S = 30, /* firewalls forget idle connections silently */
    SLOWEST_BYTES_PER_MS = 64,
    WRITE_STALL_FACTOR = 3, /* a server may replicate and sync a whole object before it answers */
    HEADERS_MAX = 64 * 1024,
    BUFFER_BYTES = 256 * 1024,
    CURL_TEXT_MAX = 160,
    SIGNED_HEADERS_MAX = 7,
};

static const char *const method_names[S3_METHODS] = {"GET", "PUT", "DELETE"};

struct s3_connection {
    const struct storage_config *config;
    const struct s3_options *options;
    CURLM *multi; /* keeps the connection between requests */
    struct libcurl_request curl;

    /* Of the present request. */
    struct s3_response response;
    size_t header_bytes;
    bool head_complete;
};

#define SET(c, option, value) LIBCURL_SET(&(c)->curl, option, value)

static curl_off_t info_get(const struct s3_connection *c, CURLINFO what)
{
    curl_off_t value = 0;
    curl_easy_getinfo(c->curl.easy, what, &value);
    return value;
}

/* ---- libcurl's callbacks ---- */

/* Valid until the next call. */
static const char *header_get(const struct s3_connection *c, const char *name)
{
    struct curl_header *header;
    return curl_easy_header(c->curl.easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : NULL;
}

static bool head_check(struct s3_connection *c)
{
    const long status = libcurl_info(&c->curl, CURLINFO_RESPONSE_CODE);
    uint64_t length;
    const bool has_length = slice_u64(slice_str(header_get(c, "Content-Length")), INT64_MAX, &length) == 0;
    const bool chunked = header_get(c, "Transfer-Encoding") != NULL;
    c->head_complete = true;
    return s3_response_head(&c->response, status, has_length && !chunked ? (int64_t)length : -1,
                            header_get(c, "Content-Range"), chunked);
}

static size_t header_received(const char *line, size_t size, size_t n, void *arg)
{
    struct s3_connection *c = arg;
    (void)size; /* always 1 */
    c->header_bytes += n;
    if (c->header_bytes > HEADERS_MAX) {
        c->response.error = err_set(&c->response.why, ERR_PROTOCOL, "the response headers are too long");
        return 0;
    }
    const bool is_end = libcurl_headers_end(&c->curl, line, n);
    return !is_end || c->head_complete || head_check(c) ? n : 0;
}

static size_t body_received(const char *data, size_t, size_t n, void *arg)
{
    struct s3_connection *c = arg;
    return c->head_complete && s3_response_body(&c->response, slice_make(data, n)) ? n : 0;
}

/* ---- the request ---- */

static void signed_headers_add(struct s3_connection *c, const struct s3_request *r, const char *host, const char *path)
{
    char date[SIGV4_DATE_SIZE];
    char until[S3_TIME_SIZE];
    struct sigv4_header headers[SIGNED_HEADERS_MAX];
    AUTO_BUF authorization = {};
    size_t n = 0;
    sigv4_date(clock_wall_ms(), date);
    if (r->content_md5[0])
        headers[n++] = (struct sigv4_header){"content-md5", r->content_md5};
    headers[n++] = (struct sigv4_header){"host", host};
    if (r->bypass)
        headers[n++] = (struct sigv4_header){"x-amz-bypass-governance-retention", "true"};
    headers[n++] = (struct sigv4_header){"x-amz-content-sha256", r->content_hash};
    headers[n++] = (struct sigv4_header){"x-amz-date", date};
    if (r->lock) {
        s3_time_format(r->lock->until_ms, until);
        headers[n++] = (struct sigv4_header){"x-amz-object-lock-mode", s3_lock_mode(r->lock)};
        headers[n++] = (struct sigv4_header){"x-amz-object-lock-retain-until-date", until};
    }
    const struct sigv4_request request = {.method = method_names[r->method],
                                          .path = path,
                                          .query = r->query,
                                          .headers = headers,
                                          .header_n = n,
                                          .content_hash = r->content_hash,
                                          .date = date,
                                          .region = c->config->region,
                                          .access_key = c->config->access_key,
                                          .secret_key = c->config->secret_key};
    sigv4_authorization(&request, &authorization);
    buf_append_byte(&authorization, 0);
    for (size_t i = 0; i < n; i++)
        libcurl_list_add(&c->curl.headers, "%s: %s", headers[i].name, headers[i].value);
    libcurl_list_add(&c->curl.headers, "Authorization: %s", (const char *)buf_slice(&authorization).p);
}

static void headers_make(struct s3_connection *c, const struct s3_request *r, const char *host, const char *path)
{
    struct curl_slist **headers = &c->curl.headers;
    if (r->expect_continue) { /* the list holds only the line that turns this off */
        curl_slist_free_all(*headers);
        *headers = NULL;
        libcurl_list_add(headers, "Expect: 100-continue");
        SET(c, CURLOPT_HTTPHEADER, *headers);
    }
    signed_headers_add(c, r, host, path);
    if (r->method == S3_PUT)
        libcurl_list_add(headers, "Content-Type: application/%s", r->document ? "xml" : "octet-stream");
    else if (r->method == S3_GET && r->count != BUCKET_ALL)
        libcurl_list_add(headers, "Range: bytes=%" PRIu64 "-%" PRIu64, r->from, r->from + r->count - 1);
    else if (r->method == S3_GET && r->from > 0)
        libcurl_list_add(headers, "Range: bytes=%" PRIu64 "-", r->from);
}

/* Bucket, prefix and name have no character that needs percent-encoding. */
static void request_configure(struct s3_connection *c, const struct s3_request *r)
{
    const struct storage_config *config = c->config;
    const char *authority = strstr(config->endpoint, "://") + 3;
    char host[2 * STORAGE_TEXT_SIZE];
    struct buf url = {0};
    snprintf(host, sizeof host, "%s%s%s", config->virtual_host ? config->bucket : "", config->virtual_host ? "." : "",
             authority);
    buf_printf(&url, "%.*s%s", (int)(authority - config->endpoint), config->endpoint, host);
    const size_t path_at = buf_len(&url);
    if (!config->virtual_host)
        buf_printf(&url, "/%s", config->bucket);
    if (r->name)
        buf_printf(&url, "/%s%s%s", config->prefix, config->prefix[0] ? "/" : "", r->name);
    else if (config->virtual_host)
        buf_append_byte(&url, '/');
    *buf_reserve(&url, 1) = 0;
    headers_make(c, r, host, (const char *)buf_slice(&url).p + path_at);
    buf_printf(&url, "%s%s%c", r->query ? "?" : "", r->query ? r->query : "", 0);
    SET(c, CURLOPT_URL, (const char *)buf_slice(&url).p);
    buf_close(&url);
    SET(c, CURLOPT_CUSTOMREQUEST, method_names[r->method]);
    if (r->method == S3_PUT) {
        SET(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->content.n);
        SET(c, CURLOPT_POSTFIELDS, r->content.n ? (const char *)r->content.p : "");
    }
}

static void connection_configure(struct s3_connection *c)
{
    libcurl_request_begin(&c->curl, "merlion");
    SET(c, CURLOPT_QUICK_EXIT, 1L); /* an aborted request does not wait for its DNS lookup */
    SET(c, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    SET(c, CURLOPT_MAXAGE_CONN, (long)IDLE_S);
    SET(c, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES);
    SET(c, CURLOPT_UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES);
    SET(c, CURLOPT_HEADERFUNCTION, header_received);
    SET(c, CURLOPT_HEADERDATA, c);
    SET(c, CURLOPT_WRITEFUNCTION, body_received);
    SET(c, CURLOPT_WRITEDATA, c);
    if (c->config->ca) {
        struct curl_blob ca = {.data = c->config->ca, .len = strlen(c->config->ca), .flags = CURL_BLOB_NOCOPY};
        SET(c, CURLOPT_CAINFO, (const char *)NULL);
        SET(c, CURLOPT_CAPATH, (const char *)NULL);
        SET(c, CURLOPT_CAINFO_BLOB, &ca);
    }
}

/* ---- the transfer ---- */

static const char *certificate_remedy(const struct s3_connection *c, const char *error)
{
    if (!strstr(error, "subject name")) /* libcurl has one code for both */
        return "; a private CA needs --ca-file";
    if (!c->config->virtual_host)
        return "";
    return strchr(c->config->bucket, '.') ? "; a wildcard does not cover a bucket name with dots: use --path-style"
                                          : "; use --path-style, or a certificate for the bucket's host name";
}

static int curl_failure(const struct s3_connection *c, CURLcode result, enum s3_retry *retry_r, struct err_detail *e)
{
    struct buf text = {0};
    const long cause = libcurl_info(&c->curl, CURLINFO_OS_ERRNO);
    if (result == CURLE_COULDNT_CONNECT && cause)
        buf_printf(&text, "cannot connect: %s", strerror((int)cause));
    else if (result == CURLE_UNSUPPORTED_PROTOCOL || result == CURLE_WEIRD_SERVER_REPLY)
        buf_append_str(&text, "the response is not HTTP");
    else
        s3_text_append(slice_str(libcurl_error_text(&c->curl, result)), CURL_TEXT_MAX, &text);
    if (result == CURLE_PEER_FAILED_VERIFICATION)
        buf_append_str(&text, certificate_remedy(c, libcurl_error_text(&c->curl, result)));
    buf_append(&text, "", 1);
    err_set(e, ERR_UNAVAILABLE, "%s", (const char *)text.base);
    buf_close(&text);
    if (result == CURLE_COULDNT_CONNECT || result == CURLE_SEND_ERROR || result == CURLE_RECV_ERROR ||
        result == CURLE_GOT_NOTHING || result == CURLE_PARTIAL_FILE || result == CURLE_SSL_CONNECT_ERROR)
        *retry_r = S3_RETRY_BROKEN;
    else if (result == CURLE_OPERATION_TIMEDOUT || result == CURLE_COULDNT_RESOLVE_HOST)
        *retry_r = S3_RETRY_TIMED_OUT;
    return ERR_UNAVAILABLE;
}

/* Returns 0 with libcurl's result when the transfer has ended. Besides stalls, a trickle of bytes ends it. */
static int transfer(struct s3_connection *c, int64_t stall_ms, CURLcode *result_r, struct err_detail *e)
{
    const int64_t began_ms = clock_steady_ms();
    int64_t progress_ms = began_ms;
    curl_off_t moved = 0;
    while (!(c->options->canceled && *c->options->canceled)) {
        int count;
        if (curl_multi_perform(c->multi, &count) != CURLM_OK)
            return err_set(e, ERR_UNAVAILABLE, "libcurl cannot run the request");
        const CURLMsg *ended = curl_multi_info_read(c->multi, &count);
        if (ended) {
            *result_r = ended->data.result;
            return 0;
        }
        const int64_t now_ms = clock_steady_ms();
        const curl_off_t total = info_get(c, CURLINFO_SIZE_UPLOAD_T) + info_get(c, CURLINFO_SIZE_DOWNLOAD_T);
        if (total != moved)
            progress_ms = now_ms;
        moved = total;
        if (now_ms - progress_ms > stall_ms)
            return err_set(e, ERR_UNAVAILABLE, "timed out waiting for the server");
        if (now_ms - began_ms > 2 * stall_ms + moved / SLOWEST_BYTES_PER_MS)
            return err_set(e, ERR_UNAVAILABLE, "timed out: the transfer is too slow");
        curl_multi_poll(c->multi, NULL, 0, CANCEL_POLL_MS, NULL);
    }
    return err_set(e, ERR_CANCELED, "the request was canceled");
}

static int exchange(struct s3_connection *c, struct s3_request *r, struct err_detail *e)
{
    const struct s3_response *response = &c->response;
    CURLcode result = CURLE_OK;
    if (libcurl_options_check(&c->curl, e))
        return ERR_UNAVAILABLE;
    if (curl_multi_add_handle(c->multi, c->curl.easy) != CURLM_OK)
        return err_set(e, ERR_UNAVAILABLE, "libcurl cannot start the request");
    const int rc =
        transfer(c, (int64_t)c->options->stall_ms * (r->method == S3_GET ? 1 : WRITE_STALL_FACTOR), &result, e);
    curl_multi_remove_handle(c->multi, c->curl.easy);
    if (rc == ERR_UNAVAILABLE)
        r->retry = S3_RETRY_TIMED_OUT;
    if (rc)
        return rc;
    /* A server that refuses an upload may close the connection while the upload is still being sent. */
    if (result != CURLE_OK && !response->error && !response->satisfied && response->status < 300)
        return curl_failure(c, result, &r->retry, e);
    return s3_response_end(&c->response, &r->data, &r->retry, e);
}

int s3_connection_run(struct s3_connection *c, struct s3_request *r, struct err_detail *e)
{
    struct s3_counters *counters = c->options->counters;
    c->response = (struct s3_response){.request = r};
    c->header_bytes = 0;
    c->head_complete = false;
    r->retry = S3_RETRY_NEVER;
    connection_configure(c);
    request_configure(c, r);

    const int rc = exchange(c, r, e);
    const curl_off_t retry_after_s = info_get(c, CURLINFO_RETRY_AFTER);
    r->retry_after_ms = retry_after_s > 0 ? 1000 * (retry_after_s < INT32_MAX ? retry_after_s : INT32_MAX) : 0;
    r->status = c->response.status;
    r->differs = c->response.differs;
    counters->requests[r->method]++;
    counters->errors[r->method] += rc && rc != ERR_NOTFOUND && rc != ERR_CANCELED;
    counters->sent_bytes += (uint64_t)info_get(c, CURLINFO_SIZE_UPLOAD_T);
    counters->received_bytes += (uint64_t)info_get(c, CURLINFO_SIZE_DOWNLOAD_T);
    counters->ranges_ignored += rc == 0 && c->response.range_ignored;

    libcurl_request_end(&c->curl);
    s3_response_close(&c->response);
    ERR_clear_error(); /* the thread's other users of OpenSSL read the same queue */
    return rc;
}

struct s3_connection *s3_connection_new(const struct storage_config *config, const struct s3_options *o)
{
    struct s3_connection *c = mem_zalloc(sizeof *c);
    c->config = config;
    c->options = o;
    c->multi = curl_multi_init();
    if (!c->multi)
        mem_lacking(0);
    return c;
}

void s3_connection_free(struct s3_connection **c)
{
    libcurl_request_close(&(*c)->curl);
    curl_multi_cleanup((*c)->multi);
    ERR_clear_error();
    mem_free(PTR_TAKE(*c));
}
