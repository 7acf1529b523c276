#include "store/apply/dav_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/mirror_state.h"
#include "store/apply/rename_state.h"
#include "store/safe_defaults.h"
#include "store/tables/global_id_schema.h"

#include <stdio.h>

/* Expunged mail that can be had back for a time. A row of table kept takes over the message's reference to its body; it lies
 * under the account's INBOX, in the order in which mail was expunged, the newest first.
 *
 *   EXPUNGE ──────────────► kept ──► Undelete: a message again, with a new UID
 *   DELETE ──► CHORE_KEEP ──►│
 *                            └─────► Upkeep: too old, or too much: gone, and the reference with it
 *
 * Table oldest says which account to look at next: it stands there with a time before which it has expunged nothing that is
 * still here. An account on hold does not stand there.
 *
 * Discarded mail (kept_is_discarded) has rows among the others, and expires like them. It only uses the space that deleted mail
 * leaves: when the account's limit is exceeded or the disks are full, it is evicted first. */

/* What a message takes in the state itself, about: so many tiny ones are a lot, too. Of a message's keywords so many octets are kept. */
enum { KEPT_WEIGHT = 1024, KEPT_KEYWORDS = 640 };

static uint32_t days_of_all(struct store *s)
{
    struct slice v, value = {0};
    if (batch_get(s, TABLE_SETTING, SLICE_LITERAL(KEEP_SETTING), &v) && !record_bytes_read(v, &value))
        batch_fail(s, ERR_CORRUPT, "setting", 0);
    return keep_days_read(value);
}

static bool has_own(const struct account *a)
{
    return a->r.keep_days != KEEP_DAYS_ALL;
}

/* Its place in table oldest: with days of its own by when that time is over, so that all who are over come first. */
static void listed_set(struct store *s, const struct account *a, bool on)
{
    struct key k;
    if (a->r.held || a->usage.kept_messages == 0)
        return;
    int64_t at = has_own(a) ? a->usage.kept_since_ms + days_ms(a->r.keep_days) : a->usage.kept_since_ms;
    struct slice key = key_oldest(&k, has_own(a), at, a->r.inbox);
    if (on) {
        struct buf *b = batch_value(s);
        record_empty_write(b);
        batch_insert(s, TABLE_OLDEST, key, buf_slice(b));
    } else {
        batch_del(s, TABLE_OLDEST, key);
    }
}

static void discarding_set(struct store *s, const struct account *a, bool on)
{
    struct key k;
    if (a->r.held || a->usage.discarded_messages == 0)
        return;
    struct buf *b = batch_value(s);
    record_empty_write(b);
    if (on)
        batch_insert(s, TABLE_OLDEST, key_discarding(&k, a->r.inbox), buf_slice(b));
    else
        batch_del(s, TABLE_OLDEST, key_discarding(&k, a->r.inbox));
}

static uint32_t days_of(struct store *s, const struct account *a)
{
    return has_own(a) ? a->r.keep_days : days_of_all(s);
}

/* How much of it is kept: as much as its quota again; 0: only the disk is a limit (Upkeep.early). A quota that is lowered counts here
 * when all that was deleted before has had its days: it may be a slip. */
static uint64_t kept_max(struct store *s, const struct account *a)
{
    uint64_t now = a->r.quota, was = a->r.quota_was;
    if (now == 0 || a->r.quota_was_ms == 0 || s->st.time_ms >= a->r.quota_was_ms + days_ms(days_of(s, a)))
        return now;
    return was == 0 || was > now ? was : now;
}

void kept_quota_set(struct store *s, struct account *a, uint64_t quota)
{
    if (quota == a->r.quota)
        return;
    a->r.quota_was = kept_max(s, a);
    a->r.quota_was_ms = s->st.time_ms;
    a->r.quota = quota;
}

static uint64_t total_weight(const struct account *a)
{
    return a->usage.kept_bytes + a->usage.kept_messages * KEPT_WEIGHT;
}

uint64_t kept_weight(const struct account *a)
{
    return total_weight(a) - a->usage.discarded_bytes - a->usage.discarded_messages * KEPT_WEIGHT;
}

/* As is_over, but discarded mail counts too. */
static bool is_crowded(struct store *s, const struct account *a, unsigned times)
{
    uint64_t max = kept_max(s, a);
    return max && !a->r.held && total_weight(a) / times > max;
}

