#include "node/identity/directory/ldap/stream.h"

#include "base/clock.h"
#include "io/resolver.h"
#include "node/identity/directory/ldap/client_cert.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

static const char closed[] = "the server closed the connection";

int ldap_stream_fail(struct ldap_stream *s, int code, const char *why)
{
    if (s->status == 0)
        s->status = err_set(&s->why, code, "%s", why);
    return s->status;
}

static int may_continue(struct ldap_stream *s)
{
    if (s->cancel && atomic_load(&s->cancel->requested))
        return ldap_stream_fail(s, ERR_CANCELED, "canceled");
    return clock_steady_ms() >= s->deadline_ms ? ldap_stream_fail(s, ERR_TIMEOUT, "timed out") : s->status;
}

static int wait_for(struct ldap_stream *s, int fd, short events)
{
    struct pollfd ready = {.fd = fd, .events = events};
    while (may_continue(s) == 0) {
        int n = poll(&ready, 1, LDAP_CANCEL_POLL_MS);
        if (n > 0)
            break;
        if (n < 0 && errno != EINTR)
            ldap_stream_fail(s, ERR_UNAVAILABLE, strerror(errno));
    }
    return s->status;
}

/* ---- connecting ---- */

static bool is_abandoned(void *arg)
{
    return may_continue(arg) != 0;
}

static int lookup_wait(struct ldap_stream *s, const char *host, struct resolver_answer *found_r)
{
    resolver_wait(host, (struct resolver_wait_options){.abandoned = is_abandoned, .arg = s}, found_r);
    if (s->status)
        return err_set(&s->why, s->status, "name lookup: %s", err_text(s->status));
    if (found_r->n == 0)
        s->status = err_set(&s->why, ERR_UNAVAILABLE, "name lookup: %s", found_r->error);
    return s->status;
}

static int address_connect(struct ldap_stream *s, union resolver_address address)
{
    int error = 0;
    socklen_t size = sizeof error;
    s->fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (s->fd < 0)
        return ldap_stream_fail(s, ERR_UNAVAILABLE, strerror(errno));
    setsockopt(s->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (connect(s->fd, &address.any, sizeof address) != 0 && errno != EINPROGRESS)
        error = errno;
    else if (wait_for(s, s->fd, POLLOUT) == 0)
        getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error)
        ldap_stream_fail(s, ERR_UNAVAILABLE, strerror(error));
    if (s->status)
        ldap_stream_close(s);
    return s->status;
}

/* Each address but the last gets half of the remaining time: an Active Directory domain's name lists all its controllers. */
static void addresses_connect(struct ldap_stream *s, const struct resolver_answer *found, uint16_t port)
{
    const int64_t deadline_ms = s->deadline_ms;
    for (unsigned i = 0; i < found->n && s->fd < 0 && s->status != ERR_CANCELED; i++) {
        s->status = 0;
        s->deadline_ms = i + 1 < found->n ? (clock_steady_ms() + deadline_ms) / 2 : deadline_ms;
        address_connect(s, resolver_address_with_port(found->addresses[i], port));
    }
    s->deadline_ms = deadline_ms;
}

int ldap_stream_connect(struct ldap_stream *s, const char *host, uint16_t port)
{
    struct resolver_answer found;
    s->is_resolved = lookup_wait(s, host, &found) == 0;
    if (s->is_resolved)
        addresses_connect(s, &found, port);
    return s->status;
}

/* ---- TLS ---- */

/* store may be NULL. */
static unsigned certificates_read(const char *pem, X509_STORE *store)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    unsigned n = 0, blocks = 0;
    X509 *certificate;
    while (in && (certificate = PEM_read_bio_X509(in, NULL, NULL, ""))) {
        if (!store || X509_STORE_add_cert(store, certificate))
            n++;
        X509_free(certificate);
    }
    BIO_free(in);
    ERR_clear_error();
    for (const char *p = pem; (p = strstr(p, "-----BEGIN")); p++)
        blocks++;
    return n == blocks ? n : 0;
}

unsigned ldap_ca_count(const char *pem)
{
    return certificates_read(pem, NULL);
}

/* Reading the system's trust store takes tens of milliseconds, so it is read once. */
static X509_STORE *system_store;

static void system_store_load(void)
{
    system_store = X509_STORE_new();
    ENSURE(system_store);
    X509_STORE_set_default_paths(system_store);
}

