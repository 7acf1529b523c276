/* The statistics that decide whether a disk, a CPU or a link is slow, and for how long the verdict holds. */
#include "replication/health/meters.h"
#include "replication/serving.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PROBES_AN_HOUR = 6000 };

static void latencies_add(struct latency_window *w, unsigned n, int64_t ms)
{
    while (n--)
        latency_add(w, ms);
}

static void latency_must_last_to_be_sustained(void **state)
{
    static const struct {
        unsigned slow, then_fast; /* samples of 1000 ms and of 2 ms, after a window of 2 ms */
        uint32_t sustained, worst;
    } rows[] = {
        {0, 0, 2, 2},       {1, 0, 2, 1000},     {1, 1, 2, 1000},  {1, 2, 2, 2},     {6, 0, 2, 1000},
        {7, 0, 1000, 1000}, {12, 1, 1000, 1000}, {12, 2, 2, 1000}, {12, 5, 2, 1000}, {12, 6, 2, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct latency_window w = {{0}};
        latencies_add(&w, LATENCY_SAMPLES, 2);
        latencies_add(&w, rows[i].slow, 1000);
        latencies_add(&w, rows[i].then_fast, 2);
        assert_int_equal(latency_sustained(&w), rows[i].sustained);
        assert_int_equal(latency_worst(&w), rows[i].worst);
    }
}

/* A node is judged by its sustained latency and its peers' worst, so equal disks must never differ in that direction. */
static void common_slowdown_singles_out_no_node(void **state)
{
    enum { BEGIN = 20, END = 50, APART_MAX = 4 };
    (void)state;
    for (int apart = -APART_MAX; apart <= APART_MAX; apart++) {
        struct latency_window own = {{0}};
        struct latency_window peer = {{0}};
        for (int i = 0; i < END + BEGIN; i++) {
            latency_add(&own, i >= BEGIN && i < END ? 1000 : 0);
            latency_add(&peer, i >= BEGIN + apart && i < END + apart ? 1000 : 0);
            assert_true(latency_sustained(&own) <= latency_worst(&peer));
        }
    }
}

static void latency_is_clamped(void **state)
{
    struct latency_window w = {{0}};
    (void)state;
    latency_add(&w, -5);
    assert_int_equal(latency_worst(&w), 0);
    latency_add(&w, INT64_MAX);
    assert_int_equal(latency_worst(&w), INT32_MAX);
}

static void probes_add(struct link_meter *m, unsigned n, int64_t round_trip_ms)
{
    while (n--)
        link_meter_add(m, round_trip_ms);
}

static void link_is_judged_by_its_usual_delay(void **state)
{
    static const struct {
        int64_t usual_ms, now_ms;
        bool slow;
    } rows[] = {
        {0, 150, false},   {0, 200, true},   {1, LINK_PROBE_LOST, true},   {1, INT64_MAX, true}, {300, 300, false},
        {300, 750, false}, {300, 850, true}, {300, LINK_PROBE_LOST, true}, {2000, 2000, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct link_meter m = {0};
        probes_add(&m, 100, rows[i].usual_ms);
        probes_add(&m, 5, rows[i].now_ms);
        assert_false(m.slow);
        link_meter_add(&m, rows[i].now_ms);
        assert_int_equal(m.slow, rows[i].slow);
    }
}

static void link_is_slow_until_one_late_probe_is_left(void **state)
{
    struct link_meter m = {0};
    (void)state;
    probes_add(&m, 10, 1);
    probes_add(&m, 6, LINK_PROBE_LOST);
    probes_add(&m, 30, 1);
    assert_true(m.slow);
    link_meter_add(&m, 1);
    assert_false(m.slow);
}

/* Loses every nth probe. Returns after how many probes the link was slow. */
static unsigned lossy_probes_add(struct link_meter *m, unsigned n, unsigned nth)
{
    unsigned slow = 0;
    for (unsigned i = 1; i <= n; i++) {
        link_meter_add(m, i % nth ? 20 : LINK_PROBE_LOST);
        slow += m->slow;
    }
    return slow;
}

static void link_is_judged_by_its_usual_loss(void **state)
{
    struct link_meter clean = {0};
    struct link_meter lossy = {0};
    (void)state;
    assert_int_equal(lossy_probes_add(&lossy, 5 * PROBES_AN_HOUR, 10), 0);
    assert_int_equal(lossy_probes_add(&lossy, 100, 6), 0);
    assert_int_not_equal(lossy_probes_add(&clean, 100, 6), 0);
    lossy_probes_add(&clean, 24 * PROBES_AN_HOUR, 4); /* a quarter never becomes usual */
    assert_true(clean.slow);
}

static void usual_delay_falls_quickly_and_rises_slowly(void **state)
{
    struct link_meter m = {0};
    (void)state;
    link_meter_add(&m, 3000);
    probes_add(&m, 60, 1);
    probes_add(&m, 100, 300);
    assert_true(m.slow);
    probes_add(&m, PROBES_AN_HOUR, 300);
    assert_false(m.slow);
}

static void link_that_is_lossy_from_the_start_is_slow(void **state)
{
    static const int64_t round_trips_ms[] = {1400, 1, 200, 200, 600, 1, 200, 400, 200};
    struct link_meter m = {0};
    (void)state;
    for (size_t i = 0; i < sizeof round_trips_ms / sizeof round_trips_ms[0]; i++)
        link_meter_add(&m, round_trips_ms[i]);
    assert_true(m.slow);
}

static void one_late_probe_does_not_make_a_link_distant(void **state)
{
    struct link_meter m = {0};
    (void)state;
    link_meter_add(&m, 2);
    assert_int_equal(m.low_ms, 2);
    link_meter_add(&m, 400);
    assert_int_equal(m.last_ms, 400);
    assert_int_equal(m.low_ms, 2);
    link_meter_add(&m, 300);
    assert_int_equal(m.low_ms, 300);
}

/* The condition is true once. Returns how long the verdict holds. */
static int64_t hold_measure(struct hysteresis *h, int64_t *now_ms)
{
    int64_t begin = *now_ms;
    assert_true(hysteresis_update(h, true, *now_ms));
    while (hysteresis_update(h, false, *now_ms))
        *now_ms += 500;
    return *now_ms - begin;
}

static void relapses_prolong_the_hold(void **state)
{
    static const struct {
        int64_t healthy_ms, hold_ms;
    } rows[] = {{0, 10000}, {1000, 20000}, {119000, 40000}, {0, 40000}, {120000, 10000}, {0, 20000}};
    struct hysteresis h = {0};
    int64_t now = 1;
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        now += rows[i].healthy_ms;
        assert_false(hysteresis_update(&h, false, now));
        assert_int_equal(hold_measure(&h, &now), rows[i].hold_ms);
    }
}

static void intermittent_condition_does_not_flap(void **state)
{
    struct hysteresis h = {0};
    int64_t now = 0;
    (void)state;
    for (; now < 90000; now += 1000)
        assert_true(hysteresis_update(&h, now % 9000 == 0, now));
    assert_int_equal(hold_measure(&h, &now), 10000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(latency_must_last_to_be_sustained),
        cmocka_unit_test(common_slowdown_singles_out_no_node),
        cmocka_unit_test(latency_is_clamped),
        cmocka_unit_test(link_is_judged_by_its_usual_delay),
        cmocka_unit_test(link_is_slow_until_one_late_probe_is_left),
        cmocka_unit_test(link_is_judged_by_its_usual_loss),
        cmocka_unit_test(usual_delay_falls_quickly_and_rises_slowly),
        cmocka_unit_test(link_that_is_lossy_from_the_start_is_slow),
        cmocka_unit_test(one_late_probe_does_not_make_a_link_distant),
        cmocka_unit_test(relapses_prolong_the_hold),
        cmocka_unit_test(intermittent_condition_does_not_flap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
