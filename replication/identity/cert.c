/* Certificates and TLS. No name or date in a certificate means anything: it is known by its SHA-256 (trust.h), and replaced by
 * the node itself (core/refresh.c). Its first one signs itself, each other one is signed by the one before, and all are shown:
 * a member that was away while it was replaced knows an older one. Who was not away has forgotten that, so the key of one that
 * was replaced opens nothing there. */
#include "replication/identity/internal.h"

#include "base/hash.h"
#include "io/certificate.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

enum { YEARS = 20, SHOWN_MAX = 24 /* with one a month: who was away for two years joins anew */ };

/* A restored node's first certificate has the time of the restore as its description: encrypted with the cluster's key, in hexadecimal. */
#define PROOF_NAME SLICE_LITERAL("restore time")
enum { PROOF_SIZE = SEAL_EXTRA + sizeof(int64_t) };

static int tls_fail(struct err_detail *e, const char *what)
{
    char text[160];
    ERR_error_string_n(ERR_get_error(), text, sizeof(text));
    ERR_clear_error();
    return err_set(e, ERR_INVALID, "%s: %s", what, text);
}

/* ---- the pair as text ---- */

static X509 *cert_make(EVP_PKEY *key, EVP_PKEY *signer, const char *description)
{
    X509 *cert = certificate_new(key, YEARS);
    X509_NAME *name = cert ? X509_get_subject_name(cert) : NULL;
    if (name &&
        X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_ASC, (const unsigned char *)"merlion", -1, -1, 0) ==
            1 &&
        (!description || X509_NAME_add_entry_by_NID(name, NID_description, MBSTRING_ASC,
                                                    (const unsigned char *)description, -1, -1, 0) == 1) &&
        X509_set_issuer_name(cert, name) == 1 && X509_sign(cert, signer, EVP_sha256()) > 0)
        return cert;
    X509_free(cert);
    return NULL;
}

static bool before_write(BIO *b, const struct trust *t)
{
    bool good = !t || PEM_write_bio_X509(b, t->cert) == 1;
    for (int i = 0; t && good && i < sk_X509_num(t->before) && i < SHOWN_MAX - 2; i++)
        good = PEM_write_bio_X509(b, sk_X509_value(t->before, i)) == 1;
    return good;
}

static int pair_make(const struct trust *t, const char *description, char **pair_r, struct err_detail *e)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = key ? cert_make(key, t ? t->key : key, description) : NULL;
    BIO *b = BIO_new(BIO_s_secmem());
    char *p = NULL;
    int rv = 0;
    if (cert && b && PEM_write_bio_X509(b, cert) == 1 &&
        PEM_write_bio_PKCS8PrivateKey(b, key, NULL, NULL, 0, NULL, NULL) == 1 && before_write(b, t)) {
        long n = BIO_get_mem_data(b, &p);
        *pair_r = mem_strndup(slice_make(p, (size_t)n));
    } else {
        rv = tls_fail(e, "cannot create this node's certificate");
    }
    BIO_free(b);
    X509_free(cert);
    EVP_PKEY_free(key);
    return rv;
}

int identity_pair_make(const struct link_identity *of, char **pair_r, struct err_detail *e)
{
    return pair_make(of ? of->trust : NULL, NULL, pair_r, e); /* its pair is changed by the caller alone */
}

int identity_pair_make_restored(const struct seal_keys *keys, int64_t time_ms, char **pair_r, struct err_detail *e)
{
    uint8_t time[sizeof time_ms];
    char text[2 * PROOF_SIZE + 1];
    struct buf proof = {0};
    struct seal *seal = seal_new(keys);
    put_le64(time, (uint64_t)time_ms);
    seal_close(seal, PROOF_NAME, slice_make(time, sizeof time), &proof);
    hex_encode(buf_slice(&proof), text);
    buf_close(&proof);
    seal_free(&seal);
    return pair_make(NULL, text, pair_r, e);
}

