/* LDAP sessions: connecting, StartTLS and binds. */
#include "node/identity/directory/ldap/internal.h"

#include "base/clock.h"

#include <errno.h>
#include <openldap.h>
#include <stdlib.h>

enum {
    MESSAGE_MAX = 64 << 20, /* bytes: a group with half a million members */
    PASSWORD_MAX = 1024,    /* servers close the connection on a large bind request */
};

/* Keeps libldap from reading ldap.conf, .ldaprc and LDAP* variables. It runs before main because setenv is not thread-safe. */
__attribute__((constructor)) static void defaults_disable(void)
{
    setenv("LDAPNOINIT", "1", 1);
}

/* ---- libldap's I/O, on an ldap_stream ---- */

static int io_setup(Sockbuf_IO_Desc *io, void *stream)
{
    io->sbiod_pvt = stream;
    return 0;
}

/* Claiming that data is ready makes libldap call io_read instead of waiting by itself. */
static int io_control(Sockbuf_IO_Desc *, int option, void *)
{
    return option == LBER_SB_OPT_DATA_READY;
}

static ber_slen_t io_result(int status, size_t n)
{
    errno = status ? ECONNRESET : 0; /* libldap would retry after EAGAIN or EINTR */
    return status ? -1 : (ber_slen_t)n;
}

static ber_slen_t io_read(Sockbuf_IO_Desc *io, void *p, ber_len_t max)
{
    size_t n = 0;
    int status = ldap_stream_read(io->sbiod_pvt, p, max, &n);
    return io_result(status, n);
}

static ber_slen_t io_write(Sockbuf_IO_Desc *io, void *p, ber_len_t n)
{
    return io_result(ldap_stream_write(io->sbiod_pvt, slice_make(p, n)), n);
}

static int session_open(struct ldap_client *c)
{
    static Sockbuf_IO io = {.sbi_setup = io_setup, .sbi_ctrl = io_control, .sbi_read = io_read, .sbi_write = io_write};
    Sockbuf *sockbuf = NULL;
    if (ldap_init_fd(c->stream.fd, LDAP_PROTO_EXT, NULL, &c->session) != LDAP_SUCCESS ||
        ldap_set_option(c->session, LDAP_OPT_PROTOCOL_VERSION, &(int){LDAP_VERSION3}) != LDAP_OPT_SUCCESS ||
        ldap_set_option(c->session, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) != LDAP_OPT_SUCCESS ||
        ldap_get_option(c->session, LDAP_OPT_SOCKBUF, &sockbuf) != LDAP_OPT_SUCCESS ||
        ber_sockbuf_add_io(sockbuf, &io, LBER_SBIOD_LEVEL_PROVIDER, &c->stream) != 0)
        return ldap_stream_fail(&c->stream, ERR_UNAVAILABLE, "cannot initialize libldap");
    ber_sockbuf_ctrl(sockbuf, LBER_SB_OPT_SET_MAX_INCOMING, &(ber_len_t){MESSAGE_MAX});
    return 0;
}

/* ---- requests and replies ---- */

static void timeout_restart(struct ldap_client *c)
{
    int64_t until_ms = clock_steady_ms() + c->config->timeout_s * (int64_t)1000;
    c->stream.deadline_ms = c->deadline_ms && c->deadline_ms < until_ms ? c->deadline_ms : until_ms;
}

static int stream_status(const struct ldap_client *c, struct err_detail *e)
{
    return c->stream.status ? err_set(e, c->stream.status, "%s", c->stream.why.text) : 0;
}

int ldap_client_request_begin(struct ldap_client *c, struct err_detail *e)
{
    int fd = -1;
    /* Once libldap has dropped the connection, it would open one of its own, to localhost and without TLS. */
    if (ldap_get_option(c->session, LDAP_OPT_DESC, &fd) != LDAP_OPT_SUCCESS || fd != c->stream.fd)
        ldap_stream_fail(&c->stream, ERR_UNAVAILABLE, "the server ended the session");
    timeout_restart(c);
    return stream_status(c, e);
}

int ldap_client_request_failed(struct ldap_client *c, int code, struct err_detail *e)
{
    if (code == LDAP_FILTER_ERROR)
        return err_set(e, ERR_INVALID, "invalid search filter");
    ldap_stream_fail(&c->stream, ERR_UNAVAILABLE, ldap_err2string(code));
    return stream_status(c, e);
}

