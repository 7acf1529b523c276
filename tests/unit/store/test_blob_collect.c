/* Freeing space: what is live, or kept for a command, stays readable, the rest goes. */
#include "store/compaction.h"
#include "tests/unit/store/support_blob.h"

#include <stdlib.h>
#include <sys/stat.h>

enum { BODIES = 400 };

struct refs {
    struct body_hash hash[BODIES];
    bool live[BODIES];
};

static bool is_live(void *arg, const struct body_hash *hash)
{
    struct refs *r = arg;
    for (unsigned i = 0; i < BODIES; i++) {
        if (body_hash_eq(&r->hash[i], hash))
            return r->live[i];
    }
    return false;
}

static struct refs *refs_new(unsigned every)
{
    struct refs *r = mem_zalloc(sizeof *r);
    for (unsigned i = 0; i < BODIES; i++) {
        r->hash[i] = blob_bench_hash(i);
        r->live[i] = i % every == 0;
    }
    return r;
}

static uint64_t collect_all(struct blob_bench *t, struct refs *r)
{
    uint64_t sum = 0, freed;
    while ((freed = blob_collect(t->log, blob_bench_now, is_live, r)) > 0)
        sum += freed;
    return sum;
}

static void keeps_live_and_awaited(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    struct blob_stats before, after;
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    assert_int_equal(collect_all(t, r), 0); /* commands may refer to all of them */
    blob_bench_now += 900;
    assert_int_equal(blob_keep(t->log, &r->hash[1], blob_bench_now + BLOB_BENCH_KEPT), 0);
    assert_int_equal(blob_bench_append(t, 2, 3), 0); /* appended again: kept for longer as well */
    blob_bench_now += 200;
    blob_stats(t->log, &before);
    assert_true(collect_all(t, r) > 0);
    blob_stats(t->log, &after);
    assert_true(after.bytes < before.bytes / 2);
    for (int round = 0; round < 2; round++) {
        unsigned gone = 0;
        for (unsigned i = 0; i < BODIES; i++) {
            int err = blob_bench_check(t, i);
            if (r->live[i] || i == 1 || i == 2)
                assert_int_equal(err, 0);
            else if (err)
                assert_int_equal(err, ERR_NOTFOUND);
            gone += err != 0;
        }
        assert_true(gone > BODIES / 2);
        assert_int_equal(after.bodies, BODIES - gone);
        assert_int_equal(blob_missing_count(t->log), 0);
        blob_close(&t->log);
        blob_bench_open(t);
    }
    mem_free(r);
}

static void dense_segments_stay(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(1);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
    assert_int_equal(collect_all(t, r), 0);
    mem_free(r);
}

/* Moved bodies are kept as long as before: then they go, if they are not referred to. */
static void moving_keeps_for_no_longer(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    struct blob_stats st;
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
    assert_true(collect_all(t, r) > 0);
    for (unsigned i = 0; i < BODIES; i++)
        r->live[i] = false;
    assert_int_equal(blob_bench_append(t, BODIES, BODIES + 60), 0); /* so that the moved ones' segment is full */
    collect_all(t, r);
    blob_stats(t->log, &st);
    assert_true(st.bodies < BODIES / 7 + 60);
    mem_free(r);
}

/* Who put it was told that it is kept: that is as durable as the body. */
static void kept_for_longer_over_a_crash(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
    blob_bench_mark(t);
    assert_int_equal(blob_bench_append(t, 3, 4), 0);
    blob_bench_crash(t);
    blob_bench_open(t);
    assert_true(collect_all(t, r) > 0);
    assert_int_equal(blob_bench_check(t, 3), 0);
    assert_int_equal(blob_bench_check(t, 4), ERR_NOTFOUND);
    assert_int_equal(blob_bench_append(t, BODIES, BODIES + 60), 0); /* so that its segment is full */
    blob_bench_now += BLOB_BENCH_KEPT + 1;
    memset(r->live, 0, sizeof r->live);
    collect_all(t, r);
    assert_int_equal(blob_bench_check(t, 3), ERR_NOTFOUND);
    mem_free(r);
}

/* What happens between a look at the state and what is made of it. */
struct meanwhile {
    struct blob_bench *t;
    struct refs *refs;
    bool replaced; /* the state, else a reference comes */
};

