/* The tiering engine and the cold reader, on a real store and blob log. */
#include "tests/unit/store/support_cold.h"

static struct cold_bucket bucket;
static struct cold_node node;

static int setup(void **state)
{
    (void)state;
    cold_bucket_init(&bucket);
    cold_node_open(&node, &bucket, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cold_node_close(&node);
    cold_bucket_close(&bucket);
    return 0;
}

static void hours_pass(struct cold_node *n, int hours)
{
    n->f.time_ms += (int64_t)hours * COLD_HOUR_MS;
}

static void tiered(unsigned from, unsigned to)
{
    cold_append(&node, from, to, true);
    assert_int_equal(cold_run(&node), 0);
    for (unsigned i = from; i < to; i++)
        assert_int_not_equal(cold_pack_of(&node, i), 0);
}

static void packs_keep_to_their_sizes(void **state)
{
    (void)state;
    cold_append(&node, 0, 9, true);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(bucket.puts, 0);
    cold_append(&node, COLD_LARGE + 100, COLD_LARGE + 101, true); /* gets a pack of its own */
    cold_append(&node, 9, 100, true);
    assert_int_equal(cold_run(&node), 0);
    struct store_tiering t = cold_state(&node);
    assert_int_equal(t.cold_bodies, 101);
    assert_int_equal(t.packs, bucket.puts);
    for (uint64_t id = 1; id <= t.packs; id++) {
        bool lone = id == cold_pack_of(&node, COLD_LARGE + 100);
        assert_in_range((*cold_pack_object(&node, id))->n, node.policy.pack_min, lone ? 103000 : node.policy.pack_max);
    }
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(cold_check(&node, i), 0);
}

static void age_and_pressure_choose_the_oldest(void **state)
{
    (void)state;
    node.policy.after_ms = (int64_t)24 * COLD_HOUR_MS;
    cold_append(&node, 0, 20, true);
    hours_pass(&node, 20);
    cold_append(&node, 20, 60, true);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).cold_bodies, 0);
    hours_pass(&node, 6);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).cold_bodies, 20);
    node.policy.hot_bytes = 50000;
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).cold_bodies, 35);
    assert_int_not_equal(cold_pack_of(&node, 34), 0);
}

static void a_skipped_body_is_tiered_later(void **state)
{
    (void)state;
    cold_append(&node, 0, 12, false); /* this node lacks them */
    tiered(12, 30);
    cold_append(&node, 0, 12, true);
    for (int i = 0; i < 2; i++) {
        hours_pass(&node, 1);
        assert_int_equal(cold_run(&node), 0);
    }
    assert_int_equal(cold_state(&node).cold_bodies, 30);
}

static void any_range_is_read_with_few_requests(void **state)
{
    static const struct {
        uint64_t body;
        uint64_t from, count;
        unsigned gets;
    } reads[] = {
        {COLD_LARGE + 64, 0, 256 * 1024UL, 1},
        {COLD_LARGE + 64, 100, 10, 0},
        {COLD_LARGE + 5000, 0, 4096, 1},
        {COLD_LARGE + 5000, 3000000, 70000, 1},
        {COLD_LARGE + 5000, 3200000, 256 * 1024UL, 0},
        {COLD_LARGE + 5000, 5000 * 1024UL - 1, 99, 1},
        {COLD_LARGE + 64, 64 * 1024UL, 1, 0},
    };
    (void)state;
    tiered(COLD_LARGE + 64, COLD_LARGE + 65);
    tiered(COLD_LARGE + 5000, COLD_LARGE + 5001);
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        struct bytes *body = cold_body((unsigned)reads[i].body);
        struct body_hash hash = cold_hash((unsigned)reads[i].body);
        struct blob_range range;
        uint64_t end = reads[i].from + reads[i].count;
        bucket.gets = 0;
        assert_int_equal(cold_range_read(node.reader, &hash, reads[i].from, reads[i].count, &range, &node.e), 0);
        assert_int_equal(bucket.gets, reads[i].gets);
        assert_int_equal(range.size, body->n);
        assert_true(range.at <= reads[i].from && range.at + range.octets->n >= (end < body->n ? end : body->n));
        assert_memory_equal(range.octets->p, body->p + range.at, range.octets->n);
        bytes_unref(&range.octets);
        bytes_unref(&body);
    }
}

static void a_wrong_bucket_gives_errors_and_loses_nothing(void **state)
{
    (void)state;
    cold_append(&node, 0, 20, true);
    bucket.down = true;
    assert_int_equal(cold_run(&node), ERR_UNAVAILABLE);
    bucket.down = false;
    bucket.drops_writes = true;
    assert_int_equal(cold_run(&node), ERR_CORRUPT);
    bucket.drops_writes = false;
    bucket.damages_reads = true;
    assert_int_equal(cold_run(&node), ERR_CORRUPT);
    assert_int_equal(cold_state(&node).cold_bodies, 0);
    assert_int_equal(cold_check(&node, 0), ERR_NOTFOUND);
    bucket.damages_reads = false;
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).packs, 1); /* the retries used no further names */
    bucket.damages_reads = true;
    assert_int_equal(cold_check(&node, 0), ERR_CORRUPT);
    bucket.damages_reads = false;
    assert_int_equal(cold_check(&node, 0), 0); /* the wrong bytes were not cached */
    bucket.down = true;
    assert_int_equal(cold_check(&node, 1), ERR_UNAVAILABLE);
}

