/* A client of Microsoft Graph v1.0 that copies a user's calendars and contact folders. It lists change keys, and fetches what is
 * new or changed. */
#include "base/json.h"
#include "base/percent.h"
#include "ctl/groupware/graph_convert.h"
#include "ctl/groupware/sources.h"
#include "protocol/interchange/card.h"

enum { PAGES_MAX = 10000, ENTRIES_MAX = 500 * 1000, FOLDERS_MAX = 1000, SINGLE_FETCHES_MAX = 20 };

struct client {
    struct upload *upload;
    struct web *web;
    const char *user, *items; /* paths */
    const char *name;         /* of the collection */
};

static int object_get(struct client *c, const char *link, json_t **object_r)
{
    int rc =
        web_run(c->web, (struct web_request){.link = link, .header = "Prefer: outlook.body-content-type=\"text\""});
    const struct slice body = buf_slice(&c->web->body);
    *object_r = rc ? NULL : json_loadb((const char *)body.p, body.n, JSON_ALLOW_NUL, NULL);
    return rc || *object_r ? rc : err_set(c->web->e, ERR_PROTOCOL, "the response of Graph is not JSON");
}

static int pages_walk(struct client *c, const char *link, int (*each)(struct client *c, json_t *value, json_t *arg),
                      json_t *arg)
{
    int rc = 0;
    for (unsigned n = 0; link[0] && rc == 0 && !c->upload->status; n++) {
        json_t *page;
        rc = object_get(c, link, &page);
        const json_t *values = json_object_get(page, "value");
        if (rc == 0 && (!json_is_array(values) || n == PAGES_MAX))
            rc = err_set(c->web->e, ERR_PROTOCOL, "the list from Graph is malformed or has no end");
        for (size_t i = 0; i < json_array_size(values) && rc == 0; i++)
            rc = each(c, json_array_get(values, i), arg);
        link = web_link(c->web, "%s", json_get_text(page, "@odata.nextLink"));
        json_decref(page);
    }
    return rc;
}

static int collect(struct client *c, json_t *value, json_t *list)
{
    json_object_set(value, "version", json_object_get(value, "changeKey"));
    json_array_append(list, value);
    return json_array_size(list) > ENTRIES_MAX ? err_set(c->web->e, ERR_TOOBIG, "it has too many items") : 0;
}

static const char *link_of(struct client *c, const char *base, const json_t *object, const char *rest)
{
    struct buf id = {0};
    percent_encode(slice_str(json_get_text(object, "id")), PERCENT_UNRESERVED "=", &id);
    buf_append_byte(&id, 0);
    const char *link = web_link(c->web, "%s/%s%s", base, (const char *)buf_slice(&id).p, rest);
    buf_close(&id);
    return link;
}

/* Reports an error that concerns only this item or collection. */
static int failure_take(struct client *c, int rc, const char *what)
{
    if (!web_can_continue(c->web, rc))
        return rc;
    upload_skip(c->upload, web_link(c->web, "%s%s%s", c->name, what[0] ? ", " : "", what), c->web->e->text);
    return 0;
}

/* ---- items ---- */

