/* One run of a backup:
 *
 *   gather   new bodies, in the order of arrival, by short views; each pack that is finished is noted in DIR/gathered
 *   take     under hold, one view: the state, and a list of its bodies with gaps where one is not in a pack yet
 *   fill     the gaps
 *   finish   manifest, the point's name; then what no point needs goes
 *
 * A body is known by its email id and its hash: both, as a cluster that was recovered or restored gives ids again. */
#include "store/backup/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#define POINT_NAME "%Y%m%dT%H%M%SZ"
enum { LOOK_MAX = 256, STATE_STEP = 1 << 20, LIST_STEP = 4096 };

struct run {
    const struct backup_source *s;
    struct backup_result *result;
    struct err_detail *e;
    struct backup_folder folder;
    struct backup_progress progress;
    struct packs packs;
    struct packer packer;
    char newest[BACKUP_NAME]; /* point; "": none */
    struct backup *last;      /* that one, opened; NULL: none, or it is damaged */
    struct list_writer gathered;
    uint64_t after;     /* email id: so far a run before gathered */
    struct buf waiting; /* entries of the pack being written */
    int dir;            /* of the new point */
    char part[BACKUP_NAME + 8];
    struct manifest manifest;
    struct list_writer list;
    struct buf gaps; /* u64 each: places in the list */
};

static int step(struct run *r, const char *what)
{
    struct statvfs st;
    r->progress.what = what;
    if (r->s->reserve_bytes && fstatvfs(r->folder.dir, &st) == 0 && st.f_bavail * st.f_frsize < r->s->reserve_bytes)
        return err_set(r->e, ERR_NOSPACE, "less than %llu MB free on the backup's file system",
                       (unsigned long long)(r->s->reserve_bytes >> 20));
    return r->s->watch.step(r->s->watch.arg, &r->progress) ? 0 : err_set(r->e, ERR_CANCELED, "stopped");
}

/* ---- bodies into packs ---- */

/* Lost, or let go meanwhile: 0 with place->pack 0. */
static int body_copy(struct run *r, struct entry *place, bool far, bool *finished_r)
{
    struct bytes *record = NULL;
    place->pack = 0;
    *finished_r = false;
    int rc = blob_record_read(r->s->blobs, &place->hash, &record);
    if (rc && r->s->cold) {
        rc = r->s->cold(r->s->arg, &place->hash, &record, r->e);
        if (rc && rc != ERR_NOTFOUND && rc != ERR_CORRUPT)
            return rc;
    }
    if (rc && far)
        rc = r->s->fetch(r->s->arg, &place->hash, &record);
    if (rc)
        return 0;
    rc = packer_add(&r->packer, bytes_slice(record), place, finished_r, r->e);
    r->progress.bodies++;
    r->progress.bytes += record->n;
    bytes_unref(&record);
    return rc;
}

/* ---- gather ---- */

static int gathered_note(struct run *r)
{
    struct entry e;
    int rc = 0;
    for (struct slice s = buf_slice(&r->waiting); s.n && rc == 0; s = slice_from(s, ENTRY_SIZE))
        rc = entry_read(s.p, &e) ? list_add(&r->gathered, &e, r->e) : ERR_CORRUPT;
    buf_clear(&r->waiting);
    return rc ? rc : list_flush(&r->gathered, r->e);
}

static int gather_one(struct run *r, struct entry *e)
{
    bool finished;
    int rc = body_copy(r, e, false, &finished);
    if (rc == 0 && finished)
        rc = gathered_note(r);
    if (rc == 0 && e->pack) {
        entry_write(e, buf_reserve(&r->waiting, ENTRY_SIZE));
        buf_commit(&r->waiting, ENTRY_SIZE);
    }
    return rc;
}

struct look {
    struct entry found[LOOK_MAX];
    unsigned n;
};

static bool look_one(void *arg, const struct store_content *c)
{
    struct look *l = arg;
    l->found[l->n++] = (struct entry){.email_id = c->email_id, .hash = c->hash};
    return l->n < LOOK_MAX;
}

