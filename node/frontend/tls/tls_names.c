#include "node/frontend/tls/tls_names.h"

#include "base/mem.h"

#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { NAME_MAX_HERE = 254 };

struct name {
    char text[NAME_MAX_HERE]; /* "mail.example.org", "*.example.org" */
    unsigned place;           /* of its context among all */
    SSL_CTX *rsa;             /* the first context for this name with an RSA key, or NULL */
};
struct names {
    struct name *all; /* sorted */
    size_t n;
    SSL_CTX **contexts; /* a reference to each; the first is the default */
    unsigned context_n;
    bool with_rsa;
    SSL_CTX *rsa; /* for names without an RSA certificate of their own: a reference, or NULL */
};

static int by_text(const void *a, const void *b)
{
    return strcasecmp(((const struct name *)a)->text, ((const struct name *)b)->text);
}

static int by_text_and_place(const void *a, const void *b)
{
    const struct name *x = a, *y = b;
    int order = by_text(a, b);
    return order ? order : (x->place > y->place) - (x->place < y->place);
}

static const struct name *find(const struct names *names, const char *text)
{
    struct name key;
    snprintf(key.text, sizeof key.text, "%s", text);
    return names->n ? bsearch(&key, names->all, names->n, sizeof key, by_text) : NULL;
}

/* A star is for one label (RFC 9525 6.3). */
static const struct name *find_any(const struct names *names, const char *text)
{
    char star[NAME_MAX_HERE + 1];
    const char *dot = strchr(text, '.');
    const struct name *exact = strlen(text) < NAME_MAX_HERE ? find(names, text) : NULL;
    if (exact || !dot || strlen(dot) >= NAME_MAX_HERE - 1)
        return exact;
    snprintf(star, sizeof star, "*%s", dot);
    return find(names, star);
}

static bool is_rsa(const SSL_CTX *ctx)
{
    return EVP_PKEY_get_base_id(SSL_CTX_get0_privatekey(ctx)) == EVP_PKEY_RSA;
}

/* A connection holds one certificate for each type of key. */
static bool offer(SSL *ssl, SSL_CTX *ctx)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(ctx, &chain);
    return SSL_use_cert_and_key(ssl, SSL_CTX_get0_certificate(ctx), SSL_CTX_get0_privatekey(ctx), chain, 1) == 1;
}

/* Also called without SNI. The connection keeps its context, and so the cipher suites of its listener. */
static int asked(SSL *ssl, int *alert, void *arg)
{
    const struct names *names = arg;
    const char *text = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    const struct name *name = text ? find_any(names, text) : NULL;
    unsigned place = name ? name->place : 0;
    SSL_CTX *own = names->contexts[place], *rsa = name && name->rsa ? name->rsa : names->rsa;
    bool adds_rsa = names->with_rsa && rsa && SSL_version(ssl) < TLS1_3_VERSION && !is_rsa(own);
    if (place)
        SSL_certs_clear(ssl);
    if ((place && !offer(ssl, own)) || (adds_rsa && !offer(ssl, rsa))) {
        *alert = SSL_AD_INTERNAL_ERROR;
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    return place ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

static void add(struct names *names, SSL_CTX *ctx, unsigned place)
{
    GENERAL_NAMES *all = X509_get_ext_d2i(SSL_CTX_get0_certificate(ctx), NID_subject_alt_name, NULL, NULL);
    int n = all ? sk_GENERAL_NAME_num(all) : 0;
    names->all = mem_realloc(names->all, (names->n + (size_t)n + 1) * sizeof names->all[0]);
    for (int i = 0; i < n; i++) {
        const GENERAL_NAME *one = sk_GENERAL_NAME_value(all, i);
        int length = one->type == GEN_DNS ? ASN1_STRING_length(one->d.dNSName) : 0;
        if (length <= 0 || length >= NAME_MAX_HERE)
            continue;
        struct name *to = &names->all[names->n++];
        snprintf(to->text, sizeof to->text, "%.*s", length, (const char *)ASN1_STRING_get0_data(one->d.dNSName));
        to->place = place;
        to->rsa = is_rsa(ctx) ? ctx : NULL;
    }
    GENERAL_NAMES_free(all);
}

static void names_free(void *parent, void *p, CRYPTO_EX_DATA *data, int index, long l, void *arg)
{
    struct names *names = p;
    (void)parent, (void)data, (void)index, (void)l, (void)arg;
    if (!names)
        return;
    for (unsigned i = 0; i < names->context_n; i++)
        SSL_CTX_free(names->contexts[i]);
    SSL_CTX_free(names->rsa);
    mem_free(names->contexts);
    mem_free(names->all);
    mem_free(names);
}

static int data_index;
static pthread_once_t data_once = PTHREAD_ONCE_INIT;

static void data_index_make(void)
{
    data_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, names_free);
    ENSURE(data_index > 0);
}

static struct names *names_new(SSL_CTX *const *all, unsigned n)
{
    struct names *names = mem_zalloc(sizeof *names);
    size_t kept = 0;
    names->contexts = mem_alloc(n * sizeof(SSL_CTX *));
    names->context_n = n;
    for (unsigned i = 0; i < n; i++) {
        SSL_CTX_up_ref(all[i]);
        names->contexts[i] = all[i];
        add(names, all[i], i);
    }
    qsort(names->all, names->n, sizeof names->all[0], by_text_and_place);
    for (size_t i = 0; i < names->n; i++) {
        if (kept == 0 || by_text(&names->all[kept - 1], &names->all[i]) != 0)
            names->all[kept++] = names->all[i];
        else if (!names->all[kept - 1].rsa)
            names->all[kept - 1].rsa = names->all[i].rsa;
    }
    names->n = kept;
    return names;
}

int tls_names_set(SSL_CTX *front, SSL_CTX *const *all, unsigned n)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(all[0], &chain);
    if (SSL_CTX_use_cert_and_key(front, SSL_CTX_get0_certificate(all[0]), SSL_CTX_get0_privatekey(all[0]), chain, 1) !=
        1)
        return ERR_INVALID;
    pthread_once(&data_once, data_index_make);
    struct names *names = names_new(all, n);
    ENSURE(SSL_CTX_set_ex_data(front, data_index, names) == 1);
    SSL_CTX_set_tlsext_servername_callback(front, asked);
    SSL_CTX_set_tlsext_servername_arg(front, names);
    return 0;
}

int tls_names_set_with_rsa(SSL_CTX *front, SSL_CTX *const *all, unsigned n, SSL_CTX *spare)
{
    int rc = tls_names_set(front, all, n);
    if (rc)
        return rc;
    struct names *names = SSL_CTX_get_ex_data(front, data_index);
    names->with_rsa = true;
    for (size_t i = 0; i < names->n && !names->rsa; i++)
        if (names->all[i].place == 0)
            names->rsa = names->all[i].rsa;
    if (!names->rsa)
        names->rsa = spare;
    if (names->rsa)
        SSL_CTX_up_ref(names->rsa);
    return 0;
}

SSL_CTX *tls_names_find(SSL_CTX *front, const char *text)
{
    const struct names *names = SSL_CTX_get_ex_data(front, data_index);
    const struct name *name = find_any(names, text);
    return names->contexts[name ? name->place : 0];
}
