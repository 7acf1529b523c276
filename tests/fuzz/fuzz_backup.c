/* The readers of a backup: listing, verifying, restoring, and the next backup run. The input is a mode byte, and edits to the files
 * of a valid backup (corrupt.h). A body that is read is the one that was asked for. */
#include "base/log.h"
#include "store/backup.h"
#include "tests/fuzz/corrupt.h"
#include "tests/fuzz/fuzz_folder.h"
#include "tests/unit/store/support_cold.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>

enum { PLAIN, ENCRYPTED, CHUNKED, KINDS, LAYOUTS = 2 * KINDS /* without and with a chain */ };
enum { MODE_TRUST = 0x10, MODE_CHAIN = 0x20, MODE_WRITE = 0x80 };
enum { BODY_COUNT = 4, DELTAS = 2, PATHS_MAX = 32, STEPS_MAX = 1000 };

static struct layout {
    glob_t paths;
    struct bytes *files[PATHS_MAX]; /* NULL: a directory */
} layouts[LAYOUTS];
static struct cold_bucket bucket;
static struct cold_node node;
static char dir[FUZZ_FOLDER_MAX], scratch[FUZZ_FOLDER_MAX];
static struct backup_place place;
static unsigned steps;

static bool step(void *arg, const struct backup_progress *p)
{
    (void)arg, (void)p;
    return ++steps < STEPS_MAX;
}

static const struct backup_watch watch = {.step = step};

static void hold(void *arg, bool on)
{
    (void)arg, (void)on;
}

static int keys_write(void *arg, struct buf *out, struct err_detail *e)
{
    (void)arg, (void)e;
    buf_append_str(out, "keys");
    return 0;
}

static int point_write(unsigned mode, bool verify_all)
{
    struct backup_result result;
    const struct backup_source source = {.store = node.f.s,
                                         .blobs = node.blobs->log,
                                         .cluster_id = 7,
                                         .retention.keep = 1,
                                         .now_ms = node.f.time_ms,
                                         .verify_ms = COLD_HOUR_MS,
                                         .verify_all = verify_all,
                                         .chunked = mode % KINDS == CHUNKED,
                                         .encrypt = mode % KINDS != PLAIN,
                                         .scratch = scratch,
                                         .watch = watch,
                                         .hold = hold,
                                         .keys = keys_write};
    steps = 0;
    return backup_write(&place, &source, &result, &node.e);
}

static void directories_remove(void)
{
    fuzz_folder_remove(dir);
    fuzz_folder_remove(scratch);
}

/* Backups without a chain are no longer written. Those of the archive have the checksums and the cipher of corrupt.c. */
static void layout_make(struct layout *l, unsigned mode)
{
    static const char *const names[KINDS] = {"plain", "encrypted", "chunked"};
    if (mode < KINDS)
        shell_in("/", "mkdir -p %s && tar xf %s/tests/fuzz/unchained-backups.tar.xz -C %s --strip-components=1 %s", dir,
                 source_folder, dir, names[mode]);
    else
        ENSURE(point_write(mode, true) == 0);
    for (unsigned i = 0; mode >= KINDS && i < DELTAS; i++) {
        const unsigned body = BODY_COUNT + mode * DELTAS + i;
        cold_append(&node, body, body + 1, true);
        ENSURE(point_write(mode, false) == 0);
    }
    ENSURE(glob(path_in(dir, "{*,*/*,*/*/*}"), GLOB_BRACE, NULL, &l->paths) == 0 && l->paths.gl_pathc <= PATHS_MAX);
    for (size_t i = 0; i < l->paths.gl_pathc; i++) {
        struct stat st;
        int fd = open(l->paths.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        ENSURE(fd >= 0 && fstat(fd, &st) == 0);
        l->files[i] = S_ISREG(st.st_mode) ? bytes_new((size_t)st.st_size) : NULL;
        ENSURE(!l->files[i] || read(fd, l->files[i]->p, l->files[i]->n) == st.st_size);
        close(fd);
    }
    directories_remove();
}

static void layouts_make(void)
{
    log_set_level(LOG_ERROR + 1);
    cold_bucket_init(&bucket);
    cold_node_open(&node, &bucket, NULL);
    cold_append(&node, 0, BODY_COUNT, true);
    ENSURE(fx_user(&node.f, "v@x.org", 0) && fx_user(&node.f, "w@x.org", 0)); /* a tiny base gets no deltas */
    fuzz_folder_make(dir);
    fuzz_folder_make(scratch);
    place = (struct backup_place){.dir = dir, .key = node.access.key, .key_arg = node.access.arg, .salvage = &watch};
    for (unsigned mode = 0; mode < LAYOUTS; mode++)
        layout_make(&layouts[mode], mode);
}

/* A file that the edits leave empty is missing. */
static void layout_corrupt(const struct layout *l, struct slice edits)
{
    ENSURE(mkdir(dir, 0700) == 0);
    for (size_t i = 0; i < l->paths.gl_pathc; i++) {
        struct buf file = {0};
        if (l->files[i])
            corrupt_copy(bytes_slice(l->files[i]), i, l->paths.gl_pathc, edits, &file);
        else
            ENSURE(mkdir(l->paths.gl_pathv[i], 0700) == 0);
        if (buf_len(&file) > 0) {
            int fd = open(l->paths.gl_pathv[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
            ENSURE(fd >= 0 && write(fd, buf_slice(&file).p, buf_len(&file)) == (ssize_t)buf_len(&file));
            close(fd);
        }
        buf_close(&file);
    }
}

static void point_check(void *arg, const struct backup_point *p)
{
    (void)arg;
    ENSURE(memchr(p->name, 0, sizeof p->name));
}

static bool body_check(void *backup, const struct store_content *c)
{
    struct bytes *record = NULL;
    struct body_hash hash;
    uint64_t size;
    if (backup_body(backup, c->email_id, &c->hash, &record, &node.e) == 0 ||
        backup_body_elsewhere(backup, &c->hash, &record, &node.e) == 0)
        ENSURE(blob_record_check(bytes_slice(record), &hash, &size) == 0 && body_hash_eq(&hash, &c->hash));
    bytes_unref(&record);
    return true;
}

static bool point_read(void)
{
    struct backup *backup;
    struct backup_damage damage;
    struct store_view *view;
    steps = 0;
    if (backup_points(&place, point_check, NULL, &node.e) != 0 || backup_open(&place, NULL, &backup, &node.e) != 0)
        return false;
    bool is_intact = backup_verify(backup, &watch, &damage, &node.e) == 0 && damage.damaged == 0;
    ENSURE(store_view_open(node.f.s, &view) == 0);
    store_content_each(view, 0, body_check, backup);
    store_view_close(&view);
    backup_close(&backup);
    return is_intact;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    unsigned mode = n > 0 ? data[0] : 0;
    unsigned layout = mode % KINDS + (mode & MODE_CHAIN ? KINDS : 0);
    if (!place.dir)
        layouts_make();
    layout_corrupt(&layouts[layout], slice_from(slice_make(data, n), 1));
    ENSURE(point_read() || n > 1);
    if (mode & MODE_WRITE)
        ENSURE(point_write(layout, !(mode & MODE_TRUST)) == 0 || n > 1);
    directories_remove();
    return 0;
}
