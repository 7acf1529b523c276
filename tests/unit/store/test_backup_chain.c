/* Backups that store only the changes: random histories, the cost, each reason for a full pass, and the formats.
 * backup_mutants.py shows that these tests notice a fault. */
#include "tests/unit/store/support_backup.h"
#include "tests/unit/store/support_batch.h"

#include <stdlib.h>

static struct backup *newest_open(struct bench *t)
{
    struct backup *b;
    assert_int_equal(backup_open(&t->place, NULL, &b, &t->e), 0);
    return b;
}

static size_t deltas(struct bench *t)
{
    struct backup *b = newest_open(t);
    const size_t n = b->manifest.delta_n;
    backup_close(&b);
    return n;
}

struct census {
    struct backup *backup;
    bool refers;
    uint64_t listed, cold;
};

static bool body_check(void *arg, const struct store_content *content)
{
    struct census *c = arg;
    struct bytes *record = NULL;
    const bool cold = c->refers && content->pack;
    assert_int_equal(backup_body(c->backup, content->email_id, &content->hash, &record, NULL), cold ? ERR_NOTFOUND : 0);
    bytes_unref(&record);
    c->cold += cold;
    c->listed += !cold;
    return true;
}

/* Backs up, and compares the point with the node. Returns the number of its deltas. */
static size_t run_checked(struct bench *t, int64_t after_ms)
{
    struct store_view *v;
    run_after(t, after_ms);
    state_check(t);
    struct census c = {.backup = newest_open(t), .refers = t->s.refer_to_cold};
    assert_int_equal(store_view_open(t->node.f.s, &v), 0);
    store_content_each(v, 0, body_check, &c);
    store_view_close(&v);
    backup_close(&c.backup);
    assert_int_equal(t->r.bodies, c.listed + c.cold);
    assert_int_equal(t->r.cold, c.cold);
    assert_int_equal(readable(t, NULL), c.listed);
    return deltas(t);
}

/* Enlarges the metadata alone, by 200 messages a batch. */
static void copies_add(struct bench *t, const char *user, unsigned batches)
{
    struct fx *f = &t->node.f;
    const uint64_t inbox = fx_mailbox(f, fx_user(f, user, 0), "INBOX");
    for (unsigned i = 0; i < 200; i++)
        assert_int_equal(fx_copy(f, t->node.inbox, "1", inbox, false), 0);
    for (unsigned i = 1; i < batches; i++)
        assert_int_equal(fx_copy(f, inbox, "1:200", inbox, false), 0);
}

static void directory_use(struct bench *t, bool encrypt)
{
    t->place.bucket = NULL;
    t->place.dir = folder_make();
    t->s.chunked = false;
    t->s.encrypt = encrypt;
}

static void restart(struct bench *t)
{
    fx_reopen(&t->node.f);
    t->s.store = t->node.f.s;
}

/* ---- random histories ---- */

static uint64_t random_state;

static unsigned draw(unsigned n)
{
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(random_state >> 33) % n;
}

/* Commands may be refused, as when the message or the mailbox is gone. */
static void change(struct bench *t)
{
    struct fx *f = &t->node.f;
    const uint64_t account = fx_info(f, t->node.inbox).account;
    const char name[] = {(char)('a' + draw(3)), 0};
    char uid[16];
    (void)snprintf(uid, sizeof uid, "%u", draw(2) ? 1 + draw(t->sent) : t->sent - draw(3));
    switch (draw(9)) {
    case 0:
    case 1:
        mail(t, 1);
        break;
    case 2:
        cold_expunge(&t->node, uid);
        break;
    case 3:
        fx_create(f, account, name);
        fx_copy(f, t->node.inbox, uid, fx_mailbox(f, account, name), draw(2));
        break;
    case 4:
        fx_delete(f, account, name);
        fx_upkeep(f);
        break;
    case 5:
        fx_write_aborted(f->s, name);
        break;
    case 6:
        fx_setting(f, name, uid, false);
        break;
    default:
        fx_flags(f, t->node.inbox, uid, (int)draw(3), 1, name, UINT64_MAX);
    }
}

static bool step_and_change(void *t, const struct backup_progress *p)
{
    (void)p;
    if (draw(4) == 0)
        change(t);
    return draw(30) != 0;
}

/* The node changes during this run, which may also be interrupted. */
static void run_disturbed(struct bench *t)
{
    struct backup_source s = t->s;
    s.watch = (struct backup_watch){t, step_and_change};
    const int rc = backup_write(&t->place, &s, &t->r, &t->e);
    assert_true(rc == 0 || rc == ERR_CANCELED);
    if (rc == 0)
        assert_int_equal(readable(t, NULL), t->r.bodies - t->r.cold);
}