static int look(struct run *r, uint64_t after, struct look *l)
{
    struct store_view *v;
    int rc = store_view_open(r->s->store, &v);
    l->n = 0;
    if (rc)
        return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_content_each(v, after, look_one, l);
    store_view_close(&v);
    return 0;
}

/* The last entry that is whole: what lies behind it was being written when the run before ended. */
static uint64_t gathered_end(struct run *r)
{
    uint8_t raw[ENTRY_SIZE];
    struct entry e = {0};
    struct pieces p = {.dir = r->folder.dir, .name = "gathered"};
    uint64_t n = pieces_size(&p) / ENTRY_SIZE;
    while (n && (pieces_read(&p, (n - 1) * ENTRY_SIZE, raw, sizeof raw, NULL) != 0 || !entry_read(raw, &e)))
        n--;
    pieces_close(&p, NULL);
    r->gathered.n = n;
    return n ? e.email_id : 0;
}

static uint64_t last_end(struct run *r)
{
    uint8_t raw[ENTRY_SIZE];
    struct entry e;
    uint64_t n = r->last ? r->last->manifest.bodies : 0;
    return n && pieces_read(&r->last->list, (n - 1) * ENTRY_SIZE, raw, sizeof raw, NULL) == 0 && entry_read(raw, &e)
               ? e.email_id
               : 0;
}

static int gather(struct run *r)
{
    struct look l;
    struct store_stats st;
    uint64_t after = r->after, had = last_end(r);
    store_stats(r->s->store, &st);
    uint64_t known = r->gathered.n + (r->last ? r->last->manifest.bodies : 0);
    r->progress.total = st.bodies > known ? st.bodies - known : 0;
    after = after > had ? after : had;
    int rc;
    while ((rc = look(r, after, &l)) == 0 && l.n) {
        after = l.found[l.n - 1].email_id;
        for (unsigned i = 0; i < l.n && rc == 0; i++)
            if ((rc = gather_one(r, &l.found[i])) == 0)
                rc = step(r, "copying messages");
        if (rc || l.n < LOOK_MAX)
            break;
    }
    if (rc && rc != ERR_CANCELED && rc != ERR_NOSPACE)
        return rc;
    int ended = packer_finish(&r->packer, r->e);
    if (ended == 0)
        ended = gathered_note(r);
    return rc ? rc : ended;
}

/* ---- take ---- */

struct taking {
    struct run *r;
    struct list_reader last, gathered;
    unsigned steps;
    int rc;
};

/* Is it in a pack that is to stay? Of one that is mostly unneeded its bodies move on, so that it can go with the points
 * that need the rest. */
static bool is_kept(const struct run *r, const struct entry *e)
{
    uint64_t size = packs_size(&r->packs, e->pack);
    const struct pack_use *use = r->last ? manifest_pack(&r->last->manifest, e->pack) : NULL;
    return e->pack && e->offset + e->length <= size && (!use || use->bytes >= size / 2);
}

static bool take_one(void *arg, const struct store_content *c)
{
    struct taking *t = arg;
    struct run *r = t->r;
    struct entry e;
    bool known = (list_find(&t->last, c->email_id, &c->hash, &e) && is_kept(r, &e)) ||
                 (list_find(&t->gathered, c->email_id, &c->hash, &e) && is_kept(r, &e));
    if (known) {
        manifest_pack_add(&r->manifest, e.pack, e.length);
    } else {
        e = (struct entry){.email_id = c->email_id, .hash = c->hash};
        buf_put_u64(&r->gaps, r->list.n);
    }
    t->rc = list_add(&r->list, &e, r->e);
    if (t->rc == 0 && ++t->steps % LIST_STEP == 0)
        t->rc = step(r, "listing messages");
    return t->rc == 0;
}

static int list_take(struct run *r, struct store_view *v)
{
    struct taking *t = mem_zalloc(sizeof *t);
    struct pieces gathered = {.dir = r->folder.dir, .name = "gathered"};
    t->r = r;
    list_reader_init(&t->last, r->last ? &r->last->list : NULL, r->last ? r->last->manifest.bodies : 0);
    list_reader_init(&t->gathered, &gathered, r->gathered.n);
    store_content_each(v, 0, take_one, t);
    int rc = t->rc ? t->rc : list_flush(&r->list, r->e);
    pieces_close(&gathered, NULL);
    mem_free(t);
    return rc;
}

