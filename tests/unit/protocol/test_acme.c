/* ACME: signatures as the RFCs have them, and answers of directories that are broken or lie. */
#include "base/base64.h"
#include "base/mem.h"
#include "protocol/acme/acme.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

/* The key of RFC 7515 A.3, as SEC 1 has it. */
static const char rfc_key[] =
    "MHcCAQEEII6bEJ5xkJi/mASH3x9dd+nLKWBuvtImO19XwhPfhPSyoAoGCCqGSM49AwEHoUQDQgAEf83OJ3D2xF1Bg8vu"
    "b9tLe1gHMzV76e8Tus9uPHvRVEXH8UTNG72bfocs3+257rn0s2ldbqkLJK2KRiMohYjlrQ==";
#define X "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU"
#define Y "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"

static struct acme_key *key_of_rfc(struct buf *der)
{
    struct acme_key *k;
    assert_int_equal(base64_decode(slice_str(rfc_key), 1000, der), 0);
    assert_int_equal(acme_key_read(buf_slice(der), &k), 0);
    return k;
}

static void keys(void **state)
{
    (void)state;
    struct buf der = {0}, out = {0};
    struct acme_key *k = key_of_rfc(&der), *none;
    acme_key_write(k, &out);
    assert_true(slice_eq(buf_slice(&out), buf_slice(&der)));
    buf_clear(&out);
    acme_key_thumbprint(k, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("oKIywvGUpTVTyxMQ3bwIIeQUudfr_CkLMjCE19ECD-U")));
    assert_int_equal(acme_key_read(SLICE_LITERAL("no key"), &none), ERR_INVALID);
    buf_close(&der);
    buf_close(&out);
    acme_key_free(&k);
}

/* A member of the request, decoded. */
static struct buf part(const json_t *request, const char *name)
{
    struct buf out = {0};
    assert_int_equal(base64url_decode(slice_str(json_string_value(json_object_get(request, name))), 10000, &out), 0);
    buf_append_byte(&out, 0);
    return out;
}

/* By OpenSSL's own check of a signature in DER. */
static bool signed_well(const struct buf *der, const json_t *request)
{
    struct buf text = {0}, numbers = part(request, "signature");
    const uint8_t *p = buf_slice(der).p, *n = buf_slice(&numbers).p;
    unsigned char *octets = NULL;
    EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &p, (long)buf_len(der));
    ECDSA_SIG *s = ECDSA_SIG_new();
    assert_int_equal(buf_len(&numbers), 64 + 1);
    ECDSA_SIG_set0(s, BN_bin2bn(n, 32, NULL), BN_bin2bn(n + 32, 32, NULL));
    int length = i2d_ECDSA_SIG(s, &octets);
    buf_printf(&text, "%s.%s", json_string_value(json_object_get(request, "protected")),
               json_string_value(json_object_get(request, "payload")));
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    assert_int_equal(EVP_DigestVerifyInit(ctx, NULL, EVP_sha256(), NULL, key), 1);
    bool good = EVP_DigestVerify(ctx, octets, (size_t)length, buf_slice(&text).p, buf_len(&text)) == 1;
    EVP_MD_CTX_free(ctx);
    OPENSSL_free(octets);
    ECDSA_SIG_free(s);
    EVP_PKEY_free(key);
    buf_close(&text);
    buf_close(&numbers);
    return good;
}

