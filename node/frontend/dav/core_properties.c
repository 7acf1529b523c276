/* The live properties of WebDAV, CalDAV and CardDAV. On the request's coroutine. */
#include "base/utc.h"
#include "node/frontend/dav/conditions.h"
#include "node/frontend/dav/listing.h"
#include "node/frontend/dav/methods.h"
#include "node/identity/sharing/colleagues.h"

static int text_put(const struct dav_get *g, struct slice text)
{
    xml_put_text(g->out, text);
    return text.n ? 200 : 404;
}

static int number_put(const struct dav_get *g, uint64_t n)
{
    buf_append_u64(g->out, n);
    return 200;
}

static int href_put(const struct dav_get *g, const char *tree, uint64_t account, const char *rest)
{
    buf_printf(g->out, "<D:href>%s%s</D:href>", dav_account_href(g->request, tree, account), rest);
    return 200;
}

/* ---- items ---- */

static int etag_get(const struct dav_get *g)
{
    char etag[DAV_USER_ETAG_SIZE];
    return text_put(g, slice_str(dav_etag(g->request, g->resource, etag)));
}

/* Without the listing of a report, which prepares the data, it comes whole. */
static int data_get(const struct dav_get *g)
{
    AUTO_BUF data = {};
    if (g->asked)
        dav_item_record(g->request, g->resource);
    if (!g->asked || g->resource->data.n)
        return text_put(g, g->resource->data);
    return dav_item_read(g->request, g->resource, &data) == 0 ? text_put(g, buf_slice(&data)) : 500;
}

static int length_get(const struct dav_get *g)
{
    AUTO_BUF data = {};
    if (dav_item_is_whole(g->request, g->resource))
        return number_put(g, g->resource->item.size);
    return dav_item_read(g->request, g->resource, &data) == 0 ? number_put(g, buf_len(&data)) : 500;
}

static int modified_get(const struct dav_get *g)
{
    char date[UTC_TEXT_SIZE];
    if (!g->resource->item.modified_ms)
        return 404;
    return text_put(g, slice_str(utc_text(g->resource->item.modified_ms, UTC_HTTP, date)));
}

static int schedule_tag_get(const struct dav_get *g)
{
    buf_append_byte(g->out, '"');
    int status = text_put(g, dav_item_schedule_tag(g->request, g->resource));
    buf_append_byte(g->out, '"');
    return status;
}

/* ---- collections ---- */

static int collection_name_get(const struct dav_get *g)
{
    static const char *const names[DAV_ID_CREATED] = {[DAV_ID_HOME] = "Outbox",
                                                      [DAV_ID_CALENDAR] = "Calendar",
                                                      [DAV_ID_TASKS] = "Tasks",
                                                      [DAV_ID_INBOX] = "Inbox",
                                                      [DAV_ID_CONTACTS] = "Contacts"};
    const struct dav_collection *c = &g->resource->collection;
    struct store_account owner;
    if (c->account != g->resource->home && store_account_get(dav_view(g->request), c->account, &owner) == 0) {
        xml_put_text(g->out, colleague_name(dav_view(g->request), &owner));
        buf_append_str(g->out, ": ");
    }
    return text_put(g, c->id < DAV_ID_CREATED ? slice_str(names[c->id]) : c->name);
}

static int token_get(const struct dav_get *g)
{
    char token[DAV_USER_TOKEN_SIZE];
    return text_put(g, slice_str(dav_token(g->request, g->resource, token)));
}

