#include "node/operations/monitor/probe_check.h"

#include "base/clock.h"
#include "base/inside.h"
#include "base/libcurl.h"
#include "base/probe_account.h"
#include "io/resolver.h"
#include "node/frontend/listener/probe_sockets.h"
#include "node/core/runtime/tls_groups.h"
#include "node/frontend/tls/tls_mark.h"
#include "node/transport/domain/topology.h"
#include "protocol/cluster_tag.h"

#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SET(c, option, value) LIBCURL_SET(&(c)->curl, option, value)

enum { ABORT_POLL_MS = 1 };
/* The target's addresses are tried in groups, with a session each. GROUP_REST is used only if the others are empty. */
enum address_group { GROUP_IPV4, GROUP_IPV6, GROUP_REST, GROUPS };

struct probe_check {
    struct probe_client *client;
    const struct probe_target *target;
    enum probe_protocol protocol;
    bool submitted, has_thread;
    int64_t began_ms;
    pthread_t thread;
    _Atomic bool aborted, ended;

    /* The thread's own, until it has ended. */
    struct libcurl_request curl;
    char download[PROBE_MESSAGE_BYTES_MAX]; /* its beginning, as a string */
    char refusal[PROBE_REASON_MAX];         /* the server's first negative reply */
    int certificate_error;
    bool is_greeted, is_declined; /* the connection; declined: it has been closed because of its greeting */
    struct probe_outcome outcome;
    int status;
    struct err_detail why;
};

static int64_t remaining_ms(const struct probe_check *c)
{
    return c->began_ms + c->client->timeout_ms - clock_steady_ms();
}

static void text_append(char *text, size_t size, struct slice more)
{
    size_t n = strlen(text);
    more = slice_first(more, size - 1 - n);
    memcpy(text + n, more.p, more.n);
    text[n + more.n] = 0;
}

/* ---- libcurl's callbacks ---- */

static curl_socket_t socket_open(void *arg, curlsocktype, struct curl_sockaddr *to)
{
    struct probe_check *c = arg;
    c->is_greeted = false;
    return atomic_load(&c->aborted) ? CURL_SOCKET_BAD : probe_socket_open(c, to->family);
}

static int socket_close(void *, curl_socket_t fd)
{
    probe_socket_close(fd);
    return 0;
}

static int certificate_verify(X509_STORE_CTX *chain, void *arg)
{
    struct probe_check *c = arg;
    X509 *own = X509_STORE_CTX_get0_cert(chain);
    X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(chain);
    const char *name = c->client->plan.name;
    if (c->protocol == PROBE_SMTP) /* opportunistic TLS, as other servers use it (RFC 7435) */
        return 1;
    if (c->client->accepts_self_signed && X509_self_signed(own, 1) == 1 &&
        X509_cmp_current_time(X509_get0_notAfter(own)) > 0)
        return 1;
    if ((X509_VERIFY_PARAM_set1_ip_asc(rules, name) == 1 || X509_VERIFY_PARAM_set1_host(rules, name, 0) == 1) &&
        X509_verify_cert(chain) == 1)
        return 1;
    c->certificate_error = X509_STORE_CTX_get_error(chain);
    return 0;
}

