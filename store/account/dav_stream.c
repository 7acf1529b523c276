/* Dumps and loads calendars and contacts. Versions, and so sync tokens, do not travel; names, ETags and schedule tags do.
 *
 *   *("dav.open" *"dav.item" "dav.close") *"dav.grant" */
#include "base/number_map.h"
#include "store/account/stream.h"
#include "store/dav_kept.h"
#include "store/dav_restore.h"
#include "store/meetings.h"
#include "store/revocations.h"
#include "store/tables/dav_schema.h"

struct opened {
    struct dav_collection collection;
    struct slice properties;
};
struct content {
    struct dav_item item;
    struct slice bytes;
};
struct grant {
    struct account_ref owner, grantee;
    struct dav_collection collection;
    uint8_t level;
    struct slice properties, secured;
};
#define G struct grant
static const struct stream_type open_type =
    STREAM_TYPE("dav.open", DAV_COLLECTION_FIELDS(struct opened, collection.), TEXT(struct opened, properties));
static const struct stream_type item_type =
    STREAM_TYPE("dav.item", DAV_ITEM_FIELDS(struct content, item.), TEXT(struct content, bytes));
static const struct stream_type close_type = STREAM_TYPE("dav.close", FIELDS_END);
static const struct stream_type grant_type =
    STREAM_TYPE("dav.grant", ACCOUNT_REF(G, owner), ACCOUNT_REF(G, grantee), DAV_COLLECTION_FIELDS(G, collection.),
                U8(G, level), TEXT(G, properties), TEXT(G, secured));

/* ---- dump ---- */

static bool item_dump(void *arg, const struct dav_item *item)
{
    struct account_dump *d = arg;
    AUTO_BUF bytes = {};
    if (store_dav_item_read(d->view, item, &bytes))
        d->status = ERR_CORRUPT;
    dump_record(d, &item_type, &(struct content){*item, buf_slice(&bytes)});
    return d->status == 0;
}

static bool collection_dump(void *arg, const struct dav_collection *c)
{
    struct account_dump *d = arg;
    if (c->version && dump_record(d, &open_type, &(struct opened){*c, store_dav_properties(d->view, c)}) &&
        !d->skipped) {
        store_dav_item_each(d->view, c, SLICE_LITERAL(""), item_dump, d);
        dump_record(d, &close_type, NULL);
    }
    return d->status == 0;
}

static bool grant_dump(void *arg, const struct dav_grant *stored)
{
    struct account_dump *d = arg;
    char text[2][IDENTITY_TEXT_SIZE];
    struct store_account owner;
    struct store_account grantee;
    struct grant g = {.level = stored->level, .properties = stored->properties};
    if (store_account_get(d->view, stored->account, &owner) || store_account_get(d->view, stored->grantee, &grantee) ||
        store_dav_collection_get(d->view, owner.id, stored->collection, &g.collection))
        return true;
    g.owner = account_ref_make(d->view, &owner, text[0]);
    g.grantee = account_ref_make(d->view, &grantee, text[1]);
    g.secured = stream_secured_get(d->view, owner.id);
    return dump_record(d, &grant_type, &g);
}

void dav_stream_dump(struct account_dump *d)
{
    struct dav_collection home;
    if (store_dav_collection_get(d->view, d->account->id, DAV_ID_HOME, &home) == 0)
        collection_dump(d, &home);
    store_dav_collection_each(d->view, d->account->id, collection_dump, d);
    store_dav_grant_each(d->view, d->account->id, DAV_ID_ANY, grant_dump, d);
    store_dav_received_each(d->view, d->account->id, grant_dump, d);
}

/* ---- load ---- */

struct dav_load {
    struct arena arena, batch;
    struct opened to; /* with the id DAV_ID_ANY until it is created */
    bool is_wanted, existed, books_room;
    struct number_map purged;  /* checksums of the UIDs of the events that a purge has removed */
    Merlion__Command *command; /* in `batch`; NULL: no items wait */
};

void dav_stream_close(struct account_load *l)
{
    if (!l->dav)
        return;
    arena_close(&l->dav->arena);
    arena_close(&l->dav->batch);
    number_map_close(&l->dav->purged);
    mem_free(PTR_TAKE(l->dav));
}

/* The id of the account's collection that has this one's name, or DAV_ID_ANY. */
static uint64_t namesake_find(struct store_view *v, uint64_t account, const struct dav_collection *c)
{
    struct dav_collection found;
    if (c->id < DAV_ID_CREATED)
        return c->id;
    return store_dav_collection_find(v, account, c->kind, c->name, &found) ? DAV_ID_ANY : found.id;
}

static bool purged_add(void *map, const struct dav_kept *k)
{
    if (k->item.flags & DAV_ITEM_PURGED && !k->is_replaced)
        number_map_add(map, checksum64(k->item.uid) | 1, 0);
    return true;
}

