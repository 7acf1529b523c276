/* Backups to a bucket over time: damage, scheduled verification, shared metadata, thinning, locks and versions. */
#include "tests/unit/store/support_backup.h"

#include "store/backup/retention.h"

static void harm_all(struct bench *t, enum harm how)
{
    for (size_t i = 0, n = t->bucket.n; i < n; i++) {
        const struct object_version v = t->bucket.versions[i];
        if (v.current && v.data)
            harm(t, v.name, how);
    }
}

/* ---- damage ---- */

/* Whatever is harmed, the next run says so once, and writes a point that is intact. */
static void test_every_object_harmed(void **state)
{
    unsigned trials = 0;
    for (bool more = true; more; trials++) {
        struct bench *t = *state;
        unsigned skip = trials / HARMS;
        mail(t, 5);
        run_after(t, 0);
        mail(t, 2);
        run_after(t, MINUTE_MS);
        size_t i = 0;
        while (i < t->bucket.n && !(t->bucket.versions[i].current && t->bucket.versions[i].data && skip-- == 0))
            i++;
        more = i < t->bucket.n;
        if (more) {
            const struct object_version v = t->bucket.versions[i];
            harm(t, v.name, trials % HARMS);
            t->bucket.listing_fails = trials % 2;
            t->s.verify_all = trials % HARMS == CHANGED;
            run_after(t, MINUTE_MS);
            if (t->r.damaged_files != 1 || t->r.vanished || readable(t, NULL) != 7)
                fail_msg("trial %u, %s: %u damaged files; %s", trials, v.name, (unsigned)t->r.damaged_files, t->e.text);
            run_after(t, MINUTE_MS);
            assert_true(t->r.damaged_files == 0 && t->r.added == 0);
        }
        teardown(state);
        setup(state);
    }
    assert_true(trials > 12 * HARMS);
}

static void damaged_count(void *n, const struct backup_point *p)
{
    *(unsigned *)n += p->damaged;
}

static void test_old_points_use_the_new_copy(void **state)
{
    struct bench *t = *state;
    char first[BACKUP_NAME];
    const struct body_hash hash = cold_hash(1);
    const struct body_hash unknown = cold_hash(99);
    struct bytes *record = NULL;
    struct backup *b;
    unsigned damaged = 0;
    mail(t, 5);
    run_after(t, 0);
    memcpy(first, t->last, sizeof first);
    harm(t, object_of(t, "bodies/00000001.pack"), MISSING);
    run_after(t, MINUTE_MS);
    assert_true(t->r.added == 5 && t->r.damaged_points == 1);
    assert_int_equal(backup_points(&t->place, damaged_count, &damaged, &t->e), 0);
    assert_int_equal(damaged, 1);
    assert_int_equal(readable(t, first), ERR_CORRUPT);

    t->bucket.bucket.versions = NULL;
    t->place.salvage = &t->s.watch;
    assert_int_equal(backup_open(&t->place, first, &b, &t->e), 0);
    assert_int_equal(backup_body_elsewhere(b, &unknown, &record, &t->e), ERR_NOTFOUND);
    assert_false(backup_was_salvaged(b));
    assert_int_equal(backup_body_elsewhere(b, &hash, &record, &t->e), 0);
    assert_true(backup_was_salvaged(b) && blob_record_verify(bytes_slice(record)) == 0);
    bytes_unref(&record);
    backup_close(&b);
}

static void test_rollback_and_loss_are_reported(void **state)
{
    struct bench *t = *state;
    mail(t, 3);
    run_after(t, 0);
    const size_t n = t->bucket.n;
    struct object_version *then = mem_alloc(n * sizeof *then);
    memcpy(then, t->bucket.versions, n * sizeof *then);
    mail(t, 2);
    run_after(t, MINUTE_MS);
    assert_false(t->r.vanished);
    for (size_t i = 0; i < n; i++)
        if (then[i].current && then[i].data)
            t->bucket.bucket.put(&t->bucket.bucket, then[i].name, bytes_slice(then[i].data), NULL);
    mem_free(then);
    run_after(t, MINUTE_MS);
    assert_true(t->r.vanished && t->r.added == 2 && readable(t, NULL) == 5);
    harm_all(t, MISSING);
    run_after(t, MINUTE_MS);
    assert_true(t->r.vanished && t->r.added == 5 && readable(t, NULL) == 5);
}

static void test_verification_covers_everything_once_a_period(void **state)
{
    enum { PACKS = 40, RUNS = 10 };
    struct bench *t = *state;
    uint64_t most = 0;
    uint64_t found = 0;
    t->s.pack_bytes = 1; /* one record each */
    t->s.verify_ms = RUNS * DAY_MS;
    t->s.chunked = false;
    mail(t, PACKS);
    run_after(t, 0);
    for (uint32_t number = 1; number <= PACKS; number++) {
        char path[FILE_PATH];
        pack_path(number, path);
        harm(t, object_of(t, path), CHANGED);
    }
    for (unsigned i = 0; i < RUNS; i++) {
        run_after(t, DAY_MS);
        found += t->r.damaged_files;
        most = t->r.damaged_files > most ? t->r.damaged_files : most;
    }
    assert_int_equal(found, PACKS);
    assert_in_range(most, PACKS / RUNS, PACKS / RUNS + 2);
    assert_int_equal(readable(t, NULL), PACKS);
}