static bool is_over(struct store *s, const struct account *a, unsigned times)
{
    uint64_t max = kept_max(s, a);
    return max && !a->r.held && kept_weight(a) / times > max;
}

void kept_trim(struct store *s, const struct account *a)
{
    if (is_crowded(s, a, 1))
        chore_add(s, CHORE_TRIM, a->r.inbox);
}

/* Who deletes faster than upkeep trims keeps no more. */
bool kept_wanted(struct store *s, const struct account *a)
{
    return a && (a->r.held || (days_of(s, a) > 0 && !is_over(s, a, 2)));
}

bool kept_has_expired(struct store *s, const struct account *a, int64_t deleted_ms)
{
    return !a->r.held && deleted_ms <= s->st.time_ms - days_ms(days_of(s, a));
}

/* ---- in ---- */

static struct slice keyword_names(struct store *s, const struct mailbox_record *m, const struct keyword_set *slots)
{
    struct slice out = {0};
    uint8_t *p = NULL;
    KEYWORD_SET_EACH(slot, slots) {
        ENSURE(slot < m->keywords.n);
        struct slice name = keyword_table_name(&m->keywords, slot);
        if (name.n > KEYWORD_BYTES_MAX || out.n + name.n >= KEPT_KEYWORDS)
            continue;
        if (!p)
            p = arena_alloc(&s->command_arena, KEPT_KEYWORDS);
        p[out.n++] = (uint8_t)name.n;
        memcpy(p + out.n, name.p, name.n);
        out.n += name.n;
    }
    out.p = p;
    return out;
}

/* One EmailSet can expunge the same UID in two mailboxes. The second row then takes a MODSEQ from the end of the
 * entry's range, which no command has. */
static uint64_t kept_modseq(struct store *s, const struct account *a, uint64_t modseq, uint32_t uid)
{
    struct key k;
    struct slice v;
    for (uint64_t spare = modseq | (ENTRY_COMMANDS_MAX - 1);
         batch_get(s, TABLE_KEPT, key_kept(&k, a->r.inbox, modseq, uid), &v); spare--)
        modseq = spare;
    return modseq;
}

void kept_add(struct store *s, struct account *a, const struct leaving *from, const struct store_message *msg)
{
    struct key k;
    const struct kept_record r = {.time_ms = from->time_ms,
                                  .mailbox = from->mailbox,
                                  .use = from->r->use,
                                  .flags = msg->flags,
                                  .internal_ms = msg->internal_ms,
                                  .size = msg->size,
                                  .email_id = msg->email_id,
                                  .name = from->r->name,
                                  .keywords = keyword_names(s, from->r, &msg->keywords),
                                  .numeric_id = msg->numeric_id || msg->save_ms < batch_numeric_until(s, a->id),
                                  .reason = from->purge ? KEPT_PURGED : KEPT_DELETED,
                                  .purge = from->purge};
    kept_insert(s, a, key_kept(&k, a->r.inbox, kept_modseq(s, a, from->modseq, msg->uid), msg->uid), &r);
    if (from->modseq != s->modseq)
        kept_edit_record(s, a);
}

bool kept_discard(struct store *s, struct account *a, struct kept_record r)
{
    struct key k;
    struct slice v;
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS ||
        (!a->r.held && (r.reason >= KEPT_FORWARDED || days_of(s, a) == 0 || is_crowded(s, a, 2))))
        return false;
    uint32_t uid =
        UINT32_MAX - 1; /* it never had one. Redirects can bring an account several messages in one command */
    while (batch_get(s, TABLE_KEPT, key_kept(&k, a->r.inbox, s->modseq, uid), &v))
        uid--;
    r.time_ms = s->st.time_ms;
    kept_insert(s, a, key_kept(&k, a->r.inbox, s->modseq, uid), &r);
    kept_trim(s, a);
    return true;
}

static void discarded_add(struct store *s, struct account *a, uint64_t modseq, uint64_t size)
{
    a->usage.discarded_bytes += size;
    bool is_first = a->usage.discarded_messages++ == 0;
    if (is_first)
        discarding_set(s, a, true);
    if (is_first || modseq <= a->usage.discarded_modseq) {
        a->usage.discarded_modseq = modseq;
        a->usage.discarded_uid = 0;
    }
}

