/* Which certificates TLSA records take: handshakes in memory, with a chain of the test's own. */
#include "base/buf.h"
#include "io/certificate.h"
#include "node/transport/outbound/queue/deliver/dane.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <time.h>

enum subject { LEAF, AUTHORITY, STRANGER, SUBJECTS };

struct rig {
    EVP_PKEY *keys[SUBJECTS];
    X509 *certs[SUBJECTS];
    SSL_CTX *server, *client;
};

static X509 *certificate(EVP_PKEY *key, const char *name, X509 *issuer, EVP_PKEY *signer)
{
    char names[64];
    X509 *c = certificate_new(key, 1);
    assert_non_null(c);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN", MBSTRING_ASC, (const uint8_t *)name, -1, -1, 0);
    X509_set_issuer_name(c, X509_get_subject_name(issuer ? issuer : c));
    snprintf(names, sizeof names, "DNS:%s", name);
    assert_true(certificate_extend(c, issuer ? issuer : c, NID_basic_constraints, issuer ? "CA:FALSE" : "CA:TRUE"));
    assert_true(certificate_extend(c, issuer ? issuer : c, NID_subject_alt_name, names));
    assert_true(X509_sign(c, signer, EVP_sha256()) > 0);
    return c;
}

static void rig_open(struct rig *r)
{
    for (int i = 0; i < SUBJECTS; i++)
        assert_non_null(r->keys[i] = EVP_EC_gen("P-256"));
    r->certs[AUTHORITY] = certificate(r->keys[AUTHORITY], "authority", NULL, r->keys[AUTHORITY]);
    r->certs[STRANGER] = certificate(r->keys[STRANGER], "mx.example", NULL, r->keys[STRANGER]);
    r->certs[LEAF] = certificate(r->keys[LEAF], "mx.example", r->certs[AUTHORITY], r->keys[AUTHORITY]);
    r->server = SSL_CTX_new(TLS_server_method());
    r->client = SSL_CTX_new(TLS_client_method());
    assert_int_equal(SSL_CTX_use_certificate(r->server, r->certs[LEAF]), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey(r->server, r->keys[LEAF]), 1);
    assert_int_equal(SSL_CTX_add1_chain_cert(r->server, r->certs[AUTHORITY]), 1);
    assert_int_equal(SSL_CTX_dane_enable(r->client), 1);
}

static void rig_close(struct rig *r)
{
    for (int i = 0; i < SUBJECTS; i++) {
        X509_free(r->certs[i]);
        EVP_PKEY_free(r->keys[i]);
    }
    SSL_CTX_free(r->server);
    SSL_CTX_free(r->client);
}

/* usage, selector, matching type; cut: octets less than there should be. */
static void record_put(struct buf *out, const struct rig *r, const int how[3], enum subject of, int cut)
{
    uint8_t *der = NULL, digest[EVP_MAX_MD_SIZE];
    int n = how[1] ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(r->certs[of]), &der) : i2d_X509(r->certs[of], &der);
    struct slice data = slice_make(der, (size_t)n);
    unsigned hashed = 0;
    if (how[2]) {
        EVP_Digest(der, (size_t)n, digest, &hashed, how[2] == 2 ? EVP_sha512() : EVP_sha256(), NULL);
        data = slice_make(digest, hashed);
    }
    data.n -= (size_t)cut;
    buf_append_byte(out, (uint8_t)((data.n + 3) >> 8));
    buf_append_byte(out, (uint8_t)(data.n + 3));
    for (int i = 0; i < 3; i++)
        buf_append_byte(out, (uint8_t)how[i]);
    buf_append_slice(out, data);
    OPENSSL_free(der);
}

static bool handshake(SSL *client, SSL *server)
{
    BIO *a, *b;
    assert_int_equal(BIO_new_bio_pair(&a, 65536, &b, 65536), 1);
    SSL_set_bio(client, a, a);
    SSL_set_bio(server, b, b);
    SSL_set_connect_state(client);
    SSL_set_accept_state(server);
    for (int i = 0; i < 10 && !SSL_is_init_finished(client); i++) {
        int rc = SSL_do_handshake(client);
        if (rc != 1 && SSL_get_error(client, rc) != SSL_ERROR_WANT_READ)
            return false;
        SSL_do_handshake(server);
    }
    return SSL_is_init_finished(client);
}

