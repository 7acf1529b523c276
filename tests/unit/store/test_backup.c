#include "tests/unit/store/support_blob.h"
#include "tests/unit/store/support_state.h"

#include "store/backup/internal.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Backups of a state and its bodies: whole, in steps, cut short anywhere, damaged anywhere. */

/* No power is cut here: the disk need not be waited for. */
int fsync(int fd)
{
    (void)fd;
    return 0;
}

int fdatasync(int fd)
{
    (void)fd;
    return 0;
}

static int storage_key(void *arg, uint32_t *id, uint8_t key_r[BACKUP_KEY_SIZE], struct err_detail *e)
{
    (void)e;
    *id = 1;
    memset(key_r, arg ? 2 : 1, BACKUP_KEY_SIZE);
    return 0;
}

#define AT(path) (&(struct backup_place){.dir = (path), .key = storage_key})

struct bench {
    struct fx f;
    struct blob_bench *blobs;
    uint64_t inbox;
    const char *dir, *copy;
    struct backup_source s;
    struct backup_result r;
    unsigned steps, stop_at, copy_at; /* 0: never */
    unsigned fetched;
    bool held;
    struct err_detail e;
};

static bool step(void *arg, const struct backup_progress *p)
{
    struct bench *t = arg;
    assert_non_null(p->what);
    t->steps++;
    if (t->steps == t->copy_at)
        shell_in(t->dir, "cp -r . %s", t->copy);
    return t->steps != t->stop_at;
}

static void hold(void *arg, bool on)
{
    ((struct bench *)arg)->held = on;
}

static int fetch(void *arg, const struct body_hash *hash, struct bytes **record_r)
{
    struct bench *t = arg;
    (void)hash, (void)record_r;
    assert_true(t->held);
    t->fetched++;
    return ERR_NOTFOUND;
}

static int keys(void *arg, struct buf *out, struct err_detail *e)
{
    (void)arg, (void)e;
    buf_append_str(out, "the keys\n");
    return 0;
}

struct one {
    struct blob_append append;
    unsigned *left;
};

static void appended(struct task *task)
{
    --*container_of(task, struct one, append.task)->left;
}

/* As fx_append gives them to the state. */
static void bodies(struct bench *t, unsigned from, unsigned count)
{
    char text[32];
    unsigned left = count;
    struct one *all = mem_zalloc(count * sizeof *all);
    for (unsigned i = 0; i < count; i++) {
        snprintf(text, sizeof text, "message %u", from + i);
        struct body_hash hash = body_hash_of(slice_str(text));
        all[i] = (struct one){
            {.task.run = appended, .home = &t->blobs->home, .record = blob_encode(&hash, slice_str(text))}, &left};
        blob_append(t->blobs->log, &all[i].append);
    }
    blob_bench_wait(t->blobs, &left);
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(all[i].append.status, 0);
        bytes_unref(&all[i].append.record);
    }
    mem_free(all);
}

static void mail(struct bench *t, unsigned from, unsigned count)
{
    bodies(t, from, count);
    assert_int_equal(fx_append(&t->f, t->inbox, from, count, 0, NULL), 0);
}

static int setup(void **state)
{
    struct bench *t = mem_zalloc(sizeof *t);
    void *blobs;
    fx_open(&t->f);
    assert_int_equal(fx_domain(&t->f, "x.org", NULL), 0);
    t->inbox = fx_mailbox(&t->f, fx_user(&t->f, "a@x.org", 0), "INBOX");
    blob_bench_setup(&blobs);
    t->blobs = blobs;
    blob_bench_open(t->blobs);
    t->dir = folder_make();
    t->s = (struct backup_source){.store = t->f.s,
                                  .blobs = t->blobs->log,
                                  .cluster_id = 7,
                                  .pack_bytes = 500,
                                  .watch = {t, step},
                                  .arg = t,
                                  .hold = hold,
                                  .fetch = fetch,
                                  .keys = keys};
    *state = t;
    return 0;
}

static int teardown(void **state)
{
    struct bench *t = *state;
    void *blobs = t->blobs;
    blob_bench_teardown(&blobs);
    fx_close(&t->f);
    mem_free(t);
    return 0;
}