static bool pair_read(const char *pair, struct trust *t)
{
    BIO *b = BIO_new_mem_buf(pair, -1);
    t->cert = b ? PEM_read_bio_X509(b, NULL, NULL, NULL) : NULL;
    t->key = t->cert ? PEM_read_bio_PrivateKey(b, NULL, NULL, NULL) : NULL;
    t->before = sk_X509_new_null();
    for (X509 *x = NULL; t->key && (x = PEM_read_bio_X509(b, NULL, NULL, NULL));)
        ENSURE(sk_X509_push(t->before, x) > 0);
    BIO_free(b);
    return t->key && X509_check_private_key(t->cert, t->key) == 1;
}

static bool pin_of(const X509 *cert, struct pin *pin_r)
{
    unsigned n = 0;
    return X509_digest(cert, EVP_sha256(), pin_r->sha256, &n) == 1 && n == sizeof pin_r->sha256;
}

int identity_pair_pin(const char *pair, struct pin *pin_r)
{
    BIO *b = BIO_new_mem_buf(pair, -1);
    X509 *cert = b ? PEM_read_bio_X509(b, NULL, NULL, NULL) : NULL;
    bool good = cert && pin_of(cert, pin_r);
    X509_free(cert);
    BIO_free(b);
    return good ? 0 : ERR_INVALID;
}

void identity_pin(const struct link_identity *id, struct pin *pin_r)
{
    pthread_mutex_lock(&id->trust->lock);
    ENSURE(pin_of(id->trust->cert, pin_r));
    pthread_mutex_unlock(&id->trust->lock);
}

void identity_pair_drop(struct trust *t)
{
    X509_free(t->cert);
    EVP_PKEY_free(t->key);
    sk_X509_pop_free(t->before, X509_free);
    t->cert = NULL;
    t->key = NULL;
    t->before = NULL;
}

int identity_pair_use(struct trust *t, const char *pair, struct err_detail *e)
{
    struct trust next = {.cert = NULL}, last;
    if (!pair_read(pair, &next)) {
        identity_pair_drop(&next);
        return tls_fail(e, "this node's certificate or key is unusable");
    }
    ERR_clear_error(); /* of the end of the text */
    pthread_mutex_lock(&t->lock);
    last = (struct trust){.cert = t->cert, .key = t->key, .before = t->before};
    t->cert = next.cert;
    t->key = next.key;
    t->before = next.before;
    pthread_mutex_unlock(&t->lock);
    identity_pair_drop(&last);
    return 0;
}

/* ---- TLS between members ---- */

static int pair_show(SSL *ssl, void *trust)
{
    struct trust *t = trust;
    pthread_mutex_lock(&t->lock);
    bool good = SSL_use_certificate(ssl, t->cert) == 1 && SSL_use_PrivateKey(ssl, t->key) == 1 &&
                SSL_set1_chain(ssl, t->before) == 1;
    pthread_mutex_unlock(&t->lock);
    return good;
}

static bool signed_by(X509 *cert, const X509 *signer)
{
    EVP_PKEY *key = X509_get0_pubkey(signer);
    return key && EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_bits(key) == 256 && X509_verify(cert, key) == 1;
}

/* Whose certificate it is (0: nobody's), and by which of those shown that is known. A stranger's costs no signatures. */
static uint64_t owner_of(struct trust *t, uint64_t (*known)(struct trust *t, const struct pin *p), X509 *cert,
                         STACK_OF(X509) * shown, struct pin *pin_r)
{
    X509 *row[SHOWN_MAX] = {cert};
    int n = cert != NULL;
    for (int i = 0; cert && i < sk_X509_num(shown) && n < SHOWN_MAX; i++)
        if (X509_cmp(sk_X509_value(shown, i), cert) != 0) /* it is among them, or not */
            row[n++] = sk_X509_value(shown, i);
    for (int i = 0; i < n; i++) {
        uint64_t id = pin_of(row[i], pin_r) ? known(t, pin_r) : 0;
        if (id == 0)
            continue;
        for (int k = 0; k < i; k++)
            if (!signed_by(row[k], row[k + 1]))
                return 0;
        return id;
    }
    return 0;
}

