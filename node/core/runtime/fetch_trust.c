/* The CA certificates that verify HTTPS servers. Any thread. */
#include "node/core/runtime/fetch.h"

#include "io/pem.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>

int fetch_trust(SSL_CTX **ctx, const char *ca_file)
{
    *ctx = SSL_CTX_new(TLS_client_method());
    if (!*ctx)
        return ERR_NOMEM;
    bool loaded = ca_file ? pem_trust_load(*ctx, ca_file, NULL) == 0 : SSL_CTX_set_default_verify_paths(*ctx) == 1;
    ERR_clear_error();
    return loaded ? 0 : ERR_INVALID;
}

int fetch_trust_pem(SSL_CTX **ctx, struct slice pem)
{
    *ctx = SSL_CTX_new(TLS_client_method());
    if (!*ctx)
        return ERR_NOMEM;
    if (pem.n == 0 || pem.n > INT_MAX)
        return ERR_INVALID;
    char empty_pass_phrase[] = ""; /* without one, OpenSSL would prompt at the terminal */
    BIO *in = BIO_new_mem_buf(pem.p, (int)pem.n);
    STACK_OF(X509_INFO) *all = in ? PEM_X509_INFO_read_bio(in, NULL, NULL, empty_pass_phrase) : NULL;
    unsigned added = 0;
    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        X509 *certificate = sk_X509_INFO_value(all, i)->x509;
        added += certificate && X509_STORE_add_cert(SSL_CTX_get_cert_store(*ctx), certificate) == 1;
    }
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(in);
    ERR_clear_error();
    return added ? 0 : ERR_INVALID;
}
