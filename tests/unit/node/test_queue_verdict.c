/* What an attempt comes to: when what is refused is tried again all the same. */
#include "base/clock.h"
#include "node/transport/outbound/queue/deliver/verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { DAY_MS = 24 * 3600 * 1000 };

/* An archive that refuses copies for good gets them later: none is given up, and nobody is told but operators. */
static void journal_is_kept(void **state)
{
    static const struct {
        enum smtp_outcome_kind kind;
        int code;
        int64_t age_ms;
        bool told;
    } cases[] = {{SMTP_DEFERRED, 450, 0, false}, {SMTP_FAILED, 550, 0, true}, {SMTP_DEFERRED, 0, DAY_MS, true}};
    struct services services = {0};
    struct ground ground;
    struct attempt a;
    struct err_detail e;
    struct metrics *m = metrics_new();
    struct queue_bodies bodies = {0};
    struct queue_metrics *counts = queue_metrics_new(m, &bodies);
    struct smtp_client_recipient to;
    unsigned place = 0;
    (void)state;
    assert_int_equal(ground_open(&ground, &services, "us.example", 1, &e), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        to = (struct smtp_client_recipient){.address = SLICE_LITERAL("all@archive.example"),
                                            .outcome = {.kind = cases[i].kind, .code = cases[i].code}};
        attempt_init(&a, &ground, 1, 1, 1);
        a.destination = SLICE_LITERAL("archive.example");
        a.i = (struct store_queue_item){.flags = QUEUE_NOTICE | QUEUE_JOURNAL, .expires_ms = INT64_MAX};
        a.mail = (struct smtp_client_mail){.recipients = &to, .n = 1};
        a.places = &place;
        a.begun_ms = clock_wall_ms();
        a.begun_steady_ms = clock_steady_ms();
        a.i.received_ms = a.begun_ms - cases[i].age_ms;
        struct verdict v = verdict_reach(&a, counts);
        assert_null(v.notices);
        assert_int_equal(v.packed->n_replies, 1);
        assert_int_equal(v.packed->replies[0]->kind, MERLION__QUEUE_REPLY__KIND__DEFERRED);
        assert_true(v.packed->next_ms > a.begun_ms);
        assert_int_equal(v.packed->warned, cases[i].told);
        attempt_close(&a);
    }
    ground_close(&ground);
    queue_metrics_free(&counts);
    metrics_free(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(journal_is_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
