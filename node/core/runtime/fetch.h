/* Outbound HTTP and HTTPS requests, made by libcurl on a libuv loop. A client and its requests belong to that loop's
 * thread, and nothing here blocks it, except that fetch_trust reads files.
 *
 * Every request has its own HTTP/1.1 connection. Redirects are not followed (RFC 8461 3.3), and no proxy, netrc file or
 * cookie is used. HTTPS requires TLS 1.2 or later, and a certificate for the URL's host. */
#ifndef NODE_RUNTIME_FETCH_H
#define NODE_RUNTIME_FETCH_H

#include "base/err.h"
#include "base/slice.h"

#include <openssl/ssl.h>
#include <uv.h>

enum {
    FETCH_MS = 10000,             /* the default deadline */
    FETCH_HEADERS_MAX = 16 * 1024 /* bytes of a response's status lines, headers and trailers */
};

struct dns;
struct fetch_client;
struct fetch_transfer;

struct fetch_response {
    int status;
    struct slice body; /* empty if the request has `write` */
    void *handle;      /* private */
};

/* A request. Start from all zero. fetch_begin copies the strings and the body; the struct itself, `trust` and `dns` must
 * stay until `done` or fetch_cancel. */
struct fetch {
    const char *url;             /* http or https */
    const char *type;            /* the Content-Type of a POST; NULL: the request is a GET */
    struct slice post;           /* the body of a POST */
    const char *headers;         /* more header lines, each ending in CRLF; may be NULL. Escape outside text first */
    const char *user, *password; /* Basic authentication (RFC 7617); user NULL: none */
    bool url_credentials;        /* the URL may have USER:PASSWORD@ for that; otherwise such a URL is an error */
    SSL_CTX *trust;              /* its CA certificates verify the server; required for https */

    /* Where to connect: the first of these that is set. With none, the system's resolver (getaddrinfo, so also /etc/hosts)
     * finds the URL's host (io/resolver.h). A host that is an IP address is not looked up. */
    const char *address; /* an IP address without brackets; the port is the URL's */
    struct dns *dns;     /* a resolver on the same loop (io/dns.h); "localhost" is loopback without a query */
    bool public_only;    /* never connect to a private address, or to one of this machine (inside.h) */

    unsigned ms;        /* the deadline of the whole request, with the lookup; 0: FETCH_MS */
    size_t body_max;    /* bytes; a longer response body is an error */
    bool any_status;    /* otherwise every status but 200 is an error */
    bool only_connects; /* sends no request, and the response is empty */

    /* Optional streaming. Neither callback may call a function of this header.
     * read supplies the body of a POST, read_n bytes in all, in place of `post`. It returns how many bytes it has stored, at
     * most n; after 0 it is not called again before fetch_resume.
     * write receives the response body in pieces. */
    size_t (*read)(struct fetch *f, uint8_t *out, size_t n);
    uint64_t read_n;
    void (*write)(struct fetch *f, struct slice piece);

    /* Called once, from the loop, never inside fetch_begin; it may reuse or free the request, and free the client. On failure r is
     * NULL, and why is a text for operators. Both are valid during the call. */
    void (*done)(struct fetch *f, const struct fetch_response *r, const char *why);
    /* Set before `done`: 0; ERR_INVALID: a bad URL; ERR_DENIED: refused by public_only; ERR_TIMEOUT; ERR_TOOBIG: body_max;
     * ERR_PROTOCOL: a malformed response; ERR_UNAVAILABLE: any other failure (lookup, connection, TLS, status). */
    int error;
    bool certificate_rejected;       /* likewise: the failure is that the server's certificate could not be verified */
    bool is_unreachable;             /* likewise: it is that no TCP connection was established */
    struct fetch_transfer *transfer; /* private; NULL: not in progress */
};

struct fetch_client *fetch_client_new(uv_loop_t *loop);
/* Cancels the requests in progress. The memory is freed when the loop has closed the handles. *client may be NULL. */
void fetch_client_free(struct fetch_client **client);

/* Loads the CA certificates of ca_file (NULL: the system's) for fetch.trust. Parsing them is slow, so keep the result.
 * ERR_NOMEM, or ERR_INVALID if they cannot be read. The caller frees *ctx with SSL_CTX_free, also after an error. */
int fetch_trust(SSL_CTX **ctx, const char *ca_file);
/* The same for PEM text in memory. ERR_INVALID if it has no certificate, or a corrupt one. */
int fetch_trust_pem(SSL_CTX **ctx, struct slice pem);

/* Is it an http or https URL? It may have credentials. */
bool fetch_url_is_valid(struct slice url);

void fetch_begin(struct fetch *f, struct fetch_client *client);
/* `read` has data again. Does nothing if the request is not waiting for it. */
void fetch_resume(struct fetch *f);
/* Returns at once, and `done` is not called. Does nothing if the request is not in progress. */
void fetch_cancel(struct fetch *f);

/* The value of the first header of that name, in any case; empty if there is none. Valid as long as r. */
struct slice fetch_header(const struct fetch_response *r, const char *name);

#endif
