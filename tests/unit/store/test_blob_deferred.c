/* A blob log whose index is too large to be compared with the segment files when it is opened. */
#include "store/large.h"
#include "tests/unit/store/support_blob.h"

#include <unistd.h>

enum { BODIES = 150 }; /* several segments */

static void reopen(struct blob_bench *t)
{
    bool deferred;
    blob_close(&t->log);
    assert_int_equal(blob_open_bounded(t->dir, &t->o, 0, &t->log, &deferred, NULL), 0);
    assert_true(deferred);
}

static void fill(struct blob_bench *t)
{
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
}

static unsigned bodies_in(struct blob_bench *t, uint32_t segment)
{
    unsigned n = 0;
    for (unsigned i = 0; i < BODIES; i++)
        n += blob_bench_place(t, i).segment == segment;
    assert_true(n > 0);
    return n;
}

static bool always(void *arg, const struct body_hash *hash)
{
    (void)arg, (void)hash;
    return true;
}

static void bodies_appended_before_the_check_are_not_lost(void **state)
{
    struct blob_bench *t = *state;
    fill(t);
    reopen(t);
    assert_int_equal(blob_bench_append(t, BODIES, 2 * BODIES), 0);
    assert_int_equal(blob_index_flush(t->log), 0);
    assert_int_equal(blob_check(t->log, NULL, NULL), 0);
    assert_int_equal(blob_missing_count(t->log), 0);
    for (unsigned i = 0; i < 2 * BODIES; i++)
        assert_int_equal(blob_bench_check(t, i), 0);
}

static void the_check_finds_a_file_gone_and_put_back(void **state)
{
    struct blob_bench *t = *state;
    char away[4200];
    fill(t);
    unsigned lost = bodies_in(t, 2);
    snprintf(away, sizeof away, "%s/away", t->dir);
    assert_int_equal(rename(blob_bench_segment_path(t, 2), away), 0);
    reopen(t);
    assert_int_equal(blob_missing_count(t->log), 0);
    assert_int_equal(blob_check(t->log, NULL, NULL), 0);
    assert_int_equal(blob_missing_count(t->log), lost);

    assert_int_equal(rename(away, blob_bench_segment_path(t, 2)), 0);
    reopen(t);
    assert_int_equal(blob_collect(t->log, INT64_MAX / 2, always, NULL), 0);
    assert_int_equal(blob_check(t->log, NULL, NULL), 0);
    assert_int_equal(blob_missing_count(t->log), 0);
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(blob_bench_check(t, i), 0);
}

static void a_lost_end_of_the_log_is_found_at_once(void **state)
{
    struct blob_bench *t = *state;
    fill(t);
    uint32_t last = blob_bench_place(t, BODIES - 1).segment;
    unsigned lost = bodies_in(t, last);
    assert_int_equal(truncate(blob_bench_segment_path(t, last), SEGMENT_HEADER_SIZE), 0);
    reopen(t);
    assert_int_equal(blob_missing_count(t->log), lost);
}

static void an_index_larger_than_memory_passes_the_check(void **state)
{
    struct blob_bench *t = *state;
    fill(t);
    store_memory_set(1);
    reopen(t);
    assert_int_equal(blob_check(t->log, NULL, NULL), 0);
    store_memory_set(0);
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(blob_bench_check(t, i), 0);
}

#define ON_BENCH(f) cmocka_unit_test_setup_teardown(f, blob_bench_setup, blob_bench_teardown)

int main(void)
{
    log_set_level(LOG_ERROR + 1);
    const struct CMUnitTest tests[] = {
        ON_BENCH(bodies_appended_before_the_check_are_not_lost),
        ON_BENCH(the_check_finds_a_file_gone_and_put_back),
        ON_BENCH(a_lost_end_of_the_log_is_found_at_once),
        ON_BENCH(an_index_larger_than_memory_passes_the_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
