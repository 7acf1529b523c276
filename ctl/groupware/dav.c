/* A CalDAV and CardDAV client that copies a user's own collections. It lists ETags, and fetches what is new or changed. */
#include "ctl/groupware/sources.h"

#include "base/json.h"
#include "base/task.h"
#include "base/percent.h"
#include "base/trim.h"
#include "protocol/dav/xml.h"

enum { MULTIGET_MAX = 50, ALL_GONE_SUSPECT = 5 };

static const struct dialect {
    const char *well_known, *home_set, *type, *multiget, *data;
} dialects[] = {{"/.well-known/caldav", "C:calendar-home-set", "C:calendar", "C:calendar-multiget", "C:calendar-data"},
                {"/.well-known/carddav", "CR:addressbook-home-set", "CR:addressbook", "CR:addressbook-multiget",
                 "CR:address-data"}};

struct client {
    struct upload_server server;
    struct upload_collection to;
    struct upload *upload;
    struct web *web;
    const struct dialect *dialect;
    struct arena arena;
    struct interchange_reader reader;
    json_t *gone; /* entries that are listed, but do not exist */
    const json_t *entry;
    const char *origin; /* of that entry */
    unsigned items;     /* in that entry */
};

static int multistatus_get(struct client *c, struct web_request r, struct arena *a, const struct xml_node **root_r)
{
    int rc = web_run(c->web, r);
    if (rc == 0 && (xml_parse_response(buf_slice(&c->web->body), a, root_r) != 0 || !xml_is(*root_r, "D:multistatus")))
        rc = err_set(c->web->e, ERR_PROTOCOL, "%s: the response is not WebDAV", c->web->path);
    if (rc)
        *root_r = NULL;
    return rc;
}

static int propfind(struct client *c, const char *path, bool has_members, const char *names,
                    const struct xml_node **root_r)
{
    const char *body =
        web_link(c->web, "<?xml version=\"1.0\"?><D:propfind" DAV_XMLNS "><D:prop>%s</D:prop></D:propfind>", names);
    return multistatus_get(
        c, (struct web_request){"PROPFIND", path, has_members ? "Depth: 1" : "Depth: 0", slice_str(body)}, &c->arena,
        root_r);
}

/* A property that failed is an empty element. */
static const struct xml_node *property(const struct xml_node *response, const char *name)
{
    XML_EACH(group, response, "D:propstat") {
        const struct xml_node *found = xml_child(xml_child(group, "D:prop"), name);
        if (found && (found->children || xml_value(found).n))
            return found;
    }
    return NULL;
}

static struct slice href(const struct xml_node *node)
{
    return xml_value(xml_child(node, "D:href"));
}

static bool has_status(struct client *c, const struct xml_node *response, const char *space_and_code)
{
    return strstr(arena_str(&c->arena, xml_value(xml_child(response, "D:status"))), space_and_code) != NULL;
}

/* Servers spell one URL in several ways. */
static const char *decoded(struct client *c, struct slice path)
{
    path.n -= path.n && path.p[path.n - 1] == '/';
    char *name = arena_str(&c->arena, path);
    size_t n;
    percent_decode(slice_str(name), (uint8_t *)name, &n);
    name[n] = '\0';
    return name;
}

/* The decoded path of a URL or a path. */
static const char *path_of(struct client *c, struct slice url)
{
    const char *text = decoded(c, url), *host = strstr(text, "://");
    return host ? strchrnul(host + strlen("://"), '/') : text;
}

static const char *last_segment(struct client *c, struct slice path)
{
    const size_t start = last_part_start(slice_first(path, path.n ? path.n - 1 : 0), '/');
    return decoded(c, slice_from(path, start));
}

/* ---- items ---- */

static void item_take(struct interchange_reader *r, const struct interchange_item *item)
{
    struct client *c = container_of(r, struct client, reader);
    struct interchange_item copy = *item;
    copy.line = 0;
    upload_item(c->upload, r->is_single ? c->entry : NULL, c->origin, &copy);
    c->items++;
}

/* One odd item can spoil the response to a multiget, so each that it lacks is fetched by itself. Google also lists deleted
 * events. An entry counts as deleted only if the multiget (was_not_found) and that request both say so. */
