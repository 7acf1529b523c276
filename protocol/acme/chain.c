#include "protocol/acme/internal.h"

#include "base/base64.h"
#include "base/utc.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

enum { CLOCKS_MS = 3600 * 1000 };

static int64_t time_of(const ASN1_TIME *t)
{
    struct tm tm = {0};
    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* What is wrong with the name's own certificate, or NULL. */
static const char *own_check(const struct acme_key *k, const char *name, X509 *x, struct acme_certificate *c)
{
    c->from_ms = time_of(X509_get0_notBefore(x));
    c->ends_ms = time_of(X509_get0_notAfter(x));
    if (EVP_PKEY_eq(X509_get0_pubkey(x), k->pkey) != 1)
        return "it does not match the private key";
    if (X509_check_host(x, name, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) != 1)
        return "it does not match the host name";
    return c->ends_ms > c->from_ms ? NULL : "its validity period is empty";
}

int acme_chain_read(const struct acme_key *k, const char *name, struct slice pem, struct acme_certificate *c,
                    struct buf *out, struct err_detail *e)
{
    BIO *in = BIO_new_mem_buf(pem.p, (int)pem.n), *text = BIO_new(BIO_s_mem());
    const char *wrong = NULL;
    char *written;
    unsigned n = 0;
    X509 *x;
    ENSURE(in && text);
    while (!wrong && (x = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL) {
        wrong = n == ACME_CHAIN_MAX ? "its chain is too long" : n == 0 ? own_check(k, name, x, c) : NULL;
        ENSURE(PEM_write_bio_X509(text, x) == 1);
        X509_free(x);
        n++;
    }
    if (n == 0)
        wrong = "it is not in PEM format";
    ERR_clear_error(); /* the end of the text is an error to the reader */
    long length = BIO_get_mem_data(text, &written);
    if (!wrong)
        buf_append(out, written, (size_t)length);
    BIO_free(in);
    BIO_free(text);
    return wrong ? err_set(e, ERR_PROTOCOL, "the issued certificate cannot be used: %s", wrong) : 0;
}

int acme_certificate_check(const struct acme_certificate *c, int64_t now_ms, struct err_detail *e)
{
    bool over = c->ends_ms <= now_ms;
    char day[UTC_TEXT_SIZE];
    if (!over && c->from_ms <= now_ms + CLOCKS_MS)
        return 0;
    utc_text(over ? c->ends_ms : c->from_ms, UTC_DAY, day);
    return err_set(e, ERR_PROTOCOL, "the issued certificate %s %s: check the clocks of this node and of the CA",
                   over ? "expired on" : "is not valid before", day);
}

/* Appends nothing if the certificate has no id. */
static void renewal_id_put(X509 *x, struct buf *out)
{
    enum { HEADER = 2, SHORT_FORM_MAX = 127 }; /* of DER: tag and length */
    const ASN1_OCTET_STRING *issuer = X509_get0_authority_key_id(x);
    unsigned char *serial = NULL;
    int n = i2d_ASN1_INTEGER(X509_get0_serialNumber(x), &serial);
    if (issuer && n > HEADER && n <= HEADER + SHORT_FORM_MAX) {
        base64url_encode(slice_make(ASN1_STRING_get0_data(issuer), (size_t)ASN1_STRING_length(issuer)), out);
        buf_append_byte(out, '.');
        base64url_encode(slice_make(serial + HEADER, (size_t)n - HEADER), out);
    }
    OPENSSL_free(serial);
}

bool acme_renewal_id(struct slice pem, char id_r[ACME_RENEWAL_ID_MAX], struct acme_certificate *c)
{
    AUTO_BUF id = {};
    BIO *in = BIO_new_mem_buf(pem.p, (int)pem.n);
    X509 *x = in ? PEM_read_bio_X509(in, NULL, NULL, NULL) : NULL;
    if (x) {
        c->from_ms = time_of(X509_get0_notBefore(x));
        c->ends_ms = time_of(X509_get0_notAfter(x));
        renewal_id_put(x, &id);
    }
    size_t n = buf_len(&id) < ACME_RENEWAL_ID_MAX ? buf_len(&id) : 0;
    slice_copy(id_r, ACME_RENEWAL_ID_MAX, slice_first(buf_slice(&id), n));
    X509_free(x);
    BIO_free(in);
    ERR_clear_error();
    return n > 0;
}