static void requests(void **state)
{
    static const struct {
        const char *account, *payload, *head;
    } rows[] = {
        {NULL, "{\"termsOfServiceAgreed\":true}",
         "{\"alg\":\"ES256\",\"jwk\":{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"" X "\",\"y\":\"" Y
         "\"},\"nonce\":\"abc-_9\",\"url\":\"https://ca.test/x\"}"},
        {"https://ca.test/account/1", "",
         "{\"alg\":\"ES256\",\"kid\":\"https://ca.test/account/1\",\"nonce\":\"abc-_9\",\"url\":\"https://ca.test/"
         "x\"}"},
    };
    struct buf der = {0};
    struct acme_key *k = key_of_rfc(&der);
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf out = {0};
        acme_request_write(k, rows[i].account, "abc-_9", "https://ca.test/x", slice_str(rows[i].payload), &out);
        json_t *request = json_loadb((const char *)buf_slice(&out).p, buf_len(&out), 0, NULL);
        assert_int_equal(json_object_size(request), 3);
        struct buf head = part(request, "protected"), payload = part(request, "payload");
        assert_string_equal((const char *)buf_slice(&head).p, rows[i].head);
        assert_string_equal((const char *)buf_slice(&payload).p, rows[i].payload);
        assert_true(signed_well(&der, request));
        json_decref(request);
        buf_close(&head);
        buf_close(&payload);
        buf_close(&out);
    }
    buf_close(&der);
    acme_key_free(&k);
}

/* One signature in 128 has a number that is shorter, and is filled up. */
static void short_numbers(void **state)
{
    struct buf der = {0};
    struct acme_key *k = key_of_rfc(&der);
    (void)state;
    for (unsigned i = 0; i < 1000; i++) {
        struct buf out = {0};
        acme_request_write(k, "a", "b", "c", (struct slice){0}, &out);
        json_t *request = json_loadb((const char *)buf_slice(&out).p, buf_len(&out), 0, NULL);
        assert_true(signed_well(&der, request));
        json_decref(request);
        buf_close(&out);
    }
    buf_close(&der);
    acme_key_free(&k);
}