static bool is_live_now(void *arg, const struct body_hash *hash)
{
    struct meanwhile *m = arg;
    bool live = is_live(m->refs, hash);
    if (m->replaced)
        blob_state_replaced(m->t->log);
    else if (!live)
        assert_int_equal(blob_keep(m->t->log, hash, blob_bench_now), 0);
    return live;
}

static void nothing_freed_by_an_old_look(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    for (int replaced = 0; replaced < 2; replaced++) {
        struct meanwhile m = {t, r, replaced};
        blob_bench_now += 5000;
        for (unsigned i = 0; i < 20; i++) /* what it keeps is copied out, and looked at once more */
            blob_collect(t->log, blob_bench_now, is_live_now, &m);
        for (unsigned i = 0; i < BODIES; i++)
            assert_int_equal(blob_bench_check(t, i), 0);
    }
    blob_bench_now++;
    assert_true(collect_all(t, r) > 0);
    assert_int_equal(blob_bench_check(t, 1), ERR_NOTFOUND);
    mem_free(r);
}

/* Damage in a segment that is being freed: payload, and a header that hides the record from the walk. */
static void damaged_live_bodies_become_missing(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    struct blob_place payload = blob_bench_place(t, 7), header = blob_bench_place(t, 14),
                      dead = blob_bench_place(t, 15);
    blob_bench_flip(t, payload.segment, payload.offset + RECORD_HEADER_SIZE);
    blob_bench_flip(t, header.segment, header.offset + 45);
    blob_bench_flip(t, dead.segment, dead.offset + 45);
    blob_bench_now += 5000;
    assert_true(collect_all(t, r) > 0);
    assert_int_equal(blob_missing_count(t->log), 2);
    assert_int_equal(blob_bench_check(t, 7), ERR_NOTFOUND);
    assert_int_equal(blob_bench_check(t, 14), ERR_NOTFOUND);
    for (unsigned i = 21; i < BODIES; i += 7)
        assert_int_equal(blob_bench_check(t, i), 0);
    assert_int_equal(blob_bench_append(t, 7, 8), 0);
    assert_int_equal(blob_bench_append(t, 14, 15), 0);
    assert_int_equal(blob_missing_count(t->log), 0);
    mem_free(r);
}

/* A full disk refuses mail but not the moves that make room. */
static void collects_below_the_reserve(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
    t->log->o.reserve_bytes = (uint64_t)1 << 60;
    assert_int_equal(blob_bench_append(t, 1000, 1001), ERR_NOSPACE);
    assert_true(collect_all(t, r) > 0);
    for (unsigned i = 0; i < BODIES; i += 7)
        assert_int_equal(blob_bench_check(t, i), 0);
    mem_free(r);
}

/* Random appends, references, reopenings, crashes and collections against a model. */
static void property(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(BODIES);
    int64_t kept[BODIES] = {0};
    r->live[0] = false;
    unsigned seed = 20240607;
    blob_bench_open(t);
    blob_bench_mark(t);
    for (unsigned step = 0; step < 400; step++) {
        unsigned i = (unsigned)rand_r(&seed) % (BODIES - 16), what = (unsigned)rand_r(&seed) % 100;
        blob_bench_now += 20;
        if (what < 40) {
            unsigned to = i + 1 + (unsigned)rand_r(&seed) % 16;
            assert_int_equal(blob_bench_append(t, i, to), 0);
            for (; i < to; i++)
                kept[i] = blob_bench_now + BLOB_BENCH_KEPT;
        } else if (what < 60) {
            if (blob_keep(t->log, &r->hash[i], blob_bench_now) == 0)
                r->live[i] = true;
        } else if (what < 80) {
            r->live[i] = false;
        } else if (what < 95) {
            blob_collect(t->log, blob_bench_now, is_live, r);
        } else if (what < 97) {
            blob_close(&t->log);
            blob_bench_open(t);
            blob_bench_mark(t);
        } else {
            blob_bench_mark(t);
            assert_int_equal(blob_bench_append(t, i, i + 1), 0);
            kept[i] = blob_bench_now + BLOB_BENCH_KEPT;
            blob_bench_crash(t);
            blob_bench_open(t);
            blob_bench_mark(t);
        }
        if (step % 10 == 0)
            for (unsigned k = 0; k < BODIES; k++) {
                int err = blob_bench_check(t, k);
                assert_true(err == 0 || err == ERR_NOTFOUND);
                if (kept[k] >= blob_bench_now || r->live[k])
                    assert_int_equal(err, 0);
            }
        assert_int_equal(blob_missing_count(t->log), 0);
    }
    mem_free(r);
}

