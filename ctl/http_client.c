#include "ctl/http_client.h"

#include "base/clock.h"
#include "base/libcurl.h"
#include "base/mem.h"

#include <stdio.h>

enum { RESPONSE_MAX = 1 << 30, CONNECT_S = 30 };

struct http_client {
    struct libcurl_request curl;
    struct http_exchange *exchange;
    curl_off_t transferred;
    int64_t heard_ms;
};

int http_client_new(struct http_client **client_r, struct err_detail *e)
{
    const char *failure = libcurl_load();
    if (failure)
        return err_set(e, ERR_IO, "--server needs libcurl (Debian: libcurl4): %s", failure);
    *client_r = mem_zalloc(sizeof **client_r);
    return 0;
}

void http_client_free(struct http_client **client)
{
    if (*client)
        libcurl_request_close(&(*client)->curl);
    mem_free(PTR_TAKE(*client));
}

static void head_read(struct http_client *c)
{
    const char *type = NULL;
    c->exchange->status = libcurl_info(&c->curl, CURLINFO_RESPONSE_CODE);
    libcurl.easy_getinfo(c->curl.easy, CURLINFO_CONTENT_TYPE, &type);
    snprintf(c->exchange->content_type, sizeof c->exchange->content_type, "%s", type ? type : "");
}

static size_t body_receive(char *data, size_t size, size_t n, void *arg)
{
    struct http_client *c = arg;
    struct http_exchange *x = c->exchange;
    if (size * n > RESPONSE_MAX - buf_len(&x->body))
        return 0;
    head_read(c);
    buf_append(&x->body, data, size * n);
    x->received(x);
    return size * n;
}

/* libcurl calls this about once a second at least. Nonzero ends the transfer. */
static int silence_check(void *arg, curl_off_t, curl_off_t down, curl_off_t, curl_off_t up)
{
    struct http_client *c = arg;
    if (down + up != c->transferred)
        c->heard_ms = clock_steady_ms();
    c->transferred = down + up;
    return clock_steady_ms() - c->heard_ms > (int64_t)c->exchange->timeout_s * 1000;
}

/* Rejected options are tolerated: the installed libcurl may be too old to restrict protocols, which server_url_parse does too. */
static void options_set(struct http_client *c, const struct http_exchange *x)
{
    struct libcurl_request *r = &c->curl;
    libcurl_request_begin(r, "mailctl/" MERLION_VERSION);
    libcurl_list_add(&r->headers, "Authorization: Bearer %s", x->token);
    libcurl_list_add(&r->headers, "Accept: %s", x->accept);
    if (x->json)
        libcurl_list_add(&r->headers, "Content-Type: application/json");
    LIBCURL_SET(r, CURLOPT_NOSIGNAL, 0L); /* libcurl then ignores SIGPIPE during the transfer */
    LIBCURL_SET(r, CURLOPT_URL, x->url);
    LIBCURL_SET(r, CURLOPT_CUSTOMREQUEST, x->method);
    LIBCURL_SET(r, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    LIBCURL_SET(r, CURLOPT_WRITEFUNCTION, body_receive);
    LIBCURL_SET(r, CURLOPT_WRITEDATA, c);
    LIBCURL_SET(r, CURLOPT_NOPROGRESS, 0L);
    LIBCURL_SET(r, CURLOPT_XFERINFOFUNCTION, silence_check);
    LIBCURL_SET(r, CURLOPT_XFERINFODATA, c);
    /* When a reused connection breaks, libcurl sends the request again: that must not repeat a change. */
    LIBCURL_SET(r, CURLOPT_FRESH_CONNECT, (long)(strcmp(x->method, "GET") != 0));
    if (x->json)
        LIBCURL_SET(r, CURLOPT_POSTFIELDS, x->json);
    if (!x->direct)
        LIBCURL_SET(r, CURLOPT_PROXY, (char *)NULL); /* that of the environment */
    if (x->ca_file) {
        LIBCURL_SET(r, CURLOPT_CAINFO, x->ca_file);
        LIBCURL_SET(r, CURLOPT_CAPATH, (char *)NULL);
    }
}

static int failure_describe(const struct http_client *c, CURLcode code, struct err_detail *e)
{
    const char *why = libcurl_error_text(&c->curl, code);
    switch (code) {
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
    case CURLE_OPERATION_TIMEDOUT: /* while connecting */
        return err_set(e, ERR_UNAVAILABLE, "cannot connect to the server: %s", why);
    case CURLE_PEER_FAILED_VERIFICATION:
        return err_set(e, ERR_IO,
                       "cannot verify the server's certificate: %s. To trust another authority, use --ca-file", why);
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CONNECT_ERROR:
        return err_set(e, ERR_IO, "cannot start TLS: %s", why);
    case CURLE_WRITE_ERROR:
        return err_set(e, ERR_TOOBIG, "the response is larger than 1 GiB");
    case CURLE_ABORTED_BY_CALLBACK:
        return err_set(e, ERR_UNAVAILABLE, "no answer in %u s: the command may still take effect; check mailctl status",
                       c->exchange->timeout_s);
    default:
        return err_set(e, ERR_UNAVAILABLE, "%s: the command may still take effect; check mailctl status", why);
    }
}

int http_client_run(struct http_client *client, struct http_exchange *x, struct err_detail *e)
{
    *client = (struct http_client){.curl = client->curl, .exchange = x, .heard_ms = clock_steady_ms()};
    options_set(client, x);
    CURLcode code = libcurl.easy_perform(client->curl.easy);
    head_read(client);
    libcurl_request_end(&client->curl);
    return code == CURLE_OK ? 0 : failure_describe(client, code, e);
}
