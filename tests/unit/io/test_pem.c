/* PEM files as openssl(1) and editors write them: what loads, and the cause that is named for the rest. */
#include "io/pem.h"

#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <string.h>

static const char *folder;

static int setup(void **state)
{
    (void)state;
    static const char *const commands[] = {
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=ca -keyout ca.key -out ca",
        "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=leaf -keyout key -out csr",
        "openssl x509 -req -in csr -CA ca -CAkey ca.key -out leaf",
        "cat leaf ca >chain; cat ca leaf >reversed; cat key chain >all; cat csr chain >with-csr; : >empty",
        "for f in leaf ca key; do (printf '\\357\\273\\277'; sed 's/$/\\r/' $f) >$f.windows; done",
        "cat leaf.windows ca.windows >chain.windows; tr '\\n' '\\r' <chain >chain.cr",
        "(printf %s \"$(cat leaf)\"; cat ca) >glued; sed 's/^/  /' chain >indented; tr '\\n' ' ' <leaf >one-line",
        "(openssl x509 -in leaf -text; cat ca) >with-text; openssl ec -in key -out key.ec",
        "openssl x509 -in leaf -outform DER -out leaf.der; openssl pkey -in key -outform DER -out key.der",
        "openssl pkcs12 -export -in leaf -inkey key -passout pass:secret -out p12",
        "openssl crl2pkcs7 -nocrl -certfile chain -out p7b; openssl pkey -in key -pubout -out public",
        "openssl pkey -in key -aes128 -passout pass:secret -out key.encrypted",
        "openssl ec -in key -aes128 -passout pass:secret -out key.ec.encrypted",
        "iconv -t UTF-16 leaf >leaf.utf16; iconv -t UTF-16BE key >key.utf16; grep -v '^-' leaf >bare",
        "head -n -2 chain >chain.cut; head -c -4 leaf >leaf.cut; head -n 2 key >key.cut",
        "cat leaf leaf.der >plus-der; cat leaf leaf.utf16 >plus-utf16; cat leaf p7b >plus-p7b",
        "mkdir hashed unhashed; cp ca hashed/ca.pem; cp ca unhashed/ca.pem; openssl rehash hashed",
        "(cat leaf; echo; echo 'From -----BEGIN CERTIFICATE----- on:'; cat ca) >with-prose",
        "sed 's/$/ /' chain >trailing",
        "(cat chain; sed 's/^/# /' ca) >commented; cat leaf.windows ca.windows key.windows >all.windows",
        "(cat leaf; sed 's/^/  /' ca) >ca-indented; (cat leaf; echo; cat ca.windows) >late-bom",
        "sed 's/^/\t/' key >key.indented",
        "sed 3d leaf >leaf.corrupt; sed 2d key >key.corrupt",
        "openssl req -x509 -newkey rsa:512 -noenc -subj /CN=weak -keyout weak.key -out weak",
    };
    folder = folder_make();
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        shell_in(folder, "(%s) 2>/dev/null", commands[i]);
    return 0;
}

static void test_identity_loads(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"chain", "key"},
        {"all", "all"},
        {"chain.windows", "key.windows"},
        {"chain", "key.ec"},
        {"with-text", "key"},
        {"with-csr", "key"},
        {"with-prose", "key"},
        {"commented", "key"},
        {"trailing", "key"},
        {"all.windows", "all.windows"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_detail e = {{0}};
        STACK_OF(X509) *chain = NULL;
        SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
        if (pem_identity_load(ctx, path_in(folder, "%s", rows[i][0]), path_in(folder, "%s", rows[i][1]), NULL, &e))
            fail_msg("%s", e.text);
        assert_int_equal(SSL_CTX_check_private_key(ctx), 1);
        SSL_CTX_get0_chain_certs(ctx, &chain);
        assert_int_equal(sk_X509_num(chain), 1);
        SSL_CTX_free(ctx);
    }
}

