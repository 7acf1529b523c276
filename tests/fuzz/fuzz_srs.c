/* Any octets as an address that mail comes back to, and as a sender: what is made of him leads back to him. */
#include "protocol/smtp/srs.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n), domain = SLICE_LITERAL("example.org"), secret = SLICE_LITERAL("secret");
    char made[SRS_ADDRESS_MAX], back[SRS_ADDRESS_MAX];
    (void)srs_read(in, domain, secret, 0, back);
    ENSURE(srs_original(in, back).n <= n);
    struct slice from = slice_from(in, slice_find(in, '@'));
    if (srs_write(in, domain, secret, 0, made) && slice_find(from, '=') == from.n) /* MAIL takes no such domain */
        ENSURE(srs_read(slice_str(made), domain, secret, 0, back) == SRS_GOOD && slice_eq(slice_str(back), in));
    return 0;
}
