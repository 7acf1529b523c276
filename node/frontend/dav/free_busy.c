/* Busy times: the free-busy-query report (RFC 4791 7.10) and requests to the outbox (RFC 6638 section 5). On the request's
 * coroutine. */
#include "node/groupware/calendar/default_zone.h"
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/room.h"
#include "protocol/dav/query.h"
#include "store/lists.h"
#include "store/sieve.h"

enum { BATCH_ITEMS = 32, ATTENDEES_MAX = 100, REQUEST_BYTES_MAX = 64 * 1024 };
enum { MEMBERS_MAX = 100, LIST_LOOKUPS_MAX = 200000 }; /* for all the lists of one request */

/* The busy time of one account, or of a list's members. */
struct busy {
    struct dav_request *request;
    struct ical_range range;
    struct slice masked_uid; /* the meeting that is being planned */
    struct store_account owner;
    struct slice zone;
    struct dav_item batch[BATCH_ITEMS];
    size_t batch_n;
    struct buf periods; /* of struct ical_instance */
    struct list_gate gate;
    unsigned members_left;
};

bool dav_calendar_is_opaque(struct dav_request *r, const struct dav_collection *c)
{
    static const char mark[] = "<C:transparent";
    struct slice value;
    return c->kind == DAV_KIND_CALENDAR &&
           !(dav_properties_find(store_dav_properties(dav_view(r), c),
                                 SLICE_LITERAL("{urn:ietf:params:xml:ns:caldav}schedule-calendar-transp"), &value) &&
             memmem(value.p, value.n, mark, strlen(mark)));
}

static bool may_continue(const struct busy *b, size_t other_bytes)
{
    struct dav_request *r = b->request;
    return !dav_has_ended(r) && dav_memory_charge(r, buf_len(&b->periods) + other_bytes) && request_yield(&r->base);
}

static struct slice data_read(const struct busy *b, const struct dav_item *item, struct arena *a)
{
    AUTO_BUF data = {};
    int rc = store_dav_item_read(dav_view(b->request), item, &data);
    struct slice text = arena_copy(a, buf_slice(&data));
    if (rc)
        dav_refuse_error(b->request, rc);
    return text;
}

/* Only the asker's own meeting, or else masking would tell who attends others. */
static bool is_masked(const struct busy *b, const struct ical_node *entry)
{
    struct store_account asker;
    struct store_view *v = dav_view(b->request);
    return b->masked_uid.n && slice_eq(ical_value(entry, "UID"), b->masked_uid) &&
           store_account_get(v, b->request->target.home, &asker) == 0 &&
           (asker.id == b->owner.id || calendar_address_is(v, &asker, ical_value(entry, "ORGANIZER")));
}

/* A declined invitation is free time, and one that is not accepted yet is tentative. */
static enum ical_busy answer_of(const struct busy *b, const struct ical_node *entry)
{
    struct store_view *v = dav_view(b->request);
    if (is_masked(b, entry))
        return ICAL_FREE;
    if (calendar_address_is(v, &b->owner, ical_value(entry, "ORGANIZER")))
        return ICAL_BUSY;
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE") {
        if (!ical_param_is(attendee, "PARTSTAT", "ACCEPTED") && calendar_address_is(v, &b->owner, attendee->value))
            return ical_param_is(attendee, "PARTSTAT", "DECLINED") ? ICAL_FREE : ICAL_BUSY_TENTATIVE;
    }
    return ICAL_BUSY;
}

static void answers_apply(const struct busy *b, const struct dav_item *item, const struct calendar_item *times)
{
    AUTO_ARENA arena = {};
    AUTO_BUF answers = {};
    const struct ical_node *calendar = ical_component(ical_parse(&arena, data_read(b, item, &arena)), NULL);
    ICAL_EACH_ENTRY(entry, calendar) {
        buf_append_byte(&answers, (uint8_t)answer_of(b, entry));
    }
    struct slice by_entry = buf_slice(&answers);
    for (size_t k = 0; by_entry.p && k < times->instance_n; k++) {
        struct ical_instance *i = &times->instances[k];
        if (i->busy != ICAL_FREE && i->entry < by_entry.n && by_entry.p[i->entry] != ICAL_BUSY)
            i->busy = by_entry.p[i->entry];
    }
}

