/* Any octets as what a certificate authority answers: nothing leads elsewhere, and nothing is kept that cannot be printed. */
#include "base/mem.h"
#include "protocol/acme/acme.h"
#include "tests/fuzz/fuzz.h"

static const char directory[] = "https://ca.test/d";

/* P-256, with the private number 1 (RFC 5915), so that seeds can have certificates for it. */
static const uint8_t key_der[] = {0x30, 0x31, 2,    1,    1,    4,    32,   [38] = 1, 0xa0, 10,
                                  6,    8,    0x2a, 0x86, 0x48, 0xce, 0x3d, 3,        1,    7};

static void url_check(const char *url)
{
    ENSURE(!url[0] || acme_url_is_allowed(directory, url));
    for (; *url; url++)
        ENSURE(*url > ' ' && *url < 127 && *url != '"' && *url != '\\');
}

static void refusal_check(const struct acme_refusal *r)
{
    for (const char *p = r->detail; *p; p++)
        ENSURE(*p >= ' ' && *p < 127 && *p != ';');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static struct acme_key *key;
    struct slice in = slice_make(data, n);
    struct acme_directory d;
    struct acme_order o;
    struct acme_authorization a;
    struct acme_refusal r;
    struct acme_certificate c;
    struct buf out = {0};
    struct acme_window w;
    char nonce[ACME_NONCE_MAX], id[ACME_RENEWAL_ID_MAX];
    ENSURE(key || acme_key_read(slice_make(key_der, sizeof key_der), &key) == 0);
    if (acme_directory_read(directory, in, &d) == 0) {
        url_check(d.nonce);
        url_check(d.account);
        url_check(d.order);
        url_check(d.renewal);
    }
    if (acme_order_read(directory, in, &o) == 0) {
        url_check(o.authorization);
        url_check(o.finalize);
        url_check(o.certificate);
        refusal_check(&o.refusal);
    }
    if (acme_authorization_read(directory, in, &a) == 0) {
        url_check(a.challenge);
        refusal_check(&a.refusal);
    }
    ENSURE(acme_window_read(in, &w) || w.start_ms < w.end_ms);
    ENSURE(acme_renewal_id(in, id, &c) == (id[0] != 0));
    acme_refusal_read(in, &r);
    refusal_check(&r);
    if (acme_chain_read(key, "mail.test", in, &c, &out, NULL) == 0) {
        ENSURE(c.from_ms < c.ends_ms && slice_istarts(buf_slice(&out), SLICE_LITERAL("-----BEGIN CERTIFICATE-----")));
        ENSURE(acme_certificate_check(&c, c.from_ms, NULL) == 0 && acme_certificate_check(&c, c.ends_ms, NULL) != 0);
    }
    ENSURE(!acme_nonce_take(in, nonce) || strlen(nonce) == n);
    buf_close(&out);
    return 0;
}
