/* A whole state comes from a peer, whoever of the two goes away meanwhile. */
#include "tests/unit/replication/support_bulk.h"
#include "tests/unit/store/support_views.h"

#include "replication/bodies/internal.h"

/* Settings with large values, so that a state takes many parts. */
static void fill(struct fx *f, unsigned n, size_t value_n)
{
    char *value = mem_zalloc(value_n + 1), name[32];
    for (unsigned i = 0; i < n; i++) {
        snprintf(name, sizeof(name), "test.%06u", (unsigned)f->index);
        for (size_t k = 0; k < value_n; k++)
            value[k] = (char)('0' + (k * 31 + i) % 64);
        assert_int_equal(fx_setting(f, name, value, false), 0);
    }
    mem_free(value);
}

static void store_nothing(struct store *s, uint64_t index)
{
    assert_int_equal(store_batch_begin(s), 0);
    assert_int_equal(store_apply_nothing(s, index, 1), 0);
    assert_int_equal(store_batch_commit(s), 0);
}

static void fetch_begin(struct cluster *c, unsigned at, uint64_t min_index, struct state_fetch *f)
{
    *f = (struct state_fetch){.task = {.run = completed},
                              .home = &home,
                              .data_dir = c->n[at].state.dir,
                              .min_index = min_index,
                              .import = NULL};
    done_n = 0;
    bulk_state_fetch(c->n[at].bulk, f);
}

static void fetch_swap_and_compare(struct cluster *c, unsigned to, unsigned from, struct state_fetch *f)
{
    struct err_detail e = {0};
    struct store_position a, b;
    assert_int_equal(f->status, 0);
    assert_non_null(f->import);
    assert_int_equal(store_import_swap(c->n[to].state.s, &f->import, &e), 0);
    store_position(c->n[to].state.s, &a);
    store_position(c->n[from].state.s, &b);
    assert_true(a.index == b.index && a.term == b.term && a.digest.lo == b.digest.lo && a.digest.hi == b.digest.hi);
    assert_int_equal(f->position.index, a.index);
    struct sum128 digest;
    assert_int_equal(store_scrub(c->n[to].state.s, &digest), 0);
}

