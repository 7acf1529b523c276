/* Any bytes as a message whose signatures are checked, and a line of them as the record of the key. */
#include "protocol/dkim/dkim.h"
#include "protocol/mime/results.h"
#include "protocol/mime/text.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n), record = slice_first(in, slice_find(in, '\n'));
    struct slice message = slice_from(in, record.n + 1);
    struct slice header = slice_first(message, header_length(message)), body = slice_from(message, header.n);
    struct dkim_signature s[DKIM_SIGNATURES_MAX];
    struct arena a = {0};
    unsigned found = dkim_read(header, &a, s);
    ENSURE(found <= DKIM_SIGNATURES_MAX);
    for (unsigned i = 0; i < found; i++) {
        uint8_t hash[SIGN_HASH];
        const char *why = NULL;
        struct dkim_body *b = dkim_body_new(s[i].body_relaxed, s[i].length);
        dkim_body_feed(b, body);
        dkim_body_end(&b, hash);
        if (s[i].broken == DKIM_PASS) /* so that more than the body's hash is looked at */
            memcpy(s[i].body_hash, hash, sizeof hash);
        enum dkim_result r = dkim_check(&s[i], header, hash, record, NULL, 0, &why);
        ENSURE(why && (r == DKIM_PASS) == (why[0] == 0));
    }
    (void)results_claim(header, SLICE_LITERAL("mail1.example.org"));
    (void)results_authenticate(header, SLICE_LITERAL("mx.example.org"), SLICE_LITERAL("example.com"));
    arena_close(&a);
    return 0;
}