static void point_check(void *t, const struct backup_point *p)
{
    assert_int_equal(readable(t, p->name), p->bodies - p->cold);
}

static void history_run(struct bench *t, unsigned seed)
{
    enum { RUNS = 30 };
    unsigned extended = 0;
    random_state = seed;
    if (seed % 3)
        directory_use(t, seed % 3 == 2);
    t->s.refer_to_cold = seed % 2;
    t->s.retention.keep = 1 + draw(4) * (seed % 3 ? 6 : 1); /* it limits the chains of a directory */
    mail(t, 60);
    copies_add(t, "v@x.org", 8);
    for (unsigned run = 0; run < RUNS; run++) {
        for (unsigned n = draw(8); n; n--)
            change(t);
        if (draw(5) == 0) { /* bodies move to the bucket, or back */
            assert_int_equal(cold_configure(&t->node, draw(3) != 0, false, false), 0);
            assert_int_equal(cold_run(&t->node), 0);
        }
        if (draw(5) == 0)
            run_disturbed(t);
        t->s.refer_to_cold ^= draw(20) == 0;
        extended += run_checked(t, MINUTE_MS) > 0;
    }
    assert_int_equal(backup_points(&t->place, point_check, t, &t->e), 0);
    assert_in_range(extended, RUNS / 2, RUNS);
}

static void test_random_histories(void **state)
{
    const char *seeds = getenv("SEEDS");
    for (unsigned seed = 0; seed < (seeds ? strtoul(seeds, NULL, 10) : 6); seed++) {
        print_message("seed %u\n", seed);
        history_run(*state, seed);
        teardown(state);
        setup(state);
    }
}

/* ---- cost ---- */

static bool step_count(void *steps, const struct backup_progress *p)
{
    (void)p;
    ++*(uint64_t *)steps;
    return true;
}

struct cost {
    uint64_t steps; /* a full pass takes one for every 12 KiB that it reads */
    uint64_t gets, uploaded;
};

static struct cost cost_of_changes(struct bench *t)
{
    struct cost c = {0};
    t->s.full = true;
    run_after(t, MINUTE_MS);
    t->s.full = false;
    mail(t, 3);
    t->bucket.gets = t->bucket.received_bytes = 0;
    t->s.watch = (struct backup_watch){&c.steps, step_count};
    run_after(t, MINUTE_MS);
    t->s.watch = (struct backup_watch){.step = step};
    c.gets = t->bucket.gets;
    c.uploaded = t->bucket.received_bytes;
    print_message("state %zu: %zu steps, %zu GETs, %zu bytes uploaded\n", (size_t)t->r.state_bytes, (size_t)c.steps,
                  (size_t)c.gets, (size_t)c.uploaded);
    state_check(t);
    return c;
}

static void test_cost_does_not_grow_with_the_state(void **state)
{
    struct bench *t = *state;
    t->s.retention.keep = 1;
    mail(t, 10);
    copies_add(t, "v@x.org", 1);
    const struct cost small = cost_of_changes(t);
    mail(t, 900);
    copies_add(t, "w@x.org", 100);
    const struct cost large = cost_of_changes(t);
    assert_true(large.steps <= small.steps && large.gets <= small.gets && large.uploaded <= small.uploaded * 11 / 10);

    copies_add(t, "x@x.org", 30); /* a delta of several chunks */
    assert_int_equal(run_checked(t, MINUTE_MS), 2);
}

/* ---- full passes ---- */

static void chain_start(struct bench *t)
{
    mail(t, 20);
    copies_add(t, "v@x.org", 2);
    assert_int_equal(run_checked(t, 0), 0);
    mail(t, 1);
    assert_int_equal(run_checked(t, MINUTE_MS), 1);
}

/* The next run is a full pass that copies so many bodies, and the one after it is not. */
static void full_pass_expect(struct bench *t, int64_t after_ms, unsigned added)
{
    assert_int_equal(run_checked(t, after_ms), 0);
    assert_int_equal(t->r.added, added);
    t->s.verify_all = false;
    mail(t, 1);
    assert_int_equal(run_checked(t, MINUTE_MS), 1);
}

