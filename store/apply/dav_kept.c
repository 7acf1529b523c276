/* Retention of deleted calendar items and contacts (store/dav_kept.h), with the period and the legal hold of deleted mail, and the
 * stepwise removal of collections. Applier thread. */
#include "store/apply/dav_state.h"
#include "store/apply/ownership_state.h"

enum { KEPT_LIMIT_MIN = 64 << 20, STEP_BYTES = 16 * 1024 /* of an item count as one more row of a step */ };

static int64_t cluster_period_ms(struct store *s)
{
    struct slice days;
    batch_setting(s, KEEP_SETTING, &days);
    return days_ms(keep_days_read(days));
}

static int64_t period_ms(const struct dav_edit *e)
{
    uint32_t days = e->account->r.keep_days;
    return days == KEEP_DAYS_ALL ? cluster_period_ms(e->s) : days_ms(days);
}

bool dav_kept_exceeds(const struct dav_edit *e, unsigned times)
{
    uint64_t quota = e->account->r.quota;
    return quota && e->head.kept_weight / times > (quota > KEPT_LIMIT_MIN ? quota : KEPT_LIMIT_MIN);
}

static bool is_wanted(const struct dav_edit *e, const struct dav_kept *kept)
{
    return dav_is_counted(kept->from.id) &&
           (e->account->r.held || (!kept->is_replaced && period_ms(e) > 0 && !dav_kept_exceeds(e, 2)));
}

void dav_keep(struct dav_edit *e, const struct dav_kept *kept)
{
    struct key k;
    if (is_wanted(e, kept))
        dav_kept_put(e, kept);
    else
        dav_row_drop(e->s, DAV_KEY(&k, DATA, e->account->id, kept->item.version));
}

void dav_kept_put(struct dav_edit *e, const struct dav_kept *kept)
{
    struct key k;
    dav_record_put(e->s, DAV_KEY(&k, KEPT, e->account->id, (uint64_t)kept->deleted_ms, kept->item.version),
                   dav_kept_fields, kept);
    e->head.kept_weight += dav_kept_weight(kept);
}

void dav_kept_drop(struct dav_edit *e, int64_t deleted_ms, uint64_t version)
{
    struct key k;
    struct dav_kept kept;
    struct slice key = DAV_KEY(&k, KEPT, e->account->id, (uint64_t)deleted_ms, version);
    if (!dav_record_get(dav_batch_reader(e->s), key, dav_kept_fields, &kept))
        return;
    batch_del(e->s, TABLE_DAV, key);
    if (kept.item.name.n > 0)
        dav_row_drop(e->s, DAV_KEY(&k, DATA, e->account->id, version));
    e->head.kept_weight -= dav_kept_weight(&kept);
}

/* ---- when an account has work ---- */

static enum dav_due due_of(const struct dav_edit *e, int64_t *time_r)
{
    struct key k;
    const struct account *a = e->account;
    *time_r = 0;
    if (dav_row_first(e->s, DAV_KEY(&k, REMOVED, a->id), NULL, NULL).n || (!a->r.held && dav_kept_exceeds(e, 1)))
        return DAV_DUE_AT;
    struct slice oldest = dav_row_first(e->s, DAV_KEY(&k, KEPT, a->id), NULL, NULL);
    if (a->r.held || oldest.n == 0)
        return DAV_DUE_NEVER;
    bool has_own = a->r.keep_days != KEEP_DAYS_ALL;
    *time_r = (int64_t)key_dav_number(oldest, 0) + (has_own ? period_ms(e) : 0);
    return has_own ? DAV_DUE_AT : DAV_DUE_EXPIRED;
}

static void due_set(struct dav_edit *e, enum dav_due due, int64_t time_ms)
{
    struct key k;
    if (due == e->head.due && time_ms == e->head.due_ms)
        return;
    if (e->head.due)
        batch_del(e->s, TABLE_DAV, DAV_KEY(&k, DUE, 0, e->head.due, (uint64_t)e->head.due_ms, e->account->id));
    if (due)
        dav_opaque_put(e->s, DAV_KEY(&k, DUE, 0, due, (uint64_t)time_ms, e->account->id), SLICE_LITERAL(""));
    e->head.due = (uint8_t)due;
    e->head.due_ms = time_ms;
}