static void batch_run(struct busy *b)
{
    AUTO_ARENA arena = {};
    struct ical_instance *periods;
    struct calendar_item times[BATCH_ITEMS] = {0};
    struct calendar_caller caller = dav_calendar_caller(b->request);
    caller.arena = &arena;
    caller.zone = b->zone;
    for (size_t i = 0; i < b->batch_n; i++)
        times[i].text = b->batch[i].summary.n ? b->batch[i].summary : data_read(b, &b->batch[i], &arena);
    int rc = calendar_instances(&caller, b->range, times, b->batch_n);
    if (rc)
        dav_refuse_error(b->request, rc);
    for (size_t i = 0; i < b->batch_n && may_continue(b, arena.total); i++) {
        struct ical_instance span = {
            .start = b->batch[i].start_s, .end = b->batch[i].end_s, .busy = ICAL_BUSY_TENTATIVE};
        if (times[i].is_incomplete) /* time that is not known must not look free */
            times[i] = (struct calendar_item){.instances = memcpy(arena_alloc(&arena, sizeof span), &span, sizeof span),
                                              .instance_n = 1};
        else if (times[i].instance_n)
            answers_apply(b, &b->batch[i], &times[i]);
        size_t n = calendar_busy_periods(&arena, b->range, &times[i], 1, &periods);
        buf_append(&b->periods, periods, n * sizeof *periods);
    }
    b->batch_n = 0;
}

static bool item_add(void *arg, const struct dav_item *item)
{
    struct busy *b = arg;
    if (item->component & (DAV_VEVENT | DAV_VFREEBUSY))
        b->batch[b->batch_n++] = *item;
    if (b->batch_n == BATCH_ITEMS)
        batch_run(b);
    return may_continue(b, 0);
}

/* A calendar that is asked for by name counts even if it is transparent. */
static bool calendar_add(void *arg, const struct dav_collection *c)
{
    struct busy *b = arg;
    struct dav_request *r = b->request;
    bool counts = r->target.type == DAV_CALENDAR ? c->id == r->target.collection.id : dav_calendar_is_opaque(r, c);
    if (!counts || !c->items || !dav_collection_level(r, c))
        return true;
    b->zone =
        dav_property_text(r, &(struct dav_resource){.type = DAV_CALENDAR, .collection = *c}, "C:calendar-timezone");
    if (!b->zone.n)
        b->zone = calendar_default_zone(dav_view(r), r->arena);
    store_dav_span_each(dav_view(r), c, b->range.start, b->range.end, item_add, b);
    if (b->batch_n && may_continue(b, 0))
        batch_run(b);
    return may_continue(b, 0);
}

static void period_add(struct ical_node *reply, const struct ical_instance *period)
{
    static const char *const types[] = {"FREE", "BUSY", "BUSY-TENTATIVE", "BUSY-UNAVAILABLE"};
    char text[2 * ICAL_TIME_TEXT_SIZE];
    size_t n = ical_time_text(period->start, ICAL_FORM_UTC, text).n;
    text[n] = '/';
    ical_time_text(period->end, ICAL_FORM_UTC, text + n + 1);
    ical_param_set(ical_add(reply, "FREEBUSY", slice_str(text)), "FBTYPE", slice_str(types[period->busy]));
}

/* The dates of the out-of-office reply, without its past. A reply that has no end may be a permanent one, so it counts for a day. */
static void absence_add(struct busy *b)
{
    struct store_view *v = dav_view(b->request);
    struct store_sieve sieve;
    struct store_vacation reply;
    if (store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = b->owner.id}, &sieve) != 0 ||
        !sieve.vacation || store_vacation_get(v, sieve.vacation, &reply) != 0 || room_get(v, b->owner.id, NULL))
        return;
    int64_t start = i64_max(reply.from_ms, replication_clock_ms(b->request->base.frame.services->replication)) / 1000;
    struct ical_instance away = {.start = start,
                                 .end = reply.until_ms ? reply.until_ms / 1000 : start + ICAL_DAY_S,
                                 .busy = ICAL_BUSY_UNAVAILABLE};
    buf_append(&b->periods, &away, sizeof away);
}

