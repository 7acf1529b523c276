/* Requests OAuth access tokens over HTTP. Any thread. */
#include "ctl/import_token.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/libcurl.h"
#include "ctl/source/wire.h"
#include "ctl/text_file.h"

#include <stdatomic.h>
#include <sys/stat.h>

enum { TIMEOUT_S = 30 };

int import_tokens_read(const char *path, struct oauth_credentials *credentials_r, struct err_detail *e)
{
    AUTO_SECRET text = {};
    struct err_detail why = {{0}};
    int rc = text_file_read(path, OAUTH_CREDENTIALS_MAX, &text, &why);
    if (rc == 0)
        rc = oauth_credentials_parse(buf_slice(&text), credentials_r, &why);
    return rc ? err_set(e, ERR_INVALID, "--oauth: %s", why.text) : 0;
}

/* Another program may renew the token in the file. */
static void given_get(const struct import_tokens *t, struct buf *token)
{
    struct stat st;
    AUTO(oauth_credentials) now = {};
    if (strcmp(t->path, "-") != 0 && stat(t->path, &st) == 0 && S_ISREG(st.st_mode))
        import_tokens_read(t->path, &now, NULL);
    buf_append_str(token, now.secret && now.grant == OAUTH_GIVEN_TOKEN ? now.secret : t->credentials.secret);
}

struct exchange {
    struct libcurl_request curl;
    struct buf request, response;
    bool has_met_private;
};

static size_t response_receive(char *data, size_t size, size_t n, void *arg)
{
    struct exchange *x = arg;
    if (size * n > OAUTH_RESPONSE_MAX - buf_len(&x->response))
        return 0;
    buf_append(&x->response, data, size * n);
    return size * n;
}

static curl_socket_t public_socket_open(void *arg, curlsocktype, struct curl_sockaddr *to)
{
    struct exchange *x = arg;
    if (!wire_is_private(&to->addr, to->addrlen))
        return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    x->has_met_private = true;
    return CURL_SOCKET_BAD;
}

static int exchange_run(const struct import_tokens *t, struct exchange *x, struct err_detail *e)
{
    struct libcurl_request *r = &x->curl;
    const char *uri = t->credentials.token_uri;
    libcurl_request_begin(r, "mailctl/" MERLION_VERSION);
    libcurl_list_add(&r->headers, "Content-Type: " OAUTH_REQUEST_TYPE);
    LIBCURL_SET(r, CURLOPT_URL, uri);
    LIBCURL_SET(r, CURLOPT_TIMEOUT, (long)TIMEOUT_S);
    LIBCURL_SET(r, CURLOPT_POSTFIELDSIZE, (long)buf_len(&x->request));
    LIBCURL_SET(r, CURLOPT_POSTFIELDS, buf_slice(&x->request).p);
    LIBCURL_SET(r, CURLOPT_WRITEFUNCTION, response_receive);
    LIBCURL_SET(r, CURLOPT_WRITEDATA, x);
    if (t->is_public_only) {
        LIBCURL_SET(r, CURLOPT_OPENSOCKETFUNCTION, public_socket_open);
        LIBCURL_SET(r, CURLOPT_OPENSOCKETDATA, x);
    } else if (slice_istarts(slice_str(uri), SLICE_LITERAL("https:"))) {
        LIBCURL_SET(r, CURLOPT_PROXY, (char *)NULL); /* that of the environment */
    }
    int rc = libcurl_options_check(r, e);
    CURLcode result = rc ? CURLE_OK : libcurl.easy_perform(r->easy);
    if (result == CURLE_OK)
        return rc;
    if (x->has_met_private)
        return err_set(e, WIRE_PRIVATE, "%s has a private address, which this import may not connect to", uri);
    return err_set(e, ERR_UNAVAILABLE, "cannot reach %s: %s", uri, libcurl_error_text(r, result));
}

static int token_request(const struct import_tokens *t, char *scope, const char *login, struct buf *token,
                         struct err_detail *e)
{
    struct exchange x = {0};
    struct oauth_credentials c = t->credentials;
    int64_t usable_ms;
    c.scope = scope;
    int rc = oauth_request_write(&c, login, clock_wall_ms(), &x.request) == 0
                 ? exchange_run(t, &x, e)
                 : err_set(e, ERR_DENIED, "the login name is not valid UTF-8");
    if (rc == 0)
        rc = oauth_response_parse(libcurl_info(&x.curl, CURLINFO_RESPONSE_CODE), buf_slice(&x.response), token,
                                  &usable_ms, e);
    libcurl_request_close(&x.curl);
    buf_wipe(&x.request);
    buf_wipe(&x.response);
    return rc;
}

/* Only with the administrator's scope does Gmail show what a user has hidden from IMAP. */
static int google_get(struct import_tokens *t, const char *login, struct buf *token, struct err_detail *e)
{
    char scope[] = GMAIL_ADMIN_SCOPE;
    struct err_detail why = {{0}};
    int rc = atomic_load(&t->lacks_admin_scope) ? ERR_DENIED : token_request(t, scope, login, token, &why);
    if (rc == ERR_DENIED && (rc = token_request(t, NULL, login, token, &why)) == 0)
        atomic_store(&t->lacks_admin_scope, true);
    const char *hint =
        " (check the address, this machine's clock, and the domain-wide delegation of " GMAIL_ADMIN_SCOPE ")";
    return rc ? err_set(e, rc, "%s%s", why.text, rc == ERR_DENIED ? hint : "") : 0;
}

int import_token_get(void *tokens, const char *login, struct buf *token, struct err_detail *e)
{
    struct import_tokens *t = tokens;
    if (t->credentials.grant == OAUTH_GIVEN_TOKEN) {
        given_get(t, token);
        return 0;
    }
    const char *failure = libcurl_load();
    if (failure)
        return err_set(e, ERR_IO, "--oauth needs libcurl (Debian: libcurl4): %s", failure);
    if (t->credentials.grant == OAUTH_SERVICE_ACCOUNT && !t->credentials.scope)
        return google_get(t, login, token, e);
    return token_request(t, t->credentials.scope, login, token, e);
}