static void test_unknown_changes(void **state)
{
    struct bench *t = *state;
    struct cold_node peer;
    chain_start(t);
    mail(t, 1);
    restart(t);
    full_pass_expect(t, MINUTE_MS, 1);

    store_delta_track(t->s.store, 1000);
    mail(t, 5);
    full_pass_expect(t, MINUTE_MS, 5);

    cold_node_open(&peer, &t->unused, &t->node); /* a snapshot is installed */
    assert_int_equal(fx_setting(&peer.f, "a", "b", false), 0);
    fx_transfer(&peer.f, &t->node.f, SIZE_MAX);
    t->node.f.index = peer.f.index;
    t->node.f.boot = peer.f.boot + 1;
    cold_node_close(&peer);
    mail(t, 1);
    full_pass_expect(t, MINUTE_MS, 1);
}

static void test_chains_are_bounded(void **state)
{
    struct bench *t = *state;
    t->s.retention.keep = 1;
    chain_start(t);
    full_pass_expect(t, 7 * DAY_MS, 0);
    copies_add(t, "w@x.org", 3);
    full_pass_expect(t, MINUTE_MS, 0);
    for (unsigned i = 2; i < MANIFEST_DELTAS_MAX; i++)
        run_after(t, MINUTE_MS);
    assert_int_equal(run_checked(t, MINUTE_MS), MANIFEST_DELTAS_MAX);
    full_pass_expect(t, MINUTE_MS, 0);
}

static void test_deleted_mail_is_freed(void **state)
{
    struct bench *t = *state;
    directory_use(t, false);
    t->s.retention.keep = 1;
    chain_start(t);
    cold_expunge(&t->node, "2:19");
    assert_int_equal(run_checked(t, MINUTE_MS), 0);
    full_pass_expect(t, MINUTE_MS, 2);
    shell_in(t->place.dir, "test ! -e bodies/%08u.pack", 1);
}

/* Packs 1 and 3 have the bodies, 2 the base, and 4 the delta. */
static void test_damage_is_repaired(void **state)
{
    static const unsigned added[] = {20, 21, 1, 1};
    for (unsigned trial = 0; trial < 4 * HARMS; trial++) {
        struct bench *t = *state;
        char path[FILE_PATH];
        chain_start(t);
        pack_path(1 + trial / HARMS, path);
        harm(t, object_of(t, path), trial % HARMS);
        assert_int_equal(readable(t, NULL), ERR_CORRUPT);
        t->s.verify_ms = trial % HARMS == CHANGED ? MINUTE_MS : 0;
        assert_int_equal(run_checked(t, MINUTE_MS), 0);
        assert_true(t->r.damaged_files == 1 && t->r.added <= added[trial / HARMS]);
        teardown(state);
        setup(state);
    }
}

static void test_corrupt_directory_chain_is_not_extended(void **state)
{
    for (unsigned pack = 2; pack <= 4; pack += 2) { /* the base, then the first delta */
        struct bench *t = *state;
        size_t n;
        directory_use(t, false);
        t->s.verify_ms = 30 * DAY_MS;
        chain_start(t);
        assert_int_equal(run_checked(t, MINUTE_MS), 2);
        shell_in(t->place.dir, "printf junk | dd of=bodies/%08u.pack bs=1 seek=150 conv=notrunc status=none", pack);

        struct backup *b = newest_open(t);
        char *names = backup_names(b->folder, &n, NULL);
        assert_int_equal(backup_state_check(b, &t->s.watch, NULL), ERR_CORRUPT);
        assert_int_equal(backup_shares_damage(b, names), pack == 2);
        assert_true(backup_shares_damage(b, names + BACKUP_NAME));
        mem_free(names);
        backup_close(&b);

        assert_int_equal(run_checked(t, MINUTE_MS), 0);
        assert_int_equal(t->r.damaged_files, 1);
        teardown(state);
        setup(state);
    }
}

static void test_kept_directory_points_have_two_bases(void **state)
{
    struct bench *t = *state;
    directory_use(t, false);
    t->s.retention.keep = 3;
    chain_start(t);
    full_pass_expect(t, MINUTE_MS, 0);
}

static void test_nightly_directory_points_are_independent(void **state)
{
    struct bench *t = *state;
    char yesterday[BACKUP_NAME];
    directory_use(t, false);
    chain_start(t);
    memcpy(yesterday, t->last, sizeof yesterday);
    full_pass_expect(t, 23 * HOUR_MS, 0);
    shell_in(t->place.dir, "rm bodies/%08u.pack", 5); /* the new base */
    assert_int_equal(readable(t, yesterday), 21);
    full_pass_expect(t, MINUTE_MS, 1);
    shell_in(t->place.dir, "cd points && rm -r $(ls | grep -v %s)", t->last);
    assert_int_equal(run_checked(t, MINUTE_MS), 2);
}

