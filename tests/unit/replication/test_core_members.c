/* Whole clusters of processes on loopback: who is a member, votes and leads. */
#include "tests/unit/replication/support_nodes.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "replication/replication.h"
#include "tests/unit/replication/support_link.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static struct test_cluster c;

static void dead_voter_is_replaced(void **state)
{
    (void)state;
    c.replace_after_ms = 3000;
    cluster_grow(&c, 3);
    cluster_join(&c, 3, 0);
    assert_string_equal(node_ask(&c, 3, "read"), "ok");
    nap(500);
    assert_int_equal(field(node_ask(&c, 3, "now"), "role"), 0); /* three voters are enough */
    int leader = cluster_leader(&c), dead = (leader + 1) % 3;
    cluster_kill(&c, dead);
    for (int i = 0; i < 600 && field(node_ask(&c, 3, "now"), "role") != 1; i++)
        nap(50);
    assert_int_equal(field(node_ask(&c, 3, "now"), "role"), 1);
    /* The one that comes back is a standby; who leads by now joined while it was away, and is unknown to it. */
    for (int i = 0; i < 100 && field(node_ask(&c, 3, "now"), "leader") != 1; i++, nap(100))
        node_ask(&c, leader, "transfer n3");
    assert_int_equal(field(node_ask(&c, 3, "now"), "leader"), 1);
    leader = 3;
    assert_true(cluster_start(&c, dead));
    for (int i = 0; i < 600 && field(node_ask(&c, dead, "now"), "role") != 0; i++)
        nap(50);
    assert_int_equal(field(node_ask(&c, dead, "now"), "role"), 0);
    assert_string_equal(node_ask(&c, dead, "set from standby"), "ok");
    assert_true(cluster_digests_equal(&c, leader, 4));
    for (int i = 0; i < 4; i++)
        cluster_stop(&c, i);
}

static bool field_is(int node, const char *name, int value)
{
    for (int i = 0; i < 600 && field(node_ask(&c, node, "now"), name) != value; i++)
        nap(50);
    return field(node_ask(&c, node, "now"), name) == value;
}

static bool role_is(int node, int role)
{
    return field_is(node, "role", role);
}

