/* The import of a calendar or address book: choosing it, comparing versions, and following deletions. On the import's thread. */
#include "base/json.h"
#include "node/groupware/calendar/zone_names.h"
#include "node/identity/sharing/colleagues.h"
#include "node/transfer/import/collection_name.h"
#include "node/transfer/import/internal.h"
#include "protocol/dav/xml.h"
#include "store/dav_restore.h"

#include <inttypes.h>
#include <stdio.h>

enum { FEW_DELETIONS = 5, MANY_DELETIONS = 1000, ATTRIBUTES_RESERVE = 2000 };

struct slice import_resource_name(uint64_t number, const char *suffix, char name[IMPORT_RESOURCE_SIZE])
{
    snprintf(name, IMPORT_RESOURCE_SIZE, "%016" PRIx64 "%s", number, suffix);
    return slice_str(name);
}

void import_collection_close(struct importing *i)
{
    json_decref(i->collection.line);
    item_map_close(&i->collection.map);
    i->collection = (struct import_collection){0};
}

struct search {
    struct import_collection *to;
    struct store_view *view;
    struct arena arena;
};

/* The one that an earlier run created counts even if it was renamed. */
static bool collection_see(void *arg, const struct dav_collection *c)
{
    struct search *s = arg;
    char name[IMPORT_RESOURCE_SIZE];
    const struct slice wanted = json_get_slice(s->to->line, "name");
    const bool is_created = slice_eq(c->name, import_resource_name(s->to->map.source, "", name));
    if (c->kind == (s->to->is_contacts ? DAV_KIND_ADDRESSBOOK : DAV_KIND_CALENDAR) &&
        (is_created ||
         (!s->to->id && (slice_eq(c->name, wanted) || slice_eq(collection_name(s->view, c, &s->arena), wanted)))))
        s->to->id = c->id;
    return true;
}

static void property_add(struct arena *a, Merlion__DavChange *change, const char *name, struct slice plain)
{
    AUTO_BUF xml = {};
    xml_put_text(&xml, slice_first(plain, DAV_NAME_MAX));
    const struct slice value = buf_slice(&xml);
    if (value.n)
        dav_change_property(a, change, slice_str(name), &value);
}

int import_collection_create(struct importing *i)
{
    struct import_collection *to = &i->collection;
    AUTO_ARENA a = {};
    char name[IMPORT_RESOURCE_SIZE];
    Merlion__Result *result;
    Merlion__Command *c = dav_command_new(&a, 0);
    Merlion__DavChange *change = dav_change_add(&a, c->dav_write, DAV_ACTION(CREATE), i->account, 0,
                                                import_resource_name(to->map.source, "", name));
    change->kind = to->is_contacts ? DAV_KIND_ADDRESSBOOK : DAV_KIND_CALENDAR;
    change->components = to->is_contacts ? DAV_VCARD : DAV_VEVENT | DAV_VTODO | DAV_VJOURNAL;
    property_add(&a, change, COLLECTION_NAME, json_get_slice(to->line, "name"));
    property_add(&a, change, COLLECTION_COLOR, json_get_slice(to->line, "color"));
    int rc = write_command(i->services, &i->waiter, c, &result, NULL, &i->e);
    if (rc == 0) {
        to->id = result->id;
        merlion__result__free_unpacked(result, NULL);
    }
    return rc;
}

int collection_line(struct importing *i, json_t *line, json_t **answer_r)
{
    struct import_collection *to = &i->collection;
    struct search s = {.to = to};
    import_collection_close(i);
    int rc = import_view_open(i, &s.view);
    if (rc)
        return rc;
    i->dry = json_get_bool(line, "dry") || !i->account;
    to->line = json_incref(line);
    to->is_contacts = json_get_bool(line, "contacts");
    to->overwrites = json_get_bool(line, "overwrite");
    item_map_load(&to->map, s.view, i->account, json_get_u64(line, "collection"));
    to->books_room = !to->is_contacts && dav_restore_books_room(s.view, i->account, DAV_ID_CALENDAR);
    if (json_get_slice(line, "name").n && !to->books_room) /* a room's other calendars would not hold their times */
        store_dav_collection_each(s.view, i->account, collection_see, &s);
    else
        to->id = to->is_contacts ? DAV_ID_CONTACTS : DAV_ID_CALENDAR;
    const bool is_full = store_attribute_count(s.view, owner_account(i->account)) + ATTRIBUTES_RESERVE >
                         store_attributes_max(OWNER_ACCOUNT);
    store_view_close(&s.view);
    arena_close(&s.arena);
    *answer_r =
        json_pack("{s:s*}", "refusal", is_full && !to->map.n ? "the account has too many records of imports" : NULL);
    return 0;
}

