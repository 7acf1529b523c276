#include "node/transport/domain/tlsa.h"

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

enum { USAGE, SELECTOR, MATCHING, DATA }; /* of a record: RFC 6698 2.1 */
enum { USAGE_AUTHORITY = 2, USAGE_END = 3 };
enum { SELECT_ALL, SELECT_KEY };
enum { MATCH_WHOLE, MATCH_SHA256, MATCH_SHA512 };

static X509 *chain_next(struct slice *chain)
{
    const unsigned char *at = chain->p;
    X509 *x = chain->n ? d2i_X509(NULL, &at, (long)chain->n) : NULL;
    if (x)
        *chain = slice_from(*chain, (size_t)(at - chain->p));
    return x;
}

static void data_write(X509 *x, uint8_t selector, uint8_t matching, struct buf *out)
{
    unsigned char *der = NULL, hash[SHA512_DIGEST_LENGTH];
    int n = selector == SELECT_KEY ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x), &der) : i2d_X509(x, &der);
    if (n <= 0)
        return;
    if (matching == MATCH_WHOLE)
        buf_append(out, der, (size_t)n);
    else if (matching == MATCH_SHA256)
        buf_append(out, SHA256(der, (size_t)n, hash), SHA256_DIGEST_LENGTH);
    else
        buf_append(out, SHA512(der, (size_t)n, hash), SHA512_DIGEST_LENGTH);
    OPENSSL_free(der);
}

bool tlsa_text_write(struct slice chain, struct buf *out)
{
    AUTO_BUF data = {};
    X509 *x = chain_next(&chain);
    if (!x)
        return false;
    data_write(x, SELECT_KEY, MATCH_SHA256, &data);
    buf_printf(out, "%d %d %d ", USAGE_END, SELECT_KEY, MATCH_SHA256);
    for (size_t i = 0; i < buf_len(&data); i++)
        buf_printf(out, "%02x", buf_slice(&data).p[i]);
    X509_free(x);
    return true;
}

bool tlsa_chain_is_for(struct slice chain, const char *host)
{
    X509 *x = chain_next(&chain);
    bool named = x && X509_check_host(x, host, 0, 0, NULL) == 1;
    X509_free(x);
    return named;
}

const char *tlsa_chain_objection(struct slice chain, SSL_CTX *trust, const char *host)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    const char *why = "it cannot be read";
    for (X509 *x; (x = chain_next(&chain)) != NULL;)
        if (!sk_X509_push(all, x))
            X509_free(x);
    if (check && X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(trust), sk_X509_value(all, 0), all) == 1) {
        X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(check);
        X509_STORE_CTX_set_default(check, "ssl_server");
        if (X509_VERIFY_PARAM_set1_ip_asc(rules, host) == 1 || X509_VERIFY_PARAM_set1_host(rules, host, 0) == 1)
            why = X509_verify_cert(check) == 1 ? NULL : X509_verify_cert_error_string(X509_STORE_CTX_get_error(check));
    }
    X509_STORE_CTX_free(check);
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
    return why;
}

static bool names(struct slice record, X509 *x)
{
    AUTO_BUF data = {};
    data_write(x, record.p[SELECTOR], record.p[MATCHING], &data);
    return slice_eq(buf_slice(&data), slice_from(record, DATA));
}

bool tlsa_matches(struct slice record, struct slice chain, const char *host, const char *domain)
{
    X509 *x = record.p[SELECTOR] <= SELECT_KEY && record.p[MATCHING] <= MATCH_SHA512 ? chain_next(&chain) : NULL;
    if (!x)
        return false;
    bool found = record.p[USAGE] == USAGE_END && names(record, x);
    bool above = record.p[USAGE] == USAGE_AUTHORITY &&
                 (X509_check_host(x, host, 0, 0, NULL) == 1 || X509_check_host(x, domain, 0, 0, NULL) == 1);
    X509_free(x);
    while (above && !found && (x = chain_next(&chain)) != NULL) {
        found = names(record, x);
        X509_free(x);
    }
    return found;
}