/* 0: the certificate has no proof of a restore of this cluster. */
static int64_t restore_time_of(struct seal *seal, const X509 *cert)
{
    char text[2 * PROOF_SIZE + 2];
    uint8_t proof[PROOF_SIZE];
    AUTO_BUF time = {};
    const int n = X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_description, text, sizeof text);
    const bool is_valid = n == 2 * PROOF_SIZE && hex_decode(slice_make(text, (size_t)n), proof, sizeof proof) == 0 &&
                          seal_open(seal, PROOF_NAME, slice_make(proof, sizeof proof), &time) == 0;
    return is_valid ? (int64_t)get_le64(buf_slice(&time).p) : 0;
}

/* For identity_peer_restored_ms: OpenSSL keeps no certificate that was rejected. The first one is shown last. */
static void restore_time_note(X509_STORE_CTX *store, const struct trust *t)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    STACK_OF(X509) *shown = X509_STORE_CTX_get0_untrusted(store);
    if (t->seal && !SSL_is_server(ssl) && sk_X509_num(shown) > 0)
        SSL_set_app_data(ssl, (void *)(intptr_t)restore_time_of(t->seal, sk_X509_value(shown, sk_X509_num(shown) - 1)));
}

/* In the place of all that OpenSSL would look at. The other end has proved that it has the key. Of one that was given up
 * nothing is read behind the handshake (links/link.c). */
