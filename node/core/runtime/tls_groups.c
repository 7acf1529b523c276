#include "node/core/runtime/tls_groups.h"

#include <openssl/err.h>

#define FAST "X25519:P-256"
#define SLOW "X448:P-384:P-521"
#define FINITE_FIELD "ffdhe2048:ffdhe3072:ffdhe4096:ffdhe6144:ffdhe8192"

enum { GROUP_X25519 = 29 };

/* For OpenSSL 3.5 and later, which asks for another key share rather than use a group after a later slash. */
static const char ranked[] = "X25519MLKEM768:SecP256r1MLKEM768:SecP384r1MLKEM1024/" FAST "/" SLOW "/" FINITE_FIELD;
static const char unranked[] = FAST ":" SLOW ":" FINITE_FIELD;

static bool offers_x25519(SSL *ssl)
{
    const unsigned char *list = NULL;
    size_t length = 0;
    if (!SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_groups, &list, &length))
        return false;
    /* NamedGroup named_group_list<2..2^16-1>; OpenSSL validates it after the callback. */
    for (size_t at = 2; at + 2 <= length; at += 2)
        if (list[at] == 0 && list[at + 1] == GROUP_X25519)
            return true;
    return false;
}

/* Before 3.5, OpenSSL takes any TLS 1.3 key share that it supports, whatever the server prefers. Without the slow groups it sends a
 * HelloRetryRequest for X25519 instead. A P-256 share is still taken, as it costs less than the round trip. */
static int hello_received(SSL *ssl, int *alert_r, void *)
{
    if (offers_x25519(ssl) && SSL_set1_groups_list(ssl, FAST) != 1) {
        *alert_r = SSL_AD_INTERNAL_ERROR;
        return SSL_CLIENT_HELLO_ERROR;
    }
    return SSL_CLIENT_HELLO_SUCCESS;
}

void tls_groups_set(SSL_CTX *ctx)
{
    /* If both fail, as with a FIPS provider that lacks X25519, the system's groups stay. */
    if (SSL_CTX_set1_groups_list(ctx, ranked) != 1 && SSL_CTX_set1_groups_list(ctx, unranked) == 1)
        SSL_CTX_set_client_hello_cb(ctx, hello_received, NULL);
    ERR_clear_error();
}

void tls_groups_set_fast(SSL_CTX *ctx)
{
    if (SSL_CTX_set1_groups_list(ctx, FAST) != 1)
        ERR_clear_error();
}
