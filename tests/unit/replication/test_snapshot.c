/* When libraft may take a snapshot: only while the members that it would write into it are those of its index. */
#include "replication/core/core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void members_are_those_of_its_index(void **state)
{
    static const struct {
        uint64_t commit, committed, uncommitted; /* the index; those of two configurations, as libraft has noted them */
        int result;
    } rows[] = {
        {67, 60, 0, 0},
        {67, 67, 80, 0},
        {80, 71, 80, RAFT_BUSY}, /* the last one is committed, and not noted yet */
        {67, 71, 80, RAFT_BUSY}, /* after a start: known to be committed, and not reached yet */
    };
    static struct replication r;
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct raft_fsm fsm = {.data = &r};
        struct raft_buffer *bufs = NULL;
        unsigned n;
        r.raft.commit_index = rows[i].commit;
        r.raft.configuration_committed_index = rows[i].committed;
        r.raft.configuration_uncommitted_index = rows[i].uncommitted;
        assert_int_equal(core_fsm_snapshot(&fsm, &bufs, &n), rows[i].result);
        if (bufs)
            raft_free(bufs[0].base);
        raft_free(bufs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(members_are_those_of_its_index)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
