/* Reads collections, grants and items of calendars and contacts (store/dav.h). Any thread. */
#include "store/account_identity.h"
#include "store/dav_restore.h"
#include "store/removed_users.h"
#include "store/views/address.h"
#include "store/views/dav_scan.h"
#include "store/views/ownership.h"

#include <inttypes.h>
#include <lz4.h>
#include <stdio.h>

static void damaged(void *arg)
{
    view_whole(arg, TABLE_DAV, false);
}

struct dav_reader dav_view_reader(struct store_view *v)
{
    return (struct dav_reader){view_reader(v), damaged};
}

void dav_scan_open(struct dav_scan *scan, struct store_view *v, struct slice first, size_t free_n)
{
    *scan = (struct dav_scan){.cursor = view_cursor(v, TABLE_DAV), .first_n = first.n, .prefix_n = first.n - free_n};
    memcpy(scan->first.b, first.p, first.n);
}

bool dav_scan_next(struct dav_scan *scan)
{
    struct slice first = slice_make(scan->first.b, scan->first_n);
    bool has = scan->key.n ? cursor_next(scan->cursor, &scan->key, &scan->value)
                           : cursor_seek(scan->cursor, first, &scan->key, &scan->value);
    return has && key_starts(scan->key, slice_first(first, scan->prefix_n));
}

void dav_scan_close(struct dav_scan *scan)
{
    view_cursor_close(scan->cursor);
}

/* ---- accounts ---- */

static struct slice id_of_identity(struct slice identity, char text[DAV_ACCOUNT_ID_SIZE])
{
    identity = slice_first(identity, DAV_ACCOUNT_ID_SIZE - 1);
    for (size_t i = 0; identity.p && i < identity.n; i++)
        text[i] = (char)(identity.p[i] == ' ' ? '-' : identity.p[i]);
    text[identity.n] = '\0';
    return slice_make(text, identity.n);
}

char *dav_restore_index_setting(struct slice identity, char name[DAV_INDEX_SETTING_SIZE])
{
    char text[DAV_ACCOUNT_ID_SIZE];
    id_of_identity(identity, text);
    (void)snprintf(name, DAV_INDEX_SETTING_SIZE, "restored-as.%s", text);
    return name;
}

static bool account_has(struct store_view *v, struct slice number, struct slice id, struct store_account *a_r)
{
    char identity[IDENTITY_TEXT_SIZE], text[DAV_ACCOUNT_ID_SIZE];
    uint64_t account;
    return slice_u64(number, UINT64_MAX, &account) == 0 && store_account_get(v, account, a_r) == 0 &&
           slice_eq(id_of_identity(account_ref_make(v, a_r, identity).identity, text), id);
}

bool dav_restore_identity_find(struct store_view *v, struct slice identity, struct store_account *a_r)
{
    char name[DAV_INDEX_SETTING_SIZE], text[DAV_ACCOUNT_ID_SIZE];
    struct slice number, id = id_of_identity(identity, text);
    return account_has(v, slice_first(id, slice_find(id, '-')), id, a_r) ||
           (store_setting_get(v, slice_str(dav_restore_index_setting(id, name)), &number) == 0 &&
            account_has(v, number, id, a_r));
}

/* The ID is the account's identity. Its present number precedes that if the identity alone does not lead to it: it was re-created
 * before format 5, or twice from one original. */
struct slice store_dav_account_id(struct store_view *v, const struct store_account *a, char text[DAV_ACCOUNT_ID_SIZE])
{
    char own[IDENTITY_TEXT_SIZE], numbered[DAV_ACCOUNT_ID_SIZE];
    struct store_account found;
    struct slice identity = account_ref_make(v, a, own).identity;
    bool is_inherited = (const char *)identity.p != own;
    if (!is_inherited || (dav_restore_identity_find(v, identity, &found) && found.id == a->id))
        return id_of_identity(identity, text);
    (void)snprintf(numbered, sizeof numbered, "%" PRIu64 " %.*s", a->id, (int)identity.n, (const char *)identity.p);
    return id_of_identity(slice_str(numbered), text);
}

int store_dav_account_find(struct store_view *v, struct slice id, struct store_account *a_r)
{
    struct slice number = slice_first(id, slice_find(id, '-')), rest = slice_from(id, number.n + 1);
    bool is_found = dav_restore_identity_find(v, id, a_r) || account_has(v, number, rest, a_r) ||
                    dav_restore_identity_find(v, rest, a_r);
    return is_found ? 0 : ERR_NOTFOUND;
}

