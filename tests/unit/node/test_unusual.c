/* Account activity: the stored record, the table of pending activity, and the detector under a fake clock. */
#include "base/hash.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/unusual.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { HOUR = 3600, DAY = ACTIVITY_DAY_S, START = 20000 * DAY, IMAP = 0, POP3 = 1, ACCOUNT = 7 };

/* One account on one node, without a store. */
static struct {
    struct activity_table *table;
    struct activity stored;
    struct unusual_policy policy;
    uint32_t now;
    unsigned writes, networks, jumps[VOLUME_KINDS];
    char client[ACTIVITY_ADDRESS_TEXT]; /* of the last network event */
} w;

static int setup(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    w.table = activity_table_new(16);
    w.policy = (struct unusual_policy){.networks = true, .floors = {200, 1000}, .learning_s = 7 * DAY};
    w.now = START;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    activity_table_free(&w.table);
    return 0;
}

static void advance(uint32_t seconds)
{
    struct activity_pending p;
    struct activity a = w.stored;
    w.now += seconds;
    if (activity_table_take(w.table, w.now, &p, 1) == 0)
        return;
    struct unusual_outcome o = unusual_merge(&a, &p, &w.policy, w.now);
    if (!o.due || o.rest.network_n)
        activity_table_hold(w.table, &o.rest, w.now);
    w.networks += o.network.time != 0;
    if (o.network.time)
        activity_login_address(&o.network, w.client);
    for (unsigned i = 0; i < VOLUME_KINDS; i++)
        w.jumps[i] += o.jumps[i];
    w.writes += o.due;
    if (o.due)
        w.stored = a;
}

static void login(unsigned protocol, const char *address)
{
    struct activity_login l = activity_login_make(w.now, protocol, slice_str(address));
    activity_table_login(w.table, ACCOUNT, &l);
    advance(0);
}

static void volume(enum volume_kind kind, uint64_t amount)
{
    activity_table_volume(w.table, ACCOUNT, kind, amount, w.now);
    advance(0);
}

static void learn(void)
{
    login(IMAP, "192.0.2.1");
    advance(8 * DAY);
}

static void test_record_format(void **state)
{
    static const char golden[] = "01010000000200000003000000"
                                 "000000000400000000000000000000000000ffffc00002010000000000000000"
                                 "050000000106000000000000000700000000000000"
                                 "000000000000000000000000000000000000000000"
                                 "010200c0000000040008000000";
    struct activity a = {.since = 1, .written = 2, .network_reported = 3, .volumes = {{5, true, 6, 7}}, .network_n = 1};
    struct buf value = {0};
    char text[sizeof golden];
    enum { JMAP = 4, DAV };
    (void)state;
    a.logins[POP3] = activity_login_make(4, POP3, SLICE_LITERAL("192.0.2.1"));
    a.networks[0] = (struct activity_network){activity_login_network(&a.logins[POP3]), 8};
    for (unsigned pass = 0; pass < 2; pass++) { /* the second encodes what was decoded */
        buf_clear(&value);
        activity_encode(&a, &value);
        assert_int_equal(2 * buf_len(&value), sizeof golden - 1);
        hex_encode(buf_slice(&value), text);
        assert_string_equal(text, golden);
        assert_true(activity_decode(buf_slice(&value), &a));
    }
    for (size_t n = 1; n < buf_len(&value); n++)
        assert_false(activity_decode(slice_first(buf_slice(&value), n), &a));
    value.base[value.end - 13] = ACTIVITY_NETWORKS_MAX + 1;
    assert_false(activity_decode(buf_slice(&value), &a));
    assert_int_equal(a.network_n, 0);
    buf_clear(&value);
    a.logins[JMAP] = activity_login_make(9, JMAP, SLICE_LITERAL("192.0.2.1"));
    activity_encode(&a, &value); /* version 2, with JMAP */
    hex_encode(slice_first(buf_slice(&value), 49), text);
    assert_string_equal(text, "02000000000000000000000000"
                              "00000000000000000000000000000000"
                              "0900000000000000000000000000ffffc0000201");
    assert_true(activity_decode(buf_slice(&value), &a));
    assert_int_equal(activity_last_login(&a), 9);
    buf_clear(&value);
    a.logins[JMAP].time = 0;
    a.logins[DAV] = activity_login_make(10, DAV, SLICE_LITERAL("192.0.2.1"));
    activity_encode(&a, &value);
    hex_encode(slice_first(buf_slice(&value), 53), text);
    assert_string_equal(text, "03000000000000000000000000"
                              "0000000000000000000000000000000000000000"
                              "0a00000000000000000000000000ffffc0000201");
    assert_true(activity_decode(buf_slice(&value), &a));
    assert_int_equal(activity_last_login(&a), 10);
    buf_close(&value);
    assert_string_equal(login_protocols[POP3].name, "pop3");
    assert_string_equal(login_protocols[JMAP].name, "jmap");
    assert_string_equal(login_protocols[DAV].name, "dav");
    assert_null(login_protocols[ACTIVITY_PROTOCOLS].name);
}

