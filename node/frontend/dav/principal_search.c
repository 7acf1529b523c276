/* The reports that find principals: RFC 3744 sections 9.3 to 9.5, and calendarserver-principal-search. On the request's coroutine. */
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/room.h"
#include "protocol/jmap/query.h"

enum { RESULTS_MAX = 1000, CRITERIA_MAX = 32 };

enum field { FIELD_NAME = 1, FIELD_ADDRESS = 2, FIELD_TYPE = 4 };
static const struct {
    const char *property, *description;
    enum field field;
} searchable[] = {
    {"D:displayname", "Display name", FIELD_NAME},
    {"C:calendar-user-address-set", "Calendar address", FIELD_ADDRESS},
    {"CS:email-address-set", "Email address", FIELD_ADDRESS},
    {"C:calendar-user-type", "INDIVIDUAL or ROOM", FIELD_TYPE},
};
enum { SEARCHABLE_N = sizeof searchable / sizeof *searchable };

struct criterion {
    unsigned fields; /* of which one must match */
    struct slice text;
    bool at_start, is_whole;
    uint64_t addressee; /* whose calendar address the text is */
};

struct search {
    struct dav_request *request;
    struct criterion criteria[CRITERIA_MAX];
    size_t criterion_n; /* may exceed CRITERIA_MAX */
    bool any_of;
    const char *type; /* NULL: any */
    uint64_t *found, found_n, limit;
};

bool dav_principal_report_begin(struct dav_request *r, int status, const char *root)
{
    struct slice depth = dav_header(r, "Depth");
    if (depth.n && !slice_eq(depth, SLICE_LITERAL("0")))
        return dav_refuse(r, 400, "this report needs Depth: 0");
    dav_xml_begin(r, status, root);
    return true;
}

static void principal_respond(struct dav_request *r, uint64_t account, enum dav_level level)
{
    struct dav_resource principal;
    if (dav_flush(r) && dav_resolve(r, slice_str(dav_principal_href(r, account, level)), &principal))
        dav_response_put(r, &principal, r->xml);
}

static void criterion_add(struct search *s, unsigned fields, const struct xml_node *match)
{
    struct store_account a;
    struct criterion c = {fields, xml_value(match), xml_attribute_is(match, "match-type", "starts-with"),
                          xml_attribute_is(match, "match-type", "equals"), 0};
    if (++s->criterion_n > CRITERIA_MAX)
        return;
    if (fields & FIELD_ADDRESS && slice_istarts(c.text, SLICE_LITERAL("mailto:")))
        c.text = slice_from(c.text, strlen("mailto:"));
    if (fields & FIELD_ADDRESS && colleague_find(dav_view(s->request), s->request->user, c.text, &a))
        c.addressee = a.id;
    s->criteria[s->criterion_n - 1] = c;
}

static bool field_matches(const struct criterion *c, enum field field, struct slice value)
{
    return c->fields & field && (!c->is_whole || value.n == c->text.n) &&
           jmap_text_has(c->at_start ? slice_first(value, c->text.n) : value, c->text);
}

static bool account_matches(const struct search *s, const struct store_account *a)
{
    struct store_view *v = dav_view(s->request);
    struct slice name = colleague_name(v, a);
    struct slice type = slice_str(room_get(v, a->id, NULL) ? "ROOM" : "INDIVIDUAL");
    size_t matches = 0;
    if (s->type && !slice_ieq(type, slice_str(s->type)))
        return false;
    for (const struct criterion *c = s->criteria; c < s->criteria + s->criterion_n; c++)
        matches += c->addressee == a->id || field_matches(c, FIELD_NAME, name) ||
                   field_matches(c, FIELD_ADDRESS, a->address) || field_matches(c, FIELD_TYPE, type);
    return matches == s->criterion_n || (s->any_of && matches > 0);
}

