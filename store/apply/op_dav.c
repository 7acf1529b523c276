/* The command DavWrite: applies the changes to calendars and contacts once dav_check.c has accepted all of them. Applier thread. */
#include "store/apply/dav_state.h"
#include "store/apply/revocation_state.h"
#include "store/meetings.h"
#include "store/tables/global_id_schema.h"

enum { TOMBSTONE_STEPS = 4 }; /* a collection keeps this many steps' worth, and one more for each item */

void dav_usage_add(struct dav_edit *e, struct dav_collection *c, int64_t items, int64_t bytes)
{
    c->items += (uint64_t)items;
    c->bytes += (uint64_t)bytes;
    if (!dav_is_counted(c->id))
        return;
    e->head.items += (uint64_t)items;
    e->account->usage.dav_bytes += (uint64_t)bytes;
    e->account->usage_dirty = true;
    quota_weigh(e->s, e->account);
}

/* ---- items ---- */

/* False: there is no such item. */
static bool item_retire(struct dav_edit *e, struct dav_collection *c, struct slice name, bool is_replaced)
{
    struct dav_kept kept = {.deleted_ms = e->s->st.time_ms, .is_replaced = is_replaced, .from = *c};
    if (!dav_item_named(dav_batch_reader(e->s), c, name, &kept.item))
        return false;
    dav_item_unlink(e->s, c, &kept.item);
    dav_usage_add(e, c, -1, -(int64_t)kept.item.size);
    dav_keep(e, &kept);
    return true;
}

static void item_delete(struct dav_edit *e, struct dav_collection *c, struct slice name, bool is_moved)
{
    if (!item_retire(e, c, name, is_moved))
        return; /* an earlier change has pushed it out of the inbox */
    dav_tombstone_put(e->s, c, name, c->version);
    while (c->tombstones > c->items + (uint64_t)TOMBSTONE_STEPS * e->s->step)
        if (!dav_tombstone_forget(e->s, c))
            break;
}

static void oldest_trim(struct dav_edit *e, struct dav_collection *c)
{
    struct key k;
    struct dav_item oldest;
    bool is_inbox = c->id == DAV_ID_INBOX;
    uint64_t items = is_inbox ? DAV_INBOX_ITEMS : MEETING_RECORDS_MAX;
    uint64_t bytes = is_inbox ? DAV_INBOX_BYTES : MEETING_RECORD_BYTES;
    unsigned left = DAV_INBOX_ITEMS + 1; /* bounds the step; later ones go on */
    while ((c->items > items || c->bytes > bytes) && left-- > 0 &&
           dav_row_first(e->s, DAV_KEY(&k, ITEM, c->account, c->id), dav_item_fields, &oldest).n) {
        c->version = ++e->head.version;
        item_delete(e, c, oldest.name, false);
    }
}

static void item_put(struct dav_edit *e, struct dav_collection *c, struct slice name, const Merlion__DavItem *in)
{
    struct key k;
    const struct dav_item item = {.account = c->account,
                                  .collection = c->id,
                                  .version = c->version,
                                  .name = name,
                                  .uid = {in->uid.data, in->uid.len},
                                  .etag = slice_str(in->etag),
                                  .schedule_tag = slice_str(in->schedule_tag),
                                  .component = in->component,
                                  .flags = in->flags,
                                  .start_s = in->start_s,
                                  .end_s = in->end_s,
                                  .summary = {in->summary.data, in->summary.len},
                                  .size = in->size,
                                  .modified_ms = in->modified_ms ? in->modified_ms : e->s->st.time_ms};
    uint64_t previous = dav_number_get(dav_batch_reader(e->s), key_dav_name(&k, c, name));
    if (previous && !item_retire(e, c, name, true))
        c->tombstones -= dav_row_drop(e->s, DAV_KEY(&k, TOMBSTONE, c->account, c->id, previous));
    dav_item_link(e->s, c, &item);
    dav_opaque_put(e->s, DAV_KEY(&k, DATA, c->account, item.version), slice_make(in->data.data, in->data.len));
    dav_usage_add(e, c, 1, item.size);
    if (!dav_is_counted(c->id))
        oldest_trim(e, c);
}

/* ---- collections and grants ---- */

void dav_collection_update(struct store *s, struct dav_collection *c, struct slice name, struct slice properties)
{
    struct key k;
    if (name.n > 0 && c->id >= DAV_ID_CREATED) {
        dav_row_drop(s, key_dav_path(&k, c->account, c->kind, c->name));
        dav_number_put(s, key_dav_path(&k, c->account, c->kind, name), c->id);
        c->name = name;
    }
    if (properties.n > 0)
        dav_opaque_put(s, DAV_KEY(&k, PROPERTIES, c->account, c->id), properties);
    else
        dav_row_drop(s, DAV_KEY(&k, PROPERTIES, c->account, c->id));
}