int ldap_client_receive(struct ldap_client *c, int id, LDAPMessage **message_r, struct err_detail *e)
{
    *message_r = NULL;
    timeout_restart(c);
    if (c->stream.status == 0 && ldap_result(c->session, id, LDAP_MSG_ONE, NULL, message_r) > 0)
        return 0;
    ldap_msgfree(*message_r);
    *message_r = NULL;
    ldap_stream_fail(&c->stream, ERR_UNAVAILABLE, "the server ended the session, or its reply is not valid LDAP");
    return stream_status(c, e);
}

int ldap_client_result(struct ldap_client *c, LDAPMessage *message, LDAPControl ***controls_r, struct err_detail *e)
{
    char *text = NULL;
    int code = LDAP_OTHER;
    int parsed = ldap_parse_result(c->session, message, &code, NULL, &text, NULL, controls_r, 0);
    if (parsed != LDAP_SUCCESS)
        code = parsed;
    for (char *p = text; p && *p; p++)
        if (*p < ' ' || *p > '~')
            *p = ' ';
    if (code != LDAP_SUCCESS)
        err_set(e, 0, "%s (%d)%s%.200s", ldap_err2string(code), code, text && *text ? ": " : "", text ? text : "");
    ldap_memfree(text);
    return code;
}

/* For requests with a single reply. Returns a transport error, or 0 with the LDAP result code in *code_r. */
static int reply_wait(struct ldap_client *c, int id, int type, int *code_r, struct err_detail *e)
{
    LDAPMessage *message;
    int rc = ldap_client_receive(c, id, &message, e);
    if (rc)
        return rc;
    if (ldap_msgtype(message) == type)
        *code_r = ldap_client_result(c, message, NULL, e);
    else
        ldap_stream_fail(&c->stream, ERR_UNAVAILABLE, "unexpected reply");
    ldap_msgfree(message);
    return stream_status(c, e);
}

/* ---- connecting ---- */

static int starttls_request(struct ldap_client *c, struct err_detail *e)
{
    struct err_detail why;
    int id, code = ldap_extended_operation(c->session, LDAP_EXOP_START_TLS, NULL, NULL, NULL, &id);
    int rc = code ? ldap_client_request_failed(c, code, &why) : reply_wait(c, id, LDAP_RES_EXTENDED, &code, &why);
    return rc || code ? err_set(e, rc ? rc : ERR_UNAVAILABLE, "StartTLS: %s", why.text) : 0;
}

static int tls_start(struct ldap_client *c, struct err_detail *e)
{
    if (c->server->transport == LDAP_TRANSPORT_PLAIN)
        return 0;
    int rc = c->server->transport == LDAP_TRANSPORT_STARTTLS ? starttls_request(c, e) : 0;
    if (rc)
        return rc;
    ldap_stream_start_tls(&c->stream, c->server->host, c->config);
    return stream_status(c, e);
}

int ldap_client_connect(const struct ldap_config *config, unsigned server, const struct ldap_cancel *cancel,
                        int64_t deadline_ms, struct ldap_client **client_r, struct ldap_connect_failure *failed_r,
                        struct err_detail *e)
{
    struct ldap_client *c = *client_r = mem_alloc(sizeof *c);
    *c = (struct ldap_client){.config = config,
                              .server = &config->servers[server],
                              .stream = {.fd = -1, .cancel = cancel},
                              .deadline_ms = deadline_ms};
    timeout_restart(c);
    if (ldap_stream_connect(&c->stream, c->server->host, c->server->port) == 0)
        session_open(c);
    int rc = stream_status(c, e);
    failed_r->step = rc == 0 ? LDAP_STEP_TLS : c->stream.is_resolved ? LDAP_STEP_CONNECT : LDAP_STEP_LOOKUP;
    if (rc == 0)
        rc = tls_start(c, e);
    failed_r->verify_result = c->stream.verify_result;
    failed_r->certificate_requested = c->stream.certificate_requested;
    if (rc)
        ldap_client_free(client_r);
    return rc;
}

