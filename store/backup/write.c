/* One run of a backup:
 *
 *   inspect  what is there already (inspect.c), and extend its locks
 *   gather   new bodies, in the order of arrival, by short views; each pack that is finished is noted in DIR/gathered
 *   take     under hold, one view: the state, and a list of its bodies with gaps where one is not in a pack yet;
 *            or only what has changed in both (extend.c). They pass through a local copy (snapshot.h)
 *   fill     the gaps
 *   finish   manifest, the point's name; then what no point needs goes
 *
 * A body is known by its email id and its hash: both, as a cluster that was recovered or restored gives ids again. */
#include "store/backup/run.h"
#include "store/ownership.h"
#include "store/tiering.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>

enum { LOOK_MAX = 256, LIST_STEP = 4096, REPOSITORY_PACK_MAX = 64 << 20, SMALL_SHARE = 4, SMALL_PACKS_MAX = 128 };

int run_rest(struct run *r, const char *what)
{
    r->progress.what = what;
    return r->s->watch.step(r->s->watch.arg, &r->progress) ? 0 : err_set(r->e, ERR_CANCELED, "stopped");
}

int run_step(struct run *r, const char *what)
{
    struct statvfs st;
    if (repository_status(r->folder.repository, 0, NULL))
        return repository_status(r->folder.repository, 0, r->e);
    if (r->s->reserve_bytes && r->folder.local.local && fstatvfs(r->folder.local.fd, &st) == 0 &&
        st.f_bavail * st.f_frsize < r->s->reserve_bytes)
        return err_set(r->e, ERR_NOSPACE, "less than %llu MB free on the backup's file system",
                       (unsigned long long)(r->s->reserve_bytes >> 20));
    return run_rest(r, what);
}

/* ---- bodies into packs ---- */

static int cold_read(struct run *r, const struct body_hash *hash, struct bytes **record_r)
{
    int rc = r->s->cold ? r->s->cold(r->s->arg, hash, record_r, r->e) : ERR_NOTFOUND;
    return rc == ERR_CORRUPT ? ERR_NOTFOUND : rc;
}

/* ERR_NOTFOUND: no source that was asked has it. Any other error is the tiering bucket's. */
static int body_read(struct run *r, const struct body_hash *hash, bool far, struct bytes **record_r)
{
    const struct backup_source *s = r->s;
    if (blob_record_read(s->blobs, hash, record_r) == 0)
        return 0;
    int rc = cold_read(r, hash, record_r);
    if (rc != ERR_NOTFOUND || !far)
        return rc;
    if (s->fetch(s->arg, hash, record_r) == 0)
        return 0;
    return cold_read(r, hash, record_r); /* it may have become cold meanwhile */
}

/* Lost, or let go meanwhile: 0 with place->pack 0. */
static int body_copy(struct run *r, struct entry *place, bool far, bool *finished_r)
{
    struct bytes *record = NULL;
    place->pack = 0;
    *finished_r = false;
    int rc = body_read(r, &place->hash, far, &record);
    if (rc && far && r->previous && backup_body(r->previous, place->email_id, &place->hash, &record, NULL) == 0)
        rc = 0; /* the backup has the last copy */
    if (rc && far && r->older && backup_body(r->older, place->email_id, &place->hash, &record, NULL) == 0)
        rc = 0;
    r->source_failed = rc && rc != ERR_NOTFOUND;
    if (rc)
        return r->source_failed ? rc : 0;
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
    bool cold[LOOK_MAX];
    unsigned n;
};

static bool look_one(void *arg, const struct store_content *c)
{
    struct look *l = arg;
    l->cold[l->n] = c->pack != 0;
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
    struct pieces p = {.dir = &r->folder.dir, .name = "gathered"};
    uint64_t n = pieces_size(&p) / ENTRY_SIZE;
    while (n && (pieces_read(&p, (n - 1) * ENTRY_SIZE, raw, sizeof raw, NULL) != 0 || !entry_read(raw, &e)))
        n--;
    if (r->folder.repository && n * ENTRY_SIZE != pieces_size(&p)) { /* its end cannot be overwritten there */
        pieces_remove(&p);
        n = 0;
    }
    pieces_close(&p, NULL);
    r->gathered.n = n;
    return n ? e.email_id : 0;
}

