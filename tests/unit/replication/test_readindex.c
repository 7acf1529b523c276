/* When a leader answers a follower's read without asking the other voters. No links exist, so a round never ends. */
#include "replication/core/core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { TERM = 7, COMMITTED = 100, STANDBY = 8, STRANGER = 9, NO_TERM = 0 };

static struct replication r;
static uv_loop_t loop;

static void member_add(unsigned id, int role)
{
    char address[16];
    (void)snprintf(address, sizeof address, "h:%u", id);
    assert_int_equal(raft_configuration_add(&r.raft.configuration, id, address, role), 0);
}

/* Node 1 leads, and has committed an entry of its term. */
static void lead(unsigned voters)
{
    memset(&r, 0, sizeof r);
    r.identity.node_id = r.raft.id = 1;
    r.started = r.c.no_read_lease = true;
    r.raft.state = RAFT_LEADER;
    r.raft.current_term = r.raft.trail.snapshot.term = TERM;
    r.raft.commit_index = r.raft.trail.snapshot.index = COMMITTED;
    for (unsigned id = 1; id <= voters; id++)
        member_add(id, RAFT_VOTER);
    member_add(STANDBY, RAFT_STANDBY);
    core_peers_init(&r);
    reads_init(&r);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &r.reads.timer), 0);
}

static void end(void)
{
    reads_cancel(&r);
    raft_configuration_close(&r.raft.configuration);
    uv_close((uv_handle_t *)&r.reads.timer, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void ask(uint64_t from, uint64_t term)
{
    uint8_t payload[8];
    put_le64(payload, term);
    reads_asked(&r, (struct origin){0}, from, slice_make(payload, term == NO_TERM ? 0 : sizeof payload));
}

static void only_a_voter_in_the_term_completes_a_majority(void **state)
{
    static const struct {
        uint64_t voters, from, term, uncommitted_change;
        bool at_once;
    } rows[] = {
        {3, 2, TERM, 0, true},         {2, 2, TERM, 0, true},
        {1, STANDBY, TERM, 0, true},   {4, 2, TERM, 0, false},
        {5, 2, TERM, 0, false},        {3, STANDBY, TERM, 0, false},
        {3, STRANGER, TERM, 0, false}, {3, 2, TERM + 1, 0, false},
        {3, 2, NO_TERM, 0, false},     {3, 2, TERM, COMMITTED + 1, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        lead((unsigned)rows[i].voters);
        r.raft.configuration_uncommitted_index = rows[i].uncommitted_change;
        ask(rows[i].from, rows[i].term);
        reads_turn(&r);
        assert_int_equal(reads_open(&r), !rows[i].at_once);
        assert_int_equal(r.reads.round, !rows[i].at_once);
        end();
    }
}

/* The voter's request may have been sent before the other read began. */
static void a_voter_confirms_only_its_own_reads(void **state)
{
    (void)state;
    lead(3);
    ask(STANDBY, TERM);
    ask(2, TERM);
    reads_turn(&r);
    assert_false(list_empty(&r.reads.asked));
    assert_ptr_equal(r.reads.asked.next, r.reads.asked.prev);
    assert_int_equal(container_of(r.reads.asked.next, struct read_wait, item)->asker, STANDBY);
    end();
}

static void a_new_leader_commits_first(void **state)
{
    (void)state;
    lead(3);
    r.raft.current_term++;
    r.reads.barrier_pending = true;
    ask(2, TERM + 1);
    reads_turn(&r);
    assert_false(list_empty(&r.reads.waiting));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_voter_in_the_term_completes_a_majority),
        cmocka_unit_test(a_voter_confirms_only_its_own_reads),
        cmocka_unit_test(a_new_leader_commits_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
