/* Crash records: which blocks follow from them, and how sets merge. */
#include "tests/unit/store/support_state.h"

#include "base/json.h"
#include "node/core/crash/handler.h"
#include "node/core/crash/records.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define BIT(scope) (1U << CRASH_##scope)

static const struct crash_context search = {
    .request = {.protocol = "imap", .command = "SEARCH", .account = 7, .fingerprint = UINT64_MAX}};

/* The set owns the record. */
static json_t *add(json_t *set, const struct crash_context *c, const char *cause, int64_t time_ms)
{
    json_t *record = crash_record_new(c, cause);
    json_object_set_new(record, "time_ms", json_integer(time_ms));
    assert_int_equal(json_object_set_new(set, json_get_text(record, "id"), record), 0);
    return record;
}

static unsigned blocks_at(json_t *set, const json_t *record, int64_t now_ms)
{
    struct number_map blocks = crash_set_blocks(set, now_ms);
    unsigned scopes = crash_record_blocks(record, &blocks);
    number_map_close(&blocks);
    return scopes;
}

static void test_record_keeps_the_keys(void **state)
{
    (void)state;
    struct crash_context c = {.request = search.request, .message = {3, body_hash_of(SLICE_LITERAL("x"))}, .script = 9};
    crash_text(c.request.sender, sizeof c.request.sender, "\"a\\\"\n\x1b\xff\"@b");
    json_t *record = crash_record_new(&c, "SIGSEGV");
    assert_string_equal(json_get_text(record, "sender"), "?a??????@b");
    const struct crash_context read = crash_record_context(record);
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES; scope++) {
        assert_int_not_equal(crash_key(&c, scope), 0);
        assert_int_equal(crash_key(&read, scope), crash_key(&c, scope));
        assert_int_equal(crash_key(&(struct crash_context){0}, scope), 0);
    }
    json_decref(record);
}

static void test_wide_blocks_expire(void **state)
{
    (void)state;
    json_t *set = json_object(), *first = add(set, &search, "SIGSEGV", 0);
    assert_int_equal(blocks_at(set, first, 0), BIT(REQUEST));
    add(set, &search, "SIGSEGV", CRASH_COUNTED_MS);
    assert_int_equal(blocks_at(set, first, CRASH_COUNTED_MS), BIT(REQUEST));
    add(set, &search, "SIGSEGV", CRASH_COUNTED_MS + 1);
    assert_int_equal(blocks_at(set, first, CRASH_COUNTED_MS + CRASH_TEMPORARY_MS), BIT(REQUEST) | BIT(COMMAND));
    assert_int_equal(blocks_at(set, first, CRASH_COUNTED_MS + CRASH_TEMPORARY_MS + 1), BIT(REQUEST));
    json_decref(set);
}

static void test_request_is_blamed_after_three_messages(void **state)
{
    (void)state;
    json_t *set = json_object();
    struct crash_context c = search;
    for (c.message.content = 1; c.message.content <= 3; c.message.content++)
        assert_int_equal(blocks_at(set, add(set, &c, "SIGSEGV", 0), 0),
                         BIT(CONTENT) | (c.message.content == 3 ? BIT(REQUEST) : 0));
    json_decref(set);
}

static void test_storage_crashes_need_two_nodes(void **state)
{
    (void)state;
    json_t *set = json_object(), *first = add(set, &search, "SIGBUS", 0), *second = add(set, &search, "SIGSEGV", 0);
    json_object_set_new(second, "backtrace", json_pack("[i, s]", 1, "liblmdb.so.0(mdb_get+0x1)"));
    assert_int_equal(blocks_at(set, first, 0), 0);
    json_object_set_new(second, "node", json_string("another"));
    assert_int_equal(blocks_at(set, first, 0), BIT(REQUEST) | BIT(COMMAND));
    json_decref(set);
}