static int contact_read(struct client *c, json_t *contact, struct arena *a, struct interchange_item *item)
{
    struct ical_node *card = graph_contact_convert(a, contact);
    int rc = web_run(c->web, (struct web_request){.link = link_of(c, c->items, contact, "/photo/$value")});
    if (rc == 0 && buf_len(&c->web->body) && !card_photo_set(card, buf_slice(&c->web->body)))
        c->upload->report(c->upload, true, json_get_text(contact, "displayName"),
                          "the photo is too large, and left out");
    item->uid = ical_value(card, "UID");
    item->text = ical_written(card);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static const char *zone_of(struct client *c, const json_t *event)
{
    const json_t *range = json_object_get(json_object_get(event, "recurrence"), "range");
    const char *names[] = {json_get_text(range, "recurrenceTimeZone"), json_get_text(event, "originalStartTimeZone")},
               *zone = "";
    for (size_t i = 0; range && i < 2 && !zone[0]; i++)
        zone = upload_zone_name(c->upload, &c->web->arena,
                                strcmp(names[i], "tzone://Microsoft/Utc") == 0 ? "UTC" : names[i]);
    return zone;
}

/* Only a request for the series itself has its exceptions, and they have the properties that it selects. */
static int event_read(struct client *c, json_t *event, struct arena *a, struct interchange_item *item)
{
    json_t *series = NULL;
    int rc = 0;
    if (json_is_object(json_object_get(event, "recurrence")))
        rc = object_get(c,
                        link_of(c, web_link(c->web, "%s/events", c->user), event,
                                "?$select=" GRAPH_SERIES_FIELDS "&$expand=exceptionOccurrences"),
                        &series);
    if (rc == 0)
        graph_event_convert(a, series ? series : event, c->upload->user, zone_of(c, event), item);
    json_decref(series);
    return rc;
}

/* wanted: entries by id. Takes this one out. */
static int item_copy(struct client *c, json_t *value, json_t *wanted)
{
    const char *title = json_get_text(value, c->upload->is_contacts ? "displayName" : "subject");
    const json_t *entry = json_object_get(wanted, json_get_text(value, "id"));
    struct interchange_item item = {.title = slice_str(title)};
    struct arena a = {0};
    if (!entry)
        return 0;
    int rc = (c->upload->is_contacts ? contact_read : event_read)(c, value, &a, &item);
    if (rc == 0)
        upload_item(c->upload, entry, c->name, &item);
    json_object_del(wanted, json_get_text(value, "id"));
    arena_close(&a);
    return failure_take(c, rc, title);
}

/* Pages need fewer requests, but one odd item can spoil a page. */
static int items_copy(struct client *c, const json_t *entries)
{
    json_t *wanted = json_object();
    int rc = 0;
    for (size_t i = 0; i < json_array_size(entries); i++)
        json_object_set(wanted, json_get_text(json_array_get(entries, i), "id"), json_array_get(entries, i));
    if (json_object_size(wanted) > SINGLE_FETCHES_MAX)
        rc = pages_walk(c, web_link(c->web, "%s?$top=100", c->items), item_copy, wanted);
    rc = web_can_continue(c->web, rc) ? 0 : rc;
    for (size_t i = 0; i < json_array_size(entries) && rc == 0 && !c->upload->status; i++) {
        json_t *value, *entry = json_array_get(entries, i);
        if (!json_object_get(wanted, json_get_text(entry, "id")))
            continue;
        rc = object_get(c, link_of(c, c->items, entry, ""), &value);
        if (rc == 0 && strcmp(json_get_text(value, "id"), json_get_text(entry, "id")) != 0)
            rc = err_set(c->web->e, ERR_PROTOCOL, "Graph sent another item");
        rc = rc ? failure_take(c, rc, json_get_text(entry, "id")) : item_copy(c, value, wanted);
        json_decref(value);
    }
    json_decref(wanted);
    return rc;
}

/* ---- collections ---- */

static int collection_copy(struct client *c, struct upload_collection to, const char *items)
{
    if (c->upload->only_checks || !upload_collection(c->upload, to))
        return 0;
    c->items = items;
    c->name = to.name;
    json_t *entries = json_array();
    int rc = pages_walk(c, web_link(c->web, "%s?$select=id,changeKey&$top=999", items), collect, entries);
    json_t *wanted = upload_select(c->upload, rc ? NULL : entries);
    if (rc == 0)
        rc = items_copy(c, wanted);
    if (rc == 0)
        upload_prune(c->upload, to.name);
    json_decref(entries);
    json_decref(wanted);
    return failure_take(c, rc, "");
}

/* The list also has the calendars of colleagues. */
static int calendars_copy(struct client *c, json_t *list)
{
    const char *base = web_link(c->web, "%s/calendars", c->user), *user = "";
    int rc = pages_walk(c, base, collect, list);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_get_bool(json_array_get(list, i), "isDefaultCalendar"))
            user = json_get_text(json_object_get(json_array_get(list, i), "owner"), "address");
    for (size_t i = 0; i < json_array_size(list) && rc == 0; i++) {
        const json_t *calendar = json_array_get(list, i);
        const char *owner = json_get_text(json_object_get(calendar, "owner"), "address");
        const struct upload_collection to = {json_get_text(calendar, "id"), json_get_text(calendar, "name"),
                                             json_get_text(calendar, "hexColor"),
                                             json_get_bool(calendar, "isDefaultCalendar")};
        if (owner[0] && user[0] && strcasecmp(owner, user) != 0)
            c->upload->report(c->upload, true, to.name, "left out, because it is not the user's own");
        else
            rc = collection_copy(c, to, link_of(c, base, calendar, "/events"));
    }
    return rc;
}

static int folders_copy(struct client *c, json_t *list)
{
    const char *base = web_link(c->web, "%s/contactFolders", c->user), *top = web_link(c->web, "%s/contacts", c->user);
    int rc = pages_walk(c, base, collect, list);
    if (rc == 0)
        rc = collection_copy(c, (struct upload_collection){top, "Contacts", NULL, true}, top);
    for (size_t i = 0; i < json_array_size(list) && rc == 0; i++) {
        const json_t *folder = json_array_get(list, i);
        rc = i < FOLDERS_MAX ? pages_walk(c, link_of(c, base, folder, "/childFolders"), collect, list)
                             : err_set(c->web->e, ERR_TOOBIG, "there are too many contact folders");
        if (rc == 0)
            rc = collection_copy(c,
                                 (struct upload_collection){.key = json_get_text(folder, "id"),
                                                            .name = json_get_text(folder, "displayName")},
                                 link_of(c, base, folder, "/contacts"));
    }
    return rc;
}

int groupware_graph_read(struct upload *u, struct web *w)
{
    struct client c = {.upload = u, .web = w, .user = w->path};
    json_t *list = json_array();
    int rc = (u->is_contacts ? folders_copy : calendars_copy)(&c, list);
    json_decref(list);
    return rc;
}
