/* Verification of stored bodies, and the comparison of the index with the segment files at open. */
#include "tests/unit/store/support_blob.h"

#include <unistd.h>

enum { BODIES = 150 }; /* several segments */

static int verify(struct blob_bench *t, unsigned i)
{
    struct body_hash hash = blob_bench_hash(i);
    return blob_verify(t->log, &hash);
}

static void filled(struct blob_bench *t, struct blob_place places[BODIES])
{
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    for (unsigned i = 0; i < BODIES; i++)
        places[i] = blob_bench_place(t, i);
    assert_true(places[BODIES - 1].segment >= 3);
}

static void reopen(struct blob_bench *t)
{
    blob_close(&t->log);
    blob_bench_open(t);
}

static void all_intact(struct blob_bench *t)
{
    assert_int_equal(blob_missing_count(t->log), 0);
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(verify(t, i), 0);
}

static void corruption_of_any_byte_is_found(void **state)
{
    struct blob_bench *t = *state;
    blob_bench_open(t);
    assert_int_equal(verify(t, 0), ERR_NOTFOUND);
    for (uint64_t at = 0, length = 1; at < length; at++) {
        assert_int_equal(blob_bench_append(t, 0, 1), 0);
        assert_int_equal(verify(t, 0), 0);
        struct blob_place place = blob_bench_place(t, 0);
        length = place.length;
        blob_bench_flip(t, place.segment, place.offset + at);
        assert_int_equal(verify(t, 0), ERR_CORRUPT);
        assert_int_equal(blob_missing_count(t->log), 1);
    }
}

static struct blob_place stored(struct blob_bench *t, const struct body_hash *hash, struct slice body)
{
    struct blob_move m = {.append.record = blob_encode(hash, body)};
    struct blob_row row;
    blob_moves_run(t->log, &m, 1);
    bytes_unref(&m.append.record);
    assert_int_equal(index_get(&t->log->index, hash, &row), 0);
    return row.place;
}

static void sizes_around_blocks_and_pieces(void **state)
{
    struct blob_bench *t = *state;
    static const size_t sizes[] = {0, 1, BLOB_BLOCK, RECORD_PIECE, RECORD_PIECE + 1, 5 * RECORD_PIECE + 7};
    blob_bench_open(t);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct bytes *body = bytes_new(sizes[i]);
        random_bytes(body->p, body->n);
        struct body_hash hash = body_hash_of(bytes_slice(body));
        struct blob_place place = stored(t, &hash, bytes_slice(body));
        assert_int_equal(blob_verify(t->log, &hash), 0);
        blob_bench_flip(t, place.segment, place.offset + (uint64_t)place.length * 9 / 10);
        assert_int_equal(blob_verify(t->log, &hash), ERR_CORRUPT);
        bytes_unref(&body);
    }
}

static void valid_checksums_over_the_wrong_content(void **state)
{
    struct blob_bench *t = *state;
    struct body_hash hash = blob_bench_hash(1);
    blob_bench_open(t);
    stored(t, &hash, SLICE_LITERAL("something else"));
    assert_int_equal(blob_verify(t->log, &hash), ERR_CORRUPT);
}

/* The open descriptors hold the only copy, and the writer must not continue in a deleted file. */
static void files_deleted_while_open_are_rewritten(void **state)
{
    struct blob_bench *t = *state;
    struct blob_place places[BODIES];
    filled(t, places);
    shell_in(t->dir, "rm bodies/*.seg");
    assert_int_equal(verify(t, BODIES - 1), 0);
    all_intact(t);
    reopen(t);
    all_intact(t);
}

/* size -1: the file is deleted. Returns with the log open. */
static void lose(struct blob_bench *t, const struct blob_place places[BODIES], uint32_t segment, int64_t size)
{
    const char *path = blob_bench_segment_path(t, segment);
    unsigned lost = 0;
    blob_close(&t->log);
    assert_int_equal(size < 0 ? unlink(path) : truncate(path, (off_t)size), 0);
    blob_bench_open(t);
    for (unsigned i = 0; i < BODIES; i++) {
        struct body_hash hash = blob_bench_hash(i);
        bool gone = places[i].segment == segment && (int64_t)(places[i].offset + places[i].length) > size;
        assert_int_equal(blob_has(t->log, &hash), !gone);
        lost += gone;
    }
    assert_true(lost > 0);
    assert_int_equal(blob_missing_count(t->log), lost);
}

static void lost_files_are_found_at_open_and_can_be_put_back(void **state)
{
    struct blob_bench *t = *state;
    struct blob_place places[BODIES];
    filled(t, places);
    shell_in(t->dir, "cp -r bodies copy");
    const struct blob_place cases[] = {places[5], places[BODIES - 1]};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const int64_t at = (int64_t)cases[i].offset, sizes[] = {-1, 0, at, at + cases[i].length - 1};
        for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
            lose(t, places, cases[i].segment, sizes[k]);
            blob_close(&t->log);
            shell_in(t->dir, "cp copy/* bodies");
            blob_bench_open(t);
            all_intact(t);
        }
    }
    blob_close(&t->log);
    shell_in(t->dir, "rm -r bodies");
    blob_bench_open(t);
    assert_int_equal(blob_missing_count(t->log), BODIES);
    blob_close(&t->log);
    shell_in(t->dir, "cp copy/* bodies");
    blob_bench_open(t);
    all_intact(t);
}

/* The header of the partial record must not hide the repaired ones from a rebuild of the index. */
static void appends_after_truncation_survive_a_rebuild(void **state)
{
    struct blob_bench *t = *state;
    struct blob_place places[BODIES];
    filled(t, places);
    const struct blob_place *last = &places[BODIES - 1];
    lose(t, places, last->segment, (int64_t)last->offset + RECORD_HEADER_SIZE + 8);
    assert_int_equal(blob_bench_append(t, BODIES - 1, BODIES), 0);
    blob_close(&t->log);
    shell_in(t->dir, "rm -r local");
    blob_bench_open(t);
    all_intact(t);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, blob_bench_setup, blob_bench_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(corruption_of_any_byte_is_found),
        TEST(sizes_around_blocks_and_pieces),
        TEST(valid_checksums_over_the_wrong_content),
        TEST(files_deleted_while_open_are_rewritten),
        TEST(lost_files_are_found_at_open_and_can_be_put_back),
        TEST(appends_after_truncation_survive_a_rebuild),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