static int state_take(struct run *r, struct store_export *x)
{
    struct pieces p = {.dir = r->dir, .name = "state", .writes = true};
    struct buf b = {0};
    bool done = false;
    int rc = 0;
    while (rc == 0 && !done) {
        if ((rc = store_export_next(x, STATE_STEP, &b, &done)) != 0)
            err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
        else if ((rc = pieces_write(&p, r->manifest.state, buf_slice(&b), r->e)) == 0)
            rc = step(r, "copying accounts and mailboxes");
        r->manifest.state += buf_len(&b);
        buf_truncate(&b, 0);
    }
    buf_close(&b);
    int closed = pieces_close(&p, r->e);
    return rc ? rc : closed;
}

/* By the state's time, and behind all others: names say which one is the newest. */
static int point_make(struct run *r, int64_t time_ms)
{
    struct tm tm = {0};
    char *name = r->result->name;
    time_t at = (time_t)(time_ms / 1000), newest = strptime(r->newest, POINT_NAME, &tm) ? timegm(&tm) : 0;
    if (at <= newest)
        at = newest + 1;
    if (!gmtime_r(&at, &tm) || !strftime(name, BACKUP_NAME, POINT_NAME, &tm))
        return err_set(r->e, ERR_INVALID, "the metadata store has an invalid timestamp");
    snprintf(r->part, sizeof r->part, "%s.part", name);
    int rc = r->dir = folder_open(r->folder.points, r->part, true, r->e);
    return rc < 0 ? rc : 0;
}

static int take(struct run *r)
{
    struct store_export *x;
    struct store_position p;
    uint64_t total;
    int rc = store_export_begin(r->s->store, &x, &p, &total);
    if (rc)
        return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
    r->manifest = (struct manifest){.cluster = r->s->cluster_id,
                                    .index = p.index,
                                    .term = p.term,
                                    .time_ms = (uint64_t)p.time_ms,
                                    .format = p.format};
    if ((rc = point_make(r, p.time_ms)) == 0) {
        r->list.pieces = (struct pieces){.dir = r->dir, .name = "list", .writes = true};
        if ((rc = list_take(r, store_export_view(x))) == 0)
            rc = state_take(r, x);
    }
    store_export_end(&x);
    return rc;
}

/* ---- fill ---- */

static int gap_fill(struct run *r, uint64_t at)
{
    uint8_t raw[ENTRY_SIZE];
    struct entry e;
    bool finished;
    int rc = pieces_read(&r->list.pieces, at * ENTRY_SIZE, raw, sizeof raw, r->e);
    if (rc == 0 && !entry_read(raw, &e))
        rc = err_set(r->e, ERR_CORRUPT, "the message list was corrupt when read back: check the backup disk");
    if (rc || (rc = body_copy(r, &e, true, &finished)) != 0)
        return rc;
    if (!e.pack) {
        r->manifest.lost++;
        return 0;
    }
    manifest_pack_add(&r->manifest, e.pack, e.length);
    return list_put(&r->list, at, &e, r->e);
}

static int fill(struct run *r)
{
    int rc = 0;
    for (struct slice s = buf_slice(&r->gaps); s.n && rc == 0; s = slice_from(s, 8))
        if ((rc = gap_fill(r, get_le64(s.p))) == 0)
            rc = step(r, "copying messages");
    return rc ? rc : packer_finish(&r->packer, r->e);
}

/* ---- finish ---- */

/* The new point is safe: nothing from here on can fail the run. */
static void clean(struct run *r)
{
    size_t n, gone = 0;
    list_close(&r->gathered, NULL);
    r->gathered.pieces.dir = r->folder.dir;
    pieces_remove(&r->gathered.pieces);
    char *names = backup_names(&r->folder, &n, NULL);
    while (r->s->keep && n - gone > r->s->keep && folder_drop(r->folder.points, names + gone * BACKUP_NAME, NULL) == 0)
        gone++;
    r->result->removed = (unsigned)gone;
    mem_free(names);
    backup_sweep(&r->folder, 0);
}