static int run(struct bench *t, const char *dir)
{
    t->steps = 0;
    int rc = backup_write(AT(dir), &t->s, &t->r, &t->e);
    assert_false(t->held);
    return rc;
}

static void run_well(struct bench *t, const char *dir)
{
    if (run(t, dir))
        fail_msg("%s", t->e.text);
}

/* 0, or what is wrong with it; ERR_CORRUPT also when messages are damaged. name NULL: the newest. */
static int check(struct bench *t, const char *dir, const char *name, uint64_t count)
{
    struct backup *b;
    struct backup_damage d;
    int rc = backup_open(AT(dir), name, &b, &t->e);
    if (rc)
        return rc;
    rc = backup_verify(b, &t->s.watch, &d, &t->e);
    if (rc == 0 && d.damaged == 0)
        assert_int_equal(d.bodies, count);
    backup_close(&b);
    return rc ? rc : d.damaged ? ERR_CORRUPT : 0;
}

static void parts_count(void *n, const char *name)
{
    *(unsigned *)n += strstr(name, ".part") != NULL;
}

static unsigned parts(const char *dir)
{
    unsigned n = 0;
    struct backup_folder f;
    struct err_detail e;
    assert_int_equal(backup_folder_open(&f, AT(dir), BACKUP_READ, &e), 0);
    folder_each(&f.dir, parts_count, &n, &e);
    folder_each(&f.bodies, parts_count, &n, &e);
    folder_each(&f.points, parts_count, &n, &e);
    backup_folder_close(&f);
    return n;
}

/* ---- whole ones ---- */

static bool same_body(void *arg, const struct store_content *c)
{
    struct backup *b = arg;
    struct bytes *record, *body;
    assert_int_equal(backup_body(b, c->email_id, &c->hash, &record, NULL), 0);
    assert_int_equal(blob_decode(bytes_slice(record), true, &body), 0);
    bytes_unref(&record);
    bytes_unref(&body);
    return true;
}

/* The state out of it is the one that it was made of, and has all its bodies there. */
static void state_same(struct bench *t, const char *dir, const char *name, struct sum128 digest)
{
    struct fx g;
    struct backup *b;
    struct store_import *i;
    struct store_position p;
    struct store_view *v;
    fx_open(&g);
    assert_int_equal(backup_open(AT(dir), name, &b, &t->e), 0);
    assert_int_equal(backup_state(b, g.dir, &t->s.watch, &i, &p, &t->e), 0);
    assert_true(p.digest.lo == digest.lo && p.digest.hi == digest.hi);
    assert_int_equal(store_import_swap(g.s, &i, &t->e), 0);
    assert_int_equal(store_view_open(g.s, &v), 0);
    store_content_each(v, 0, same_body, b);
    store_view_close(&v);
    backup_close(&b);
    fx_close(&g);
}

