#include "protocol/acme/internal.h"

#include "base/base64.h"
#include "base/es256.h"

#include <openssl/hmac.h>
#include <openssl/x509v3.h>
#include <stdio.h>

static void member_put(struct buf *out, const char *name, struct slice octets)
{
    buf_printf(out, "\"%s\":\"", name);
    base64url_encode(octets, out);
    buf_append_byte(out, '"');
}

/* JWS (RFC 7515): what is signed, and the flattened serialization. */
static void signing_input_put(struct buf *out, struct slice head, struct slice payload)
{
    base64url_encode(head, out);
    buf_append_byte(out, '.');
    base64url_encode(payload, out);
}

static void jws_put(struct buf *out, struct slice head, struct slice payload, struct slice signature)
{
    buf_append_byte(out, '{');
    member_put(out, "protected", head);
    buf_append_byte(out, ',');
    member_put(out, "payload", payload);
    buf_append_byte(out, ',');
    member_put(out, "signature", signature);
    buf_append_byte(out, '}');
}

void acme_request_write(const struct acme_key *k, const char *account, const char *nonce, const char *url,
                        struct slice payload, struct buf *out)
{
    AUTO_BUF head = {}, text = {}, signature = {};
    buf_append_str(&head, "{\"alg\":\"ES256\",");
    if (account) {
        buf_printf(&head, "\"kid\":\"%s\"", account);
    } else {
        buf_append_str(&head, "\"jwk\":");
        acme_key_public(k, &head);
    }
    buf_printf(&head, ",\"nonce\":\"%s\",\"url\":\"%s\"}", nonce, url);
    signing_input_put(&text, buf_slice(&head), payload);
    es256_sign(k->pkey, buf_slice(&text), &signature);
    jws_put(out, buf_slice(&head), payload, buf_slice(&signature));
}

static void binding_put(struct buf *out, const struct acme_binding *b)
{
    AUTO_BUF head = {}, key = {}, text = {};
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    buf_printf(&head, "{\"alg\":\"HS256\",\"kid\":\"%s\",\"url\":\"%s\"}", b->id, b->url);
    acme_key_public(b->account_key, &key);
    signing_input_put(&text, buf_slice(&head), buf_slice(&key));
    ENSURE(HMAC(EVP_sha256(), b->mac_key.p, (int)b->mac_key.n, buf_slice(&text).p, buf_len(&text), mac, &n));
    buf_append_str(out, ",\"externalAccountBinding\":");
    jws_put(out, buf_slice(&head), buf_slice(&key), slice_make(mac, n));
}

void acme_account_write(const char *contact, const struct acme_binding *binding, struct buf *out)
{
    buf_append_str(out, "{\"termsOfServiceAgreed\":true");
    if (contact[0])
        buf_printf(out, ",\"contact\":[\"mailto:%s\"]", contact);
    if (binding)
        binding_put(out, binding);
    buf_append_byte(out, '}');
}

void acme_order_write(const char *name, const char *replaces, struct buf *out)
{
    buf_printf(out, "{\"identifiers\":[{\"type\":\"dns\",\"value\":\"%s\"}]", name);
    if (replaces[0])
        buf_printf(out, ",\"replaces\":\"%s\"", replaces);
    buf_append_byte(out, '}');
}

/* PKCS #10 without a subject: the name is where clients look for it. */
void acme_finalize_write(const struct acme_key *k, const char *name, struct buf *out)
{
    char value[300];
    unsigned char *der = NULL;
    X509_REQ *r = X509_REQ_new();
    STACK_OF(X509_EXTENSION) *all = sk_X509_EXTENSION_new_null();
    snprintf(value, sizeof value, "DNS:%s", name);
    X509_EXTENSION *names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, value);
    ENSURE(r && all && names && sk_X509_EXTENSION_push(all, names) == 1 && X509_REQ_add_extensions(r, all) == 1 &&
           X509_REQ_set_pubkey(r, k->pkey) == 1 && X509_REQ_sign(r, k->pkey, EVP_sha256()) > 0);
    int n = i2d_X509_REQ(r, &der);
    ENSURE(n > 0);
    buf_append_byte(out, '{');
    member_put(out, "csr", slice_make(der, (size_t)n));
    buf_append_byte(out, '}');
    OPENSSL_free(der);
    sk_X509_EXTENSION_pop_free(all, X509_EXTENSION_free);
    X509_REQ_free(r);
}
