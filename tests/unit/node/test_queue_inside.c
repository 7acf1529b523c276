/* Which addresses are of our own network, in whatever form they are written. */
#include "base/inside.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sched.h>
#include <stdlib.h>

static void private_addresses(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool inside;
    } table[] = {
        {"127.0.0.1", true},
        {"127.255.0.9", true},
        {"0.0.0.0", true},
        {"0.0.0.1", true},
        {"10.0.0.1", true},
        {"172.16.0.1", true},
        {"172.31.255.255", true},
        {"172.32.0.1", false},
        {"192.168.1.1", true},
        {"192.169.1.1", false},
        {"169.254.169.254", true},
        {"100.64.0.1", true},
        {"100.128.0.1", false},
        {"224.0.0.1", true},
        {"255.255.255.255", true},
        {"8.8.8.8", false},
        {"203.0.113.7", false},
        {"::", true},
        {"::1", true},
        {"::7f00:1", true}, /* 127.0.0.1, compatible */
        {"::ffff:127.0.0.1", true},
        {"::ffff:7f00:1", true},
        {"::ffff:8.8.8.8", false},
        {"::ffff:0:10.0.0.1", true},
        {"64:ff9b::10.0.0.1", true},
        {"64:ff9b::8.8.8.8", false},
        {"64:ff9b:1::1", true},
        {"2002:7f00:1::", true},
        {"2002:c0a8:101::5", true},
        {"2002:808:808::1", false},
        {"fe80::1", true},
        {"febf::1", true},
        {"fec0::1", true},
        {"fc00::1", true},
        {"fdff::1", true},
        {"ff02::1", true},
        {"2001:4860:4860::8888", false},
        {"fe80::1%eth0", true}, /* no address for us */
        {"0x7f.1", true},
        {"", true},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (inside_private(table[i].text) != table[i].inside)
            fail_msg("%s is taken for %s", table[i].text, table[i].inside ? "another network's" : "ours");
}

static void loopback(void **state)
{
    (void)state;
    struct inside_address a;
    static const char *const ours[] = {"127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1"}, *const others[] = {
                                                                                                 "10.0.0.1", "::2"};
    for (size_t i = 0; i < sizeof ours / sizeof ours[0]; i++)
        assert_true(inside_parse(ours[i], &a) && inside_loopback(&a));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_true(inside_parse(others[i], &a) && !inside_loopback(&a));
}

static void machine(void **state)
{
    (void)state;
    assert_true(inside_machine("127.0.0.1"));
    assert_true(inside_machine("::ffff:127.0.0.1"));
    assert_false(inside_machine("203.0.113.7"));
    assert_false(inside_machine("localhost"));
}

/* The last test, because it moves the process into a network namespace. */
static void secondary_address(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNET) != 0)
        skip();
    assert_int_equal(
        system("ip link set lo up && ip link add name lan up type bridge && ip address add 203.0.113.5/24 dev lan && "
               "ip address add 203.0.113.6/24 dev lan && echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind"),
        0);
    assert_true(inside_machine("203.0.113.5"));
    assert_true(inside_machine("203.0.113.6"));
    assert_false(inside_machine("203.0.113.7"));
    assert_false(inside_machine("203.0.113.255"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(private_addresses),
        cmocka_unit_test(loopback),
        cmocka_unit_test(machine),
        cmocka_unit_test(secondary_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