static void test_verify(void **state)
{
    struct bench *t = *state;
    mail(t, 40);
    run_after(t, 0);
    t->s.verify_all = true;
    full_pass_expect(t, MINUTE_MS, 0);
    assert_int_equal(backup_points(&t->place, point_check, t, &t->e), 0);
}

static void test_a_corrupt_store_is_not_backed_up(void **state)
{
    struct bench *t = *state;
    chain_start(t);
    fx_digest_flip(t->s.store);
    assert_int_equal(backup_write(&t->place, &t->s, &t->r, &t->e), ERR_CORRUPT);
    fx_digest_flip(t->s.store);
    state_check(t);
}

/* ---- formats ---- */

static void test_manifest_format(void **state)
{
    static const char golden[] =
        "merlion backup 4\ncluster 0\nindex 0\nterm 0\ntime 0\nformat 0\nstate 0\nbodies 0\nlost 0\n"
        "keys 0\ncold 0\nchunks 5\nentries 2\nchain 3\nemail 4\nrefers 1\ndigest-low 6\n"
        "digest-high 7\ndelta 8 9\npacks 1 5\npack 4 10\npacks 5 9223372036854775809\n"
        "packs 69 1\nchecksum ";
    static const uint32_t packs[] = {1, 3, 4, 5, 68, 69};
    struct manifest m = {.chunks = 5, .entries = 2, .chain = 3, .last_email = 4, .refers = 1, .digest = {6, 7}};
    struct buf b = {0};
    (void)state;
    m.deltas[m.delta_n++] = (struct manifest_delta){8, 9};
    for (size_t i = 0; i < sizeof packs / sizeof *packs; i++)
        manifest_pack_add(&m, packs[i], packs[i] == 4 ? 10 : PACK_MOSTLY_USED);
    for (unsigned round = 0; round < 2; round++) {
        manifest_write(&m, &b);
        manifest_close(&m);
        assert_memory_equal(buf_slice(&b).p, golden, sizeof golden - 1);
        assert_int_equal(manifest_read(buf_slice(&b), &m), 0);
        buf_close(&b);
    }
    manifest_close(&m);
}

static void test_catalog_and_row_formats(void **state)
{
    static const char golden[] = "\7\0\0\0\0\0\0\0\3\0\0\0"
                                 "\7\0\2ab\1\0\0\0\0\0\0\0\2\0\0\0\3\0\0\0"
                                 "\0"
                                 "\11\1\1c\5\0\0\0"
                                 "\0\0\0\0";
    struct catalog c = {.cluster = 7};
    struct buf b = {0};
    (void)state;
    catalog_append(&c, &(struct extent){"ab", 0, {1, 2}, 3, EXTENT_MAX});
    catalog_append(&c, &(struct extent){"ab", 0, {1, 3}, 3, EXTENT_MAX});
    catalog_append(&c, &(struct extent){"ac", 0, {1, 4}, 3, 5});
    for (unsigned round = 0; round < 2; round++) {
        catalog_write(&c, &b);
        catalog_close(&c);
        assert_true(slice_eq(buf_slice(&b), slice_make(golden, sizeof golden - 1)));
        for (size_t n = 0; n <= buf_len(&b); n++)
            assert_int_equal(catalog_read(slice_make(golden, n), true, &c), n < buf_len(&b) ? ERR_CORRUPT : 0);
        buf_close(&b);
    }
    catalog_close(&c);
    delta_row_write(&b, &(struct delta_row){SLICE_LITERAL("\2k"), SLICE_LITERAL("v"), true});
    assert_true(slice_eq(buf_slice(&b), SLICE_LITERAL("\2\0\0\0\2k\1\1\0\0\0v")));
    buf_close(&b);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_random_histories),
                                       TEST(test_cost_does_not_grow_with_the_state),
                                       TEST(test_unknown_changes),
                                       TEST(test_chains_are_bounded),
                                       TEST(test_deleted_mail_is_freed),
                                       TEST(test_damage_is_repaired),
                                       TEST(test_corrupt_directory_chain_is_not_extended),
                                       TEST(test_kept_directory_points_have_two_bases),
                                       TEST(test_nightly_directory_points_are_independent),
                                       TEST(test_verify),
                                       TEST(test_a_corrupt_store_is_not_backed_up),
                                       cmocka_unit_test(test_manifest_format),
                                       cmocka_unit_test(test_catalog_and_row_formats)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
