/* Maps URLs to resources and back. On the request's coroutine. */
#include "base/arena_take.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "node/frontend/dav/sharing.h"

#define SEGMENT_KEPT PERCENT_UNRESERVED "@"

const char *dav_account_href(struct dav_request *r, const char *tree, uint64_t account)
{
    struct store_account a;
    char text[DAV_ACCOUNT_ID_SIZE];
    struct slice id = SLICE_LITERAL("0");
    if (store_account_get(dav_view(r), account, &a) == 0)
        id = store_dav_account_id(dav_view(r), &a, text);
    return dav_printf(r, "/dav/%s/%.*s/", tree, (int)id.n, (const char *)id.p);
}

void dav_href_put(struct buf *out, const struct dav_resource *resource)
{
    buf_append_str(out, "<D:href>");
    xml_put_text(out, resource->asked_href.n ? resource->asked_href : slice_str(resource->href));
    if (resource->type & DAV_ITEMS && !resource->asked_href.n)
        percent_encode(resource->name, SEGMENT_KEPT, out);
    buf_append_str(out, "</D:href>");
}

const char *dav_href_element(struct dav_request *r, const struct dav_resource *resource)
{
    struct buf text = {0};
    dav_href_put(&text, resource);
    return arena_take_str(r->arena, &text);
}

struct dav_resource dav_child(struct dav_request *r, const struct dav_resource *parent, enum dav_resource_type type,
                              struct slice name)
{
    struct dav_resource child = *parent;
    AUTO_BUF href = {};
    buf_append_str(&href, parent->href);
    percent_encode(name, SEGMENT_KEPT, &href);
    buf_append_byte(&href, '/');
    child.type = type;
    child.href = arena_str(r->arena, buf_slice(&href));
    child.name = arena_copy(r->arena, name);
    return child;
}

struct dav_resource dav_child_collection(struct dav_request *r, const struct dav_resource *home, struct slice name,
                                         const struct dav_collection *c)
{
    static const enum dav_resource_type types[] = {
        [DAV_KIND_CALENDAR] = DAV_CALENDAR, [DAV_KIND_ADDRESSBOOK] = DAV_ADDRESSBOOK, [DAV_KIND_INBOX] = DAV_INBOX};
    struct dav_resource child = dav_child(r, home, types[c->kind], name);
    child.collection = *c;
    child.collection.name = arena_copy(r->arena, c->name);
    child.level = dav_collection_level(r, c);
    return child;
}

struct dav_resource dav_child_item(const struct dav_resource *collection, const struct dav_item *item)
{
    struct dav_resource child = *collection;
    child.type = collection->type & (DAV_ADDRESSBOOK | DAV_CONTACT) ? DAV_CONTACT : DAV_EVENT;
    child.name = item->name;
    child.item = *item;
    return child;
}

bool dav_collection_refresh(struct dav_request *r, struct dav_resource *collection)
{
    struct dav_resource now;
    bool is_found = r->user ? dav_resolve(r, slice_str(collection->href), &now) : dav_link_resolve(r, &now);
    if (!is_found || !now.exists || now.level != collection->level ||
        now.collection.account != collection->collection.account || now.collection.id != collection->collection.id)
        return dav_refuse_error(r, ERR_CONFLICT);
    *collection = now;
    return true;
}

/* ---- resolving: each step replaces a resource with its child ---- */

static bool account_find(struct dav_request *r, struct slice name, struct store_account *a_r)
{
    if (slice_find(name, '@') == name.n)
        return store_dav_account_find(dav_view(r), name, a_r) == 0;
    char *address = arena_str(r->arena, name);
    slice_lower(address, slice_str(address));
    return store_account_find(dav_view(r), slice_str(address), a_r) == 0;
}

static bool account_step(struct dav_request *r, struct dav_resource *at, enum dav_resource_type type, struct slice name)
{
    struct store_account a;
    if (!account_find(r, name, &a))
        return false;
    *at = dav_child(r, at, type, name);
    at->home = a.id;
    at->level = dav_account_level(r, type, &a);
    return at->level != DAV_LEVEL_NONE &&
           store_dav_collection_get(dav_view(r), a.id, DAV_ID_HOME, &at->collection) == 0;
}

static bool root_step(struct dav_request *r, struct dav_resource *at, struct slice name)
{
    if (slice_eq(at->name, SLICE_LITERAL("calendars")))
        return account_step(r, at, DAV_CALENDAR_HOME, name);
    if (slice_eq(at->name, SLICE_LITERAL("addressbooks")))
        return account_step(r, at, DAV_ADDRESSBOOK_HOME, name);
    *at = dav_child(r, at, slice_eq(name, SLICE_LITERAL("principals")) ? DAV_PRINCIPALS : DAV_ROOT, name);
    return at->type == DAV_PRINCIPALS || strcmp(at->href, "/dav/") == 0 || strcmp(at->href, "/dav/calendars/") == 0 ||
           strcmp(at->href, "/dav/addressbooks/") == 0;
}

static bool step(struct dav_request *r, struct dav_resource *at, struct slice name)
{
    const struct dav_resource parent = *at;
    if (parent.type == DAV_ROOT)
        return root_step(r, at, name);
    if (parent.type == DAV_PRINCIPALS)
        return account_step(r, at, DAV_PRINCIPAL, name);
    if (parent.type & DAV_COLLECTIONS) {
        struct dav_item item;
        bool exists = dav_item_find(r, &parent, name, &item) == 0;
        *at = dav_child_item(&parent, exists ? &item : &(struct dav_item){.name = name});
        at->name = name;
        at->exists = exists;
        return true;
    }
    if (parent.type & (DAV_PRINCIPAL | DAV_HOMES) && dav_child_find(r, &parent, name, at))
        return true;
    *at = dav_child(r, &parent, parent.type == DAV_CALENDAR_HOME ? DAV_CALENDAR : DAV_ADDRESSBOOK, name);
    at->exists = false;
    return parent.type & DAV_HOMES;
}

static bool name_decode(struct dav_request *r, struct slice segment, struct slice *name_r)
{
    size_t n = 0;
    uint8_t *text = arena_alloc(r->arena, segment.n + 1);
    (void)percent_decode(segment, text, &n);
    *name_r = slice_make(text, n);
    for (size_t i = 0; i < n; i++)
        if (text[i] < ' ')
            return false;
    return n <= DAV_NAME_MAX && utf8_valid(*name_r) && !slice_eq(*name_r, SLICE_LITERAL(".")) &&
           !slice_eq(*name_r, SLICE_LITERAL(".."));
}

/* The host is ignored, because a proxy may have changed it. */
static struct slice path_of(struct slice href)
{
    if (!slice_istarts(href, SLICE_LITERAL("http://")) && !slice_istarts(href, SLICE_LITERAL("https://")))
        return href;
    href = slice_from(href, slice_find(href, '/') + 2);
    return slice_from(href, slice_find(href, '/'));
}

bool dav_resolve(struct dav_request *r, struct slice href, struct dav_resource *resource_r)
{
    struct slice name, rest = path_of(href);
    if (rest.n && rest.p[0] != '/' && r->target.href)
        *resource_r = r->target;
    else
        *resource_r = (struct dav_resource){.type = DAV_ROOT, .exists = true, .href = "/", .level = DAV_LEVEL_READ};
    for (; rest.n; rest = slice_from(rest, slice_find(rest, '/') + 1)) {
        struct slice segment = slice_first(rest, slice_find(rest, '/'));
        if (segment.n && (!resource_r->exists || !name_decode(r, segment, &name) || !step(r, resource_r, name)))
            return false;
    }
    return href.n > 0;
}
