/* Whole clusters of processes on loopback: a member's data directory is copied, and the copy is started at another address. */
#include "replication/identity/identity.h"
#include "tests/unit/replication/support_nodes.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { COPY = TEST_NODES_MAX - 1 };

static struct test_cluster c;

/* A new member writes its own address to its disk a moment after it has started. */
static bool knows_own_address(int i)
{
    struct link_identity id;
    struct roster roster;
    assert_int_equal(identity_load(node_dir(&c, i), &id, NULL), 0);
    trust_get(id.trust, &roster);
    identity_close(&id);
    return roster_find(&roster, (uint64_t)i + 1) != NULL;
}

/* Like a snapshot of a running machine. */
static void copy(int i)
{
    for (int tries = 0; !knows_own_address(i); tries++, nap(20))
        assert_true(tries < 1000);
    kill(c.pid[i], SIGSTOP);
    waitpid(c.pid[i], NULL, WUNTRACED);
    shell_in(c.dir, "rm -rf n%d && cp -a n%d n%d", COPY, i, COPY);
    kill(c.pid[i], SIGCONT);
}

/* The copy finds nothing at the member's address, as when that name leads to the cloned machine itself. */
static void original_hide(int i)
{
    struct link_identity id;
    struct roster roster;
    assert_int_equal(identity_load(node_dir(&c, COPY), &id, NULL), 0);
    trust_get(id.trust, &roster);
    struct roster_member *m = roster_find(&roster, (uint64_t)i + 1);
    snprintf(m->address, sizeof m->address, "127.0.0.1:%d", c.port + 2 * COPY);
    assert_int_equal(identity_roster_keep(node_dir(&c, COPY), &roster, NULL), 0);
    identity_close(&id);
}

static void start_is_refused(int i)
{
    assert_false(cluster_start(&c, i));
    assert_non_null(strstr(cluster_why(), "is a duplicate"));
}

static void original_is_unharmed(int i, int members)
{
    cluster_kill(&c, i);
    start_is_refused(COPY); /* a service manager keeps trying */
    assert_true(cluster_start(&c, i));
    assert_string_equal(node_ask(&c, i, "set still works"), "ok");
    assert_true(cluster_digests_equal(&c, i, members));
}

static void members_reject_a_copy(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    for (int follower = 0; follower < 2; follower++) {
        int i = (cluster_leader(&c) + follower) % 3;
        copy(i);
        original_hide(i);
        if (follower) /* this copy is out of date */
            node_ask(&c, i, "load 50 4");
        assert_true(cluster_start(&c, COPY));
        assert_true(cluster_ended(&c, COPY, 20000));
        original_is_unharmed(i, 3);
    }
}

static void copy_of_the_only_member_finds_it(void **state)
{
    (void)state;
    cluster_first(&c);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    assert_true(cluster_digests_equal(&c, 0, 1));
    copy(0);
    start_is_refused(COPY);
    original_is_unharmed(0, 1);
}

/* For longer than its links and the wait of a node that moves. */
static void paused_member_is_not_displaced(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    assert_true(cluster_digests_equal(&c, 1, 3));
    copy(1);
    kill(c.pid[1], SIGSTOP);
    shell_in(c.dir, "(sleep 5; kill -CONT %d) &", (int)c.pid[1]);
    start_is_refused(COPY);
    original_is_unharmed(1, 3);
}

/* In place of the original, a listener drops the first connection after the wait of a node that moves. */
static void late_close_is_probed_again(void **state)
{
    (void)state;
    cluster_first(&c);
    copy(0);
    cluster_kill(&c, 0);
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)c.port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    const pid_t pid = fork();
    if (pid == 0) {
        alarm(30);
        const int first = accept(listener, NULL, NULL);
        nap(3500);
        close(first);
        _exit(accept(listener, NULL, NULL) < 0);
    }
    close(listener);
    assert_true(cluster_start(&c, COPY));
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void stopped_member_moves(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    cluster_stop(&c, 1);
    shell_in(c.dir, "rm -rf n%d && cp -a n1 n%d", COPY, COPY);
    assert_true(cluster_start(&c, COPY));
    assert_string_equal(node_ask(&c, COPY, "set moved yes"), "ok");
    /* The directory that was left behind is the duplicate now. */
    assert_true(cluster_start(&c, 1));
    assert_true(cluster_ended(&c, 1, 20000));
    start_is_refused(1);
    assert_string_equal(node_ask(&c, COPY, "set still works"), "ok");
    assert_true(cluster_digests_equal(&c, COPY, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(members_reject_a_copy, &c),          CLUSTER_TEST(copy_of_the_only_member_finds_it, &c),
        CLUSTER_TEST(paused_member_is_not_displaced, &c), CLUSTER_TEST(late_close_is_probed_again, &c),
        CLUSTER_TEST(stopped_member_moves, &c),
    };
    cluster_tests_filter();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