static uint64_t last_end(struct run *r)
{
    uint8_t raw[ENTRY_SIZE];
    struct entry e;
    if (r->last && r->last->manifest.chain)
        return r->last->manifest.last_email;
    uint64_t n = r->last ? r->last->manifest.entries : 0;
    return n && pieces_read(&r->last->list, (n - 1) * ENTRY_SIZE, raw, sizeof raw, NULL) == 0 && entry_read(raw, &e)
               ? e.email_id
               : 0;
}

static uint64_t cold_count(const struct run *r)
{
    struct store_view *v;
    struct store_tiering t = {0};
    if (store_view_open(r->s->store, &v) == 0) {
        store_tiering_get(v, &t);
        store_view_close(&v);
    }
    return t.cold_bodies;
}

/* `list` reads that of the last point, or nothing. */
static bool last_find(struct run *r, struct list_reader *list, uint64_t id, const struct body_hash *hash,
                      struct entry *e_r)
{
    const struct entry *changed = list->pieces ? chain_find(&r->last->chain, id) : NULL;
    if (!changed)
        return list_find(list, id, hash, e_r);
    *e_r = *changed;
    return changed->offset != ENTRY_REMOVED && body_hash_eq(&changed->hash, hash);
}

/* Bodies that the last point only refers to may lie anywhere among those that it has. A delta names those that are hot again. */
static int gather_all(struct run *r, struct list_reader *last)
{
    struct look l;
    struct entry known;
    bool sparse = r->last && r->last->manifest.cold && !r->may_extend;
    uint64_t had = sparse ? 0 : last_end(r), after = r->after > had ? r->after : had;
    list_reader_init(last, sparse ? &r->last->list : NULL, sparse ? r->last->manifest.entries : 0);
    int rc;
    while ((rc = look(r, after, &l)) == 0 && l.n) {
        after = l.found[l.n - 1].email_id;
        for (unsigned i = 0; i < l.n && rc == 0; i++) {
            struct entry *e = &l.found[i];
            if ((l.cold[i] && r->s->refer_to_cold) || last_find(r, last, e->email_id, &e->hash, &known))
                rc = i ? 0 : run_step(r, "copying messages");
            else if ((rc = gather_one(r, e)) == 0)
                rc = run_step(r, "copying messages");
        }
        if (rc || l.n < LOOK_MAX)
            break;
    }
    return rc;
}

static int gather(struct run *r)
{
    struct store_stats st;
    struct list_reader *last = mem_alloc(sizeof *last);
    store_stats(r->s->store, &st);
    uint64_t known =
        r->gathered.n + (r->last ? r->last->manifest.bodies : 0) + (r->s->refer_to_cold ? cold_count(r) : 0);
    r->progress.total = st.bodies > known ? st.bodies - known : 0;
    int rc = gather_all(r, last);
    mem_free(last);
    if (rc && rc != ERR_CANCELED && rc != ERR_NOSPACE && !r->source_failed)
        return rc;
    int ended = packer_finish(&r->packer, rc ? NULL : r->e);
    if (ended == 0)
        ended = gathered_note(r);
    if (rc && ended == 0 && r->folder.repository)
        repository_commit(r->folder.repository, true, NULL);
    return rc ? rc : ended;
}

/* ---- take ---- */

struct taking {
    struct run *r;
    struct list_reader last, gathered;
    unsigned steps;
    int rc;
};

static bool is_small(const struct run *r, uint32_t pack)
{
    return packs_size(&r->packs, pack) < r->packer.max / SMALL_SHARE;
}

static bool is_mostly_used(const struct run *r, const struct pack_use *use)
{
    return use->bytes >= packs_size(&r->packs, use->number) / 2;
}

/* Is it in a pack that is to stay? Of one that is mostly unneeded its bodies move on, so that it can go with the points
 * that need the rest. */
bool run_may_reuse(const struct run *r, const struct entry *e)
{
    uint64_t size = packs_size(&r->packs, e->pack);
    const struct pack_use *use = r->last ? manifest_pack(&r->last->manifest, e->pack) : NULL;
    return e->pack && e->offset + e->length <= size && !manifest_pack(&r->inventory.damaged, e->pack) &&
           (!use || (is_mostly_used(r, use) && !(r->merges && is_small(r, e->pack))));
}

