/* PROPPATCH, MKCALENDAR, extended MKCOL (RFC 5689), and DELETE and MOVE of collections. On the request's coroutine. */
#include "node/frontend/dav/conditions.h"
#include "node/frontend/dav/directory.h"
#include "node/frontend/dav/methods.h"
#include "node/frontend/dav/sharing.h"
#include "node/frontend/dav/write.h"
#include "store/dav_write.h"

/* ---- setting properties: all or none ---- */

struct patch {
    struct dav_request *request;
    Merlion__Command *command;
    Merlion__DavChange *change; /* of the stored properties; NULL until there is one */
    struct outcome {
        const char *name, *condition;
        int status;
    } outcomes[DAV_ASKED_MAX];
    unsigned n;
    bool has_failed;
};

/* Others than the owner change only what they themselves see. */
static int stored_set(struct patch *p, const char *name, const struct xml_node *value)
{
    char key[XML_NAME_SIZE];
    AUTO_BUF content = {};
    struct dav_request *r = p->request;
    const struct dav_collection *c = &r->target.collection;
    bool is_owner = r->target.level == DAV_LEVEL_OWNER;
    struct slice own_key = xml_name_expand(name, key);
    struct slice member_key = r->target.exists ? dav_member_key(r, &r->target, own_key) : SLICE_LITERAL("");
    if (!p->change && member_key.n)
        p->change = dav_change_add(r->arena, p->command->dav_write, DAV_ACTION(UPDATE), r->user, DAV_ID_HOME,
                                   SLICE_LITERAL(""));
    if (!p->change) {
        if (!(r->target.type & (is_owner ? DAV_STORING : DAV_COLLECTIONS)) || dav_is_directory(&r->target))
            return 403;
        p->change =
            dav_change_add(r->arena, p->command->dav_write, is_owner ? DAV_ACTION(UPDATE) : DAV_ACTION(PERSONALIZE),
                           c->account, c->id, SLICE_LITERAL(""));
        p->change->grantee = is_owner ? 0 : r->user;
    }
    if (value)
        xml_put_content(&content, value);
    struct slice text = buf_slice(&content);
    if (text.n <= DAV_PROPERTIES_MAX)
        dav_change_property(r->arena, p->change, member_key.n ? member_key : own_key, value ? &text : NULL);
    return text.n <= DAV_PROPERTIES_MAX ? 200 : 507;
}

static int components_set(struct patch *p, const struct xml_node *value)
{
    p->change->components = 0;
    XML_EACH(comp, value, "C:comp")
        p->change->components |= ical_type_of(slice_str(xml_attribute(comp, "name"))) & ~(unsigned)ICAL_CARD;
    return p->change->components ? 200 : 403;
}

static struct outcome property_set(struct patch *p, const char *name, const struct xml_node *value)
{
    const struct dav_resource *target = &p->request->target;
    const struct dav_property *live = dav_property_find(name, target->type);
    if (!target->exists && xml_is(value, "D:resourcetype")) {
        bool fits = xml_child(value, target->type == DAV_CALENDAR ? "C:calendar" : "CR:addressbook");
        return (struct outcome){name, fits ? NULL : "D:valid-resourcetype", fits ? 200 : 403};
    }
    if (!target->exists && live && xml_is(value, "C:supported-calendar-component-set"))
        return (struct outcome){name, NULL, components_set(p, value)};
    const struct dav_property *known = live ? live : dav_property_find(name, DAV_ANY);
    if (known && !(known->flags & DAV_STORED) && !(live && live->set))
        return (struct outcome){name, "D:cannot-modify-protected-property", 403};
    int status = live && live->set ? live->set(p->request, value, p->command->dav_write) : 200;
    if (status == 200 && (!live || live->flags & DAV_STORED))
        status = stored_set(p, name, value);
    return (struct outcome){name, NULL, status};
}

/* False: the request has been refused. */
static bool patch_read(struct patch *p)
{
    XML_EACH(instruction, p->request->xml, NULL) {
        bool is_set = xml_is(instruction, "D:set");
        if (!is_set && !xml_is(instruction, "D:remove"))
            continue;
        XML_EACH(property, xml_child(instruction, "D:prop"), NULL) {
            if (p->n == DAV_ASKED_MAX || !dav_memory_charge(p->request, 0) || !request_yield(&p->request->base))
                return dav_refuse_error(p->request, ERR_TOOBIG);
            p->outcomes[p->n] = property_set(p, property->name, is_set ? property : NULL);
            p->has_failed |= p->outcomes[p->n++].status != 200;
        }
    }
    return true;
}

static void outcomes_put(const struct patch *p)
{
    AUTO_BUF name = {};
    for (const struct outcome *o = p->outcomes; o < p->outcomes + p->n; o++) {
        buf_clear(&name);
        xml_put_empty(&name, o->name);
        dav_propstat_put(&p->request->out, buf_slice(&name), p->has_failed && o->status == 200 ? 424 : o->status,
                         o->condition);
    }
}

static void patch_respond(const struct patch *p)
{
    struct dav_request *r = p->request;
    dav_xml_begin(r, 207, "D:multistatus");
    buf_append_str(&r->out, "<D:response>");
    dav_href_put(&r->out, &r->target);
    outcomes_put(p);
    buf_append_str(&r->out, "</D:response>");
    dav_end(r);
}

