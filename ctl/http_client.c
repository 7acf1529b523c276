#include "ctl/http_client.h"

#include "base/clock.h"
#include "base/mem.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <stdio.h>

#define LIBCURL "libcurl.so.4"
enum { RESPONSE_MAX = 1 << 30, CONNECT_S = 30 };

static struct {
    CURL *(*easy_init)(void);
    CURLcode (*easy_setopt)(CURL *, CURLoption, ...);
    CURLcode (*easy_getinfo)(CURL *, CURLINFO, ...);
    CURLcode (*easy_perform)(CURL *);
    void (*easy_reset)(CURL *);
    void (*easy_cleanup)(CURL *);
    const char *(*easy_strerror)(CURLcode);
    struct curl_slist *(*slist_append)(struct curl_slist *, const char *);
    void (*slist_free_all)(struct curl_slist *);
} curl;

struct http_client {
    CURL *handle;
    struct http_exchange *exchange;
    curl_off_t transferred;
    int64_t heard_ms;
    char error[CURL_ERROR_SIZE];
};

static int library_load(struct err_detail *e)
{
#define SYMBOL(name)                                                                                                   \
    {                                                                                                                  \
        "curl_" #name, &curl.name                                                                                      \
    }
    static const struct {
        const char *name;
        void *pointer;
    } symbols[] = {SYMBOL(easy_init),     SYMBOL(easy_setopt),  SYMBOL(easy_getinfo),
                   SYMBOL(easy_perform),  SYMBOL(easy_reset),   SYMBOL(easy_cleanup),
                   SYMBOL(easy_strerror), SYMBOL(slist_append), SYMBOL(slist_free_all)};
    static void *library;
    if (!library && !(library = dlopen(LIBCURL, RTLD_NOW | RTLD_LOCAL)))
        return err_set(e, ERR_IO, "--server needs libcurl (Debian: libcurl4): %s", dlerror());
    for (size_t i = 0; i < sizeof symbols / sizeof symbols[0]; i++) {
        void *address = dlsym(library, symbols[i].name);
        if (!address)
            return err_set(e, ERR_IO, LIBCURL " lacks %s", symbols[i].name);
        memcpy(symbols[i].pointer, (const void *)&address, sizeof address);
    }
    return 0;
}

int http_client_new(struct http_client **client_r, struct err_detail *e)
{
    int rc = library_load(e);
    if (rc)
        return rc;
    CURL *handle = curl.easy_init();
    if (!handle)
        return err_set(e, ERR_IO, "cannot initialize libcurl");
    *client_r = mem_zalloc(sizeof **client_r);
    (*client_r)->handle = handle;
    return 0;
}

void http_client_free(struct http_client **client)
{
    if (*client)
        curl.easy_cleanup((*client)->handle);
    mem_free(*client);
    *client = NULL;
}

static void head_read(struct http_client *c)
{
    const char *type = NULL;
    curl.easy_getinfo(c->handle, CURLINFO_RESPONSE_CODE, &c->exchange->status);
    curl.easy_getinfo(c->handle, CURLINFO_CONTENT_TYPE, &type);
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
static int silence_check(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    struct http_client *c = arg;
    (void)down_total;
    (void)up_total;
    if (down + up != c->transferred)
        c->heard_ms = clock_steady_ms();
    c->transferred = down + up;
    return clock_steady_ms() - c->heard_ms > (int64_t)c->exchange->timeout_s * 1000;
}

static struct curl_slist *header_add(struct curl_slist *list, const char *start, const char *value)
{
    struct buf line = {0};
    buf_printf(&line, "%s%s%c", start, value, 0);
    list = curl.slist_append(list, (const char *)buf_slice(&line).p);
    buf_wipe(&line);
    if (!list)
        mem_lacking(0);
    return list;
}

static void options_set(struct http_client *c, const struct http_exchange *x, struct curl_slist *headers)
{
    CURL *h = c->handle;
    curl.easy_reset(h);
    curl.easy_setopt(h, CURLOPT_URL, x->url);
    curl.easy_setopt(h, CURLOPT_PATH_AS_IS, 1L);
    curl.easy_setopt(h, CURLOPT_CUSTOMREQUEST, x->method);
    curl.easy_setopt(h, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl.easy_setopt(h, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    curl.easy_setopt(h, CURLOPT_USERAGENT, "mailctl/" MERLION_VERSION);
    curl.easy_setopt(h, CURLOPT_HTTPHEADER, headers);
    curl.easy_setopt(h, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    curl.easy_setopt(h, CURLOPT_ERRORBUFFER, c->error);
    curl.easy_setopt(h, CURLOPT_WRITEFUNCTION, body_receive);
    curl.easy_setopt(h, CURLOPT_WRITEDATA, c);
    curl.easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(h, CURLOPT_XFERINFOFUNCTION, silence_check);
    curl.easy_setopt(h, CURLOPT_XFERINFODATA, c);
    /* When a reused connection breaks, libcurl sends the request again: that must not repeat a change. */
    curl.easy_setopt(h, CURLOPT_FRESH_CONNECT, (long)(strcmp(x->method, "GET") != 0));
    if (x->json)
        curl.easy_setopt(h, CURLOPT_POSTFIELDS, x->json);
    if (x->direct)
        curl.easy_setopt(h, CURLOPT_NOPROXY, "*");
    if (x->ca_file) {
        curl.easy_setopt(h, CURLOPT_CAINFO, x->ca_file);
        curl.easy_setopt(h, CURLOPT_CAPATH, (char *)NULL);
    }
}

static int failure_describe(const struct http_client *c, CURLcode code, struct err_detail *e)
{
    const char *why = c->error[0] ? c->error : curl.easy_strerror(code);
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
    struct curl_slist *headers = header_add(NULL, "Authorization: Bearer ", x->token);
    headers = header_add(headers, "Accept: ", x->accept);
    headers = header_add(headers, "Expect:", "");
    if (x->json)
        headers = header_add(headers, "Content-Type: ", "application/json");
    *client = (struct http_client){.handle = client->handle, .exchange = x, .heard_ms = clock_steady_ms()};
    options_set(client, x, headers);
    CURLcode code = curl.easy_perform(client->handle);
    head_read(client);
    curl.slist_free_all(headers);
    return code == CURLE_OK ? 0 : failure_describe(client, code, e);
}
