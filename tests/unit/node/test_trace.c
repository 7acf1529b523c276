/* Notes from many threads at once: found a moment later, nobody pushes out others', and nobody waits. */
#include "node/core/trace/trace.h"

#include "node/core/trace/access_log.h"
#include "node/core/trace/files.h"
#include "node/core/trace/search.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

enum { MB = 1 << 20, THREADS = 4, EACH = 2000 };

static struct services services;
static struct metrics *metrics;
static const char *folder;
static struct task_queue home;
static sem_t woken;

static void wake(void *arg)
{
    (void)arg;
    sem_post(&woken);
}

static int begin(void **state)
{
    (void)state;
    const struct store_options o = {.map_size = 64 * MB, .no_sync = true};
    struct err_detail e;
    folder = folder_make();
    services = (struct services){.compute = compute_new(1)};
    metrics = metrics_new();
    sem_init(&woken, 0, 0);
    task_queue_init(&home, wake, NULL);
    assert_int_equal(store_open(folder, &o, &services.store, &e), 0);
    return trace_start(&services, folder, 16 * MB, metrics, &services.trace);
}

static int end(void **state)
{
    (void)state;
    trace_stop(services.trace);
    trace_free(&services.trace);
    compute_free(&services.compute);
    store_close(&services.store);
    metrics_free(&metrics);
    return 0;
}

/* How many notes of that stream have the word. */
struct asking {
    struct trace_search search;
    bool done;
};

static void answered(struct task *t)
{
    container_of(t, struct asking, search.task)->done = true;
}

static unsigned gaps; /* of notes that were lost, as the last answer tells them */

static unsigned found(enum trace_stream stream, const char *address)
{
    struct search_query q = {.until_ms = INT64_MAX, .streams = 1U << stream, .term_n = 1};
    struct buf text = {0};
    struct note_view v;
    unsigned n = 0;
    keys_add(&q.terms[0], note_key_text(NOTE_FROM, slice_str(address)));
    search_query_write(&q, &text);
    struct asking a = {
        .search = {.task.run = answered, .home = &home, .query = buf_slice(&text), .octets_max = 8 * (size_t)MB}};
    trace_search(services.trace, &a.search);
    while (!a.done) {
        sem_wait(&woken);
        task_queue_run(&home);
    }
    assert_int_equal(a.search.status, 0);
    gaps = 0;
    for (struct slice all = slice_from(buf_slice(&a.search.found), 1); note_read(&all, &v);) {
        n += v.kind != NOTE_GAP;
        gaps += v.kind == NOTE_GAP;
    }
    buf_close(&a.search.found);
    buf_close(&text);
    search_query_close(&q);
    return n;
}

static void add(enum note_kind kind, const char *from, uint64_t source)
{
    struct note n;
    note_begin(&n, kind);
    n.source = source;
    note_text(&n, NOTE_FROM, slice_str(from));
    note_text(&n, NOTE_REPLY, SLICE_LITERAL("550 5.1.1 no such user here, and some more of what a reply has to say"));
    trace_add(services.trace, &n);
}

static void *add_each(void *arg)
{
    char from[32];
    snprintf(from, sizeof from, "t%u@x", *(unsigned *)arg);
    for (unsigned i = 0; i < EACH; i++)
        add(NOTE_MAIL, from, 0);
    return NULL;
}

static uint64_t described(const struct services *, const struct access_event *e, struct note *n)
{
    note_text(n, NOTE_CLIENT, slice_str(e->client));
    return 9;
}

/* The stored form: sorted ranges, and a content id for each UID. The repeat is not written yet. */
static void access_note_bytes(void **)
{
    static const struct given_message given[] = {{300, 7}, {100, 2}, {101, 3}, {100, 2}};
    static const uint8_t fields[] = {5,    1, 'x',                    /* CLIENT */
                                     24,   4, 2,    1, 4,    0,       /* UIDS: 2:3,7 */
                                     44,   5, 0xc8, 1, 2,    0x8e, 3, /* CONTENTS: +100, +1, +199 */
                                     0x96, 3, 0xa7, 8, 0xa8, 9,    0xa0 /* CHANGE, ACTOR, OWNER; SINCE follows */};
    const struct access_event e = {.actor = 8, .client = "x", .messages = given, .message_n = 4, .act = ACT_CONTENT};
    char path[4200];
    struct note_view v;
    unsigned n = 0;
    access_log_add(trace_access_log(services.trace), &e, described);
    access_log_flush(trace_access_log(services.trace), NULL, false);
    assert_int_equal(found(TRACE_MAIL, "nobody"), 0); /* a search has the files written */
    snprintf(path, sizeof path, "%s/trace", folder);
    struct files_reader *files = files_read(path, "access");
    assert_true(files_next(files));
    for (struct slice rest = files_notes(files); note_read(&rest, &v);) {
        if (note_field_find(&v, NOTE_OUTCOME).number != MARK_NONE)
            continue;
        assert_int_equal(v.kind, 11);
        assert_memory_equal(v.fields.p, fields, sizeof fields);
        n++;
    }
    assert_int_equal(n, 1);
    files_read_end(&files);
}

