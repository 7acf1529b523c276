/* Sync tokens and the changes since one (RFC 6578; store/dav.h). Any thread. */
#include "base/split.h"
#include "store/views/dav_scan.h"

#include <inttypes.h>
#include <stdio.h>

#define TOKEN_PREFIX "data:,"

/* The versions up to which the client has the items and the deletions. They differ during the pages of a first sync, which needs no
 * deletion from before its start. */
struct position {
    uint64_t items, deletions;
};

static uint64_t history_of(struct store_view *v, const struct dav_collection *c)
{
    struct key k;
    return checksum64(key_pair(&k, dav_history(dav_view_reader(v).table, c->account), c->id));
}

static char *token_write(uint64_t history, struct position p, char token_r[DAV_TOKEN_SIZE])
{
    (void)snprintf(token_r, DAV_TOKEN_SIZE, TOKEN_PREFIX "%" PRIu64 "-%" PRIu64 "-%016" PRIx64, p.items, p.deletions,
                   history);
    return token_r;
}

static bool number_take(struct slice *rest, uint64_t max, uint64_t *n_r)
{
    struct slice digits = split_next(rest, '-');
    return slice_u64(digits, max, n_r) == 0;
}

static bool token_read(struct slice token, uint64_t history, const struct dav_collection *c, struct position *p_r)
{
    char expected[DAV_TOKEN_SIZE];
    struct slice rest = slice_from(token, strlen(TOKEN_PREFIX));
    return number_take(&rest, c->version, &p_r->items) && number_take(&rest, c->version, &p_r->deletions) &&
           p_r->deletions >= c->floor && slice_eq(token, slice_str(token_write(history, *p_r, expected)));
}

char *store_dav_token(struct store_view *v, const struct dav_collection *c, char token_r[DAV_TOKEN_SIZE])
{
    return token_write(history_of(v, c), (struct position){c->version, c->version}, token_r);
}

static uint64_t version_next(struct dav_scan *scan)
{
    return dav_scan_next(scan) ? key_dav_number(scan->key, 1) : UINT64_MAX;
}

/* Merges items and tombstones by version. Returns the version that `each` did not take, or UINT64_MAX. */
static uint64_t changes_merge(struct store_view *v, struct dav_scan *items, struct dav_scan *deletions,
                              bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg)
{
    struct dav_item item;
    struct slice name;
    uint64_t stored = version_next(items);
    uint64_t deleted = version_next(deletions);
    while (stored != deleted) {
        if (stored < deleted) {
            if (!dav_decode(dav_view_reader(v), items->value, dav_item_fields, &item) || !each(arg, item.name, &item))
                return stored;
            stored = version_next(items);
        } else {
            if (!view_whole(v, TABLE_DAV, record_opaque_read(deletions->value, &name)) || !each(arg, name, NULL))
                return deleted;
            deleted = version_next(deletions);
        }
    }
    return stored;
}

int store_dav_changes(struct store_view *v, const struct dav_collection *c, struct slice token,
                      bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                      char token_r[DAV_TOKEN_SIZE])
{
    struct key k;
    struct dav_scan items;
    struct dav_scan deletions;
    struct position p = {0, c->version};
    uint64_t history = history_of(v, c);
    if (token.n > 0 && !token_read(token, history, c, &p))
        return ERR_STALE;
    dav_scan_open(&items, v, DAV_KEY(&k, ITEM, c->account, c->id, p.items + 1), 8);
    dav_scan_open(&deletions, v, DAV_KEY(&k, TOMBSTONE, c->account, c->id, p.deletions + 1), 8);
    uint64_t next = changes_merge(v, &items, &deletions, each, arg);
    dav_scan_close(&items);
    dav_scan_close(&deletions);
    p.items = next == UINT64_MAX ? c->version : next - 1;
    p.deletions = p.items > p.deletions ? p.items : p.deletions;
    token_write(history, p, token_r);
    return next != UINT64_MAX;
}
