/* A backup keeps no read transaction open while it talks to the bucket. */
#include "tests/unit/store/support_backup.h"
#include "tests/unit/store/support_views.h"
#include "tests/unit/support_dice.h"

static struct {
    struct bench *bench;
    struct bucket plain;
    unsigned requests_in_view;
    unsigned writes; /* settings that change during a request that has a view open */
} slow;

/* Half a MB each, which cannot be compressed. */
static void settings_write(struct bench *t, unsigned n)
{
    enum { SIZE = 1 << 19 };
    static uint64_t seed = 1;
    char name[32], *value = mem_zalloc(SIZE + 1);
    for (unsigned i = 0; i < n; i++) {
        for (size_t k = 0; k < SIZE; k++)
            value[k] = (char)('!' + dice(&seed, 90));
        (void)snprintf(name, sizeof name, "large.%u", i);
        assert_int_equal(fx_setting(&t->node.f, name, value, false), 0);
    }
    mem_free(value);
}

static void request_note(void)
{
    if (open_views(slow.bench->s.store) > 0) {
        slow.requests_in_view++;
        settings_write(slow.bench, slow.writes);
        slow.writes = 0;
    }
}

static int slow_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    request_note();
    return slow.plain.put(b, name, data, e);
}

static int slow_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                    struct err_detail *e)
{
    request_note();
    return slow.plain.get(b, name, from, count, data_r, e);
}

static void test_no_view_waits_for_the_bucket(void **state)
{
    struct bench *t = *state;
    mail(t, 10);
    settings_write(t, 56); /* more than one object */
    slow.bench = t;
    slow.plain = t->bucket.bucket;
    t->bucket.bucket.put = slow_put;
    t->bucket.bucket.get = slow_get;
    run_after(t, 0);
    mail(t, 10);
    settings_write(t, 1);
    run_after(t, MINUTE_MS);
    assert_int_equal(slow.requests_in_view, 0);
    assert_true(t->r.metadata_bytes < t->r.state_bytes / 10); /* a delta */
    state_check(t);

    /* Without space for the copy, a backup still succeeds, unless the store grows meanwhile. */
    t->s.reserve_bytes = UINT64_MAX;
    t->s.full = true;
    run_after(t, MINUTE_MS);
    assert_true(slow.requests_in_view > 0);
    state_check(t);
    slow.writes = 56;
    assert_int_equal(backup_write(&t->place, &t->s, &t->r, &t->e), ERR_NOSPACE);
    assert_int_equal(readable(t, NULL), 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_view_waits_for_the_bucket, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
