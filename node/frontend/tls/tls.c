#include "node/frontend/tls/tls.h"

#include "base/auto.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/pem.h"
#include "node/core/runtime/tls_groups.h"
#include "node/frontend/tls/tls_identity.h"
#include "node/frontend/tls/tls_mark.h"
#include "node/frontend/tls/tls_names.h"
#include "node/frontend/tls/tls_ticket.h"
#include "replication/condition.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { DAY_S = 24 * 3600, WARN_S = 14 * DAY_S, CLOCK_SKEW_S = 300 };

/* One certificate. */
struct shown {
    SSL_CTX *ctx;
    char *file;                     /* NULL: the cluster's */
    int64_t from_s, ends_s, warn_s; /* warn: somebody should look after it */
};
struct shelf {
    struct shown *all;
    unsigned n;
};

struct tls {
    struct shelf files, given;
    bool generated;     /* the first of files is */
    struct shelf spare; /* the self-signed RSA certificate for old clients, or empty */
    struct secrets *secrets;
    pthread_mutex_t lock;   /* guards what follows: held for copies only */
    SSL_CTX *ctx, *legacy;  /* choose among all */
    int64_t ends_s, warn_s; /* the first of all */
};

/* TLS 1.2 suites with forward secrecy and AEAD (RFC 9325 4.2); TLS 1.3's are all fine. */
static const char ciphers[] = "ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM:DHE+CHACHA20:!aNULL:!PSK";

/* All ECDSA suites come first: the RSA certificate may be self-signed, and is only for clients that can use no other. */
static const char legacy_ciphers[] = "aECDSA+AESGCM:aECDSA+CHACHA20:aECDSA+AES:"
                                     "ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM:DHE+CHACHA20:ECDHE+AES:DHE+AES:"
                                     "kRSA+AESGCM:kRSA+AES:!AESCCM:!aNULL:!PSK:!DSS";

static int openssl_error(struct err_detail *e, const char *what, const char *path)
{
    unsigned long code = ERR_peek_error();
    const char *reason = code ? ERR_reason_error_string(code) : NULL;
    int rc = err_set(e, ERR_INVALID, "%s %s: %s", what, path, reason ? reason : "unusable");
    ERR_clear_error();
    return rc;
}

static SSL_CTX *context_new(struct secrets *secrets)
{
    ERR_clear_error();
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    ENSURE(ctx);
    SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
    SSL_CTX_set_cipher_list(ctx, ciphers);
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                 SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_dh_auto(ctx, 1);
    tls_groups_set(ctx);
    tls_mark_receive(ctx);
    /* Sessions are resumed by tickets: nothing is kept here a client. */
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_session_id_context(ctx, (const unsigned char *)"merlion", 7);
    SSL_CTX_set_num_tickets(ctx, 1);
    if (secrets)
        tls_ticket_secrets_set(ctx, secrets);
    return ctx;
}

static SSL_CTX *legacy_context_new(struct secrets *secrets)
{
    SSL_CTX *ctx = context_new(secrets);
    SSL_CTX_set_cipher_list(ctx, legacy_ciphers);
    /* A ticket must not carry these suites to another listener. */
    SSL_CTX_set_session_id_context(ctx, (const unsigned char *)"merlion-legacy", 14);
    return ctx;
}

/* ---- shelves ---- */

static void shelf_clear(struct shelf *s)
{
    for (unsigned i = 0; i < s->n; i++) {
        SSL_CTX_free(s->all[i].ctx);
        mem_free(s->all[i].file);
    }
    mem_free(s->all);
    *s = (struct shelf){0};
}

static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm = {0};
    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

/* Takes ctx over. file: NULL: the cluster renews it itself, and begins when a third of its life is left. */
static void shelf_add(struct shelf *s, SSL_CTX *ctx, const char *file)
{
    const X509 *x = SSL_CTX_get0_certificate(ctx);
    int64_t from = seconds_of(X509_get0_notBefore(x)), ends = seconds_of(X509_get0_notAfter(x)),
            sixth = (ends - from) / 6;
    s->all = mem_realloc(s->all, (s->n + 1) * sizeof s->all[0]);
    s->all[s->n++] = (struct shown){.ctx = ctx,
                                    .file = file ? mem_strdup(file) : NULL,
                                    .from_s = from,
                                    .ends_s = ends,
                                    .warn_s = ends - (!file && sixth < WARN_S ? sixth : WARN_S)};
}

static int file_add(struct shelf *s, const char *certificate, const char *key, const struct tls_config *c,
                    struct err_detail *e)
{
    SSL_CTX *ctx = context_new(c->secrets);
    int rc = pem_identity_load(ctx, certificate, key, c->key_failed_r, e);
    if (rc < 0)
        SSL_CTX_free(ctx);
    else
        shelf_add(s, ctx, certificate);
    return rc;
}

