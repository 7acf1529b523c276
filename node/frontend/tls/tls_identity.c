#include "node/frontend/tls/tls_identity.h"

#include "base/file.h"
#include "io/certificate.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>
#include <stdio.h>

enum { YEARS = 10 };

static bool names_set(X509 *cert, const char *host)
{
    X509_NAME *name = X509_get_subject_name(cert);
    /* A common name holds at most 64 characters; the alternative name is what clients look at. */
    char cn[65];
    snprintf(cn, sizeof cn, "%s", host);
    struct in6_addr scratch;
    bool address = inet_pton(AF_INET, host, &scratch) == 1 || inet_pton(AF_INET6, host, &scratch) == 1;
    char san[300];
    snprintf(san, sizeof san, "%s:%s", address ? "IP" : "DNS", host);
    return X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const unsigned char *)cn, -1, -1, 0) == 1 &&
           X509_set_issuer_name(cert, name) == 1 && certificate_extend(cert, cert, NID_subject_alt_name, san) &&
           certificate_extend(cert, cert, NID_basic_constraints, "critical,CA:FALSE") &&
           certificate_extend(cert, cert, NID_ext_key_usage, "serverAuth");
}

static X509 *certificate_make(EVP_PKEY *key, const char *host)
{
    X509 *cert = certificate_new(key, YEARS);
    if (cert && names_set(cert, host) && X509_sign(cert, key, EVP_sha256()) > 0)
        return cert;
    X509_free(cert);
    return NULL;
}

static int pem_write(const char *path, EVP_PKEY *key, X509 *cert)
{
    char *text;
    int rc = ERR_IO;
    BIO *pem = BIO_new(BIO_s_secmem());
    if (pem && PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL) == 1 &&
        PEM_write_bio_X509(pem, cert) == 1) {
        const size_t n = (size_t)BIO_get_mem_data(pem, &text);
        rc = err_from_errno(file_replace(path, slice_make(text, n), FILE_DURABLE));
    }
    BIO_free(pem);
    return rc;
}

/* Takes over the key, which is NULL if OpenSSL failed to make one. */
static int identity_write(EVP_PKEY *key, const char *path, const char *host_name, struct err_detail *e)
{
    X509 *cert = key ? certificate_make(key, host_name) : NULL;
    int rc = cert ? pem_write(path, key, cert) : ERR_INVALID;
    if (rc < 0)
        err_set(e, rc, "cannot create a certificate for %s in %s: %s", host_name, path, err_text(rc));
    X509_free(cert);
    EVP_PKEY_free(key);
    return rc;
}

int tls_identity_make(const char *path, const char *host_name, struct err_detail *e)
{
    return identity_write(EVP_EC_gen("P-256"), path, host_name, e);
}

/* Three primes (RFC 8017 3.2) are found several times faster than two, and the node's first start waits for them. */
int tls_identity_make_rsa(const char *path, const char *host_name, struct err_detail *e)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    if (ctx && EVP_PKEY_keygen_init(ctx) == 1 && EVP_PKEY_CTX_set_rsa_keygen_bits(ctx, 2048) == 1 &&
        EVP_PKEY_CTX_set_rsa_keygen_primes(ctx, 3) == 1)
        EVP_PKEY_generate(ctx, &key);
    EVP_PKEY_CTX_free(ctx);
    return identity_write(key, path, host_name, e);
}
