/* Stores a batch of imported calendar items or contacts with one command, and without scheduling. On the import's thread.
 *
 * The item map is saved afterwards. If the node dies in between, the next run finds equal items, and records them. */
#include "base/arena_take.h"
#include "node/groupware/calendar/bindings.h"
#include "node/groupware/calendar/booking.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/transfer/import/internal.h"
#include "node/identity/sharing/schedule_tag.h"
#include "protocol/interchange/item.h"
#include "protocol/itip/meeting.h"
#include "store/meetings.h"

struct incoming {
    struct slice text;
    struct item_record record;
    struct dav_item item;
    const struct ical_node *top;
    enum import_item_outcome outcome;
    const char *refusal;
    bool replaces_answers;
};

uint64_t import_item_digest(struct store_view *v, const struct dav_item *item)
{
    AUTO_BUF text = {};
    return store_dav_item_read(v, item, &text) ? 0 : interchange_digest(buf_slice(&text));
}

/* Of two items with one UID, the first one stays for as long as the source lists it. */
static void duplicate_check(const struct item_map *map, struct incoming *in)
{
    const struct item_record *first = item_map_find(map, &map->by_uid, in->record.uid);
    if (!first || !first->is_listed || first->key == in->record.key)
        return;
    if (first->digest == in->record.digest)
        in->record = *first;
    else
        in->refusal = "the source has another item with the same UID";
}

static int analyze(struct importing *i, struct arena *a, struct incoming *in)
{
    const struct calendar_caller caller = {.service = i->services->calendar, .account = i->account, .arena = a};
    struct calendar_analysis found;
    int rc = calendar_analyze(&caller, in->text, i->collection.is_contacts ? ICAL_EXPECT_CARD : 0, &found);
    if (rc)
        return err_set(&i->e, rc, "the calendar process is not available");
    if (found.object.verdict != ICAL_VALID) {
        in->refusal = found.object.reason;
        return 0;
    }
    in->item = (struct dav_item){.account = i->account,
                                 .uid = found.object.uid,
                                 .component = found.object.type,
                                 .flags = (found.object.is_private ? DAV_ITEM_PRIVATE : 0U) |
                                          (found.is_recurring ? DAV_ITEM_RECURRING : 0U),
                                 .start_s = found.span.start,
                                 .end_s = found.span.end,
                                 .summary = found.summary};
    in->record.uid = checksum64(in->item.uid) | 1;
    in->record.digest = interchange_digest(in->text);
    in->top = found.object.top;
    duplicate_check(&i->collection.map, in);
    return 0;
}

/* Whether an attendee who stays in the meeting has answered here, and has another answer at the source. */
static bool answers_differ(struct store_view *v, const struct dav_item *old, struct arena *a, struct slice source)
{
    struct buf text = {0};
    struct itip t = {.arena = a, .times = &(struct number_map){0}};
    (void)store_dav_item_read(v, old, &text);
    const struct ical_node *here = ical_component(ical_parse(a, arena_take(a, &text)), NULL);
    const struct itip_meeting *there = itip_open(&t, ical_component(ical_parse(a, source), NULL));
    ICAL_EACH_ENTRY(entry, here) {
        const struct itip_index attendees = itip_attendees(&t, itip_occurrence(&t, there, itip_id(entry)));
        ICAL_EACH_PROPERTY(was, entry, "ATTENDEE") {
            const struct ical_node *is = itip_find(&attendees, (int64_t)itip_address_key(itip_address(was)));
            if (is && !itip_answer_is(was, "NEEDS-ACTION") && !slice_ieq(itip_answer(was), itip_answer(is)))
                return true;
        }
    }
    return false;
}

