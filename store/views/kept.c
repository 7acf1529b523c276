#include "store/email.h"
#include "store/audit.h"
#include "store/dav_kept.h"
#include "store/domains.h"
#include "store/hidden.h"
#include "store/removal.h"
#include "store/removed_users.h"
#include "store/tables/env.h"
#include "store/views/ownership.h"

/* Deleted mail that can be had back, and what Upkeep has to do. */

static bool kept_read(struct store_view *v, struct slice key, struct slice value, struct store_kept *k)
{
    struct kept_record r;
    struct mailbox_record m;
    struct key at;
    struct slice now;
    if (!view_whole(v, TABLE_KEPT, record_kept_read(value, &r)))
        return false;
    bool there = view_get(v, TABLE_MAILBOX, key_u64(&at, r.mailbox), &now) && record_mailbox_read(now, &m);
    *k = (struct store_kept){.modseq = ~get_be64(key.p + 8),
                             .uid = ~get_be32(key.p + 16),
                             .deleted_ms = r.time_ms,
                             .mailbox_id = r.mailbox,
                             .mailbox = there ? m.name : r.name,
                             .flags = r.flags,
                             .internal_ms = r.internal_ms,
                             .size = r.size,
                             .email_id = r.email_id,
                             .reason = r.reason,
                             .purge = r.purge};
    return true;
}

/* The next one behind k, which becomes its key. The newest lie first. */
static bool kept_next(struct table_cursor *c, struct key *k, struct slice from, bool newest, struct slice *value)
{
    struct slice key;
    uint64_t inbox = get_be64(k->b);
    bool has = newest ? cursor_seek(c, from, &key, value) && (!slice_eq(key, from) || cursor_next(c, &key, value))
                      : cursor_before(c, from, &key, value);
    if (!has || get_be64(key.p) != inbox)
        return false;
    memcpy(k->b, key.p, key.n);
    return true;
}

void store_kept_each(struct store_view *v, const struct store_account *a, const struct store_kept *after, bool newest,
                     bool (*each)(void *arg, const struct store_kept *k), void *arg)
{
    struct key k;
    struct slice value;
    struct store_kept kept;
    struct table_cursor *c = view_cursor(v, TABLE_KEPT);
    bool begins = after->modseq == 0;
    struct slice at = newest && begins ? key_kept(&k, a->inbox, UINT64_MAX, UINT32_MAX)
                                       : key_kept(&k, a->inbox, after->modseq, after->uid);
    while (kept_next(c, &k, at, newest, &value))
        if (kept_read(v, at, value, &kept) && !each(arg, &kept))
            break;
    view_cursor_close(c);
}

uint64_t store_kept_left(struct store_view *v, const struct store_account *a)
{
    struct key k;
    struct slice key, value;
    struct left_record l;
    struct mailbox_record m;
    uint64_t found = 0;
    struct table_cursor *c = view_cursor(v, TABLE_CHORE);
    for (bool has = cursor_seek(c, key_chore(&k, CHORE_KEEP, 0), &key, &value); has && key.p[0] == CHORE_KEEP && !found;
         has = cursor_next(c, &key, &value))
        if (record_left_read(value, &l) && record_mailbox_read(l.record, &m) && m.account == a->id)
            found = get_be64(key.p + 1);
    view_cursor_close(c);
    return found;
}

unsigned store_keep_days(struct store_view *v)
{
    struct slice value = {0};
    store_setting_get(v, SLICE_LITERAL(KEEP_SETTING), &value);
    return keep_days_read(value);
}

/* ---- what is to be done ---- */

static uint64_t chore_next(struct store_view *v, enum chore kind, uint64_t after)
{
    struct key k;
    struct slice key, value;
    struct table_cursor *c = view_cursor(v, TABLE_CHORE);
    bool has = cursor_seek(c, key_chore(&k, kind, after + 1), &key, &value) && key.p[0] == kind;
    uint64_t account = has ? get_be64(key.p + 1) : 0;
    view_cursor_close(c);
    return account;
}

uint64_t store_warning_due(struct store_view *v, uint64_t after)
{
    do
        after = chore_next(v, CHORE_WARN, after);
    while (after && store_account_is_hidden(v, after));
    return after;
}

uint64_t store_hidden_next(struct store_view *v, uint64_t after)
{
    return chore_next(v, CHORE_HIDDEN, after);
}

static bool oldest_over(struct store_view *v, bool own, int64_t time_ms)
{
    return view_has_due(v, TABLE_OLDEST, slice_make(&(uint8_t){own}, 1), time_ms);
}

static bool kept_over(struct store_view *v, int64_t now_ms, bool early)
{
    return oldest_over(v, false, early ? INT64_MAX : now_ms - days_ms(store_keep_days(v))) ||
           oldest_over(v, true, early ? INT64_MAX : now_ms);
}

bool store_has_chores(struct store_view *v, bool early)
{
    struct slice key, value, state;
    struct state_record st = {0};
    struct staged_record staged;
    struct table_cursor *c = view_cursor(v, TABLE_CHORE);
    bool has = cursor_seek(c, slice_make(NULL, 0), &key, &value);
    if (view_get(v, TABLE_STATE, key_state(), &state))
        view_whole(v, TABLE_STATE, record_state_read(state, &st));
    if (has && key.p[0] == CHORE_STAGED)
        has = view_whole(v, TABLE_CHORE, record_staged_read(value, &staged)) &&
              st.time_ms - staged.touched_ms >= STAGED_KEEP_MS;
    else if (has && key.p[0] >= CHORE_WARN)
        has = false;
    view_cursor_close(c);
    struct store_domain_rename rename;
    return has || store_domain_rename_get(v, &rename) || store_removal_running(v) || kept_over(v, st.time_ms, early) ||
           view_has_due(v, TABLE_SIEVE_DUE, slice_make(NULL, 0), st.time_ms) || store_audit_due(v, st.time_ms) ||
           store_email_due(v, st.time_ms) || store_dav_due(v, st.time_ms) || view_has_ownership_work(v) ||
           store_removed_user_due(v, st.time_ms);
}
