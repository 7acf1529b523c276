/* When a source lacks too much of a mailbox. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/transfer/import/loss.h"

/* `first` messages came with one command, and the rest with a second. The source lacks `missing` from UID `from` on. */
static void limits(void **state)
{
    static const struct {
        uint32_t stored, first, from, missing;
        bool is_large;
    } cases[] = {
        {0, 0, 0, 0, false},
        {1, 1, 1, 1, true},
        {2, 2, 2, 1, true},
        {3, 3, 2, 1, false},
        {3, 3, 2, 2, true},
        {9, 9, 2, 4, false},
        {19, 19, 2, 5, true},
        {20, 20, 2, 5, false},
        {20, 20, 2, 6, true},
        {100000, 0, 50000, 1000, false},
        {100000, 0, 50000, 1001, true},
        /* later mail does not dilute a loss */
        {5000, 3, 1, 3, true},
        {5000, 20, 2, 6, true},
        {5000, 20, 2, 5, false},
        /* all that a later command brought */
        {103, 100, 101, 3, false},
    };
    (void)state;
    for (size_t k = 0; k < sizeof cases / sizeof cases[0]; k++) {
        struct import_loss l = {0};
        uint32_t end = cases[k].from + cases[k].missing;
        for (uint32_t uid = 1; uid <= cases[k].stored; uid++)
            import_loss_count(&l, uid, uid <= cases[k].first ? 7 : 9, uid >= cases[k].from && uid < end);
        if (import_loss_is_large(&l) != cases[k].is_large)
            fail_msg("case %zu", k);
        assert_int_equal(l.missing, cases[k].missing);
        assert_int_equal(l.last_missing, end ? end - 1 : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(limits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
