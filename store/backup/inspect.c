/* The checks with which a run begins. Every file must be there at its full length. The contents of each are read once in
 * backup_source.verify_ms, at a time that follows from its name, so that the work is spread evenly over the runs. */
#include "store/backup/run.h"

#include <stdio.h>

enum { CHAIN_VERIFY_BYTES = 128 << 20 }; /* in one run, before compression */

struct inspection {
    struct run *run;
    struct inventory found; /* only the damage */
    struct manifest needed; /* the packs of all points */
    char *names;
    size_t name_n;
};

/* ---- findings ---- */

static void report(struct inspection *x, const char *file)
{
    struct backup_result *result = x->run->result;
    if (result->damaged_files++ == 0)
        (void)snprintf(result->first_damaged, sizeof result->first_damaged, "%s", file);
}

/* A pack that no point needs is left from an interrupted run. object may be NULL. */
static void pack_condemn(struct inspection *x, uint32_t number, const char *object)
{
    char path[FILE_PATH];
    if (manifest_pack(&x->found.damaged, number))
        return;
    manifest_pack_add(&x->found.damaged, number, 0);
    pack_path(number, path);
    if (manifest_pack(&x->needed, number) && !manifest_pack(&x->run->inventory.damaged, number))
        report(x, object ? object : path);
}

static void point_condemn(struct inspection *x, const char name[BACKUP_NAME], const char *object)
{
    char path[FILE_PATH];
    if (inventory_has_point(&x->found, name))
        return;
    buf_append(&x->found.damaged_points, name, BACKUP_NAME);
    (void)snprintf(path, sizeof path, "points/%.*s", BACKUP_NAME, name);
    if (!inventory_has_point(&x->run->inventory, name))
        report(x, object ? object : path);
}

/* Reading everything starts afresh, because the operator may have put a file back. */
static void findings_inherit(struct inspection *x)
{
    const struct inventory *before = &x->run->inventory;
    if (x->run->s->verify_all)
        return;
    for (size_t i = 0; i < before->damaged.pack_n; i++)
        if (manifest_pack(&x->needed, before->damaged.packs[i].number))
            pack_condemn(x, before->damaged.packs[i].number, NULL);
    for (size_t i = 0; i < x->name_n; i++)
        if (inventory_has_point(before, x->names + i * BACKUP_NAME))
            point_condemn(x, x->names + i * BACKUP_NAME, NULL);
}

/* ---- presence ---- */

static int points_open(struct inspection *x)
{
    int rc = 0;
    for (size_t i = 0; i < x->name_n && rc == 0; i++) {
        const char *name = x->names + i * BACKUP_NAME;
        struct backup *b;
        const int opened = backup_open_in(&x->run->folder, name, &b, NULL);
        if (opened == ERR_CORRUPT || (b && b->manifest.keys && file_size(&b->dir, "keys") == 0))
            point_condemn(x, name, NULL);
        if (b)
            manifest_packs_join(&x->needed, &b->manifest);
        backup_close(&b);
        rc = run_step(x->run, "checking the restore points");
    }
    return rc;
}

static void pack_sizes_check(struct inspection *x)
{
    for (size_t i = 0; i < x->needed.pack_n; i++) {
        const uint32_t number = x->needed.packs[i].number;
        const uint64_t size = packs_size(&x->run->packs, number);
        const struct pack_use *written = manifest_pack(&x->run->inventory.sizes, number);
        if (size == 0 || (written && size != written->bytes))
            pack_condemn(x, number, NULL);
    }
}

/* The name of the whole point to which the file belongs, or NULL. */
static const char *point_of(const struct inspection *x, const char *path)
{
    if (strncmp(path, "points/", strlen("points/")) != 0)
        return NULL;
    const char *rest = path + strlen("points/");
    const struct slice name = slice_make(rest, strcspn(rest, "/"));
    for (size_t i = 0; i < x->name_n; i++)
        if (slice_eq(name, slice_str(x->names + i * BACKUP_NAME)))
            return x->names + i * BACKUP_NAME;
    return NULL;
}

static bool object_wanted(void *arg, const char *path)
{
    const struct inspection *x = arg;
    const char *point = point_of(x, path);
    return point ? !inventory_has_point(&x->found, point)
                 : pack_number(path) && !manifest_pack(&x->found.damaged, pack_number(path));
}