static int entry_copy(struct client *c, json_t *entry, struct slice text, bool was_not_found)
{
    int rc = text.n ? 0 : web_run(c->web, (struct web_request){.link = json_get_string(entry, "path")});
    if (rc == ERR_NOTFOUND && was_not_found) {
        json_array_append(c->gone, entry);
        return 0;
    }
    if (rc && !web_can_continue(c->web, rc))
        return rc;
    c->reader = (struct interchange_reader){.item = item_take, .uid_seed = json_get_slice(entry, "id")};
    c->entry = entry;
    c->origin = web_link(c->web, "%s, %s", c->to.name, json_get_text(entry, "id"));
    c->items = 0;
    if (rc == 0)
        (c->upload->is_contacts ? interchange_vcf_read
                                : interchange_ics_read)(&c->reader, text.n ? text : buf_slice(&c->web->body));
    if (c->items == 0)
        upload_skip(c->upload, c->origin, rc ? c->web->e->text : "it is neither an event nor a contact");
    return 0;
}

static int batch_copy(struct client *c, const json_t *entries, size_t first)
{
    AUTO_BUF body = {};
    AUTO_ARENA a = {};
    struct slice texts[MULTIGET_MAX] = {0};
    bool not_found[MULTIGET_MAX] = {0};
    const struct xml_node *root;
    size_t n = 0;
    buf_printf(&body, "<?xml version=\"1.0\"?><%s" DAV_XMLNS "><D:prop><D:getetag/><%s/></D:prop>",
               c->dialect->multiget, c->dialect->data);
    for (; n < MULTIGET_MAX && first + n < json_array_size(entries); n++)
        xml_put_element(&body, "D:href", json_get_slice(json_array_get(entries, first + n), "path"));
    xml_put_close(&body, c->dialect->multiget);
    int rc = multistatus_get(c, (struct web_request){"REPORT", c->to.key, "Depth: 1", buf_slice(&body)}, &a, &root);
    rc = web_can_continue(c->web, rc) ? 0 : rc;
    XML_EACH(response, root, "D:response") {
        const char *id = last_segment(c, href(response));
        for (size_t i = 0; i < n; i++)
            if (strcmp(id, json_get_string(json_array_get(entries, first + i), "id")) == 0) {
                texts[i] = xml_value(property(response, c->dialect->data));
                not_found[i] = has_status(c, response, " 404") || has_status(c, response, " 410");
            }
    }
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = entry_copy(c, json_array_get(entries, first + i), texts[i], not_found[i]);
    return rc;
}

static int entries_copy(struct upload_server *s, const json_t *wanted, size_t listed)
{
    struct client *c = container_of(s, struct client, server);
    int rc = 0;
    c->gone = json_array();
    for (size_t i = 0; i < json_array_size(wanted) && rc == 0 && !c->upload->status; i += MULTIGET_MAX)
        rc = batch_copy(c, wanted, i);
    if (json_array_size(c->gone) == listed && listed >= ALL_GONE_SUSPECT)
        upload_skip(c->upload, c->to.name, "the server answers that none of the items that it lists exists");
    else if (json_array_size(c->gone) > 0)
        upload_gone(c->upload, c->to.name, c->gone);
    json_decref(c->gone);
    return rc;
}

static int entries_list(struct upload_server *s, json_t *entries)
{
    struct client *c = container_of(s, struct client, server);
    const struct xml_node *root;
    int rc = propfind(c, c->to.key, true, "<D:getetag/><D:resourcetype/>", &root);
    XML_EACH(response, root, "D:response") {
        const char *link = web_resolve(c->web, href(response));
        if (!link)
            rc = ERR_DENIED;
        else if (!href(response).n || has_status(c, response, " 507"))
            rc = err_set(c->web->e, ERR_TOOBIG, "the server lists only some of the items");
        else if (!xml_child(property(response, "D:resourcetype"), "D:collection") && link[strlen(link) - 1] != '/')
            json_array_append_new(entries, json_pack("{s:o, s:s, s:s}", "id",
                                                     json_string_nocheck(last_segment(c, href(response))), "path", link,
                                                     "version",
                                                     arena_str(&c->arena, xml_value(property(response, "D:getetag")))));
    }
    return rc;
}

/* ---- collections ---- */