static bool account_visit(void *arg, const struct store_account *a)
{
    struct search *s = arg;
    if (account_matches(s, a))
        s->found[s->found_n++] = a->id;
    return s->found_n <= s->limit && request_yield(&s->request->base);
}

static void search_run(struct search *s)
{
    struct dav_request *r = s->request;
    const struct xml_node *limit = xml_child(r->xml, xml_child(r->xml, "D:limit") ? "D:limit" : "CS:limit");
    if (s->criterion_n > CRITERIA_MAX) {
        dav_refuse(r, 403, dav_printf(r, "a search may have at most %d criteria", CRITERIA_MAX));
        return;
    }
    if (!dav_principal_report_begin(r, 207, "D:multistatus"))
        return;
    if (slice_u64(xml_value(xml_child(limit, NULL)), RESULTS_MAX, &s->limit) != 0)
        s->limit = RESULTS_MAX;
    s->found = arena_alloc(r->arena, (s->limit + 1) * sizeof *s->found);
    colleague_each(dav_view(r), r->user, SLICE_LITERAL(""), account_visit, s);
    for (size_t i = 0; i < s->found_n && i < s->limit; i++)
        principal_respond(r, s->found[i], DAV_LEVEL_OWNER);
    if (s->found_n > s->limit)
        dav_response_status_put(r, &r->target, 507, "D:number-of-matches-within-limits");
    dav_end(r);
}

static unsigned field_of(const struct xml_node *property)
{
    for (size_t i = 0; i < SEARCHABLE_N; i++)
        if (xml_is(property, searchable[i].property))
            return searchable[i].field;
    return 0;
}

void dav_principal_property_search(struct dav_request *r)
{
    struct search s = {
        .request = r, .any_of = xml_attribute_is(r->xml, "test", "anyof"), .type = xml_attribute(r->xml, "type")};
    XML_EACH(search, r->xml, "D:property-search") {
        XML_EACH(property, xml_child(search, "D:prop"), NULL) {
            criterion_add(&s, field_of(property), xml_child(search, "D:match"));
        }
    }
    search_run(&s);
}

void dav_principal_token_search(struct dav_request *r)
{
    static const char *const types[][2] = {{"location", "ROOM"},
                                           {"user", "INDIVIDUAL"},
                                           {"attendee", "INDIVIDUAL"},
                                           {"group", "GROUP"},
                                           {"resource", "RESOURCE"}};
    struct search s = {.request = r};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (xml_attribute_is(r->xml, "context", types[i][0]))
            s.type = types[i][1];
    XML_EACH(token, r->xml, "CS:search-token") {
        criterion_add(&s, FIELD_NAME | FIELD_ADDRESS, token);
    }
    search_run(&s);
}

void dav_principal_search_property_set(struct dav_request *r)
{
    if (!dav_principal_report_begin(r, 200, "D:principal-search-property-set"))
        return;
    for (size_t i = 0; i < SEARCHABLE_N; i++)
        buf_printf(&r->out,
                   "<D:principal-search-property><D:prop><%s/></D:prop>"
                   "<D:description xml:lang=\"en\">%s</D:description></D:principal-search-property>",
                   searchable[i].property, searchable[i].description);
    dav_end(r);
}

/* Only on the collection of principals, whose members name nobody but themselves in these properties. */
void dav_principal_match(struct dav_request *r)
{
    const struct xml_node *property = xml_child(r->xml, "D:principal-property");
    struct grant_list grants = grants_received(dav_view(r), r->arena, r->user);
    if (!dav_principal_report_begin(r, 207, "D:multistatus"))
        return;
    if (!property || xml_child(property, "D:owner") || xml_child(property, "D:principal-URL"))
        principal_respond(r, r->user, DAV_LEVEL_OWNER);
    for (size_t i = 0; !property && i < grants.n; i++)
        if (grants.all[i].collection == DAV_ID_HOME)
            principal_respond(r, grants.all[i].account, grants.all[i].level);
    dav_end(r);
}