static void take_one(struct taking *t, const struct store_content *c)
{
    struct run *r = t->r;
    struct entry e;
    if (c->email_id > r->manifest.last_email)
        r->manifest.last_email = c->email_id;
    if (c->pack && r->s->refer_to_cold) {
        r->manifest.cold++;
        return;
    }
    bool known = (last_find(r, &t->last, c->email_id, &c->hash, &e) && run_may_reuse(r, &e)) ||
                 (list_find(&t->gathered, c->email_id, &c->hash, &e) && run_may_reuse(r, &e));
    if (known) {
        manifest_pack_add(&r->manifest, e.pack, e.length);
    } else {
        e = (struct entry){.email_id = c->email_id, .hash = c->hash};
        buf_put_u64(&r->gaps, r->list.n);
    }
    r->manifest.bodies++;
    t->rc = list_add(&r->list, &e, r->e);
    if (t->rc == 0 && ++t->steps % LIST_STEP == 0)
        t->rc = run_step(r, "listing messages");
}

static bool is_listed(const struct run *r, enum delta_body_state state)
{
    return state == DELTA_HOT || (state == DELTA_COLD && !r->s->refer_to_cold);
}

static void change_take(struct taking *t, const struct delta_body *b)
{
    struct run *r = t->r;
    if (is_listed(r, b->before) && is_listed(r, b->now))
        return;
    if (is_listed(r, b->before)) {
        r->manifest.bodies--;
        t->rc = list_add(&r->list, &(struct entry){.email_id = b->content.email_id, .offset = ENTRY_REMOVED}, r->e);
    } else if (b->before == DELTA_COLD) {
        r->manifest.cold--;
    }
    if (t->rc == 0 && b->now != DELTA_ABSENT)
        take_one(t, &b->content);
}

static int list_take(struct run *r, struct snapshot *snapshot)
{
    struct taking *t = mem_zalloc(sizeof *t);
    struct pieces gathered = {.dir = &r->folder.dir, .name = "gathered"};
    struct buf part = {0};
    struct delta_body b;
    const bool is_full = r->manifest.delta_n == 0;
    t->r = r;
    list_reader_init(&t->last, r->last && is_full ? &r->last->list : NULL, r->last ? r->last->manifest.entries : 0);
    list_reader_init(&t->gathered, &gathered, r->gathered.n);
    while (t->rc == 0 && (t->rc = snapshot_next(snapshot, &part)) == 0 && buf_len(&part))
        for (struct slice s = buf_slice(&part); s.n && t->rc == 0; s = slice_from(s, sizeof b)) {
            memcpy(&b, s.p, sizeof b);
            change_take(t, &b);
        }
    if (is_full)
        r->manifest.entries = r->list.n;
    buf_close(&part);
    int rc = t->rc ? t->rc : list_flush(&r->list, r->e);
    pieces_close(&gathered, NULL);
    mem_free(t);
    return rc;
}

/* By the state's time, and behind all others: names say which one is the newest. */
static int point_make(struct run *r, int64_t time_ms)
{
    struct tm tm;
    char *name = r->result->name;
    time_t at = (time_t)(time_ms / 1000), newest = (time_t)(point_time_ms(r->newest) / 1000);
    if (at <= newest)
        at = newest + 1;
    if (!gmtime_r(&at, &tm) || !strftime(name, BACKUP_NAME, POINT_NAME, &tm))
        return err_set(r->e, ERR_INVALID, "the metadata store has an invalid timestamp");
    snprintf(r->part, sizeof r->part, "%s.part", name);
    return folder_open(&r->folder.points, r->part, true, &r->dir, r->e);
}