static void paths(void **state)
{
    static const struct {
        const char *url;
        bool is_allowed;
    } rows[] = {
        {"https://ca.test:14000/order/1?x=y", true},
        {"HTTPS://CA.test:14000/order/1", true},
        {"https://ca.test:14000", true},
        {"https://ca.test/order/1", false}, /* another port */
        {"https://ca.test:140001/order/1", false},
        {"https://ca.test:14000@evil.test/", false},
        {"https://evil.test/https://ca.test:14000/", false},
        {"http://ca.test:14000/order/1", false},
        {"https://ca.test:14000/a b", false},
        {"https://ca.test:14000/a\r\nHost: evil.test", false},
        {"https://ca.test:14000/a\"b", false},
        {"", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (acme_url_is_allowed("https://ca.test:14000/directory", rows[i].url) != rows[i].is_allowed)
            fail_msg("%s", rows[i].url);
    char nonce[ACME_NONCE_MAX];
    assert_true(acme_nonce_take(SLICE_LITERAL("oFvnlFP1wIhRlYS2jTaXbA"), nonce));
    assert_string_equal(nonce, "oFvnlFP1wIhRlYS2jTaXbA");
    assert_false(acme_nonce_take(SLICE_LITERAL(""), nonce));
    assert_false(acme_nonce_take(SLICE_LITERAL("a\",\"url\":\"b"), nonce));
}

#define CA "https://ca.test"
static const char directory[] = CA "/directory";

static void directories(void **state)
{
    static const struct {
        const char *json;
        int status;
        bool bound;
    } rows[] = {
        {"{\"newNonce\":\"" CA "/n\",\"newAccount\":\"" CA "/a\",\"newOrder\":\"" CA "/o\",\"x\":[]}", 0, false},
        {"{\"newNonce\":\"" CA "/n\",\"newAccount\":\"" CA "/a\",\"newOrder\":\"" CA
         "/o\",\"meta\":{\"externalAccountRequired\":true}}",
         0, true},
        {"{\"newNonce\":\"" CA "/n\",\"newAccount\":\"" CA "/a\",\"newOrder\":\"https://elsewhere.test/o\"}",
         ERR_PROTOCOL, false},
        {"{\"newNonce\":\"" CA "/n\",\"newAccount\":7}", ERR_PROTOCOL, false},
        {"[]", ERR_PROTOCOL, false},
        {"<html>", ERR_PROTOCOL, false},
        {"", ERR_PROTOCOL, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct acme_directory d;
        assert_int_equal(acme_directory_read(directory, slice_str(rows[i].json), &d), rows[i].status);
        assert_int_equal(d.bound, rows[i].bound);
    }
}

#define ORDER(status, more)                                                                                            \
    "{\"status\":\"" status "\",\"authorizations\":[\"" CA "/z/1\"],\"finalize\":\"" CA "/f/1\"" more "}"

static void orders(void **state)
{
    static const struct {
        const char *json;
        int status;
        enum acme_state state;
        const char *certificate, *type;
    } rows[] = {
        {ORDER("pending", ""), 0, ACME_PENDING, "", ""},
        {ORDER("valid", ",\"certificate\":\"" CA "/c/1\""), 0, ACME_VALID, CA "/c/1", ""},
        {ORDER("valid", ""), ERR_PROTOCOL, ACME_VALID, "", ""},
        {ORDER("invalid", ",\"error\":{\"type\":\"urn:ietf:params:acme:error:caa\",\"detail\":\"no\"}"), 0,
         ACME_INVALID, "", "caa"},
        {ORDER("something-new", ""), 0, ACME_INVALID, "", ""},
        {"{\"status\":\"pending\",\"authorizations\":[],\"finalize\":\"" CA "/f\"}", ERR_PROTOCOL, ACME_PENDING, "",
         ""},
        {"{}", ERR_PROTOCOL, ACME_INVALID, "", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct acme_order o;
        assert_int_equal(acme_order_read(directory, slice_str(rows[i].json), &o), rows[i].status);
        assert_int_equal(o.state, rows[i].state);
        assert_string_equal(o.certificate, rows[i].certificate);
        assert_string_equal(o.refusal.type, rows[i].type);
    }
}

static void authorizations(void **state)
{
    struct acme_authorization a;
    struct acme_refusal r;
    (void)state;
    assert_int_equal(
        acme_authorization_read(
            directory,
            SLICE_LITERAL("{\"status\":\"invalid\",\"challenges\":[{\"type\":\"dns-01\",\"url\":\"" CA
                          "/d\"},{\"type\":\"http-01\",\"url\":\"" CA "/h\",\"error\":{\"type\":"
                          "\"urn:ietf:params:acme:error:connection\",\"detail\":\"a; b\\n\\u001b[31m\"}}]}"),
            &a),
        0);
    assert_int_equal(a.state, ACME_INVALID);
    assert_string_equal(a.challenge, CA "/h");
    assert_string_equal(a.refusal.type, "connection");
    assert_string_equal(a.refusal.detail, "a, b  [31m");
    assert_int_equal(
        acme_authorization_read(directory, SLICE_LITERAL("{\"status\":\"pending\",\"challenges\":[]}"), &a), 0);
    assert_string_equal(a.challenge, "");
    assert_int_equal(acme_authorization_read(directory,
                                             SLICE_LITERAL("{\"status\":\"pending\",\"challenges\":[{\"type\":"
                                                           "\"http-01\",\"url\":\"https://elsewhere.test/\"}]}"),
                                             &a),
                     ERR_PROTOCOL);
    acme_refusal_read(SLICE_LITERAL("not JSON"), &r);
    assert_string_equal(r.type, "");
    assert_string_equal(r.detail, "");
}

/* ---- certificates ---- */

static EVP_PKEY *pkey_of(const struct acme_key *k)
{
    struct buf der = {0};
    acme_key_write(k, &der);
    const uint8_t *p = buf_slice(&der).p;
    EVP_PKEY *pkey = d2i_AutoPrivateKey(NULL, &p, (long)buf_len(&der));
    buf_close(&der);
    return pkey;
}

/* For that name and key, by itself, for 90 days; as PEM. */
static void certificate_put(const struct acme_key *k, const char *name, struct buf *out)
{
    char san[100], *text;
    EVP_PKEY *pkey = pkey_of(k);
    X509 *x = X509_new();
    BIO *b = BIO_new(BIO_s_mem());
    snprintf(san, sizeof san, "DNS:%s", name);
    X509_EXTENSION *names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, san);
    X509_set_version(x, X509_VERSION_3);
    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 90 * 86400);
    X509_set_pubkey(x, pkey);
    X509_add_ext(x, names, -1);
    assert_true(X509_sign(x, pkey, EVP_sha256()) > 0);
    assert_int_equal(PEM_write_bio_X509(b, x), 1);
    long n = BIO_get_mem_data(b, &text);
    buf_append(out, text, (size_t)n);
    BIO_free(b);
    X509_EXTENSION_free(names);
    X509_free(x);
    EVP_PKEY_free(pkey);
}

/* The example of RFC 9773 4.1. */
static void renewal_ids(void **state)
{
    (void)state;
    struct acme_key *k = acme_key_make();
    struct acme_certificate c;
    struct buf plain = {0};
    char id[ACME_RENEWAL_ID_MAX], *text;
    certificate_put(k, "mail.test", &plain);
    assert_false(acme_renewal_id(buf_slice(&plain), id, &c));
    assert_false(acme_renewal_id(SLICE_LITERAL("no certificate"), id, &c));
    BIO *in = BIO_new_mem_buf(buf_slice(&plain).p, (int)buf_len(&plain)), *out = BIO_new(BIO_s_mem());
    X509 *x = PEM_read_bio_X509(in, NULL, NULL, NULL);
    EVP_PKEY *pkey = pkey_of(k);
    X509_EXTENSION *issuer =
        X509V3_EXT_conf(NULL, NULL, "authorityKeyIdentifier", "DER:3016801469885B6B87464041E1B37B847BA0AE2CDE01C8D4");
    X509_add_ext(x, issuer, -1);
    ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), 0x87654321);
    assert_true(X509_sign(x, pkey, EVP_sha256()) > 0 && PEM_write_bio_X509(out, x));
    long n = BIO_get_mem_data(out, &text);
    assert_true(acme_renewal_id(slice_make(text, (size_t)n), id, &c));
    assert_string_equal(id, "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE");
    X509_EXTENSION_free(issuer);
    X509_free(x);
    EVP_PKEY_free(pkey);
    BIO_free(in);
    BIO_free(out);
    buf_close(&plain);
    acme_key_free(&k);
}