static int components_get(const struct dav_get *g)
{
    static const char *const names[] = {"VEVENT", "VTODO", "VJOURNAL", "VFREEBUSY"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (g->resource->collection.components & ical_type_of(slice_str(names[i])))
            buf_printf(g->out, "<C:comp name=\"%s\"/>", names[i]);
    return 200;
}

static int zone_set(struct dav_request *, const struct xml_node *value, Merlion__DavWrite *)
{
    return !value || dav_zone_is_valid(xml_value(value)) ? 200 : 403;
}

static int self_get(const struct dav_get *g)
{
    dav_href_put(g->out, g->resource);
    return 200;
}

static int size_max_get(const struct dav_get *g)
{
    return number_put(g, DAV_ITEM_MAX);
}

static int instances_max_get(const struct dav_get *g)
{
    return number_put(g, ICAL_INSTANCES_MAX);
}

static int attendees_max_get(const struct dav_get *g)
{
    return number_put(g, ICAL_ATTENDEES_MAX);
}

/* RFC 4331. The quota is the account's, so it includes mail. */
static int quota_get(const struct dav_get *g)
{
    struct store_account a;
    if (g->resource->level != DAV_LEVEL_OWNER || store_account_get(dav_view(g->request), g->request->user, &a) != 0)
        return 404;
    if (!xml_is(g->asked, "D:quota-available-bytes"))
        return number_put(g, a.used_bytes);
    return a.quota_bytes ? number_put(g, a.quota_bytes > a.used_bytes ? a.quota_bytes - a.used_bytes : 0) : 404;
}

/* ---- principals ---- */

static int user_get(const struct dav_get *g)
{
    return href_put(g, "principals", g->request->user, "");
}

static int owner_get(const struct dav_get *g)
{
    return g->resource->collection.account ? href_put(g, "principals", g->resource->collection.account, "") : 200;
}

static int calendars_get(const struct dav_get *g)
{
    return href_put(g, "calendars", g->resource->home, "");
}

static int addressbooks_get(const struct dav_get *g)
{
    return href_put(g, "addressbooks", g->resource->home, "");
}

static int inbox_get(const struct dav_get *g)
{
    return href_put(g, "calendars", g->resource->home, "inbox/");
}

static int outbox_get(const struct dav_get *g)
{
    return href_put(g, "calendars", g->resource->home, "outbox/");
}

static int default_calendar_get(const struct dav_get *g)
{
    return href_put(g, "calendars", g->resource->home, "default/");
}

static int account_name_get(const struct dav_get *g)
{
    struct store_account a;
    struct store_view *v = dav_view(g->request);
    return store_account_get(v, g->resource->home, &a) == 0 ? text_put(g, colleague_name(v, &a)) : 404;
}

// clang-format off
#define COLLATION(prefix, name) "<" prefix ":supported-collation>i;" name "</" prefix ":supported-collation>"
#define COLLATIONS(prefix) COLLATION(prefix, "ascii-casemap") COLLATION(prefix, "octet") COLLATION(prefix, "unicode-casemap")
#define VCARD(version) "<CR:address-data-type content-type=\"text/vcard\" version=\"" version "\"/>"

const struct dav_property dav_core_properties[] = {
    {"D:getetag", DAV_ITEMS | DAV_COLLECTIONS, DAV_ALLPROP, .get = etag_get},
    {"C:calendar-data", DAV_EVENT, .get = data_get},
    {"CR:address-data", DAV_CONTACT, .get = data_get},
    {"D:getcontenttype", DAV_EVENT, DAV_ALLPROP, .constant = DAV_TYPE_CALENDAR},
    {"D:getcontenttype", DAV_CONTACT, DAV_ALLPROP, .constant = DAV_TYPE_VCARD},
    {"D:getcontenttype", DAV_ANY, DAV_ALLPROP, .constant = "httpd/unix-directory"},
    {"D:getcontentlength", DAV_ITEMS, DAV_ALLPROP, .get = length_get},
    {"D:getlastmodified", DAV_ITEMS, DAV_ALLPROP, .get = modified_get},
    {"C:schedule-tag", DAV_EVENT, .get = schedule_tag_get},

    {"D:resourcetype", DAV_ITEMS, DAV_ALLPROP, .constant = ""},
    {"D:resourcetype", DAV_INBOX, DAV_ALLPROP, .constant = "<D:collection/><C:schedule-inbox/>"},
    {"D:resourcetype", DAV_OUTBOX, DAV_ALLPROP, .constant = "<D:collection/><C:schedule-outbox/>"},
    {"D:resourcetype", DAV_PRINCIPAL, DAV_ALLPROP, .constant = "<D:collection/><D:principal/>"},
    {"D:resourcetype", DAV_ROOT | DAV_PRINCIPALS | DAV_HOMES, DAV_ALLPROP, .constant = "<D:collection/>"},

    {"D:displayname", DAV_COLLECTIONS | DAV_OUTBOX, DAV_ALLPROP | DAV_STORED, .get = collection_name_get},
    {"D:sync-token", DAV_COLLECTIONS, .get = token_get},
    {"CS:getctag", DAV_COLLECTIONS, .get = token_get},
    {"D:supported-report-set", DAV_ANY, .get = dav_reports_get},
    {"D:add-member", DAV_CALENDAR | DAV_ADDRESSBOOK, .get = self_get},
    {"D:quota-used-bytes", DAV_HOMES | DAV_COLLECTIONS, .get = quota_get},
    {"D:quota-available-bytes", DAV_HOMES | DAV_COLLECTIONS, .get = quota_get},
    {"C:supported-calendar-component-set", DAV_CALENDAR | DAV_INBOX, .get = components_get},
    {"C:supported-calendar-data", DAV_CALENDAR | DAV_INBOX, .constant = "<C:calendar-data content-type=\"text/calendar\" version=\"2.0\"/>"},
    {"C:supported-collation-set", DAV_CALENDAR | DAV_INBOX, .constant = COLLATIONS("C")},
    {"C:calendar-timezone", DAV_CALENDAR, DAV_STORED, .set = zone_set},
    {"C:schedule-calendar-transp", DAV_CALENDAR, DAV_STORED, .constant = "<C:opaque/>"},
    {"C:schedule-default-calendar-URL", DAV_INBOX, .get = default_calendar_get},
    {"C:max-resource-size", DAV_CALENDAR, .get = size_max_get},
    {"C:max-instances", DAV_CALENDAR, .get = instances_max_get},
    {"C:max-attendees-per-instance", DAV_CALENDAR, .get = attendees_max_get},
    {"CR:supported-address-data", DAV_ADDRESSBOOK, .constant = VCARD("3.0") VCARD("4.0")},
    {"CR:supported-collation-set", DAV_ADDRESSBOOK, .constant = COLLATIONS("CR")},
    {"CR:max-resource-size", DAV_ADDRESSBOOK, .get = size_max_get},

    {"D:current-user-principal", DAV_ANY, .get = user_get},
    {"D:principal-collection-set", DAV_ANY, .constant = "<D:href>/dav/principals/</D:href>"},
    {"D:owner", DAV_ANY, .get = owner_get},
    {"D:displayname", DAV_PRINCIPAL | DAV_HOMES, DAV_ALLPROP, .get = account_name_get},
    {"D:principal-URL", DAV_PRINCIPAL, .get = owner_get},
    {"C:calendar-home-set", DAV_PRINCIPAL, .get = calendars_get},
    {"CR:addressbook-home-set", DAV_PRINCIPAL, .get = addressbooks_get},
    {"C:schedule-inbox-URL", DAV_PRINCIPAL, .get = inbox_get},
    {"C:schedule-outbox-URL", DAV_PRINCIPAL, .get = outbox_get},
    {0},
};
