#include "node/operations/readiness/self_test.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/probe_account.h"
#include "io/pem.h"
#include "io/resolver.h"
#include "io/stream.h"
#include "node/core/runtime/tls_groups.h"
#include "node/core/settings/settings.h"
#include "node/frontend/listener/probe_sockets.h"
#include "node/identity/auth/probe_login.h"
#include "node/transport/domain/access.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

enum { TURN_MS = 5000, RETRY_MS = 1000, FAILURES_MIN = 2, TIMEOUT_MS = 5000, LINGER_MS = 100, SNI_MS = 10000 };

/* One client session with a listener: greeting, TLS, login and a delivery, as far as the protocol has them. The listener neither logs
 * nor counts it. libcurl, which the probe uses, lacks ManageSieve and LMTP, and would need a thread. */
struct dialog {
    const struct listener_config *listener;
    SSL_CTX *tls;                /* it does not verify */
    char name[256];              /* for SNI */
    struct probe_token password; /* empty: no login */
    bool has_account;            /* the probe's mailbox exists */
    struct stream *stream;
    const struct step *step;
    int fd;
    int64_t began_ms;
    /* Inconclusive: the node is busy or slow, which clients can cause. */
    enum outcome { IDLE, RUNNING, PASSED, FAILED, INCONCLUSIVE } outcome;
    char why[120];          /* of a failure; printable ASCII */
    STACK_OF(X509) * chain; /* that the listener showed, or NULL */
};

struct listener_result {
    bool is_wanted;
    unsigned failures; /* in a row */
    int64_t tested_ms;
    char why[sizeof((struct dialog *)NULL)->why];
};

struct self_test {
    struct services *services;
    const struct config *config;
    uv_loop_t *loop;
    struct tls *certificates;
    SSL_CTX *tls; /* made at its first use */
    struct dialog dialog;
    bool checks_name, accepts_hostname, can_write;
    unsigned current, turn;
    int64_t turn_ms, retry_ms;
    struct listener_result listeners[CONFIG_LISTENERS_MAX];
    uint32_t certificate_seen, certificate_failed; /* bits of tests: in the last handshake, and in the last two */
    int64_t certificate_ms;
    struct fault sni;
    int64_t sni_ms; /* of its last test; 0: it is due */
};

/* ---- the dialog ---- */

enum step_kind {
    ALWAYS,
    STARTTLS,   /* only where the listener has it; the handshake follows the reply */
    AFTER_TLS,  /* only after STARTTLS */
    LOGIN,      /* the credentials follow the command */
    POP3_LOGIN, /* likewise, but it opens the mailbox */
    MAIL,       /* needs a login and the mailbox */
    MESSAGE,    /* likewise; a unique text and the final dot follow the command */
};

/* Replies are patterns of fnmatch(3). */
struct step {
    enum step_kind kind;
    const char *command; /* NULL: the server speaks unasked */
    const char *reply;   /* NULL: the end */
};

#define SMTP_OPENING(hello)                                                                                            \
    {ALWAYS, NULL, "220 *"}, {ALWAYS, hello " merlion.invalid", "250 *"}, {STARTTLS, "STARTTLS", "220 *"},             \
    {                                                                                                                  \
        AFTER_TLS, hello " merlion.invalid", "250 *"                                                                   \
    }
#define STEPS(...) ((const struct step[]){__VA_ARGS__, {0}})

static const struct {
    const char *continuation; /* a line of a reply that is not its last */
    const struct step *steps;
} protocols[LISTENER_PROTOCOLS] = {
    [LISTENER_IMAP] = {"\\* [!B]*", STEPS({ALWAYS, NULL, "\\* OK *"}, {STARTTLS, "t STARTTLS", "t OK*"},
                                          {LOGIN, "t AUTHENTICATE PLAIN ", "t OK*"}, {ALWAYS, "t LOGOUT", "\\* BYE*"})},
    [LISTENER_POP3] = {"", STEPS({ALWAYS, NULL, "+OK*"}, {STARTTLS, "STLS", "+OK*"},
                                 {POP3_LOGIN, "AUTH PLAIN ", "+OK*"}, {ALWAYS, "QUIT", "+OK*"})},
    [LISTENER_RELAY] = {"2?0-*", STEPS(SMTP_OPENING("EHLO"), {ALWAYS, "QUIT", "221 *"})},
    [LISTENER_LMTP] = {"2?0-*", STEPS(SMTP_OPENING("LHLO"), {ALWAYS, "QUIT", "221 *"})},
    [LISTENER_SUBMISSION] = {"2?0-*",
                             STEPS(SMTP_OPENING("EHLO"), {LOGIN, "AUTH PLAIN ", "235 *"},
                                   {MAIL, "MAIL FROM:<" PROBE_ADDRESS ">", "250 *"},
                                   {MAIL, "RCPT TO:<" PROBE_ADDRESS ">", "250 *"}, {MAIL, "DATA", "354 *"},
                                   {MESSAGE, "From: <" PROBE_ADDRESS ">\r\nSubject: Self-test\r\n\r\n", "250 *"},
                                   {ALWAYS, "QUIT", "221 *"})},
    [LISTENER_SIEVE] = {"\"*", STEPS({ALWAYS, NULL, "OK*"}, {STARTTLS, "STARTTLS", "OK*"}, {AFTER_TLS, NULL, "OK*"},
                                     {ALWAYS, "LOGOUT", "OK*"})},
    [LISTENER_WEB] = {"", STEPS({ALWAYS, "HEAD / HTTP/1.1\r\nHost: merlion.invalid\r\nConnection: close\r\n",
                                 "HTTP/1.1 [234]*"})},
};