int versions_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const struct import_collection *to = &i->collection;
    json_t *known = json_array(), *versions = json_object_get(line, "versions");
    for (size_t k = 0; k < json_array_size(versions); k++) {
        json_int_t key = 0, version = 0;
        json_unpack(json_array_get(versions, k), "[I, I]", &key, &version);
        struct item_record *r = item_map_find(&to->map, &to->map.by_key, (uint64_t)key);
        if (r)
            r->is_listed = !json_get_bool(line, "gone");
        json_array_append_new(known, json_boolean(r && version && r->version == (uint64_t)version && !to->overwrites));
    }
    *answer_r = json_pack("{s:o}", "known", known);
    return 0;
}

static void address_add(void *list, struct slice address)
{
    json_array_append_new(list, json_stringn((const char *)address.p, address.n));
}

/* The search for aliases is bounded, so the address that matters most is looked up by itself. */
int person_line(struct importing *i, json_t *line, json_t **answer_r)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    json_t *addresses = json_array();
    if (store_account_get(v, i->account, &a) == 0) {
        calendar_address_each(v, &a, address_add, addresses);
        if (calendar_address_is(v, &a, json_get_slice(line, "person")))
            address_add(addresses, json_get_slice(line, "person"));
    }
    *answer_r = json_pack("{s:o}", "addresses", addresses);
    return 0;
}

int zone_line(struct importing *i, json_t *line, json_t **answer_r)
{
    AUTO_BUF name = {};
    (void)i;
    zone_name_iana(json_get_slice(line, "zone"), &name);
    *answer_r = json_pack("{s:o*}", "name", json_stringn((const char *)buf_slice(&name).p, buf_len(&name)));
    return 0;
}

int import_item_map_save(struct importing *i)
{
    AUTO_ARENA a = {};
    Merlion__Command c = MERLION__COMMAND__INIT;
    int rc = 0;
    for (; rc == 0 && !i->dry && item_map_command(&i->collection.map, &a, &c); arena_reset(&a))
        rc = import_do(i, &c);
    return rc;
}

/* One command, for the records from *at on. */
static int unlisted_delete(struct importing *i, size_t *at, json_int_t *removed)
{
    struct import_collection *to = &i->collection;
    AUTO_ARENA a = {};
    struct store_view *v;
    struct dav_collection stored;
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    Merlion__Command *c = dav_command_new(&a, 0);
    const bool exists = to->id && store_dav_collection_get(v, i->account, to->id, &stored) == 0;
    for (; *at < to->map.n && c->dav_write->n_changes < IMPORT_ITEMS_MAX; ++*at) {
        struct item_record *r = &to->map.at[*at];
        struct dav_item item;
        char name[IMPORT_RESOURCE_SIZE];
        if (r->is_listed || !r->uid)
            continue;
        if (exists && r->digest &&
            store_dav_item_find(v, &stored, import_resource_name(r->uid, to->is_contacts ? ".vcf" : ".ics", name),
                                &item) == 0 &&
            import_item_digest(v, &item) == r->digest) {
            Merlion__DavChange *change =
                dav_change_add(&a, c->dav_write, DAV_ACTION(DELETE), i->account, to->id, item.name);
            change->check = true;
            change->if_version = item.version;
        }
        *r = (struct item_record){.is_dirty = true};
    }
    store_view_close(&v);
    *removed += (json_int_t)c->dav_write->n_changes;
    rc = c->dav_write->n_changes && !i->dry ? import_do(i, c) : 0;
    return rc ? rc : import_item_map_save(i);
}

/* A source that lacks much may be a partial listing, or an account that is being closed. */
int prune_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const struct item_map *map = &i->collection.map;
    json_int_t all = 0, missing = 0, removed = 0;
    int rc = 0;
    for (size_t k = 0; k < map->n; k++) {
        all += map->at[k].uid != 0;
        missing += map->at[k].uid && !map->at[k].is_listed;
    }
    const bool is_withheld =
        !json_get_bool(line, "prune") && missing >= FEW_DELETIONS && (4 * missing > all || missing > MANY_DELETIONS);
    for (size_t at = 0; missing && !is_withheld && at < map->n && rc == 0;)
        rc = unlisted_delete(i, &at, &removed);
    if (rc == 0)
        *answer_r = json_pack("{s:I, s:I}", "removed", removed, "withheld", is_withheld ? missing : 0);
    return rc;
}