/* Also sets the item's name, and its version to the one that it replaces. c: NULL if the collection does not exist. */
static enum import_item_outcome decide(const struct import_collection *to, struct store_view *v,
                                       const struct dav_collection *c, struct arena *a, struct incoming *in)
{
    const struct item_record *r = item_map_find(&to->map, &to->map.by_uid, in->record.uid);
    struct dav_item old;
    if (!c || store_dav_item_by_uid(v, c, in->item.uid, &old) != 0) {
        in->item.name = import_resource_name(in->record.uid, to->is_contacts ? ".vcf" : ".ics",
                                             arena_alloc(a, IMPORT_RESOURCE_SIZE));
        in->item.version = 0;
        return r && !to->overwrites ? IMPORT_ITEM_KEPT : IMPORT_ITEM_ADDED;
    }
    const uint64_t digest = import_item_digest(v, &old);
    in->item.name = arena_copy(a, old.name);
    in->item.version = old.version;
    if (digest == in->record.digest)
        return IMPORT_ITEM_PRESENT;
    in->replaces_answers = to->overwrites && !to->is_contacts && answers_differ(v, &old, a, in->text);
    return to->overwrites || (r && r->digest == digest) ? IMPORT_ITEM_CHANGED : IMPORT_ITEM_KEPT;
}

static bool is_written(const struct incoming *in)
{
    return !in->refusal && (in->outcome == IMPORT_ITEM_ADDED || in->outcome == IMPORT_ITEM_CHANGED);
}

static struct dav_item item_bind(struct store_view *v, const struct dav_collection *c, struct arena *a,
                                 const struct incoming *in)
{
    const struct ical_node *organizer = ical_property(ical_entry_next(in->top, NULL), "ORGANIZER");
    struct dav_item item = in->item;
    struct dav_item old;
    const bool replaces = c && item.version && store_dav_item_by_uid(v, c, item.uid, &old) == 0;
    const struct bindings b = bindings_read(v, a, item.account, replaces ? old.summary : SLICE_LITERAL(""));
    item.summary = bindings_append(&b, in->top, item.summary);
    if (organizer)
        item.schedule_tag = schedule_tag_make(a, in->text, binding_id(&b, itip_address(organizer)));
    return item;
}

static int plan(struct importing *i, struct arena *a, struct incoming *items, size_t n, Merlion__Command *command)
{
    const struct import_collection *to = &i->collection;
    AUTO_VIEW v = nullptr;
    struct dav_collection c;
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    const bool exists = to->id && store_dav_collection_get(v, i->account, to->id, &c) == 0;
    for (struct incoming *in = items; in < items + n; in++) {
        if (!in->refusal && (in->item.component & (exists ? ~c.components : DAV_VFREEBUSY)))
            in->refusal = "the calendar does not take this kind of item";
        if (!in->refusal)
            in->outcome = decide(to, v, exists ? &c : NULL, a, in);
        if (!is_written(in) || (i->dry && !to->books_room))
            continue;
        const struct dav_item item = item_bind(v, exists ? &c : NULL, a, in);
        Merlion__DavChange *change = dav_change_put(a, command->dav_write, &item, in->text);
        change->check = change->optional = true;
        change->if_version = in->item.version;
    }
    (void)meetings_review_add(a, command, true);
    return 0;
}

static int commit(struct importing *i, struct arena *a, struct incoming *items, size_t n)
{
    Merlion__Command *c = dav_command_new(a, 0);
    Merlion__Result *result;
    int rc = plan(i, a, items, n, c);
    bool is_taken = false;
    if (rc == 0 && c->dav_write->n_changes && i->collection.books_room &&
        booking_check(i->services, c->dav_write->changes[0], &is_taken) != 0)
        return err_set(&i->e, ERR_UNAVAILABLE, "cannot check the room's bookings");
    if (is_taken)
        items->refusal = BOOKING_CONFLICT;
    if (rc || is_taken || i->dry || c->dav_write->n_changes == 0 ||
        (!i->collection.id && (rc = import_collection_create(i)) != 0))
        return rc;
    for (size_t k = 0; k < c->dav_write->n_changes; k++)
        c->dav_write->changes[k]->collection = i->collection.id;
    rc = write_command(i->services, &i->waiter, c, &result, NULL, &i->e);
    if (rc)
        return rc;
    for (size_t k = 0, change = 0; k < n && change < result->n_account_status; k++) {
        const int status = is_written(&items[k]) ? result->account_status[change++] : 0;
        if (status)
            items[k].refusal =
                status == ERR_QUOTA ? "over quota: see mailctl user quota" : "its collection was deleted";
    }
    merlion__result__free_unpacked(result, NULL);
    if (c->schedule)
        scheduling_reviews_wait(i->services);
    return 0;
}

