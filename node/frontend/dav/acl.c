/* Levels of access in the terms of WebDAV ACL (RFC 3744 section 5). Every entry is protected: share.c changes them. On the request's
 * coroutine. */
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/grants.h"

enum { CALENDAR_TYPES = DAV_CALENDAR_HOME | DAV_CALENDAR | DAV_INBOX | DAV_EVENT };

/* A tree: an aggregate is followed by its members, which are one step deeper. */
static const struct privilege {
    const char *name;
    unsigned depth;
    enum dav_level level;
    unsigned types;
} privileges[] = {
    {"D:all", 0, DAV_LEVEL_OWNER, DAV_ANY},
    {"D:read", 1, DAV_LEVEL_READ, DAV_ANY},
    {"C:read-free-busy", 2, DAV_LEVEL_BUSY, CALENDAR_TYPES},
    {"D:write", 1, DAV_LEVEL_WRITE, DAV_ANY},
    {"D:write-properties", 2, DAV_LEVEL_WRITE, DAV_ANY},
    {"D:write-content", 2, DAV_LEVEL_WRITE, DAV_ANY},
    {"D:bind", 2, DAV_LEVEL_WRITE, DAV_ANY},
    {"D:unbind", 2, DAV_LEVEL_WRITE, DAV_ANY},
    {"D:read-acl", 1, DAV_LEVEL_OWNER, DAV_ANY},
    {"D:write-acl", 1, DAV_LEVEL_OWNER, DAV_ANY},
    {"D:read-current-user-privilege-set", 1, DAV_LEVEL_BUSY, DAV_ANY},
    {"C:schedule-deliver", 1, DAV_LEVEL_BUSY, DAV_INBOX},
    {"C:schedule-deliver-invite", 2, DAV_LEVEL_BUSY, DAV_INBOX},
    {"C:schedule-deliver-reply", 2, DAV_LEVEL_BUSY, DAV_INBOX},
    {"C:schedule-query-freebusy", 2, DAV_LEVEL_BUSY, DAV_INBOX},
    {"C:schedule-send", 1, DAV_LEVEL_WRITE, DAV_OUTBOX},
    {"C:schedule-send-invite", 2, DAV_LEVEL_WRITE, DAV_OUTBOX},
    {"C:schedule-send-reply", 2, DAV_LEVEL_WRITE, DAV_OUTBOX},
    {"C:schedule-send-freebusy", 2, DAV_LEVEL_WRITE, DAV_OUTBOX},
    {0},
};

static void privileges_put(const struct dav_get *g, enum dav_level level)
{
    for (const struct privilege *p = privileges; p->name; p++)
        if (p->types & g->resource->type && p->level <= level)
            buf_printf(g->out, "<D:privilege><%s/></D:privilege>", p->name);
}

/* A reader may set an own name and color, but Thunderbird takes D:write-properties to mean that it may change items. */
static int current_get(const struct dav_get *g)
{
    privileges_put(g, dav_item_is_whole(g->request, g->resource) ? g->resource->level : DAV_LEVEL_BUSY);
    return 200;
}

static int supported_get(const struct dav_get *g)
{
    unsigned open = 0;
    for (const struct privilege *p = privileges;; p++) {
        for (; open > p->depth; open--)
            xml_put_close(g->out, "D:supported-privilege");
        if (!p->name)
            return 200;
        if (!(p->types & g->resource->type))
            continue;
        buf_printf(g->out,
                   "<D:supported-privilege><D:privilege><%s/></D:privilege>"
                   "<D:description xml:lang=\"en\">%s</D:description>",
                   p->name, p->name + 2);
        open++;
    }
}

struct entry {
    const char *principal;
    enum dav_level level;
};

/* The owner, the groups of delegates and the grantees. Ends with an entry without a principal. */
static const struct entry *entries_of(struct dav_request *r, const struct dav_resource *resource)
{
    const struct dav_collection *c = &resource->collection;
    struct grant_list grants = {0};
    if (c->id != DAV_ID_HOME)
        grants = grants_given(dav_view(r), r->arena, c->account, c->id);
    struct entry *entries = arena_alloc(r->arena, (grants.n + 4) * sizeof *entries);
    struct entry *next = entries;
    for (enum dav_level level = DAV_LEVEL_OWNER; level >= DAV_LEVEL_READ; level--)
        if (level == DAV_LEVEL_OWNER || resource->type & (CALENDAR_TYPES | DAV_OUTBOX))
            *next++ = (struct entry){dav_principal_href(r, c->account, level), level};
    for (size_t i = 0; i < grants.n; i++)
        *next++ = (struct entry){dav_principal_href(r, grants.all[i].grantee, DAV_LEVEL_OWNER), grants.all[i].level};
    return entries;
}

static int acl_get(const struct dav_get *g)
{
    if (g->resource->level != DAV_LEVEL_OWNER)
        return 403;
    for (const struct entry *e = entries_of(g->request, g->resource); e->principal; e++) {
        buf_printf(g->out, "<D:ace><D:principal><D:href>%s</D:href></D:principal><D:grant>", e->principal);
        privileges_put(g, e->level);
        buf_append_str(g->out, "</D:grant><D:protected/></D:ace>");
    }
    return 200;
}

const struct dav_property dav_acl_properties[] = {
    {"D:current-user-privilege-set", DAV_ANY, .get = current_get},
    {"D:supported-privilege-set", DAV_ANY, .get = supported_get},
    {"D:acl", DAV_ANY, .get = acl_get},
    {"D:acl-restrictions", DAV_ANY, .constant = "<D:grant-only/><D:no-invert/>"},
    {"D:inherited-acl-set", DAV_ANY, .constant = ""},
    {"D:group", DAV_ANY, .constant = ""},
    {0},
};

void dav_acl(struct dav_request *r)
{
    if (dav_require(r, &r->target, DAV_LEVEL_OWNER, "D:write-acl"))
        dav_refuse_condition(r, 403, "D:no-protected-ace-conflict", NULL, "share a collection with a CS:share request");
}

void dav_acl_principal_prop_set(struct dav_request *r)
{
    struct dav_resource principal;
    if (!dav_require(r, &r->target, DAV_LEVEL_OWNER, "D:read-acl") ||
        !dav_principal_report_begin(r, 207, "D:multistatus"))
        return;
    for (const struct entry *e = entries_of(r, &r->target); e->principal && dav_flush(r); e++)
        if (dav_resolve(r, slice_str(e->principal), &principal))
            dav_response_put(r, &principal, r->xml);
    dav_end(r);
}
