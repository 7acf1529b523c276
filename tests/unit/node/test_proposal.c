/* Proposals: what a caller learns of each outcome. The test answers in place of replication. */
#include "node/core/runtime/proposal.h"

#include "base/mem.h"
#include "node/core/runtime/waiter.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct caller {
    struct proposal proposal;
    unsigned calls;
    int status;
    uint64_t id; /* of the result; 0: there was none */
};

static Merlion__Command upkeep_command(void)
{
    static Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
    Merlion__Command command = MERLION__COMMAND__INIT;
    upkeep.staged = 99;
    command.op_case = MERLION__COMMAND__OP_UPKEEP;
    command.upkeep = &upkeep;
    return command;
}

static struct bytes *result_pack(int status, uint64_t id)
{
    Merlion__Result result = MERLION__RESULT__INIT;
    result.status = status;
    result.id = id;
    struct bytes *packed = bytes_new(merlion__result__get_packed_size(&result));
    merlion__result__pack(&result, packed->p);
    return packed;
}

static void record(struct proposal *p, int status, const Merlion__Result *result)
{
    struct caller *c = container_of(p, struct caller, proposal);
    c->calls++;
    c->status = status;
    c->id = result ? result->id : 0;
}

static void no_wake(void *arg)
{
    (void)arg;
}

static void answer(struct proposal *p, int status, struct bytes *result)
{
    struct task_queue *home = p->propose.home;
    p->propose.status = status;
    p->propose.result = result ? bytes_ref(result) : NULL;
    task_post(home, &p->propose.task);
    assert_true(task_queue_run(home));
}

static void command_and_deadline_are_passed_on(void **state)
{
    const Merlion__Command command = upkeep_command();
    struct task_queue home;
    struct caller c = {0};
    (void)state;
    task_queue_init(&home, no_wake, NULL);
    proposal_prepare(&c.proposal, &home, &command, 1234, record);
    assert_int_equal(c.proposal.propose.deadline_ms, 1234);
    Merlion__Command *sent = merlion__command__unpack(NULL, c.proposal.propose.command.n, c.proposal.propose.command.p);
    assert_non_null(sent);
    assert_int_equal(sent->upkeep->staged, 99);
    merlion__command__free_unpacked(sent, NULL);
    answer(&c.proposal, ERR_CANCELED, NULL);
    assert_int_equal(c.status, ERR_CANCELED);
}

static void only_an_applied_command_has_a_result(void **state)
{
    struct {
        struct bytes *packed;
        int commit_status, status;
        uint64_t id;
    } cases[] = {
        {result_pack(0, 7), 0, 0, 7},
        {result_pack(ERR_CONFLICT, 8), 0, ERR_CONFLICT, 8},
        {bytes_copy(SLICE_LITERAL("\xff")), 0, ERR_PROTOCOL, 0},
        {NULL, ERR_TIMEOUT, ERR_TIMEOUT, 0},
        {NULL, ERR_NOSPACE, ERR_NOSPACE, 0},
    };
    const Merlion__Command command = upkeep_command();
    struct task_queue home;
    struct caller c = {0};
    (void)state;
    task_queue_init(&home, no_wake, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        proposal_prepare(&c.proposal, &home, &command, 0, record);
        answer(&c.proposal, cases[i].commit_status, cases[i].packed);
        assert_int_equal(c.calls, i + 1);
        assert_int_equal(c.status, cases[i].status);
        assert_int_equal(c.id, cases[i].id);
        assert_true(!cases[i].packed || cases[i].packed->refs == 1);
        bytes_unref(&cases[i].packed);
    }
}

static void send_again(struct proposal *p, int status, const Merlion__Result *result)
{
    const Merlion__Command command = upkeep_command();
    proposal_send(p, NULL, p->propose.home, &command, 0, record);
    record(p, status, result);
}

static void the_callback_may_reuse_the_proposal(void **state)
{
    const Merlion__Command command = upkeep_command();
    struct bytes *packed = result_pack(ERR_CONFLICT, 5);
    struct task_queue home;
    struct caller c = {0};
    (void)state;
    task_queue_init(&home, no_wake, NULL);
    proposal_prepare(&c.proposal, &home, &command, 0, send_again);
    answer(&c.proposal, 0, packed);
    assert_int_equal(c.calls, 1);
    assert_int_equal(c.id, 5);
    assert_int_equal(packed->refs, 1);
    assert_true(task_queue_run(&home));
    assert_int_equal(c.calls, 2);
    assert_int_equal(c.status, ERR_UNAVAILABLE); /* there is no replication */
    bytes_unref(&packed);
}

static void a_thread_waits_for_several(void **state)
{
    const Merlion__Command command = upkeep_command();
    struct proposal failed, applied;
    struct waiter w;
    Merlion__Result *result;
    (void)state;
    waiter_init(&w);
    proposal_begin(&failed, NULL, &w, &command, 0);
    proposal_begin(&applied, NULL, &w, &command, 0);
    assert_int_equal(w.away, 2);
    applied.propose.status = 0;
    applied.propose.result = result_pack(ERR_QUOTA, 3);
    waiter_wait(&w);
    assert_int_equal(proposal_end(&failed, &result), ERR_UNAVAILABLE);
    assert_null(result);
    assert_int_equal(proposal_end(&applied, &result), ERR_QUOTA);
    assert_int_equal(result->id, 3);
    merlion__result__free_unpacked(result, NULL);
    waiter_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(command_and_deadline_are_passed_on),
        cmocka_unit_test(only_an_applied_command_has_a_result),
        cmocka_unit_test(the_callback_may_reuse_the_proposal),
        cmocka_unit_test(a_thread_waits_for_several),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
