/* A client of Microsoft Graph v1.0 that copies a user's calendars and contact folders. It lists change keys, and fetches what is
 * new or changed. */
#include "base/json.h"
#include "base/percent.h"
#include "base/task.h"
#include "base/utc.h"
#include "ctl/groupware/graph_convert.h"
#include "ctl/groupware/sources.h"
#include "protocol/interchange/card.h"

enum { PAGES_MAX = 10000, ENTRIES_MAX = 500 * 1000, FOLDERS_MAX = 1000, SINGLE_FETCHES_MAX = 20 };
enum { INSTANCES_DAYS = 800 }; /* enough to see daylight saving time */

struct client {
    struct upload_server server;
    struct upload *upload;
    struct web *web;
    const char *user, *items; /* paths */
    const char *name;         /* of the collection */
    struct graph_user person;
};

static int object_get(struct client *c, const char *link, json_t **object_r)
{
    int rc =
        web_run(c->web, (struct web_request){.link = link, .header = "Prefer: outlook.body-content-type=\"text\""});
    const struct slice body = buf_slice(&c->web->body);
    *object_r = rc ? NULL : json_parse(body, JSON_ALLOW_NUL);
    return rc || json_is_object(*object_r) ? rc : err_set(c->web->e, ERR_PROTOCOL, "the response of Graph is not JSON");
}