static void object_damaged(void *arg, const char *path, const char *object)
{
    struct inspection *x = arg;
    if (pack_number(path))
        pack_condemn(x, pack_number(path), object);
    else if (point_of(x, path))
        point_condemn(x, point_of(x, path), object);
    else if (x->name_n) /* only the very first run can be interrupted before all copies of the catalog exist */
        report(x, object);
}

/* ---- contents ---- */

/* Multiples of the golden ratio spread any run of consecutive numbers evenly over the period. */
static bool is_due(const struct run *r, uint64_t number)
{
    const int64_t period_ms = r->s->verify_ms;
    const int64_t since_ms = r->inventory.verified_ms;
    if (r->s->verify_all || period_ms == 0 || since_ms == 0)
        return r->s->verify_all;
    const uint64_t fraction = (number * UINT64_C(0x9e3779b97f4a7c15)) >> 44;
    const int64_t phase_ms = (int64_t)(fraction * (uint64_t)period_ms >> 20);
    return (r->s->now_ms + phase_ms) / period_ms > (since_ms + phase_ms) / period_ms;
}

static int pack_verify(struct inspection *x, struct pack_reader *reader, uint32_t number)
{
    struct entry place = {.pack = number, .offset = PACK_HEADER};
    int rc = 0;
    int read;
    while (rc == 0 && (read = pack_scan(reader, &place)) == 0) {
        place.offset += place.length;
        x->run->result->verified_bytes += place.length;
        rc = run_step(x->run, "verifying the backup");
    }
    if (read != 0 && read != ERR_NOTFOUND)
        pack_condemn(x, number, NULL);
    return rc ? rc : run_step(x->run, "verifying the backup");
}

