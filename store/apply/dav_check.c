/* Checks one change of a DavWrite: rights, conditions, uniqueness and limits. It writes nothing. Applier thread. */
#include "store/account_parts.h"
#include "store/apply/dav_state.h"
#include "store/apply/domain_limits.h"
#include "store/meetings.h"
#include "store/waiting.h"

enum { PROPERTY_COUNT_MAX = 256 };

struct check {
    struct store *s;
    struct dav_reader reader;
    struct dav_edit edit;
    const struct dav_plan *first;
    struct dav_plan *plan;
    const Merlion__DavChange *change;
    struct slice name;
    struct dav_item old; /* all zero: there is none */
    const char **why;
};

static int refuse(const struct check *x, int status, const char *why)
{
    *x->why = why;
    return status;
}

/* The command's previous change in this account, before p. */
static const struct dav_plan *earlier(const struct check *x, const struct dav_plan *p)
{
    while (p > x->first) {
        p--;
        if (!p->is_skipped && p->change->account == x->change->account)
            return p;
    }
    return NULL;
}

static uint64_t earlier_alike(const struct check *x)
{
    uint64_t n = 0;
    for (const struct dav_plan *p = earlier(x, x->plan); p; p = earlier(x, p))
        n += p->change->action == x->change->action;
    return n;
}

static bool writes_item(const Merlion__DavChange *c)
{
    return c->action == DAV_ACTION(PUT) || c->action == DAV_ACTION(DELETE);
}

static bool overlaps(const Merlion__DavChange *first, const Merlion__DavChange *c)
{
    if (first->collection != c->collection || c->action == DAV_ACTION(CREATE))
        return false;
    if (writes_item(first) && writes_item(c))
        return strcmp(first->name, c->name) == 0;
    return first->action == DAV_ACTION(REMOVE) ||
           (first->action == c->action && first->grantee == c->grantee && c->action != DAV_ACTION(CHECK));
}

/* ---- rights and conditions ---- */

static bool is_entitled(const struct check *x)
{
    const Merlion__DavChange *c = x->change;
    const struct account *actor = batch_account(x->s, x->s->actor);
    if (!actor || !account_logs_in(actor->r.state))
        return false;
    struct dav_collection home = {.account = c->account, .kind = DAV_KIND_HOME};
    enum dav_level level = dav_level_of(x->reader, &x->plan->collection, actor->id);
    if (level == DAV_LEVEL_OWNER)
        return true;
    switch (c->action) {
    case DAV_ACTION(CHECK):
        return level >= c->level;
    case DAV_ACTION(PUT):
    case DAV_ACTION(DELETE):
        return level == DAV_LEVEL_WRITE && !(x->old.flags & DAV_ITEM_PRIVATE);
    case DAV_ACTION(CREATE):
    case DAV_ACTION(UPDATE):
        return x->plan->collection.kind == DAV_KIND_CALENDAR &&
               dav_level_of(x->reader, &home, actor->id) == DAV_LEVEL_WRITE;
    case DAV_ACTION(GRANT):
        return c->grantee == actor->id && c->level == DAV_LEVEL_NONE;
    case DAV_ACTION(PERSONALIZE):
        return c->grantee == actor->id && level != DAV_LEVEL_NONE;
    default:
        return false;
    }
}

static bool any_calendar_has(const struct check *x, struct slice uid)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct dav_collection c;
    struct slice prefix = key_dav_uid(&k, x->change->account, uid, DAV_ID_ANY);
    for (bool has = batch_seek(x->s, TABLE_DAV, prefix, &key, &value); has && key_starts(key, prefix);
         has = batch_next(x->s, TABLE_DAV, &key, &value))
        if (dav_collection_load(x->reader, x->change->account, key_dav_number(key, 2), &c) &&
            c.kind == DAV_KIND_CALENDAR)
            return true;
    return false;
}

static int conditions_check(const struct check *x)
{
    struct key k;
    struct slice value;
    const Merlion__DavChange *c = x->change;
    if (c->check && x->old.version != c->if_version)
        return refuse(x, ERR_CONFLICT, "the item has changed");
    if (c->check_collection && x->plan->collection.version != c->if_collection)
        return refuse(x, ERR_CONFLICT, "the collection has changed");
    if (c->if_no_uid[0] && any_calendar_has(x, slice_str(c->if_no_uid)))
        return refuse(x, ERR_CONFLICT, "a calendar already has this UID");
    if (c->kept_version &&
        !batch_get(x->s, TABLE_DAV, DAV_KEY(&k, KEPT, c->account, (uint64_t)c->kept_ms, c->kept_version), &value))
        return refuse(x, ERR_CONFLICT, "the deleted item is no longer kept");
    return 0;
}

/* ---- items ---- */

static struct slice uid_of(const Merlion__DavChange *c)
{
    return slice_make(c->item->uid.data, c->item->uid.len);
}