static void test_clearing_lifts_the_whole_block(void **state)
{
    (void)state;
    const struct crash_context c = {.message.content = 5};
    json_t *set = json_object(), *other = add(set, &search, "SIGSEGV", 0), *last = NULL;
    for (unsigned i = 0; i < 5; i++) {
        last = add(set, &c, i < 2 ? CRASH_CAUSE_PARSER : "SIGSEGV", 0);
        json_object_set_new(last, "was_blocked", json_integer(i == 4));
        assert_int_equal(blocks_at(set, last, 0), BIT(CONTENT) | (i == 4 ? BIT(STRUCTURE) : 0));
    }
    json_t *stale = json_deep_copy(set);
    assert_int_equal(crash_set_clear(set, "unknown", 0), 0);
    assert_int_equal(crash_set_clear(set, json_get_text(last, "id"), 0), 5);
    assert_int_equal(blocks_at(set, other, 0), BIT(REQUEST));
    assert_false(crash_set_merge(set, stale));
    assert_true(crash_set_merge(stale, set));
    assert_true(json_equal(stale, set));
    json_decref(stale);
    json_decref(set);
}

static void test_set_is_bounded(void **state)
{
    (void)state;
    json_t *many = json_loads("{\"a\":1, \"b\":{\"id\":2}, \"c\":[]}", 0, NULL), *set = json_object(), *newest = NULL;
    assert_false(crash_set_merge(set, many));
    for (int64_t ms = 1; ms <= 3000; ms++)
        newest = add(many, &search, "SIGSEGV", ms);
    assert_true(crash_set_merge(set, many));
    assert_false(crash_set_merge(set, many)); /* or two nodes would exchange their sets for ever */
    assert_non_null(json_object_get(set, json_get_text(newest, "id")));
    crash_set_clear(set, NULL, 0);
    assert_in_range(json_dumpb(set, NULL, 0, JSON_COMPACT), CRASH_SET_BYTES_MAX - 1000, CRASH_SET_BYTES_MAX);
    json_decref(many);
    json_decref(set);
}

/* The record of a child process that has the set's blocks, and crashes on a message. The set owns it. */
static json_t *child_crash(json_t *set)
{
    char path[] = "/tmp/merlion-crash-XXXXXX";
    assert_non_null(mkdtemp(path));
    int directory = open(path, O_RDONLY | O_CLOEXEC);
    pid_t child = fork();
    if (child == 0) {
        struct number_map blocks = crash_set_blocks(set, 0);
        crash_blocks_set(&blocks);
        (void)prctl(PR_SET_DUMPABLE, 0);
        (void)signal(SIGABRT, SIG_DFL);
        crash_handler_install(directory, "node");
        crash_context.message.content = 5;
        abort();
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    int fd = openat(directory, "crash", O_RDONLY | O_CLOEXEC);
    json_t *record = json_loadfd(fd, JSON_DISABLE_EOF_CHECK, NULL);
    assert_int_equal(json_object_set_new(set, json_get_text(record, "id"), record), 0);
    assert_int_equal(unlinkat(directory, "crash", 0), 0);
    assert_int_equal(rmdir(path), 0);
    close(fd);
    close(directory);
    return record;
}

static void test_crash_despite_block_hides_structure(void **state)
{
    (void)state;
    json_t *set = json_object();
    assert_int_equal(blocks_at(set, child_crash(set), 0), BIT(CONTENT));
    assert_int_equal(blocks_at(set, child_crash(set), 0), BIT(CONTENT) | BIT(STRUCTURE));
    json_decref(set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_record_keeps_the_keys),
        cmocka_unit_test(test_wide_blocks_expire),
        cmocka_unit_test(test_request_is_blamed_after_three_messages),
        cmocka_unit_test(test_storage_crashes_need_two_nodes),
        cmocka_unit_test(test_clearing_lifts_the_whole_block),
        cmocka_unit_test(test_set_is_bounded),
        cmocka_unit_test(test_crash_despite_block_hides_structure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
