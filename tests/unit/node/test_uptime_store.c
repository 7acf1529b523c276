/* Uptime records in the metadata store: repeated and concurrent merges, and pruning. */
#include "node/operations/monitor/probe_passes.h"
#include "node/operations/monitor/uptime_record.h"
#include "node/operations/monitor/uptime_store.h"
#include "store/command.pb-c.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HOUR INT64_C(3600)
#define START (500000 * HOUR)

static struct store *store;
static struct store_view *view;
static struct arena arena;

static void apply(Merlion__Command c)
{
    static uint64_t index;
    struct buf entry = {0};
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    id.node = id.boot = 1;
    id.seq = ++index;
    c.id = &id;
    uint8_t *packed = arena_alloc(&arena, merlion__command__get_packed_size(&c));
    entry_begin(&entry);
    entry_add(&entry, slice_make(packed, merlion__command__pack(&c, packed)));
    entry_end(&entry);
    store_view_close(&view);
    assert_int_equal(store_batch_begin(store), 0);
    assert_int_equal(store_apply(store, index, 1, buf_slice(&entry)), 0);
    assert_int_equal(store_batch_commit(store), 0);
    assert_int_equal(store_view_open(store, &view), 0);
    buf_close(&entry);
}

static int setup(void **state)
{
    struct err_detail e;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__FormatRaise raise = MERLION__FORMAT_RAISE__INIT;
    (void)state;
    assert_int_equal(store_open(folder_make(), &(struct store_options){.no_sync = true}, &store, &e), 0);
    assert_int_equal(store_view_open(store, &view), 0);
    raise.format = store_format_newest;
    c.op_case = MERLION__COMMAND__OP_FORMAT_RAISE;
    c.format_raise = &raise;
    apply(c);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    store_view_close(&view);
    store_close(&store);
    arena_close(&arena);
    return 0;
}

static Merlion__Command up_command(int64_t start_s, int64_t end_s)
{
    Merlion__Command c;
    struct buf series = {0};
    uptime_series_add_run(&series, START + start_s, START + end_s, 0x5555, "");
    uptime_store_merge(view, buf_slice(&series), &arena, attributes_command(&arena, &c));
    buf_close(&series);
    return c;
}

static int64_t reported_s(const char *key, int64_t since_s, int64_t until_s)
{
    const struct uptime_query q = {.since_s = START + since_s, .until_s = START + until_s, .now_s = START + until_s};
    struct buf series = {0};
    uptime_store_read(view, &q, &series);
    json_t *report = uptime_report(buf_slice(&series), &q);
    int64_t ms = json_integer_value(json_object_get(json_array_get(json_object_get(report, "protocols"), 0), key));
    json_decref(report);
    buf_close(&series);
    return ms / 1000;
}

static void test_concurrent_merges_lose_nothing(void **state)
{
    Merlion__Command outdated = up_command(10, 30);
    (void)state;
    apply(up_command(0, 10));
    apply(outdated);
    assert_int_equal(reported_s("up_ms", 0, HOUR), 10);
    apply(up_command(10, 30));
    assert_int_equal(reported_s("up_ms", 0, HOUR), 30);
    assert_int_equal(up_command(5, 25).attributes_set->n_changes, 0);
}

static void test_pruning_hides_no_gap(void **state)
{
    Merlion__Command c;
    (void)state;
    apply(up_command(0, 10 * HOUR));
    apply(up_command(20 * HOUR, 22 * HOUR));
    uptime_store_prune(view, START + (UPTIME_KEEP_DAYS * 24 + 21) * HOUR - 1, &arena, attributes_command(&arena, &c));
    apply(c);
    assert_int_equal(store_attribute_count(view, owner_cluster()), 3);
    assert_int_equal(reported_s("unmeasured_ms", 15 * HOUR, 22 * HOUR), 5 * HOUR);
}

/* Release 0.6.0 left only uptime records, and its nodes do not name their cluster. */
static void test_passes_of_an_earlier_release(void **state)
{
    struct probe_plan plan = {.public_address = true, .public_name = "a.example", .targets[PROBE_IMAP].port = 993};
    struct probe_passes p = {};
    struct buf series = {0};
    Merlion__Command c;
    (void)state;
    assert_true(!probe_passes_read(&p, view, &plan).has_passed[PROBE_IMAP] &&
                probe_passes_read(&p, view, &plan).needs_tag[PROBE_IMAP]);
    uptime_series_add_run(&series, START, START + 10, 0x4355, "");
    uptime_store_merge(view, buf_slice(&series), &arena, attributes_command(&arena, &c));
    apply(c);
    assert_memory_equal(probe_passes_read(&p, view, &plan).has_passed, ((bool[PROBE_PROTOCOLS]){true, true}),
                        PROBE_PROTOCOLS);
    assert_false(probe_passes_read(&p, view, &plan).needs_tag[PROBE_IMAP]);
    probe_passes_add(&p, &plan, PROBE_IMAP, true);
    assert_true(probe_passes_read(&p, view, &plan).needs_tag[PROBE_IMAP]);
    plan.public_address = false;
    assert_true(probe_passes_read(&p, view, &plan).has_passed[PROBE_HTTPS]);
    buf_close(&series);
}

static void test_golden_passes(void **state)
{
    const struct slice golden = SLICE_LITERAL("\1\0\0\0\2\xe1\3\0\0\0\0\0\0\1\0\0\0\0\0");
    struct probe_pass passes[PROBE_PROTOCOLS] = {{0}};
    struct buf bytes = {0};
    (void)state;
    probe_passes_decode(golden, passes);
    assert_true(passes[PROBE_IMAP].routes == PROBE_ROUTE_PUBLIC && passes[PROBE_IMAP].tagged_port == 993);
    assert_int_equal(passes[PROBE_SMTP].routes, PROBE_ROUTE_INTERNAL);
    probe_passes_encode(passes, &bytes);
    assert_true(slice_eq(buf_slice(&bytes), golden));
    buf_close(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_concurrent_merges_lose_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pruning_hides_no_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(test_passes_of_an_earlier_release, setup, teardown),
        cmocka_unit_test(test_golden_passes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
