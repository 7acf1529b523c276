/* Which principals and collections the user may see below /dav/, and with which level. On the request's coroutine. */
#include "base/number_map.h"
#include "node/frontend/dav/directory.h"
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/group_shares.h"

struct grant_search {
    uint64_t owner;
    bool found;
};

static bool grant_match(void *arg, const struct dav_grant *g)
{
    struct grant_search *s = arg;
    s->found = g->account == s->owner;
    return !s->found;
}

static bool shares_with(struct dav_request *r, uint64_t owner, uint64_t grantee)
{
    struct grant_search s = {.owner = owner};
    store_dav_received_each(dav_view(r), grantee, grant_match, &s);
    return s.found || (grantee == r->user && group_level(dav_view(r), owner, DAV_ID_ANY, grantee));
}

/* A home with DAV_LEVEL_BUSY only leads to those of its collections that the user may see. */
enum dav_level dav_account_level(struct dav_request *r, enum dav_resource_type type, const struct store_account *a)
{
    struct dav_collection home;
    struct store_view *v = dav_view(r);
    if (a->id == r->user)
        return DAV_LEVEL_OWNER;
    if (!colleague_is(v, r->user, a->id) || store_dav_collection_get(v, a->id, DAV_ID_HOME, &home) != 0)
        return DAV_LEVEL_NONE;
    bool is_listed = colleague_is_listed(v, r->user, a);
    if (type == DAV_PRINCIPAL)
        return is_listed || shares_with(r, a->id, r->user) || shares_with(r, r->user, a->id) ? DAV_LEVEL_READ
                                                                                             : DAV_LEVEL_NONE;
    enum dav_level delegated = type == DAV_CALENDAR_HOME ? grant_level(v, &home, r->user) : DAV_LEVEL_NONE;
    if (delegated)
        return delegated;
    return (is_listed && r->asks_busy_times) || shares_with(r, a->id, r->user) ? DAV_LEVEL_BUSY : DAV_LEVEL_NONE;
}

enum dav_level dav_collection_level(struct dav_request *r, const struct dav_collection *c)
{
    struct store_account owner;
    struct store_view *v = dav_view(r);
    enum dav_level level = c->id == DAV_ID_DIRECTORY ? DAV_LEVEL_READ : grant_level(v, c, r->user);
    if (!level && r->asks_busy_times && dav_calendar_is_opaque(r, c) && store_account_get(v, c->account, &owner) == 0 &&
        colleague_is_listed(v, r->user, &owner))
        return DAV_LEVEL_BUSY;
    return level;
}

bool dav_may_read(const struct dav_resource *resource)
{
    return resource->level >= (resource->collection.kind == DAV_KIND_CALENDAR ? DAV_LEVEL_BUSY : DAV_LEVEL_READ);
}

bool dav_require(struct dav_request *r, const struct dav_resource *resource, enum dav_level level,
                 const char *privilege)
{
    if (level == DAV_LEVEL_READ ? dav_may_read(resource) : resource->level >= level && dav_item_is_whole(r, resource))
        return true;
    const char *needed = dav_printf(r, "<D:resource>%s<D:privilege><%s/></D:privilege></D:resource>",
                                    dav_href_element(r, resource), privilege);
    return dav_refuse_condition(r, 403, "D:need-privileges", needed, "the user lacks the rights for this");
}

/* ---- children. In the user's home, the collection NAME of another account is called "shared~ID~NAME" ---- */

/* It sorts after "default", because macOS shows only the first address book. */
#define SHARED_PREFIX "shared~"

static bool fixed_child_find(struct dav_request *r, const struct dav_resource *parent, struct slice name,
                             struct dav_resource *child_r)
{
    const struct dav_collection directory = {.account = r->user,
                                             .id = DAV_ID_DIRECTORY,
                                             .kind = DAV_KIND_ADDRESSBOOK,
                                             .components = DAV_VCARD,
                                             .name = SLICE_LITERAL("Directory")};
    if (parent->type == DAV_PRINCIPAL && (slice_eq(name, slice_str(dav_proxy_name(DAV_LEVEL_READ))) ||
                                          slice_eq(name, slice_str(dav_proxy_name(DAV_LEVEL_WRITE)))))
        *child_r = dav_child(r, parent, DAV_PROXY, name);
    else if (parent->type == DAV_CALENDAR_HOME && parent->level >= DAV_LEVEL_READ &&
             slice_eq(name, SLICE_LITERAL("outbox")))
        *child_r = dav_child(r, parent, DAV_OUTBOX, name);
    else if (parent->type == DAV_ADDRESSBOOK_HOME && parent->home == r->user &&
             slice_eq(name, SLICE_LITERAL(DAV_DIRECTORY_NAME)))
        *child_r = dav_child_collection(r, parent, name, &directory);
    else
        return false;
    return true;
}