/* What nobody has is told, and waited for by nobody; a member that comes back with it heals all. */
static void lost_body_holds_up_nobody(void **state)
{
    (void)state;
    cluster_grow(&c, 2);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    assert_string_equal(node_ask(&c, 0, "lost text"), "ok");
    assert_true(field_is(0, "lost", 1) && field_is(1, "lost", 1));
    cluster_join(&c, 2, 0);
    assert_true(role_is(2, 1));
    assert_int_equal(field(node_ask(&c, 2, "now"), "missing"), 1);
    assert_string_equal(node_ask(&c, 2, "remove n1"), "ok ");
    assert_true(strncmp(node_ask(&c, 2, "put text"), "ok", 2) == 0);
    assert_true(field_is(0, "missing", 0) && field_is(2, "missing", 0));
    assert_true(field_is(0, "lost", 0) && field_is(2, "lost", 0));
    for (int i = 0; i < 600 && field(node_ask(&c, 0, "status"), "n") != 2; i++)
        nap(50); /* libraft leaks a change that begins while it is closed */
    assert_int_equal(field(node_ask(&c, 0, "status"), "n"), 2);
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

/* Once somebody leads: who is to be no voter any more hands that over. */
static const char *role_ask(int by, const char *line)
{
    const char *said = node_ask(&c, by, "%s", line);
    for (int i = 0;
         i < 200 && (strncmp(said, "error unavailable", 17) == 0 || strncmp(said, "error notleader", 15) == 0); i++) {
        nap(50);
        said = node_ask(&c, by, "%s", line);
    }
    return said;
}

/* A voter becomes a standby once another member has its place, and is asked to in vain when there is none. */
static void enough_voters_are_left(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    assert_true(strncmp(role_ask(0, "role n1 0"), "error conflict", 14) == 0);
    assert_true(role_is(1, 1));
    cluster_join(&c, 3, 0);
    assert_true(role_is(3, 0));
    assert_string_equal(role_ask(3, "role n1 0"), "ok ");
    assert_true(role_is(3, 1));
    assert_true(role_is(1, 0));
    assert_true(strncmp(role_ask(1, "role n2 0"), "error conflict", 14) == 0);
    assert_string_equal(role_ask(1, "role n1 1"), "ok ");
    assert_string_equal(role_ask(1, "role n2 0"), "ok ");
    assert_true(role_is(1, 1));
    assert_true(role_is(2, 0));
    for (int i = 0; i < 4; i++)
        cluster_stop(&c, i);
}

static void removed_member_is_shut_out(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    int leader = cluster_leader(&c), gone = (leader + 1) % 3, other = (leader + 2) % 3;
    char line[32];
    snprintf(line, sizeof line, "remove n%d", gone);
    assert_true(strncmp(node_ask(&c, other, "remove nobody"), "error notfound", 14) == 0);
    assert_string_equal(node_ask(&c, other, "%s", line), "ok ");
    for (int i = 0; i < 600 && field(node_ask(&c, leader, "status"), "n") != 2; i++)
        nap(50);
    assert_int_equal(field(node_ask(&c, leader, "status"), "n"), 2);
    cluster_kill(&c, gone);
    assert_true(cluster_start(&c, gone));
    assert_string_equal(node_ask(&c, gone, "read 1500"), "unavailable");
    assert_string_equal(node_ask(&c, leader, "set still works"), "ok");
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

/* Whoever puts a body, and has a command that refers to it committed, learns whether others vote meanwhile. */
static void writers_learn_of_other_voters(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    int leader = cluster_leader(&c), gone = (leader + 1) % 3, writer = (leader + 2) % 3;
    char line[32];
    assert_string_equal(node_ask(&c, writer, "read"), "ok");
    long long before = field(node_ask(&c, writer, "put first"), "voters");
    assert_true(before > 0);
    assert_string_equal(node_ask(&c, writer, "set one after"), "ok");
    assert_int_equal(field(node_ask(&c, writer, "proposed"), "voters"), before);
    snprintf(line, sizeof line, "remove n%d", gone);
    assert_string_equal(node_ask(&c, leader, "%s", line), "ok ");
    for (int i = 0; i < 600 && field(node_ask(&c, leader, "status"), "n") != 2; i++)
        nap(50);
    assert_string_equal(node_ask(&c, writer, "set two after"), "ok");
    long long after = field(node_ask(&c, writer, "proposed"), "voters");
    assert_int_not_equal(after, before);
    long long again = before;
    for (int i = 0; i < 600 && again != after; i++, nap(50)) /* bodies are told a moment later */
        again = field(node_ask(&c, writer, "put first"), "voters");
    assert_int_equal(again, after);
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

static void invite(const char *name, int port)
{
    const char *a = "";
    for (int k = 0; k < 100 && strncmp(a, "ok", 2) != 0; k++, nap(50)) /* it may be starting still */
        a = node_ask(&c, 0, "invite %s 127.0.0.1:%d", name, port);
    assert_true(strncmp(a, "ok ", 3) == 0);
}

/* Not even when an older invitation is renewed after the last one was withdrawn. */
static void ids_are_not_used_again(void **state)
{
    (void)state;
    cluster_first(&c);
    invite("a", 9);
    invite("b", 8);
    assert_string_equal(node_ask(&c, 0, "members"), "ok 1:n0 2:a 3:b");
    assert_string_equal(node_ask(&c, 0, "remove b"), "ok ");
    invite("a", 9);
    invite("c", 7);
    assert_string_equal(node_ask(&c, 0, "members"), "ok 1:n0 2:a 4:c");
    cluster_stop(&c, 0);
}

static int join_as(int i, const char *name, const char *token, struct err_detail *e)
{
    *e = (struct err_detail){""};
    return replication_join(node_dir(&c, i), name, token, 0, e);
}

/* A token is for one node, once, and a wrong one learns nothing: whatever is wrong with it, the answer is the same. */
static void tokens_open_once(void **state)
{
    static const char unknown[] = "unknown join token";
    (void)state;
    char token[1024], later[1024];
    struct err_detail e;
    cluster_first(&c);
    cluster_invite(&c, 1, 0, token, sizeof token);
    char *last = &token[strlen(token) - 1], was = *last;
    *last = was == 'X' ? 'Y' : 'X';
    assert_true(join_as(1, "n1", token, &e) != 0); /* the right invitation, the wrong secret */
    assert_false(replication_is_member(node_dir(&c, 1)));
    *last = was;
    assert_int_equal(join_as(1, "n2", token, &e), ERR_INVALID);
    assert_non_null(strstr(e.text, "is for n1, but this node is named n2"));
    assert_int_equal(join_as(1, "n1", token, &e), 0);
    assert_int_equal(join_as(1, "n1", token, &e), ERR_EXISTS);
    assert_int_equal(join_as(2, "n1", token, &e), ERR_DENIED); /* used, and its node not even started */
    assert_non_null(strstr(e.text, unknown));
    /* As if the answer had been lost: another token takes the place of what the first one brought. */
    cluster_invite(&c, 1, 0, later, sizeof later);
    assert_int_equal(join_as(2, "n1", later, &e), 0);
    assert_true(cluster_start(&c, 1));
    assert_true(node_until(&c, 1, "now", "refused", -ERR_DENIED, 20000));
    cluster_stop(&c, 1);
    assert_string_equal(node_ask(&c, 0, "remove n1"), "ok ");
    cluster_invite(&c, 3, 0, token, sizeof token);
    assert_string_equal(node_ask(&c, 0, "remove n3"), "ok ");
    assert_int_equal(join_as(3, "n3", token, &e), ERR_DENIED); /* withdrawn */
    assert_non_null(strstr(e.text, unknown));
    cluster_stop(&c, 0);
}

/* Says who is a member, from a state that nobody has yet. */
static void tell(uv_loop_t *loop, struct end *e, struct roster *r)
{
    struct buf text = {0};
    r->index++;
    roster_write(r, &text);
    link_send(e->link, LINK_ROSTER, buf_slice(&text), (struct slice){0});
    buf_close(&text);
    test_loop_until(loop, &e->downs, 1, 250);
}

/* A member that says so again and again does not stay by it. */
static void removed_member_stays_by_no_word(void **state)
{
    (void)state;
    char address[64];
    struct link_identity id;
    struct roster told;
    struct err_detail e;
    struct end thief = {0};
    uv_loop_t loop;
    cluster_grow(&c, 3);
    cluster_stop(&c, 2);
    assert_int_equal(identity_load(node_dir(&c, 2), &id, &e), 0);
    trust_get(id.trust, &told);
    told.index = 1ull << 40;
    uv_loop_init(&loop);
    snprintf(address, sizeof address, "127.0.0.1:%d", c.port);
    thief.link = link_dial(&loop, &id, LINK_CONTROL, 1, address, 60000, &END_EVENTS, &thief);
    assert_true(test_loop_until(&loop, &thief.ups, 1, 20000));
    tell(&loop, &thief, &told);
    assert_string_equal(node_ask(&c, 0, "remove n2"), "ok ");
    for (int i = 0; i < 80 && thief.downs == 0; i++)
        tell(&loop, &thief, &told);
    assert_int_equal(thief.downs, 1);
    assert_false(test_loop_until(&loop, &thief.ups, 2, 500));
    link_close(&thief.link);
    buf_close(&thief.got);
    test_loop_end(&loop);
    identity_close(&id);
    for (int i = 0; i < 2; i++)
        cluster_stop(&c, i);
}

/* Who proved a token and waits gets nothing by the one that takes its place. */
static void replaced_token_is_worthless(void **state)
{
    (void)state;
    char text[1024], later[1024];
    struct identity_token token;
    struct link_identity id;
    struct err_detail e;
    struct end thief = {0};
    struct buf join = {0};
    uint8_t pin[STORE_PIN_N] = {1};
    uv_loop_t loop;
    cluster_first(&c);
    cluster_invite(&c, 1, 0, text, sizeof text);
    assert_int_equal(identity_token_read(text, &token, &e), 0);
    assert_int_equal(identity_joiner_make(&token, &id, &e), 0);
    uv_loop_init(&loop);
    thief.link = link_dial(&loop, &id, LINK_CONTROL, 0, token.addresses, 60000, &END_EVENTS, &thief);
    assert_true(test_loop_until(&loop, &thief.ups, 1, 20000));
    cluster_invite(&c, 1, 0, later, sizeof later);
    buf_put_bytes(&join, slice_str("n1"));
    buf_append(&join, pin, sizeof pin);
    assert_int_equal(link_request(thief.link, LINK_JOIN, buf_slice(&join), (struct slice){0}, 20000, answered, &thief),
                     0);
    assert_true(test_loop_until(&loop, &thief.answers, 1, 20000));
    assert_int_equal(thief.answer_status, 0);
    assert_int_equal((int32_t)get_le32(thief.got.base), ERR_DENIED);
    assert_int_equal(join_as(1, "n1", later, &e), 0);
    link_close(&thief.link);
    test_loop_end(&loop);
    identity_close(&id);
    buf_close(&thief.got);
    buf_close(&join);
    cluster_stop(&c, 0);
}

/* Nobody can dial it, as behind a firewall, or after its address changed: it dials them, and one link is enough. */
static void wrong_address_is_lived_with(void **state)
{
    (void)state;
    char token[1024];
    struct err_detail e;
    cluster_grow(&c, 2);
    const char *a = node_ask(&c, 0, "invite n2 127.0.0.1:1");
    assert_true(strncmp(a, "ok ", 3) == 0);
    snprintf(token, sizeof token, "%s", a + 3);
    assert_int_equal(join_as(2, "n2", token, &e), 0);
    assert_true(cluster_start(&c, 2));
    assert_true(role_is(2, 1));
    assert_string_equal(node_ask(&c, 2, "set one a"), "ok");
    assert_string_equal(node_ask(&c, 2, "read"), "ok");
    for (int i = 0; i < 100 && field(node_ask(&c, 2, "now"), "leader") != 1; i++, nap(100))
        node_ask(&c, 0, "transfer n2");
    assert_string_equal(node_ask(&c, 0, "set two b"), "ok");
    assert_string_equal(node_ask(&c, 1, "set three c"), "ok");
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

/* The heir is slow for longer than libraft waits for it. */
static void transfer_is_tried_again(void **state)
{
    (void)state;
    c.election_ms = 2000;
    cluster_grow(&c, 3);
    int leader = cluster_leader(&c), heir = (leader + 1) % 3;
    char line[32];
    snprintf(line, sizeof line, "transfer n%d", heir);
    kill(c.pid[heir], SIGSTOP);
    node_tell(&c, leader, line);
    nap(2500);
    kill(c.pid[heir], SIGCONT);
    assert_string_equal(node_answer(&c, leader), "ok ");
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

static void full_disk_gives_leadership_away(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    int leader = cluster_leader(&c);
    cluster_stop(&c, leader);
    c.reserve[leader] = UINT64_MAX / 2; /* never that much free */
    assert_true(cluster_start(&c, leader));
    char line[32];
    snprintf(line, sizeof line, "transfer n%d", leader);
    assert_true(node_until(&c, leader, "now", "full", 1, 20000));
    node_ask(&c, (leader + 1) % 3, "%s", line);
    for (int i = 0; i < 200 && (cluster_leader(&c) == leader || i < 25); i++)
        nap(100);
    assert_int_equal(field(node_ask(&c, leader, "now"), "leader"), 0);
    assert_string_equal(node_ask(&c, leader, "set small one"), "ok");
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

static char sealed[1024];

static long long sealing_key(int node)
{
    const char *said = node_ask(&c, node, "seal secret");
    snprintf(sealed, sizeof sealed, "%s", strstr(said, "sealed=") + strlen("sealed="));
    return field(said, "key");
}

/* The node's upkeep goes on meanwhile. */
static bool opens(int node)
{
    for (int i = 0; i < 100; i++, nap(200)) {
        node_ask(&c, node, "refresh");
        if (strcmp(node_ask(&c, node, "open it %s", sealed), "ok") == 0)
            return true;
    }
    return false;
}

static bool another_key(int node, long long old)
{
    for (int i = 0; i < 100 && sealing_key(node) == old; i++, nap(200))
        for (int k = 0; k < 2; k++)
            node_ask(&c, k, "refresh");
    return sealing_key(node) != old;
}

/* After `cluster renew` another key seals. Who was away meanwhile knows nobody by the new certificates, is let in all the same,
 * and told; and a leader that lacks the key hears it from the others. */
static void secrets_get_another_key(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    long long old = sealing_key(0);
    char *keys = mem_strdup(path_in(node_dir(&c, 0), "node/seal"));
    assert_int_equal(link(keys, path_in(node_dir(&c, 0), "old")), 0);
    cluster_kill(&c, 2);
    node_ask(&c, 0, "set member.renew %lld", (long long)clock_wall_ms());
    assert_true(another_key(0, old));
    assert_true(another_key(1, old));
    assert_true(opens(0));
    assert_true(cluster_start(&c, 2));
    assert_true(opens(2));
    cluster_stop(&c, 0);
    assert_int_equal(rename(path_in(node_dir(&c, 0), "old"), keys), 0);
    mem_free(keys);
    assert_true(cluster_start(&c, 0));
    for (int i = 0; i < 100 && field(node_ask(&c, 0, "now"), "leader") != 1; i++, nap(100))
        node_ask(&c, 1, "transfer n0");
    assert_true(opens(0));
    for (int i = 0; i < 3; i++)
        cluster_stop(&c, i);
}

/* Gives node 0's key file a second name, which it keeps when the node replaces it. */
static void key_copy(const char *name)
{
    char *key = mem_strdup(path_in(node_dir(&c, 0), "node/pair.pem"));
    assert_int_equal(link(key, path_in(node_dir(&c, 0), "%s", name)), 0);
    mem_free(key);
}

static bool key_is_replaced(const char *copy)
{
    struct stat st;
    assert_int_equal(stat(path_in(node_dir(&c, 0), "%s", copy), &st), 0);
    return st.st_nlink == 1;
}

static void renew_during_a_renewal_replaces_the_key_again(void **state)
{
    (void)state;
    cluster_grow(&c, 3);
    key_copy("first");
    node_ask(&c, 0, "set member.renew %lld", (long long)clock_wall_ms());
    node_tell(&c, 0, "refresh");
    for (int i = 0; i < 2000 && !key_is_replaced("first"); i++)
        nap(10);
    assert_true(key_is_replaced("first"));

    key_copy("second");
    node_ask(&c, 1, "set member.renew %lld", (long long)clock_wall_ms());
    node_answer(&c, 0);
    for (int i = 0; i < 100 && !key_is_replaced("second"); i++, nap(100))
        node_ask(&c, 0, "refresh");
    assert_true(key_is_replaced("second"));
}

static void refusal_expect(const char *answer, int status, const char *why)
{
    char start[64];
    snprintf(start, sizeof start, "error %s ", err_name(status));
    if (strncmp(answer, start, strlen(start)) != 0 || !strstr(answer, why))
        fail_msg("expected \"%s... %s\", got \"%s\"", start, why, answer);
}

static void invalid_member_changes_are_refused(void **state)
{
    (void)state;
    cluster_first(&c);
    invite("a", c.port + 2);
    refusal_expect(role_ask(0, "remove n0"), ERR_CONFLICT, "the last voter");
    refusal_expect(role_ask(0, "role a 1"), ERR_CONFLICT, "has not joined yet");
    refusal_expect(role_ask(0, "role n0 3"), ERR_INVALID, "standby, voter or spare");
    refusal_expect(role_ask(0, "invite b no-port"), ERR_INVALID, "HOST:PORT");
    refusal_expect(node_ask(&c, 0, "invite n0 127.0.0.1:%d", c.port + 4), ERR_EXISTS, "with that name");
    refusal_expect(node_ask(&c, 0, "invite b 127.0.0.1:%d", c.port + 2), ERR_EXISTS, "member a already has");
    assert_string_equal(node_ask(&c, 0, "members"), "ok 1:n0 2:a");
    for (int i = 3; i <= REPLICATION_MEMBERS_MAX; i++)
        assert_memory_equal(node_ask(&c, 0, "invite m%d 127.0.0.%d:%d", i, i, c.port + 2), "ok ", 3);
    refusal_expect(node_ask(&c, 0, "invite b 127.0.0.1:%d", c.port + 4), ERR_TOOBIG, "maximum number of members");
    invite("a", c.port + 2); /* renewing an invitation needs no room */
    cluster_stop(&c, 0);
}

/* The voter that is down may have the only copy of a missing body, and the quorum needs both of the others. */
static void unsafe_removals_are_refused(void **state)
{
    (void)state;
    char line[32], reachable[32];
    cluster_grow(&c, 3);
    assert_string_equal(node_ask(&c, 0, "user"), "ok");
    assert_string_equal(node_ask(&c, 0, "lost text"), "ok");
    int leader = cluster_leader(&c), down = (leader + 1) % 3, other = (leader + 2) % 3;
    assert_true(field_is(leader, "missing", 1));
    snprintf(reachable, sizeof reachable, "reachable%lld", field(node_ask(&c, down, "now"), "id"));
    cluster_kill(&c, down);
    for (int i = 0; i < 600 && field(node_ask(&c, leader, "status"), reachable) != 0; i++)
        nap(50);
    snprintf(line, sizeof line, "remove n%d", other);
    refusal_expect(role_ask(leader, line), ERR_CONFLICT, "would lose its quorum");
    snprintf(line, sizeof line, "remove n%d", down);
    refusal_expect(role_ask(leader, line), ERR_CONFLICT, "less than a majority of the voters");
    assert_string_equal(node_ask(&c, leader, "members"), "ok 1:n0 2:n1 3:n2");
    cluster_stop(&c, leader);
    cluster_stop(&c, other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(lost_body_holds_up_nobody, &c),
        CLUSTER_TEST(dead_voter_is_replaced, &c),
        CLUSTER_TEST(enough_voters_are_left, &c),
        CLUSTER_TEST(invalid_member_changes_are_refused, &c),
        CLUSTER_TEST(unsafe_removals_are_refused, &c),
        CLUSTER_TEST(removed_member_is_shut_out, &c),
        CLUSTER_TEST(writers_learn_of_other_voters, &c),
        CLUSTER_TEST(ids_are_not_used_again, &c),
        CLUSTER_TEST(tokens_open_once, &c),
        CLUSTER_TEST(removed_member_stays_by_no_word, &c),
        CLUSTER_TEST(replaced_token_is_worthless, &c),
        CLUSTER_TEST(secrets_get_another_key, &c),
        CLUSTER_TEST(renew_during_a_renewal_replaces_the_key_again, &c),
        CLUSTER_TEST(wrong_address_is_lived_with, &c),
        CLUSTER_TEST(transfer_is_tried_again, &c),
        CLUSTER_TEST(full_disk_gives_leadership_away, &c),
    };
    cluster_tests_filter();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