static bool never(void *arg)
{
    (void)arg;
    return false;
}

static void test_the_last_copy_stays(void **state)
{
    struct bench *t = *state;
    struct cold_node empty;
    t->s.retention.keep = 1;
    mail(t, 5);
    run_after(t, 0);
    cold_node_open(&empty, &t->unused, NULL);
    t->s.blobs = empty.blobs->log; /* the cluster has lost all bodies */
    t->s.full = true;
    run_after(t, MINUTE_MS);
    assert_true(t->r.lost == 0 && t->r.removed == 1 && readable(t, NULL) == 5);

    t->s.full = false;
    cold_append(&t->node, 50, 51, false);
    for (unsigned points = 2; points < 5; points++) {
        run_after(t, MINUTE_MS);
        assert_true(t->r.lost == 1 && t->r.removed == 0 && t->r.points == points);
    }
    cold_expunge(&t->node, "6");
    fx_upkeep(&t->node.f);
    t->s.may_prune = never;
    run_after(t, MINUTE_MS);
    assert_true(t->r.lost == 0 && t->r.removed == 0);
    t->s.may_prune = NULL;
    run_after(t, MINUTE_MS);
    assert_int_equal(t->r.points, 1);
    cold_node_close(&empty);
}

/* ---- shared metadata ---- */

static void test_only_changed_metadata_is_written(void **state)
{
    enum { MESSAGES = 20000, BATCH = 200 };
    struct bench *t = *state;
    for (unsigned i = 0; i < MESSAGES; i += BATCH) /* without bodies, which would only make the test slow */
        assert_int_equal(fx_append(&t->node.f, t->node.inbox, 100000 + i, BATCH, 0, NULL), 0);
    run_after(t, 0);
    const uint64_t all = t->r.metadata_bytes;
    mail(t, 2);
    cold_expunge(&t->node, "7000");
    run_after(t, DAY_MS);
    assert_true(t->r.metadata_bytes < all / 10);
    state_check(t);
    run_after(t, 6 * DAY_MS);
    assert_true(t->r.metadata_bytes > all * 9 / 10);
    state_check(t);
}

static void test_the_local_copy_of_the_list_is_verified(void **state)
{
    struct bench *t = *state;
    mail(t, 20);
    run_after(t, 0);
    shell_in(t->s.scratch, "test -s previous.0000 && tr '\\000-\\377' x <previous.0000 >%s && mv x previous.0000", "x");
    run_after(t, MINUTE_MS);
    assert_true(t->r.added == 0 && readable(t, NULL) == 20);
}

static void test_small_packs_are_merged(void **state)
{
    struct bench *t = *state;
    size_t most = 0;
    size_t packs = 0;
    t->s.retention.keep = 1;
    for (unsigned i = 0; i < 140; i++) {
        struct backup *b;
        mail(t, 1);
        run_after(t, MINUTE_MS);
        assert_int_equal(backup_open(&t->place, NULL, &b, &t->e), 0);
        packs = b->manifest.pack_n;
        most = packs > most ? packs : most;
        backup_close(&b);
    }
    assert_true(most <= 160 && packs < 30);
    assert_int_equal(readable(t, NULL), 140);
}

/* ---- thinning ---- */

static void test_thinning(void **state)
{
    enum { RUNS = 96 * 20 };
    const struct backup_retention policy = {.keep = 14, .interval_ms = DAY_MS, .start_ms = 19 * HOUR_MS};
    int64_t times[RUNS];
    bool keep[RUNS];
    size_t n = 0;
    (void)state;
    for (int64_t i = 0; i < RUNS; i++) {
        times[n++] = START_MS + i * 15 * MINUTE_MS + i % 7 * 1000;
        retention_choose(&policy, true, times, n, keep);
        assert_true(keep[n - 1]);
        size_t kept = 0;
        for (size_t k = 0; k < n; k++)
            if (keep[k])
                times[kept++] = times[k];
        n = kept;
    }
    assert_in_range(n, 65, 72);
    assert_in_range(times[n - 1] - times[0], 13 * DAY_MS, 14 * DAY_MS);
    for (size_t k = 1; k < n; k++) {
        const int64_t age_ms = times[n - 1] - times[k - 1];
        const int64_t gap_ms = age_ms < 3 * HOUR_MS ? 15 * MINUTE_MS : age_ms < 2 * DAY_MS ? HOUR_MS : DAY_MS;
        assert_true(times[k] - times[k - 1] < gap_ms + MINUTE_MS);
    }
    retention_choose(&policy, false, times, n, keep);
    for (size_t k = 0; k < n; k++)
        assert_int_equal(keep[k], k >= n - 14);
}

