/* Users' changes to grants: CalendarServer's sharing (CS:share, CS:invite), whose invitations count as accepted at once, and the
 * members of the groups of delegates. On the request's coroutine. */
#include "node/frontend/dav/directory.h"
#include "node/frontend/dav/sharing.h"
#include "node/core/settings/settings.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/group_shares.h"
#include "node/mailbox/mailstore/user_audit.h"
#include "store/lists.h"

enum { CHANGES_MAX = 50 }; /* in one request, so that its audit record can name them */
enum { SENDER_LOOKUPS_MAX = 200000 };

static const char *const access_names[] = {
    [DAV_LEVEL_BUSY] = "C:read-free-busy", [DAV_LEVEL_READ] = "CS:read", [DAV_LEVEL_WRITE] = "CS:read-write"};

static const char only_operators[] = "only an administrator can share calendars and address books on this server";

static bool users_may_share(struct dav_request *r)
{
    return setting_equals(dav_view(r), SETTING_SHARING_USERS, "yes");
}

/* By calendar address or principal URL. 0: no other colleague has it. */
static uint64_t grantee_find(struct dav_request *r, struct slice href)
{
    struct store_account a;
    struct dav_resource principal;
    uint64_t id = 0;
    if (colleague_find(dav_view(r), r->user, href, &a))
        id = a.id;
    else if (dav_resolve(r, href, &principal) && principal.type == DAV_PRINCIPAL)
        id = principal.home;
    return id == r->user ? 0 : id;
}

static enum dav_level granted_level(struct dav_request *r, const struct dav_collection *c, uint64_t grantee)
{
    struct dav_grant g;
    return store_dav_grant_get(dav_view(r), c, grantee, &g) == 0 ? g.level : DAV_LEVEL_NONE;
}

/* For r->target. Returns NULL, or why it is not allowed. */
static const char *change_add(struct dav_request *r, Merlion__DavWrite *write, uint64_t grantee, enum dav_level level)
{
    const struct dav_collection *c = &r->target.collection;
    if (!grantee)
        return "you can share only with other users and lists of your own domain";
    if (level > granted_level(r, c, grantee) && !users_may_share(r))
        return only_operators;
    grant_change_add(r->arena, write, c, grantee, level);
    return write->n_changes > CHANGES_MAX ? dav_printf(r, "change at most %d users at once", CHANGES_MAX) : NULL;
}

static void commit(struct dav_request *r, const Merlion__Command *command, int status)
{
    int rc = command->dav_write->n_changes ? request_propose(&r->base, r->arena, command) : 0;
    if (rc)
        dav_refuse_error(r, rc);
    else
        dav_respond(r, status, NULL, SLICE_LITERAL(""));
}

/* ---- collections ---- */

/* False: it is malformed. */
static bool level_read(const struct dav_request *r, const struct xml_node *node, enum dav_level *level_r)
{
    enum dav_level lowest = r->target.type == DAV_CALENDAR ? DAV_LEVEL_BUSY : DAV_LEVEL_READ;
    for (*level_r = lowest; xml_is(node, "CS:set") && *level_r <= DAV_LEVEL_WRITE; ++*level_r)
        if (xml_child(node, access_names[*level_r]))
            return true;
    *level_r = DAV_LEVEL_NONE;
    return xml_is(node, "CS:remove");
}

/* False: the instruction is not about a group. */
static bool group_read(struct dav_request *r, const struct xml_node *node, struct group_edit *g_r)
{
    *g_r = (struct group_edit){.view = dav_view(r), .arena = r->arena};
    return level_read(r, node, &g_r->level) && store_account_get(g_r->view, r->user, &g_r->owner) == 0 &&
           group_edit_find(g_r, xml_value(xml_child(node, "D:href")));
}

static bool group_lower(void *arg, const struct group_share *s)
{
    struct group_edit *g = arg;
    if (slice_eq(s->group, g->group) && g->level <= s->level)
        g->level = DAV_LEVEL_NONE;
    return true;
}

