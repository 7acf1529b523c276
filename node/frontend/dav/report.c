/* REPORT (RFC 3253 section 3.6): the table of reports. On the request's coroutine. */
#include "node/frontend/dav/methods.h"
#include "node/frontend/dav/sharing.h"

static const struct report {
    const char *name;
    void (*serve)(struct dav_request *r);
    unsigned types;
    bool reads_items;
} reports[] = {
    {"D:sync-collection", dav_sync_collection, DAV_COLLECTIONS, true},
    {"C:calendar-multiget", dav_multiget, DAV_CALENDAR_HOME | DAV_CALENDAR | DAV_INBOX | DAV_EVENT, true},
    {"C:calendar-query", dav_calendar_query, DAV_CALENDAR | DAV_INBOX | DAV_EVENT, true},
    {"CR:addressbook-multiget", dav_multiget, DAV_CARDDAV, true},
    {"CR:addressbook-query", dav_addressbook_query, DAV_ADDRESSBOOK | DAV_CONTACT, true},
    {"D:expand-property", dav_expand_property, DAV_ANY & ~DAV_ITEMS, false},
    {"C:free-busy-query", dav_free_busy_query, DAV_CALENDAR_HOME | DAV_CALENDAR, false},
    {"D:acl-principal-prop-set", dav_acl_principal_prop_set, DAV_ANY, false},
    {"D:principal-match", dav_principal_match, DAV_ROOT | DAV_PRINCIPALS, false},
    {"D:principal-property-search", dav_principal_property_search, DAV_ANY, false},
    {"D:principal-search-property-set", dav_principal_search_property_set, DAV_ROOT | DAV_PRINCIPALS | DAV_PRINCIPAL,
     false},
    {"CS:calendarserver-principal-search", dav_principal_token_search, DAV_ROOT | DAV_PRINCIPALS | DAV_PRINCIPAL,
     false},
    {0},
};

int dav_reports_get(const struct dav_get *g)
{
    for (const struct report *report = reports; report->name; report++)
        if (report->types & g->resource->type)
            buf_printf(g->out, "<D:supported-report><D:report><%s/></D:report></D:supported-report>", report->name);
    return 200;
}

void dav_report(struct dav_request *r)
{
    const struct report *report = reports;
    while (report->name && !(xml_is(r->xml, report->name) && report->types & r->target.type))
        report++;
    if (!r->xml)
        dav_refuse(r, 400, "a REPORT needs a body");
    else if (!report->name)
        dav_refuse_condition(r, 403, "D:supported-report", NULL, "this resource does not support that report");
    else if (!report->reads_items || dav_require(r, &r->target, DAV_LEVEL_READ, "D:read"))
        report->serve(r);
}