static int pages_walk(struct client *c, const char *link, int (*each)(struct client *c, json_t *value, json_t *arg),
                      json_t *arg)
{
    int rc = 0;
    for (unsigned n = 0; link[0] && rc == 0 && !c->upload->status; n++) {
        json_auto_t *page;
        rc = object_get(c, link, &page);
        const json_t *values = json_object_get(page, "value");
        if (rc == 0 && (!json_is_array(values) || n == PAGES_MAX))
            rc = err_set(c->web->e, ERR_PROTOCOL, "the list from Graph is malformed or has no end");
        for (size_t i = 0; i < json_array_size(values) && rc == 0; i++)
            rc = each(c, json_array_get(values, i), arg);
        link = web_link(c->web, "%s", json_get_text(page, "@odata.nextLink"));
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
    AUTO_BUF id = {};
    percent_encode(slice_str(json_get_text(object, "id")), PERCENT_UNRESERVED "=", &id);
    return web_link(c->web, "%s/%s%s", base, buf_terminate(&id), rest);
}

/* Reports an error that concerns only this item or collection. */
static int failure_take(struct client *c, int rc, const char *what)
{
    if (!web_can_continue(c->web, rc))
        return rc;
    upload_skip(c->upload, what, c->web->e->text);
    return 0;
}

/* ---- items ---- */

static const char *title_of(const struct client *c, const json_t *value)
{
    return json_get_text(value, c->upload->is_contacts ? "displayName" : "subject");
}

/* The collection, and an event's date. */
static const char *origin_of(struct client *c, const json_t *value)
{
    const char *date = json_get_text(json_object_get(value, "start"), "dateTime");
    return web_link(c->web, "%s%s%.10s", c->name, date[0] ? ", " : "", date);
}

static const char *label_of(struct client *c, const json_t *entry)
{
    return web_link(c->web, "%s, \"%s\" (id %s)", origin_of(c, entry), title_of(c, entry), json_get_text(entry, "id"));
}

/* If only the photo fails, the contact loses its version, so that each pass tries again. */
static int contact_read(struct client *c, json_t *contact, json_t *entry, struct arena *a,
                        struct interchange_item *item)
{
    struct ical_node *card = graph_contact_convert(a, contact);
    int rc = web_run(c->web, (struct web_request){.link = link_of(c, c->items, contact, "/photo/$value")});
    if (rc == 0 && buf_len(&c->web->body) && !card_photo_set(card, buf_slice(&c->web->body))) {
        upload_omit(c->upload, label_of(c, entry), "the photo is too large, and left out");
        json_object_del(entry, "version");
    }
    item->uid = ical_value(card, "UID");
    item->text = ical_written(card);
    if (rc == 0 || rc == ERR_NOTFOUND)
        return 0;
    json_object_del(entry, "version");
    return failure_take(c, rc, web_link(c->web, "%s: the photo", label_of(c, entry)));
}

static const char *zone_of(struct client *c, const json_t *event)
{
    const json_t *range = json_object_get(json_object_get(event, "recurrence"), "range");
    const char *names[] = {json_get_text(range, "recurrenceTimeZone"), json_get_text(event, "originalStartTimeZone")},
               *zone = "";
    for (size_t i = 0; range && i < 2 && !zone[0]; i++) {
        json_t *found =
            upload_lookup(c->upload, "zone", strcmp(names[i], "tzone://Microsoft/Utc") == 0 ? "UTC" : names[i]);
        zone = web_link(c->web, "%s", json_get_text(found, "name"));
        json_decref(found);
    }
    return zone;
}

/* They show the time zone of a series. Without them, it is guessed. */
static int instances_read(struct client *c, const char *events, json_t *series)
{
    char from[UTC_TEXT_SIZE], to[UTC_TEXT_SIZE];
    int64_t start_s;
    (void)graph_time_read(json_get_text(json_object_get(series, "start"), "dateTime"), &start_s);
    const char *query = web_link(c->web, "/instances?$select=type,start&$top=999&startDateTime=%s&endDateTime=%s",
                                 utc_text(start_s * 1000, UTC_RFC3339, from),
                                 utc_text((start_s + INSTANCES_DAYS * ICAL_DAY_S) * 1000, UTC_RFC3339, to));
    json_object_set_new(series, "instances", json_array());
    int rc = pages_walk(c, link_of(c, events, series, query), collect, json_object_get(series, "instances"));
    return web_can_continue(c->web, rc) && c->web->status < 500 ? 0 : rc;
}

/* Each exception of a meeting has its own SEQUENCE. If that cannot be read, it gets the series'. */
static int sequence_read(struct client *c, const char *events, json_t *exception)
{
    json_auto_t *found;
    int rc = object_get(c, link_of(c, events, exception, "?$select=id&" GRAPH_SEQUENCE_EXPAND), &found);
    json_object_set(exception, GRAPH_SEQUENCE, json_object_get(found, GRAPH_SEQUENCE));
    return web_can_continue(c->web, rc) ? 0 : rc;
}

/* Only a request for the series itself has its exceptions, and they have the properties that it selects. */
static int event_read(struct client *c, json_t *event, struct arena *a, struct interchange_item *item)
{
    const char *events = web_link(c->web, "%s/events", c->user), *zone = zone_of(c, event);
    json_auto_t *series = NULL;
    int rc = 0;
    if (json_is_object(json_object_get(event, "recurrence")))
        rc = object_get(c, link_of(c, events, event, "?$select=" GRAPH_SERIES_FIELDS "&$expand=exceptionOccurrences"),
                        &series);
    json_object_update(event, series);
    json_t *exceptions = json_object_get(event, "exceptionOccurrences");
    const bool is_meeting = json_array_size(json_object_get(event, "attendees")) > 0;
    if (rc == 0)
        rc = pages_walk(c, json_get_text(event, "exceptionOccurrences@odata.nextLink"), collect, exceptions);
    for (size_t i = 0; i < json_array_size(exceptions) && is_meeting && rc == 0; i++)
        rc = sequence_read(c, events, json_array_get(exceptions, i));
    if (rc == 0 && series && !zone[0] && !json_get_bool(event, "isAllDay"))
        rc = instances_read(c, events, event);
    if (rc == 0)
        graph_event_convert(a, event, &c->person, zone, item);
    return rc;
}

/* wanted: entries by id. Takes this one out. */
static int item_copy(struct client *c, json_t *value, json_t *wanted)
{
    json_t *entry = json_object_get(wanted, json_get_text(value, "id"));
    struct interchange_item item = {0};
    AUTO_ARENA a = {};
    if (!entry)
        return 0;
    int rc = c->upload->is_contacts ? contact_read(c, value, entry, &a, &item) : event_read(c, value, &a, &item);
    item.title = slice_str(title_of(c, value));
    if (rc == 0)
        upload_item(c->upload, entry, origin_of(c, value), &item);
    else
        rc = failure_take(c, rc, label_of(c, entry));
    json_object_del(wanted, json_get_text(entry, "id"));
    return rc;
}

/* Pages need fewer requests, but they have the known items too, and one odd item can spoil a page. */
static int items_copy(struct upload_server *s, const json_t *entries, size_t listed)
{
    struct client *c = container_of(s, struct client, server);
    const char *query = c->upload->is_contacts ? "" : "?" GRAPH_SEQUENCE_EXPAND;
    json_auto_t *wanted = json_object();
    int rc = 0;
    for (size_t i = 0; i < json_array_size(entries); i++)
        json_object_set(wanted, json_get_text(json_array_get(entries, i), "id"), json_array_get(entries, i));
    if (json_object_size(wanted) > SINGLE_FETCHES_MAX + listed / 10)
        rc =
            pages_walk(c, web_link(c->web, "%s%s%c$top=100", c->items, query, query[0] ? '&' : '?'), item_copy, wanted);
    rc = web_can_continue(c->web, rc) ? 0 : rc;
    for (size_t i = 0; i < json_array_size(entries) && rc == 0 && !c->upload->status; i++) {
        json_t *value, *entry = json_array_get(entries, i);
        if (!json_get_text(entry, "id")[0] || !json_object_get(wanted, json_get_text(entry, "id")))
            continue;
        rc = object_get(c, link_of(c, c->items, entry, query), &value);
        if (rc == 0 && strcmp(json_get_text(value, "id"), json_get_text(entry, "id")) != 0)
            rc = err_set(c->web->e, ERR_PROTOCOL, "Graph sent another item");
        rc = rc ? failure_take(c, rc, label_of(c, entry)) : item_copy(c, value, wanted);
        json_decref(value);
    }
    return rc;
}

/* ---- collections ---- */

/* With the title, by which an unreadable item is reported. */
static int items_list(struct upload_server *s, json_t *entries)
{
    struct client *c = container_of(s, struct client, server);
    const char *title = c->upload->is_contacts ? "displayName" : "subject,start,hasAttachments";
    int rc = pages_walk(c, web_link(c->web, "%s?$select=id,changeKey,%s&$top=999", c->items, title), collect, entries);
    JSON_EACH(entry, entries) {
        if (rc == 0 && !json_get_text(entry, "id")[0])
            rc = err_set(c->web->e, ERR_PROTOCOL, "Graph lists an item without an id");
        if (json_get_bool(entry, "hasAttachments"))
            upload_omit(c->upload, web_link(c->web, "%s: the attachments", label_of(c, entry)),
                        "not copied from Microsoft 365");
    }
    return rc;
}

static int collection_copy(struct client *c, struct upload_collection to, const char *items)
{
    c->items = items;
    c->name = to.name = to.name[0] ? to.name : "Untitled";
    return upload_sync(c->upload, to, &c->server);
}

/* The list also has the calendars of colleagues. */
static int calendars_copy(struct client *c, json_t *list)
{
    const char *base = web_link(c->web, "%s/calendars", c->user);
    int rc = pages_walk(c, base, collect, list);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_get_bool(json_array_get(list, i), "isDefaultCalendar"))
            c->person.primary = json_get_text(json_object_get(json_array_get(list, i), "owner"), "address");
    c->person.known = upload_lookup(c->upload, "person", c->person.primary);
    for (size_t i = 0; i < json_array_size(list) && rc == 0; i++) {
        const json_t *calendar = json_array_get(list, i);
        const char *owner = json_get_text(json_object_get(calendar, "owner"), "address");
        const struct upload_collection to = {json_get_text(calendar, "id"), json_get_text(calendar, "name"),
                                             json_get_text(calendar, "hexColor"),
                                             json_get_bool(calendar, "isDefaultCalendar")};
        if (strchr(owner, '@') && strchr(c->person.primary, '@') && !graph_own_address(&c->person, owner))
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
    if (rc == ERR_PROTOCOL && !c->upload->only_checks)
        rc = failure_take(c, rc, "The contact folders");
    if (rc == 0)
        rc = collection_copy(c, (struct upload_collection){top, "Contacts", NULL, true}, top);
    for (size_t i = 0; i < json_array_size(list) && rc == 0; i++) {
        const json_t *folder = json_array_get(list, i);
        if (i == FOLDERS_MAX)
            return err_set(c->web->e, ERR_TOOBIG, "there are too many contact folders");
        rc = pages_walk(c, link_of(c, base, folder, "/childFolders"), collect, list);
        rc = failure_take(c, rc, web_link(c->web, "The folders in %s", json_get_text(folder, "displayName")));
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
    struct client c = {.server = {w, items_list, items_copy},
                       .upload = u,
                       .web = w,
                       .user = w->path,
                       .person = {.account = u->user, .primary = ""}};
    json_auto_t *list = json_array();
    int rc = (u->is_contacts ? folders_copy : calendars_copy)(&c, list);
    json_decref(c.person.known);
    return rc;
}