/* The collection and its share of the quota go at once; its items, tombstones and grants in steps. */
static void collection_remove(struct dav_edit *e, struct dav_collection *c, unsigned *left)
{
    struct key k;
    struct dav_kept removed = {.deleted_ms = e->s->st.time_ms, .from = *c, .item.version = c->version};
    removed.properties = dav_opaque_get(dav_batch_reader(e->s), DAV_KEY(&k, PROPERTIES, c->account, c->id));
    dav_record_put(e->s, DAV_KEY(&k, REMOVED, c->account, c->id), dav_kept_fields, &removed);
    dav_row_drop(e->s, DAV_KEY(&k, PROPERTIES, c->account, c->id));
    batch_del(e->s, TABLE_DAV, DAV_KEY(&k, COLLECTION, c->account, c->id));
    batch_del(e->s, TABLE_DAV, key_dav_path(&k, c->account, c->kind, c->name));
    dav_usage_add(e, c, -(int64_t)c->items, -(int64_t)c->bytes);
    e->head.collections--;
    dav_removed_drain(e, left);
}

static void grant_set(struct dav_edit *e, const struct dav_plan *p)
{
    struct dav_grant g;
    const Merlion__DavChange *c = p->change;
    const struct account *grantee = c->action == DAV_ACTION(GRANT) ? batch_account(e->s, c->grantee) : nullptr;
    if (grantee) {
        const bool had = dav_grant_load(dav_batch_reader(e->s), c->account, c->collection, c->grantee, &g);
        const uint64_t name = checksum64(p->collection.name);
        revocation_record(e->s, owner_account(c->account),
                          had ? grant_digest_to("dav", grantee->r.address, name + g.level) : 0,
                          grant_digest_to("dav", grantee->r.address, name + c->level));
    }
    if (c->action == DAV_ACTION(GRANT) && c->level == DAV_LEVEL_NONE) {
        e->head.grants -= dav_grant_drop(e->s, c->account, c->collection, c->grantee);
        return;
    }
    e->head.grants += !dav_grant_load(dav_batch_reader(e->s), c->account, c->collection, c->grantee, &g);
    if (c->action == DAV_ACTION(GRANT) && c->level != g.level) {
        g.level = (uint8_t)c->level;
        g.granted_ms = e->s->st.time_ms;
    }
    g.properties = p->properties;
    dav_grant_put(e->s, &g);
}

static void change_run(struct dav_edit *e, const struct dav_plan *p, unsigned *left, Merlion__Result *r)
{
    struct key k;
    const Merlion__DavChange *change = p->change;
    struct slice name = slice_str(change->name);
    struct dav_collection c = p->collection;
    if (change->action == DAV_ACTION(CREATE)) {
        r->id = c.id = DAV_ID_CREATED + e->s->st.next_mailbox++;
        e->head.collections++;
    } else {
        dav_collection_load(dav_batch_reader(e->s), c.account, c.id, &c);
    }
    if (e->head.version < e->s->modseq && id_origin(dav_batch_reader(e->s).table, 0))
        e->head.version = e->s->modseq; /* a mirror finds changes by their MODSEQ */
    c.version = ++e->head.version;
    switch (change->action) {
    case DAV_ACTION(PUT):
        item_put(e, &c, name, change->item);
        break;
    case DAV_ACTION(DELETE):
        item_delete(e, &c, name, change->moved);
        break;
    case DAV_ACTION(CREATE):
    case DAV_ACTION(UPDATE):
        dav_collection_update(e->s, &c, name, p->properties);
        break;
    case DAV_ACTION(REMOVE):
        collection_remove(e, &c, left);
        return;
    default:
        grant_set(e, p);
    }
    dav_record_put(e->s, DAV_KEY(&k, COLLECTION, c.account, c.id), dav_collection_fields, &c);
    if (change->kept_version)
        dav_kept_drop(e, change->kept_ms, change->kept_version);
}

void op_dav_write(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    size_t n = c->dav_write->n_changes;
    if (n > DAV_CHANGES_MAX) {
        op_refuse(r, ERR_TOOBIG, "too many changes in one command");
        return;
    }
    struct dav_plan *plans = arena_alloc(&s->command_arena, (n + 1) * sizeof *plans);
    r->account_status = arena_alloc(&s->command_arena, (n + 1) * sizeof *r->account_status);
    r->n_account_status = n;
    for (size_t i = 0; i < n; i++) {
        const char *why = "";
        plans[i].change = c->dav_write->changes[i];
        int rc = r->account_status[i] = dav_change_check(s, plans, i, &why);
        plans[i].is_skipped = rc != 0;
        if (rc && !(plans[i].change->optional && (rc == ERR_NOTFOUND || rc == ERR_QUOTA))) {
            op_refuse(r, rc, why);
            r->next = (uint32_t)i + 1;
            return;
        }
    }
    unsigned left = s->step;
    for (size_t i = 0; i < n && !s->failed; i++) {
        if (plans[i].is_skipped || plans[i].change->action == DAV_ACTION(CHECK))
            continue;
        struct dav_edit e = dav_edit_begin(s, batch_account(s, plans[i].change->account));
        change_run(&e, &plans[i], &left, r);
        dav_edit_end(&e);
    }
    r->modseq = s->modseq;
}
