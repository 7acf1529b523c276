/* Which of two candidates waits after a split vote. */
#include "replication/core/core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SELF = 2, TERM = 7, LAST_TERM = 5, LAST = 100 };

static struct replication r;

static bool yields(uint64_t voted_for, uint64_t rival, struct raft_request_vote request)
{
    r.identity.node_id = SELF;
    r.raft.current_term = TERM;
    r.raft.voted_for = voted_for;
    r.raft.trail.snapshot.index = r.raft.trail.offset = LAST;
    r.raft.trail.snapshot.term = LAST_TERM;
    r.elections.yield_term = 0;
    elections_heard(&r, &(struct raft_message){.type = RAFT_REQUEST_VOTE, .server_id = rival, .request_vote = request});
    return r.elections.yield_term == TERM;
}

static void the_worse_log_or_the_higher_id_waits(void **state)
{
    static const struct {
        uint64_t rival, last_term, last;
        bool yields;
    } rows[] = {
        {1, LAST_TERM, LAST, true},      {3, LAST_TERM, LAST, false}, {3, LAST_TERM, LAST + 1, true},
        {1, LAST_TERM, LAST - 1, false}, {3, LAST_TERM + 1, 1, true}, {1, LAST_TERM - 1, LAST + 1, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct raft_request_vote v = {.term = TERM, .last_log_term = rows[i].last_term, .last_log_index = rows[i].last};
        assert_int_equal(yields(SELF, rows[i].rival, v), rows[i].yields);
    }
}

static void only_a_split_vote_makes_it_wait(void **state)
{
    struct raft_request_vote v = {.term = TERM, .last_log_term = LAST_TERM, .last_log_index = LAST};
    (void)state;
    assert_true(yields(SELF, 1, v));
    assert_false(yields(3, 1, v));
    v.pre_vote = true;
    assert_false(yields(SELF, 1, v));
    v.pre_vote = false;
    v.term = TERM - 1;
    assert_false(yields(SELF, 1, v));
    assert_int_equal(r.elections.yield_term, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_worse_log_or_the_higher_id_waits),
        cmocka_unit_test(only_a_split_vote_makes_it_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