static int keys_put(struct run *r)
{
    struct buf keys = {0};
    int rc = r->s->keys ? r->s->keys(r->s->arg, &keys, r->e) : 0;
    if (rc == 0 && buf_len(&keys)) {
        r->manifest.keys = checksum64(buf_slice(&keys));
        rc = file_keep(r->dir, "keys", buf_slice(&keys), r->e);
    }
    buf_wipe(&keys);
    return rc;
}

static int finish(struct run *r)
{
    struct buf text = {0};
    r->manifest.bodies = r->list.n;
    int rc = list_close(&r->list, r->e);
    if (rc == 0)
        rc = keys_put(r);
    manifest_write(&r->manifest, &text);
    if (rc == 0)
        rc = file_keep(r->dir, "manifest", buf_slice(&text), r->e);
    buf_close(&text);
    return rc ? rc : file_rename(r->folder.points, r->part, r->result->name, r->e);
}

/* ---- all of it ---- */

static int begin(struct run *r, const char *dir)
{
    size_t n;
    int rc = backup_folder_open(&r->folder, dir, true, r->e);
    if (rc)
        return rc;
    if (flock(r->folder.dir, LOCK_EX | LOCK_NB) != 0)
        return err_set(r->e, errno == EWOULDBLOCK ? ERR_BUSY : ERR_IO, "%s: %s", dir,
                       errno == EWOULDBLOCK ? "another backup is being written there" : strerror(errno));
    char *names = backup_names(&r->folder, &n, r->e);
    if (n)
        memcpy(r->newest, names + (n - 1) * BACKUP_NAME, BACKUP_NAME);
    mem_free(names);
    if (n && (rc = backup_open(dir, NULL, &r->last, r->e)) == ERR_CORRUPT)
        rc = 0; /* all is copied once more */
    if (rc)
        return rc;
    if (r->last && r->last->point.cluster_id != r->s->cluster_id)
        return err_set(r->e, ERR_CONFLICT, "%s contains backups of another cluster: specify a different directory",
                       dir);
    r->after = gathered_end(r);
    r->packer = (struct packer){.dir = r->folder.bodies,
                                .max = r->s->pack_bytes ? r->s->pack_bytes : PACK_MAX,
                                .number = backup_sweep(&r->folder, r->gathered.n)};
    return 0;
}

static int run_all(struct run *r, const char *dir)
{
    int rc = begin(r, dir);
    r->gathered.pieces = (struct pieces){.dir = r->folder.dir, .name = "gathered", .writes = true};
    if (rc || (rc = gather(r)) != 0)
        return rc;
    if ((rc = packs_look(&r->packs, r->folder.bodies, r->e)) != 0)
        return rc;
    r->s->hold(r->s->arg, true);
    if ((rc = take(r)) == 0)
        rc = fill(r);
    r->s->hold(r->s->arg, false);
    if (rc == 0 && (rc = finish(r)) == 0)
        clean(r);
    return rc;
}

int backup_write(const char *dir, const struct backup_source *s, struct backup_result *result, struct err_detail *e)
{
    struct run r = {.s = s, .result = result, .e = e, .dir = -1};
    *result = (struct backup_result){0};
    int rc = run_all(&r, dir);
    result->bodies = r.manifest.bodies;
    result->lost = r.manifest.lost;
    result->state_bytes = r.manifest.state;
    result->added = r.progress.bodies;
    result->added_bytes = r.progress.bytes;
    packer_drop(&r.packer);
    packs_close(&r.packs);
    list_close(&r.list, NULL);
    list_close(&r.gathered, NULL);
    buf_close(&r.waiting);
    buf_close(&r.gaps);
    manifest_close(&r.manifest);
    backup_close(&r.last);
    if (r.dir >= 0)
        close(r.dir);
    backup_folder_close(&r.folder);
    return rc;
}
