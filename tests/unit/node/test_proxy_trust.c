/* Which entry of proxy_trusted stands for the members' load balancers. */
#include "node/core/runtime/proxy_trust.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static unsigned networks_parse(const char *text, struct network *out)
{
    unsigned n = 0;
    for (struct slice rest = slice_str(text), word; (word = slice_word(&rest)).n > 0; n++)
        assert_int_equal(network_parse(word, &out[n]), 0);
    return n;
}

static void only_the_subnet_of_setup_is_narrowed(void **)
{
    static const struct {
        const char *shared, *listed, *address;
        bool before, after; /* format 8 */
    } rows[] = {
        {"192.0.2.10", "192.0.2.0/24", "192.0.2.11", true, true},
        {"192.0.2.10", "192.0.2.0/24", "192.0.2.77", true, false},
        {"192.0.2.10", "192.0.2.0/24 192.0.2.64/28", "192.0.2.77", true, true},
        {"192.0.2.10", "192.0.2.0/24 192.0.2.0/24", "192.0.2.77", true, true},
        {"192.0.2.10", "192.0.2.0/24 192.0.0.0/16", "192.0.7.7", true, true},
        {"192.0.2.10", "192.0.2.10", "192.0.2.11", true, true},
        {"192.0.2.10", "192.0.2.10", "192.0.2.77", false, false},
        {"192.0.2.10", "192.0.2.10 192.0.2.0/24", "192.0.2.77", true, true},
        {"192.0.2.10 198.51.100.10", "192.0.2.0/24 198.51.100.0/24", "198.51.100.77", true, false},
        {"192.0.2.10 192.0.2.10", "192.0.2.0/24 198.51.100.0/24", "198.51.100.77", true, true},
        {"2001:db8::10", "2001:db8::/64", "2001:db8::77", true, false},
        {"", "192.0.2.0/24", "192.0.2.77", true, true},
        {"192.0.2.10", "192.0.2.0/24 192.0.2.0/28", "192.0.2.77", true, false},
        {"192.0.2.10", "192.0.2.0/24 192.0.2.0/28", "192.0.2.7", true, true},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct network listed[PROXY_NETWORKS_MAX];
        struct member_balancers members = {.trusts_subnets = true};
        const unsigned n = networks_parse(rows[i].listed, listed);
        members.source_n = networks_parse("192.0.2.11", members.sources);
        members.shared_n = networks_parse(rows[i].shared, members.shared);
        proxy_trust_set(&members);
        const bool before = proxy_is_trusted(listed, n, rows[i].address);
        assert_int_equal(proxy_trust_will_end(listed, n, rows[i].address), rows[i].before && !rows[i].after);
        members.trusts_subnets = false;
        proxy_trust_set(&members);
        if (before != rows[i].before || proxy_is_trusted(listed, n, rows[i].address) != rows[i].after)
            fail_msg("%s with %s", rows[i].address, rows[i].listed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_subnet_of_setup_is_narrowed)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
