#include "node/operations/readiness/self_test.h"

#include "base/clock.h"
#include "io/pem.h"
#include "node/transport/domain/access.h"
#include "node/operations/readiness/dialog.h"
#include "node/operations/readiness/listener_match.h"
#include "node/core/settings/settings.h"
#include "node/core/runtime/tls_groups.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

enum { TURN_MS = 5000, RETRY_MS = 1000, FAILURES_MIN = 2 };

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
    SSL_CTX *tls; /* made at its first use */
    struct dialog dialog;
    bool is_running, checks_name, accepts_hostname, can_write;
    unsigned current, turn;
    int64_t turn_ms, retry_ms;
    struct listener_result listeners[CONFIG_LISTENERS_MAX];
    uint32_t certificate_seen, certificate_failed; /* bits of tests: in the last handshake, and in the last two */
    int64_t certificate_ms;
};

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

/* ---- sessions ---- */

static void session_start(struct self_test *t, const struct node_configs *all, unsigned listener)
{
    struct store_view *v;
    struct mail_access access;
    bool is_named = false;
    if (store_view_open(t->services->store, &v))
        return;
    t->checks_name = access_get(t->services, v, &access, &is_named) == 0 && is_named;
    t->dialog = (struct dialog){.listener = &t->config->listeners[listener].listener,
                                .tls = tls_get(t),
                                .has_account = t->can_write && setting_equals(v, SETTING_PROBE, "yes")};
    store_view_close(&v);
    (void)snprintf(t->dialog.name, sizeof t->dialog.name, "%s", t->checks_name ? access.host : t->config->hostname);
    t->accepts_hostname = t->checks_name && drift_names_another_node(all, access.host);
    t->dialog.password = probe_token_make(t->services, PROBE_TOKEN_PASSWORD);
    t->listeners[listener].is_wanted = false;
    t->current = listener;
    t->is_running = true;
    dialog_start(&t->dialog, t->loop);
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
    if (d->outcome == DIALOG_INCONCLUSIVE)
        return;
    r->failures = d->outcome == DIALOG_FAILED ? r->failures + 1 : 0;
    r->tested_ms = d->began_ms;
    memcpy(r->why, d->why, sizeof r->why);
}

static void session_end(struct self_test *t)
{
    if (t->is_running)
        dialog_close(&t->dialog);
    t->is_running = false;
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
    for (unsigned i = 1; i <= n && !t->is_running; i++)
        if (t->listeners[(t->current + i) % n].is_wanted)
            session_start(t, all, (t->current + i) % n);
}

void self_test_tick(struct self_test *t, const struct node_configs *all, unsigned duties)
{
    const bool can_run = (duties & DUTIES_CLIENTS) != 0;
    t->can_write = (duties & DUTIES_WRITE) != 0;
    if (t->is_running && can_run && !dialog_poll(&t->dialog))
        return;
    if (t->is_running && can_run)
        session_judge(t);
    session_end(t);
    if (can_run && t->config->listener_n > 0)
        schedule(t, all);
}

void self_test_repeat(struct self_test *t)
{
    for (unsigned i = 0; i < t->config->listener_n; i++)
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

int64_t self_test_result(const struct self_test *t, enum test test, struct fault *fault)
{
    static const char *const defects[TESTS] = {[TEST_CERTIFICATE_DATES] = "has expired or is not valid yet",
                                               [TEST_CERTIFICATE_ISSUER] = "is self-signed",
                                               [TEST_CERTIFICATE_NAME] =
                                                   "is not for the name in the setting clients.server"};
    if (test == TEST_SESSION)
        return sessions_result(t, fault);
    bool fails = (t->certificate_failed & 1U << test) != 0;
    if (fails && test == TEST_CERTIFICATE_TRUST) /* without the CA, it cannot verify other servers either */
        fault_add(fault, DUTIES_CLIENTS | DUTIES_OUTBOUND,
                  "it cannot verify its own TLS certificate. Compare the certificate's chain, [queue] ca_file and the "
                  "system's CAs with those of the other nodes");
    else if (fails)
        fault_add(fault, DUTIES_CLIENTS,
                  "its TLS certificate %s. Install the one that the other nodes have, and run systemctl reload maild",
                  defects[test]);
    return t->certificate_seen & 1U << test ? 0 : t->certificate_ms;
}

struct self_test *self_test_new(struct services *s, const struct config *c, uv_loop_t *loop)
{
    struct self_test *t = mem_zalloc(sizeof *t);
    t->services = s;
    t->config = c;
    t->loop = loop;
    self_test_repeat(t);
    return t;
}

void self_test_free(struct self_test **t)
{
    if (!*t)
        return;
    session_end(*t);
    SSL_CTX_free((*t)->tls);
    mem_free(*t);
    *t = NULL;
}