/* False: the user may not know them. */
static bool periods_add(struct busy *b, uint64_t account)
{
    struct dav_request *r = b->request;
    if (store_account_get(dav_view(r), account, &b->owner) != 0 || !dav_account_level(r, DAV_CALENDAR_HOME, &b->owner))
        return false;
    store_dav_collection_each(dav_view(r), account, calendar_add, b);
    if (r->asks_busy_times)
        absence_add(b);
    return true;
}

/* A VFREEBUSY in its VCALENDAR, which takes the periods. */
static struct ical_node *reply_make(struct busy *b, struct slice uid)
{
    char text[ICAL_TIME_TEXT_SIZE];
    struct dav_request *r = b->request;
    struct ical_instance *periods;
    struct ical_node *calendar = ical_new(r->arena, "VCALENDAR");
    ical_add(calendar, "VERSION", SLICE_LITERAL("2.0"));
    ical_add(calendar, "PRODID", SLICE_LITERAL("-//Merlion//EN"));
    struct ical_node *reply = ical_add_component(calendar, "VFREEBUSY");
    ical_add(reply, "UID", uid);
    ical_add(reply, "DTSTAMP",
             ical_time_text(replication_clock_ms(r->base.frame.services->replication) / 1000, ICAL_FORM_UTC, text));
    ical_add(reply, "DTSTART", ical_time_text(b->range.start, ICAL_FORM_UTC, text));
    ical_add(reply, "DTEND", ical_time_text(b->range.end, ICAL_FORM_UTC, text));
    const struct calendar_item all = {.instances = (void *)b->periods.base,
                                      .instance_n = buf_len(&b->periods) / sizeof *periods};
    size_t n = may_continue(b, 0) ? calendar_busy_periods(r->arena, b->range, &all, 1, &periods) : 0;
    for (size_t i = 0; i < n && may_continue(b, 0); i++)
        period_add(reply, &periods[i]);
    buf_close(&b->periods);
    return reply;
}

void dav_free_busy_query(struct dav_request *r)
{
    struct busy b = {.request = r};
    if (!dav_range_read(xml_child(r->xml, "C:time-range"), &b.range)) {
        dav_refuse(r, 400, "a range needs a start and a later end, in UTC");
    } else if (periods_add(&b, r->target.collection.account)) {
        const struct ical_node *reply = reply_make(&b, slice_str(r->target.href));
        dav_begin(r, 200, DAV_TYPE_CALENDAR);
        ical_write(reply->parent, &r->out);
        dav_end(r);
    }
}

/* ---- the outbox ---- */

static bool range_read(const struct ical_node *request, struct ical_range *range_r)
{
    struct ical_time start;
    struct ical_time end;
    if (!ical_time_read(ical_value(request, "DTSTART"), &start) || !ical_time_read(ical_value(request, "DTEND"), &end))
        return false;
    *range_r = (struct ical_range){start.s, end.s};
    return start.form == ICAL_FORM_UTC && end.form == ICAL_FORM_UTC && start.s < end.s;
}

static bool request_check(struct dav_request *r, const struct ical_node *calendar, struct ical_range *range_r)
{
    struct store_account owner;
    size_t attendees = 0;
    const struct ical_node *request = ical_component(calendar, "VFREEBUSY");
    ICAL_EACH_PROPERTY(attendee, request, "ATTENDEE") {
        attendees++;
    }
    if (!slice_istarts(dav_header(r, "Content-Type"), SLICE_LITERAL("text/calendar")))
        return dav_refuse_condition(r, 403, "C:supported-calendar-data", NULL,
                                    "the Content-Type must be text/calendar");
    if (!calendar || calendar->is_unclosed)
        return dav_refuse_condition(r, 403, "C:valid-calendar-data", NULL,
                                    "the body must be a VCALENDAR of at most 64 KiB");
    if (!ical_value_is(calendar, "METHOD", "REQUEST") || !attendees || !range_read(request, range_r))
        return dav_refuse_condition(r, 403, "C:valid-scheduling-message", NULL,
                                    "the outbox takes only a VFREEBUSY request with attendees and a range in UTC");
    if (attendees > ATTENDEES_MAX)
        return dav_refuse_condition(r, 403, "C:max-attendees-per-instance", NULL,
                                    dav_printf(r, "ask for at most %d attendees at once", ATTENDEES_MAX));
    return (store_account_get(dav_view(r), r->target.home, &owner) == 0 &&
            calendar_address_is(dav_view(r), &owner, ical_value(request, "ORGANIZER"))) ||
           dav_refuse_condition(r, 403, "C:valid-organizer", NULL, "the organizer must be the owner of the outbox");
}