static void test_incremental(void **state)
{
    struct bench *t = *state;
    char first[BACKUP_NAME];
    struct buf secret = {0};
    struct backup *b;
    struct stat st;
    t->s.pack_bytes = 0;
    fx_keep_days(&t->f, 0);
    mail(t, 1, 40);
    run_well(t, t->dir);
    assert_true(t->r.bodies == 40 && t->r.added == 40 && t->r.lost == 0);
    memcpy(first, t->r.name, sizeof first);
    struct sum128 then = fx_digest(&t->f);
    mail(t, 50, 9);
    fx_expunge(&t->f, t->inbox, "1:3", true);
    fx_upkeep(&t->f);
    run_well(t, t->dir);
    assert_true(t->r.bodies == 46 && t->r.added == 9 && strcmp(first, t->r.name) < 0);
    state_same(t, t->dir, first, then);
    state_same(t, t->dir, NULL, fx_digest(&t->f));
    run_well(t, t->dir);
    assert_int_equal(t->r.added, 0);
    assert_int_equal(parts(t->dir), 0);
    assert_int_equal(backup_open(AT(t->dir), NULL, &b, &t->e), 0);
    assert_int_equal(backup_keys(b, &secret, &t->e), 0);
    assert_true(slice_eq(buf_slice(&secret), SLICE_LITERAL("the keys\n")));
    buf_close(&secret);
    assert_int_equal(fstatat(b->dir.fd, "keys", &st, 0), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    backup_close(&b);
}

static void points_count(void *n, const struct backup_point *p)
{
    assert_int_equal(p->cluster_id, 7);
    ++*(unsigned *)n;
}

static uint64_t packs_bytes(const char *dir)
{
    struct packs p;
    struct backup_folder f;
    struct err_detail e;
    uint64_t bytes = 0;
    assert_int_equal(backup_folder_open(&f, AT(dir), BACKUP_READ, &e), 0);
    assert_int_equal(packs_look(&p, &f.bodies, &e), 0);
    for (size_t i = 0; i < p.n; i++)
        bytes += p.files[i].size;
    packs_close(&p);
    backup_folder_close(&f);
    return bytes;
}

/* What old points alone needed goes with them, also out of files that are needed for little. */
static void test_keep(void **state)
{
    struct bench *t = *state;
    unsigned n = 0;
    fx_keep_days(&t->f, 0);
    mail(t, 1, 60);
    run_well(t, t->dir);
    const char *before = path_in(folder_make(), "packs");
    shell_in(t->dir, "ls bodies > %s", before);
    fx_expunge(&t->f, t->inbox, "1:29,31:59", true);
    fx_upkeep(&t->f);
    t->s.retention.keep = 1;
    run_well(t, t->dir);
    assert_true(t->r.removed == 1 && t->r.bodies == 2);
    assert_int_equal(backup_points(AT(t->dir), points_count, &n, &t->e), 0);
    assert_int_equal(n, 1);
    t->s.now_ms += 24 * 3600 * 1000; /* a delta would move no bodies */
    run_well(t, t->dir);
    assert_int_equal(t->r.added, 2);
    shell_in(t->dir, "! ls bodies | grep -Ff %s", before);
    assert_int_equal(check(t, t->dir, NULL, 2), 0);
}

/* A body that nobody has is lost, until somebody has it. */
static void test_lost(void **state)
{
    struct bench *t = *state;
    bodies(t, 1, 4);
    fx_append(&t->f, t->inbox, 1, 5, 0, NULL);
    run_well(t, t->dir);
    assert_true(t->r.bodies == 5 && t->r.lost == 1 && t->fetched == 1);
    assert_int_equal(check(t, t->dir, NULL, 5), 0);
    bodies(t, 5, 1);
    run_well(t, t->dir);
    assert_true(t->r.added == 1 && t->r.lost == 0);
}

/* ---- cut short ---- */

/* The folder as it is at each step of a run: the point before is whole there, and the next run makes all of it. */
static void test_cuts(void **state)
{
    struct bench *t = *state;
    unsigned least = UINT_MAX, copies;
    mail(t, 1, 10);
    run_well(t, t->dir);
    mail(t, 20, 20);
    for (copies = 1;; copies++) {
        t->copy = path_in(folder_make(), "cut");
        const char *whole = path_in(folder_make(), "whole");
        shell_in(t->dir, "cp -r . %s", whole);
        t->copy_at = copies;
        const char *dir = t->dir;
        t->dir = whole;
        run_well(t, whole);
        t->dir = dir;
        t->copy_at = 0;
        if (access(t->copy, F_OK) != 0)
            break;
        assert_int_equal(check(t, t->copy, NULL, 10), 0);
        run_well(t, t->copy);
        least = t->r.added < least ? (unsigned)t->r.added : least;
        assert_int_equal(t->r.bodies, 30);
        assert_int_equal(check(t, t->copy, NULL, 30), 0);
        assert_int_equal(parts(t->copy), 0);
    }
    assert_true(copies > 20 && least == 0);
}

/* Told to stop, it keeps what it has. */
static void test_stopped(void **state)
{
    struct bench *t = *state;
    mail(t, 1, 30);
    t->stop_at = 15;
    assert_int_equal(run(t, t->dir), ERR_CANCELED);
    assert_int_equal(check(t, t->dir, NULL, 0), ERR_NOTFOUND);
    t->stop_at = 0;
    run_well(t, t->dir);
    assert_int_equal(t->r.added, 15);
    assert_int_equal(check(t, t->dir, NULL, 30), 0);
}

/* ---- damage ---- */

static unsigned flips(struct bench *t, const char *path, size_t apart)
{
    struct stat st;
    uint8_t octet;
    unsigned n = 0;
    int fd = open(path, O_RDWR);
    assert_true(fd >= 0 && fstat(fd, &st) == 0);
    for (off_t at = 0; at < st.st_size; at += (off_t)apart, n++) {
        assert_int_equal(pread(fd, &octet, 1, at), 1);
        octet ^= 0x10;
        assert_int_equal(pwrite(fd, &octet, 1, at), 1);
        if (check(t, t->dir, NULL, 8) == 0)
            fail_msg("%s: a bit of octet %ld is another one, and nobody says so", path, (long)at);
        octet ^= 0x10;
        assert_int_equal(pwrite(fd, &octet, 1, at), 1);
    }
    close(fd);
    return n;
}

static void test_damage(void **state)
{
    static const char *const files[] = {"manifest", "keys", "chunks.0000"};
    struct bench *t = *state;
    t->s.pack_bytes = 0;
    mail(t, 1, 8);
    run_well(t, t->dir);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        assert_true(flips(t, path_in(t->dir, "points/%s/%s", t->r.name, files[i]), 1) > 8);
    assert_true(flips(t, path_in(t->dir, "bodies/00000001.pack"), 7) > 100);
    assert_true(flips(t, path_in(t->dir, "bodies/00000002.pack"), 41) > 8); /* the metadata */
    assert_int_equal(check(t, t->dir, NULL, 8), 0);
    /* Without the file, the next run writes its bodies anew. */
    assert_int_equal(unlink(path_in(t->dir, "bodies/00000001.pack")), 0);
    assert_int_equal(check(t, t->dir, NULL, 8), ERR_CORRUPT);
    run_well(t, t->dir);
    assert_int_equal(t->r.added, 8);
    assert_int_equal(check(t, t->dir, NULL, 8), 0);
}

/* No new file takes the number of one that was removed: lists still name that. */
static void test_number(void **state)
{
    struct bench *t = *state;
    t->s.pack_bytes = 0;
    mail(t, 1, 8);
    run_well(t, t->dir);
    assert_int_equal(unlink(path_in(t->dir, "bodies/00000001.pack")), 0);
    mail(t, 20, 8);
    run_well(t, t->dir);
    assert_int_equal(t->r.added, 16);
    assert_int_equal(check(t, t->dir, NULL, 16), 0);
}

/* What a run that is stopped for want of space has gathered is kept; a point that an operator removes gives room at once. */
static void test_space(void **state)
{
    struct bench *t = *state;
    mail(t, 1, 30);
    run_well(t, t->dir);
    shell_in(t->dir, "rm -r points/*");
    mail(t, 40, 5);
    t->s.reserve_bytes = UINT64_MAX;
    assert_int_equal(run(t, t->dir), ERR_NOSPACE);
    assert_true(packs_bytes(t->dir) < 500);
    t->s.reserve_bytes = 0;
    run_well(t, t->dir);
    assert_int_equal(check(t, t->dir, NULL, 35), 0);
}

/* ---- what it does not do ---- */

static void test_refusals(void **state)
{
    struct bench *t = *state;
    const char *other = folder_make();
    struct backup *b;
    assert_int_equal(backup_open(AT(other), NULL, &b, &t->e), ERR_NOTFOUND);
    file_write(path_in(other, "letters"), "of somebody\n");
    assert_int_equal(run(t, other), ERR_EXISTS);
    run_well(t, t->dir);
    int held = open(t->dir, O_RDONLY | O_DIRECTORY);
    assert_int_equal(flock(held, LOCK_EX), 0);
    assert_int_equal(run(t, t->dir), ERR_BUSY);
    close(held);
    t->s.cluster_id = 8;
    assert_int_equal(run(t, t->dir), ERR_CONFLICT);
    assert_int_equal(backup_open(AT(t->dir), "../points", &b, &t->e), ERR_NOTFOUND);
}

/* ---- encrypted ---- */

/* Fails one write or deletion and all later ones, as if the node had died there. That write is torn. */
struct dying_bucket {
    struct bucket bucket;
    struct directory_bucket inner;
    unsigned left;
};

static int dying_put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    struct dying_bucket *d = container_of(b, struct dying_bucket, bucket);
    if (d->left)
        assert_int_equal(
            d->inner.bucket.put(&d->inner.bucket, name, --d->left ? data : slice_first(data, data.n - 1), e), 0);
    return d->left ? 0 : err_set(e, ERR_UNAVAILABLE, "down");
}