static void test_records(void **state)
{
    static const struct {
        int how[3];
        enum subject of;
        int cut;
        const char *host, *domain;
        bool late; /* the certificates have expired */
        int usable;
        bool taken;
    } table[] = {
        {{3, 1, 1}, LEAF, 0, "mx.example", "example", false, 1, true},
        {{3, 0, 1}, LEAF, 0, "mx.example", "example", false, 1, true},
        {{3, 1, 2}, LEAF, 0, "mx.example", "example", false, 1, true},
        {{3, 0, 0}, LEAF, 0, "mx.example", "example", false, 1, true},
        {{3, 1, 0}, LEAF, 0, "mx.example", "example", false, 1, true},
        {{3, 1, 1}, STRANGER, 0, "mx.example", "example", false, 1, false},
        {{3, 1, 1}, AUTHORITY, 0, "mx.example", "example", false, 1, false},
        /* Neither names nor dates count when the record is the certificate's own. */
        {{3, 1, 1}, LEAF, 0, "other.example", "example", false, 1, true},
        {{3, 1, 1}, LEAF, 0, "mx.example", "example", true, 1, true},
        {{2, 0, 1}, AUTHORITY, 0, "mx.example", "example", false, 1, true},
        {{2, 1, 1}, AUTHORITY, 0, "mx.example", "example", false, 1, true},
        {{2, 0, 1}, AUTHORITY, 0, "other.example", "mx.example", false, 1, true},
        {{2, 0, 1}, AUTHORITY, 0, "other.example", "example", false, 1, false},
        {{2, 0, 1}, AUTHORITY, 0, "mx.example", "example", true, 1, false},
        {{2, 0, 1}, STRANGER, 0, "mx.example", "example", false, 1, false},
        /* What cannot be used asks for TLS alone. */
        {{0, 0, 1}, STRANGER, 0, "mx.example", "example", false, 0, true},
        {{1, 1, 1}, STRANGER, 0, "mx.example", "example", false, 0, true},
        {{3, 1, 9}, STRANGER, 0, "mx.example", "example", false, 0, true},
        {{3, 7, 1}, STRANGER, 0, "mx.example", "example", false, 0, true},
        {{3, 1, 1}, STRANGER, 1, "mx.example", "example", false, 0, true},
        {{3, 0, 0}, STRANGER, 9, "mx.example", "example", false, 0, true},
    };
    struct rig r;
    (void)state;
    rig_open(&r);
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf records = {0};
        SSL *client = SSL_new(r.client), *server = SSL_new(r.server);
        record_put(&records, &r, table[i].how, table[i].of, table[i].cut);
        if (table[i].late)
            X509_VERIFY_PARAM_set_time(SSL_get0_param(client), time(NULL) + 5L * 366 * 86400);
        assert_int_equal(dane_is_by_name(buf_slice(&records)), table[i].how[0] == 2);
        int usable = dane_expect(client, table[i].host, table[i].domain, buf_slice(&records));
        if (usable != table[i].usable || handshake(client, server) != table[i].taken)
            fail_msg("row %zu: %d records can be used; %s", i, usable,
                     X509_verify_cert_error_string(SSL_get_verify_result(client)));
        SSL_free(client);
        SSL_free(server);
        buf_close(&records);
    }
    rig_close(&r);
}

/* One that matches is enough, and one that cannot be used excuses nothing. */
static void test_several(void **state)
{
    static const int end[] = {3, 1, 1}, public[] = {1, 1, 1};
    struct rig r;
    (void)state;
    rig_open(&r);
    for (int right = 0; right < 2; right++) {
        struct buf records = {0};
        SSL *client = SSL_new(r.client), *server = SSL_new(r.server);
        record_put(&records, &r, public, LEAF, 0);
        record_put(&records, &r, end, STRANGER, 0);
        if (right)
            record_put(&records, &r, end, LEAF, 0);
        assert_int_equal(dane_expect(client, "mx.example", "example", buf_slice(&records)), 1 + right);
        assert_int_equal(handshake(client, server), right);
        SSL_free(client);
        SSL_free(server);
        buf_close(&records);
    }
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_records), cmocka_unit_test(test_several)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