static void dialog_end(struct dialog *d, enum outcome outcome, const char *why)
{
    d->outcome = outcome;
    (void)snprintf(d->why, sizeof d->why, "%s", why);
    for (char *p = d->why; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    if (d->stream)
        stream_close(d->stream, outcome == PASSED ? LINGER_MS : 0);
    if (d->fd >= 0)
        probe_socket_close(d->fd);
    d->stream = NULL;
    d->fd = -1;
    mem_wipe(&d->password, sizeof d->password);
}

static bool step_applies(const struct dialog *d)
{
    enum step_kind kind = d->step->kind;
    if (kind == STARTTLS || kind == AFTER_TLS)
        return d->listener->tls == LISTENER_TLS_STARTTLS;
    return kind == ALWAYS ||
           (d->password.text[0] && d->listener->tls != LISTENER_TLS_NONE && (kind == LOGIN || d->has_account));
}

static void command_send(struct dialog *d)
{
    AUTO_SECRET out = {}, plain = {};
    uint64_t unique;
    buf_append_str(&out, d->step->command);
    if (d->step->kind == LOGIN || d->step->kind == POP3_LOGIN) {
        buf_printf(&plain, "%c" PROBE_ADDRESS "%c%s", 0, 0, d->password.text);
        base64_encode(buf_slice(&plain), &out);
    } else if (d->step->kind == MESSAGE) {
        random_bytes(&unique, sizeof unique);
        buf_printf(&out, "%016" PRIx64 "\r\n.", unique);
    }
    buf_append_str(&out, "\r\n");
    stream_write(d->stream, buf_slice(&out));
}

static void step_begin(struct dialog *d)
{
    while (d->step->reply && !step_applies(d))
        d->step++;
    if (!d->step->reply)
        dialog_end(d, PASSED, "");
    else if (d->step->command)
        command_send(d);
}

static void tls_begin(struct dialog *d)
{
    if (stream_tls_connect(d->stream, d->tls, d->name))
        dialog_end(d, INCONCLUSIVE, "cannot start TLS");
}

/* 452 and 421 mean that clients have used up something, or that the node is stopping. */
static void line_read(struct dialog *d, const char *line)
{
    char why[sizeof d->why];
    if (fnmatch(d->step->reply, line, 0) == 0) {
        if (d->step++->kind == STARTTLS)
            tls_begin(d);
        else
            step_begin(d);
    } else if (fnmatch(protocols[d->listener->protocol].continuation, line, 0) != 0) {
        (void)snprintf(why, sizeof why, "it replied \"%.80s\"", line);
        bool is_busy = strncmp(line, "452", 3) == 0 || strncmp(line, "421", 3) == 0;
        dialog_end(d, is_busy ? INCONCLUSIVE : FAILED, why);
    }
}

static size_t on_read(void *arg, struct slice in)
{
    struct dialog *d = arg;
    size_t used = 0;
    for (size_t n; d->stream && (n = slice_find(slice_from(in, used), '\n')) < in.n - used; used += n + 1) {
        char line[100];
        (void)snprintf(line, sizeof line, "%.*s", (int)(n ? n - 1 : 0), (const char *)in.p + used);
        line_read(d, line);
    }
    return used;
}

static void on_tls_ready(void *arg)
{
    struct dialog *d = arg;
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(stream_ssl(d->stream));
    d->chain = chain ? X509_chain_up_ref(chain) : NULL;
    step_begin(d);
}

static void on_closed(void *arg, int status, const char *why)
{
    dialog_end(arg, FAILED, status ? why : "it closed the connection");
}

/* The socket stays registered as the probe's, so the stream gets a duplicate. */
static struct stream *stream_open(struct dialog *d, uv_loop_t *loop)
{
    static const struct stream_events events = {.read = on_read, .tls_ready = on_tls_ready, .closed = on_closed};
    union resolver_address to;
    if (!resolver_address_parse(listener_is_wildcard(d->listener) ? "127.0.0.1" : d->listener->address, &to))
        return NULL;
    to = resolver_address_with_port(to, d->listener->port);
    d->fd = probe_socket_open(d, to.any.sa_family);
    if (d->fd < 0 || fcntl(d->fd, F_SETFL, O_NONBLOCK) != 0 ||
        (connect(d->fd, &to.any, to.any.sa_family == AF_INET ? sizeof to.four : sizeof to.six) != 0 &&
         errno != EINPROGRESS))
        return NULL;
    int copy = fcntl(d->fd, F_DUPFD_CLOEXEC, 0);
    return copy < 0 ? NULL : stream_adopt(loop, copy, SLICE_LITERAL(""), &events, d);
}

/* ---- the certificate ---- */

/* The system's CAs are read from their directory when needed, which takes far less memory than their bundle. */
static SSL_CTX *tls_get(struct self_test *t)
{
    struct err_detail e;
    if (t->tls)
        return t->tls;
    t->tls = SSL_CTX_new(TLS_client_method());
    if (!t->tls)
        mem_lacking(0);
    tls_groups_set(t->tls);
    SSL_CTX_set_default_verify_dir(t->tls);
    if (t->config->queue_ca_file)
        (void)pem_trust_load(t->tls, t->config->queue_ca_file, &e);
    ERR_clear_error();
    return t->tls;
}

static bool is_trusted(const struct self_test *t, STACK_OF(X509) * chain, time_t now)
{
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    bool is_ready =
        ctx && X509_STORE_CTX_init(ctx, SSL_CTX_get_cert_store(t->tls), sk_X509_value(chain, 0), chain) == 1;
    if (is_ready)
        X509_STORE_CTX_set_time(ctx, 0, now);
    bool trusted = is_ready && X509_verify_cert(ctx) == 1;
    X509_STORE_CTX_free(ctx);
    return trusted;
}

static bool has_name(X509 *certificate, const char *name)
{
    return X509_check_host(certificate, name, 0, 0, NULL) == 1 || X509_check_ip_asc(certificate, name, 0) == 1;
}

/* Each defect is a test of its own: where no node knows the cluster's private CA, the others still tell the nodes apart. */
static uint32_t certificate_judge(const struct self_test *t, STACK_OF(X509) * chain)
{
    X509 *own = sk_X509_value(chain, 0);
    time_t now = (time_t)(replication_clock_ms(t->services->replication) / 1000);
    uint32_t failed = 0;
    if (X509_cmp_time(X509_get0_notAfter(own), &now) < 0 || X509_cmp_time(X509_get0_notBefore(own), &now) > 0)
        failed |= 1U << TEST_CERTIFICATE_DATES;
    if (t->checks_name && !has_name(own, t->dialog.name) &&
        !(t->accepts_hostname && has_name(own, t->config->hostname)))
        failed |= 1U << TEST_CERTIFICATE_NAME;
    if (!is_trusted(t, chain, now))
        failed |= 1U << TEST_CERTIFICATE_TRUST | (X509_self_signed(own, 0) == 1 ? 1U << TEST_CERTIFICATE_ISSUER : 0);
    ERR_clear_error();
    return failed;
}

/* ---- the certificates of the [tls NAME] sections, which only clients that ask for their names (SNI) see ---- */

struct name_list {
    json_t *names;
    unsigned seen;
};

/* The first certificate is the default, which the sessions of the self-test see. */
static void name_add(void *arg, const struct tls_shown *s)
{
    struct name_list *list = arg;
    size_t n = strcspn(s->names, ", ");
    if (list->seen++ > 0 && s->file && memchr(s->names, '.', n))
        json_array_append_new(list->names, json_stringn(s->names, n));
}

json_t *sni_names(struct tls *tls)
{
    struct name_list list = {json_array(), 0};
    tls_each(tls, name_add, &list);
    return list.names;
}

/* Each name counts for the first node that has it. */
static bool is_common(const struct node_configs *all, unsigned node, const json_t *name)
{
    unsigned serving = 0, having = 0;
    for (unsigned i = 0; i < all->n; i++) {
        bool has = all->nodes[i].config->clients && json_array_has(all->nodes[i].sni_names, name);
        if (has && i < node)
            return false;
        serving += all->nodes[i].config->clients;
        having += has;
    }
    return 2 * having > serving;
}

static bool is_served(struct tls *tls, const char *name, time_t now, bool may_be_missing)
{
    AUTO_BUF chain = {};
    bool matches = tls_chain_write(tls, name, &chain);
    const unsigned char *der = buf_slice(&chain).p;
    X509 *own = matches ? d2i_X509(NULL, &der, (long)buf_len(&chain)) : NULL;
    bool is_valid =
        own && X509_cmp_time(X509_get0_notAfter(own), &now) > 0 && X509_cmp_time(X509_get0_notBefore(own), &now) < 0;
    X509_free(own);
    ERR_clear_error();
    return is_valid || (!matches && may_be_missing);
}

static void sni_test(struct tls *tls, const struct node_configs *all, time_t now, struct fault *fault)
{
    for (unsigned i = 0; all->nodes[0].config->clients && i < all->n; i++)
        JSON_EACH(name, all->nodes[i].sni_names)
            if (json_is_string(name) && is_common(all, i, name) &&
                !is_served(tls, json_string_value(name), now, all->awaits_change))
                fault_add(fault, DUTIES_CLIENTS,
                          "it has no valid TLS certificate for a name that most nodes have one for. Compare the [tls "
                          "NAME] sections of maild.conf and their files, and run systemctl reload maild");
}

/* ---- sessions ---- */

static void session_start(struct self_test *t, const struct node_configs *all, unsigned listener)
{
    struct store_view *v;
    struct mail_access access;
    bool is_named = false;
    if (store_view_open(t->services->store, &v))
        return;
    t->checks_name = access_get(t->services, v, &access, &is_named) == 0 && is_named;
    struct dialog *d = &t->dialog;
    const struct listener_config *l = &t->config->listeners[listener].listener;
    *d = (struct dialog){.listener = l,
                         .tls = tls_get(t),
                         .has_account = t->can_write && setting_equals(v, SETTING_PROBE, "yes"),
                         .step = protocols[l->protocol].steps,
                         .fd = -1,
                         .began_ms = clock_steady_ms(),
                         .outcome = RUNNING};
    store_view_close(&v);
    (void)snprintf(d->name, sizeof d->name, "%s", t->checks_name ? access.host : t->config->hostname);
    d->password = probe_token_make(t->services, PROBE_TOKEN_PASSWORD);
    t->accepts_hostname = t->checks_name && drift_names_another_node(all, access.host);
    t->listeners[listener].is_wanted = false;
    t->current = listener;
    d->stream = stream_open(d, t->loop);
    if (!d->stream)
        dialog_end(d, INCONCLUSIVE, "cannot open a socket");
    else if (l->tls == LISTENER_TLS_IMPLICIT)
        tls_begin(d);
    else
        step_begin(d);
}

static void session_judge(struct self_test *t)
{
    const struct dialog *d = &t->dialog;
    struct listener_result *r = &t->listeners[t->current];
    if (d->chain && sk_X509_num(d->chain) > 0) {
        uint32_t failed = certificate_judge(t, d->chain);
        r->is_wanted |= (failed & ~t->certificate_seen) != 0;
        t->certificate_failed = failed & t->certificate_seen;
        t->certificate_seen = failed;
        t->certificate_ms = d->began_ms;
    }
    if (d->outcome == INCONCLUSIVE)
        return;
    r->failures = d->outcome == FAILED ? r->failures + 1 : 0;
    r->tested_ms = d->began_ms;
    memcpy(r->why, d->why, sizeof r->why);
}

static void dialog_close(struct dialog *d)
{
    if (d->outcome == RUNNING)
        dialog_end(d, INCONCLUSIVE, "aborted");
    sk_X509_pop_free(d->chain, X509_free);
    *d = (struct dialog){};
}

static void schedule(struct self_test *t, const struct node_configs *all)
{
    const int64_t now = clock_steady_ms();
    const unsigned n = t->config->listener_n;
    if (now >= t->turn_ms) {
        t->turn_ms = now + TURN_MS;
        t->listeners[t->turn++ % n].is_wanted = true;
    }
    if (now >= t->retry_ms) {
        t->retry_ms = now + RETRY_MS;
        for (unsigned i = 0; i < n; i++)
            t->listeners[i].is_wanted |= t->listeners[i].failures > 0;
    }
    for (unsigned i = 1; i <= n && t->dialog.outcome == IDLE; i++)
        if (t->listeners[(t->current + i) % n].is_wanted)
            session_start(t, all, (t->current + i) % n);
}

void self_test_tick(struct self_test *t, const struct node_configs *all, unsigned duties)
{
    const bool can_run = (duties & DUTIES_CLIENTS) != 0;
    t->can_write = (duties & DUTIES_WRITE) != 0;
    if (can_run && t->dialog.outcome == RUNNING) {
        if (clock_steady_ms() - t->dialog.began_ms < TIMEOUT_MS)
            return;
        dialog_end(&t->dialog, INCONCLUSIVE, "no answer");
    }
    if (can_run && t->dialog.outcome != IDLE)
        session_judge(t);
    dialog_close(&t->dialog);
    if (can_run && t->config->listener_n > 0)
        schedule(t, all);
}

void self_test_repeat(struct self_test *t, enum node_test test)
{
    if (test == TEST_SNI)
        t->sni_ms = 0;
    for (unsigned i = 0; test != TEST_SNI && i < t->config->listener_n; i++)
        t->listeners[i].is_wanted = true;
}

/* ---- results ---- */

static int64_t sessions_result(const struct self_test *t, struct fault *fault)
{
    int64_t oldest = INT64_MAX;
    for (unsigned i = 0; i < t->config->listener_n; i++) {
        const struct listener_result *r = &t->listeners[i];
        const struct config_listener *l = &t->config->listeners[i];
        if (r->failures >= FAILURES_MIN)
            fault_add(fault, listener_duties(&l->listener),
                      "its self-test of [listener %s] fails (%s). Check its log, and restart maild", l->name, r->why);
        int64_t passed_ms = r->failures ? 0 : r->tested_ms;
        oldest = passed_ms < oldest ? passed_ms : oldest;
    }
    return t->config->listener_n ? oldest : 0;
}

static int64_t sni_result(struct self_test *t, const struct node_configs *all, struct fault *fault)
{
    if (!t->sni_ms || clock_steady_ms() - t->sni_ms >= SNI_MS) {
        t->sni_ms = clock_steady_ms();
        t->sni = (struct fault){};
        sni_test(t->certificates, all, (time_t)(replication_clock_ms(t->services->replication) / 1000), &t->sni);
    }
    *fault = t->sni;
    return t->sni_ms;
}

/* Without the others' ca_file, a node cannot judge its certificate. Only mail for routes can then need that CA. */
static unsigned untrusted_duties(const struct self_test *t, const struct node_configs *all)
{
    AUTO_VIEW v = nullptr;
    bool lacks_ca_file = false;
    for (unsigned i = 1; i < all->n; i++)
        lacks_ca_file |= all->nodes[i].config->queue_ca_file && !all->nodes[0].config->queue_ca_file;
    if (!lacks_ca_file || store_view_open(t->services->store, &v) != 0)
        return DUTIES_ALL; /* without the CA, it cannot verify other servers either */
    const bool has_routes = setting_value(v, SETTING_QUEUE_ROUTES).n > 0;
    return has_routes && !all->awaits_change ? DUTIES_OUTBOUND : 0;
}

int64_t self_test_result(struct self_test *t, const struct node_configs *all, enum node_test test, struct fault *fault)
{
    static const char *const defects[TESTS] = {[TEST_CERTIFICATE_DATES] = "has expired or is not valid yet",
                                               [TEST_CERTIFICATE_ISSUER] = "is self-signed",
                                               [TEST_CERTIFICATE_NAME] =
                                                   "is not for the name in the setting clients.server"};
    if (test == TEST_SESSION)
        return sessions_result(t, fault);
    if (test == TEST_SNI)
        return sni_result(t, all, fault);
    bool fails = (t->certificate_failed & 1U << test) != 0;
    if (fails && test == TEST_CERTIFICATE_TRUST)
        fault_add(fault, untrusted_duties(t, all),
                  "it cannot verify its own TLS certificate. Compare the certificate's chain, [queue] ca_file and the "
                  "system's CAs with those of the other nodes");
    else if (fails)
        fault_add(fault, DUTIES_CLIENTS,
                  "its TLS certificate %s. Install the one that the other nodes have, and run systemctl reload maild",
                  defects[test]);
    return t->certificate_seen & 1U << test ? 0 : t->certificate_ms;
}

struct self_test *self_test_new(struct services *s, const struct config *c, struct tls *tls, uv_loop_t *loop)
{
    struct self_test *t = mem_alloc(sizeof *t);
    *t = (struct self_test){.services = s, .config = c, .loop = loop, .certificates = tls};
    self_test_repeat(t, TEST_SESSION);
    return t;
}

void self_test_free(struct self_test **t)
{
    if (!*t)
        return;
    dialog_close(&(*t)->dialog);
    SSL_CTX_free((*t)->tls);
    mem_free(PTR_TAKE(*t));
}