static void windows(void **state)
{
    static const struct {
        const char *start;
        int64_t ms; /* 0: invalid */
    } rows[] = {
        {"2025-01-02T04:00:00Z", 1735790400000},
        {"2025-01-02t04:00:00.123456789z", 1735790400000},
        {"2025-01-02T06:30:00+02:30", 1735790400000},
        {"2025-01-01T23:00:00-05:00", 1735790400000},
        {"2025-01-03T04:00:00Z", 0}, /* an empty window */
        {"2025-01-02T04:00:00", 0},
        {"2025-13-02T04:00:00Z", 0},
        {"2025-01-02", 0},
    };
    struct acme_window w;
    char json[200];
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        snprintf(json, sizeof json, "{\"suggestedWindow\":{\"start\":\"%s\",\"end\":\"2025-01-03T04:00:00Z\"}}",
                 rows[i].start);
        assert_int_equal(acme_window_read(slice_str(json), &w), rows[i].ms ? 0 : ERR_PROTOCOL);
        assert_true(!rows[i].ms || (w.start_ms == rows[i].ms && w.end_ms == rows[i].ms + 86400000));
    }
    assert_int_equal(acme_window_read(SLICE_LITERAL("{}"), &w), ERR_PROTOCOL);
}

static void chains(void **state)
{
    struct acme_key *k = acme_key_make(), *other = acme_key_make();
    struct acme_certificate c;
    struct err_detail e;
    struct buf pem = {0}, all = {0}, out = {0};
    (void)state;
    certificate_put(k, "mail.test", &pem);
    certificate_put(other, "authority", &pem);
    buf_append_str(&all, "Subject: remarks are not kept\n");
    buf_append_slice(&all, buf_slice(&pem));
    assert_int_equal(acme_chain_read(k, "mail.test", buf_slice(&all), &c, &out, &e), 0);
    assert_true(slice_eq(buf_slice(&out), buf_slice(&pem)));
    assert_int_equal(c.ends_ms - c.from_ms, 90 * (int64_t)86400000);
    /* One that clients would refuse is none; clocks may differ by an hour. */
    assert_int_equal(acme_certificate_check(&c, c.from_ms + 1000, &e), 0);
    assert_int_equal(acme_certificate_check(&c, c.from_ms - 3600 * 1000, &e), 0);
    assert_int_equal(acme_certificate_check(&c, c.from_ms - 3601 * 1000, &e), ERR_PROTOCOL);
    assert_non_null(strstr(e.text, "not valid before 20"));
    assert_int_equal(acme_certificate_check(&c, c.ends_ms - 1, &e), 0);
    assert_int_equal(acme_certificate_check(&c, c.ends_ms, &e), ERR_PROTOCOL);
    assert_non_null(strstr(e.text, "expired on 20"));
    buf_clear(&out);
    assert_int_equal(acme_chain_read(k, "imap.test", buf_slice(&all), &c, &out, &e), ERR_PROTOCOL);
    assert_int_equal(acme_chain_read(other, "mail.test", buf_slice(&all), &c, &out, &e), ERR_PROTOCOL);
    assert_int_equal(acme_chain_read(k, "mail.test", SLICE_LITERAL("<html>"), &c, &out, &e), ERR_PROTOCOL);
    assert_int_equal(acme_chain_read(k, "mail.test", SLICE_LITERAL(""), &c, &out, &e), ERR_PROTOCOL);
    for (unsigned i = 0; i < ACME_CHAIN_MAX; i++)
        buf_append_slice(&all, buf_slice(&pem));
    assert_int_equal(acme_chain_read(k, "mail.test", buf_slice(&all), &c, &out, &e), ERR_PROTOCOL);
    assert_int_equal(buf_len(&out), 0);
    buf_close(&pem);
    buf_close(&all);
    buf_close(&out);
    acme_key_free(&k);
    acme_key_free(&other);
}