bool store_dav_account_is_removed(struct store_view *v, struct slice id)
{
    char name[DAV_INDEX_SETTING_SIZE];
    uint64_t account;
    struct slice number;
    if (store_setting_get(v, slice_str(dav_restore_index_setting(id, name)), &number) != 0)
        number = slice_first(id, slice_find(id, '-'));
    return slice_u64(number, UINT64_MAX, &account) == 0 && store_account_is_removed(v, account);
}

/* ---- collections ---- */

int store_dav_collection_get(struct store_view *v, uint64_t account, uint64_t id, struct dav_collection *c_r)
{
    return dav_collection_load(dav_view_reader(v), account, id, c_r) ? 0 : ERR_NOTFOUND;
}

int store_dav_collection_find(struct store_view *v, uint64_t account, enum dav_kind kind, struct slice name,
                              struct dav_collection *c_r)
{
    uint64_t id = dav_collection_named(dav_view_reader(v), account, kind, name);
    return id ? store_dav_collection_get(v, account, id, c_r) : ERR_NOTFOUND;
}

void store_dav_collection_each(struct store_view *v, uint64_t account,
                               bool (*each)(void *arg, const struct dav_collection *c), void *arg)
{
    struct key k;
    struct dav_scan scan;
    struct dav_collection c;
    for (uint64_t id = DAV_ID_CALENDAR; id < DAV_ID_CREATED; id++)
        if (store_dav_collection_get(v, account, id, &c) == 0 && !each(arg, &c))
            return;
    dav_scan_open(&scan, v, DAV_KEY(&k, COLLECTION, account, DAV_ID_CREATED), 8);
    while (dav_scan_next(&scan))
        if (dav_decode(dav_view_reader(v), scan.value, dav_collection_fields, &c) && !each(arg, &c))
            break;
    dav_scan_close(&scan);
}

struct slice store_dav_properties(struct store_view *v, const struct dav_collection *c)
{
    struct key k;
    return dav_opaque_get(dav_view_reader(v), DAV_KEY(&k, PROPERTIES, c->account, c->id));
}

/* ---- grants ---- */

enum dav_level store_dav_access(struct store_view *v, const struct dav_collection *c, uint64_t actor)
{
    return dav_level_of(dav_view_reader(v), c, actor);
}

int store_dav_grant_get(struct store_view *v, const struct dav_collection *c, uint64_t grantee, struct dav_grant *g_r)
{
    return dav_grant_load(dav_view_reader(v), c->account, c->id, grantee, g_r) ? 0 : ERR_NOTFOUND;
}

static bool is_listed(struct store_view *v, const struct dav_grant *g, uint64_t other)
{
    struct store_account a;
    struct dav_collection c;
    return g->level != DAV_LEVEL_NONE && store_account_get(v, other, &a) == 0 &&
           store_dav_collection_get(v, g->account, g->collection, &c) == 0;
}

void store_dav_grant_each(struct store_view *v, uint64_t account, uint64_t collection, dav_grant_visitor *each,
                          void *arg)
{
    struct key k;
    struct dav_scan scan;
    struct dav_grant g;
    bool is_any = collection == DAV_ID_ANY;
    dav_scan_open(&scan, v, DAV_KEY(&k, GRANT, account, is_any ? 0 : collection), is_any ? 8 : 0);
    while (dav_scan_next(&scan) && dav_decode(dav_view_reader(v), scan.value, dav_grant_fields, &g))
        if (is_listed(v, &g, g.grantee) && !each(arg, &g))
            break;
    dav_scan_close(&scan);
}

void store_dav_received_each(struct store_view *v, uint64_t grantee, dav_grant_visitor *each, void *arg)
{
    struct key k;
    struct dav_scan scan;
    struct dav_grant g;
    dav_scan_open(&scan, v, DAV_KEY(&k, RECEIVED, grantee), 0);
    while (dav_scan_next(&scan)) {
        dav_grant_load(dav_view_reader(v), key_dav_number(scan.key, 0), key_dav_number(scan.key, 1), grantee, &g);
        if (is_listed(v, &g, g.account) && !each(arg, &g))
            break;
    }
    dav_scan_close(&scan);
}

/* ---- items ---- */

int store_dav_item_find(struct store_view *v, const struct dav_collection *c, struct slice name,
                        struct dav_item *item_r)
{
    return dav_item_named(dav_view_reader(v), c, name, item_r) ? 0 : ERR_NOTFOUND;
}

int store_dav_item_by_uid(struct store_view *v, const struct dav_collection *c, struct slice uid,
                          struct dav_item *item_r)
{
    struct key k;
    struct dav_reader r = dav_view_reader(v);
    return dav_item_load(r, c, dav_number_get(r, key_dav_uid(&k, c->account, uid, c->id)), item_r) ? 0 : ERR_NOTFOUND;
}