void kept_insert(struct store *s, struct account *a, struct slice key, const struct kept_record *r)
{
    struct buf *b = batch_value(s);
    record_kept_write(b, r);
    batch_insert(s, TABLE_KEPT, key, buf_slice(b));
    bool oldest = a->usage.kept_messages == 0 || r->time_ms < a->usage.kept_since_ms;
    if (oldest)
        listed_set(s, a, false);
    a->usage.kept_bytes += r->size;
    a->usage.kept_messages++;
    if (kept_is_discarded(r->reason))
        discarded_add(s, a, ~get_be64(key.p + 8), r->size);
    a->usage_dirty = true;
    if (oldest) {
        a->usage.kept_since_ms = r->time_ms;
        listed_set(s, a, true);
    }
}

struct slice kept_edit_setting(struct key *k, uint64_t account)
{
    return slice_make(k->b, (size_t)snprintf((char *)k->b, sizeof k->b, "kept.edited.%u", (unsigned)(account % 1024)));
}

void kept_edit_record(struct store *s, const struct account *a)
{
    struct key name, value;
    if (s->st.format >= STORE_FORMAT_OWNERSHIP && id_origin(batch_reader(s), 0))
        batch_setting_put(s, kept_edit_setting(&name, a->id), key_u64(&value, s->modseq));
}

/* ---- out ---- */

void kept_del(struct store *s, struct account *a, struct slice key, const struct kept_record *r)
{
    batch_del(s, TABLE_KEPT, key);
    if (a->usage.kept_messages == 1)
        listed_set(s, a, false);
    a->usage.kept_bytes -= r->size;
    a->usage.kept_messages--;
    a->usage_dirty = true;
    if (!kept_is_discarded(r->reason))
        return;
    if (a->usage.discarded_messages == 1)
        discarding_set(s, a, false);
    a->usage.discarded_bytes -= r->size;
    a->usage.discarded_messages--;
}

/* The account's oldest row after that MODSEQ and UID; false: it has none. What it names lies in the map. */
static bool next_get(struct store *s, uint64_t inbox, uint64_t modseq, uint32_t uid, struct key *k, struct slice *key_r,
                     struct kept_record *r)
{
    struct slice key, v;
    if (!batch_before(s, TABLE_KEPT, key_kept(k, inbox, modseq, uid), &key, &v) || get_be64(key.p) != inbox)
        return false;
    if (!record_kept_read(v, r)) {
        batch_fail(s, ERR_CORRUPT, "kept", 0);
        return false;
    }
    memcpy(k->b, key.p, key.n);
    *key_r = slice_make(k->b, key.n);
    return true;
}

/* What was expunged before that time, or is too much, from the oldest on. A look that finds nothing counts as a message. */
static void account_purge_kept(struct store *s, struct account *a, int64_t before_ms, unsigned *left)
{
    struct key k;
    struct slice key;
    struct kept_record r;
    unsigned had = *left;
    bool found;
    while ((found = next_get(s, a->r.inbox, 0, 0, &k, &key, &r)) && *left > 0 &&
           (r.time_ms < before_ms || is_over(s, a, 1))) {
        --*left;
        kept_del(s, a, key, &r);
        batch_content_unref(s, r.email_id, 1);
    }
    if (found) {
        listed_set(s, a, false);
        a->usage.kept_since_ms = r.time_ms;
        a->usage_dirty = true;
        listed_set(s, a, true);
    }
    *left -= *left == had;
}

/* The oldest first, while the account exceeds its limit, or all of it. Each row of deleted mail on the way is passed only once. */
static void discarded_evict(struct store *s, struct account *a, bool all, unsigned *left)
{
    struct usage_record *u = &a->usage;
    struct key k;
    struct slice key;
    struct kept_record r;
    uint64_t had = u->discarded_messages;
    for (; *left > 0 && u->discarded_messages > 0 && (all || is_crowded(s, a, 1)); --*left) {
        if (!next_get(s, a->r.inbox, u->discarded_modseq, u->discarded_uid, &k, &key, &r)) {
            batch_fail(s, ERR_CORRUPT, "kept", 0);
            return;
        }
        u->discarded_modseq = ~get_be64(key.p + 8);
        u->discarded_uid = ~get_be32(key.p + 16);
        a->usage_dirty = true;
        if (kept_is_discarded(r.reason)) {
            kept_del(s, a, key, &r);
            batch_content_unref(s, r.email_id, 1);
        }
    }
    if (u->discarded_messages < had)
        kept_edit_record(s, a);
}