static bool is_uid_taken(const struct check *x)
{
    struct key k;
    const Merlion__DavChange *c = x->change;
    if (!dav_uid_is_indexed(c->collection, uid_of(c)))
        return false;
    uint64_t holder = dav_number_get(x->reader, key_dav_uid(&k, c->account, uid_of(c), c->collection));
    for (const struct dav_plan *p = earlier(x, x->plan); p; p = earlier(x, p)) {
        if (p->change->collection != c->collection || !writes_item(p->change))
            continue;
        if (p->change->action == DAV_ACTION(PUT) && slice_eq(uid_of(p->change), uid_of(c)))
            return true;
        holder = p->old_version == holder ? 0 : holder;
    }
    return holder && holder != x->old.version;
}

static int room_check(const struct check *x)
{
    const Merlion__DavChange *c = x->change;
    const struct account *a = x->edit.account;
    int64_t growth = x->plan->growth;
    for (const struct dav_plan *p = earlier(x, x->plan); p; p = earlier(x, p))
        growth += p->growth;
    if (!x->old.version && x->edit.head.items + earlier_alike(x) >= DAV_ITEMS_MAX)
        return refuse(x, ERR_QUOTA, "the account has too many calendar items and contacts");
    if (a->r.held && !c->ignores_quota && !c->kept_version && dav_kept_exceeds(&x->edit, 2))
        return refuse(x, ERR_QUOTA, "the account's retained calendar items and contacts exceed twice its quota");
    if (x->plan->growth <= 0 || growth <= 0)
        return 0;
    uint64_t quota = c->by_server ? allowance_bytes(a->r.quota) : a->r.quota;
    if (quota && !c->ignores_quota && batch_account_usage(x->s, a).bytes + (uint64_t)growth > quota)
        return refuse(x, ERR_QUOTA, "over quota");
    if (c->by_server && domain_measured(x->s, a->r.address) < allowance_bytes(domain_quota(x->s, a->r.address)))
        return 0;
    return domain_storage_check(x->s, a->r.address, x->why);
}

static int put_check(const struct check *x)
{
    const Merlion__DavItem *item = x->change->item;
    bool takes_records = x->s->st.format >= STORE_FORMAT_MEETINGS && x->change->by_server;
    if (!item || x->name.n == 0 || item->data.len == 0 || item->start_s > item->end_s ||
        (x->change->collection == DAV_ID_HOME && !takes_records))
        return refuse(x, ERR_INVALID, "malformed item");
    if (item->size > DAV_ITEM_MAX || item->data.len > dav_data_max(item->size) || item->uid.len > DAV_UID_MAX ||
        item->summary.len > DAV_SUMMARY_MAX || strlen(item->etag) > DAV_TAG_MAX ||
        strlen(item->schedule_tag) > DAV_TAG_MAX)
        return refuse(x, ERR_TOOBIG, "the item or its UID is too large");
    if (is_uid_taken(x))
        return refuse(x, ERR_EXISTS, "another item of the collection has this UID");
    if (!dav_is_counted(x->change->collection))
        return 0;
    x->plan->growth = (int64_t)item->size - x->old.size;
    return room_check(x);
}

static int delete_check(const struct check *x)
{
    x->plan->growth = dav_is_counted(x->change->collection) ? -(int64_t)x->old.size : 0;
    return x->old.version ? 0 : refuse(x, ERR_NOTFOUND, "no such item");
}

/* ---- collections and grants ---- */

/* Appends a property, unless the change names it again from `later` on. Returns how many it has appended. */
static size_t property_add(struct buf *b, const Merlion__DavChange *c, size_t later, struct slice name,
                           struct slice value)
{
    for (size_t i = later; i < c->n_properties; i++)
        if (slice_eq(name, slice_str(c->properties[i]->name)))
            return 0;
    buf_put_bytes(b, name);
    buf_put_bytes(b, value);
    return 1;
}

static int properties_merge(const struct check *x, struct slice list, size_t max)
{
    const Merlion__DavChange *c = x->change;
    struct buf *b = batch_value(x->s);
    struct slice name;
    struct slice value;
    size_t n = 0;
    bool fits = c->n_properties <= PROPERTY_COUNT_MAX;
    while (fits && dav_properties_next(&list, &name, &value))
        n += property_add(b, c, 0, name, value);
    for (size_t i = 0; fits && i < c->n_properties; i++) {
        const Merlion__Note *p = c->properties[i];
        fits = strlen(p->name) <= DAV_NAME_MAX;
        if (!p->gone)
            n += property_add(b, c, i + 1, slice_str(p->name), slice_make(p->value.data, p->value.len));
    }
    if (!fits || n > PROPERTY_COUNT_MAX || buf_len(b) > max)
        return refuse(x, ERR_TOOBIG, "the properties are too many or too large");
    x->plan->properties = arena_copy(&x->s->command_arena, buf_slice(b));
    return 0;
}

