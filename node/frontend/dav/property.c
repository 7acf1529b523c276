/* Looks up properties, and writes the DAV:response of a resource. On the request's coroutine. */
#include "node/frontend/dav/property.h"

#include "node/frontend/dav/sharing.h"
#include "protocol/http/response.h"

#include <inttypes.h>

static const struct dav_property *const tables[] = {dav_core_properties, dav_share_properties, dav_acl_properties,
                                                    dav_principal_properties, NULL};

const struct dav_property *dav_property_find(const char *name, enum dav_resource_type type)
{
    for (const struct dav_property *const *table = tables; *table; table++)
        for (const struct dav_property *p = *table; p->name; p++)
            if (p->types & type && strcmp(p->name, name) == 0)
                return p;
    return NULL;
}

/* ---- stored properties ---- */

struct stored {
    struct slice own, owners;
};

/* A principal and its homes share one list, which is private. */
static struct stored stored_of(struct dav_request *r, const struct dav_resource *resource)
{
    struct stored lists = {0};
    struct dav_grant grant;
    const struct dav_collection *c = &resource->collection;
    if (!(resource->type & DAV_STORING) || (c->id == DAV_ID_HOME && c->account != r->user))
        return lists;
    if (c->account != r->user && store_dav_grant_get(dav_view(r), c, r->user, &grant) == 0)
        lists.own = grant.properties;
    lists.owners = store_dav_properties(dav_view(r), c);
    return lists;
}

/* A whole domain's names and colors would not fit into the owner's account, and each would make all clients synchronize. */
struct slice dav_member_key(struct dav_request *r, const struct dav_resource *resource, struct slice key)
{
    const struct dav_collection *c = &resource->collection;
    if (!(resource->type & DAV_COLLECTIONS) || !r->user || store_dav_access(dav_view(r), c, r->user))
        return SLICE_LITERAL("");
    uint64_t hash = checksum64(slice_str(dav_account_href(r, "", c->account))) + checksum64(c->name) + c->kind;
    return slice_str(dav_printf(r, "%" PRIx64 " %.*s", hash, (int)key.n, (const char *)key.p));
}

bool dav_property_stored(struct dav_request *r, const struct dav_resource *resource, const char *name,
                         struct slice *value_r)
{
    char text[XML_NAME_SIZE];
    struct stored lists = stored_of(r, resource);
    if (!lists.own.n && !lists.owners.n)
        return false;
    struct slice key = xml_name_expand(name, text);
    struct slice member_key = dav_member_key(r, resource, key);
    if (member_key.n) {
        const struct dav_collection home = {.account = r->user, .id = DAV_ID_HOME};
        if (dav_properties_find(store_dav_properties(dav_view(r), &home), member_key, value_r))
            return true;
    }
    return dav_properties_find(lists.own, key, value_r) || dav_properties_find(lists.owners, key, value_r);
}

int dav_property_get(const struct dav_get *g, const char *name)
{
    struct slice value;
    const struct dav_property *p = dav_property_find(name, g->resource->type);
    if ((!p || p->flags & DAV_STORED) && dav_property_stored(g->request, g->resource, name, &value))
        buf_append_slice(g->out, value);
    else if (p && p->constant)
        buf_append_str(g->out, p->constant);
    else
        return p && p->get ? p->get(g) : 404;
    return 200;
}

struct slice dav_property_text(struct dav_request *r, const struct dav_resource *resource, const char *name)
{
    AUTO_BUF element = {};
    const struct xml_node *root = NULL;
    xml_put_open(&element, "v");
    int status = dav_property_get(&(struct dav_get){r, resource, NULL, &element}, name);
    xml_put_close(&element, "v");
    if (status == 200)
        (void)xml_parse(buf_slice(&element), r->arena, &root);
    return xml_value(root);
}

/* ---- responses ---- */

static void status_put(struct buf *out, int status, const char *condition)
{
    buf_printf(out, "<D:status>HTTP/1.1 %d %s</D:status>", status, http_reason(status));
    if (condition)
        buf_printf(out, "<D:error><%s/></D:error>", condition);
}