static void test_ending_frequent_runs_keeps_the_history(void **state)
{
    struct bench *t = *state;
    t->s.retention = (struct backup_retention){.keep = 2, .frequent = true, .interval_ms = DAY_MS};
    for (unsigned i = 0; i < 6; i++) {
        t->s.retention.frequent = i < 4;
        run_after(t, MINUTE_MS);
        assert_int_equal(t->r.removed, 0);
    }
}

/* ---- locks and versions ---- */

static void test_kept_objects_stay_locked(void **state)
{
    enum { DAYS = 30 };
    struct bench *t = *state;
    unsigned extensions = 0;
    t->s.retention.keep = 3;
    mail(t, 3);
    run_after(t, 0); /* without a lock */
    t->s.lock_ms = 10 * DAY_MS;
    for (unsigned day = 0; day < DAYS; day++) {
        const uint64_t retains = t->bucket.retains;
        mail(t, 1);
        run_after(t, DAY_MS);
        extensions += t->bucket.retains > retains;
        assert_in_range(t->r.locked_until_ms - t->s.now_ms, 10 * DAY_MS, 15 * DAY_MS);
        for (const struct object_version *v = t->bucket.versions; v < t->bucket.versions + t->bucket.n; v++)
            assert_true(!v->current || !v->data || v->locked_until_ms >= t->r.locked_until_ms);
    }
    assert_in_range(extensions, DAYS / 5, DAYS / 5 + 1);
}

static void test_restore_from_versions(void **state)
{
    struct bench *t = *state;
    mail(t, 5);
    run_after(t, 0);
    mail(t, 2);
    run_after(t, HOUR_MS);
    const int64_t intact_ms = t->bucket.now_ms++;
    for (enum harm how = HARMS; how-- > 0;) {
        harm_all(t, how);
        t->place.salvage = NULL;
        assert_true(readable(t, NULL) < 0);
        t->place.salvage = &t->s.watch;
        assert_int_equal(readable(t, NULL), 7);
    }

    t->place.salvage = NULL; /* an authentic backup of less mail takes its place */
    cold_expunge(&t->node, "1:6");
    fx_upkeep(&t->node.f);
    run_after(t, HOUR_MS);
    t->place.salvage = &t->s.watch;
    assert_int_equal(readable(t, NULL), 1);
    t->place.as_of_ms = intact_ms;
    assert_int_equal(readable(t, NULL), 7);
    t->place.as_of_ms = intact_ms - 1;
    assert_int_equal(readable(t, NULL), 5);
    t->place.as_of_ms = START_MS - 1;
    assert_int_equal(readable(t, NULL), ERR_NOTFOUND);
}

/* ---- formats ---- */

static void test_formats(void **state)
{
    static const char inventory[] = "MLI\1"
                                    "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\1"
                                    "\1\0\0\0\5\0\0\0\6\0\0\0\0\0\0\0\1"
                                    "\40\0\0\0point";
    static const char point[BACKUP_NAME] = "point";
    struct inventory i = {.verified_ms = 1, .metadata_ms = 2, .frequent_ms = 3, .lock = {4, true}};
    struct buf b = {0};
    (void)state;
    manifest_pack_add(&i.sizes, 5, 6);
    manifest_pack_add(&i.damaged, 5, 0);
    buf_append(&i.damaged_points, point, sizeof point);
    inventory_write(&i, &b);
    inventory_close(&i);
    assert_memory_equal(buf_slice(&b).p, inventory, sizeof inventory);
    for (size_t n = 0; n < buf_len(&b); n++)
        assert_int_equal(inventory_read(slice_first(buf_slice(&b), n), &i), ERR_CORRUPT);
    assert_int_equal(inventory_read(buf_slice(&b), &i), 0);
    assert_true(i.lock.compliance && manifest_pack(&i.damaged, 5) && inventory_has_point(&i, point));
    inventory_close(&i);
    buf_close(&b);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_every_object_harmed),
                                       TEST(test_old_points_use_the_new_copy),
                                       TEST(test_rollback_and_loss_are_reported),
                                       TEST(test_verification_covers_everything_once_a_period),
                                       TEST(test_the_last_copy_stays),
                                       TEST(test_only_changed_metadata_is_written),
                                       TEST(test_the_local_copy_of_the_list_is_verified),
                                       TEST(test_small_packs_are_merged),
                                       cmocka_unit_test(test_thinning),
                                       TEST(test_ending_frequent_runs_keeps_the_history),
                                       TEST(test_kept_objects_stay_locked),
                                       TEST(test_restore_from_versions),
                                       cmocka_unit_test(test_formats)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