static int take(struct run *r)
{
    struct snapshot snapshot = {.run = r};
    struct store_position p;
    uint64_t total;
    int rc = store_export_begin(r->s->store, &snapshot.export, &p, &total);
    if (rc)
        return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
    struct store_view *v = store_export_view(snapshot.export);
    r->manifest = (struct manifest){.cluster = r->s->cluster_id,
                                    .index = p.index,
                                    .term = p.term,
                                    .time_ms = (uint64_t)p.time_ms,
                                    .format = p.format,
                                    .pairings = store_pairings_checksum(v),
                                    .refers = r->s->refer_to_cold,
                                    .digest = p.digest};
    r->chunks = r->chain = (struct chunk_writer){.packer = &r->packer, .manifest = &r->manifest};
    if ((rc = run_delta_open(r, v, &p, &snapshot.delta)) == 0 && (rc = snapshot_spool(&snapshot, total)) == 0 &&
        (rc = point_make(r, p.time_ms)) == 0) {
        r->list.pieces =
            (struct pieces){.dir = r->folder.repository ? &r->scratch : &r->dir, .name = "list", .writes = true};
        pieces_remove(&r->list.pieces);
        if ((rc = list_take(r, &snapshot)) == 0)
            rc = r->manifest.delta_n ? run_delta_write(r, &snapshot) : run_state_write(r, &snapshot);
    }
    snapshot_close(&snapshot);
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

/* Bodies and chunks of metadata get separate packs, because chunks are outdated much sooner. */
static int fill(struct run *r)
{
    if (buf_len(&r->gaps) == 0)
        return 0;
    int rc = packer_finish(&r->packer, r->e);
    for (struct slice s = buf_slice(&r->gaps); s.n && rc == 0; s = slice_from(s, 8))
        if ((rc = gap_fill(r, get_le64(s.p))) == 0)
            rc = run_step(r, "copying messages");
    return rc ? rc : packer_finish(&r->packer, r->e);
}

/* ---- finish ---- */

/* In a plain directory the new point is safe by now. In a repository it comes with the commit, as the pruning does. */
static int clean(struct run *r)
{
    struct repository *repository = r->folder.repository;
    list_close(&r->gathered, NULL);
    pieces_remove(&r->gathered.pieces);
    run_prune(r);
    backup_sweep(&r->folder, 0);
    run_points_count(r);
    if (!repository)
        return 0;
    int rc = repository_commit(repository, true, r->e);
    if (rc || (rc = backup_conversion_finish(&r->folder, r->e)) != 0)
        return rc;
    r->result->undeleted = repository_collect(repository, true, &r->s->watch, r->e);
    repository_commit(repository, true, NULL); /* only spares the next run the same deletions */
    return 0;
}

static int keys_put(struct run *r)
{
    struct buf keys = {0};
    int rc = r->s->keys ? r->s->keys(r->s->arg, &keys, r->e) : 0;
    if (rc == 0 && buf_len(&keys)) {
        r->manifest.keys = checksum64(buf_slice(&keys));
        rc = file_keep(&r->dir, "keys", buf_slice(&keys), r->e);
    }
    buf_wipe(&keys);
    return rc;
}

static int finish(struct run *r)
{
    struct buf text = {0};
    int rc = list_close(&r->list, r->e);
    if (rc == 0)
        rc = run_list_write(r);
    if (rc == 0)
        rc = keys_put(r);
    if (rc == 0)
        rc = run_inventory_write(r);
    for (size_t i = 0; i < r->manifest.pack_n; i++)
        if (is_mostly_used(r, &r->manifest.packs[i]))
            r->manifest.packs[i].bytes = PACK_MOSTLY_USED;
    manifest_write(&r->manifest, &text);
    if (rc == 0)
        rc = file_keep(&r->dir, "manifest", buf_slice(&text), r->e);
    buf_close(&text);
    return rc ? rc : folder_rename(&r->folder.points, r->part, r->result->name, r->e);
}

/* ---- all of it ---- */

static int last_open(struct run *r, const struct backup_place *place)
{
    size_t n;
    int rc = ERR_CORRUPT;
    char *names = backup_names(&r->folder, &n, r->e);
    if (n)
        memcpy(r->newest, names + (n - 1) * BACKUP_NAME, BACKUP_NAME);
    while (n && rc == ERR_CORRUPT)
        rc = backup_open_in(&r->folder, names + --n * BACKUP_NAME, &r->previous, r->e);
    mem_free(names);
    if (r->previous && r->previous->point.cluster_id != r->s->cluster_id)
        return err_set(r->e, ERR_CONFLICT, "%s contains backups of another cluster: specify a different directory",
                       backup_place_name(place));
    r->list_copy = (struct pieces){.dir = &r->scratch, .name = "previous"};
    if (r->previous && r->scratch.local)
        r->previous->chunks.list_copy = &r->list_copy;
    r->last = r->s->full ? NULL : r->previous;
    backup_inventory(&r->folder, &r->inventory);
    return rc == ERR_CORRUPT ? 0 : rc; /* all is copied once more */
}

/* The end of the locks advances in steps of half their length, so that objects are not locked again by every run. */
static int lock(struct run *r)
{
    const struct backup_source *s = r->s;
    const struct bucket_lock before = r->inventory.lock;
    r->inventory.lock = (struct bucket_lock){0};
    if (s->lock_ms == 0)
        return 0;
    int64_t stride_ms = s->lock_ms / 2;
    r->inventory.lock = (struct bucket_lock){(s->now_ms / stride_ms + 1) * stride_ms + s->lock_ms, s->lock_compliance};
    r->result->locked_until_ms = r->inventory.lock.until_ms;
    bool extend = r->inventory.lock.until_ms > before.until_ms || s->lock_compliance > before.compliance;
    int rc = repository_lock(r->folder.repository, &r->inventory.lock, extend, &s->watch, r->e);
    r->result->governance_remains = rc == ERR_CONFLICT;
    return rc == ERR_CONFLICT ? 0 : rc;
}

/* Frequent runs leave many small packs, which would slow down a restore and make every catalog longer. */
static bool has_many_small_packs(const struct run *r)
{
    size_t small = 0;
    for (size_t i = 0; r->last && i < r->last->manifest.pack_n; i++)
        small += is_small(r, r->last->manifest.packs[i].number);
    return small >= SMALL_PACKS_MAX;
}

static int begin(struct run *r, const struct backup_place *place)
{
    const struct backup_source *s = r->s;
    int rc = backup_folder_open(&r->folder, place, s->encrypt ? BACKUP_WRITE_ENCRYPTED : BACKUP_WRITE, r->e);
    struct repository *repository = r->folder.repository;
    r->result->encrypted = repository != NULL;
    if (repository && (rc = repository_begin(repository, s->cluster_id, &s->owner, r->e)) == 0)
        rc = folder_open(NULL, s->scratch, true, &r->scratch, r->e);
    ENSURE(rc || !s->chunked || repository);
    if (rc || (rc = last_open(r, place)) != 0 || (rc = run_inspect(r)) != 0 || (rc = lock(r)) != 0)
        return rc;
    run_track(r);
    r->may_extend = run_may_extend(r);
    if (repository)
        run_prune(r); /* a lower `keep` is the only way to make room there */
    if (!r->may_extend)
        run_last_choose(r);
    r->after = gathered_end(r);
    uint64_t pack_max = repository ? REPOSITORY_PACK_MAX : PACK_MAX;
    r->packer = (struct packer){.dir = &r->folder.bodies,
                                .max = s->pack_bytes ? s->pack_bytes : pack_max,
                                .number = backup_sweep(&r->folder, r->gathered.n)};
    if (repository && (rc = repository_commit(repository, false, r->e)) == 0)
        repository_collect(repository, false, &s->watch, NULL);
    return rc;
}

static int run_all(struct run *r, const struct backup_place *place)
{
    int rc = begin(r, place);
    r->gathered.pieces = (struct pieces){.dir = &r->folder.dir, .name = "gathered", .writes = true};
    if (rc || (rc = gather(r)) != 0)
        return rc;
    packs_close(&r->packs);
    if ((rc = packs_look(&r->packs, &r->folder.bodies, r->e)) != 0)
        return rc;
    r->merges = r->s->chunked && has_many_small_packs(r);
    r->s->hold(r->s->arg, true);
    if ((rc = take(r)) == 0)
        rc = fill(r);
    r->s->hold(r->s->arg, false);
    if (rc == 0 && (rc = finish(r)) == 0)
        rc = clean(r);
    return rc ? repository_status(r->folder.repository, rc, r->e) : 0;
}

int backup_write(const struct backup_place *place, const struct backup_source *s, struct backup_result *result,
                 struct err_detail *e)
{
    struct run r = {.s = s, .result = result, .e = e};
    *result = (struct backup_result){0};
    int rc = run_all(&r, place);
    /* A conversion that does not fit must leave the disk space to the plain backups, which continue. */
    if (rc == ERR_NOSPACE && r.folder.converts && r.packer.dir && !r.newest[0])
        backup_conversion_drop(&r.folder);
    result->bodies = r.manifest.bodies + r.manifest.cold;
    result->cold = r.manifest.cold;
    result->lost = r.manifest.lost;
    result->state_bytes = manifest_state_bytes(&r.manifest);
    result->added = r.progress.bodies;
    result->added_bytes = r.progress.bytes;
    packer_drop(&r.packer);
    packs_close(&r.packs);
    list_close(&r.list, NULL);
    list_close(&r.gathered, NULL);
    buf_close(&r.waiting);
    buf_close(&r.gaps);
    manifest_close(&r.manifest);
    chunk_writer_close(&r.chunks);
    chunk_writer_close(&r.chain);
    backup_close(&r.older);
    inventory_close(&r.inventory);
    backup_close(&r.previous);
    pieces_close(&r.list_copy, NULL);
    if (r.scratch.local)
        pieces_remove(&(struct pieces){.dir = &r.scratch, .name = "list"});
    folder_close(&r.scratch);
    folder_close(&r.dir);
    backup_folder_close(&r.folder);
    return rc;
}