void dav_proppatch(struct dav_request *r)
{
    struct patch p = {.request = r, .command = dav_command_new(r->arena, r->user)};
    if ((r->target.type & DAV_ITEMS && !dav_require(r, &r->target, DAV_LEVEL_WRITE, "D:write-properties")) ||
        !dav_conditions_check(r) || !dav_xml_read(r) || !patch_read(&p))
        return;
    if (!xml_is(r->xml, "D:propertyupdate") || !p.n) {
        dav_refuse(r, 400, "the body must be a DAV:propertyupdate with a property");
        return;
    }
    int rc = p.has_failed || !p.command->dav_write->n_changes ? 0 : request_propose(&r->base, r->arena, p.command);
    if (rc)
        dav_refuse_error(r, rc);
    else
        patch_respond(&p);
}

/* ---- creating, deleting and renaming ---- */

static void write_respond(struct dav_request *r, int rc, int status)
{
    if (rc)
        dav_refuse_error(r, rc);
    else
        dav_respond(r, status, NULL, SLICE_LITERAL(""));
}

/* RFC 4918 9.3.1 for MKCOL, RFC 4791 1.3 for MKCALENDAR. */
static bool exists_refuse(struct dav_request *r)
{
    return dav_refuse_condition(r, strcmp(r->method, "MKCOL") == 0 ? 405 : 403, "D:resource-must-be-null", NULL,
                                "the resource exists already");
}

static bool creation_check(struct dav_request *r, bool is_mkcalendar)
{
    if (r->target.exists)
        return exists_refuse(r);
    if (r->target.type != DAV_CALENDAR && (is_mkcalendar || r->target.type != DAV_ADDRESSBOOK))
        return dav_refuse_condition(r, 403,
                                    is_mkcalendar || r->target.type == DAV_EVENT
                                        ? "C:calendar-collection-location-ok"
                                        : "CR:addressbook-collection-location-ok",
                                    NULL, "a collection must be directly in the home of its kind");
    if (!dav_require(r, &r->target, DAV_LEVEL_WRITE, "D:bind") || !dav_xml_read(r))
        return false;
    return !r->xml || xml_is(r->xml, is_mkcalendar ? "C:mkcalendar" : "D:mkcol") ||
           dav_refuse(r, 415, "the body does not fit the method");
}

void dav_mkcol(struct dav_request *r)
{
    struct patch p = {.request = r, .command = dav_command_new(r->arena, r->user)};
    bool is_mkcalendar = strcmp(r->method, "MKCALENDAR") == 0, is_calendar = r->target.type == DAV_CALENDAR;
    if (!creation_check(r, is_mkcalendar))
        return;
    p.change = dav_change_add(r->arena, p.command->dav_write, DAV_ACTION(CREATE), r->target.home, 0, r->target.name);
    p.change->kind = is_calendar ? DAV_KIND_CALENDAR : DAV_KIND_ADDRESSBOOK;
    p.change->components = is_calendar ? DAV_VEVENT | DAV_VTODO | DAV_VJOURNAL : DAV_VCARD;
    if (!patch_read(&p))
        return;
    if (p.has_failed) {
        dav_xml_begin(r, 403, is_mkcalendar ? "C:mkcalendar-response" : "D:mkcol-response");
        outcomes_put(&p);
        dav_end(r);
        return;
    }
    int rc = request_propose(&r->base, r->arena, p.command);
    if (rc == ERR_EXISTS)
        exists_refuse(r);
    else
        write_respond(r, rc, 201);
}

static bool unbind_check(struct dav_request *r)
{
    if (!dav_require(r, &r->target, DAV_LEVEL_OWNER, "D:unbind"))
        return false;
    if (r->target.collection.id >= DAV_ID_CREATED)
        return dav_conditions_check(r);
    return dav_refuse_condition(r, 403,
                                r->target.type == DAV_CALENDAR ? "C:default-calendar-needed" : "D:need-privileges",
                                NULL, "a ready-made collection cannot be deleted or moved");
}

void dav_delete_collection(struct dav_request *r)
{
    if (r->target.home == r->user && r->target.collection.account != r->user)
        dav_share_leave(r);
    else if (unbind_check(r))
        write_respond(r, dav_collection_remove(r), 204);
}

void dav_move_collection(struct dav_request *r)
{
    struct dav_resource to;
    const struct dav_collection *c = &r->target.collection;
    if (!unbind_check(r))
        return;
    if (!dav_resolve(r, dav_header(r, "Destination"), &to) || to.type != r->target.type || to.home != c->account) {
        dav_refuse(r, 403, "a collection can be moved only within its home");
    } else if (to.exists) {
        dav_refuse(r, 412, "the destination exists; delete it first");
    } else {
        Merlion__Command *command = dav_command_new(r->arena, r->user);
        dav_change_add(r->arena, command->dav_write, DAV_ACTION(UPDATE), c->account, c->id, to.name);
        write_respond(r, request_propose(&r->base, r->arena, command), 201);
    }
}