/* The generated identity: made when it is not there yet. */
static int generated_add(struct shelf *s, const struct tls_config *c, struct err_detail *e)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/tls-selfsigned.pem", c->data);
    int rc = access(path, F_OK) == 0 ? 0 : tls_identity_make(path, c->host_name, e);
    return rc ? rc : file_add(s, path, path, c, e);
}

/* Without it only old clients fail, so an error, such as a full disk, does not stop the node. */
static void spare_add(struct shelf *s, const struct tls_config *c)
{
    struct err_detail e = {{0}};
    char path[4200];
    snprintf(path, sizeof path, "%s/tls-selfsigned-rsa.pem", c->data);
    if ((access(path, F_OK) != 0 && tls_identity_make_rsa(path, c->host_name, &e)) || file_add(s, path, path, c, &e))
        log_event(LOG_WARN, "no self-signed RSA certificate for old clients", LOG_S("why", e.text));
}

static int files_read(struct shelf *s, const struct tls_config *c, struct err_detail *e)
{
    if (!c->certificate != !c->key)
        return err_set(e, ERR_INVALID, "certificate and key must be configured together: set both or neither");
    int rc = c->certificate ? file_add(s, c->certificate, c->key, c, e) : generated_add(s, c, e);
    for (unsigned i = 0; rc == 0 && i < c->more_n; i++)
        rc = file_add(s, c->more[i].certificate, c->more[i].key, c, e);
    return rc;
}

/* NULL: it cannot be used. */
static SSL_CTX *given_context(const struct tls_given *g, struct secrets *secrets, struct err_detail *e)
{
    const unsigned char *der = g->key.p;
    BIO *in = BIO_new_mem_buf(g->chain.p, (int)g->chain.n);
    EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &der, (long)g->key.n);
    X509 *own = in ? PEM_read_bio_X509(in, NULL, NULL, NULL) : NULL, *next;
    STACK_OF(X509) *chain = sk_X509_new_null();
    SSL_CTX *ctx = context_new(secrets);
    while (own && (next = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL)
        ENSURE(sk_X509_push(chain, next) > 0);
    ERR_clear_error(); /* the end of the text is one to the reader */
    if (!own || !key || SSL_CTX_use_cert_and_key(ctx, own, key, chain, 1) != 1) {
        openssl_error(e, "cannot load", "the certificate and its key");
        SSL_CTX_free(PTR_TAKE(ctx));
    }
    sk_X509_pop_free(chain, X509_free);
    X509_free(own);
    EVP_PKEY_free(key);
    BIO_free(in);
    return ctx;
}

int tls_given_check(const struct tls_given *g, struct err_detail *e)
{
    SSL_CTX *ctx = given_context(g, NULL, e);
    SSL_CTX_free(ctx);
    return ctx ? 0 : ERR_INVALID;
}

/* ---- a file that has become worse ---- */

static bool is_valid_now(const struct shown *s)
{
    const int64_t now_s = time(NULL);
    return s->from_s <= now_s + CLOCK_SKEW_S && now_s < s->ends_s;
}

/* The chain has an intermediate in `old`, and none in `fresh`, although that is neither self-signed nor issued by the same root. */
static bool has_lost_chain(const struct shown *old, const struct shown *fresh)
{
    STACK_OF(X509) *had = NULL, *has = NULL;
    X509 *own = SSL_CTX_get0_certificate(fresh->ctx);
    SSL_CTX_get0_chain_certs(old->ctx, &had);
    SSL_CTX_get0_chain_certs(fresh->ctx, &has);
    if (sk_X509_num(has) > 0 || sk_X509_num(had) <= 0 || X509_self_signed(own, 0) == 1 ||
        X509_self_signed(sk_X509_value(had, 0), 0) == 1)
        return false;
    return X509_NAME_cmp(X509_get_issuer_name(own), X509_get_issuer_name(sk_X509_value(had, sk_X509_num(had) - 1))) !=
           0;
}

