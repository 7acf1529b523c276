/* Follows each account's calendars and contacts to all rows that they should have. A row that is not reached is stray. */
#include "store/check/scrub_dav.h"

#include "store/views/dav_scan.h"

struct walk {
    struct scrub *c;
    struct dav_reader reader;
    uint64_t account, rows;
    struct dav_head head;             /* counted down to 0 */
    uint64_t bytes;                   /* against the quota */
    struct dav_collection collection; /* the present one; its counters are counted down, too */
};

static void expect(struct walk *w, bool holds, const char *what)
{
    scrub_expect(w->c, holds, what, w->account);
}

static bool exists(struct walk *w, struct slice key)
{
    struct slice value;
    return view_get(w->c->v, TABLE_DAV, key, &value);
}

static void row_expect(struct walk *w, struct slice key, const char *what)
{
    expect(w, exists(w, key), what);
    w->rows++;
}

static void index_expect(struct walk *w, struct slice key, uint64_t number)
{
    expect(w, dav_number_get(w->reader, key) == number, "calendar index");
    w->rows++;
}

/* `visit` may be NULL. Invalid rows have been reported. */
static void rows_visit(struct walk *w, struct slice prefix, void (*visit)(struct walk *w, const struct dav_scan *row))
{
    struct dav_scan scan;
    for (dav_scan_open(&scan, w->c->v, prefix, 0); dav_scan_next(&scan); w->rows++)
        if (visit && record_dav_valid(TABLE_DAV, scan.key, scan.value))
            visit(w, &scan);
    dav_scan_close(&scan);
}

static void item_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    struct dav_item item;
    struct dav_collection *c = &w->collection;
    fields_read_all(row->value, dav_item_fields, &item);
    expect(w, item.version == key_dav_number(row->key, 1) && item.version <= c->version, "version of a calendar item");
    row_expect(w, DAV_KEY(&k, DATA, w->account, item.version), "calendar item without data");
    index_expect(w, key_dav_name(&k, c, item.name), item.version);
    if (dav_uid_is_indexed(c->id, item.uid))
        index_expect(w, key_dav_uid(&k, w->account, item.uid, c->id), item.version);
    if (c->kind != DAV_KIND_ADDRESSBOOK)
        index_expect(w, key_dav_span(&k, &item), dav_time_ordered(item.end_s));
    c->items--;
    c->bytes -= item.size;
}

static void tombstone_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    struct slice name = dav_opaque_get(w->reader, row->key);
    index_expect(w, key_dav_name(&k, &w->collection, name), key_dav_number(row->key, 1));
    w->collection.tombstones--;
}

static void grant_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    expect(w, exists(w, DAV_KEY(&k, RECEIVED, key_dav_number(row->key, 1), w->account, w->collection.id)),
           "calendar share without index");
    w->head.grants--;
}

static void received_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    expect(w, exists(w, DAV_KEY(&k, GRANT, key_dav_number(row->key, 0), key_dav_number(row->key, 1), w->account)),
           "index without calendar share");
}

static void contents_visit(struct walk *w)
{
    struct key k;
    rows_visit(w, DAV_KEY(&k, ITEM, w->account, w->collection.id), item_visit);
    rows_visit(w, DAV_KEY(&k, TOMBSTONE, w->account, w->collection.id), tombstone_visit);
    rows_visit(w, DAV_KEY(&k, GRANT, w->account, w->collection.id), grant_visit);
}

static void collection_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    struct dav_collection *c = &w->collection;
    fields_read_all(row->value, dav_collection_fields, c);
    if (dav_is_counted(c->id)) {
        w->head.items -= c->items;
        w->bytes += c->bytes;
    }
    if (c->id >= DAV_ID_CREATED) {
        index_expect(w, key_dav_path(&k, w->account, c->kind, c->name), c->id);
        w->head.collections--;
    }
    w->rows += exists(w, DAV_KEY(&k, PROPERTIES, w->account, c->id));
    contents_visit(w);
    expect(w, !c->items && !c->bytes && !c->tombstones && c->version <= w->head.version, "counts of a calendar");
}

static void removed_visit(struct walk *w, const struct dav_scan *row)
{
    struct dav_kept removed = {0};
    fields_read_all(row->value, dav_kept_fields, &removed);
    w->collection = removed.from;
    w->collection.version = removed.item.version;
    expect(w, w->head.due == DAV_DUE_AT, "deleted calendar is not due");
    contents_visit(w);
}

static void kept_visit(struct walk *w, const struct dav_scan *row)
{
    struct key k;
    struct dav_kept kept;
    fields_read_all(row->value, dav_kept_fields, &kept);
    if (kept.item.name.n > 0)
        row_expect(w, DAV_KEY(&k, DATA, w->account, kept.item.version), "deleted calendar item without data");
    w->head.kept_weight -= dav_kept_weight(&kept);
}

static void account_visit(struct walk *w, const struct account_record *a)
{
    struct key k;
    struct slice value;
    struct usage_record usage;
    struct dav_head *h = &w->head;
    *h = dav_head_get(w->reader, w->account);
    w->bytes = 0;
    w->rows += exists(w, DAV_KEY(&k, HEAD, w->account));
    expect(w, h->due || a->held || !h->kept_weight, "deleted calendar items never expire");
    if (h->due)
        row_expect(w, DAV_KEY(&k, DUE, 0, h->due, (uint64_t)h->due_ms, w->account), "calendar work is not listed");
    rows_visit(w, DAV_KEY(&k, COLLECTION, w->account), collection_visit);
    rows_visit(w, DAV_KEY(&k, REMOVED, w->account), removed_visit);
    rows_visit(w, DAV_KEY(&k, KEPT, w->account), kept_visit);
    rows_visit(w, DAV_KEY(&k, RECEIVED, w->account), received_visit);
    expect(w,
           !h->items && !h->collections && !h->grants && !h->kept_weight &&
               view_get(w->c->v, TABLE_USAGE, key_u64(&k, a->inbox), &value) && record_usage_read(value, &usage) &&
               usage.dav_bytes == w->bytes,
           "calendar counts of an account");
}

void scrub_dav(struct scrub *c)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct account_record a;
    struct walk w = {.c = c, .reader = dav_view_reader(c->v)};
    struct table_cursor *cursor = view_cursor(c->v, TABLE_DAV);
    while (cursor_seek(cursor, key_u64(&k, w.account + 1), &key, &value) && key.n >= 8 && get_be64(key.p) > w.account) {
        w.account = get_be64(key.p);
        if (view_get(c->v, TABLE_ACCOUNT, key_u64(&k, w.account), &value) && record_account_read(value, &a))
            account_visit(&w, &a);
        else if (view_get(c->v, TABLE_CHORE, key_chore(&k, CHORE_ACCOUNT, w.account), &value))
            rows_visit(&w, key_u64(&k, w.account), NULL);
    }
    view_cursor_close(cursor);
    scrub_expect(c, w.rows == c->count[TABLE_DAV], "stray calendar record", 0);
}