static void test_identity_causes(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"reversed", "key", "/reversed: the server's own certificate must come first"},
        {"leaf", "ca.key", "/ca.key: the key does not belong to the certificate"},
        {"leaf", "weak.key", "/weak.key: the key does not belong to the certificate"},
        {"key", "leaf", "/leaf: expected a PRIVATE KEY, but the file has: CERTIFICATE"},
        {"key", "key", "expected a CERTIFICATE, but the file has: PRIVATE KEY"},
        {"leaf", "public", "the file has: PUBLIC KEY"},
        {"leaf", "key.encrypted", "encrypted with a pass phrase"},
        {"leaf", "key.ec.encrypted", "encrypted with a pass phrase"},
        {"leaf.der", "key", "/leaf.der: binary DER"},
        {"leaf", "key.der", "/key.der: binary DER"},
        {"p12", "p12", "PKCS#12"},
        {"p7b", "key", "PKCS#7"},
        {"leaf.utf16", "key", "/leaf.utf16: text in UTF-16"},
        {"leaf", "key.utf16", "/key.utf16: text in UTF-16"},
        {"csr", "key", "the file has: CERTIFICATE REQUEST"},
        {"leaf", "csr", "the file has: CERTIFICATE REQUEST"},
        {"chain.cut", "key", "truncated"},
        {"leaf.cut", "key", "truncated"},
        {"leaf", "key.cut", "/key.cut: a PEM block is truncated"},
        {"leaf.corrupt", "key", "/leaf.corrupt: a CERTIFICATE is corrupt"},
        {"leaf", "key.corrupt", "/key.corrupt: a PRIVATE KEY is corrupt"},
        {"one-line", "key", "does not end in LF"},
        {"chain.cr", "key", "does not end in LF"},
        {"glued", "key", "-----END is not on a line of its own"},
        {"chain", "key.indented", "/key.indented: a -----BEGIN line is indented"},
        {"indented", "key", "is indented"},
        {"ca-indented", "key", "is indented"},
        {"late-bom", "key", "byte order mark"},
        {"bare", "key", "no -----BEGIN line"},
        {"empty", "key", "the file is empty"},
        {"leaf", "missing", "/missing: No such file"},
        {".", "key", "Is a directory"},
        {"weak", "weak.key", "key too small"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_detail e = {{0}};
        SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
        bool key_failed = false;
        int r = pem_identity_load(ctx, path_in(folder, "%s", rows[i][0]), path_in(folder, "%s", rows[i][1]),
                                  &key_failed, &e);
        assert_int_equal(key_failed, strncmp(e.text, "key ", 4) == 0);
        if (r == 0 || !strstr(e.text, rows[i][2]))
            fail_msg("%s, %s: %s", rows[i][0], rows[i][1], e.text);
        SSL_CTX_free(ctx);
    }
}

static void test_trust(void **state)
{
    (void)state;
    static const struct {
        const char *file;
        int certificates;
        const char *cause;
    } rows[] = {
        {"chain", 2, ""},
        {"chain.windows", 2, ""},
        {"all", 2, ""},
        {"leaf.der", 0, "DER"},
        {"leaf.utf16", 0, "UTF-16"},
        {"chain.cut", 0, "truncated"},
        {"empty", 0, "empty"},
        {"indented", 0, "is indented"},
        {"key.encrypted", 0, "expected a CERTIFICATE"},
        {"ca-indented", 0, "is indented"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_detail e = {{0}};
        SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
        int r = pem_trust_load(ctx, path_in(folder, "%s", rows[i].file), &e);
        if ((r == 0) != (rows[i].certificates > 0) || !strstr(e.text, rows[i].cause))
            fail_msg("%s: %s", rows[i].file, e.text);
        assert_int_equal(sk_X509_OBJECT_num(X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx))),
                         rows[i].certificates);
        SSL_CTX_free(ctx);
    }
}

static void test_trust_directory(void **state)
{
    (void)state;
    struct err_detail e = {{0}};
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    X509_STORE_CTX *verify = X509_STORE_CTX_new();
    assert_int_equal(pem_trust_load(ctx, path_in(folder, "unhashed"), &e), ERR_INVALID);
    assert_non_null(strstr(e.text, "openssl rehash"));
    assert_int_equal(pem_trust_load(ctx, path_in(folder, "hashed"), &e), 0);
    assert_int_equal(pem_identity_load(ctx, path_in(folder, "leaf"), path_in(folder, "key"), NULL, &e), 0);
    assert_int_equal(X509_STORE_CTX_init(verify, SSL_CTX_get_cert_store(ctx), SSL_CTX_get0_certificate(ctx), NULL), 1);
    assert_int_equal(X509_verify_cert(verify), 1);
    X509_STORE_CTX_free(verify);
    SSL_CTX_free(ctx);
}

static void test_skipped_parts(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"plus-der", "DER"}, {"plus-utf16", "UTF-16"}, {"plus-p7b", "PKCS#7"}};
    static const char *const complete[] = {"all", "chain.windows", "with-text", "with-csr"};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *cause = pem_skipped_part(path_in(folder, "%s", rows[i][0]));
        if (!cause || !strstr(cause, rows[i][1]))
            fail_msg("%s", rows[i][0]);
    }
    for (size_t i = 0; i < sizeof complete / sizeof complete[0]; i++)
        assert_null(pem_skipped_part(path_in(folder, "%s", complete[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_identity_loads), cmocka_unit_test(test_identity_causes),
                                       cmocka_unit_test(test_trust), cmocka_unit_test(test_trust_directory),
                                       cmocka_unit_test(test_skipped_parts)};
    return cmocka_run_group_tests(tests, setup, NULL);
}