static bool lingering_seen(void *arg, const struct body_hash *hash, int64_t since_ms)
{
    (void)hash;
    *(bool *)arg = since_ms > 0;
    return false;
}

static bool any_lingers(void)
{
    struct store_view *v;
    bool any = false;
    assert_int_equal(store_view_open(node.f.s, &v), 0);
    store_lingering_each(v, NULL, lingering_seen, &any);
    store_view_close(&v);
    return any;
}

static void sparse_packs_are_compacted_and_deleted_after_the_delay(void **state)
{
    (void)state;
    node.policy.delete_ms = (int64_t)10 * COLD_HOUR_MS;
    tiered(0, 30);
    cold_expunge(&node, "1:14");
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_pack_of(&node, 29), 1);
    cold_expunge(&node, "15:20");
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_pack_of(&node, 29), 2);
    assert_true(any_lingers());
    hours_pass(&node, 9);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
    assert_false(any_lingers());
    hours_pass(&node, 2);
    assert_int_equal(fx_setting(&node.f, TIERING_BACKUP_HOLD, "1700000000000", false), 0);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
    assert_int_equal(fx_setting(&node.f, TIERING_BACKUP_HOLD, "", false), 0);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
    assert_int_equal(cold_state(&node).packs, 1);
    for (unsigned i = 20; i < 30; i++)
        assert_int_equal(cold_check(&node, i), 0);
}

static int delete_run(uint64_t pack, bool forget)
{
    Merlion__PackDelete m = MERLION__PACK_DELETE__INIT;
    m.pack = pack;
    m.forget = forget;
    COMMAND(c, pack_delete, PACK_DELETE, m);
    return fx_run(&node.f, &c);
}

static void the_state_machine_decides_about_deletion(void **state)
{
    (void)state;
    tiered(0, 20);
    hours_pass(&node, 4);
    assert_int_equal(delete_run(1, false), ERR_BUSY);
    cold_expunge(&node, "1:20");
    hours_pass(&node, 2);
    assert_int_equal(delete_run(1, false), ERR_BUSY);
    hours_pass(&node, 2);
    assert_int_equal(delete_run(1, true), ERR_BUSY);
    assert_int_equal(fx_setting(&node.f, TIERING_BACKUP_HOLD, "1", false), 0);
    assert_int_equal(delete_run(1, false), ERR_BUSY);
    assert_int_equal(fx_setting(&node.f, TIERING_BACKUP_HOLD, "", false), 0);
    assert_int_equal(delete_run(1, false), 0);
    assert_int_equal(cold_run(&node), 0); /* as a new leader would */
    assert_int_equal(cold_bucket_packs(&bucket), 0);
    assert_int_equal(delete_run(1, false), ERR_NOTFOUND);
}

static void retained_mail_keeps_its_pack(void **state)
{
    (void)state;
    fx_keep_days(&node.f, 14);
    tiered(0, 20);
    cold_expunge(&node, "1:20");
    hours_pass(&node, 24 * 13);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_check(&node, 0), 0);
}

/* Its copy was dropped as cold while the command was on its way. */
static void a_lingering_body_needs_no_copy(void **state)
{
    (void)state;
    tiered(0, 20);
    cold_expunge(&node, "1:20");
    hours_pass(&node, 2);
    assert_int_equal(cold_run(&node), 0);
    cold_append(&node, 0, 1, false);
    assert_int_equal(cold_check(&node, 0), 0);
    hours_pass(&node, 2);
    cold_append(&node, 1, 2, true);
    assert_int_equal(cold_pack_of(&node, 1), 0);
}

static bool is_hot(void *arg, const struct body_hash *hash)
{
    struct store_view *v;
    (void)arg;
    assert_int_equal(store_view_open(node.f.s, &v), 0);
    bool hot = store_body_is_hot(v, hash);
    store_view_close(&v);
    return hot;
}

static bool is_cold(void *arg, const struct body_hash *hash)
{
    return !is_hot(arg, hash);
}

static void local_copies_drop(void)
{
    while (blob_collect_tiered(node.blobs->log, node.f.time_ms, is_hot, TIERING_LINGER_MS, is_cold, NULL) > 0)
        continue;
}

static void turning_it_off_brings_everything_back(void **state)
{
    struct body_hash first = cold_hash(0);
    (void)state;
    node.policy.pack_min = 1000;
    tiered(0, 300);
    local_copies_drop();
    assert_false(blob_has(node.blobs->log, &first));
    assert_int_equal(cold_configure(&node, false, false, false), 0);
    node.policy.room_for_recall = false;
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).cold_bodies, 300);
    node.policy.room_for_recall = true;
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_state(&node).cold_bodies, 0);
    hours_pass(&node, 4);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 0);
    local_copies_drop();
    for (unsigned i = 0; i < 300; i++) {
        struct body_hash hash = cold_hash(i);
        assert_int_equal(blob_verify(node.blobs->log, &hash), 0);
    }
}

