#include "ctl/source/wire.h"

#include "base/inside.h"
#include "base/trim.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { SILENCE_S = 300, READ_MAX = 256 * 1024, LINE_MAX_OCTETS = 1 << 20, LITERALS_MAX = 100, CUT_KEPT = 16 * 1024 };

bool wire_is_loopback(const struct sockaddr *a)
{
    if (a->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)(const void *)a)->sin_addr.s_addr) >> 24 == 127;
    return a->sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr);
}

bool wire_is_private(const struct sockaddr *address, socklen_t size)
{
    char text[NI_MAXHOST];
    return getnameinfo(address, size, text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0 || inside_private(text) ||
           inside_machine(text);
}

int wire_open(struct wire *w, const char *host, const char *port, bool is_public_only, struct err_detail *e)
{
    const struct addrinfo want = {.ai_socktype = SOCK_STREAM};
    const struct timeval silence = {.tv_sec = SILENCE_S};
    struct addrinfo *found;
    *w = (struct wire){.fd = -1};
    int rc = getaddrinfo(host, port, &want, &found), error = 0;
    if (rc)
        return err_set(e, ERR_UNAVAILABLE, "%s: %s", host, gai_strerror(rc));
    bool has_tried = false;
    for (struct addrinfo *a = found; a && w->fd < 0; a = a->ai_next) {
        if (is_public_only && wire_is_private(a->ai_addr, a->ai_addrlen))
            continue;
        has_tried = true;
        w->fd = socket(a->ai_family, a->ai_socktype | SOCK_CLOEXEC, a->ai_protocol);
        w->loopback = wire_is_loopback(a->ai_addr);
        if (w->fd >= 0 && connect(w->fd, a->ai_addr, a->ai_addrlen) != 0) {
            error = errno;
            close(w->fd);
            w->fd = -1;
        }
    }
    freeaddrinfo(found);
    if (!has_tried)
        return err_set(e, WIRE_PRIVATE, "%s has a private address, which this import may not connect to", host);
    if (w->fd < 0)
        return err_set(e, ERR_UNAVAILABLE, "%s:%s: %s", host, port, strerror(error));
    setsockopt(w->fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
    setsockopt(w->fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence);
    return 0;
}

static bool is_address(const char *host)
{
    uint8_t a[16];
    return inet_pton(AF_INET, host, a) == 1 || inet_pton(AF_INET6, host, a) == 1;
}

static const char *tls_trouble(SSL *ssl)
{
    long verify = SSL_get_verify_result(ssl);
    unsigned long code = ERR_peek_last_error();
    if (verify != X509_V_OK)
        return X509_verify_cert_error_string(verify);
    return code ? ERR_reason_error_string(code) : "the server closed the connection";
}

int wire_tls(struct wire *w, const char *host, bool insecure, struct err_detail *e)
{
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
    SSL *ssl = tls ? SSL_new(tls) : NULL;
    w->tls = tls;
    w->ssl = ssl;
    if (!ssl)
        return err_set(e, ERR_IO, "cannot initialize TLS");
    SSL_CTX_set_default_verify_paths(tls);
    if (insecure) { /* servers that are left are often old */
        SSL_set_min_proto_version(ssl, TLS1_VERSION);
        SSL_set_cipher_list(ssl, "DEFAULT:@SECLEVEL=0");
    }
    SSL_set_verify(ssl, insecure ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    if (is_address(host)) {
        X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host);
    } else {
        SSL_set_tlsext_host_name(ssl, host);
        SSL_set1_host(ssl, host);
    }
    buf_close(&w->in); /* what came before TLS may be anybody's */
    SSL_set_fd(ssl, w->fd);
    if (SSL_connect(ssl) == 1)
        return 0;
    return err_set(e, ERR_UNAVAILABLE, "%s: TLS handshake failed: %s%s", host, tls_trouble(ssl),
                   SSL_get_verify_result(ssl) == X509_V_OK ? "" : " (--insecure skips certificate verification)");
}

void wire_close(struct wire *w)
{
    SSL_free(w->ssl);
    SSL_CTX_free(w->tls);
    if (w->fd >= 0)
        close(w->fd);
    buf_wipe(&w->in);
    *w = (struct wire){.fd = -1};
}

static int broken(struct err_detail *e)
{
    return err_set(e, ERR_UNAVAILABLE,
                   "the old server closed the connection or timed out: run the import again to resume");
}

int wire_send(struct wire *w, struct slice octets, struct err_detail *e)
{
    while (octets.n) {
        ssize_t n = w->ssl ? SSL_write(w->ssl, octets.p, octets.n > READ_MAX ? READ_MAX : (int)octets.n)
                           : send(w->fd, octets.p, octets.n, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR && !w->ssl)
            continue;
        if (n <= 0)
            return broken(e);
        octets = slice_from(octets, (size_t)n);
    }
    return 0;
}

static int receive(struct wire *w, struct err_detail *e)
{
    uint8_t *to = buf_reserve(&w->in, READ_MAX);
    ssize_t n;
    do
        n = w->ssl ? SSL_read(w->ssl, to, READ_MAX) : recv(w->fd, to, READ_MAX, 0);
    while (n < 0 && errno == EINTR && !w->ssl);
    if (n <= 0)
        return broken(e);
    buf_commit(&w->in, (size_t)n);
    return 0;
}

/* Up to the next LF; its CRLF counts. */
static int line_find(struct wire *w, size_t *n_r, struct err_detail *e)
{
    for (size_t seen = 0;;) {
        struct slice in = slice_from(buf_slice(&w->in), seen);
        size_t n = slice_find(in, '\n');
        if (n < in.n) {
            *n_r = seen + n + 1;
            return 0;
        }
        seen += in.n;
        if (seen > LINE_MAX_OCTETS)
            return err_set(e, ERR_PROTOCOL, "the old server sent a line that is too long");
        int rc = receive(w, e);
        if (rc)
            return rc;
    }
}

/* The length of a literal that begins behind this line, as {12} says at its end. False: none does. */
static bool literal_begins(struct slice line, uint64_t *n_r, size_t *at_r)
{
    line = trim_end(line, "\r\n");
    if (line.n < 3 || line.p[line.n - 1] != '}')
        return false;
    const size_t at = *at_r = trim_end(slice_first(line, line.n - 1), ASCII_DIGITS).n;
    return at > 0 && line.p[at - 1] == '{' &&
           slice_u64(slice_make(line.p + at, line.n - 1 - at), UINT64_MAX / 2, n_r) == 0;
}

/* to: NULL drops them. */
static int literal_take(struct wire *w, uint64_t n, struct buf *to, struct err_detail *e)
{
    int rc = 0;
    while (n && rc == 0) {
        struct slice part = slice_first(buf_slice(&w->in), n < SIZE_MAX ? (size_t)n : SIZE_MAX);
        if (to)
            buf_append_slice(to, part);
        n -= part.n;
        buf_consume(&w->in, part.n);
        if (n)
            rc = receive(w, e);
    }
    return rc;
}

int wire_reply(struct wire *w, uint64_t max, struct buf *reply, bool *cut_r, struct err_detail *e)
{
    buf_clear(reply);
    *cut_r = false;
    for (unsigned literals = 0;; literals++) {
        size_t n = 0, at = 0;
        uint64_t literal = 0;
        int rc = line_find(w, &n, e);
        if (rc)
            return rc;
        struct slice line = slice_first(buf_slice(&w->in), n);
        bool more = literal_begins(line, &literal, &at);
        bool cut =
            more && (literal > max || buf_len(reply) + literal > max + LINE_MAX_OCTETS || literals >= LITERALS_MAX);
        uint64_t kept = !cut ? literal : *cut_r || literal < CUT_KEPT ? 0 : CUT_KEPT;
        buf_append_slice(reply, cut ? slice_first(line, at) : line);
        if (cut)
            buf_printf(reply, "%u}\r\n", (unsigned)kept);
        buf_consume(&w->in, n);
        *cut_r |= cut;
        if (!more)
            break;
        buf_reserve(reply, (size_t)kept + CUT_KEPT); /* at once: growing would hold a large message twice */
        if ((rc = literal_take(w, kept, reply, e)) != 0 || (rc = literal_take(w, literal - kept, NULL, e)) != 0)
            return rc;
    }
    buf_truncate(reply, trim_end(buf_slice(reply), "\r\n").n);
    return 0;
}