static void test_logins_are_written_hourly(void **state)
{
    (void)state;
    login(IMAP, "192.0.2.1");
    assert_int_equal(w.writes, 1);
    login(POP3, "192.0.2.1");
    assert_int_equal(w.writes, 2);
    for (unsigned minute = 0; minute < 10 * 60 + 30; minute++) {
        advance(60);
        login(IMAP, "192.0.2.1");
        volume(VOLUME_DOWNLOADED, 1);
    }
    assert_in_range(w.writes, 11, 13);
    uint32_t last = w.now;
    advance(HOUR);
    assert_int_equal(w.stored.logins[IMAP].time, last);
    assert_int_equal(w.stored.volumes[VOLUME_DOWNLOADED].total, 10 * 60 + 30);
    unsigned writes = w.writes;
    advance(DAY);
    assert_int_equal(w.writes, writes);
}

static void test_time_never_goes_back(void **state)
{
    (void)state;
    login(IMAP, "192.0.2.1");
    w.now -= 2 * HOUR;
    login(IMAP, "192.0.2.2");
    assert_int_equal(activity_last_login(&w.stored), START);
    assert_string_equal(activity_login_address(&w.stored.logins[IMAP], w.client), "192.0.2.1");
}

static void test_new_networks(void **state)
{
    static const struct {
        const char *address;
        unsigned events;
    } cases[] = {
        {"192.0.2.200", 0},   {"::ffff:192.0.2.3", 0}, {"198.51.100.9", 0},  {"192.0.3.1", 1}, {"192.0.3.2", 0},
        {"2001:db8:1::1", 1}, {"2001:db8:1:ff::1", 0}, {"2001:db8:2::1", 1}, {"", 0},          {"local", 0}};
    (void)state;
    login(IMAP, "192.0.2.1");
    advance(60);
    login(IMAP, "198.51.100.1"); /* while learning, and written only after it */
    advance(8 * DAY);
    assert_int_equal(w.networks, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        w.networks = 0;
        advance(HOUR);
        login(IMAP, cases[i].address);
        assert_int_equal(w.networks, cases[i].events);
    }
}

static void test_first_login_and_detection_off(void **state)
{
    (void)state;
    w.policy = (struct unusual_policy){.networks = true};
    login(IMAP, "192.0.2.1");
    w.policy.networks = false;
    advance(HOUR);
    login(IMAP, "198.51.100.1");
    volume(VOLUME_SENT, 1000000);
    w.policy.networks = true;
    advance(HOUR);
    login(IMAP, "198.51.100.1");
    assert_int_equal(w.networks + w.jumps[VOLUME_SENT], 0);
}

static void test_rate_limit_postpones(void **state)
{
    (void)state;
    learn();
    login(IMAP, "198.51.100.1");
    unsigned writes = w.writes;
    advance(60);
    login(IMAP, "203.0.113.1");
    assert_int_equal(w.networks, 1);
    assert_int_equal(w.writes, writes);
    advance(HOUR);
    assert_int_equal(w.networks, 2);
    assert_string_equal(w.client, "203.0.113.1");
}

static bool is_known(uint64_t prefix)
{
    for (unsigned i = 0; i < w.stored.network_n; i++)
        if (w.stored.networks[i].prefix == prefix)
            return true;
    return false;
}