void dav_propstat_put(struct buf *out, struct slice properties, int status, const char *condition)
{
    buf_append_str(out, "<D:propstat><D:prop>");
    buf_append_slice(out, properties);
    buf_append_str(out, "</D:prop>");
    status_put(out, status, condition);
    buf_append_str(out, "</D:propstat>");
}

void dav_response_status_put(struct dav_request *r, const struct dav_resource *resource, int status,
                             const char *condition)
{
    buf_append_str(&r->out, "<D:response>");
    dav_href_put(&r->out, resource);
    status_put(&r->out, status, condition);
    buf_append_str(&r->out, "</D:response>");
}

struct response {
    struct dav_request *request;
    const struct dav_resource *resource;
    const struct xml_node *named; /* D:prop or D:include */
    bool only_names;
    struct buf found, missing; /* properties */
    struct buf failed;         /* propstats */
};

static void property_put(struct response *p, const char *name, const struct xml_node *asked)
{
    size_t start = buf_len(&p->found);
    if (!asked && xml_child(p->named, name))
        return;
    xml_put_open(&p->found, name);
    size_t content = buf_len(&p->found);
    int status = dav_property_get(&(struct dav_get){p->request, p->resource, asked, &p->found}, name);
    if (status == 200 && !p->only_names && buf_len(&p->found) > content) {
        xml_put_close(&p->found, name);
        return;
    }
    buf_truncate(&p->found, start);
    xml_put_empty(&p->found, name);
    if (status == 200)
        return;
    if (asked && status != 404)
        dav_propstat_put(&p->failed, slice_from(buf_slice(&p->found), start), status, NULL);
    else if (asked && !p->request->is_minimal)
        xml_put_empty(&p->missing, name);
    buf_truncate(&p->found, start);
}

static void dead_put(struct response *p, struct slice list, struct slice overriding)
{
    char name[XML_NAME_SIZE];
    for (struct slice key, value; dav_properties_next(&list, &key, &value);)
        if (xml_name_shorten(key, name) && !dav_property_find(name, p->resource->type) &&
            !dav_properties_find(overriding, key, &value))
            property_put(p, name, NULL);
}

static void all_put(struct response *p)
{
    struct stored lists = stored_of(p->request, p->resource);
    for (const struct dav_property *const *table = tables; *table; table++)
        for (const struct dav_property *row = *table; row->name; row++)
            if (row->types & p->resource->type && (p->only_names || row->flags & DAV_ALLPROP) &&
                dav_property_find(row->name, p->resource->type) == row)
                property_put(p, row->name, NULL);
    dead_put(p, lists.own, SLICE_LITERAL(""));
    dead_put(p, lists.owners, lists.own);
}

void dav_response_put(struct dav_request *r, const struct dav_resource *resource, const struct xml_node *query)
{
    /* A multiget has thousands of children, so they are searched once. */
    if (r->query.parent != query) {
        r->query.parent = query;
        r->query.named = xml_child(query, xml_child(query, "D:prop") ? "D:prop" : "D:include");
        r->query.only_names = xml_child(query, "D:propname");
    }
    struct response p = {
        .request = r, .resource = resource, .named = r->query.named, .only_names = r->query.only_names};
    if (!xml_is(p.named, "D:prop"))
        all_put(&p);
    XML_EACH(asked, p.named, NULL)
        property_put(&p, asked->name, asked);
    buf_append_str(&r->out, "<D:response>");
    dav_href_put(&r->out, resource);
    if (buf_len(&p.found) || (!buf_len(&p.missing) && !buf_len(&p.failed)))
        dav_propstat_put(&r->out, buf_slice(&p.found), 200, NULL);
    if (buf_len(&p.missing))
        dav_propstat_put(&r->out, buf_slice(&p.missing), 404, NULL);
    buf_append_slice(&r->out, buf_slice(&p.failed));
    buf_append_str(&r->out, "</D:response>");
    buf_close(&p.found);
    buf_close(&p.missing);
    buf_close(&p.failed);
}