/* As Google, SOGo, Nextcloud, Cyrus and others name it. Google's other calendars have the same name, outside the home. */
static bool is_default(const char *segment)
{
    return words_have("default personal events calendar contacts", slice_str(segment));
}

/* Google makes each calendar a principal. A secondary one names no user, so all who have it get a copy. */
static bool is_own(struct client *c, const struct xml_node *response, const char *home_owner, bool is_in_home)
{
    const struct xml_node *type = property(response, "D:resourcetype");
    const char *owner = path_of(c, href(property(response, "D:owner")));
    return !xml_child(type, "CS:shared") && !xml_child(type, "CR:directory") &&
           (!owner[0] || strstr(owner, "@group.calendar.google.com/") ||
            (home_owner[0] ? strcasecmp(owner, home_owner) == 0 : is_in_home));
}

static int home_copy(struct client *c, const char *home)
{
    const struct xml_node *root;
    const char *owner = "";
    bool has_default = false;
    int rc = propfind(c, home, true, "<D:resourcetype/><D:displayname/><D:owner/><A:calendar-color/>", &root);
    home = c->web->path;
    XML_EACH(response, root, "D:response")
        if (strcmp(last_segment(c, href(response)), last_segment(c, slice_str(home))) == 0 && !owner[0])
            owner = path_of(c, href(property(response, "D:owner")));
    XML_EACH(response, root, "D:response") {
        if (rc || !xml_child(property(response, "D:resourcetype"), c->dialect->type))
            continue;
        c->web->path = home;
        const char *segment = last_segment(c, href(response));
        const struct slice name = xml_value(property(response, "D:displayname"));
        const bool is_in_home = strcasestr(decoded(c, href(response)), decoded(c, slice_str(home))) != NULL;
        c->to = (struct upload_collection){web_resolve(c->web, href(response)),
                                           name.n ? arena_str(&c->arena, name) : segment,
                                           arena_str(&c->arena, xml_value(property(response, "A:calendar-color"))),
                                           !has_default && is_in_home && is_default(segment)};
        if (!is_own(c, response, owner, is_in_home)) {
            c->upload->report(c->upload, true, c->to.name, "left out, because it is not the user's own");
        } else if (!c->to.key) {
            upload_skip(c->upload, c->to.name, c->web->e->text);
        } else {
            has_default |= c->to.is_default;
            rc = upload_sync(c->upload, c->to, &c->server);
        }
    }
    return rc;
}

/* ---- discovery ---- */

static int resource_read(struct client *c, const char *path, const struct xml_node **response_r)
{
    const char *names = web_link(c->web, "<D:resourcetype/><D:current-user-principal/><%s/>", c->dialect->home_set);
    int rc = propfind(c, path, false, names, response_r);
    *response_r = xml_child(*response_r, "D:response");
    return rc;
}

static int homes_copy(struct client *c, bool is_shared_login)
{
    const struct xml_node *at = NULL;
    const char *start = c->web->path;
    int rc = strcmp(start, "/") == 0 ? resource_read(c, c->dialect->well_known, &at) : ERR_NOTFOUND;
    if (rc == ERR_NOTFOUND || rc == ERR_PROTOCOL)
        rc = resource_read(c, start, &at);
    if (xml_child(property(at, "D:resourcetype"), c->dialect->type))
        return home_copy(c, c->web->path);
    const struct slice principal = href(property(at, "D:current-user-principal"));
    if (!property(at, c->dialect->home_set) && principal.n && !is_shared_login)
        rc = resource_read(c, arena_str(&c->arena, principal), &at);
    if (rc == 0 && href(property(at, c->dialect->home_set)).n == 0)
        return err_set(c->web->e, ERR_NOTFOUND, "%s names no %s: give the URL of the user's principal", c->web->path,
                       strchr(c->dialect->home_set, ':') + 1);
    XML_EACH(home, property(at, c->dialect->home_set), "D:href")
        rc = rc ? rc : home_copy(c, arena_str(&c->arena, xml_value(home)));
    return rc;
}

int groupware_dav_read(struct upload *u, struct web *w, bool is_shared_login)
{
    struct client c = {
        .server = {w, entries_list, entries_copy}, .upload = u, .web = w, .dialect = &dialects[u->is_contacts]};
    int rc = homes_copy(&c, is_shared_login);
    arena_close(&c.arena);
    return rc;
}
