#include "node/identity/directory/ldap/client_cert.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <time.h>

/* The empty passphrase keeps OpenSSL from prompting for one. */
static X509 *certificate_next(BIO *in)
{
    return PEM_read_bio_X509(in, NULL, NULL, "");
}

static bool chain_use(const char *pem, SSL *tls)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    X509 *certificate = certificate_next(in);
    bool used = certificate && SSL_use_certificate(tls, certificate) == 1;
    X509_free(certificate);
    while (used && (certificate = certificate_next(in))) {
        used = SSL_add1_chain_cert(tls, certificate) == 1;
        X509_free(certificate);
    }
    BIO_free(in);
    return used;
}

static EVP_PKEY *key_read(struct slice pem)
{
    BIO *in = pem.n ? BIO_new_mem_buf(pem.p, (int)pem.n) : NULL;
    EVP_PKEY *key = in ? PEM_read_bio_PrivateKey(in, NULL, NULL, "") : NULL;
    BIO_free(in);
    return key;
}

int ldap_client_cert_use(const struct ldap_config *config, SSL *tls, struct err_detail *e)
{
    EVP_PKEY *key = key_read(buf_slice(&config->unsealed_key));
    int rc = 0;
    if (!key)
        rc = err_set(e, ERR_INVALID, "client_key: expected a private key in PEM format, without a passphrase");
    else if (!chain_use(config->client_cert, tls))
        rc = err_set(e, ERR_INVALID, "the client certificate's key or signature is too weak");
    else if (SSL_use_PrivateKey(tls, key) != 1 || SSL_check_private_key(tls) != 1)
        rc = err_set(e, ERR_INVALID, "the client key does not belong to the client certificate");
    EVP_PKEY_free(key);
    ERR_clear_error();
    return rc;
}

int ldap_client_cert_check(const struct ldap_config *config, struct err_detail *e)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *tls = context ? SSL_new(context) : NULL;
    ENSURE(tls);
    int rc = ldap_client_cert_use(config, tls, e);
    SSL_free(tls);
    SSL_CTX_free(context);
    return rc;
}

void ldap_client_cert_describe(const struct ldap_config *config, struct ldap_client_cert *cert_r)
{
    BIO *in = BIO_new_mem_buf(config->client_cert, -1);
    BIO *subject = BIO_new(BIO_s_mem());
    X509 *certificate = certificate_next(in);
    struct tm expires;
    *cert_r = (struct ldap_client_cert){0};
    if (certificate && X509_NAME_print_ex(subject, X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253) > 0)
        BIO_read(subject, cert_r->subject, sizeof cert_r->subject - 1);
    if (certificate && ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expires))
        cert_r->expires_ms = (int64_t)timegm(&expires) * 1000;
    X509_free(certificate);
    BIO_free(subject);
    BIO_free(in);
    ERR_clear_error();
}