static int dying_get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
                     struct err_detail *e)
{
    struct dying_bucket *d = container_of(b, struct dying_bucket, bucket);
    return d->inner.bucket.get(&d->inner.bucket, name, from, count, data_r, e);
}

static int dying_remove(struct bucket *b, const char *name, struct err_detail *e)
{
    struct dying_bucket *d = container_of(b, struct dying_bucket, bucket);
    return d->left && --d->left ? d->inner.bucket.remove(&d->inner.bucket, name, e)
                                : err_set(e, ERR_UNAVAILABLE, "down");
}

static unsigned objects(const char *dir)
{
    glob_t found;
    assert_int_equal(glob(path_in(dir, "backup-data/*"), 0, NULL, &found), 0);
    unsigned n = (unsigned)found.gl_pathc;
    globfree(&found);
    return n;
}

static void newest_count(void *count, const struct backup_point *p)
{
    *(uint64_t *)count = p->bodies;
}

/* Wherever a run dies, a whole point remains, and later runs leave no object behind. */
static void test_encrypted_deaths(void **state)
{
    struct bench *t = *state;
    struct dying_bucket d = {.bucket = {.put = dying_put, .get = dying_get, .remove = dying_remove}};
    unsigned deaths = 0;
    unsigned expected = 0;
    t->s.encrypt = t->s.full = true;
    t->s.retention.keep = 1;
    t->s.pack_bytes = 0;
    t->s.scratch = folder_make();
    mail(t, 1, 10);
    run_well(t, t->dir);
    expected = objects(t->dir);
    mail(t, 20, 5);
    do {
        struct folder root;
        uint64_t count = 0;
        const char *copy = path_in(folder_make(), "copy");
        shell_in(t->dir, "cp -r . %s", copy);
        assert_int_equal(folder_open(NULL, copy, false, &root, &t->e), 0);
        directory_bucket_init(&d.inner, &root);
        d.left = ++deaths;
        int rc = backup_write(&(struct backup_place){.bucket = &d.bucket, .key = storage_key}, &t->s, &t->r, &t->e);
        folder_close(&root);
        assert_int_equal(backup_points(AT(copy), newest_count, &count, &t->e), 0);
        assert_true(count == 15 || (rc && count == 10));
        assert_int_equal(check(t, copy, NULL, count), 0);
        run_well(t, copy);
        state_same(t, copy, NULL, fx_digest(&t->f));
        assert_int_equal(objects(copy), expected);
    } while (d.left == 0);
    assert_true(deaths > 10);
}