static bool collection_find(struct dav_request *r, const struct dav_resource *home, struct slice name,
                            struct dav_collection *c_r)
{
    struct store_account owner;
    struct store_view *v = dav_view(r);
    enum dav_kind kind = home->type == DAV_CALENDAR_HOME ? DAV_KIND_CALENDAR : DAV_KIND_ADDRESSBOOK;
    struct slice rest = slice_from(name, strlen(SHARED_PREFIX));
    size_t tilde = slice_find(rest, '~');
    if (store_dav_collection_find(v, home->home, kind, name, c_r) == 0)
        return true;
    return home->home == r->user && slice_istarts(name, SLICE_LITERAL(SHARED_PREFIX)) &&
           store_dav_account_find(v, slice_first(rest, tilde), &owner) == 0 && owner.id != r->user &&
           store_dav_collection_find(v, owner.id, kind, slice_from(rest, tilde + 1), c_r) == 0 && c_r->kind == kind;
}

bool dav_child_find(struct dav_request *r, const struct dav_resource *parent, struct slice name,
                    struct dav_resource *child_r)
{
    struct dav_collection c;
    if (fixed_child_find(r, parent, name, child_r))
        return true;
    if (!(parent->type & DAV_HOMES) || !collection_find(r, parent, name, &c))
        return false;
    *child_r = dav_child_collection(r, parent, name, &c);
    return child_r->level != DAV_LEVEL_NONE;
}

struct listing {
    struct dav_request *request;
    const struct dav_resource *home;
    struct buf *out;
    struct number_map owners; /* whose collections have been listed */
};

/* By way of its name, so that a listing has nothing that a URL could not reach. */
static bool collection_list(void *arg, const struct dav_collection *c)
{
    char text[DAV_ACCOUNT_ID_SIZE];
    struct store_account owner;
    struct dav_resource child;
    const struct listing *l = arg;
    struct dav_request *r = l->request;
    struct slice name = c->name;
    if (c->account != l->home->home && store_account_get(dav_view(r), c->account, &owner) == 0) {
        struct slice id = store_dav_account_id(dav_view(r), &owner, text);
        name = slice_str(
            dav_printf(r, SHARED_PREFIX "%.*s~%.*s", (int)id.n, (const char *)id.p, (int)name.n, (const char *)name.p));
    }
    if (name.n <= DAV_NAME_MAX && dav_child_find(r, l->home, name, &child) && child.collection.account == c->account &&
        child.collection.id == c->id)
        buf_append(l->out, &child, sizeof child);
    return dav_memory_charge(r, buf_len(l->out)) && request_yield(&r->base);
}

static bool owner_list(void *arg, const struct dav_grant *g)
{
    struct listing *l = arg;
    if (number_map_add(&l->owners, g->account, 0))
        store_dav_collection_each(dav_view(l->request), g->account, collection_list, l);
    return request_yield(&l->request->base);
}

static bool group_list(void *arg, const struct group_share *s)
{
    struct listing *l = arg;
    struct dav_request *r = l->request;
    if (s->owner.id != r->user && group_share_level(dav_view(r), s, r->user))
        return owner_list(l, &(struct dav_grant){.account = s->owner.id});
    return request_yield(&r->base);
}

void dav_children_list(struct dav_request *r, const struct dav_resource *parent, struct buf *out)
{
    const char *const fixed[] = {"outbox", DAV_DIRECTORY_NAME, dav_proxy_name(DAV_LEVEL_READ),
                                 dav_proxy_name(DAV_LEVEL_WRITE)};
    struct dav_resource child;
    struct listing l = {.request = r, .home = parent, .out = out};
    if (parent->type & DAV_HOMES)
        store_dav_collection_each(dav_view(r), parent->home, collection_list, &l);
    if (parent->type & DAV_HOMES && parent->home == r->user) {
        store_dav_received_each(dav_view(r), r->user, owner_list, &l);
        group_share_domain_each(dav_view(r), r->user, group_list, &l);
    }
    number_map_close(&l.owners);
    for (size_t i = 0; i < sizeof fixed / sizeof *fixed; i++)
        if (fixed_child_find(r, parent, slice_str(fixed[i]), &child))
            buf_append(out, &child, sizeof child);
}
