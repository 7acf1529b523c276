/* Repacking, with the test as the applier thread: it applies commands and serves the repacking between its steps. */
#include "store/repack.h"

#include "store/tables/env.h"
#include "tests/unit/store/support_state.h"
#include "tests/unit/support_dice.h"

#include <sys/stat.h>
#include <unistd.h>

enum { BODIES = 2000 };

struct run {
    struct fx f;
    uint64_t inbox, seed;
    unsigned steps;
    bool changes;
    void (*at_step)(struct run *r); /* in the third one */
    bool stops;
};

static void run_begin(struct run *r)
{
    *r = (struct run){.seed = 1};
    fx_summary_least = 400;
    fx_open(&r->f);
    fx_domain(&r->f, "x.example", NULL);
    r->inbox = fx_mailbox(&r->f, fx_user(&r->f, "a@x.example", 0), "INBOX");
    for (unsigned i = 0; i < BODIES; i++)
        assert_int_equal(fx_append(&r->f, r->inbox, i, 1, 0, NULL), 0);
}

static void change(struct run *r)
{
    char uid[16];
    snprintf(uid, sizeof uid, "%u", 1 + (unsigned)dice(&r->seed, BODIES));
    fx_flags(&r->f, r->inbox, uid, 1, 0, "changed", UINT64_MAX);
    fx_append(&r->f, r->inbox, (unsigned)dice(&r->seed, 2ULL * BODIES), 1, 0, NULL);
    snprintf(uid, sizeof uid, "%u", 1 + (unsigned)dice(&r->seed, BODIES));
    fx_expunge(&r->f, r->inbox, uid, true);
}

static bool step(void *arg, uint64_t records, uint64_t total)
{
    struct run *r = arg;
    struct err_detail e;
    (void)records, (void)total;
    if (r->changes)
        change(r);
    if (++r->steps == 3 && r->at_step)
        r->at_step(r);
    if (store_repack_waits(r->f.s))
        assert_int_equal(store_repack_serve(r->f.s, &e), 0);
    return !r->stops && (r->steps < 3 || store_files_has(r->f.dir, "state.repack")); /* it need not wait for views */
}

static int repack(struct run *r)
{
    struct err_detail e;
    const int rc = store_repack(r->f.s, &(struct store_repack_order){20000, {r, step}}, &e);
    assert_false(store_files_has(r->f.dir, "state.repack") || store_files_has(r->f.dir, "state.retired"));
    return rc;
}

static struct store_space space_of(struct run *r)
{
    struct store_space space;
    assert_int_equal(store_space_get(r->f.s, &space), 0);
    return space;
}

static void whole_expect(struct run *r)
{
    struct err_detail e;
    const struct sum128 digest = fx_digest(&r->f);
    assert_int_equal(store_check(r->f.s, NULL, &e), 0);
    fx_reopen(&r->f);
    assert_true(sum128_eq(digest, fx_digest(&r->f)));
    change(r);
    fx_close(&r->f);
}

static void pages_become_full(void **state)
{
    struct run r;
    (void)state;
    run_begin(&r);
    const struct store_space before = space_of(&r);
    assert_int_equal(repack(&r), 0);
    const struct store_space after = space_of(&r);
    assert_true(before.records < before.leaves * 7 / 10);
    assert_true(after.records > after.leaves * 9 / 10 && after.file < before.file * 3 / 4);
    assert_in_range(before.records, after.records * 9 / 10, after.records * 11 / 10);
    whole_expect(&r);
}

static void changes_are_kept_and_an_old_view_lasts(void **state)
{
    struct run r;
    struct store_view *v;
    struct store_mailbox mailbox;
    (void)state;
    run_begin(&r);
    assert_int_equal(store_view_open(r.f.s, &v), 0);
    const uint64_t users_changed = store_users_changed_index(v);
    r.changes = true;
    const struct store_env *old = v->env;
    assert_int_equal(repack(&r), 0);
    assert_true(r.steps > 50);
    assert_int_equal(store_mailbox_get(v, r.inbox, &mailbox), 0);
    assert_int_equal(mailbox.uidnext, BODIES + 1);
    store_view_close(&v);
    assert_int_equal(store_view_open(r.f.s, &v), 0);
    assert_true(v->env != old && users_changed && store_users_changed_index(v) == users_changed);
    store_view_close(&v);
    whole_expect(&r);
}

static void stop(struct run *r)
{
    r->stops = true;
}

/* A record that the digest does not have, as after a flipped bit. */
static void damage(struct run *r)
{
    struct store_view *v;
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key, value;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    assert_int_equal(mdb_txn_begin(v->env->env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_cursor_open(txn, v->env->dbi[TREE_MAIL], &cursor), 0);
    assert_int_equal(mdb_cursor_get(cursor, &key, &value, MDB_FIRST) || mdb_cursor_del(cursor, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    store_view_close(&v);
}

static void the_store_stays_after_a_failure(void **state)
{
    struct run r;
    (void)state;
    run_begin(&r);
    const uint64_t bytes = space_of(&r).file;
    r.at_step = stop;
    assert_int_equal(repack(&r), ERR_CANCELED);
    assert_int_equal(space_of(&r).file, bytes);
    r.steps = r.stops = false;
    r.at_step = damage;
    assert_int_equal(repack(&r), ERR_CORRUPT);
    assert_true(space_of(&r).file >= bytes);
    fx_discard(&r.f);
}

/* The copy of a peer is complete too, but may be ahead of the log. */
static void a_crash_between_the_renames_keeps_the_old_store(void **state)
{
    struct run r;
    struct err_detail e;
    (void)state;
    run_begin(&r);
    const struct sum128 digest = fx_digest(&r.f);
    assert_int_equal(rename(path_in(r.f.dir, "state"), path_in(r.f.dir, "state.retired")), 0);
    assert_int_equal(mkdir(path_in(r.f.dir, "state.repack"), 0700), 0);
    assert_int_equal(mkdir(path_in(r.f.dir, "state.incoming"), 0700), 0);
    assert_int_equal(store_files_mark(r.f.dir, &e), 0);
    fx_reopen(&r.f);
    assert_true(sum128_eq(digest, fx_digest(&r.f)));
    assert_false(store_files_has(r.f.dir, "state.repack") || store_files_has(r.f.dir, "state.incoming"));
    fx_close(&r.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_become_full),
        cmocka_unit_test(changes_are_kept_and_an_old_view_lasts),
        cmocka_unit_test(the_store_stays_after_a_failure),
        cmocka_unit_test(a_crash_between_the_renames_keeps_the_old_store),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
