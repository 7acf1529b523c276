/* Mirrors DAV items, their tombstones and retained items. In a paired cluster a version is at least its command's MODSEQ, so the
 * changes since a MODSEQ are the end of each collection. Any thread; changes on the applier's. */
#include "store/account/dav_mirror.h"
#include "store/views/dav_scan.h"

/* ---- what items and tombstones share. A key is the collection and the version ---- */

/* Deletes the item or tombstone with that version, if there is one. */
static void entry_drop(struct dav_edit *e, struct dav_collection *c, uint64_t version)
{
    struct key k;
    struct dav_item item;
    struct slice name = dav_opaque_get(dav_batch_reader(e->s), DAV_KEY(&k, TOMBSTONE, c->account, c->id, version));
    if (name.n) {
        c->tombstones -= dav_row_drop(e->s, DAV_KEY(&k, TOMBSTONE, c->account, c->id, version));
        dav_row_drop(e->s, key_dav_name(&k, c, name));
    } else if (dav_item_load(dav_batch_reader(e->s), c, version, &item)) {
        dav_item_unlink(e->s, c, &item);
        dav_usage_add(e, c, -1, -(int64_t)item.size);
        dav_row_drop(e->s, DAV_KEY(&k, DATA, c->account, version));
    }
}

/* Deletes what a new entry replaces. False: it is malformed, or its collection has not arrived. */
static bool entry_replace(const struct mirror_place *p, struct slice key, struct slice name, struct dav_edit *e_r,
                          struct dav_collection *c_r)
{
    struct key k;
    uint64_t version = key.n == 16 ? get_be64(key.p + 8) : 0;
    if (!dav_version_is_valid(version) || name.n == 0 || name.n > DAV_NAME_MAX ||
        !dav_mirror_collection(p, get_be64(key.p), c_r))
        return false;
    *e_r = dav_mirror_begin(p, version);
    entry_drop(e_r, c_r, version);
    entry_drop(e_r, c_r, dav_number_get(dav_batch_reader(p->store), key_dav_name(&k, c_r, name)));
    return true;
}

static void entry_remove(const struct mirror_place *p, struct slice key)
{
    struct dav_collection c;
    if (!dav_mirror_collection(p, get_be64(key.p), &c))
        return;
    struct dav_edit e = dav_mirror_begin(p, 0);
    entry_drop(&e, &c, get_be64(key.p + 8));
    dav_mirror_end(&e, &c, 0);
}

static bool collection_next(const struct mirror_place *p, struct dav_scan *rows, struct dav_collection *c_r)
{
    return dav_scan_next(rows) && dav_decode(dav_view_reader(p->view), rows->value, dav_collection_fields, c_r);
}

/* A range runs from the new versions of one collection to the start of the next, and so covers removed collections. For tombstones it
 * ends after the forgotten ones. */
static void entry_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *changes)
{
    struct key k, first, last;
    struct dav_scan rows;
    struct dav_collection c;
    struct slice from = SLICE_LITERAL("");
    if (dav_head_get(dav_view_reader(p->view), p->account).version <= since)
        return;
    for (dav_scan_open(&rows, p->view, DAV_KEY(&k, COLLECTION, p->account), 0); collection_next(p, &rows, &c);) {
        mirror_changed(changes, from, key_pair(&last, c.id, p->section == &dav_tombstone_section ? c.floor : 0));
        from = key_pair(&first, c.id, c.floor > since ? 1 : since + 1);
    }
    dav_scan_close(&rows);
    mirror_changed(changes, from, SLICE_LITERAL(""));
}

static void entry_summary(const struct mirror_place *p, struct buf *out)
{
    struct key k;
    struct dav_scan rows;
    struct dav_collection c;
    uint64_t n = 0;
    for (dav_scan_open(&rows, p->view, DAV_KEY(&k, COLLECTION, p->account), 0); collection_next(p, &rows, &c);)
        n += p->section == &dav_tombstone_section ? c.tombstones : c.items + c.bytes;
    dav_scan_close(&rows);
    buf_put_u64(out, n);
}

/* ---- tombstones ---- */

static void tombstone_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_DAV, DAV_KEY(&k, TOMBSTONE, p->account), NULL);
}

static void tombstone_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct dav_edit e;
    struct dav_collection c;
    struct slice name;
    if (!record_opaque_read(item->value, &name) || !entry_replace(p, item->key, name, &e, &c))
        return;
    uint64_t version = get_be64(item->key.p + 8);
    dav_tombstone_put(p->store, &c, name, version);
    dav_mirror_end(&e, &c, version);
}

const struct mirror_section dav_tombstone_section = {
    .name = "dav.tombstone",
    .scope = MIRROR_ACCOUNT,
    .scan = tombstone_scan,
    .put = tombstone_put,
    .remove = entry_remove,
    .changes = entry_changes,
    .summary = entry_summary,
};

