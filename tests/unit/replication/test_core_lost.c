/* Whole clusters of processes on loopback: one survivor was made the cluster, and those that it gave up come back with their old
 * disks. */
#include "replication/offline.h"
#include "replication/raft/offline.h"
#include "store/bodies.h"
#include "replication/replication.h"
#include "tests/unit/replication/support_nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static struct test_cluster c;

static int recover_run(int i)
{
    struct err_detail e = {""};
    char address[32];
    snprintf(address, sizeof address, "127.0.0.1:%d", c.port + 2 * i);
    const char *dir = node_dir(&c, i);
    struct store *s = NULL;
    struct blob_log *b = NULL;
    if (store_open(dir, &(struct store_options){0}, &s, &e) || blob_open(dir, &(struct blob_options){0}, &b, &e) ||
        replication_log_apply(dir, s, b, &e) || replication_recover(dir, address, s, &e)) {
        print_error("recover: %s\n", e.text);
        return 1;
    }
    blob_close(&b);
    store_close(&s);
    return 0;
}

/* In a process of its own: it starts libuv's threads, after which ThreadSanitizer would not let this one fork nodes. */
static void recover(int i)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(recover_run(i));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

/* Node i's log: it only grows when somebody leads. */
static uint64_t log_end(int i)
{
    struct err_detail e = {""};
    struct raft_offline_log log = {0};
    if (raft_offline_read(path_in(node_dir(&c, i), "raft"), (uint64_t)i + 1, &log, &e) != 0)
        fail_msg("log: %s", e.text);
    return log.last;
}

static void ends_for_good(int i)
{
    assert_true(cluster_ended(&c, i, 10000));
    assert_false(cluster_start(&c, i));
    assert_non_null(strstr(cluster_why(), "given up as lost"));
}

static void the_lost_serve_nobody(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    for (int i = 0; i < 3; i++)
        cluster_kill(&c, i);
    recover(0);
    /* The survivor is off: they cannot know. */
    assert_true(cluster_start(&c, 1) && cluster_start(&c, 2));
    assert_string_equal(node_ask(&c, 1, "set theirs alone"), "ok");
    assert_true(cluster_start(&c, 0));
    ends_for_good(1);
    ends_for_good(2);
    assert_string_equal(node_ask(&c, 0, "set goes on"), "ok");
    /* It is there when they start: there is no moment at which one of them leads. */
    uint64_t last[3] = {0, log_end(1), log_end(2)};
    for (int i = 1; i < 3; i++)
        shell_in(node_dir(&c, i), "rm node/given-up");
    assert_true(cluster_start(&c, 1) && cluster_start(&c, 2));
    for (int i = 1; i < 3; i++) {
        ends_for_good(i);
        assert_int_equal(log_end(i), last[i]);
    }
    /* The survivor is lost in its turn: one of them can be made the cluster all the same. */
    cluster_kill(&c, 0);
    recover(1);
    assert_true(cluster_start(&c, 1));
    assert_string_equal(node_ask(&c, 1, "set goes on"), "ok");
    cluster_stop(&c, 1);
}

/* Whoever has its disk makes it a cluster of its own, and says to all others that they were given up. One was away when it was
 * removed, and asks it. */
static void the_removed_stop_nobody(void **state)
{
    enum { REMOVED = 3, AWAY = 1 };
    (void)state;
    cluster_grow(&c, 3);
    cluster_join(&c, REMOVED, 0);
    assert_string_equal(node_ask(&c, REMOVED, "read"), "ok");
    assert_string_equal(node_ask(&c, AWAY, "read"), "ok");
    cluster_stop(&c, AWAY);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(strncmp(node_ask(&c, 0, "remove n3"), "ok", 2), 0);
    cluster_kill(&c, REMOVED);
    recover(REMOVED);
    assert_true(cluster_start(&c, REMOVED));
    assert_string_equal(node_ask(&c, REMOVED, "set a trap"), "ok");
    assert_true(cluster_start(&c, AWAY));
    assert_string_equal(node_ask(&c, AWAY, "read"), "ok");
    assert_false(cluster_ended(&c, AWAY, 1500));
    assert_string_equal(node_ask(&c, AWAY, "set goes on"), "ok");
    for (int i = 0; i < 4; i++)
        cluster_stop(&c, i);
}

/* The records of the lost go one by one, and an operator's script is faster than that. */
static void who_is_invited_at_once_is_not_taken_for_lost(void **state)
{
    enum { NEW = 3 };
    (void)state;
    cluster_grow(&c, 3);
    for (int i = 0; i < 3; i++)
        cluster_kill(&c, i);
    recover(0);
    assert_true(cluster_start(&c, 0));
    cluster_join(&c, NEW, 0);
    assert_string_equal(node_ask(&c, NEW, "read"), "ok"); /* it copies the state first */
    assert_string_equal(node_ask(&c, NEW, "set goes on"), "ok");
    cluster_stop(&c, NEW);
    cluster_stop(&c, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(the_lost_serve_nobody, &c),
        CLUSTER_TEST(the_removed_stop_nobody, &c),
        CLUSTER_TEST(who_is_invited_at_once_is_not_taken_for_lost, &c),
    };
    cluster_tests_filter();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
