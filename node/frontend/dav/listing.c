/* Lists items in a multistatus, in batches of bounded size. On the request's coroutine. */
#include "node/frontend/dav/listing.h"

#include "node/groupware/calendar/default_zone.h"
#include "protocol/dav/query.h"

enum { BATCH_ITEMS = 256, BATCH_BYTES = 512 * 1024 };
enum { EXPANDED_BYTES = 32 << 20 }; /* of a batch's answer, which is held in memory; its other items stay unexpanded */

/* ---- what the request asks for ---- */

bool dav_zone_is_valid(struct slice text)
{
    AUTO_ARENA arena = {};
    const struct ical_node *top =
        text.n <= DAV_PROPERTIES_MAX ? ical_component(ical_parse(&arena, text), "VCALENDAR") : NULL;
    const struct ical_node *zone = ical_component(top, NULL);
    return ical_is(zone, "VTIMEZONE") && ical_value(zone, "TZID").n && !ical_next(zone, NULL);
}

static bool rewrite_read(struct dav_listing *l, const struct xml_node *data)
{
    static const char *const names[] = {[CALENDAR_EXPAND] = "C:expand",
                                        [CALENDAR_LIMIT_RECURRENCE] = "C:limit-recurrence-set",
                                        [CALENDAR_LIMIT_FREEBUSY] = "C:limit-freebusy-set"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (xml_child(data, names[i])) {
            l->rewrites = true;
            l->rewrite = i;
            return dav_range_read(xml_child(data, names[i]), &l->range) ||
                   dav_refuse(l->request, 400, "a range needs a start and a later end, in UTC");
        }
    return true;
}

static bool zone_read(struct dav_listing *l)
{
    struct dav_request *r = l->request;
    struct dav_resource calendar = r->target;
    calendar.type = DAV_CALENDAR; /* the target may be an item */
    l->zone = xml_value(xml_child(r->xml, "C:timezone"));
    if (l->zone.n && !dav_zone_is_valid(l->zone))
        return dav_refuse_condition(r, 403, "C:valid-calendar-data", NULL, "the time zone is not valid");
    if (!l->zone.n && (l->rewrites || xml_is(r->xml, "C:calendar-query")))
        l->zone = dav_property_text(r, &calendar, "C:calendar-timezone");
    if (!l->zone.n)
        l->zone = calendar_default_zone(dav_view(r), r->arena);
    return true;
}

/* Any version of vCard will do, because clients read both 3 and 4. */
static bool is_stored_format(const struct xml_node *data, bool is_card)
{
    struct slice type = slice_str(xml_attribute(data, "content-type"));
    struct slice version = slice_str(xml_attribute(data, "version"));
    return (!type.n || words_have(is_card ? "text/vcard" : "text/calendar", slice_trim(ical_split(&type, ';')))) &&
           (!version.n || words_have(is_card ? "2.1 3.0 4.0" : "2.0", version));
}

bool dav_listing_begin(struct dav_request *r, struct dav_listing *l)
{
    bool is_card = r->target.type & DAV_CARDDAV;
    const struct xml_node *asked = xml_child(r->xml, xml_child(r->xml, "D:prop") ? "D:prop" : "D:include");
    const struct xml_node *data = xml_child(asked, is_card ? "CR:address-data" : "C:calendar-data");
    *l = (struct dav_listing){
        .request = r, .limit = UINT64_MAX, .wants_data = data, .selection = dav_selection_read(r->arena, data)};
    if (!is_stored_format(data, is_card))
        return dav_refuse_condition(r, 403, is_card ? "CR:supported-address-data" : "C:supported-calendar-data", NULL,
                                    "items are served only in the format in which they were stored");
    if (!is_card && (!rewrite_read(l, data) || !zone_read(l)))
        return false;
    dav_xml_begin(r, 207, "D:multistatus");
    return true;
}

/* ---- a batch ---- */

static size_t batch_size(const struct dav_listing *l)
{
    return buf_len(&l->batch) / sizeof(struct dav_resource);
}

static bool summary_decides(const struct dav_listing *l, const struct dav_resource *item)
{
    return item->item.summary.n && dav_item_is_whole(l->request, item) && !ical_filter_needs_data(l->filter);
}

void dav_listing_add(struct dav_listing *l, const struct dav_resource *item)
{
    buf_append(&l->batch, item, sizeof *item);
    if (l->wants_data || (l->filter && !summary_decides(l, item)))
        l->bytes += item->item.size;
    else if (l->filter)
        l->bytes += item->item.summary.n;
}

bool dav_listing_is_full(const struct dav_listing *l)
{
    return batch_size(l) >= BATCH_ITEMS || l->bytes >= BATCH_BYTES;
}

/* Empty if it cannot be read; the property then reports that. */
static struct slice data_load(struct dav_listing *l, struct dav_resource *item)
{
    AUTO_BUF data = {};
    if (!item->data.n && dav_item_read(l->request, item, &data) == 0)
        item->data = arena_copy(&l->scratch, buf_slice(&data));
    return item->data;
}

static struct calendar_caller caller_of(struct dav_listing *l, struct arena *arena)
{
    struct calendar_caller caller = dav_calendar_caller(l->request);
    caller.arena = arena;
    caller.zone = l->zone;
    return caller;
}

/* Moves the items that match to the front, and returns their number. */
static size_t batch_filter(struct dav_listing *l, struct dav_resource *items, size_t n)
{
    size_t kept = 0;
    struct calendar_caller caller = caller_of(l, &l->scratch);
    struct calendar_item *tests = arena_alloc(&l->scratch, n * sizeof *tests);
    for (size_t i = 0; i < n; i++)
        tests[i].text = summary_decides(l, &items[i]) ? items[i].item.summary : data_load(l, &items[i]);
    int rc = calendar_filter(&caller, l->filter, tests, n);
    if (rc)
        dav_refuse_error(l->request, rc);
    for (size_t i = 0; i < n && !rc; i++)
        if (tests[i].matches)
            items[kept++] = items[i];
    return kept;
}

/* One at a time, because an expansion can be thousands of times larger than its item. */
static void data_prepare(struct dav_listing *l, struct dav_resource *item, struct arena *arena)
{
    struct calendar_caller caller = caller_of(l, arena);
    struct calendar_item work = {.text = data_load(l, item)};
    bool has_room = buf_len(&l->request->out) < EXPANDED_BYTES;
    int rc = l->rewrites && work.text.n && has_room ? calendar_rewrite(&caller, l->rewrite, l->range, &work, 1) : 0;
    if (rc)
        dav_refuse_error(l->request, rc);
    else if (work.output.n)
        item->data = work.output;
    struct ical_node *top =
        l->selection && item->data.n <= DAV_ITEM_MAX ? ical_component(ical_parse(arena, item->data), NULL) : NULL;
    if (top) {
        ical_select(top, l->selection);
        item->data = ical_written(top);
    }
}

static bool item_put(struct dav_listing *l, struct dav_resource *item)
{
    struct dav_request *r = l->request;
    struct arena arena = {0};
    if (!item->exists || !dav_may_read(item)) {
        dav_response_status_put(r, item, item->exists ? 403 : 404, NULL);
        return true;
    }
    if (l->rewrites || l->selection)
        data_prepare(l, item, &arena);
    dav_response_put(r, item, r->xml);
    arena_close(&arena);
    return !dav_has_ended(r) && dav_memory_charge(r, l->scratch.total) && request_yield(&r->base);
}

bool dav_listing_run(struct dav_listing *l)
{
    struct dav_resource *items = (struct dav_resource *)(void *)l->batch.base;
    size_t n = batch_size(l);
    if (n && l->filter)
        n = batch_filter(l, items, n);
    l->is_truncated |= n > l->limit;
    for (size_t i = 0; i < n && l->limit && item_put(l, &items[i]); i++)
        l->limit--;
    buf_truncate(&l->batch, 0);
    l->bytes = 0;
    arena_reset(&l->scratch);
    return dav_flush(l->request) && request_next_record(&l->request->base) && !l->is_truncated;
}

/* ---- whole listings ---- */

struct walk {
    struct dav_listing *listing;
    struct slice last;
};

static bool walk_step(void *arg, const struct dav_item *item)
{
    struct walk *w = arg;
    struct dav_request *r = w->listing->request;
    struct dav_resource child = dav_child_item(&r->target, item);
    dav_listing_add(w->listing, &child);
    if (dav_listing_is_full(w->listing))
        w->last = arena_copy(r->arena, item->name);
    return !w->last.n;
}

void dav_listing_all(struct dav_listing *l)
{
    struct dav_request *r = l->request;
    struct walk w = {.listing = l};
    do {
        struct slice after = w.last;
        w.last.n = 0;
        dav_item_each(r, &r->target, after, walk_step, &w);
    } while (dav_listing_run(l) && w.last.n && dav_collection_refresh(r, &r->target));
}

void dav_listing_end(struct dav_listing *l, const char *token)
{
    struct dav_request *r = l->request;
    (void)dav_listing_run(l);
    if (l->is_truncated)
        dav_response_status_put(r, &r->target, 507, "D:number-of-matches-within-limits");
    if (token)
        xml_put_element(&r->out, "D:sync-token", slice_str(token));
    buf_close(&l->batch);
    arena_close(&l->scratch);
    dav_end(r);
}