static int fenced(void *arg, struct err_detail *e)
{
    return ((struct bench *)arg)->steps > 2 ? err_set(e, ERR_BUSY, "fenced") : 0;
}

static void test_encrypted_refusals(void **state)
{
    struct bench *t = *state;
    struct backup *b;
    mail(t, 1, 10);
    t->s.encrypt = true;
    t->s.scratch = folder_make();
    run_well(t, t->dir);
    shell_in(t->dir, "! grep -r -e 'x.org' -e 'the keys' %s", "backup-*");
    assert_int_equal(backup_open(&(struct backup_place){.dir = t->dir}, NULL, &b, &t->e), ERR_STALE);
    assert_int_equal(
        backup_open(&(struct backup_place){.dir = t->dir, .key = storage_key, .key_arg = t}, NULL, &b, &t->e),
        ERR_CORRUPT);
    mail(t, 20, 5);
    t->s.owner = (struct backup_owner){.arg = t, .fence = fenced};
    assert_int_equal(run(t, t->dir), ERR_BUSY);
    assert_int_equal(check(t, t->dir, NULL, 10), 0);
    t->s.cluster_id = 8;
    assert_int_equal(run(t, t->dir), ERR_CONFLICT);
}

/* Wherever a conversion stops, the directory stays plain. Afterwards both backups can be read. */
static void test_conversion(void **state)
{
    struct bench *t = *state;
    struct backup_directory d;
    mail(t, 1, 10);
    run_well(t, t->dir);
    mail(t, 20, 5);
    t->s.encrypt = true;
    t->s.scratch = folder_make();
    t->s.reserve_bytes = UINT64_MAX;
    assert_int_equal(run(t, t->dir), ERR_NOSPACE);
    shell_in(t->dir, "! ls | grep %s", "backup-");
    t->s.reserve_bytes = 0;
    for (t->stop_at = 1; run(t, t->dir) != 0; t->stop_at++) {
        assert_int_equal(backup_directory_read(t->dir, &d, &t->e), 0);
        assert_true(d.is_plain && t->stop_at < 1000);
        assert_int_equal(check(t, t->dir, NULL, 10), 0);
    }
    assert_true(t->stop_at > 2);
    t->stop_at = 0;
    /* As if the node had died before it moved the plain backup. */
    shell_in(t->dir, "mv %s/points " BACKUP_BEFORE_ENCRYPTION "/bodies .", BACKUP_BEFORE_ENCRYPTION);
    assert_int_equal(check(t, t->dir, NULL, 15), 0);
    run_well(t, t->dir);
    assert_int_equal(backup_directory_read(t->dir, &d, &t->e), 0);
    assert_true(d.is_encrypted && d.has_plain_points);
    assert_int_equal(check(t, path_in(t->dir, BACKUP_BEFORE_ENCRYPTION), NULL, 10), 0);
    shell_in(t->dir, "rm -r %s && ! grep -r -e x.org -e 'the keys' .", BACKUP_BEFORE_ENCRYPTION);
    assert_int_equal(check(t, t->dir, NULL, 15), 0);
}