static int path_check(const struct check *x)
{
    unsigned kind = x->plan->collection.kind;
    bool is_taken = dav_collection_named(x->reader, x->change->account, kind, x->name) != 0;
    for (const struct dav_plan *p = earlier(x, x->plan); p; p = earlier(x, p))
        is_taken |= !writes_item(p->change) && p->collection.kind == kind && !strcmp(p->change->name, x->change->name);
    return is_taken ? refuse(x, ERR_EXISTS, "a collection already has this name") : 0;
}

static int create_check(const struct check *x)
{
    if (x->name.n == 0 || (x->change->kind != DAV_KIND_CALENDAR && x->change->kind != DAV_KIND_ADDRESSBOOK))
        return refuse(x, ERR_INVALID, "malformed collection");
    int rc = path_check(x);
    if (rc == 0 && x->edit.head.collections + earlier_alike(x) >= DAV_COLLECTIONS_MAX)
        return refuse(x, ERR_QUOTA, "the account has too many calendars and address books");
    return rc ? rc : properties_merge(x, SLICE_LITERAL(""), DAV_PROPERTIES_MAX);
}

static int created_check(const struct check *x)
{
    if (x->change->collection < DAV_ID_CREATED)
        return refuse(x, ERR_DENIED, "a default collection cannot be deleted or moved");
    return 0;
}

static int update_check(const struct check *x)
{
    struct key k;
    const struct dav_collection *c = &x->plan->collection;
    bool is_renamed = x->name.n > 0 && !slice_eq(x->name, c->name);
    int rc = is_renamed ? created_check(x) : 0;
    if (rc == 0 && is_renamed)
        rc = path_check(x);
    struct slice list = dav_opaque_get(x->reader, DAV_KEY(&k, PROPERTIES, c->account, c->id));
    return rc ? rc : properties_merge(x, list, DAV_PROPERTIES_MAX);
}

static int grant_check(const struct check *x)
{
    struct dav_grant g;
    const Merlion__DavChange *c = x->change;
    if (c->level > DAV_LEVEL_WRITE || c->grantee == c->account)
        return refuse(x, ERR_INVALID, "malformed grant");
    if (c->action == DAV_ACTION(GRANT) && c->level == DAV_LEVEL_NONE)
        return 0;
    if (!batch_account(x->s, c->grantee))
        return refuse(x, ERR_NOTFOUND, "no such user");
    if (!dav_grant_load(x->reader, c->account, c->collection, c->grantee, &g) &&
        x->edit.head.grants + earlier_alike(x) >= DAV_GRANTS_MAX)
        return refuse(x, ERR_QUOTA, "the account has too many shares");
    return properties_merge(x, g.properties, DAV_OWN_PROPERTIES_MAX);
}

static int action_check(const struct check *x)
{
    switch (x->change->action) {
    case DAV_ACTION(CHECK):
        return 0;
    case DAV_ACTION(PUT):
        return put_check(x);
    case DAV_ACTION(DELETE):
        return delete_check(x);
    case DAV_ACTION(CREATE):
        return create_check(x);
    case DAV_ACTION(UPDATE):
        return update_check(x);
    case DAV_ACTION(REMOVE):
        return created_check(x);
    case DAV_ACTION(GRANT):
    case DAV_ACTION(PERSONALIZE):
        return grant_check(x);
    default:
        return refuse(x, ERR_INVALID, "unknown action");
    }
}

int dav_change_check(struct store *s, struct dav_plan *plans, size_t at, const char **why_r)
{
    struct dav_plan *plan = &plans[at];
    const Merlion__DavChange *c = plan->change;
    struct check x = {s, dav_batch_reader(s), .first = plans, plan, c, slice_str(c->name), .why = why_r};
    struct account *a = batch_account(s, c->account);
    if (!a)
        return refuse(&x, ERR_NOTFOUND, "no such account");
    if (x.name.n > DAV_NAME_MAX)
        return refuse(&x, ERR_TOOBIG, "the name is too long");
    x.edit = dav_edit_begin(s, a);
    if (c->action == DAV_ACTION(CREATE))
        plan->collection = (struct dav_collection){a->id, .kind = (uint8_t)c->kind, c->components, x.name};
    else if (!dav_collection_load(x.reader, a->id, c->collection, &plan->collection))
        return refuse(&x, ERR_NOTFOUND, "no such collection");
    dav_item_named(x.reader, &plan->collection, x.name, &x.old);
    plan->old_version = x.old.version;
    if (s->actor && !c->by_server && !is_entitled(&x))
        return refuse(&x, ERR_DENIED, "not permitted");
    for (const struct dav_plan *p = earlier(&x, plan); p; p = earlier(&x, p))
        if (overlaps(p->change, c))
            return refuse(&x, ERR_INVALID, "the command changes the same thing twice");
    int rc = conditions_check(&x);
    return rc ? rc : action_check(&x);
}