static void sampled_open(struct blob_bench *t, size_t rows)
{
    blob_bench_open(t);
    t->log->exact_rows = 0;
    t->log->sample_rows = rows;
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
}

static unsigned lookups;

static bool is_live_counted(void *arg, const struct body_hash *hash)
{
    lookups++;
    return is_live(arg, hash);
}

static void a_sample_bounds_the_lookups(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(1);
    sampled_open(t, 16);
    for (unsigned pass = 0; pass < 2 * BODIES / 16; pass++) {
        lookups = 0;
        assert_int_equal(blob_collect(t->log, blob_bench_now, is_live_counted, r), 0);
        assert_true(lookups <= 16);
    }
    mem_free(r);
}

static void the_first_sample_finds_a_sparse_segment(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(7);
    sampled_open(t, BODIES / 4);
    assert_true(blob_collect(t->log, blob_bench_now, is_live, r) > 0);
    assert_non_null(t->log->census);
    for (unsigned i = 0; i < BODIES; i += 7)
        assert_int_equal(blob_bench_check(t, i), 0);
    mem_free(r);
}

/* With one row a sample, every dead body makes its segment look empty. */
static void samples_free_what_an_exact_count_frees(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(1);
    sampled_open(t, 1);
    unsigned smallest = 0;
    for (unsigned i = 0; i < BODIES; i++) {
        struct blob_place place = blob_bench_place(t, i);
        r->live[i] = place.segment != 2;
        if (place.segment == 1 && place.length < blob_bench_place(t, smallest).length)
            smallest = i;
    }
    r->live[smallest] = false;
    for (unsigned pass = 0; pass <= BODIES; pass++)
        collect_all(t, r);
    assert_int_equal(segments_next(&t->log->segments, 1), 1);
    assert_int_equal(segments_next(&t->log->segments, 2), 3);
    t->log->exact_rows = BODIES;
    assert_int_equal(collect_all(t, r), 0);
    mem_free(r);
}

/* Bodies that are stored again leave segments to which no row points, so that no sample sees them. */
static void the_census_finds_segments_without_rows(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(1);
    sampled_open(t, BODIES / 4);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    for (unsigned pass = 0; pass < 4; pass++)
        assert_int_equal(collect_all(t, r), 0);
    assert_true(collect_all(t, r) > 0);
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(blob_bench_check(t, i), 0);
    mem_free(r);
}