/* ---- what lasts ---- */

/* The archive has backups of mail(t, 1, 8) as they were written before format 5. The next run shares their bodies. */
static void test_unchained_backups(void **state)
{
    static const char *const names[] = {"plain", "encrypted", "chunked"};
    struct bench *t = *state;
    const char *all = t->dir;
    shell_in(all, "tar xf %s/tests/unit/store/unchained-backups.tar.xz", source_folder);
    mail(t, 1, 8);
    t->dir = path_in(all, "plain");
    assert_true(flips(t, path_in(t->dir, "points/20231114T221320Z/list.0000"), 41) > 8);
    assert_true(flips(t, path_in(t->dir, "points/20231114T221320Z/state.0000"), 41) > 8);
    const struct sum128 then = fx_digest(&t->f);
    mail(t, 20, 1);
    t->s.scratch = folder_make();
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *dir = path_in(all, "%s", names[i]);
        assert_int_equal(check(t, dir, NULL, 8), 0);
        state_same(t, dir, NULL, then);
        t->s.encrypt = i > 0;
        t->s.chunked = i == 2;
        run_well(t, dir);
        assert_int_equal(t->r.added, 1);
        assert_int_equal(check(t, dir, NULL, 9), 0);
        state_same(t, dir, "20231114T221320Z", then);
    }
}