/* Each file on its own, so that a bad one does not hold up the renewal of the others. */
static int working_keep(const struct shelf *old, struct shelf *fresh, struct err_detail *e)
{
    int rc = 0;
    for (unsigned i = 0; i < fresh->n; i++) {
        struct shown *now = &fresh->all[i];
        const struct shown *was = NULL;
        for (unsigned k = 0; k < old->n && !was; k++)
            was = strcmp(old->all[k].file, now->file) == 0 ? &old->all[k] : NULL;
        if (!was || !is_valid_now(was) || (is_valid_now(now) && !has_lost_chain(was, now)))
            continue;
        rc = err_set(e, ERR_CONFLICT, "certificate %s: %s, so the previous one stays in use", now->file,
                     is_valid_now(now)           ? "the intermediate certificate is missing"
                     : now->ends_s <= time(NULL) ? "it has expired"
                                                 : "it is not valid yet");
        SSL_CTX_free(now->ctx);
        SSL_CTX_up_ref(was->ctx);
        *now = (struct shown){was->ctx, now->file, was->from_s, was->ends_s, was->warn_s};
    }
    return rc;
}

/* ---- what clients see ---- */

/* These from now on; on failure what was stays. The generated certificate is for those who have no other. */
static int show(struct tls *t, struct shelf *files, struct shelf *given, bool generated)
{
    unsigned n = 0, most = files->n + given->n;
    SSL_CTX **all = mem_alloc(most * sizeof *all), *ctx = context_new(t->secrets),
            *legacy = legacy_context_new(t->secrets);
    int64_t ends = INT64_MAX, warn = INT64_MAX;
    for (unsigned i = generated && given->n ? 1 : 0; i < most; i++) {
        const struct shown *s = i < files->n ? &files->all[i] : &given->all[i - files->n];
        all[n++] = s->ctx;
        ends = s->ends_s < ends ? s->ends_s : ends;
        warn = s->warn_s < warn ? s->warn_s : warn;
    }
    int rc = tls_names_set(ctx, all, n);
    if (rc == 0)
        rc = tls_names_set_with_rsa(legacy, all, n, t->spare.n ? t->spare.all[0].ctx : NULL);
    mem_free(all);
    if (rc == 0) {
        pthread_mutex_lock(&t->lock);
        SSL_CTX *old = t->ctx, *old_legacy = t->legacy;
        t->ctx = ctx;
        t->legacy = legacy;
        t->ends_s = ends;
        t->warn_s = warn;
        pthread_mutex_unlock(&t->lock);
        ctx = old;
        legacy = old_legacy;
    }
    SSL_CTX_free(ctx);
    SSL_CTX_free(legacy);
    return rc;
}

static void shelf_take(struct shelf *to, struct shelf *from)
{
    shelf_clear(to);
    *to = *from;
}

int tls_reload(struct tls *t, const struct tls_config *c, struct err_detail *e)
{
    struct shelf fresh = {0};
    t->secrets = c->secrets;
    int rc = files_read(&fresh, c, e), kept = rc ? 0 : working_keep(&t->files, &fresh, e);
    if (rc == 0 && c->legacy && t->spare.n == 0)
        spare_add(&t->spare, c);
    if (rc == 0 && show(t, &fresh, &t->given, !c->certificate))
        rc = err_set(e, ERR_INVALID, "certificate %s cannot be used", c->certificate);
    if (rc < 0) {
        shelf_clear(&fresh);
        return rc;
    }
    shelf_take(&t->files, &fresh);
    t->generated = !c->certificate;
    return kept;
}

void tls_given_set(struct tls *t, const struct tls_given *given, unsigned n, uint64_t refused_r[2])
{
    struct shelf fresh = {0};
    struct err_detail e;
    refused_r[0] = refused_r[1] = 0;
    for (unsigned i = 0; i < n; i++) {
        SSL_CTX *ctx = given_context(&given[i], t->secrets, &e);
        if (ctx)
            shelf_add(&fresh, ctx, NULL);
        else
            refused_r[i / 64] |= (uint64_t)1 << i % 64;
    }
    ENSURE(show(t, &t->files, &fresh, t->generated) == 0); /* each of them was taken alone */
    shelf_take(&t->given, &fresh);
}

int tls_new(const struct tls_config *c, struct tls **t_r, struct err_detail *e)
{
    struct tls *t = mem_zalloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    int rc = tls_reload(t, c, e);
    if (rc < 0)
        tls_free(&t);
    *t_r = t;
    return rc;
}

void tls_free(struct tls **t)
{
    if (!*t)
        return;
    shelf_clear(&(*t)->files);
    shelf_clear(&(*t)->given);
    shelf_clear(&(*t)->spare);
    SSL_CTX_free((*t)->ctx);
    SSL_CTX_free((*t)->legacy);
    pthread_mutex_destroy(&(*t)->lock);
    mem_free(PTR_TAKE(*t));
}

static SSL_CTX *context_get(struct tls *t, bool legacy)
{
    AUTO_LOCK(&t->lock);
    SSL_CTX *ctx = legacy ? t->legacy : t->ctx;
    SSL_CTX_up_ref(ctx);
    return ctx;
}

