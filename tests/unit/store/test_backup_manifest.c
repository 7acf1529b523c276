/* Manifests whose checksum is right, but whose numbers cannot be. */
#include "store/backup/manifest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

/* Times the size of an entry, such a count wraps to the size of a small file, and so does the array that is allocated for it. */
static void counts_that_overflow_are_corrupt(void **state)
{
    const struct manifest cases[] = {{.chunks = (1ULL << 61) + 1}, {.bodies = (1ULL << 58) + 1}, {.state = UINT64_MAX}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct manifest parsed;
        struct buf text = {0};
        manifest_write(&cases[i], &text);
        assert_int_equal(manifest_read(buf_slice(&text), &parsed), ERR_CORRUPT);
        buf_close(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(counts_that_overflow_are_corrupt)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