/* Returns NULL, or why it is not allowed. Access can always be reduced. */
static const char *group_check(struct dav_request *r, struct group_edit g)
{
    struct list_gate gate = {.sender = LIST_SENDER_USER, .account = r->user, .lookups = SENDER_LOOKUPS_MAX};
    group_share_each(g.view, r->user, r->target.collection.id, group_lower, &g);
    if (!g.level)
        return NULL;
    if (!users_may_share(r))
        return only_operators;
    return store_list_admits(g.view, &gate, g.group) ? NULL : "you can share only with lists that you may send to";
}

/* False: the request has been refused. */
static bool group_commit(struct dav_request *r, struct group_edit *g)
{
    struct err_detail e;
    if (group_edit_begin(g, &e))
        return dav_refuse(r, 403, e.text);
    group_edit_add(g, &r->target.collection);
    if (!g->collections)
        return true;
    user_audit_group_attach(r->base.frame.services, &r->base.client, g, &r->target.collection);
    int rc = g->marks->dav_write->n_changes ? request_propose(&r->base, r->arena, g->marks) : 0;
    rc = rc ? rc : request_propose(&r->base, r->arena, g->shares);
    return rc == 0 || dav_refuse_error(r, rc);
}

static const char *instruction_read(struct dav_request *r, const struct xml_node *node, Merlion__DavWrite *write,
                                    unsigned *groups)
{
    struct group_edit g;
    enum dav_level level;
    if (!level_read(r, node, &level))
        return "expected CS:remove, or CS:set with CS:read, CS:read-write or, for a calendar, CALDAV:read-free-busy";
    if (!group_read(r, node, &g))
        return change_add(r, write, grantee_find(r, xml_value(xml_child(node, "D:href"))), level);
    return ++*groups > CHANGES_MAX ? dav_printf(r, "change at most %d groups at once", CHANGES_MAX) : group_check(r, g);
}

/* All instructions are checked first. Each group then takes its own commands. */
void dav_share(struct dav_request *r)
{
    struct group_edit g;
    unsigned groups = 0;
    if (!dav_require(r, &r->target, DAV_LEVEL_OWNER, "D:write-acl") || !dav_xml_read(r))
        return;
    Merlion__Command *command = dav_command_new(r->arena, r->user);
    const char *refusal = xml_is(r->xml, "CS:share") ? NULL : "the body must be a CS:share element";
    for (const struct xml_node *node = xml_child(r->xml, NULL); node && !refusal && request_yield(&r->base);
         node = node->next)
        refusal = instruction_read(r, node, command->dav_write, &groups);
    if (refusal) {
        dav_refuse(r, 403, refusal);
        return;
    }
    for (const struct xml_node *node = xml_child(r->xml, NULL); node && groups && request_yield(&r->base);
         node = node->next)
        if (group_read(r, node, &g) && !group_commit(r, &g))
            return;
    if (!r->failure)
        commit(r, command, 200);
}

void dav_share_leave(struct dav_request *r)
{
    struct dav_collection home;
    const struct dav_collection *c = &r->target.collection;
    if (c->kind == DAV_KIND_CALENDAR && store_dav_collection_get(dav_view(r), c->account, DAV_ID_HOME, &home) == 0 &&
        granted_level(r, &home, r->user)) {
        dav_refuse(r, 403, "a delegate cannot remove a single calendar; its owner can end the delegation");
        return;
    }
    if (group_level(dav_view(r), c->account, c->id, r->user)) {
        dav_refuse(r, 403, "it is shared with a group that you are in; hide it in your client instead");
        return;
    }
    Merlion__Command *command = dav_command_new(r->arena, r->user);
    grant_change_add(r->arena, command->dav_write, c, r->user, DAV_LEVEL_NONE);
    commit(r, command, 204);
}

static struct grant_list grants_of(struct dav_request *r, const struct dav_resource *resource)
{
    return grants_given(dav_view(r), r->arena, resource->collection.account, resource->collection.id);
}

static void party_put(struct buf *out, struct slice address, struct slice name, enum dav_level level)
{
    const char *element = level == DAV_LEVEL_OWNER ? "CS:organizer" : "CS:user";
    buf_printf(out, "<%s><D:href>mailto:", element);
    xml_put_text(out, address);
    buf_append_str(out, "</D:href>");
    xml_put_element(out, "CS:common-name", name);
    if (level != DAV_LEVEL_OWNER)
        buf_printf(out, "<CS:invite-accepted/><CS:access><%s/></CS:access>", access_names[level]);
    xml_put_close(out, element);
}