void kept_trim_step(struct store *s, uint64_t inbox)
{
    struct mailbox *m = batch_mailbox(s, inbox);
    struct account *a = m && account_is_writable(s, m->r.account) ? batch_account(s, m->r.account) : NULL;
    unsigned left = s->step;
    if (a)
        discarded_evict(s, a, false, &left);
    if (a && left > 0 && is_over(s, a, 1))
        account_purge_kept(s, a, INT64_MIN, &left);
    if (!a || !is_crowded(s, a, 1))
        chore_done(s, CHORE_TRIM, inbox);
}

void kept_forget_step(struct store *s, uint64_t inbox)
{
    struct key k;
    struct slice key;
    struct kept_record r;
    for (unsigned left = s->step; next_get(s, inbox, 0, 0, &k, &key, &r); left--) {
        if (left == 0)
            return;
        batch_del(s, TABLE_KEPT, key);
        batch_content_unref(s, r.email_id, 1);
    }
    chore_done(s, CHORE_FORGET, inbox);
}

/* The first account of table oldest whose time is over, of those with days of their own or of the others. */
static struct account *account_due(struct store *s, struct due_scan *scan, int64_t time_ms)
{
    struct slice key;
    if (!due_scan_first(scan, time_ms, &key))
        return NULL;
    struct mailbox *m = batch_mailbox(s, get_be64(key.p + 9));
    if (!m)
        batch_fail(s, ERR_CORRUPT, "oldest", 0);
    return m ? batch_account(s, m->r.account) : NULL;
}

/* Before its time, as space is short: all discarded mail, then what is about as old as the oldest of all. Days that are an account's own come last. */
static void purge_early(struct store *s, struct due_scan *common, struct due_scan *own, unsigned *left)
{
    struct key k;
    struct due_scan discarding;
    batch_due_scan(s, TABLE_OLDEST, slice_first(key_discarding(&k, 0), 1), &discarding);
    for (struct account *a; *left > 0 && !s->failed && (a = account_due(s, &discarding, INT64_MAX));)
        discarded_evict(s, a, true, left);
    while (*left > 0 && !s->failed) {
        struct account *a = account_due(s, common, INT64_MAX);
        if (!a)
            a = account_due(s, own, INT64_MAX);
        if (!a)
            return;
        account_purge_kept(s, a, a->usage.kept_since_ms + days_ms(1), left);
    }
}

bool kept_purge(struct store *s, bool early)
{
    int64_t now = s->st.time_ms, over = now - days_ms(days_of_all(s));
    unsigned left = s->step;
    struct account *a;
    struct due_scan common, own;
    batch_due_scan(s, TABLE_OLDEST, slice_make(&(uint8_t){false}, 1), &common);
    batch_due_scan(s, TABLE_OLDEST, slice_make(&(uint8_t){true}, 1), &own);
    while (left > 0 && !s->failed && (a = account_due(s, &common, over)))
        account_purge_kept(s, a, over + 1, &left);
    while (left > 0 && !s->failed && (a = account_due(s, &own, now)))
        account_purge_kept(s, a, now - days_ms(a->r.keep_days) + 1, &left);
    if (early)
        purge_early(s, &common, &own, &left);
    return left < s->step;
}

/* ---- an account that changes ---- */

void kept_account_set(struct store *s, struct account *a, bool held, uint32_t days)
{
    listed_set(s, a, false);
    discarding_set(s, a, false);
    a->r.held = held;
    a->r.keep_days = days;
    a->dirty = true;
    listed_set(s, a, true);
    discarding_set(s, a, true);
    dav_retention_changed(s, a);
}

void kept_account_gone(struct store *s, struct account *a)
{
    listed_set(s, a, false);
    discarding_set(s, a, false);
    if (a->usage.kept_messages)
        chore_add(s, CHORE_FORGET, a->r.inbox);
}
