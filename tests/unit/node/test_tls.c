#include "node/frontend/tls/tls.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "node/frontend/tls/tls_identity.h"
#include "node/core/cluster/secrets.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const char *folder;

static int setup(void **state)
{
    (void)state;
    folder = folder_make();
    return 0;
}

static X509 *certificate(struct tls *t)
{
    SSL_CTX *ctx = tls_context(t);
    X509 *x = SSL_CTX_get0_certificate(ctx);
    X509_up_ref(x);
    SSL_CTX_free(ctx);
    return x;
}

static void self_signed(void **state)
{
    (void)state;
    struct err_detail e = {{0}};
    struct tls *t, *again;
    struct tls_config c = {.data = folder, .host_name = "mx.example.net"};
    assert_int_equal(tls_new(&c, &t, &e), 0);
    X509 *x = certificate(t);
    assert_int_equal(X509_check_host(x, "mx.example.net", 0, 0, NULL), 1);
    assert_int_equal(X509_check_host(x, "other.example.net", 0, 0, NULL), 0);
    assert_int_equal(EVP_PKEY_get_bits(X509_get0_pubkey(x)), 256);
    assert_int_equal(X509_verify(x, X509_get0_pubkey(x)), 1);
    int64_t years = (tls_not_after(t) - time(NULL)) / (365 * 86400);
    assert_true(years >= 9 && years <= 10);
    struct stat st;
    assert_int_equal(stat(path_in(folder, "tls-selfsigned.pem"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    /* the next start has the same one */
    assert_int_equal(tls_new(&c, &again, &e), 0);
    X509 *y = certificate(again);
    assert_int_equal(X509_cmp(x, y), 0);
    X509_free(x);
    X509_free(y);
    tls_free(&t);
    tls_free(&again);
    assert_null(t);
}

static void long_and_numeric_names(void **state)
{
    (void)state;
    static const char *const names[] = {
        "192.0.2.7", "2001:db8::7", "a-host-name-that-is-longer-than-the-sixty-four-characters-of-a-cn.example.net"};
    struct err_detail e = {{0}};
    for (size_t i = 0; i < 3; i++) {
        const char *path = path_in(folder, "named.pem");
        assert_int_equal(tls_identity_make(path, names[i], &e), 0);
        struct tls *t;
        struct tls_config c = {.certificate = path, .key = path};
        assert_int_equal(tls_new(&c, &t, &e), 0);
        X509 *x = certificate(t);
        assert_int_equal(i < 2 ? X509_check_ip_asc(x, names[i], 0) : X509_check_host(x, names[i], 0, 0, NULL), 1);
        X509_free(x);
        tls_free(&t);
    }
}

static void errors(void **state)
{
    (void)state;
    const char *good = path_in(folder, "good.pem"), *other = path_in(folder, "other.pem"),
               *bad = path_in(folder, "bad.pem");
    struct err_detail e = {{0}};
    assert_int_equal(tls_identity_make(good, "good.test", &e), 0);
    assert_int_equal(tls_identity_make(other, "other.test", &e), 0);
    file_write(bad, "no PEM at all\n");
    const struct tls_config cases[] = {
        {.certificate = "/nonexistent.pem", .key = good},
        {.certificate = good, .key = "/nonexistent.pem"},
        {.certificate = bad, .key = good},
        {.certificate = good, .key = bad},
        {.certificate = good, .key = other},
        {.certificate = good},
        {.data = "/nonexistent", .host_name = "x.test"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct tls *t;
        e.text[0] = 0;
        assert_true(tls_new(&cases[i], &t, &e) < 0);
        assert_null(t);
        assert_true(strlen(e.text) > 0);
        print_message("%s\n", e.text);
    }
}

/* New connections get the new certificate, old ones keep theirs, a broken file changes nothing. */
static void reload(void **state)
{
    (void)state;
    const char *path = path_in(folder, "reload.pem");
    struct err_detail e = {{0}};
    assert_int_equal(tls_identity_make(path, "one.test", &e), 0);
    struct tls *t;
    struct tls_config c = {.certificate = path, .key = path};
    assert_int_equal(tls_new(&c, &t, &e), 0);
    SSL_CTX *old = tls_context(t);
    assert_int_equal(tls_identity_make(path, "two.test", &e), 0);
    assert_int_equal(tls_reload(t, &c, &e), 0);
    X509 *x = certificate(t);
    assert_int_equal(X509_check_host(x, "two.test", 0, 0, NULL), 1);
    X509_free(x);
    assert_int_equal(X509_check_host(SSL_CTX_get0_certificate(old), "one.test", 0, 0, NULL), 1);
    SSL_CTX_free(old);
    assert_int_equal(truncate(path, 20), 0);
    assert_true(tls_reload(t, &c, &e) < 0);
    x = certificate(t);
    assert_int_equal(X509_check_host(x, "two.test", 0, 0, NULL), 1);
    X509_free(x);
    tls_free(&t);
}

static void reload_keeps_a_better_certificate(void **state)
{
    (void)state;
    static const struct {
        const char *before, *after, *cause; /* cause NULL: the new one is taken */
    } rows[] = {{"old.pem middle.pem", "new.pem middle.pem", NULL},
                {"old.pem middle.pem", "expired.pem middle.pem", "has expired"},
                {"old.pem middle.pem", "new.pem", "intermediate"},
                {"old.pem middle.pem", "direct.pem", NULL},
                {"old.pem middle.pem", "root.pem", NULL},
                {"direct.pem root.pem", "new.pem", NULL},
                {"expired.pem middle.pem", "new.pem", NULL},
                {"old.pem", "new.pem", NULL}};
    shell_in(folder, "openssl ecparam -name prime256v1 -genkey -out any.key &&"
                     " openssl req -x509 -key any.key -subj /CN=root -out root.pem &&"
                     " issue() { openssl req -new -key any.key -subj /CN=$1 |"
                     " openssl x509 -req -CA $2.pem -CAkey any.key -days $3 -out $1.pem 2>/dev/null; } &&"
                     " issue middle root 9 && issue direct root 9 && issue old middle 9 && issue new middle 9 &&"
                     " issue expired middle -1");
    char *path = mem_strdup(path_in(folder, "live.pem")), *key = mem_strdup(path_in(folder, "any.key"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct tls_config c = {.certificate = path, .key = key};
        struct err_detail e = {{0}};
        struct tls *t;
        shell_in(folder, "cat %s >live.pem", rows[i].before);
        assert_int_equal(tls_new(&c, &t, &e), 0);
        X509 *before = certificate(t);
        shell_in(folder, "cat %s >live.pem", rows[i].after);
        assert_int_equal(tls_reload(t, &c, &e), rows[i].cause ? ERR_CONFLICT : 0);
        assert_true(!rows[i].cause || strstr(e.text, rows[i].cause));
        X509 *after = certificate(t);
        assert_int_equal(X509_cmp(before, after) == 0, rows[i].cause != NULL);
        X509_free(before);
        X509_free(after);
        tls_free(&t);
    }
    mem_free(path);
    mem_free(key);
}

/* As the cluster's certificates come: a chain, and a key as DER. */
static struct tls_given given(const char *name, struct buf *chain, struct buf *key)
{
    const char *path = path_in(folder, "given.pem");
    struct err_detail e;
    unsigned char *der = NULL;
    char text[8192];
    assert_int_equal(tls_identity_make(path, name, &e), 0);
    FILE *f = fopen(path, "r");
    size_t n = fread(text, 1, sizeof text - 1, f);
    rewind(f);
    EVP_PKEY *pkey = PEM_read_PrivateKey(f, NULL, NULL, NULL);
    fclose(f);
    text[n] = 0;
    buf_append_str(chain, strstr(text, "-----BEGIN CERTIFICATE"));
    int length = i2d_PrivateKey(pkey, &der);
    buf_append(key, der, (size_t)length);
    OPENSSL_free(der);
    EVP_PKEY_free(pkey);
    return (struct tls_given){buf_slice(chain), buf_slice(key)};
}

/* A handshake with t over memory. Returns whether the session was resumed; *session_r: what the client may offer next
 * time, in place of what it offered. */
static bool handshake(struct tls *t, int version, const char *name, SSL_SESSION **session_r)
{
    SSL_CTX *server_ctx = tls_context(t), *client_ctx = SSL_CTX_new(TLS_client_method());
    SSL *server = SSL_new(server_ctx), *client = SSL_new(client_ctx);
    BIO *a, *b;
    char byte = 'x';
    assert_int_equal(BIO_new_bio_pair(&a, 0, &b, 0), 1);
    SSL_set_bio(server, a, a);
    SSL_set_bio(client, b, b);
    SSL_set_accept_state(server);
    SSL_set_connect_state(client);
    SSL_set_max_proto_version(client, version);
    if (name)
        assert_int_equal(SSL_set_tlsext_host_name(client, name), 1);
    if (*session_r)
        assert_int_equal(SSL_set_session(client, *session_r), 1);
    for (int i = 0; i < 10; i++) {
        SSL_do_handshake(client);
        SSL_do_handshake(server);
    }
    assert_int_equal(SSL_write(server, &byte, 1), 1);
    assert_int_equal(SSL_read(client, &byte, 1), 1); /* and with it the ticket of TLS 1.3 */
    bool resumed = SSL_session_reused(client);
    assert_int_equal(SSL_session_reused(server), resumed);
    SSL_SESSION_free(*session_r);
    *session_r = SSL_get1_session(client);
    SSL_shutdown(client); /* or the session would not be taken again */
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(client_ctx);
    SSL_CTX_free(server_ctx);
    return resumed;
}

/* Two nodes of a cluster, and one of another. */
static void tickets(void **state)
{
    (void)state;
    static const int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
    struct err_detail e = {{0}};
    struct secrets *secrets[3];
    struct tls *t[3];
    struct tls_config c[3];
    struct buf told = {0};
    uint64_t refused[2];
    for (int i = 0; i < 3; i++) {
        secrets[i] = secrets_new();
        c[i] = (struct tls_config){.data = folder, .host_name = "mx.test", .secrets = secrets[i]};
        assert_int_equal(tls_new(&c[i], &t[i], &e), 0);
    }
    struct secret made[SECRETS_MAX];
    int64_t now = clock_steady_ms();
    assert_int_equal(secrets_get(secrets[0], now, made), 1);
    secrets_write(secrets[0], now, &told);
    secrets_read(secrets[1], now, &(struct reader){.in = buf_slice(&told)});
    /* The second name has a certificate of its own. */
    static const char *const asked[] = {NULL, "b.test"};
    struct buf chains[2] = {{0}}, keys[2] = {{0}};
    const struct tls_given all[] = {given("a.test", &chains[0], &keys[0]), given("b.test", &chains[1], &keys[1])};
    for (int i = 0; i < 3; i++)
        tls_given_set(t[i], all, 2, refused);
    for (int i = 0; i < 4; i++) {
        SSL_SESSION *session = NULL;
        int version = versions[i % 2];
        const char *name = asked[i / 2];
        assert_false(handshake(t[0], version, name, &session));
        assert_true(handshake(t[0], version, name, &session));
        assert_true(handshake(t[1], version, name, &session));
        assert_true(handshake(t[0], version, name, &session));
        assert_int_equal(tls_reload(t[1], &c[1], &e), 0); /* another context, the same secrets */
        assert_true(handshake(t[1], version, name, &session));
        assert_false(handshake(t[2], version, name, &session));
        SSL_SESSION_free(session);
    }
    for (int i = 0; i < 2; i++) {
        buf_close(&chains[i]);
        buf_close(&keys[i]);
    }
    buf_close(&told);
    for (int i = 0; i < 3; i++) {
        tls_free(&t[i]);
        secrets_free(&secrets[i]);
    }
}

/* Whom a client sees that asks for that name (NULL: for none). */
static const char *seen(struct tls *t, const char *name)
{
    static char common[80];
    SSL_CTX *server_ctx = tls_context(t), *client_ctx = SSL_CTX_new(TLS_client_method());
    SSL *server = SSL_new(server_ctx), *client = SSL_new(client_ctx);
    BIO *a, *b;
    assert_int_equal(BIO_new_bio_pair(&a, 0, &b, 0), 1);
    SSL_set_bio(server, a, a);
    SSL_set_bio(client, b, b);
    SSL_set_accept_state(server);
    SSL_set_connect_state(client);
    if (name)
        assert_int_equal(SSL_set_tlsext_host_name(client, name), 1);
    for (int i = 0; i < 10; i++) {
        SSL_do_handshake(client);
        SSL_do_handshake(server);
    }
    X509 *x = SSL_get0_peer_certificate(client);
    assert_non_null(x);
    X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_commonName, common, sizeof common);
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(client_ctx);
    SSL_CTX_free(server_ctx);
    return common;
}

/* Files win, then what the cluster has, then the generated one. */
static void names(void **state)
{
    (void)state;
    struct err_detail e = {{0}};
    struct buf chains[3] = {{0}}, keys[3] = {{0}};
    const struct tls_given all[] = {given("a.test", &chains[0], &keys[0]), given("*.wild.test", &chains[1], &keys[1]),
                                    given("file.test", &chains[2], &keys[2])};
    struct tls *t;
    uint64_t refused[2];
    struct tls_config generated = {.data = folder, .host_name = "own.test"};
    assert_int_equal(tls_new(&generated, &t, &e), 0);
    const char *own = seen(t, NULL); /* of an earlier test */
    assert_string_not_equal(own, "a.test");
    tls_given_set(t, all, 3, refused);
    assert_true(refused[0] == 0 && refused[1] == 0);
    static const struct {
        const char *asked, *generated, *files;
    } rows[] = {{NULL, "a.test", "first.test"},          {"a.test", "a.test", "a.test"},
                {"A.TEST", "a.test", "a.test"},          {"b.wild.test", "*.wild.test", "*.wild.test"},
                {"wild.test", "a.test", "first.test"},   {"c.b.wild.test", "a.test", "first.test"},
                {"file.test", "file.test", "file.test"}, {"second.test", "a.test", "second.test"},
                {"own.test", "a.test", "first.test"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(seen(t, rows[i].asked), rows[i].generated);

    const char *one = path_in(folder, "one.pem"), *two = path_in(folder, "two.pem");
    assert_int_equal(tls_identity_make(one, "first.test", &e), 0);
    assert_int_equal(tls_identity_make(two, "second.test", &e), 0);
    struct tls_files more = {(char *)(uintptr_t)two, (char *)(uintptr_t)two};
    struct tls_config files = {.certificate = one, .key = one, .more = &more, .more_n = 1};
    assert_int_equal(tls_reload(t, &files, &e), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(seen(t, rows[i].asked), rows[i].files);

    /* One that cannot be used takes nothing from the others. */
    const struct tls_given mixed[] = {{all[0].chain, all[1].key}, all[1], all[2]};
    assert_int_equal(tls_given_check(&mixed[0], &e), ERR_INVALID);
    assert_int_equal(tls_given_check(&mixed[1], &e), 0);
    tls_given_set(t, mixed, 3, refused);
    assert_true(refused[0] == 1 && refused[1] == 0);
    assert_string_equal(seen(t, "a.test"), "first.test");
    assert_string_equal(seen(t, "file.test"), "file.test");
    tls_given_set(t, NULL, 0, refused);
    assert_string_equal(seen(t, "a.test"), "first.test");
    for (int i = 0; i < 3; i++) {
        buf_close(&chains[i]);
        buf_close(&keys[i]);
    }
    tls_free(&t);
}

/* "SUITE COMMON-NAME" of a handshake, or "". suites NULL: a TLS 1.3 client. Takes over server_ctx. */
static const char *negotiated(SSL_CTX *server_ctx, const char *name, const char *suites, const char *signatures)
{
    static char text[200];
    char common[80];
    SSL_CTX *client_ctx = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_security_level(client_ctx, 0); /* so that it offers whatever it is told to */
    SSL *server = SSL_new(server_ctx), *client = SSL_new(client_ctx);
    BIO *a, *b;
    assert_int_equal(BIO_new_bio_pair(&a, 0, &b, 0), 1);
    SSL_set_bio(server, a, a);
    SSL_set_bio(client, b, b);
    SSL_set_accept_state(server);
    SSL_set_connect_state(client);
    assert_true(!name || SSL_set_tlsext_host_name(client, name));
    assert_true(!suites || (SSL_set_max_proto_version(client, TLS1_2_VERSION) && SSL_set_cipher_list(client, suites)));
    assert_true(!signatures || SSL_set1_sigalgs_list(client, signatures));
    for (int i = 0; i < 10; i++) {
        SSL_do_handshake(client);
        SSL_do_handshake(server);
    }
    text[0] = 0;
    if (SSL_is_init_finished(client)) {
        X509_NAME_get_text_by_NID(X509_get_subject_name(SSL_get0_peer_certificate(client)), NID_commonName, common,
                                  sizeof common);
        snprintf(text, sizeof text, "%s %s", SSL_get_cipher_name(client), common);
    }
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(client_ctx);
    SSL_CTX_free(server_ctx);
    return text;
}

static void legacy_clients(void **state)
{
    (void)state;
    static const struct {
        const char *name, *suites, *signatures, *legacy;
        bool strict; /* other listeners negotiate the same */
    } rows[] = {
        {NULL, NULL, "rsa_pss_rsae_sha256:ECDSA+SHA256", "TLS_AES_256_GCM_SHA384 a.test", true},
        {"b.test", "ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-AES128-GCM-SHA256", NULL,
         "ECDHE-ECDSA-AES128-GCM-SHA256 b.test", true},
        {NULL, "ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-AES128-SHA", NULL, "ECDHE-ECDSA-AES128-SHA a.test", false},
        {"b.test", "ECDHE-ECDSA-AES128-SHA256", NULL, "ECDHE-ECDSA-AES128-SHA256 b.test", false},
        {NULL, "ECDHE-RSA-AES128-GCM-SHA256", NULL, "ECDHE-RSA-AES128-GCM-SHA256 own.test", false},
        {"b.test", "ECDHE-RSA-AES256-SHA", "RSA+SHA256", "ECDHE-RSA-AES256-SHA own.test", false},
        {NULL, "AES128-SHA:ECDHE-RSA-AES128-SHA", NULL, "ECDHE-RSA-AES128-SHA own.test", false},
        {"a.test", "AES128-SHA", NULL, "AES128-SHA own.test", false},
        {NULL, "aNULL:eNULL", NULL, "", true},
    };
    struct err_detail e = {{0}};
    struct buf chains[2] = {{0}}, keys[2] = {{0}};
    const struct tls_given all[] = {given("a.test", &chains[0], &keys[0]), given("b.test", &chains[1], &keys[1])};
    struct tls_config c = {.data = folder, .host_name = "own.test", .legacy = true};
    struct tls *t;
    uint64_t refused[2];
    assert_int_equal(tls_new(&c, &t, &e), 0);
    assert_string_equal(negotiated(tls_context_legacy(t), NULL, "AES128-SHA", NULL), "AES128-SHA own.test");
    tls_given_set(t, all, 2, refused);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_string_equal(negotiated(tls_context_legacy(t), rows[i].name, rows[i].suites, rows[i].signatures),
                            rows[i].legacy);
        assert_string_equal(negotiated(tls_context(t), rows[i].name, rows[i].suites, rows[i].signatures),
                            rows[i].strict ? rows[i].legacy : "");
    }

    /* An RSA file for the same name takes the place of the self-signed certificate. */
    const char *ec = path_in(folder, "ec.pem"), *rsa = path_in(folder, "rsa.pem");
    assert_int_equal(tls_identity_make(ec, "file.test", &e), 0);
    assert_int_equal(tls_identity_make_rsa(rsa, "FILE.test", &e), 0);
    struct tls_files more = {(char *)(uintptr_t)rsa, (char *)(uintptr_t)rsa};
    c.certificate = c.key = ec;
    c.more = &more;
    c.more_n = 1;
    assert_int_equal(tls_reload(t, &c, &e), 0);
    assert_string_equal(negotiated(tls_context_legacy(t), NULL, "AES128-SHA", NULL), "AES128-SHA FILE.test");
    assert_string_equal(negotiated(tls_context_legacy(t), "file.test", NULL, NULL), "TLS_AES_256_GCM_SHA384 file.test");
    for (int i = 0; i < 2; i++) {
        buf_close(&chains[i]);
        buf_close(&keys[i]);
    }
    tls_free(&t);
}

/* What is wrong with those that clients see, in words for an operator. */
static void problems(void **state)
{
    (void)state;
    struct err_detail e = {{0}};
    struct tls *t;
    uint64_t refused[2];
    char text[200];
    struct buf chain = {0}, key = {0};
    const struct tls_given one = given("a.test", &chain, &key);
    struct tls_config own = {.data = folder, .host_name = "own.test"};
    const int64_t now = time(NULL), day = 86400;
    assert_int_equal(tls_new(&own, &t, &e), 0);
    assert_int_equal(tls_problem(t, now, text, sizeof text), CONDITION_CERTIFICATE_SELF_SIGNED);
    assert_non_null(strstr(text, "is self-signed, so mail clients do not trust it"));
    tls_given_set(t, &one, 1, refused);
    assert_int_equal(tls_problem(t, now, text, sizeof text), CONDITION_OK);
    assert_string_equal(text, "");
    tls_problem(t, tls_not_after(t) - 13 * day, text, sizeof text);
    assert_non_null(strstr(text, "for a.test expires on 2"));
    assert_int_equal(tls_problem(t, tls_not_after(t), text, sizeof text), CONDITION_CERTIFICATE_VALIDITY);
    assert_non_null(strstr(text, "for a.test expired on 2"));
    tls_problem(t, now - 3 * day, text, sizeof text);
    assert_non_null(strstr(text, "for a.test is not valid before 2"));
    buf_close(&chain);
    buf_close(&key);
    tls_free(&t);
}

/* Without the sync of its directory, a power cut could take back a certificate that clients have already accepted. */
static unsigned directory_syncs;

int fsync(int fd)
{
    struct stat st;
    directory_syncs += fstat(fd, &st) == 0 && S_ISDIR(st.st_mode);
    return (int)syscall(SYS_fsync, fd);
}

static void name_is_durable(void **state)
{
    (void)state;
    const unsigned before = directory_syncs;
    assert_int_equal(tls_identity_make(path_in(folder_make(), "own.pem"), "one.test", NULL), 0);
    assert_int_equal(directory_syncs, before + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(self_signed),
                                       cmocka_unit_test(long_and_numeric_names),
                                       cmocka_unit_test(errors),
                                       cmocka_unit_test(reload),
                                       cmocka_unit_test(reload_keeps_a_better_certificate),
                                       cmocka_unit_test(tickets),
                                       cmocka_unit_test(names),
                                       cmocka_unit_test(legacy_clients),
                                       cmocka_unit_test(problems),
                                       cmocka_unit_test(name_is_durable)};
    return cmocka_run_group_tests(tests, setup, NULL);
}
