/* The background scrub: what it finds, and that it resumes. */
#include "tests/unit/replication/support_bulk.h"

#include "replication/bodies/scrub.h"
#include "tests/unit/support_folder.h"

enum { BODIES = 300, SIZE = 100, FAST = 1 << 30, SLOW = 64 * 1024 /* two small bodies a second */ };

static struct body_hash hash[BODIES];
static _Atomic uint64_t checked, total, readiness_asked;
static _Atomic int64_t completed_ms;
static _Atomic bool is_ready;

static bool ready(void *arg)
{
    (void)arg;
    readiness_asked++;
    return is_ready;
}

static void report(void *arg, const struct scrub_status *s)
{
    (void)arg;
    checked = s->checked;
    total = s->total;
    completed_ms = s->completed_ms;
}

static struct scrub *start(struct node *n, uint64_t rate, unsigned interval_s)
{
    return scrub_start(&(struct scrub_config){.data_dir = n->state.dir,
                                              .store = n->state.s,
                                              .blobs = n->blobs,
                                              .bytes_per_s = rate,
                                              .interval_s = interval_s,
                                              .ready = ready,
                                              .report = report});
}

/* Node 0 refers to all bodies and stores none; node 1 stores them. */
static struct node *referring(struct cluster *c)
{
    for (unsigned i = 0; i < BODIES; i++)
        own_append(c, 1, i, SIZE, &hash[i]);
    WAIT_UNTIL(!blob_recheck_needed(c->n[0].blobs), 20000);
    deliver_all(&c->n[0].state, hash, BODIES, SIZE);
    is_ready = true;
    return &c->n[0];
}

static void pass(struct node *n)
{
    struct scrub *s = start(n, FAST, 3600);
    WAIT_UNTIL(completed_ms != 0, 20000);
    scrub_stop(&s);
}

static void bodies_absent_from_the_index_are_fetched(void **state)
{
    struct node *n = referring(*state);
    pass(n);
    WAIT_UNTIL(blob_missing_count(n->blobs) == 0, 20000);
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(blob_verify(n->blobs, &hash[i]), 0);
}

static void a_restart_resumes_the_pass(void **state)
{
    struct node *n = referring(*state);
    bulk_stop(&n->bulk); /* nothing is fetched: the missing bodies are those that were checked */
    struct scrub *s = start(n, SLOW, 3600);
    WAIT_UNTIL(checked >= 2, 20000);
    scrub_stop(&s);
    uint64_t before = checked;
    assert_int_equal(total, BODIES);
    assert_true(before < BODIES && completed_ms == 0);
    assert_int_equal(blob_missing_count(n->blobs), before);
    for (unsigned i = 0; i < before; i++)
        blob_missing_drop(n->blobs, &hash[i]);
    pass(n);
    assert_int_equal(blob_missing_count(n->blobs), BODIES - before);

    int64_t completed = completed_ms;
    assert_null(start(n, FAST, 0));
    assert_int_equal(completed_ms, completed);
    shell_in(n->state.dir, "printf x | dd of=local/scrub bs=1 seek=12 conv=notrunc 2>/dev/null");
    pass(n); /* a corrupt position file starts over */
    assert_int_equal(blob_missing_count(n->blobs), BODIES);
}

static void an_incomplete_metadata_store_is_not_scrubbed(void **state)
{
    struct cluster *c = *state;
    is_ready = false;
    readiness_asked = 0;
    struct scrub *s = start(&c->n[0], FAST, 3600);
    WAIT_UNTIL(readiness_asked >= 2, 20000);
    assert_int_equal(completed_ms, 0);
    is_ready = true;
    WAIT_UNTIL(completed_ms != 0, 20000);
    scrub_stop(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BULK_TEST(bodies_absent_from_the_index_are_fetched),
        BULK_TEST(a_restart_resumes_the_pass),
        BULK_TEST(an_incomplete_metadata_store_is_not_scrubbed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
