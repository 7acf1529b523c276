/* Any bytes as a message to sign, and to unsubscribe from. The signature verifies however the body is split, and an added From
 * breaks it. */
#include "base/base64.h"
#include "protocol/dkim/internal.h"
#include "protocol/dkim/unsubscribe.h"
#include "tests/fuzz/fuzz_fields.h"

enum { FROM_MAX = 8 }; /* further From fields are not signed, and so count as added */

static struct sign_key *key;
static struct buf record;

static void key_make(void)
{
    struct buf public = {0};
    key = sign_key_make(SIGN_ED25519);
    sign_key_public(key, &public);
    buf_append_str(&record, "v=DKIM1; k=ed25519; p=");
    base64_encode(buf_slice(&public), &record);
    buf_close(&public);
}

static void header_sign(struct slice header, struct slice body, struct buf *out)
{
    uint8_t hash[SIGN_HASH];
    struct dkim_body *hasher = dkim_body_new(true, UINT64_MAX);
    dkim_body_feed(hasher, body);
    dkim_body_end(&hasher, hash);
    dkim_sign(&(struct dkim_signer){SLICE_LITERAL("example.org"), SLICE_LITERAL("s"), key, 1}, header, hash, out);
    fuzz_lines_check(buf_slice(out));
    buf_append_slice(out, header);
}

static void signature_check(struct slice header, struct slice body, struct arena *a)
{
    struct dkim_signature signatures[DKIM_SIGNATURES_MAX];
    struct dkim_bodies bodies = {0};
    struct buf forged = {0};
    const char *why;
    unsigned n = dkim_read(header, a, signatures);
    ENSURE(n > 0 && dkim_is_signed(header));
    dkim_bodies_begin(&bodies, signatures, n);
    for (size_t piece = 1 + header.n % 61; body.n > 0; body = slice_from(body, piece))
        dkim_bodies_feed(&bodies, slice_first(body, piece));
    dkim_bodies_end(&bodies);
    const uint8_t *hash = dkim_bodies_hash(&bodies, signatures);
    ENSURE(dkim_check(signatures, header, hash, buf_slice(&record), NULL, 1, &why) == DKIM_PASS);
    buf_append_str(&forged, "From: forged@example.org\r\n");
    buf_append_slice(&forged, header);
    ENSURE(!dkim_signatures_survive(header, buf_slice(&forged)));
    buf_close(&forged);
}

static void unsubscribe_check(struct slice header)
{
    struct sender_verdict verdict = {0};
    struct buf url = {0};
    ENSURE(unsubscribe_url_find(header, &verdict, &url) != NULL);
    verdict_signer_add(&verdict, SLICE_LITERAL("example.org"));
    const char *why = unsubscribe_url_find(header, &verdict, &url);
    struct slice found = buf_slice(&url);
    ENSURE(why ? found.n == 0 : slice_istarts(found, SLICE_LITERAL("https://")));
    ENSURE(slice_find(found, '\n') == found.n && slice_find(found, '\r') == found.n);
    buf_close(&url);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct arena arena = {0};
    struct buf signed_header = {0};
    struct slice message = fuzz_message_repair(slice_make(data, n), &arena);
    struct slice header = arena_copy(&arena, slice_first(message, header_length(message)));
    struct slice body = slice_from(message, header.n);
    if (!key)
        key_make();
    header_sign(header, body, &signed_header);
    if (dkim_fields_count(buf_slice(&signed_header)) < DKIM_FIELDS_MAX && fuzz_fields_count(header, "From") <= FROM_MAX)
        signature_check(buf_slice(&signed_header), body, &arena);
    unsubscribe_check(buf_slice(&signed_header));
    unsubscribe_check(slice_make(data, n));
    buf_close(&signed_header);
    arena_close(&arena);
    return 0;
}
