/* When libraft looks at its timers, in simulated time. */
#include "replication/core/core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { HEARTBEAT = 100, ELECTION = 500, TERM = 7, NOW = 1000000 };

static struct replication r;
static struct peer peers[2];

static raft_time time_now(struct raft_io *io)
{
    (void)io;
    return NOW;
}

/* Node 1 of three, which ticked right now; the others have everything. */
static void node(unsigned short state)
{
    memset(&r, 0, sizeof r);
    r.identity.node_id = r.raft.id = 1;
    r.c = (struct replication_config){.heartbeat_ms = HEARTBEAT, .election_ms = ELECTION, .dead_after_ms = 1000};
    r.guard.inner.time = time_now;
    r.started = true;
    r.raft.state = state;
    r.raft.current_term = TERM;
    r.raft_ticked_ms = NOW;
    for (unsigned i = 0; i < 2; i++) {
        peers[i] = (struct peer){.id = i + 2, .in_config = true, .role = RAFT_VOTER, .up = true, .acked_term = TERM};
        peers[i].acked = raft_last_index(&r.raft);
        r.peers[r.n_peers++] = &peers[i];
    }
}

static int64_t due_in(void)
{
    return ticks_raft_due(&r, NOW) - NOW;
}

static void a_leader_is_calm_only_while_all_are_level(void **state)
{
    (void)state;
    node(RAFT_LEADER);
    assert_int_equal(due_in(), 2 * HEARTBEAT);
    peers[1].up = false;
    assert_int_equal(due_in(), HEARTBEAT);
    peers[1].role = RAFT_SPARE; /* it is sent nothing */
    assert_int_equal(due_in(), 2 * HEARTBEAT);
    peers[0].acked_term--;
    assert_int_equal(due_in(), HEARTBEAT);
}

static void a_leader_is_not_calm_where_others_have_little_patience(void **state)
{
    (void)state;
    node(RAFT_LEADER);
    r.c.election_ms = 3 * HEARTBEAT;
    assert_int_equal(due_in(), HEARTBEAT);
    node(RAFT_LEADER);
    r.c.dead_after_ms = 5 * HEARTBEAT;
    assert_int_equal(due_in(), HEARTBEAT);
}

/* It sleeps through a calm leader's pause, is awake before its time can be over, and keeps a step of its own. */
static void a_follower_ticks_when_its_leader_is_late(void **state)
{
    (void)state;
    for (int started = 0; started < HEARTBEAT; started++) {
        node(RAFT_FOLLOWER);
        r.started_ms = started;
        r.raft.follower_state.current_leader.id = 2;
        r.raft.election_timer_start = NOW;
        assert_in_range(due_in(), 2 * HEARTBEAT + 1, ELECTION);
        assert_int_equal(due_in() % HEARTBEAT, started);
        r.raft.election_timer_start = NOW - ELECTION;
        assert_in_range(due_in(), 1, HEARTBEAT);
        r.raft.election_timer_start = NOW;
        r.raft.follower_state.current_leader.id = 0;
        assert_in_range(due_in(), 1, HEARTBEAT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_is_calm_only_while_all_are_level),
        cmocka_unit_test(a_leader_is_not_calm_where_others_have_little_patience),
        cmocka_unit_test(a_follower_ticks_when_its_leader_is_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