static void certificate_requests(void **state)
{
    struct acme_key *k = acme_key_make();
    EVP_PKEY *pkey = pkey_of(k);
    struct buf out = {0};
    (void)state;
    acme_finalize_write(k, "mail.test", &out);
    json_t *all = json_loadb((const char *)buf_slice(&out).p, buf_len(&out), 0, NULL);
    struct buf der = part(all, "csr");
    const uint8_t *p = buf_slice(&der).p;
    X509_REQ *r = d2i_X509_REQ(NULL, &p, (long)buf_len(&der) - 1);
    assert_int_equal(X509_REQ_verify(r, pkey), 1);
    STACK_OF(X509_EXTENSION) *extensions = X509_REQ_get_extensions(r);
    GENERAL_NAMES *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    assert_int_equal(sk_GENERAL_NAME_num(names), 1);
    const ASN1_IA5STRING *name = sk_GENERAL_NAME_value(names, 0)->d.dNSName;
    assert_true(slice_eq(slice_make(ASN1_STRING_get0_data(name), (size_t)ASN1_STRING_length(name)),
                         SLICE_LITERAL("mail.test")));
    GENERAL_NAMES_free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_REQ_free(r);
    json_decref(all);
    buf_close(&der);
    buf_close(&out);
    EVP_PKEY_free(pkey);
    acme_key_free(&k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys),           cmocka_unit_test(requests),    cmocka_unit_test(short_numbers),
        cmocka_unit_test(paths),          cmocka_unit_test(directories), cmocka_unit_test(orders),
        cmocka_unit_test(authorizations), cmocka_unit_test(chains),      cmocka_unit_test(certificate_requests),
        cmocka_unit_test(renewal_ids),    cmocka_unit_test(windows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