static int collection_open(struct account_load *l, struct stream_record record)
{
    dav_stream_close(l);
    struct dav_load *d = l->dav = mem_zalloc(sizeof *d);
    struct dav_collection *c = &d->to.collection;
    record.value = arena_copy(&d->arena, record.value);
    if (!stream_record_read(record, &open_type, &d->to))
        return load_reject(l, record);
    c->account = l->account;
    c->id = namesake_find(l->view, l->account, c);
    d->existed = c->id != DAV_ID_ANY;
    d->books_room = !l->is_new && dav_restore_books_room(l->view, l->account, c->id);
    d->is_wanted = l->is_new || (l->with_dav && c->id != DAV_ID_INBOX);
    if (!d->is_wanted)
        return STREAM_SKIP;
    store_dav_kept_each(l->view, l->account, NULL, purged_add, &d->purged);
    if (!d->existed || d->to.properties.n == 0 || store_dav_properties(l->view, c).n > 0)
        return 0;
    Merlion__Command *command = dav_command_new(&l->arena, 0);
    Merlion__DavChange *change =
        dav_change_add(&l->arena, command->dav_write, DAV_ACTION(UPDATE), l->account, c->id, SLICE_LITERAL(""));
    dav_restore_properties(&l->arena, change, d->to.properties);
    return load_commit(l, command, NULL);
}

static int collection_ensure(struct account_load *l)
{
    struct opened *to = &l->dav->to;
    if (to->collection.id != DAV_ID_ANY)
        return 0;
    Merlion__Command *command = dav_command_new(&l->arena, 0);
    dav_restore_collection(&l->arena, command->dav_write, &to->collection, to->properties);
    return load_commit(l, command, &to->collection.id);
}

static int items_flush(struct account_load *l)
{
    struct dav_load *d = l->dav;
    if (!d->command)
        return 0;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    (void)meetings_review_add(&d->batch, d->command, false);
    int rc = load_commit(l, d->command, NULL);
    l->totals->items += rc || d->to.collection.id == DAV_ID_HOME ? 0 : d->command->dav_write->n_changes;
    d->command = NULL;
    arena_reset(&d->batch);
    if (rc == ERR_CONFLICT || rc == ERR_EXISTS)
        return err_set(l->target->e, ERR_BUSY,
                       "a client has changed a calendar or address book; run the restore again");
    return rc;
}

/* The command has one change. */
static int booking_flush(struct account_load *l)
{
    struct dav_load *d = l->dav;
    bool is_taken;
    load_view_end(l);
    int rc = l->target->booking_check(l->target, d->command->dav_write->changes[0], &is_taken);
    if (rc == 0 && !is_taken)
        return items_flush(l);
    d->command = NULL;
    arena_reset(&d->batch);
    return rc;
}

static int item_load(struct account_load *l, const struct content *in)
{
    struct dav_load *d = l->dav;
    bool is_record = d->to.collection.id == DAV_ID_HOME; /* those of an existing account are newer */
    if (is_record && !l->is_new)
        return 0;
    if (d->existed && dav_restore_is_present(l->view, &d->to.collection, &in->item, !l->is_new))
        return 0;
    if (number_map_get(&d->purged, checksum64(in->item.uid) | 1, NULL))
        return 0;
    if (!l->is_new && in->item.modified_ms < l->since_ms) {
        l->totals->older_items++;
        return 0;
    }
    int rc = collection_ensure(l);
    if (rc || !load_view(l))
        return rc ? rc : ERR_UNAVAILABLE;
    if (!d->command)
        d->command = dav_command_new(&d->batch, 0);
    Merlion__DavWrite *w = d->command->dav_write;
    Merlion__DavChange *put = dav_restore_item(l->view, &d->batch, w, &d->to.collection, in->item, in->bytes);
    put->ignores_quota = l->is_new;
    put->by_server = is_record;
    if (d->books_room)
        return booking_flush(l);
    return w->n_changes == DAV_CHANGES_MAX || d->batch.total >= DAV_RESTORE_BYTES ? items_flush(l) : 0;
}

static int collection_close(struct account_load *l)
{
    int rc = l->is_new || !l->some_messages ? collection_ensure(l) : 0;
    return rc ? rc : items_flush(l);
}

/* A thief may have given the grant of an account that has been secured since. A collection that its owner has deleted and created
 * again is a different one, so it is found by name only if the owner was loaded too. */
static int grant_load(struct account_load *l, const struct grant *g)
{
    struct store_account owner;
    struct store_account grantee;
    if (!l->is_new || account_ref_find(l->view, &g->owner, &owner) ||
        account_ref_find(l->view, &g->grantee, &grantee) || stream_is_secured_since(l->view, owner.id, g->secured))
        return 0;
    if (load_is_revoked(l, owner.id, grant_digest_to("dav", grantee.address, checksum64(g->collection.name) + g->level),
                        "the share of the calendar or address book", g->collection.name))
        return 0;
    char name[IDENTITY_TEXT_SIZE];
    struct slice identity;
    bool is_loaded = store_setting_get(l->view, slice_str(account_identity_setting(owner.id, name)), &identity) == 0;
    uint64_t id = is_loaded ? namesake_find(l->view, owner.id, &g->collection) : g->collection.id;
    Merlion__Command *command = dav_command_new(&l->arena, 0);
    Merlion__DavChange *change =
        dav_change_add(&l->arena, command->dav_write, DAV_ACTION(GRANT), owner.id, id, SLICE_LITERAL(""));
    change->grantee = grantee.id;
    change->level = g->level;
    change->optional = true;
    dav_restore_properties(&l->arena, change, g->properties);
    return load_commit(l, command, NULL);
}

int dav_stream_load(struct account_load *l, struct stream_record record)
{
    struct content content;
    struct grant grant;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (l->dav && stream_record_read(record, &item_type, &content))
        return l->dav->is_wanted ? item_load(l, &content) : 0;
    if (l->dav && stream_record_read(record, &close_type, NULL))
        return l->dav->is_wanted ? collection_close(l) : 0;
    if (stream_record_read(record, &grant_type, &grant))
        return grant_load(l, &grant);
    return collection_open(l, record);
}
