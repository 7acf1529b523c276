#include "store/backup/internal.h"

enum { STATE_STEP = 1 << 20, KEYS_MAX = 64 * 1024 };

static int step(const struct backup_watch *w, const struct backup_progress *p, struct err_detail *e)
{
    return w->step(w->arg, p) ? 0 : err_set(e, ERR_CANCELED, "stopped");
}

int backup_keys(struct backup *b, struct buf *out, struct err_detail *e)
{
    size_t start = buf_len(out);
    int rc = file_get(&b->dir, "keys", KEYS_MAX, out, e);
    if (rc == ERR_NOTFOUND && b->manifest.keys)
        rc = err_set(e, ERR_CORRUPT, "the encryption keys for the cluster's secrets are missing");
    if (rc == 0 && checksum64(slice_from(buf_slice(out), start)) != b->manifest.keys)
        rc = err_set(e, ERR_CORRUPT, "the encryption keys for the cluster's secrets are corrupt");
    return rc;
}

static int keys_check(struct backup *b, struct err_detail *e)
{
    struct buf keys = {0};
    int rc = backup_keys(b, &keys, e);
    buf_wipe(&keys);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

/* ---- the state ---- */

static int base_feed(struct backup *b, struct store_import *i, const struct backup_watch *w, struct err_detail *e)
{
    struct backup_progress p = {.what = "reading accounts and mailboxes"};
    uint8_t *part = mem_alloc(STATE_STEP);
    int rc = 0;
    while (p.bytes < b->manifest.state && rc == 0) {
        uint64_t left = b->manifest.state - p.bytes;
        size_t n = left < STATE_STEP ? (size_t)left : STATE_STEP;
        if ((rc = pieces_read(&b->state, p.bytes, part, n, e)) == 0 &&
            (rc = store_import_feed(i, slice_make(part, n), e)) == 0)
            rc = step(w, &p, e);
        p.bytes += n;
    }
    mem_free(part);
    return rc;
}

static int state_feed(struct backup *b, struct store_import *i, const struct backup_watch *w, struct err_detail *e)
{
    if (!b->manifest.chain)
        return base_feed(b, i, w, e);
    struct chain_merge *merge = chain_merge_new(&b->chain, w);
    int rc = store_import_apply(i, &(struct delta_source){b->point.position, chain_merge_next, merge}, e);
    if (rc == 0)
        rc = base_feed(b, i, w, e);
    chain_merge_free(&merge);
    return rc;
}

int backup_state(struct backup *b, const char *data_dir, const struct backup_watch *w, struct store_import **i_r,
                 struct store_position *p_r, struct err_detail *e)
{
    int rc = store_import_begin(data_dir, i_r, e);
    if (rc)
        return rc;
    if ((rc = state_feed(b, *i_r, w, e)) == 0)
        rc = store_import_finish(*i_r, p_r, e);
    if (rc)
        store_import_abort(i_r);
    return rc;
}

int backup_state_check(struct backup *b, const struct backup_watch *w, struct err_detail *e)
{
    struct store_import *i = store_import_check();
    struct store_position p;
    int rc = state_feed(b, i, w, e);
    if (rc == 0)
        rc = store_import_finish(i, &p, e);
    if (rc == 0 && (p.index != b->manifest.index || p.term != b->manifest.term))
        rc = err_set(e, ERR_CORRUPT, "the metadata in the backup does not match its manifest");
    store_import_abort(&i);
    return rc;
}

/* ---- bodies ---- */

static int entry_find(struct backup *b, uint64_t email_id, struct entry *e_r)
{
    const struct entry *changed = chain_find(&b->chain, email_id);
    int rc = changed ? ERR_NOTFOUND : list_search(&b->list, b->manifest.entries, email_id, &b->next, e_r);
    if (changed && changed->offset != ENTRY_REMOVED) {
        *e_r = *changed;
        return 0;
    }
    return rc == ERR_NOTFOUND && b->chain.unreadable ? ERR_CORRUPT : rc;
}

int backup_body(struct backup *b, uint64_t email_id, const struct body_hash *hash, struct bytes **record_r,
                struct err_detail *failure)
{
    struct entry e;
    int rc = entry_find(b, email_id, &e);
    b->salvage.list_damaged |= rc == ERR_CORRUPT;
    if (rc == 0 && !body_hash_eq(&e.hash, hash))
        rc = ERR_CORRUPT;
    if (rc == 0 && e.pack == 0)
        rc = ERR_NOTFOUND;
    if (rc == 0)
        rc = pack_read(&b->packs, &e, record_r);
    return rc ? repository_status(b->folder->repository, rc, failure) : 0;
}

int backup_body_elsewhere(struct backup *b, const struct body_hash *hash, struct bytes **record_r, struct err_detail *e)
{
    return salvage_read(&b->salvage, hash, record_r, e);
}

struct walk {
    struct backup *b;
    const struct backup_watch *w;
    struct err_detail *e;
    struct backup_progress progress;
    /* rc: of reading the entry and the record, which is NULL then. */
    int (*each)(void *arg, const struct entry *entry, int rc, struct bytes *record);
    bool (*wanted)(void *arg, const struct body_hash *hash);
    void *arg;
};

/* rc: of reading the entry. */
static int entry_visit(struct walk *k, struct entry entry, int rc)
{
    struct bytes *record = NULL;
    k->b->salvage.list_damaged |= rc != 0;
    if (rc)
        entry = (struct entry){0};
    else if (k->wanted && !k->wanted(k->arg, &entry.hash))
        return 0;
    else
        rc = entry.pack ? pack_read(&k->b->packs, &entry, &record) : ERR_NOTFOUND;
    k->progress.bytes += record ? record->n : 0;
    int failure = repository_status(k->b->folder->repository, 0, k->e);
    rc = failure ? failure : k->each(k->arg, &entry, rc, record);
    bytes_unref(&record);
    return rc;
}

static int walk_one(struct walk *k, struct entry entry, int status)
{
    int rc = entry_visit(k, entry, status);
    if (rc == 0)
        rc = step(k->w, &k->progress, k->e);
    k->progress.bodies++;
    return rc;
}

static int walk(struct walk *k)
{
    struct list_reader *list = mem_alloc(sizeof *list);
    struct chain *chain = &k->b->chain;
    int rc = 0;
    k->progress.total = k->b->manifest.bodies;
    chain_load(chain);
    for (list_reader_init(list, &k->b->list, k->b->manifest.entries); list->at < list->n && rc == 0; list->at++) {
        struct entry entry = {0};
        int status = list_peek(list, &entry);
        if (status || !chain_find(chain, entry.email_id))
            rc = walk_one(k, entry, status);
    }
    mem_free(list);
    for (size_t i = 0; i < chain->entry_n && rc == 0; i++)
        if (chain->entries[i].entry.offset != ENTRY_REMOVED)
            rc = walk_one(k, chain->entries[i].entry, 0);
    for (uint64_t i = 0; i < chain->unreadable && rc == 0; i++)
        rc = walk_one(k, (struct entry){0}, ERR_CORRUPT);
    return rc;
}

static int visitor_take(void *arg, const struct entry *entry, int rc, struct bytes *record)
{
    const struct backup_visitor *v = arg;
    (void)entry;
    return rc ? 0 : v->body(v->arg, record);
}

static bool visitor_wants(void *arg, const struct body_hash *hash)
{
    const struct backup_visitor *v = arg;
    return v->wanted(v->arg, hash);
}

int backup_bodies(struct backup *b, const struct backup_visitor *v, const struct backup_watch *w, struct err_detail *e)
{
    struct walk k = {.b = b,
                     .w = w,
                     .e = e,
                     .progress.what = "copying messages",
                     .each = visitor_take,
                     .wanted = visitor_wants,
                     .arg = (void *)(uintptr_t)v};
    return walk(&k);
}

static int verify_one(void *arg, const struct entry *entry, int rc, struct bytes *record)
{
    struct backup_damage *d = arg;
    (void)record;
    d->bodies++;
    if (rc == ERR_NOTFOUND)
        d->lost++;
    else if (rc && d->damaged++ == 0)
        d->first_pack = entry->pack;
    return 0;
}

int backup_verify(struct backup *b, const struct backup_watch *w, struct backup_damage *d_r, struct err_detail *e)
{
    struct walk k = {.b = b, .w = w, .e = e, .progress.what = "checking messages", .each = verify_one, .arg = d_r};
    *d_r = (struct backup_damage){0};
    int rc = backup_state_check(b, w, e);
    if (rc == 0)
        rc = keys_check(b, e);
    return rc ? rc : walk(&k);
}