/* After a refusal, such as for a client's write meanwhile, each item is planned again by itself. */
static int batch_commit(struct importing *i, struct arena *a, struct incoming *items, size_t n)
{
    int rc = commit(i, a, items, n);
    if (rc != ERR_CONFLICT && rc != ERR_EXISTS && rc != ERR_INVALID && rc != ERR_TOOBIG && rc != ERR_QUOTA)
        return rc;
    const bool is_final = n == 1 || rc == ERR_QUOTA;
    rc = 0;
    for (size_t k = 0; k < n && rc == 0; k++)
        if (!is_final)
            rc = batch_commit(i, a, &items[k], 1);
        else if (is_written(&items[k]))
            items[k].refusal = arena_str(a, slice_str(i->refusal_text(i->e.text)));
    return rc;
}

static int batch_read(struct importing *i, struct arena *a, const json_t *rows, struct incoming *items)
{
    json_int_t left = IMPORT_ITEMS_BYTES, key, version, size;
    for (size_t k = 0; k < json_array_size(rows); k++) {
        if (k == IMPORT_ITEMS_MAX || !i->collection.line ||
            json_unpack(json_array_get(rows, k), "[I, I, I]", &key, &version, &size) != 0 || size < 0 || size > left)
            return err_set(&i->e, ERR_PROTOCOL, "malformed list of items");
        int rc = stream_octets(&i->stream, (size_t)size, &items[k].text);
        if (rc)
            return rc;
        items[k].text = arena_copy(a, items[k].text);
        items[k].record = (struct item_record){.key = (uint64_t)key, .version = (uint64_t)version};
        buf_consume(&i->stream.in, (size_t)size);
        left -= size;
    }
    return 0;
}

static json_t *outcome_record(struct item_map *map, struct incoming *in)
{
    if (in->refusal)
        return json_string(in->refusal);
    const struct item_record *before = item_map_find(map, &map->by_uid, in->record.uid);
    if (in->outcome == IMPORT_ITEM_KEPT)
        in->record.digest = before ? before->digest : 0;
    item_map_set(map, in->record);
    return json_integer(in->outcome);
}

int items_line(struct importing *i, json_t *line, json_t **answer_r)
{
    AUTO_ARENA a = {};
    struct incoming *items = arena_alloc(&a, IMPORT_ITEMS_MAX * sizeof *items);
    json_t *rows = json_object_get(line, "items"), *results = json_array(), *answers = json_array();
    const size_t n = json_array_size(rows);
    int rc = batch_read(i, &a, rows, items);
    for (size_t k = 0; k < n && rc == 0; k++)
        rc = analyze(i, &a, &items[k]);
    for (size_t k = 0, step = i->collection.books_room ? 1 : n; k < n && rc == 0; k += step)
        rc = batch_commit(i, &a, items + k, step);
    for (size_t k = 0; k < n && rc == 0; k++) {
        json_array_append_new(results, outcome_record(&i->collection.map, &items[k]));
        json_array_append_new(answers, json_boolean(items[k].replaces_answers));
    }
    if (rc == 0)
        rc = import_item_map_save(i);
    if (rc == 0)
        *answer_r = json_pack("{s:O, s:O}", "results", results, "replaces_answers", answers);
    json_decref(answers);
    json_decref(results);
    return rc;
}
