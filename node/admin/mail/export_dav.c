#include "node/admin/mail/export_dav.h"

#include "base/base64.h"
#include "node/admin/admin.h"
#include "node/transfer/import/collection_name.h"
#include "protocol/zip/zip_writer.h"
#include "store/dav_kept.h"

enum { PAGE_BYTES = 192 * 1024 };

struct page {
    struct store_view *view;
    const struct export_dav_order *order;
    struct arena arena;
    json_t *data;
    struct dav_collection collection; /* id 0: none is left */
    struct buf position;              /* of the last item */
    size_t bytes;
    bool has_more, has_namesake;
    int status;
};

static bool text_add(struct page *p, const struct dav_item *item, struct slice position)
{
    AUTO_BUF text = {};
    p->has_more = p->bytes >= PAGE_BYTES;
    if (p->has_more)
        return false;
    p->status = store_dav_item_read(p->view, item, &text);
    json_array_append_new(json_object_get(p->data, "items"), admin_base64(buf_slice(&text)));
    p->bytes += buf_len(&text);
    buf_set(&p->position, position);
    return p->status == 0;
}

static bool item_add(void *arg, const struct dav_item *item)
{
    return text_add(arg, item, item->name);
}

static bool kept_add(void *arg, const struct dav_kept *k)
{
    struct page *p = arg;
    uint8_t position[16];
    put_le64(position, (uint64_t)k->deleted_ms);
    put_le64(position + 8, k->item.version);
    return k->from.kind != p->collection.kind || k->item.name.n == 0 ||
           text_add(p, &k->item, slice_make(position, sizeof position));
}

static bool collection_choose(void *arg, const struct dav_collection *c)
{
    struct page *p = arg;
    if (c->id >= p->order->id && c->kind != DAV_KIND_INBOX &&
        (p->order->kind ? c->kind == p->order->kind : c->items > 0))
        p->collection = *c;
    return p->collection.id == 0;
}

/* Brackets are kept for the id, which tells namesakes apart. */
static struct slice stem_of(struct page *p, const struct dav_collection *c)
{
    AUTO_BUF path = {};
    char *name = arena_str(&p->arena, collection_name(p->view, c, &p->arena));
    for (char *at = name; *at; at++)
        if (*at == '/' || *at == '[' || (at == name && *at == '.'))
            *at = '_';
    zip_directory_path(slice_str(name), &path);
    return arena_copy(&p->arena, slice_first(buf_slice(&path), buf_len(&path) - 1));
}

static bool namesake_find(void *arg, const struct dav_collection *c)
{
    struct page *p = arg;
    const struct dav_collection *own = &p->collection;
    p->has_namesake |= c->id < own->id && c->kind == own->kind && slice_ieq(stem_of(p, c), stem_of(p, own));
    return c->id < own->id;
}

static void collection_read(struct page *p, struct slice after)
{
    const struct dav_collection *c = &p->collection;
    AUTO_BUF file = {};
    store_dav_collection_each(p->view, c->account, namesake_find, p);
    buf_append_str(&file, c->kind == DAV_KIND_CALENDAR ? "calendars/" : "addressbooks/");
    buf_append_slice(&file, stem_of(p, c));
    if (p->has_namesake)
        buf_printf(&file, " [%llu]", (unsigned long long)c->id);
    p->data = json_pack("{s:o, s:o, s:o, s:[]}", "file", admin_text(buf_slice(&file)), "name",
                        admin_text(collection_name(p->view, c, &p->arena)), "color",
                        admin_text(collection_text(p->view, c, COLLECTION_COLOR, &p->arena)), "items");
    store_dav_item_each(p->view, c, after, item_add, p);
}

static void retained_read(struct page *p, struct slice after)
{
    struct reader in = {.in = after};
    struct dav_kept last = {.deleted_ms = (int64_t)read_u64(&in)};
    last.item.version = read_u64(&in);
    p->data = json_pack("{s:s, s:s, s:[]}", "file", p->order->kind ? "Deleted" : EXPORT_HELD_DIRECTORY "/deleted",
                        "name", "Deleted", "items");
    p->status = store_dav_kept_pending(p->view, p->order->account) ? ERR_BUSY : 0;
    if (p->status == 0)
        store_dav_kept_each(p->view, p->order->account, in.failed ? NULL : &last, kept_add, p);
}

int export_dav_page(struct store_view *v, const struct export_dav_order *order, json_t **page_r, struct err_detail *e)
{
    struct page p = {.view = v, .order = order};
    AUTO_BUF after = {};
    if (order->is_retained && order->id <= 1)
        p.collection = (struct dav_collection){.id = 1, .kind = order->kind ? (uint8_t)order->kind : DAV_KIND_CALENDAR};
    else if (order->is_retained && order->id == 2 && !order->kind)
        p.collection = (struct dav_collection){.id = 2, .kind = DAV_KIND_ADDRESSBOOK};
    else if (!order->is_retained)
        store_dav_collection_each(v, order->account, collection_choose, &p);
    if (order->after.n && (p.collection.id != order->id || base64_decode(order->after, DAV_NAME_MAX, &after)))
        p.status = ERR_BUSY;
    else if (p.collection.id)
        (order->is_retained ? retained_read : collection_read)(&p, buf_slice(&after));
    json_object_update_new(p.data,
                           json_pack("{s:b, s:b, s:b, s:{s:I, s:o*}}", "contacts",
                                     p.collection.kind == DAV_KIND_ADDRESSBOOK, "first", order->after.n == 0, "last",
                                     !p.has_more, "next", "id", (json_int_t)p.collection.id + !p.has_more, "after",
                                     p.has_more ? admin_base64(buf_slice(&p.position)) : NULL));
    *page_r = p.data ? p.data : json_object();
    buf_close(&p.position);
    arena_close(&p.arena);
    if (p.status == ERR_BUSY)
        return err_set(e, p.status, "a calendar or address book is being deleted");
    return p.status ? err_set(e, p.status, "cannot read a calendar item or contact: %s", err_text(p.status)) : 0;
}