static void test_network_list_is_bounded(void **state)
{
    char address[32];
    (void)state;
    learn();
    uint64_t in_use = w.stored.networks[0].prefix;
    for (unsigned i = 0; i < 100; i++) {
        snprintf(address, sizeof address, "10.0.%u.1", i);
        advance(HOUR);
        login(IMAP, address);
        assert_true(is_known(in_use));
        login(POP3, "192.0.2.1"); /* in use, so it stays */
    }
    assert_int_equal(w.networks, 100);
    assert_int_equal(w.stored.network_n, ACTIVITY_NETWORKS_MAX);
    struct activity_login oldest = activity_login_make(w.now, IMAP, SLICE_LITERAL("10.0.0.1"));
    assert_false(is_known(activity_login_network(&oldest)));
    assert_true(is_known(activity_login_network(&w.stored.logins[IMAP])));
}

static void test_floor_and_one_jump_a_day(void **state)
{
    (void)state;
    learn();
    for (unsigned i = 0; i < 200; i++)
        volume(VOLUME_SENT, 1);
    assert_int_equal(w.jumps[VOLUME_SENT], 0);
    assert_true(w.stored.volumes[VOLUME_SENT].total >= 150); /* other nodes can add to it */
    volume(VOLUME_SENT, 1);
    assert_int_equal(w.jumps[VOLUME_SENT], 1);
    unsigned writes = w.writes;
    volume(VOLUME_SENT, 100000);
    assert_int_equal(w.writes, writes);
    advance(HOUR);
    assert_int_equal(w.jumps[VOLUME_SENT], 1);
    advance(DAY);
    volume(VOLUME_SENT, 5000); /* the abuse has not become usual */
    assert_int_equal(w.jumps[VOLUME_SENT], 2);
    assert_int_equal(w.jumps[VOLUME_DOWNLOADED], 0);
}

static void test_usual_level(void **state)
{
    (void)state;
    for (unsigned week = 0; week < 10; week++) {
        volume(VOLUME_DOWNLOADED, 10000);
        advance(7 * DAY);
    }
    volume(VOLUME_DOWNLOADED, 30000);
    assert_int_equal(w.jumps[VOLUME_DOWNLOADED], 0);
    volume(VOLUME_DOWNLOADED, 30000);
    assert_int_equal(w.jumps[VOLUME_DOWNLOADED], 1);
    advance(365 * DAY);
    volume(VOLUME_DOWNLOADED, 10000);
    assert_int_equal(w.jumps[VOLUME_DOWNLOADED], 2);
}

static void test_table_is_bounded(void **state)
{
    struct activity_pending taken[32];
    (void)state;
    for (uint64_t i = 0; i < 40; i++)
        activity_table_volume(w.table, (i % 20 + 1) << 47, VOLUME_DOWNLOADED, 1, w.now); /* all in one bucket */
    assert_int_equal(activity_table_dropped(w.table), 8);
    assert_int_equal(activity_table_take(w.table, w.now, taken, 32), 16);
    for (unsigned i = 0; i < 16; i++) {
        assert_int_equal(taken[i].volumes[VOLUME_DOWNLOADED], 2);
        activity_table_hold(w.table, &taken[i], w.now);
    }
    assert_int_equal(activity_table_take(w.table, w.now + 1, taken, 32), 0);
    assert_int_equal(activity_table_take(w.table, w.now + ACTIVITY_HOLD_S, taken, 32), 8);
}

static void test_outage_is_no_jump(void **state)
{
    (void)state;
    learn();
    for (unsigned day = 0; day < 30; day++, w.now += DAY)
        activity_table_volume(w.table, ACCOUNT, VOLUME_SENT, 50, w.now);
    advance(0);
    assert_int_equal(w.jumps[VOLUME_SENT], 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_record_format),
        TEST(test_logins_are_written_hourly),
        TEST(test_time_never_goes_back),
        TEST(test_new_networks),
        TEST(test_first_login_and_detection_off),
        TEST(test_rate_limit_postpones),
        TEST(test_network_list_is_bounded),
        TEST(test_floor_and_one_jump_a_day),
        TEST(test_usual_level),
        TEST(test_table_is_bounded),
        TEST(test_outage_is_no_jump),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