/* ---- items. Their data is not compared, because the ETag is its hash ---- */

static void item_fill(const struct mirror_place *p, const struct mirror_scan *scan, uint64_t version,
                      struct mirror_item *item)
{
    struct key k;
    item->value = buf_slice(&scan->value);
    if (scan->wants_extra)
        item->extra = dav_opaque_get(dav_view_reader(p->view), DAV_KEY(&k, DATA, p->account, version));
}

/* False: the item is malformed, or another one has its version. */
static bool data_put(const struct mirror_place *p, const struct dav_item *item, struct slice data)
{
    struct key k;
    struct slice other, key = DAV_KEY(&k, DATA, p->account, item->version);
    if (batch_get(p->store, TABLE_DAV, key, &other) || data.n == 0 || item->size > DAV_ITEM_MAX ||
        data.n > dav_data_max(item->size) || item->start_s > item->end_s)
        return false;
    dav_opaque_put(p->store, key, data);
    return true;
}

static bool item_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct dav_item out;
    if (!dav_decode(dav_view_reader(p->view), item->value, dav_item_fields, &out))
        return false;
    out.account = 0;
    fields_write(&scan->value, dav_item_fields, &out);
    item_fill(p, scan, out.version, item);
    return true;
}

static void item_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_DAV, DAV_KEY(&k, ITEM, p->account), item_convert);
}

static void item_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct dav_edit e;
    struct dav_collection c;
    struct dav_item in;
    if (!fields_read_all(item->value, dav_item_fields, &in) ||
        !slice_eq(item->key, key_pair(&k, in.collection, in.version)) || !entry_replace(p, item->key, in.name, &e, &c))
        return;
    in.account = p->account;
    entry_drop(&e, &c, dav_number_get(dav_batch_reader(p->store), key_dav_uid(&k, p->account, in.uid, c.id)));
    if (data_put(p, &in, item->extra)) {
        dav_item_link(p->store, &c, &in);
        dav_usage_add(&e, &c, 1, in.size);
    }
    dav_mirror_end(&e, &c, in.version);
}

const struct mirror_section dav_item_section = {
    .name = "dav.item",
    .scope = MIRROR_ACCOUNT,
    .scan = item_scan,
    .put = item_put,
    .remove = entry_remove,
    .changes = entry_changes,
    .summary = entry_summary,
};

/* ---- retained items, by the time of their deletion and their version ---- */

static bool kept_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct dav_kept out;
    if (!dav_decode(dav_view_reader(p->view), item->value, dav_kept_fields, &out))
        return false;
    out.from.account = out.item.account = 0;
    fields_write(&scan->value, dav_kept_fields, &out);
    item_fill(p, scan, out.item.version, item);
    return true;
}

static void kept_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_DAV, DAV_KEY(&k, KEPT, p->account), kept_convert);
}

static void kept_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct dav_kept in;
    if (!fields_read_all(item->value, dav_kept_fields, &in) || !dav_version_is_valid(in.item.version) ||
        in.deleted_ms < 0 || in.deleted_ms > INT64_MAX / 2 || in.from.kind > DAV_KIND_INBOX ||
        !slice_eq(item->key, key_pair(&k, (uint64_t)in.deleted_ms, in.item.version)) ||
        !dav_mirror_id_reserve(p->store, in.from.id))
        return;
    struct dav_edit e = dav_mirror_begin(p, in.item.version);
    in.from.account = in.item.account = p->account;
    dav_kept_drop(&e, in.deleted_ms, in.item.version);
    if (in.item.name.n == 0 || data_put(p, &in.item, item->extra))
        dav_kept_put(&e, &in);
    dav_edit_end(&e);
}

static void kept_remove(const struct mirror_place *p, struct slice key)
{
    struct dav_edit e = dav_mirror_begin(p, 0);
    dav_kept_drop(&e, (int64_t)get_be64(key.p), get_be64(key.p + 8));
    dav_edit_end(&e);
}

/* Expiry changes no version, and shows in the summary. */
static void kept_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *changes)
{
    if (dav_head_get(dav_view_reader(p->view), p->account).version > since)
        mirror_changed(changes, SLICE_LITERAL(""), SLICE_LITERAL(""));
}

static void kept_summary(const struct mirror_place *p, struct buf *out)
{
    buf_put_u64(out, dav_head_get(dav_view_reader(p->view), p->account).kept_weight);
}

const struct mirror_section dav_kept_section = {
    .name = "dav.kept",
    .scope = MIRROR_ACCOUNT,
    .scan = kept_scan,
    .put = kept_put,
    .remove = kept_remove,
    .changes = kept_changes,
    .summary = kept_summary,
};
