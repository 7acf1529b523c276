/* The reports that list items: multigets, queries (RFC 4791 7.8, RFC 6352 8.6) and sync-collection (RFC 6578). On the request's
 * coroutine. */
#include "base/number_map.h"
#include "node/frontend/dav/listing.h"
#include "node/frontend/dav/methods.h"
#include "protocol/dav/query.h"

void dav_multiget(struct dav_request *r)
{
    struct dav_listing l;
    struct dav_resource item;
    enum dav_resource_type type = r->target.type & DAV_CARDDAV ? DAV_CONTACT : DAV_EVENT;
    if (!dav_listing_begin(r, &l))
        return;
    XML_EACH(href, r->xml, "D:href") {
        if (!dav_resolve(r, xml_value(href), &item) || item.type != type)
            item = (struct dav_resource){.href = ""};
        item.asked_href = xml_value(href);
        dav_listing_add(&l, &item);
        if (dav_listing_is_full(&l) && !dav_listing_run(&l))
            break;
    }
    dav_listing_end(&l, NULL);
}

/* False: the request has been refused. */
static bool limit_read(struct dav_request *r, const char *outer, const char *inner, uint64_t *limit_r)
{
    const struct xml_node *limit = xml_child(r->xml, outer);
    *limit_r = UINT64_MAX;
    return !limit || slice_u64(xml_value(xml_child(limit, inner)), UINT64_MAX, limit_r) == 0 ||
           dav_refuse(r, 400, "nresults must be a number");
}

/* ---- queries ---- */

struct candidates {
    struct dav_request *request;
    const struct ical_filter *filter;
    unsigned components;
    struct buf names;
};

static bool candidate_add(void *arg, const struct dav_item *item)
{
    struct candidates *c = arg;
    if (item->component & c->components && ical_filter_admits_uid(c->filter, item->uid))
        buf_put_bytes(&c->names, item->name);
    return dav_memory_charge(c->request, buf_len(&c->names)) && request_yield(&c->request->base);
}

/* The types that can match. If the filter asks for nothing else, the listing needs it no more. */
static unsigned components_take(struct dav_listing *l)
{
    const struct ical_filter *only = l->filter->children;
    if (!only || only->next || only->kind != ICAL_FILTER_COMP || only->is_not_defined || !ical_type_of(only->name))
        return ~0U;
    if (!only->children)
        l->filter = NULL;
    return ical_type_of(only->name);
}

/* The index of spans cannot be continued in another view, so the names are collected first. */
static void candidates_list(struct dav_listing *l)
{
    struct dav_request *r = l->request;
    struct dav_item item;
    struct ical_range range = ical_filter_range(l->filter);
    struct candidates c = {.request = r, .filter = l->filter};
    c.components = components_take(l);
    store_dav_span_each(dav_view(r), &r->target.collection, range.start, range.end, candidate_add, &c);
    for (struct reader names = {.in = buf_slice(&c.names)}; names.in.n;) {
        if (dav_item_find(r, &r->target, read_bytes(&names, DAV_NAME_MAX), &item) != 0)
            continue;
        struct dav_resource child = dav_child_item(&r->target, &item);
        dav_listing_add(l, &child);
        if (dav_listing_is_full(l) && !(dav_listing_run(l) && dav_collection_refresh(r, &r->target)))
            break;
    }
    buf_close(&c.names);
}

/* Depth is ignored: clients that send 0 or none expect the items too, and would take an empty answer for an empty collection. */
static void query_run(struct dav_request *r, const struct ical_filter *filter, const char *failure, uint64_t limit)
{
    struct dav_listing l;
    if (failure)
        dav_refuse_condition(r, 403, failure, NULL, "the filter is not valid, or not supported");
    if (failure || !dav_listing_begin(r, &l))
        return;
    l.filter = filter;
    l.limit = limit;
    if (r->target.type & DAV_ITEMS)
        dav_listing_add(&l, &r->target);
    else if (filter && r->target.type == DAV_CALENDAR)
        candidates_list(&l);
    else
        dav_listing_all(&l);
    dav_listing_end(&l, NULL);
}

void dav_calendar_query(struct dav_request *r)
{
    struct ical_filter *filter = NULL;
    const char *failure = dav_filter_read(r->arena, xml_child(r->xml, "C:filter"), &filter);
    query_run(r, filter, failure, UINT64_MAX);
}

void dav_addressbook_query(struct dav_request *r)
{
    uint64_t limit = 0;
    struct ical_filter *filter = NULL;
    const struct xml_node *node = xml_child(r->xml, "CR:filter");
    const char *failure = xml_child(node, NULL) ? dav_filter_read(r->arena, node, &filter) : NULL;
    if (limit_read(r, "CR:limit", "CR:nresults", &limit))
        query_run(r, filter, failure, limit);
}

/* ---- sync-collection ---- */

struct sync {
    struct dav_listing listing;
    uint64_t limit;
    struct number_map listed; /* checksums of names */
};

/* A name comes again if it changes while the client reads. It may be listed only once, so the rest becomes the next page. */
static bool change_take(void *arg, struct slice name, const struct dav_item *item)
{
    struct sync *s = arg;
    if (dav_listing_is_full(&s->listing))
        return false;
    s->listing.is_truncated = s->listed.n == s->limit || !number_map_add(&s->listed, checksum64(name) | 1, 0);
    if (s->listing.is_truncated)
        return false;
    struct dav_resource child =
        dav_child_item(&s->listing.request->target, item ? item : &(struct dav_item){.name = name});
    child.exists = item;
    dav_listing_add(&s->listing, &child);
    return true;
}

/* Collections do not nest, so both levels mean the same. Drafts of RFC 6578 had none. */
static bool level_check(struct dav_request *r)
{
    struct slice level = xml_value(xml_child(r->xml, "D:sync-level"));
    return level.n == 0 || words_have("1 infinite infinity", level) ||
           dav_refuse(r, 400, "sync-level must be 1 or infinite");
}

void dav_sync_collection(struct dav_request *r)
{
    struct sync s = {0};
    char token[DAV_USER_TOKEN_SIZE] = "";
    if (!level_check(r) || !limit_read(r, "D:limit", "D:nresults", &s.limit) || !dav_listing_begin(r, &s.listing))
        return;
    int rc = dav_changes(r, &r->target, xml_value(xml_child(r->xml, "D:sync-token")), change_take, &s, token);
    while (rc > 0 && dav_memory_charge(r, s.listed.n * NUMBER_MAP_KEY_BYTES) && dav_listing_run(&s.listing) &&
           dav_collection_refresh(r, &r->target))
        rc = dav_changes(r, &r->target, slice_str(arena_str(r->arena, slice_str(token))), change_take, &s, token);
    if (rc < 0 && r->base.client.is_read_only) /* the client may have newer data */
        dav_refuse(r, 503, READ_ONLY_REFUSAL);
    else if (rc < 0)
        dav_refuse_condition(r, 403, "D:valid-sync-token", NULL, "the sync token is too old, or not valid here");
    number_map_close(&s.listed);
    dav_listing_end(&s.listing, token);
}