static SSL *tls_new(const char *host, const char *ca)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    ENSURE(context);
    if (ca) {
        certificates_read(ca, SSL_CTX_get_cert_store(context));
    } else {
        pthread_once(&once, system_store_load);
        SSL_CTX_set1_cert_store(context, system_store);
    }
    SSL *tls = SSL_new(context);
    SSL_CTX_free(context);
    ENSURE(tls);
    SSL_set_min_proto_version(tls, TLS1_2_VERSION);
    SSL_set_verify(tls, SSL_VERIFY_PEER, NULL);
    X509_VERIFY_PARAM *verify = SSL_get0_param(tls);
    if (ca) /* it may be an intermediate CA, or the server's own certificate */
        X509_VERIFY_PARAM_set_flags(verify, X509_V_FLAG_PARTIAL_CHAIN);
    if (!X509_VERIFY_PARAM_set1_ip_asc(verify, host)) {
        ENSURE(X509_VERIFY_PARAM_set1_host(verify, host, 0));
        SSL_set_tlsext_host_name(tls, host);
    }
    return tls;
}

/* After an SSL call that did not succeed: waits until it can be repeated, or fails. */
static int tls_wait(struct ldap_stream *s, int result)
{
    int error = SSL_get_error(s->tls, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return wait_for(s, s->fd, error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT);
    s->verify_result = SSL_get_verify_result(s->tls);
    unsigned long queued = ERR_peek_error();
    const char *reason = ERR_reason_error_string(queued);
    ERR_clear_error();
    if (s->verify_result != X509_V_OK)
        s->status = err_set(&s->why, ERR_UNAVAILABLE, "certificate verification failed: %s",
                            X509_verify_cert_error_string(s->verify_result));
    else if (error == SSL_ERROR_SSL && reason && ERR_GET_REASON(queued) != SSL_R_UNEXPECTED_EOF_WHILE_READING)
        s->status = err_set(&s->why, ERR_UNAVAILABLE, "TLS: %s", reason);
    return ldap_stream_fail(s, ERR_UNAVAILABLE, closed);
}

static int certificate_request_note(SSL *, void *stream)
{
    ((struct ldap_stream *)stream)->certificate_requested = true;
    return 1;
}

int ldap_stream_start_tls(struct ldap_stream *s, const char *host, const struct ldap_config *config)
{
    int result;
    s->tls = tls_new(host, config->ca);
    SSL_set_cert_cb(s->tls, certificate_request_note, s);
    if (config->client_cert && ldap_client_cert_use(config, s->tls, &s->why) != 0)
        s->status = ERR_UNAVAILABLE;
    ENSURE(SSL_set_fd(s->tls, s->fd));
    ERR_clear_error();
    while (s->status == 0 && (result = SSL_connect(s->tls)) != 1)
        tls_wait(s, result);
    return s->status;
}

/* ---- reading and writing ---- */

/* The same as tls_wait, for recv and send. */
static int socket_wait(struct ldap_stream *s, ssize_t result, short events)
{
    if (result < 0 && (errno == EAGAIN || errno == EINTR))
        return wait_for(s, s->fd, events);
    return ldap_stream_fail(s, ERR_UNAVAILABLE, result == 0 ? closed : strerror(errno));
}

int ldap_stream_read(struct ldap_stream *s, void *p, size_t max, size_t *n_r)
{
    while (may_continue(s) == 0) {
        if (s->tls) {
            if (SSL_read_ex(s->tls, p, max, n_r))
                return 0;
            tls_wait(s, 0);
            continue;
        }
        ssize_t n = recv(s->fd, p, max, 0);
        if (n > 0) {
            *n_r = (size_t)n;
            return 0;
        }
        socket_wait(s, n, POLLIN);
    }
    return s->status;
}

int ldap_stream_write(struct ldap_stream *s, struct slice bytes)
{
    while (bytes.n && s->status == 0) {
        size_t written = 0;
        if (!s->tls) {
            ssize_t n = send(s->fd, bytes.p, bytes.n, MSG_NOSIGNAL);
            if (n > 0)
                written = (size_t)n;
            else
                socket_wait(s, n, POLLOUT);
        } else if (!SSL_write_ex(s->tls, bytes.p, bytes.n, &written)) {
            tls_wait(s, 0);
        }
        bytes = slice_from(bytes, written);
    }
    return s->status;
}

void ldap_stream_close(struct ldap_stream *s)
{
    if (s->tls && s->status == 0)
        SSL_shutdown(s->tls);
    SSL_free(PTR_TAKE(s->tls));
    ERR_clear_error();
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
}