static CURLcode tls_prepare(CURL *, void *ctx, void *arg)
{
    struct probe_check *c = arg;
    tls_groups_set(ctx);
    SSL_CTX_set_cert_verify_callback(ctx, certificate_verify, c);
    bool ready = SSL_CTX_set1_verify_cert_store(ctx, SSL_CTX_get_cert_store(c->client->trust)) == 1 &&
                 tls_mark_send(ctx, c->client->mark.text);
    return ready ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

/* In SMTP, POP3 or IMAP. */
static bool is_refusal(struct slice line)
{
    struct slice first = slice_word(&line), second = slice_word(&line);
    return (first.n > 0 && strchr("45-", first.p[0])) || slice_eq(second, SLICE_LITERAL("NO")) ||
           slice_eq(second, SLICE_LITERAL("BAD")) ||
           (slice_eq(second, SLICE_LITERAL("BYE")) && slice_find(line, '[') < line.n);
}

static enum probe_peer peer_of(const struct probe_plan *plan, struct slice line)
{
    uint64_t cluster = cluster_tag_read(line);
    if (cluster == 0)
        return PROBE_PEER_UNTAGGED;
    for (unsigned i = 0; i < PAIR_PEERS_MAX; i++)
        if (plan->paired[i] == cluster)
            return PROBE_PEER_PAIRED;
    return cluster == plan->cluster ? PROBE_PEER_OWN : PROBE_PEER_FOREIGN;
}

static bool is_own_cluster(const struct probe_check *c)
{
    return c->outcome.peer == PROBE_PEER_OWN ||
           (c->outcome.peer == PROBE_PEER_UNTAGGED && !c->client->history.needs_tag[c->protocol]);
}

/* Any other server gets no command at all. */
static size_t reply_received(const char *data, size_t size, size_t n, void *arg)
{
    struct probe_check *c = arg;
    struct slice line = slice_make(data, size * n);
    if (!c->refusal[0] && is_refusal(line))
        text_append(c->refusal, sizeof c->refusal, slice_first(line, slice_find(line, '\r')));
    if (!c->is_greeted) {
        c->is_greeted = true;
        c->outcome.peer = peer_of(&c->client->plan, line);
        c->is_declined = !is_own_cluster(c);
    }
    if (c->is_declined)
        probe_sockets_shutdown(c);
    return c->is_declined ? 0 : line.n;
}

static size_t field_received(const char *data, size_t size, size_t n, void *arg)
{
    struct probe_check *c = arg;
    struct slice line = slice_make(data, size * n);
    if (slice_istarts(line, SLICE_LITERAL(CLUSTER_TAG_REQUEST_FIELD ":")))
        c->outcome.peer = peer_of(&c->client->plan, line);
    return line.n;
}

static size_t data_received(const char *data, size_t size, size_t n, void *arg)
{
    struct probe_check *c = arg;
    text_append(c->download, sizeof c->download, slice_make(data, size * n));
    return size * n;
}

/* ---- the connection ---- */

static bool is_aborted(void *arg)
{
    return atomic_load(&((struct probe_check *)arg)->aborted);
}

/* A family to which this machine has no route cannot be measured here. Connecting a UDP socket sends nothing. */
static enum address_group group_of(const struct probe_check *c, union resolver_address address)
{
    address = resolver_address_with_port(address, c->target->port);
    const int fd = c->client->needs_each_family ? socket(address.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    const bool has_route = fd >= 0 && connect(fd, &address.any, sizeof address) == 0;
    if (fd >= 0)
        close(fd);
    return !has_route ? GROUP_REST : address.any.sa_family == AF_INET6 ? GROUP_IPV6 : GROUP_IPV4;
}

static void host_resolve(struct probe_check *c, struct slice name, struct resolver_answer groups[GROUPS])
{
    struct resolver_answer found;
    char address[INET6_ADDRSTRLEN], *host = mem_strndup(name);
    resolver_wait(host, (struct resolver_wait_options){.abandoned = is_aborted, .arg = c}, &found);
    for (unsigned i = 0; i < found.n; i++) {
        struct resolver_answer *group = &groups[group_of(c, found.addresses[i])];
        resolver_address_text(&found.addresses[i], address);
        const bool is_here = domain_address_is_loopback(address) || inside_machine(address);
        c->outcome.path = is_here || c->outcome.path == PROBE_PATH_LOCAL ? PROBE_PATH_LOCAL : PROBE_PATH_REMOTE;
        if (group->n < RESOLVER_ADDRESSES_MAX)
            group->addresses[group->n++] = found.addresses[i];
    }
    if (found.n == 0)
        err_set(&c->why, 0, "cannot resolve %s: %s", host, found.error);
    mem_free(host);
}

/* libcurl connects to a placeholder that has these addresses. The URL's host is only for SNI and the Host header. */
static void addresses_set(struct probe_check *c, const struct resolver_answer *group, struct curl_slist **connect_to_r,
                          struct curl_slist **resolve_r)
{
    AUTO_BUF list = {};
    char address[INET6_ADDRSTRLEN];
    for (unsigned i = 0; i < group->n; i++) {
        resolver_address_text(&group->addresses[(c->client->first_address + i) % group->n], address);
        buf_printf(&list, strchr(address, ':') ? "%s[%s]" : "%s%s", i ? "," : "", address);
    }
    libcurl_list_add(connect_to_r, "::server.invalid:");
    libcurl_list_add(resolve_r, "server.invalid:%u:%.*s", c->target->port, (int)buf_len(&list),
                     (const char *)buf_slice(&list).p);
    SET(c, CURLOPT_CONNECT_TO, *connect_to_r);
    SET(c, CURLOPT_RESOLVE, *resolve_r);
}

static void login_set(struct probe_check *c)
{
    SET(c, CURLOPT_USERNAME, PROBE_ADDRESS);
    SET(c, CURLOPT_PASSWORD, c->client->password.text);
}

static void options_set(struct probe_check *c)
{
    bool is_http = c->protocol == PROBE_HTTPS || c->protocol == PROBE_DAV;
    SET(c, CURLOPT_PROTOCOLS_STR, "smtp,smtps,imap,imaps,pop3,pop3s,https");
    SET(c, CURLOPT_CONNECTTIMEOUT_MS, (long)c->client->connect_timeout_ms);
    SET(c, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    SET(c, CURLOPT_OPENSOCKETDATA, c);
    SET(c, CURLOPT_CLOSESOCKETFUNCTION, socket_close);
    SET(c, CURLOPT_USE_SSL, (long)(c->protocol == PROBE_SMTP ? CURLUSESSL_TRY : CURLUSESSL_ALL));
    SET(c, CURLOPT_CAINFO, (const char *)NULL);
    SET(c, CURLOPT_CAPATH, (const char *)NULL);
    SET(c, CURLOPT_SSL_VERIFYHOST, 0L); /* certificate_verify checks the name */
    SET(c, CURLOPT_SSL_CTX_FUNCTION, tls_prepare);
    SET(c, CURLOPT_SSL_CTX_DATA, c);
    SET(c, CURLOPT_WRITEFUNCTION, data_received);
    SET(c, CURLOPT_WRITEDATA, c);
    SET(c, CURLOPT_HEADERFUNCTION, is_http ? field_received : reply_received);
    SET(c, CURLOPT_HEADERDATA, c);
    if (is_http) {
        libcurl_list_add(&c->curl.headers, CLUSTER_TAG_REQUEST_FIELD ": 1");
        libcurl_list_add(&c->curl.headers, "Depth: 0");
        SET(c, CURLOPT_HTTPHEADER, c->curl.headers);
    } else if (c->protocol != PROBE_SMTP) {
        login_set(c);
        SET(c, CURLOPT_LOGIN_OPTIONS, "AUTH=PLAIN");
    }
}

/* The probe cannot log in at a paired cluster, which would pass a user on to this one. */
static int other_server_judge(struct probe_check *c)
{
    if (c->outcome.peer == PROBE_PEER_PAIRED)
        return 0;
    return err_set(&c->why, ERR_UNAVAILABLE, "%s port %u leads to another %s", c->target->hosts, c->target->port,
                   c->outcome.peer == PROBE_PEER_FOREIGN ? "cluster" : "server");
}

static int failure_describe(struct probe_check *c, CURLcode result)
{
    int cause = (int)libcurl_info(&c->curl, CURLINFO_OS_ERRNO);
    if (c->certificate_error)
        return err_set(&c->why, ERR_UNAVAILABLE, "invalid TLS certificate for %s: %s", c->client->plan.name,
                       X509_verify_cert_error_string(c->certificate_error));
    if (c->refusal[0])
        return err_set(&c->why, ERR_UNAVAILABLE, "the server replied: %s", c->refusal);
    if (c->is_declined)
        return other_server_judge(c);
    if (result == CURLE_OPERATION_TIMEDOUT && c->client->connect_timeout_ms && !c->is_greeted)
        return err_set(&c->why, ERR_UNAVAILABLE, "no answer from %s port %u", c->target->hosts, c->target->port);
    if (result == CURLE_OPERATION_TIMEDOUT || is_aborted(c))
        return err_set(&c->why, ERR_UNAVAILABLE, "no answer within %d s", (int)(c->client->timeout_ms / 1000));
    if (result == CURLE_COULDNT_CONNECT)
        return err_set(&c->why, ERR_UNAVAILABLE, "cannot connect to %s port %u: %s", c->target->hosts, c->target->port,
                       cause ? uv_strerror(-cause) : "unreachable");
    if (result == CURLE_SSL_CONNECT_ERROR)
        return err_set(&c->why, ERR_UNAVAILABLE, "the TLS handshake failed; a load balancer may have no ready node");
    return err_set(&c->why, ERR_UNAVAILABLE, "%s", libcurl_error_text(&c->curl, result));
}

/* scheme: without its "s". Later requests of a check use the first one's connection. */
static int request(struct probe_check *c, const char *scheme, const char *path)
{
    char url[2 * PROBE_HOSTS_SIZE];
    int64_t ms = remaining_ms(c);
    (void)snprintf(url, sizeof url, "%s%s://%s:%u/%s", scheme, c->target->starttls ? "" : "s", c->client->plan.name,
                   c->target->port, path);
    SET(c, CURLOPT_URL, url);
    SET(c, CURLOPT_TIMEOUT_MS, (long)(ms > 0 ? ms : 1));
    if (libcurl_options_check(&c->curl, &c->why))
        return ERR_INVALID;
    c->download[0] = 0;
    CURLcode result = curl_easy_perform(c->curl.easy);
    return result == CURLE_OK ? 0 : failure_describe(c, result);
}

/* ---- the protocols. ERR_UNAVAILABLE is the service's failure; any other error is the probe's ---- */

/* The subject on the SMTP port differs, so that IMAP cannot take that message for the submitted one. */
static int message_send(struct probe_check *c)
{
    const struct probe_client *client = c->client;
    const bool is_inbound = c->protocol == PROBE_SMTP;
    char sender[sizeof client->sender.text + sizeof PROBE_SENDER_DOMAIN], message[256];
    (void)snprintf(sender, sizeof sender, "%s" PROBE_SENDER_DOMAIN, client->sender.text);
    (void)snprintf(message, sizeof message,
                   "From: <" PROBE_ADDRESS ">\r\nTo: <" PROBE_ADDRESS ">\r\nSubject: %s\r\n\r\n%s\r\n",
                   is_inbound && !client->names_inbound ? "inbound" : client->subject, client->subject);
    FILE *upload = fmemopen(message, strlen(message), "r");
    if (!upload)
        mem_lacking(0);
    static char recipient[] = PROBE_ADDRESS;
    static const struct curl_slist recipients = {.data = recipient};
    SET(c, CURLOPT_MAIL_FROM, is_inbound ? sender : PROBE_ADDRESS);
    SET(c, CURLOPT_MAIL_RCPT, &recipients);
    SET(c, CURLOPT_UPLOAD, 1L);
    SET(c, CURLOPT_READDATA, upload);
    const int rc = request(c, "smtp", "merlion.invalid"); /* the name for EHLO */
    (void)fclose(upload);
    return rc;
}

static int imap_check(struct probe_check *c)
{
    static const char found[] = "* SEARCH ";
    char text[64];
    (void)snprintf(text, sizeof text, "UID SEARCH SUBJECT %s", c->client->subject);
    SET(c, CURLOPT_CUSTOMREQUEST, text);
    int rc = request(c, "imap", "INBOX");
    if (rc || !c->submitted || c->is_declined)
        return rc;
    const char *uids = strstr(c->download, found);
    c->outcome.is_missing = !uids;
    if (!uids)
        return err_set(&c->why, ERR_UNAVAILABLE, "the submitted message is not in INBOX");
    (void)snprintf(text, sizeof text, "INBOX;UID=%lu;SECTION=TEXT", strtoul(uids + strlen(found), NULL, 10));
    SET(c, CURLOPT_CUSTOMREQUEST, (const char *)NULL);
    rc = request(c, "imap", text);
    c->outcome.is_missing = rc == 0 && !c->is_declined && !strstr(c->download, c->client->subject);
    if (c->outcome.is_missing)
        return err_set(&c->why, ERR_UNAVAILABLE, "the fetched message differs from the submitted one");
    return rc;
}

static int pop3_check(struct probe_check *c)
{
    SET(c, CURLOPT_CUSTOMREQUEST, "STAT");
    SET(c, CURLOPT_NOBODY, 1L);
    return request(c, "pop3", "");
}

static int status_refuse(struct probe_check *c, long status)
{
    return err_set(&c->why, ERR_UNAVAILABLE, "the server replied with status %ld", status);
}

/* A listener without self-service has no page there. */
static int https_check(struct probe_check *c)
{
    int rc = request(c, "http", "");
    long status = libcurl_info(&c->curl, CURLINFO_RESPONSE_CODE);
    if (rc == 0 && status >= 400 && status != 404)
        return status_refuse(c, status);
    return rc || is_own_cluster(c) ? rc : other_server_judge(c);
}

/* The first request has no password, and shows whose server this is. A listener without self-service refuses its method. If a
 * proxy in front does, the reply has no tag, and that is a failure. */
static int dav_check(struct probe_check *c)
{
    enum { MULTI_STATUS = 207, METHOD_NOT_ALLOWED = 405 };
    SET(c, CURLOPT_CUSTOMREQUEST, "OPTIONS");
    int rc = https_check(c);
    c->outcome.is_off = libcurl_info(&c->curl, CURLINFO_RESPONSE_CODE) == METHOD_NOT_ALLOWED &&
                        (c->outcome.peer == PROBE_PEER_OWN || c->outcome.peer == PROBE_PEER_PAIRED);
    if (c->outcome.is_off)
        return 0;
    if (rc || !is_own_cluster(c))
        return rc;
    login_set(c);
    SET(c, CURLOPT_CUSTOMREQUEST, "PROPFIND");
    rc = request(c, "http", "dav/");
    long status = libcurl_info(&c->curl, CURLINFO_RESPONSE_CODE);
    return rc || status == MULTI_STATUS || c->outcome.peer == PROBE_PEER_PAIRED ? rc : status_refuse(c, status);
}

/* ---- the thread ---- */

/* family: begins the reason of a failure. */
static int session_run(struct probe_check *c, const struct resolver_answer *group, const char *family)
{
    static int (*const checks[PROBE_PROTOCOLS])(struct probe_check * c) = {
        [PROBE_SUBMISSION] = message_send, [PROBE_IMAP] = imap_check,   [PROBE_POP3] = pop3_check,
        [PROBE_HTTPS] = https_check,       [PROBE_SMTP] = message_send, [PROBE_DAV] = dav_check};
    struct curl_slist *connect_to = nullptr, *resolve = nullptr;
    c->refusal[0] = 0;
    c->is_declined = false;
    c->outcome.peer = PROBE_PEER_UNTAGGED;
    libcurl_request_begin(&c->curl, "merlion-probe");
    options_set(c);
    addresses_set(c, group, &connect_to, &resolve);
    const int rc = checks[c->protocol](c);
    libcurl_request_close(&c->curl);
    curl_slist_free_all(connect_to);
    curl_slist_free_all(resolve);
    const struct err_detail why = c->why;
    return err_set(&c->why, rc, "%s%s", family, why.text);
}

static void *check_run(void *arg)
{
    struct probe_check *c = arg;
    struct resolver_answer groups[GROUPS] = {};
    pthread_setname_np(pthread_self(), "probe");
    for (struct slice rest = slice_str(c->target->hosts), host; (host = slice_word(&rest)).n > 0;)
        host_resolve(c, host, groups);
    const struct resolver_answer *ipv4 = &groups[GROUP_IPV4], *ipv6 = &groups[GROUP_IPV6];
    const struct resolver_answer *first = ipv4->n ? ipv4 : ipv6->n ? ipv6 : &groups[GROUP_REST];
    const bool has_both = ipv4->n && ipv6->n;
    c->status = first->n ? session_run(c, first, has_both ? "over IPv4: " : "") : ERR_UNAVAILABLE;
    if (has_both && c->status == 0)
        c->status = session_run(c, ipv6, "over IPv6: ");
    c->outcome.ms = clock_steady_ms() - c->began_ms;
    atomic_store(&c->ended, true);
    return NULL;
}

struct probe_check *probe_check_start(struct probe_client *client, enum probe_protocol protocol, bool submitted)
{
    ENSURE(!libcurl_load());
    struct probe_check *c = mem_alloc(sizeof *c);
    *c = (struct probe_check){.client = client,
                              .target = &client->plan.targets[protocol],
                              .protocol = protocol,
                              .submitted = submitted,
                              .began_ms = clock_steady_ms()};
    c->has_thread = pthread_create(&c->thread, NULL, check_run, c) == 0;
    if (!c->has_thread) {
        c->status = err_set(&c->why, ERR_NOMEM, "cannot start a thread");
        atomic_store(&c->ended, true);
    }
    return c;
}

/* libcurl's timeout covers neither the name lookup nor the logout. */
static void check_abort(struct probe_check *c)
{
    atomic_store(&c->aborted, true);
    probe_sockets_shutdown(c);
}

bool probe_check_poll(struct probe_check *c)
{
    if (remaining_ms(c) < 0)
        check_abort(c);
    return atomic_load(&c->ended);
}

struct probe_outcome probe_check_end(struct probe_check **check)
{
    struct probe_check *c = PTR_TAKE(*check);
    for (; !atomic_load(&c->ended); uv_sleep(ABORT_POLL_MS)) /* a socket may be just about to connect */
        check_abort(c);
    if (c->has_thread)
        pthread_join(c->thread, NULL);
    struct probe_outcome o = c->outcome;
    o.result.state = o.is_off ? PROBE_NOT_MEASURED : PROBE_UP;
    if (c->status) {
        o.result.state = c->status == ERR_UNAVAILABLE ? PROBE_DOWN : PROBE_NOT_MEASURED;
        text_append(o.result.reason, sizeof o.result.reason, slice_str(c->why.text));
    }
    for (char *p = o.result.reason; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    mem_free(c);
    return o;
}