static void many_threads(void **state)
{
    pthread_t threads[THREADS];
    unsigned number[THREADS];
    char from[32];
    (void)state;
    for (unsigned i = 0; i < THREADS; i++) {
        number[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, add_each, &number[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    for (unsigned i = 0; i < THREADS; i++) {
        snprintf(from, sizeof from, "t%u@x", i);
        assert_int_equal(found(TRACE_MAIL, from), EACH);
    }
}

/* More than all files hold, of what strangers were refused: mail that was taken is there, and so is the refusal of somebody else. */
static void flood(void **state)
{
    (void)state;
    add(NOTE_MAIL, "ann@x", 1);
    for (unsigned i = 0; i < 160000; i++) {
        add(NOTE_REFUSED, "flood@x", i % 4 == 3 ? i : 7); /* one who asks very often, and very many who ask once */
        if (i % 20000 == 0)
            found(TRACE_REFUSED, "nobody@x"); /* the thread keeps up */
    }
    add(NOTE_REFUSED, "bob@x", 8);
    assert_int_equal(found(TRACE_MAIL, "ann@x"), 1);
    assert_int_equal(found(TRACE_REFUSED, "bob@x"), 1);
    assert_in_range(found(TRACE_REFUSED, "flood@x"), 1000, 40000);
}

/* A client that changes flags all day. */
static void busy_client(void **state)
{
    unsigned most = 16 * MB / 32 * 8 / 256 / 100 * 2;
    (void)state;
    add(NOTE_SAVED, "ann@x", 1);
    for (unsigned i = 0; i < 20000; i++)
        add(NOTE_SAVED, "busy@x", 7);
    assert_in_range(found(TRACE_CHANGES, "busy@x"), 10, most);
    add(NOTE_SAVED, "ann@x", 1);
    assert_int_equal(found(TRACE_CHANGES, "ann@x"), 2);
}

static void restart(void)
{
    trace_stop(services.trace);
    trace_free(&services.trace);
    assert_int_equal(trace_start(&services, folder, 16 * MB, metrics, &services.trace), 0);
}

static void goes_on_after_a_restart(void **state)
{
    (void)state;
    add(NOTE_ADMIN, "ann@x", 0);
    restart();
    add(NOTE_ADMIN, "ann@x", 0);
    assert_int_equal(found(TRACE_ADMIN, "ann@x"), 2);
}

/* Why mail is refused is asked most when a disk is full. What finds no room in the end is said to be missing. */
static void full_disk(void **state)
{
    (void)state;
    trace_disk_full(services.trace, true);
    add(NOTE_REFUSED, "ann@x", 0);
    assert_int_equal(found(TRACE_REFUSED, "ann@x"), 1);
    assert_int_equal(gaps, 0);
    for (unsigned i = 0; i < 60000; i++) {
        add(NOTE_MAIL, "many@x", 0);
        if (i % 20000 == 0)
            found(TRACE_MAIL, "nobody@x");
    }
    add(NOTE_REFUSED, "bob@x", 0);
    assert_int_equal(found(TRACE_REFUSED, "bob@x"), 0);
    assert_int_equal(gaps, 1);
    trace_disk_full(services.trace, false);
    add(NOTE_REFUSED, "bob@x", 0);
    assert_int_equal(found(TRACE_REFUSED, "bob@x"), 1);
    assert_int_equal(gaps, 1);
    restart();
    found(TRACE_GAPS, "anybody@x");
    assert_int_equal(gaps, 1);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(access_note_bytes),       TEST(many_threads), TEST(flood), TEST(busy_client),
        TEST(goes_on_after_a_restart), TEST(full_disk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