static void a_rewrite_uses_the_newest_key(void **state)
{
    (void)state;
    tiered(0, 20);
    node.newest_key = 2;
    assert_int_equal(cold_configure(&node, true, true, false), 0);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_pack_of(&node, 0), 2);
    assert_int_equal(get_le32((*cold_pack_object(&node, 2))->p + 8), 2);
    assert_int_equal(cold_check(&node, 19), 0);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(bucket.puts, 2);
}

static void the_scrub_saves_what_it_can(void **state)
{
    uint64_t id = 0;
    uint64_t bytes;
    (void)state;
    tiered(0, 30);
    assert_int_equal(cold_engine_scrub(node.engine, &id, &bytes, &node.e), 0);
    assert_int_equal(id, 1);
    assert_int_equal(cold_engine_scrub(node.engine, &id, &bytes, &node.e), 0);
    assert_int_equal(id, 0);
    local_copies_drop();
    struct bytes *object = *cold_pack_object(&node, 1);
    object->p[PACK_HEADER_SIZE + 100] ^= 1;
    object->p[object->n - 10] ^= 1; /* the directory */
    assert_int_equal(cold_engine_scrub(node.engine, &id, &bytes, &node.e), ERR_CORRUPT);
    assert_int_equal(cold_check(&node, 0), ERR_CORRUPT);
    for (unsigned i = 1; i < 30; i++) {
        assert_int_equal(cold_pack_of(&node, i), 2);
        assert_int_equal(cold_check(&node, i), 0);
    }
}

/* Each deletes what the other one keeps. */
static void both_spare_shared_packs(struct cold_node *other)
{
    struct cold_node *both[] = {&node, other};
    cold_expunge(&node, "1:20");
    cold_expunge(other, "21:40");
    for (unsigned round = 0; round < 12; round++) {
        hours_pass(both[round % 2], 1);
        assert_int_equal(cold_run(both[round % 2]), 0);
    }
    assert_int_equal(cold_check(other, 0), 0);
    assert_int_equal(cold_check(&node, 39), 0);
    assert_int_equal(cold_state(&node).shared_below, 3);
    assert_int_equal(cold_state(other).shared_below, 3);
    /* What they write from now on is their own. */
    tiered(40, 60);
    cold_expunge(&node, "41:60");
    hours_pass(&node, 4);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 2);
    cold_node_close(other);
    assert_int_equal(cold_configure(&node, true, false, true), 0);
    assert_int_equal(cold_run(&node), 0);
    assert_int_equal(cold_bucket_packs(&bucket), 1);
}

static void a_clone_is_noticed(void **state)
{
    struct cold_node other;
    (void)state;
    tiered(0, 20);
    tiered(20, 40);
    cold_node_open(&other, &bucket, &node);
    both_spare_shared_packs(&other);
}

static void a_restored_cluster_announces_itself(void **state)
{
    struct cold_node other;
    struct store_position p;
    (void)state;
    tiered(0, 20);
    tiered(20, 40);
    cold_node_open(&other, &bucket, &node);
    assert_int_equal(store_renew(other.f.s, other.f.time_ms / 1000, 1), 0);
    store_position(other.f.s, &p);
    other.f.index = p.index;
    assert_true(cold_state(&other).announce);
    assert_int_equal(cold_run(&other), 0);
    both_spare_shared_packs(&other);
}

static void a_restore_abandons_packs(void **state)
{
    (void)state;
    tiered(0, 20);
    tiered(20, 40);
    assert_int_equal(store_packs_abandon(node.f.s), 0);
    fx_scrub(&node.f);
    assert_int_equal(cold_pack_of(&node, 19), 0);
    assert_int_equal(cold_pack_of(&node, 20), 0);
    struct store_tiering t = cold_state(&node);
    assert_true(t.packs == 0 && t.cold_bodies == 0 && t.bucket.n == 0 && t.keys.n == 1 && !t.enabled);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(packs_keep_to_their_sizes),
        TEST(age_and_pressure_choose_the_oldest),
        TEST(a_skipped_body_is_tiered_later),
        TEST(any_range_is_read_with_few_requests),
        TEST(a_wrong_bucket_gives_errors_and_loses_nothing),
        TEST(sparse_packs_are_compacted_and_deleted_after_the_delay),
        TEST(the_state_machine_decides_about_deletion),
        TEST(retained_mail_keeps_its_pack),
        TEST(a_lingering_body_needs_no_copy),
        TEST(turning_it_off_brings_everything_back),
        TEST(a_rewrite_uses_the_newest_key),
        TEST(the_scrub_saves_what_it_can),
        TEST(a_clone_is_noticed),
        TEST(a_restored_cluster_announces_itself),
        TEST(a_restore_abandons_packs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