/* Outsiders, other customers and unknown addresses get the same answer. */
static const char unknown[] = "3.7;Invalid calendar user";

/* Adds the periods of those whom an invitation to the list would reach. Returns NULL, or the status of a failure. */
static const char *members_add(struct busy *b, struct slice address)
{
    struct dav_request *r = b->request;
    struct slice targets;
    uint64_t *members = NULL;
    unsigned n = 0;
    bool is_known = false;
    if (!colleague_address_form(dav_view(r), r->arena, r->user, address, &address) ||
        store_alias_find(dav_view(r), address, &targets) != 0)
        return unknown;
    struct resolve_foreign *outsiders = mem_alloc(sizeof *outsiders);
    struct store_list *list = store_list_begin(dav_view(r), address, MEMBERS_MAX, outsiders);
    store_list_gate_set(list, &b->gate);
    while (store_list_go_on(list, dav_view(r)) && may_continue(b, 0))
        continue;
    bool is_too_large = store_list_end(&list, &members, &n) == RESOLVE_MANY || n > b->members_left || b->gate.exhausted;
    for (unsigned i = 0; i < n && !is_too_large && may_continue(b, 0); i++, b->members_left--)
        is_known |= !room_get(dav_view(r), members[i], NULL) && periods_add(b, members[i]);
    mem_free(members);
    mem_free(outsiders);
    if (is_too_large)
        return "3.10;Request entity too large";
    return is_known ? NULL : unknown;
}

static void attendee_respond(struct busy *b, const struct ical_node *request, struct slice address)
{
    struct dav_request *r = b->request;
    const char *failure = unknown;
    if (!colleague_find(dav_view(r), r->user, address, &b->owner))
        failure = members_add(b, address);
    else if (periods_add(b, b->owner.id))
        failure = NULL;
    buf_append_str(&r->out, "<C:response><C:recipient>");
    xml_put_element(&r->out, "D:href", address);
    buf_printf(&r->out, "</C:recipient><C:request-status>%s</C:request-status>", failure ? failure : "2.0;Success");
    if (!failure) {
        struct ical_node *reply = reply_make(b, ical_value(request, "UID"));
        ical_add(reply->parent, "METHOD", SLICE_LITERAL("REPLY"));
        ical_add(reply, "ORGANIZER", ical_value(request, "ORGANIZER"));
        ical_add(reply, "ATTENDEE", address);
        xml_put_element(&r->out, "C:calendar-data", ical_written(reply->parent));
    }
    buf_append_str(&r->out, "</C:response>");
}

void dav_outbox_post(struct dav_request *r)
{
    struct busy b = {.request = r,
                     .gate = {.sender = LIST_SENDER_USER, .account = r->user, .lookups = LIST_LOOKUPS_MAX},
                     .members_left = MEMBERS_MAX};
    const struct ical_node *calendar =
        ical_component(ical_parse(r->arena, slice_first(r->body, REQUEST_BYTES_MAX)), "VCALENDAR");
    const struct ical_node *request = ical_component(calendar, "VFREEBUSY");
    if (!dav_require(r, &r->target, DAV_LEVEL_WRITE, "C:schedule-send-freebusy") ||
        !request_check(r, calendar, &b.range))
        return;
    r->asks_busy_times = true;
    b.masked_uid = ical_value(request, "X-CALENDARSERVER-MASK-UID");
    dav_xml_begin(r, 200, "C:schedule-response");
    for (const struct ical_node *a = ical_property(request, "ATTENDEE"); a && dav_flush(r);
         a = ical_next(a, "ATTENDEE"))
        attendee_respond(&b, request, slice_trim(a->value));
    dav_end(r);
}