void dav_edit_end(struct dav_edit *e)
{
    struct key k;
    int64_t time_ms;
    enum dav_due due = due_of(e, &time_ms);
    due_set(e, due, time_ms);
    dav_record_put(e->s, DAV_KEY(&k, HEAD, e->account->id), dav_head_fields, &e->head);
}

void dav_retention_changed(struct store *s, struct account *a)
{
    struct dav_edit e = dav_edit_begin(s, a);
    if (e.head.kept_weight)
        dav_edit_end(&e);
}

void dav_due_cancel(struct store *s, struct account *a)
{
    struct dav_edit e = dav_edit_begin(s, a);
    due_set(&e, DAV_DUE_NEVER, 0);
}

/* ---- Upkeep ---- */

static void step_count(unsigned *left, uint32_t bytes)
{
    unsigned rows = 1 + bytes / STEP_BYTES;
    *left -= rows < *left ? rows : *left;
}

/* False: the collection has no further rows. */
static bool removed_row_drop(struct dav_edit *e, const struct dav_kept *removed, unsigned *left)
{
    struct key k;
    struct dav_grant g;
    struct dav_kept kept = {.deleted_ms = removed->deleted_ms, .from = removed->from};
    struct dav_collection *c = &kept.from;
    if (dav_row_first(e->s, DAV_KEY(&k, ITEM, c->account, c->id), dav_item_fields, &kept.item).n) {
        dav_item_unlink(e->s, c, &kept.item);
        dav_keep(e, &kept);
    } else if (dav_row_first(e->s, DAV_KEY(&k, GRANT, c->account, c->id), dav_grant_fields, &g).n) {
        e->head.grants -= dav_grant_drop(e->s, c->account, c->id, g.grantee);
    } else if (!dav_tombstone_forget(e->s, c)) {
        return false;
    }
    step_count(left, kept.item.size);
    return true;
}

void dav_removed_drain(struct dav_edit *e, unsigned *left)
{
    struct key k;
    struct dav_kept removed = {0};
    struct slice key = dav_row_first(e->s, DAV_KEY(&k, REMOVED, e->account->id), dav_kept_fields, &removed);
    while (key.n && *left > 0)
        if (!removed_row_drop(e, &removed, left)) {
            batch_del(e->s, TABLE_DAV, key);
            dav_keep(e, &removed);
            return;
        }
}

static void kept_expire(struct dav_edit *e, unsigned *left)
{
    struct key k;
    struct dav_kept oldest;
    const struct ownership ownership = batch_account_ownership(e->s, e->account->id);
    int64_t expired_ms = ownership_lets_expire(&ownership) ? e->s->st.time_ms - period_ms(e) : 0;
    while (*left > 0 && !e->account->r.held &&
           dav_row_first(e->s, DAV_KEY(&k, KEPT, e->account->id), dav_kept_fields, &oldest).n &&
           (oldest.deleted_ms <= expired_ms || dav_kept_exceeds(e, 1))) {
        dav_kept_drop(e, oldest.deleted_ms, oldest.item.version);
        step_count(left, oldest.item.size);
    }
}

static void due_run(struct store *s, enum dav_due due, int64_t time_ms, unsigned *left)
{
    struct key k;
    struct slice key;
    struct due_scan scan;
    batch_due_scan(s, TABLE_DAV, DAV_KEY(&k, DUE, 0, due), &scan);
    for (; *left > 0 && !s->failed && due_scan_first(&scan, time_ms, &key); step_count(left, 0)) {
        struct account *a = batch_account(s, key_dav_number(key, 2));
        if (!a) {
            batch_fail(s, ERR_CORRUPT, "dav", 0);
            return;
        }
        struct dav_edit e = dav_edit_begin(s, a);
        dav_removed_drain(&e, left);
        kept_expire(&e, left);
        dav_edit_end(&e);
    }
}

bool dav_upkeep(struct store *s)
{
    unsigned left = s->step;
    due_run(s, DAV_DUE_AT, s->st.time_ms, &left);
    due_run(s, DAV_DUE_EXPIRED, s->st.time_ms - cluster_period_ms(s), &left);
    return left < s->step;
}