int store_dav_item_read(struct store_view *v, const struct dav_item *item, struct buf *out)
{
    struct key k;
    struct slice data = dav_opaque_get(dav_view_reader(v), DAV_KEY(&k, DATA, item->account, item->version));
    if (data.n == 0)
        return ERR_NOTFOUND;
    char *to = (char *)buf_reserve(out, (size_t)item->size + 1);
    if (LZ4_decompress_safe((const char *)data.p, to, (int)data.n, (int)item->size) != (int)item->size)
        return ERR_CORRUPT;
    buf_commit(out, item->size);
    return 0;
}

static uint64_t number_of(struct store_view *v, const struct dav_scan *scan)
{
    uint64_t n;
    return view_whole(v, TABLE_DAV, record_u64_read(scan->value, &n)) ? n : 0;
}

/* False: stop. */
static bool item_visit(struct store_view *v, const struct dav_collection *c, uint64_t version, dav_item_visitor *each,
                       void *arg)
{
    struct dav_item item;
    return !dav_item_load(dav_view_reader(v), c, version, &item) || each(arg, &item);
}

void store_dav_item_each(struct store_view *v, const struct dav_collection *c, struct slice after,
                         dav_item_visitor *each, void *arg)
{
    struct key k;
    struct dav_scan scan;
    struct slice first = key_dav_name(&k, c, after);
    dav_scan_open(&scan, v, first, first.n - DAV_KEY_PREFIX - 8);
    while (dav_scan_next(&scan))
        if (!slice_eq(scan.key, first) && !item_visit(v, c, number_of(v, &scan), each, arg))
            break;
    dav_scan_close(&scan);
}

void store_dav_uid_each(struct store_view *v, uint64_t account, struct slice uid, dav_item_visitor *each, void *arg)
{
    struct key k;
    struct dav_scan scan;
    struct dav_collection c;
    dav_scan_open(&scan, v, key_dav_uid(&k, account, uid, DAV_ID_ANY), 0);
    while (dav_scan_next(&scan))
        if (store_dav_collection_get(v, account, key_dav_number(scan.key, 2), &c) == 0 &&
            !item_visit(v, &c, number_of(v, &scan), each, arg))
            break;
    dav_scan_close(&scan);
}

void store_dav_span_each(struct store_view *v, const struct dav_collection *c, int64_t from_s, int64_t to_s,
                         dav_item_visitor *each, void *arg)
{
    struct key k;
    struct dav_scan scan;
    uint64_t from = dav_time_ordered(from_s);
    bool more = true;
    for (unsigned span_class = 0; span_class < DAV_SPAN_CLASSES && more; span_class++) {
        uint64_t longest = dav_span_class_max(span_class);
        uint64_t earliest = from > longest ? from - longest : 0;
        dav_scan_open(&scan, v, DAV_KEY(&k, SPAN, c->account, c->id, span_class, earliest), 8);
        while (more && dav_scan_next(&scan) && key_dav_number(scan.key, 2) <= dav_time_ordered(to_s))
            more = number_of(v, &scan) < from || item_visit(v, c, key_dav_number(scan.key, 3), each, arg);
        dav_scan_close(&scan);
    }
}

/* ---- what was deleted (store/dav_kept.h) ---- */

void store_dav_kept_each(struct store_view *v, uint64_t account, const struct dav_kept *after,
                         bool (*each)(void *arg, const struct dav_kept *k), void *arg)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct dav_kept kept = {0};
    struct table_cursor *c = view_cursor(v, TABLE_DAV);
    struct slice end = after ? DAV_KEY(&k, KEPT, account, (uint64_t)after->deleted_ms, after->item.version)
                             : DAV_KEY(&k, KEPT, account, UINT64_MAX);
    for (bool has = cursor_before(c, end, &key, &value); has && key_starts(key, slice_first(end, DAV_KEY_PREFIX));
         has = cursor_previous(c, &key, &value))
        if (dav_decode(dav_view_reader(v), value, dav_kept_fields, &kept) && !each(arg, &kept))
            break;
    view_cursor_close(c);
}

bool store_dav_kept_pending(struct store_view *v, uint64_t account)
{
    struct key k;
    struct dav_scan scan;
    dav_scan_open(&scan, v, DAV_KEY(&k, REMOVED, account), 0);
    bool has = dav_scan_next(&scan);
    dav_scan_close(&scan);
    return has;
}

static bool any_due(struct store_view *v, enum dav_due due, int64_t time_ms)
{
    struct key k;
    return view_has_due(v, TABLE_DAV, DAV_KEY(&k, DUE, 0, due), time_ms);
}

bool store_dav_due(struct store_view *v, int64_t time_ms)
{
    return any_due(v, DAV_DUE_AT, time_ms) || any_due(v, DAV_DUE_EXPIRED, time_ms - days_ms(store_keep_days(v)));
}