int ldap_client_open(const struct ldap_config *config, unsigned server, const struct ldap_cancel *cancel,
                     struct ldap_client **client_r, struct err_detail *e)
{
    struct ldap_connect_failure failure;
    int rc = ldap_client_connect(config, server, cancel, 0, client_r, &failure, e);
    if (rc == 0 && (rc = ldap_client_bind_service(*client_r, e)))
        ldap_client_free(client_r);
    return rc == 0 || rc == ERR_CANCELED ? rc : ERR_UNAVAILABLE;
}

void ldap_client_free(struct ldap_client **client)
{
    struct ldap_client *c = PTR_TAKE(*client);
    if (!c)
        return;
    c->stream.deadline_ms = 0; /* the unbind request is sent only if that needs no wait */
    if (c->session)
        ldap_unbind_ext(c->session, NULL, NULL);
    ldap_stream_close(&c->stream);
    mem_free(c);
}

bool ldap_client_certificate_requested(const struct ldap_client *client)
{
    return client->stream.certificate_requested;
}

void ldap_client_set_deadline(struct ldap_client *client, int64_t deadline_ms)
{
    client->deadline_ms = deadline_ms;
}

/* ---- binds ---- */

/* 389 Directory Server, and so FreeIPA, names the state of an account only in the diagnostic message. */
static bool concerns_account(const char *reply)
{
    return strstr(reply, "Account ") || strstr(reply, "permanently locked") || strstr(reply, "failed logins");
}

static int bind_status(int code, const char *reply)
{
    switch (code) {
    case LDAP_SUCCESS:
        return 0;
    case LDAP_INVALID_CREDENTIALS:
    case LDAP_INAPPROPRIATE_AUTH:   /* the entry has no password */
    case LDAP_CONSTRAINT_VIOLATION: /* 389 Directory Server: locked out */
        return ERR_DENIED;
    case LDAP_UNWILLING_TO_PERFORM:
        return concerns_account(reply) ? ERR_BUSY : ERR_PROTOCOL;
    default:
        return ERR_PROTOCOL;
    }
}

static int bind_send(struct ldap_client *c, const char *dn, const char *mechanism, struct slice password,
                     struct err_detail *e)
{
    struct berval credentials = {.bv_len = password.n, .bv_val = (char *)password.p};
    struct err_detail why = {{0}};
    int id, rc = ldap_client_request_begin(c, e);
    c->bind_result = 0;
    if (rc)
        return rc;
    int code = ldap_sasl_bind(c->session, dn, mechanism, &credentials, NULL, NULL, &id);
    rc = code ? ldap_client_request_failed(c, code, &why) : reply_wait(c, id, LDAP_RES_BIND, &code, &why);
    c->bind_result = rc ? 0 : code;
    rc = rc ? rc : bind_status(code, why.text);
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

bool ldap_password_is_usable(struct slice password)
{
    return password.n > 0 && password.n <= PASSWORD_MAX && slice_find(password, 0) == password.n;
}

int ldap_client_bind(struct ldap_client *client, const char *dn, struct slice password, struct err_detail *e)
{
    client->bind_result = 0;
    if (!*dn)
        return err_set(e, ERR_DENIED, "the entry has no name");
    if (!ldap_password_is_usable(password))
        return err_set(e, ERR_DENIED, "the password is empty, too long or contains a NUL");
    return bind_send(client, dn, LDAP_SASL_SIMPLE, password, e);
}

int ldap_client_bind_service(struct ldap_client *client, struct err_detail *e)
{
    const struct ldap_config *config = client->config;
    struct err_detail why;
    int rc = config->bind_dn
                 ? ldap_client_bind(client, config->bind_dn, buf_slice(&config->unsealed_password), &why)
                 : bind_send(client, "", config->client_cert ? "EXTERNAL" : LDAP_SASL_SIMPLE, SLICE_LITERAL(""), &why);
    if (!config->bind_dn && config->client_cert && client->bind_result == LDAP_AUTH_METHOD_NOT_SUPPORTED)
        rc = bind_send(client, "", LDAP_SASL_SIMPLE, SLICE_LITERAL(""), &why); /* a proxy may have ended TLS */
    const char *kind = config->bind_dn || config->client_cert ? "service" : "anonymous";
    return rc ? err_set(e, rc, "%s bind: %s", kind, why.text) : 0;
}

int ldap_client_bind_result(const struct ldap_client *client)
{
    return client->bind_result;
}