static int peer_verify(X509_STORE_CTX *store, void *trust)
{
    struct pin pin;
    X509 *cert = X509_STORE_CTX_get0_cert(store);
    STACK_OF(X509) *shown = X509_STORE_CTX_get0_untrusted(store);
    if (owner_of(trust, trust_member, cert, shown, &pin) != 0 || owner_of(trust, trust_lost, cert, shown, &pin) != 0)
        return 1;
    restore_time_note(store, trust);
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

/* ---- join tokens: TLS 1.3 with an external PSK ---- */

static const unsigned char PSK_CIPHER[2] = {0x13, 0x02}; /* TLS_AES_256_GCM_SHA384: the first that both offer */

SSL_SESSION *identity_psk_session(SSL *ssl, const char *secret)
{
    static const char salt[] = "merlion join token";
    unsigned char key[32];
    unsigned n = 0;
    struct buf b = {0};
    buf_append_str(&b, salt);
    buf_append_str(&b, secret);
    SSL_SESSION *s = SSL_SESSION_new();
    const SSL_CIPHER *cipher = SSL_CIPHER_find(ssl, PSK_CIPHER);
    if (!s || !cipher || EVP_Digest(b.base, buf_len(&b), key, &n, EVP_sha256(), NULL) != 1 ||
        SSL_SESSION_set1_master_key(s, key, sizeof key) != 1 || SSL_SESSION_set_cipher(s, cipher) != 1 ||
        SSL_SESSION_set_protocol_version(s, TLS1_3_VERSION) != 1) {
        SSL_SESSION_free(PTR_TAKE(s));
    }
    mem_wipe(key, sizeof key);
    buf_wipe(&b);
    return s;
}

/* A name that is no open invitation's: on with certificates, of which the caller has none. */
static int psk_find(SSL *ssl, const unsigned char *name, size_t n, SSL_SESSION **session_r)
{
    struct trust *t = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    struct invitation i = {0};
    *session_r = NULL;
    if (n != TOKEN_NAME_N || !t->invited || !t->invited(t->invited_arg, slice_make(name, n), &i))
        return 1;
    *session_r = identity_psk_session(ssl, i.secret);
    mem_wipe(i.secret, sizeof i.secret);
    SSL_set_app_data(ssl, (void *)(uintptr_t)token_number(slice_make(name, n)));
    return *session_r != NULL;
}

static int psk_offer(SSL *ssl, const EVP_MD *md, const unsigned char **name_r, size_t *n_r, SSL_SESSION **session_r)
{
    const char *secret = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    *session_r = NULL;
    if (md && !EVP_MD_is_a(md, "SHA384"))
        return 1;
    *session_r = identity_psk_session(ssl, secret);
    *name_r = (const unsigned char *)secret;
    *n_r = TOKEN_NAME_N;
    return *session_r != NULL;
}

/* ---- contexts ---- */

static SSL_CTX *context_make(const SSL_METHOD *method)
{
    SSL_CTX *ctx = SSL_CTX_new(method);
    if (!ctx)
        return NULL;
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    /* Links live for days: resumption would only keep a removed certificate's session usable. */
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    if (SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_max_proto_version(ctx, TLS1_3_VERSION) == 1 && SSL_CTX_set_num_tickets(ctx, 0) == 1)
        return ctx;
    SSL_CTX_free(ctx);
    return NULL;
}

static SSL_CTX *member_context(struct trust *t, const SSL_METHOD *method)
{
    static const unsigned char use[] = "merlion"; /* a PSK is a session to OpenSSL, and a server's have a context */
    SSL_CTX *ctx = context_make(method);
    if (ctx) {
        SSL_CTX_set_session_id_context(ctx, use, sizeof use - 1);
        SSL_CTX_set_app_data(ctx, t);
        SSL_CTX_set_cert_cb(ctx, pair_show, t);
        SSL_CTX_set_cert_verify_callback(ctx, peer_verify, t);
        SSL_CTX_set_psk_find_session_callback(ctx, psk_find);
    }
    return ctx;
}

int identity_contexts_make(struct trust *t, SSL_CTX **client_r, SSL_CTX **server_r, struct err_detail *e)
{
    *client_r = member_context(t, TLS_client_method());
    *server_r = member_context(t, TLS_server_method());
    if (*client_r && *server_r)
        return 0;
    SSL_CTX_free(*client_r);
    SSL_CTX_free(*server_r);
    *client_r = *server_r = NULL;
    return tls_fail(e, "cannot set up TLS between nodes");
}

/* The other end shows a certificate only when it does not know the token. */
static int none_verify(X509_STORE_CTX *store, void *arg)
{
    (void)arg;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

SSL_CTX *identity_psk_context(const SSL_METHOD *method)
{
    SSL_CTX *ctx = context_make(method);
    if (!ctx || SSL_CTX_set_ciphersuites(ctx, "TLS_AES_256_GCM_SHA384") != 1) {
        SSL_CTX_free(ctx);
        return NULL;
    }
    SSL_CTX_set_cert_verify_callback(ctx, none_verify, NULL);
    return ctx;
}

int identity_join_context_make(const char *secret, SSL_CTX **client_r, struct err_detail *e)
{
    *client_r = identity_psk_context(TLS_client_method());
    if (!*client_r)
        return tls_fail(e, "cannot set up TLS to the cluster");
    SSL_CTX_set_app_data(*client_r, (void *)(uintptr_t)secret);
    SSL_CTX_set_psk_use_session_callback(*client_r, psk_offer);
    return 0;
}

/* ---- who is there ---- */

int64_t identity_peer_restored_ms(SSL *ssl)
{
    return ssl && !SSL_is_server(ssl) ? (int64_t)(intptr_t)SSL_get_app_data(ssl) : 0;
}

int identity_peer_check(SSL *ssl, const struct link_identity *id, struct identity_peer *p_r)
{
    *p_r = (struct identity_peer){0};
    if (!ssl)
        return ERR_DENIED;
    X509 *cert = SSL_get1_peer_certificate(ssl);
    if (cert) {
        STACK_OF(X509) *shown = SSL_get_peer_cert_chain(ssl);
        p_r->id = id->trust ? owner_of(id->trust, trust_member, cert, shown, &p_r->pin) : 0;
        if (p_r->id == 0 && id->trust && SSL_is_server(ssl)) /* nobody dials them */
            p_r->lost = (p_r->id = owner_of(id->trust, trust_lost, cert, shown, &p_r->pin)) != 0;
        X509_free(cert);
        return p_r->id ? 0 : ERR_DENIED;
    }
    if (!SSL_session_reused(ssl)) /* "reused": both have proved that they know the token */
        return ERR_DENIED;
    p_r->joins = true;
    p_r->id = SSL_is_server(ssl) ? (uint64_t)(uintptr_t)SSL_get_app_data(ssl) : 0;
    return 0;
}
