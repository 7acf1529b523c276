/* Legs that enter the queue on hold (store/quarantine.h). */
#include "store/quarantine.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_queue.h"

#include <stdio.h>

static struct qx q;

static int setup(void **state)
{
    (void)state;
    qx_open(&q);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    qx_close(&q);
    return 0;
}

static int enqueue(const char *legs, const char *first)
{
    return qx_enqueue(&q, &(struct qx_enqueue){
                              .legs = legs, .body = 1, .node = 3, .boot = 7, .lease_ms = 1000, .destination = first});
}

static struct store_queue_item item(uint64_t id)
{
    struct store_view *v;
    struct store_queue_item i;
    assert_int_equal(store_view_open(q.f.s, &v), 0);
    assert_int_equal(store_queue_item(v, id, &i), 0);
    store_view_close(&v);
    return i;
}

static void legs_become_an_item_on_hold(void **state)
{
    (void)state;
    fx_format(&q.f, STORE_FORMAT_QUARANTINE);
    assert_int_equal(enqueue("x:u1 a.org:u2", QUARANTINE_PREFIX), ERR_INVALID);
    assert_int_equal(enqueue("x:u1 a.org:u2", QUARANTINE_PREFIX "a.org"), 0);
    assert_string_equal(qx_grants(&q), "1.1.1");
    assert_string_equal(qx_text(&q), "1 1a.org=L1:3.7(u2) | 2h 1a.org=H0+0(u1)");
    assert_int_equal(item(1).flags, 0);
    assert_int_equal(item(2).flags, QUEUE_QUARANTINED);
    assert_int_equal(qx_outcome(&q, 3, 7, 1, 1, 1, "d", 0), 0);
    assert_int_equal(qx_totals(&q).oldest_ms, 0);
    assert_int_equal(qx_control(&q, RELEASE, (uint64_t[]){2}, 1), 1);
    assert_int_equal(qx_totals(&q).waiting, 1);
}

static void beyond_the_limit_it_has_expired(void **state)
{
    static char legs[RECIPIENTS_MAX * 16];
    (void)state;
    fx_format(&q.f, STORE_FORMAT_QUARANTINE);
    for (size_t i = 0, n = 0; i < RECIPIENTS_MAX; i++)
        n += (size_t)snprintf(legs + n, sizeof legs - n, "%sd%zu.org:u", i ? " " : "", i);
    uint64_t id = 1;
    for (; id <= QUARANTINE_HELD_MAX / RECIPIENTS_MAX; id++) {
        assert_int_equal(qx_enqueue(&q, &(struct qx_enqueue){.legs = legs, .body = 1}), 0);
        assert_int_equal(qx_control(&q, HOLD, &id, 1), 1);
    }
    assert_int_equal(enqueue("x:u1", QUARANTINE_PREFIX "a.org"), 0);
    assert_false(item(id).held);
    assert_int_equal(item(id).flags, QUEUE_QUARANTINED);
    assert_int_equal(item(id).expires_ms, item(id).received_ms);
    assert_int_equal(qx_totals(&q).waiting, 1);
}

static void earlier_formats_are_unchanged(void **state)
{
    (void)state;
    fx_format(&q.f, STORE_FORMAT_QUARANTINE - 1);
    assert_int_equal(enqueue("x:u1 a.org:u2", QUARANTINE_PREFIX "a.org"), 0);
    assert_string_equal(qx_text(&q), "1 1quarantine:a.org=L1:3.7(u1) 2a.org=L1:3.7(u2)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(legs_become_an_item_on_hold, setup, teardown),
        cmocka_unit_test_setup_teardown(beyond_the_limit_it_has_expired, setup, teardown),
        cmocka_unit_test_setup_teardown(earlier_formats_are_unchanged, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
