/* Reads a range of a section's items into memory. Any thread. */
#include "store/mirror/internal.h"

#include <stdlib.h>

enum { INDEX_ROW_BYTES = 32 };

struct collector {
    struct mirror_scan scan;
    struct arena *arena;
    const struct mirror_place *place;
    const struct collect *limits;
    struct items list;
    size_t capacity;
    int status;
};

int mirror_secret_convert(struct arena *a, struct mirror_secrets secrets, struct mirror_item *item)
{
    struct buf out = {0};
    if (!secrets.convert)
        return 0;
    int rc = secrets.convert(secrets.arg, item->key, item->value, &out);
    item->value = arena_copy(a, buf_slice(&out));
    buf_wipe(&out);
    return rc;
}

static int body_describe(const struct collector *c, struct item *i)
{
    struct key k;
    struct slice value;
    struct store_content content;
    struct store_view *v = c->place->view;
    i->has_body = true;
    if (i->it.body.size == 0) {
        if (!view_get(v, TABLE_CONTENT, key_u64(&k, i->it.content), &value) || !record_content_read(value, &content))
            return ERR_CORRUPT;
        i->it.body = (struct mirror_body){content.hash, content.size};
    }
    return c->scan.wants_extra ? store_summary(v, i->it.content, &i->summary) : 0;
}

static void item_add(struct collector *c, const struct mirror_item *item)
{
    struct items *list = &c->list;
    if (list->n == c->capacity) {
        c->capacity = c->capacity ? 4 * c->capacity : 8;
        struct item *larger = arena_alloc(c->arena, c->capacity * sizeof *larger);
        list->at = list->n ? memcpy(larger, list->at, list->n * sizeof *larger) : larger;
    }
    struct item *i = &list->at[list->n++];
    i->it = *item;
    i->it.key = arena_copy(c->arena, item->key);
    i->it.value = arena_copy(c->arena, item->value);
    i->it.extra = c->scan.wants_extra ? arena_copy(c->arena, item->extra) : (struct slice){0};
    if (item->content)
        c->status = body_describe(c, i);
    if (c->status == 0 && c->place->section->has_secrets)
        c->status = mirror_secret_convert(c->arena, c->limits->open, &i->it);
    list->bytes += i->it.key.n + i->it.value.n + i->it.extra.n + i->summary.n + INDEX_ROW_BYTES * c->scan.index_rows;
    list->body_bytes += c->scan.wants_extra ? i->it.body.size : 0;
}

static bool item_take(struct collector *c, const struct mirror_item *item)
{
    const struct collect *max = c->limits;
    if (c->status || c->list.next.n || (max->keys.end.n && slice_cmp(item->key, max->keys.end) >= 0))
        return false;
    if (slice_cmp(item->key, max->keys.from) < 0)
        return true;
    if (c->list.n == max->items || c->list.bytes > max->bytes || c->list.body_bytes > max->body_bytes) {
        c->list.next = arena_copy(c->arena, item->key);
        return false;
    }
    item_add(c, item);
    return c->status == 0;
}

bool mirror_emit(struct mirror_scan *scan, const struct mirror_item *item)
{
    bool wants_more = item_take(container_of(scan, struct collector, scan), item);
    buf_clear(&scan->value);
    return wants_more;
}

int mirror_collect(struct arena *a, const struct mirror_place *p, const struct collect *c, struct items *list_r)
{
    struct collector x = {
        .scan = {.from = c->keys.from, .wants_extra = c->body_bytes > 0}, .arena = a, .place = p, .limits = c};
    p->section->scan(p, &x.scan);
    buf_close(&x.scan.value);
    *list_r = x.list;
    return x.status;
}

static int key_order(const void *key, const void *item)
{
    return slice_cmp(*(const struct slice *)key, ((const struct item *)item)->it.key);
}

const struct item *mirror_item_find(const struct items *list, struct slice key)
{
    return list->n ? bsearch(&key, list->at, list->n, sizeof *list->at, key_order) : NULL;
}

bool mirror_same_body(const struct item *old, const struct item *item)
{
    return old && old->has_body == item->has_body && old->it.body.size == item->it.body.size &&
           body_hash_eq(&old->it.body.hash, &item->it.body.hash);
}

struct sum128 mirror_summary_digest(const struct mirror_place *p)
{
    AUTO_BUF b = {};
    if (p->section->summary)
        p->section->summary(p, &b);
    return checksum128(buf_slice(&b));
}

struct slice mirror_row_key(struct key *k, struct slice prefix, struct slice key)
{
    if (prefix.n + key.n > KEY_MAX)
        return (struct slice){0};
    if (prefix.n)
        memmove(k->b, prefix.p, prefix.n);
    if (key.n)
        memcpy(k->b + prefix.n, key.p, key.n);
    return slice_make(k->b, prefix.n + key.n);
}

void mirror_rows_scan(const struct mirror_place *p, struct mirror_scan *scan, enum table t, struct slice prefix,
                      bool (*convert)(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item))
{
    struct key k;
    struct slice key;
    struct slice value;
    struct table_cursor *c = view_cursor(p->view, t);
    struct slice start = mirror_row_key(&k, prefix, slice_first(scan->from, KEY_MAX - prefix.n));
    for (bool has = cursor_seek(c, start, &key, &value); has && key_starts(key, prefix);
         has = cursor_next(c, &key, &value)) {
        struct mirror_item item = {.key = slice_from(key, prefix.n), .value = value};
        buf_clear(&scan->value);
        if ((!convert || convert(p, scan, &item)) && !mirror_emit(scan, &item))
            break;
    }
    view_cursor_close(c);
}
