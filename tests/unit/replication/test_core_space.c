/* Whole clusters of processes on loopback: space that runs out. */
#include "tests/unit/replication/support_nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include <cmocka.h>

static struct test_cluster c;

static void restart(int i)
{
    cluster_stop(&c, i);
    assert_true(cluster_start(&c, i));
    assert_true(node_until(&c, i, "now", "has_leader", 1, 20000));
}

/* Mail until all of it is taken, or none: who is full is known a little later. */
static bool load_until(int i, const char *all, const char *none)
{
    for (int n = 0; n < 100; n++) {
        const char *a = node_ask(&c, i, "load 100 1");
        if (field(a, all) > 0 && field(a, none) == 0)
            return true;
    }
    return false;
}

/* One node has no room left for what the others commit: it waits, and has all of it when there is room. */
static void full_state_waits(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    assert_string_equal(node_ask(&c, 2, "read"), "ok");
    c.map[2] = 1; /* no more than there is */
    restart(2);
    for (int i = 0; i < 200 && field(node_ask(&c, 2, "now"), "full") == 0; i++)
        assert_int_equal(field(node_ask(&c, i % 2, "load 100 4"), "failed"), 0);
    assert_int_equal(field(node_ask(&c, 2, "now"), "full"), 1);
    assert_int_equal(field(node_ask(&c, 0, "load 300 4"), "failed"), 0);
    assert_false(cluster_ended(&c, 2, 1500));
    c.map[2] = 0;
    restart(2);
    assert_string_equal(node_ask(&c, 2, "read"), "ok");
    assert_int_equal(field(node_ask(&c, 2, "count"), "count"), field(node_ask(&c, 0, "count"), "count"));
    assert_string_equal(node_ask(&c, 2, "scrub"), "ok");
    assert_true(cluster_digests_equal(&c, 0, 3));
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

/* Who leads says that deleted mail is to go. */
static int space_near(void)
{
    int n = 0;
    for (int i = 0; i < 3; i++)
        n += field(node_ask(&c, i, "now"), "near") > 0;
    return n;
}

static bool disk_is_almost_full(void)
{
    struct statvfs disk;
    assert_int_equal(statvfs(node_dir(&c, 0), &disk), 0);
    return (uint64_t)disk.f_bavail * disk.f_frsize < (uint64_t)512 << 20;
}

/* A node without disk space takes no mail from its own clients; when a majority has none, nobody does. All else is taken. */
static void full_disks_refuse_mail_alone(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    for (int i = 0; i < 3; i++)
        assert_string_equal(node_ask(&c, i, "read"), "ok");
    c.reserve[0] = UINT64_MAX / 2; /* never that much free */
    restart(0);
    assert_true(node_until(&c, 0, "now", "full", 1, 20000));
    assert_int_equal(field(node_ask(&c, 0, "load 100 1"), "acked"), 0);
    assert_string_equal(node_ask(&c, 0, "set small one"), "ok");
    for (int i = 1; i < 3; i++)
        assert_int_equal(field(node_ask(&c, i, "load 300 2"), "failed"), 0);
    assert_int_equal(space_near(), 0);
    c.reserve[1] = UINT64_MAX / 2;
    restart(1);
    assert_true(load_until(2, "failed", "acked"));
    assert_int_equal(space_near(), disk_is_almost_full()); /* not for the sake of local settings, even a majority's */
    for (int i = 0; i < 3; i++)
        assert_string_equal(node_ask(&c, i, "set small two"), "ok");
    c.reserve[0] = 0;
    restart(0);
    assert_true(load_until(2, "acked", "failed"));
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(full_state_waits, &c),
        CLUSTER_TEST(full_disks_refuse_mail_alone, &c),
    };
    cluster_tests_filter();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