SSL_CTX *tls_context(struct tls *t)
{
    return context_get(t, false);
}

SSL_CTX *tls_context_legacy(struct tls *t)
{
    return context_get(t, true);
}

int64_t tls_not_after(struct tls *t)
{
    AUTO_LOCK(&t->lock);
    return t->ends_s;
}

bool tls_ends_soon(struct tls *t, int64_t now_s)
{
    pthread_mutex_lock(&t->lock);
    int64_t at = t->warn_s;
    pthread_mutex_unlock(&t->lock);
    return now_s >= at;
}

/* ---- for people ---- */

static void names_write(const SSL_CTX *ctx, char *out, size_t n)
{
    GENERAL_NAMES *all = X509_get_ext_d2i(SSL_CTX_get0_certificate(ctx), NID_subject_alt_name, NULL, NULL);
    size_t at = 0;
    out[0] = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
        const GENERAL_NAME *one = sk_GENERAL_NAME_value(all, i);
        int length = one->type == GEN_DNS ? ASN1_STRING_length(one->d.dNSName) : 0;
        if (length <= 0)
            continue;
        if (at + (size_t)length + sizeof ", …" > n) {
            snprintf(out + at, n - at, "%s…", at ? ", " : "");
            break;
        }
        at += (size_t)snprintf(out + at, n - at, "%s%.*s", at ? ", " : "", length,
                               (const char *)ASN1_STRING_get0_data(one->d.dNSName));
    }
    for (char *p = out; *p; p++) /* an authority's word is a stranger's */
        if ((unsigned char)*p < ' ' || *p == 127)
            *p = '?';
    if (!out[0])
        snprintf(out, n, "no name");
    GENERAL_NAMES_free(all);
}

void tls_each(struct tls *t, void (*each)(void *arg, const struct tls_shown *s), void *arg)
{
    for (unsigned i = t->generated && t->given.n ? 1 : 0; i < t->files.n + t->given.n; i++) {
        const struct shown *s = i < t->files.n ? &t->files.all[i] : &t->given.all[i - t->files.n];
        struct tls_shown one = {.file = s->file,
                                .generated = t->generated && i == 0,
                                .from_s = s->from_s,
                                .ends_s = s->ends_s,
                                .warn_s = s->warn_s};
        names_write(s->ctx, one.names, sizeof one.names);
        each(arg, &one);
    }
}

bool tls_chain_write(struct tls *t, const char *name, struct buf *out)
{
    SSL_CTX *ctx = tls_names_find(t->ctx, name);
    X509 *own = SSL_CTX_get0_certificate(ctx);
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(ctx, &chain);
    for (int i = 0; i == 0 || i <= sk_X509_num(chain); i++) {
        unsigned char *der = NULL;
        int n = i2d_X509(i ? sk_X509_value(chain, i - 1) : own, &der);
        ENSURE(n > 0);
        buf_append(out, der, (size_t)n);
        OPENSSL_free(der);
    }
    return (!t->generated || t->given.n) && X509_check_host(own, name, 0, 0, NULL) == 1;
}

struct worst {
    struct tls_shown one;
    int64_t now_s;
    unsigned more; /* others that want somebody, too */
    bool any;
};

static void worst_find(void *arg, const struct tls_shown *s)
{
    struct worst *w = arg;
    if (!s->generated && s->from_s <= w->now_s && s->warn_s > w->now_s)
        return;
    w->more += w->any;
    if (!w->any || s->ends_s < w->one.ends_s)
        w->one = *s;
    w->any = true;
}

enum condition_code tls_problem(struct tls *t, int64_t now_s, char *out, size_t n)
{
    struct worst w = {.now_s = now_s};
    char day[16], more[48] = "";
    struct tm tm;
    out[0] = 0;
    tls_each(t, worst_find, &w);
    if (!w.any)
        return CONDITION_OK;
    time_t at = (time_t)(w.one.from_s > now_s ? w.one.from_s : w.one.ends_s);
    strftime(day, sizeof day, "%Y-%m-%d", gmtime_r(&at, &tm));
    if (w.more)
        snprintf(more, sizeof more, ", and %u more need attention", w.more);
    if (w.one.generated)
        snprintf(out, n, "the TLS certificate is self-signed, so mail clients do not trust it%s", more);
    else
        snprintf(out, n, "the TLS certificate for %s %s %s%s", w.one.names,
                 w.one.from_s > now_s    ? "is not valid before"
                 : w.one.ends_s <= now_s ? "expired on"
                                         : "expires on",
                 day, more);
    return w.one.generated ? CONDITION_CERTIFICATE_SELF_SIGNED : CONDITION_CERTIFICATE_VALIDITY;
}