static void state_is_fetched(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    fill(&c->n[0].state, 100, 50000);
    store_nothing(c->n[1].state.s, 1); /* far behind: refuses */
    fetch_begin(c, 2, 100, &f);
    assert_true(wait_done(1, 30000));
    assert_true(f.bytes >= 100 * 50000);
    fetch_swap_and_compare(c, 2, 0, &f);
    /* Once more, now of a store that has gone on. */
    fill(&c->n[0].state, 3, 10);
    fetch_begin(c, 2, 103, &f);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

static void state_comes_over_the_peers_link(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    fill(&c->n[0].state, 20, 50000);
    dials_in_vain(c, 2);
    fetch_begin(c, 2, 20, &f);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

static void state_waits_for_a_peer(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    fetch_begin(c, 2, 5, &f);
    assert_false(wait_done(1, 500));
    fill(&c->n[1].state, 5, 10);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 1, &f);
    /* One at a time; stopping ends it. */
    struct state_fetch g;
    fetch_begin(c, 2, 1000, &f);
    fetch_begin(c, 2, 1000, &g);
    assert_true(wait_done(1, 30000));
    assert_int_equal(g.status, ERR_BUSY);
    bulk_stop(&c->n[2].bulk);
    assert_true(wait_done(2, 30000));
    assert_int_equal(f.status, ERR_CANCELED);
    assert_null(f.import);
}

/* Both peers have it; the one that sends it goes away in the middle. */
static void peer_dies_during_transfer(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    for (unsigned i = 0; i < 2; i++)
        fill(&c->n[i].state, 500, 60000);
    fetch_begin(c, 2, 500, &f);
    WAIT_UNTIL(__atomic_load_n(&f.bytes, __ATOMIC_RELAXED) > 0, 20000);
    bulk_stop(&c->n[0].bulk); /* both in turn, so the sender is among them */
    bulk_up(c, 0);
    usleep(50000);
    bulk_stop(&c->n[1].bulk);
    members_tell(c);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

/* The receiver goes away: the giver lets its read transaction go and serves the next one. */
static void receiver_dies_during_transfer(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    fill(&c->n[0].state, 500, 60000);
    for (unsigned round = 0; round < 3; round++) {
        fetch_begin(c, 2, 500, &f);
        WAIT_UNTIL(__atomic_load_n(&f.bytes, __ATOMIC_RELAXED) > 0, 20000);
        bulk_stop(&c->n[2].bulk);
        assert_true(wait_done(1, 30000));
        assert_true(f.status == ERR_CANCELED || f.status == 0);
        if (f.import)
            store_import_abort(&f.import);
        bulk_up(c, 2);
        members_tell(c);
    }
    fetch_begin(c, 2, 500, &f);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

static atomic_bool workers_are_held;

static void worker_wait(struct task *t)
{
    for (int64_t end = clock_steady_ms() + 60000; atomic_load(&workers_are_held) && clock_steady_ms() < end;)
        usleep(2000);
    mem_free(t);
}

static void worker_hold(struct worker_thread *w)
{
    struct task *t = mem_zalloc(sizeof *t);
    t->run = worker_wait;
    atomic_store(&workers_are_held, true);
    worker_thread_post(w, t);
}

static void slow_receiver_holds_no_view(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    for (unsigned i = 0; i < 2; i++) /* a refusal would have to pass the importer */
        fill(&c->n[i].state, 200, 60000);
    worker_hold(&c->n[2].bulk->importer);
    fetch_begin(c, 2, 200, &f);
    WAIT_UNTIL(__atomic_load_n(&f.bytes_total, __ATOMIC_RELAXED) > 0, 20000);
    WAIT_UNTIL(open_views(c->n[0].state.s) + open_views(c->n[1].state.s) == 0, 30000);
    assert_int_equal(__atomic_load_n(&f.bytes, __ATOMIC_RELAXED), 0);
    atomic_store(&workers_are_held, false);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

struct tick {
    struct task task;
    struct bulk *b;
    int64_t ahead_ms;
    unsigned exports;
    atomic_bool done;
};

static void tick_run(struct task *task)
{
    struct tick *t = container_of(task, struct tick, task);
    fetch_tick(t->b, clock_steady_ms() + t->ahead_ms);
    serve_tick(t->b, clock_steady_ms() + t->ahead_ms);
    t->exports = t->b->exports;
    atomic_store(&t->done, true);
}

/* Runs a node's timers as if ahead_ms had passed. Returns how many transfers it is sending then. */
static unsigned tick(struct cluster *c, unsigned at, int64_t ahead_ms)
{
    struct tick t = {.task = {.run = tick_run}, .b = c->n[at].bulk, .ahead_ms = ahead_ms};
    bulk_home(t.b, &t.task);
    WAIT_UNTIL(atomic_load(&t.done), 30000);
    return t.exports;
}

/* The Raft log moves on during the transfer, so that the copy would leave a gap before the log's first entry. */
static void outdated_copy_is_fetched_again(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    for (unsigned i = 0; i < 2; i++)
        fill(&c->n[i].state, 5, 10);
    worker_hold(&c->n[2].bulk->importer);
    fetch_begin(c, 2, 5, &f);
    WAIT_UNTIL(__atomic_load_n(&f.bytes_total, __ATOMIC_RELAXED) > 0, 20000);
    for (unsigned i = 0; i < 2; i++)
        fill(&c->n[i].state, 1, 10);
    __atomic_store_n(&f.min_index, 6, __ATOMIC_RELAXED);
    tick(c, 2, 0);
    atomic_store(&workers_are_held, false);
    assert_true(wait_done(1, 30000));
    assert_int_equal(f.position.index, 6);
    fetch_swap_and_compare(c, 2, 0, &f);
}

static void stalled_sender_is_replaced(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    links_wait(c);
    for (unsigned i = 0; i < 2; i++) {
        fill(&c->n[i].state, 5, 10);
        worker_hold(&c->n[i].bulk->exporter);
    }
    fetch_begin(c, 2, 5, &f);
    WAIT_UNTIL(tick(c, 0, 0) + tick(c, 1, 0) > 0, 20000);
    tick(c, 2, BULK_STATE_STALL_MS);
    WAIT_UNTIL(tick(c, 0, 0) + tick(c, 1, 0) == 2, 30000);
    atomic_store(&workers_are_held, false);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

static void stalled_receiver_loses_the_transfer(void **state)
{
    struct cluster *c = *state;
    struct state_fetch f;
    for (unsigned i = 0; i < 2; i++) /* more than BULK_STATE_WINDOW */
        fill(&c->n[i].state, 100, 60000);
    worker_hold(&c->n[2].bulk->importer);
    fetch_begin(c, 2, 100, &f);
    WAIT_UNTIL(__atomic_load_n(&f.bytes_total, __ATOMIC_RELAXED) > 0, 20000);
    assert_int_equal(tick(c, 0, 0) + tick(c, 1, 0), 1);
    WAIT_UNTIL(tick(c, 0, BULK_STATE_STALL_MS) + tick(c, 1, BULK_STATE_STALL_MS) == 0, 30000);
    WAIT_UNTIL(open_views(c->n[0].state.s) + open_views(c->n[1].state.s) == 0, 30000);
    atomic_store(&workers_are_held, false);
    assert_true(wait_done(1, 30000));
    fetch_swap_and_compare(c, 2, 0, &f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BULK_TEST(state_is_fetched),
        BULK_TEST(state_comes_over_the_peers_link),
        BULK_TEST(state_waits_for_a_peer),
        BULK_TEST(peer_dies_during_transfer),
        BULK_TEST(receiver_dies_during_transfer),
        BULK_TEST(slow_receiver_holds_no_view),
        BULK_TEST(outdated_copy_is_fetched_again),
        BULK_TEST(stalled_sender_is_replaced),
        BULK_TEST(stalled_receiver_loses_the_transfer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