static void test_old_manifests(void **)
{
    static const char *const further[] = {"", "cold 12\n", "cold 12\nchunks 13\n"};
    for (unsigned version = 1; version <= 3; version++) {
        struct manifest got;
        struct buf b = {};
        buf_printf(&b,
                   "merlion backup %u\ncluster 1\nindex 2\nterm 3\ntime 4\nformat 5\nstate 6\nbodies 7\nlost 8\n"
                   "keys 9\n%spack 3 10\npack 12 11\n",
                   version, further[version - 1]);
        buf_printf(&b, "checksum %016llx\n", (unsigned long long)checksum64(buf_slice(&b)));
        assert_int_equal(manifest_read(buf_slice(&b), &got), 0);
        assert_true(got.keys == 9 && got.cold == (version > 1 ? 12 : 0) && got.chunks == (version > 2 ? 13 : 0));
        assert_true(got.pack_n == 2 && manifest_pack(&got, 3)->bytes == 10 && !manifest_pack(&got, 4));
        manifest_close(&got);
        buf_close(&b);
    }
}

static void test_entry_format(void **)
{
    struct entry e = {.email_id = 0x0102030405060708, .pack = 9, .offset = 10, .length = 11}, same;
    uint8_t raw[ENTRY_SIZE];
    memset(e.hash.b, 0xab, BODY_HASH_SIZE);
    entry_write(&e, raw);
    assert_memory_equal(raw, "\x08\x07\x06\x05\x04\x03\x02\x01\xab", 9);
    assert_memory_equal(raw + 39, "\xab\x09\0\0\0\x0a\0\0\0\0\0\0\0\x0b\0\0\0", 17);
    assert_true(entry_read(raw, &same) && same.offset == 10 && same.length == 11);
}

/* A stream over the border of two files. */
static void test_pieces(void **state)
{
    struct bench *t = *state;
    char got[10];
    struct folder dir;
    assert_int_equal(folder_open(NULL, t->dir, false, &dir, &t->e), 0);
    struct pieces p = {.dir = &dir, .name = "long", .writes = true};
    assert_int_equal(pieces_write(&p, PIECE_MAX - 4, SLICE_LITERAL("0123456789"), &t->e), 0);
    assert_int_equal(pieces_close(&p, &t->e), 0);
    p.writes = false;
    assert_int_equal(pieces_size(&p), (uint64_t)PIECE_MAX + 6);
    assert_int_equal(pieces_read(&p, PIECE_MAX - 4, got, sizeof got, &t->e), 0);
    assert_memory_equal(got, "0123456789", sizeof got);
    assert_int_equal(pieces_read(&p, PIECE_MAX - 3, got, sizeof got, &t->e), ERR_CORRUPT);
    pieces_remove(&p);
    assert_int_equal(pieces_size(&p), 0);
    folder_close(&dir);
}

/* A large file is written and removed in portions. */
static void test_hard_link(void **state)
{
    struct bench *t = *state;
    struct folder dir;
    struct buf data = {0}, got = {0};
    for (uint64_t i = 0; i < (9 << 20) / 8; i++)
        buf_put_u64(&data, i);
    assert_int_equal(folder_open(NULL, t->dir, false, &dir, &t->e), 0);
    assert_int_equal(file_keep(&dir, "large", buf_slice(&data), &t->e), 0);
    assert_int_equal(linkat(dir.fd, "large", dir.fd, "hard", 0), 0);
    assert_int_equal(symlinkat("hard", dir.fd, "soft"), 0);
    assert_true(file_remove(&dir, "large") && file_remove(&dir, "soft"));
    assert_int_equal(file_get(&dir, "hard", buf_len(&data), &got, &t->e), 0);
    assert_true(slice_eq(buf_slice(&got), buf_slice(&data)));
    assert_true(file_remove(&dir, "hard"));
    assert_false(file_remove(&dir, "hard"));
    folder_close(&dir);
    buf_close(&data);
    buf_close(&got);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_incremental),
                                       TEST(test_keep),
                                       TEST(test_lost),
                                       TEST(test_cuts),
                                       TEST(test_stopped),
                                       TEST(test_damage),
                                       TEST(test_refusals),
                                       TEST(test_unchained_backups),
                                       TEST(test_old_manifests),
                                       TEST(test_entry_format),
                                       TEST(test_pieces),
                                       TEST(test_hard_link),
                                       TEST(test_number),
                                       TEST(test_space),
                                       TEST(test_encrypted_deaths),
                                       TEST(test_encrypted_refusals),
                                       TEST(test_conversion)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