static void person_put(const struct dav_get *g, uint64_t account, enum dav_level level)
{
    struct store_account a;
    if (store_account_get(dav_view(g->request), account, &a) == 0)
        party_put(g->out, a.address, colleague_name(dav_view(g->request), &a), level);
}

static bool group_put(void *out, const struct group_share *s)
{
    if (s->level)
        party_put(out, s->group, s->group, s->level);
    return true;
}

static bool group_see(void *found, const struct group_share *s)
{
    *(bool *)found |= s->level != DAV_LEVEL_NONE;
    return true;
}

static bool is_shared(struct dav_request *r, const struct dav_resource *c)
{
    bool found = grants_of(r, c).n > 0;
    group_share_each(dav_view(r), c->collection.account, c->collection.id, group_see, &found);
    return found;
}

/* A grantee does not learn of the others. */
static int invite_get(const struct dav_get *g)
{
    if (dav_is_directory(g->resource))
        return 404;
    if (g->resource->level != DAV_LEVEL_OWNER) {
        person_put(g, g->resource->collection.account, DAV_LEVEL_OWNER);
        person_put(g, g->request->user, g->resource->level);
        return 200;
    }
    struct grant_list grants = grants_of(g->request, g->resource);
    for (size_t i = 0; i < grants.n; i++)
        person_put(g, grants.all[i].grantee, grants.all[i].level);
    group_share_each(dav_view(g->request), g->request->user, g->resource->collection.id, group_put, g->out);
    return 200;
}

static int modes_get(const struct dav_get *g)
{
    if (g->resource->level == DAV_LEVEL_OWNER && users_may_share(g->request))
        buf_append_str(g->out, "<CS:can-be-shared/>");
    return 200;
}

static int type_get(const struct dav_get *g)
{
    const struct dav_resource *c = g->resource;
    buf_printf(g->out, "<D:collection/><%s/>", c->type == DAV_CALENDAR ? "C:calendar" : "CR:addressbook");
    if (dav_is_directory(c))
        buf_append_str(g->out, "<CR:directory/>");
    else if (c->home != c->collection.account)
        buf_append_str(g->out, "<CS:shared/>");
    else if (c->level == DAV_LEVEL_OWNER && is_shared(g->request, c))
        buf_append_str(g->out, "<CS:shared-owner/>");
    return 200;
}

/* ---- delegates ---- */

static int members_get(const struct dav_get *g)
{
    struct grant_list grants = grants_of(g->request, g->resource);
    for (size_t i = 0; i < grants.n; i++) {
        uint64_t grantee = grants.all[i].grantee;
        if (grants.all[i].level == dav_proxy_level(g->resource) &&
            (g->resource->level == DAV_LEVEL_OWNER || grantee == g->request->user))
            dav_principal_put(g, grantee, DAV_LEVEL_OWNER);
    }
    return 200;
}

/* A delegate is in one group at a time. */
static int members_set(struct dav_request *r, const struct xml_node *value, Merlion__DavWrite *write)
{
    enum dav_level level = dav_proxy_level(&r->target);
    if (r->target.level != DAV_LEVEL_OWNER)
        return 403;
    struct grant_list before = grants_of(r, &r->target);
    for (size_t i = 0; i < before.n; i++)
        if (before.all[i].level == level && change_add(r, write, before.all[i].grantee, DAV_LEVEL_NONE))
            return 403;
    XML_EACH(href, value, "D:href") {
        if (!request_yield(&r->base) || change_add(r, write, grantee_find(r, xml_value(href)), level))
            return 403;
    }
    return 200;
}

const struct dav_property dav_share_properties[] = {
    {"D:resourcetype", DAV_CALENDAR | DAV_ADDRESSBOOK, DAV_ALLPROP, .get = type_get},
    {"CS:invite", DAV_CALENDAR | DAV_ADDRESSBOOK, .get = invite_get},
    {"CS:allowed-sharing-modes", DAV_CALENDAR | DAV_ADDRESSBOOK, .get = modes_get},
    {"D:group-member-set", DAV_PROXY, .get = members_get, .set = members_set},
    {0},
};
