/* The rate limit on logged rejections, in simulated time. */
#include "node/transport/delivery/reject_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { START_MS = 5000, LAST_MS = START_MS + REJECT_LOG_WINDOW_MS - 1 };

static void one_network_does_not_silence_others(void **state)
{
    struct reject_limit l = {0};

    (void)state;
    for (unsigned i = 0; i < REJECT_LOG_NETWORK_MAX; i++)
        assert_int_equal(reject_limit_count(&l, 1, START_MS), REJECT_LOGGED);
    assert_int_equal(reject_limit_count(&l, 1, START_MS), REJECT_NETWORK_LIMIT);
    for (unsigned i = 0; i < 2 * REJECT_LOG_TOTAL_MAX; i++)
        assert_int_equal(reject_limit_count(&l, 1, LAST_MS), REJECT_SUPPRESSED);
    assert_int_equal(reject_limit_count(&l, 2, LAST_MS), REJECT_LOGGED);
    assert_int_equal(reject_limit_count(&l, 1, LAST_MS + 1), REJECT_LOGGED);
}

static void all_networks_share_a_limit(void **state)
{
    struct reject_limit l = {0};

    (void)state;
    for (unsigned network = 1; network < REJECT_LOG_TOTAL_MAX; network++)
        assert_int_equal(reject_limit_count(&l, network, START_MS), REJECT_LOGGED);
    assert_int_equal(reject_limit_count(&l, 0, START_MS), REJECT_TOTAL_LIMIT);
    assert_int_equal(reject_limit_count(&l, 0, LAST_MS), REJECT_SUPPRESSED);
    assert_int_equal(reject_limit_count(&l, 0, LAST_MS + 1), REJECT_LOGGED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_network_does_not_silence_others),
        cmocka_unit_test(all_networks_share_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