static int list_verify(struct run *r, struct backup *b)
{
    struct list_reader *list = mem_alloc(sizeof *list);
    struct entry entry;
    int rc = 0;
    for (list_reader_init(list, &b->list, b->manifest.entries); rc == 0 && (rc = list_peek(list, &entry)) == 0;)
        if (++list->at % ENTRIES_AT_ONCE == 0 && !r->s->watch.step(r->s->watch.arg, &r->progress))
            rc = ERR_CANCELED;
    mem_free(list);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

/* Its chunks are verified with their packs. */
static int point_verify(struct inspection *x, const char *name)
{
    struct run *r = x->run;
    struct backup *b;
    struct buf keys = {0};
    struct inventory inventory = {0};
    if (backup_open_in(&r->folder, name, &b, NULL) != 0)
        return repository_status(r->folder.repository, 0, r->e);
    int rc = b->manifest.chunks ? chunks_load(backup_root(b), NULL) : backup_state_check(b, &r->s->watch, NULL);
    if (rc == 0 && !b->manifest.chunks)
        rc = list_verify(r, b);
    if (rc == 0 && b->manifest.keys)
        rc = backup_keys(b, &keys, NULL);
    if (rc == 0 && backup_inventory_load(&r->folder, name, &inventory) == ERR_CORRUPT)
        rc = ERR_CORRUPT;
    inventory_close(&inventory);
    r->result->verified_bytes +=
        b->manifest.chunks ? backup_root(b)->count * ENTRY_SIZE : b->manifest.state + b->manifest.bodies * ENTRY_SIZE;
    buf_wipe(&keys);
    backup_close(&b);
    if (rc == ERR_CANCELED)
        return err_set(r->e, rc, "stopped");
    if (rc && rc != ERR_VERSION)
        point_condemn(x, name, NULL);
    return run_step(r, "verifying the backup");
}

static int contents_verify(struct inspection *x)
{
    struct run *r = x->run;
    struct pack_reader reader = {.dir = &r->folder.bodies};
    int rc = 0;
    for (size_t i = 0; i < r->packs.n && rc == 0; i++) {
        const uint32_t number = r->packs.files[i].number;
        if (is_due(r, number) && !manifest_pack(&x->found.damaged, number))
            rc = pack_verify(x, &reader, number);
    }
    pack_reader_close(&reader);
    for (size_t i = 0; i < x->name_n && rc == 0; i++) {
        const char *name = x->names + i * BACKUP_NAME;
        if (is_due(r, checksum64(slice_str(name))) && !inventory_has_point(&x->found, name))
            rc = point_verify(x, name);
    }
    return rc;
}

/* Reads one of so many shares of the chunks; the next run reads the next. */
static int chunks_verify(struct inspection *x, struct chunks *c, uint64_t shares)
{
    struct backup *b = x->run->last;
    int rc = 0;
    if (chunks_load(c, NULL) != 0) {
        if (b->salvage.failed_pack)
            pack_condemn(x, b->salvage.failed_pack, NULL);
        else
            point_condemn(x, b->point.name, NULL);
        return run_step(x->run, "verifying the backup");
    }
    for (size_t i = b->manifest.delta_n % shares; i < c->count && rc == 0; i += shares) {
        struct bytes *record = NULL;
        if (pack_read(&b->packs, &c->entries[i], &record) != 0)
            pack_condemn(x, c->entries[i].pack, NULL);
        bytes_unref(&record);
        rc = run_step(x->run, "verifying the backup");
    }
    return rc;
}

/* One corrupt chunk makes all later points of a chain useless, and a directory's chain ends long before its packs are due. */
static int chain_verify(struct inspection *x)
{
    const struct run *r = x->run;
    struct backup *b = r->last;
    if (r->s->chunked || !r->s->verify_ms || !b || !b->manifest.chain || !run_may_share(r))
        return 0;
    const uint64_t shares = 1 + (b->chain.stream.size + b->chunks.size) / CHAIN_VERIFY_BYTES;
    const int rc = chunks_verify(x, &b->chain.stream, shares);
    return rc ? rc : chunks_verify(x, &b->chunks, shares);
}

/* ---- the whole ---- */

static int inspect(struct inspection *x)
{
    struct run *r = x->run;
    const struct repository_survey survey = {x, object_wanted, object_damaged};
    int rc = packs_look(&r->packs, &r->folder.bodies, r->e);
    if (rc || (rc = points_open(x)) != 0)
        return rc;
    findings_inherit(x);
    pack_sizes_check(x);
    if (r->folder.repository)
        rc = repository_survey(r->folder.repository, &survey, &r->s->watch, r->e);
    if (rc == 0)
        rc = contents_verify(x);
    return rc ? rc : chain_verify(x);
}

int run_inspect(struct run *r)
{
    struct inspection x = {.run = r};
    x.names = backup_names(&r->folder, &x.name_n, r->e);
    r->result->vanished = r->s->last_point && strcmp(r->newest, r->s->last_point) < 0;
    const int rc = inspect(&x);
    /* A damaged pack keeps the size that it should have. */
    for (size_t i = 0; i < x.found.damaged.pack_n; i++) {
        const uint32_t number = x.found.damaged.packs[i].number;
        const struct pack_use *written = manifest_pack(&r->inventory.sizes, number);
        manifest_pack_add(&x.found.sizes, number, written ? written->bytes : packs_size(&r->packs, number));
    }
    inventory_close(&r->inventory);
    r->inventory.sizes = x.found.sizes;
    r->inventory.damaged = x.found.damaged;
    r->inventory.damaged_points = x.found.damaged_points;
    r->inventory.verified_ms = r->s->now_ms;
    manifest_close(&x.needed);
    mem_free(x.names);
    return rc;
}

static bool has_index(struct backup *b)
{
    return !b->manifest.chunks || chunks_load(&b->chunks, NULL) == 0;
}

static bool has_list(struct run *r, struct backup *b)
{
    return has_index(b) &&
           (!inventory_affects(&r->inventory, b->point.name, &b->manifest) || list_verify(r, b) != ERR_CORRUPT);
}

void run_last_choose(struct run *r)
{
    size_t n;
    if (!r->last || !r->last->manifest.chain || has_list(r, r->last))
        return;
    char *names = backup_names(&r->folder, &n, NULL);
    while (n && !r->older) {
        struct backup *b;
        if (backup_open_in(&r->folder, names + --n * BACKUP_NAME, &b, NULL) == 0 && has_list(r, b))
            r->older = b;
        else
            backup_close(&b);
    }
    mem_free(names);
    if (r->older || !has_index(r->last))
        r->last = r->older;
}

int run_inventory_write(struct run *r)
{
    AUTO_BUF stored = {};
    struct packs packs;
    int rc = packs_look(&packs, &r->folder.bodies, r->e);
    for (size_t i = 0; i < packs.n; i++)
        if (!manifest_pack(&r->inventory.sizes, packs.files[i].number))
            manifest_pack_add(&r->inventory.sizes, packs.files[i].number, packs.files[i].size);
    packs_close(&packs);
    if (r->s->retention.frequent)
        r->inventory.frequent_ms = point_time_ms(r->result->name);
    inventory_write(&r->inventory, &stored);
    if (rc == 0)
        rc = file_keep(&r->dir, "inventory", buf_slice(&stored), r->e);
    return rc;
}