static void the_threshold_follows_free_space(void **state)
{
    static const unsigned rows[][4] = {
        /* free, floor, size, permille */
        {900, 100, 1000, 500}, {350, 100, 1000, 500}, {225, 100, 1000, 250}, {101, 100, 1000, 30},
        {0, 100, 1000, 30},    {150, 200, 200, 30},   {0, 100, 0, 500},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_int_equal(compaction_permille(rows[i][0], rows[i][1], rows[i][2]), rows[i][3]);
}

static struct compaction compaction_of(struct refs *r, unsigned permille)
{
    return (struct compaction){.time_ms = blob_bench_now, .is_live = is_live, .arg = r, .garbage_permille = permille};
}

static void only_live_ones_are_left(struct blob_bench *t, const struct refs *r)
{
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(blob_bench_check(t, i), r->live[i] ? 0 : ERR_NOTFOUND);
}

/* A quarter of every segment is garbage. */
static void dense_segments_go_on_a_full_disk(struct blob_bench *t)
{
    struct refs *r = refs_new(1);
    for (unsigned i = 0; i < BODIES; i += 4)
        r->live[i] = false;
    struct compaction c = compaction_of(r, COMPACTION_HARDEST_PERMILLE);
    assert_int_equal(collect_all(t, r), 0);
    c.spare_bytes = (uint64_t)1 << 60;
    assert_int_equal(blob_compact(t->log, &c), 0);
    c.spare_bytes = 1;
    assert_true(blob_compact(t->log, &c) > 0);
    assert_int_equal(collect_all(t, r), 0); /* space is back: the rest of that count is not copied */
    for (unsigned pass = 0; pass < 8; pass++)
        while (blob_compact(t->log, &c) > 0)
            continue;
    struct blob_stats st;
    blob_stats(t->log, &st);
    assert_in_range(st.bodies, BODIES * 3 / 4, BODIES * 4 / 5);
    for (unsigned i = 0; i < BODIES; i++)
        assert_true(!r->live[i] || blob_bench_check(t, i) == 0);
    mem_free(r);
}

static void a_full_disk_compacts_harder(void **state)
{
    struct blob_bench *t = *state;
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    blob_bench_now += 5000;
    dense_segments_go_on_a_full_disk(t);
}

static void a_full_disk_compacts_harder_by_samples(void **state)
{
    sampled_open(*state, BODIES / 4);
    dense_segments_go_on_a_full_disk(*state);
}

static struct blob_sweep sweep_all(struct blob_bench *t, const struct compaction *c)
{
    struct blob_sweep s = {0};
    while (blob_sweep_step(t->log, c, &s))
        continue;
    return s;
}

/* The last body is in the segment that is being written. */
static void a_sweep_removes_single_bodies(void **state)
{
    struct blob_bench *t = *state;
    struct refs *r = refs_new(1);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    r->live[0] = r->live[BODIES - 1] = false;
    const uint32_t clean = blob_bench_place(t, BODIES / 2).segment;
    struct compaction c = compaction_of(r, COMPACTION_USUAL_PERMILLE);
    assert_int_equal(sweep_all(t, &c).freed, 0); /* they are still promised */
    c.time_ms += 5000;
    c.spare_bytes = (uint64_t)1 << 60;
    assert_true(sweep_all(t, &c).incomplete);
    c.spare_bytes = 1;
    assert_false(sweep_all(t, &c).incomplete);
    only_live_ones_are_left(t, r);
    assert_int_equal(blob_bench_place(t, BODIES / 2).segment, clean);
    assert_int_equal(sweep_all(t, &c).freed, 0);
    blob_close(&t->log);
    blob_bench_open(t);
    only_live_ones_are_left(t, r);
    mem_free(r);
}

static void a_nearly_full_disk_preallocates_nothing(void **state)
{
    struct blob_bench *t = *state;
    struct blob_stats before;
    struct stat st;
    blob_bench_open(t);
    blob_stats(t->log, &before);
    t->log->o.segment_bytes = before.free_bytes / 2;
    assert_int_equal(blob_bench_append(t, 0, 1), 0);
    assert_int_equal(stat(blob_bench_segment_path(t, 1), &st), 0);
    assert_in_range(st.st_blocks * 512, 0, 1 << 20);
}

#define ON_BENCH(f) cmocka_unit_test_setup_teardown(f, blob_bench_setup, blob_bench_teardown)

int main(void)
{
    log_set_level(LOG_ERROR + 1);
    const struct CMUnitTest tests[] = {
        ON_BENCH(keeps_live_and_awaited),
        ON_BENCH(dense_segments_stay),
        ON_BENCH(moving_keeps_for_no_longer),
        ON_BENCH(kept_for_longer_over_a_crash),
        ON_BENCH(nothing_freed_by_an_old_look),
        ON_BENCH(damaged_live_bodies_become_missing),
        ON_BENCH(collects_below_the_reserve),
        ON_BENCH(property),
        ON_BENCH(a_sample_bounds_the_lookups),
        ON_BENCH(the_first_sample_finds_a_sparse_segment),
        ON_BENCH(samples_free_what_an_exact_count_frees),
        ON_BENCH(the_census_finds_segments_without_rows),
        cmocka_unit_test(the_threshold_follows_free_space),
        ON_BENCH(a_full_disk_compacts_harder),
        ON_BENCH(a_full_disk_compacts_harder_by_samples),
        ON_BENCH(a_sweep_removes_single_bodies),
        ON_BENCH(a_nearly_full_disk_preallocates_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
