#include "store/apply/email_state.h"

#include "base/probe_account.h"

/* Messages of a mailbox, each in one of its parts (store/tables/schema.h), with the indexes that follow it. */

enum { FLAG_BIT_SEEN = 1, FLAG_BIT_DELETED = 8 }; /* protocol/backend.h enum message_flag */

static const struct mailbox_part *part_of(struct store *s, const struct mailbox *m, uint32_t uid)
{
    const struct mailbox_part *p = parts_find(m->r.part, m->r.part_n, uid);
    if (!p)
        batch_fail(s, ERR_CORRUPT, "parts", 0);
    return p;
}

static void message_put(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg, bool is_new)
{
    struct key k;
    struct slice key = key_uid(&k, part, number);
    struct buf *b = batch_value(s);
    record_message_write(b, msg);
    if (is_new)
        batch_insert(s, TABLE_MESSAGE, key, buf_slice(b));
    else
        batch_put(s, TABLE_MESSAGE, key, buf_slice(b));
}

void batch_mark_set(struct store *s, struct slice key, bool on)
{
    struct buf *b = batch_value(s);
    record_empty_write(b);
    if (on)
        batch_insert(s, TABLE_MARK, key, buf_slice(b));
    else
        batch_del(s, TABLE_MARK, key);
}

static void keyword_marks_move(struct store *s, uint64_t part, uint32_t number, const struct keyword_set *was,
                               const struct keyword_set *is)
{
    struct keyword_set lost = *was, gained = *is;
    keyword_set_subtract(&lost, is);
    keyword_set_subtract(&gained, was);
    keyword_index_change(s, part, number, &lost, false);
    keyword_index_change(s, part, number, &gained, true);
}

/* The indexes that hang on flags, from those of `was` to those of `is`. No message: FLAG_BIT_SEEN alone. */
static void marks_move(struct store *s, uint64_t part, uint32_t number, uint32_t was, uint32_t is)
{
    struct key k;
    if ((was ^ is) & FLAG_BIT_SEEN)
        batch_mark_set(s, key_mark(&k, part, MARK_UNSEEN, number), !(is & FLAG_BIT_SEEN));
    if ((was ^ is) & FLAG_BIT_DELETED)
        batch_mark_set(s, key_mark(&k, part, MARK_DELETED, number), is & FLAG_BIT_DELETED);
}

/* Only of messages that changed since they came: the others are found by their numbers, which ascend with the MODSEQs at
 * which they came. */
static void change_set(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg,
                       uint64_t common)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_u64_write(b, common);
    if (msg->modseq != msg->added)
        batch_insert(s, TABLE_CHANGE, key_modseq(&k, part, msg->modseq, number), buf_slice(b));
}

/* Returns the MODSEQ of its last change that all saw. */
static uint64_t change_del(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg)
{
    struct key k;
    struct slice v, key = key_modseq(&k, part, msg->modseq, number);
    uint64_t common = msg->added;
    if (msg->modseq == msg->added)
        return common;
    if (!batch_get(s, TABLE_CHANGE, key, &v) || !record_u64_read(v, &common))
        batch_fail(s, ERR_CORRUPT, "change", 0);
    batch_del(s, TABLE_CHANGE, key);
    return common;
}

static void counts_move(struct mailbox *m, uint64_t size, uint32_t was, uint32_t is)
{
    m->r.unseen += !(is & FLAG_BIT_SEEN);
    m->r.unseen -= !(was & FLAG_BIT_SEEN);
    m->r.deleted += (is & FLAG_BIT_DELETED) != 0;
    m->r.deleted -= (was & FLAG_BIT_DELETED) != 0;
    m->r.deleted_bytes += is & FLAG_BIT_DELETED ? size : 0;
    m->r.deleted_bytes -= was & FLAG_BIT_DELETED ? size : 0;
}

/* The MODSEQ under which a message stands in the index of changes: its record's, which its part's may hide. */
static uint64_t modseq_stored(struct store *s, const struct mailbox_part *p, uint32_t number, uint64_t seen)
{
    struct key k;
    struct slice v;
    struct store_message raw = {.modseq = seen};
    if (seen <= p->modseq &&
        (!batch_get(s, TABLE_MESSAGE, key_uid(&k, p->id, number), &v) || !record_message_read(v, &raw)))
        batch_fail(s, ERR_CORRUPT, "message", 0);
    return raw.modseq;
}

int64_t batch_numeric_until(struct store *s, uint64_t account)
{
    struct slice value;
    uint64_t until_ms;
    if (s->st.format < STORE_FORMAT_DURABLE || !batch_setting(s, EMAILID_NUMERIC_UNTIL, &value) ||
        id_has_arrived(batch_reader(s), account) || slice_u64(value, INT64_MAX, &until_ms))
        return INT64_MIN;
    return (int64_t)until_ms;
}

void batch_message_add(struct store *s, struct mailbox *m, struct store_message *msg)
{
    const struct mailbox_part *p = &m->r.part[m->r.part_n - 1];
    msg->uid = m->r.uidnext++;
    msg->modseq = msg->added = s->modseq;
    uint32_t number = msg->uid - p->shift;
    message_put(s, p->id, number, msg, true);
    marks_move(s, p->id, number, FLAG_BIT_SEEN, msg->flags);
    keyword_index_change(s, p->id, number, &msg->keywords, true);
    counts_move(m, msg->size, FLAG_BIT_SEEN, msg->flags);
    m->r.exists++;
    m->r.bytes += msg->size;
    s->st.messages++;
    if (msg->flags & FLAG_BIT_SEEN)
        seen_came(s, m, msg->uid);
    email_copy_set(s, m, msg, COPY_FOUND);
    mailbox_touch(s, m);
}

void batch_message_flag(struct store *s, struct mailbox *m, struct store_message *msg, uint32_t flags,
                        const struct keyword_set *keywords)
{
    const struct mailbox_part *p = part_of(s, m, msg->uid);
    if (!p)
        return;
    uint32_t number = msg->uid - p->shift;
    struct store_message stored = *msg;
    stored.modseq = modseq_stored(s, p, number, msg->modseq);
    uint64_t common = change_del(s, p->id, number, &stored);
    bool for_all = msg->flags != flags || !keyword_set_eq(&msg->keywords, keywords);
    if (for_all)
        common = s->modseq;
    marks_move(s, p->id, number, msg->flags, flags);
    keyword_marks_move(s, p->id, number, &msg->keywords, keywords);
    counts_move(m, msg->size, msg->flags, flags);
    msg->flags = flags;
    msg->keywords = *keywords;
    msg->modseq = s->modseq;
    message_put(s, p->id, number, msg, false);
    change_set(s, p->id, number, msg, common);
    email_copy_set(s, m, msg, for_all ? COPY_CHANGED : COPY_TURNED);
    mailbox_touch(s, m);
}

/* The record and its indexes; msg as it is stored. */
void part_message_del(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg)
{
    struct key k;
    batch_del(s, TABLE_MESSAGE, key_uid(&k, part, number));
    (void)change_del(s, part, number, msg);
    marks_move(s, part, number, msg->flags, FLAG_BIT_SEEN);
    keyword_index_change(s, part, number, &msg->keywords, false);
    s->st.messages--;
}

void part_message_add(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg)
{
    message_put(s, part, number, msg, true);
    change_set(s, part, number, msg, msg->modseq);
    marks_move(s, part, number, FLAG_BIT_SEEN, msg->flags);
    keyword_index_change(s, part, number, &msg->keywords, true);
    s->st.messages++;
}

void batch_message_remove(struct store *s, struct mailbox *m, const struct store_message *msg)
{
    const struct mailbox_part *p = part_of(s, m, msg->uid);
    if (!p)
        return;
    uint32_t number = msg->uid - p->shift;
    struct store_message stored = *msg;
    stored.modseq = modseq_stored(s, p, number, msg->modseq);
    part_message_del(s, p->id, number, &stored);
    counts_move(m, msg->size, msg->flags, FLAG_BIT_SEEN);
    m->r.exists--;
    m->r.bytes -= msg->size;
    email_copy_del(s, m->r.account, m->id, msg->uid);
    mailbox_touch(s, m);
}

void batch_uids_there(struct store *s, const struct mailbox *m, uint32_t first, uint32_t last)
{
    const struct mailbox_part *p = &m->r.part[m->r.part_n - 1];
    batch_runs_append(s, p->id, first - p->shift, last - p->shift);
}

void batch_uids_given(struct store *s, const struct mailbox *m, uint32_t first)
{
    batch_uids_there(s, m, first, m->r.uidnext - 1);
}

/* Forgets the oldest expunges of an account past the limit; what is older than the floor cannot be told any more. */
static void expunge_prune(struct store *s, struct account *a)
{
    struct key k;
    struct slice key, v;
    uint64_t inbox = a->r.inbox, modseq;
    uint32_t max = a->id == PROBE_ACCOUNT ? 0 : s->expunge_records_max;
    while (a->usage.expunges > max && batch_seek(s, TABLE_EXPUNGED, key_u64(&k, inbox), &key, &v) &&
           get_be64(key.p) == inbox) {
        modseq = get_be64(key.p + 8);
        if (a->usage.expunge_floor < modseq) /* it is far ahead in a state that was restored */
            a->usage.expunge_floor = modseq;
        a->usage.expunges--;
        memcpy(k.b, key.p, key.n);
        batch_del(s, TABLE_EXPUNGED, slice_make(k.b, key.n));
    }
}

void batch_expunge_note(struct store *s, struct mailbox *m, uint32_t first, uint32_t last)
{
    struct key k;
    struct account *a = batch_account(s, m->r.account);
    ENSURE(a); /* batch_mailbox finds no others */
    struct buf *b = batch_value(s);
    record_u32_write(b, last);
    batch_insert(s, TABLE_EXPUNGED, key_expunged(&k, a->r.inbox, s->modseq, m->id, first), buf_slice(b));
    a->usage.expunges++;
    a->usage_dirty = true;
    m->r.expunged = s->modseq;
    mailbox_touch(s, m);
    expunge_prune(s, a);
}

void batch_expunged(struct store *s, struct mailbox *m, const struct uid_set *uids)
{
    for (size_t i = 0; i < uids->n && !s->failed; i++) {
        const struct uid_range *r = &uids->ranges[i];
        struct part_piece p = {0};
        while (parts_next(m->r.part, m->r.part_n, r->first, r->last, &p))
            batch_runs_remove(s, p.part->id, p.first, p.last);
        batch_expunge_note(s, m, r->first, r->last);
    }
}

/* ---- reading many ---- */

void step_take(const struct store *s, unsigned *left, const struct keyword_set *keywords, size_t more)
{
    size_t n = s->st.format >= STORE_FORMAT_WEIGHED ? keyword_set_count(keywords) + more : 0;
    size_t share = 1 + n / STORE_STEP_KEYWORDS;
    *left = share < *left ? *left - (unsigned)share : 0;
}

/* False: the list has all that one step may touch, and `uid` is where the next one begins. */
static bool list_add(struct store *s, struct message_list *list, const struct mailbox_part *p, uint32_t number,
                     struct slice value)
{
    if (list->left == 0) {
        list->next = number + p->shift;
        return false;
    }
    ARRAY_GROW(list->at, list->n, list->cap, 64);
    struct store_message *msg = &list->at[list->n];
    if (!record_message_read(value, msg)) {
        batch_fail(s, ERR_CORRUPT, "message", 0);
        return false;
    }
    msg->uid = number + p->shift;
    if (msg->modseq < p->modseq)
        msg->modseq = p->modseq;
    list->n++;
    step_take(s, &list->left, &msg->keywords, list->gets);
    return true;
}

static bool piece_messages(struct store *s, const struct part_piece *p, struct message_list *list)
{
    struct key k;
    struct slice key, v;
    for (bool has = batch_seek(s, TABLE_MESSAGE, key_uid(&k, p->part->id, p->first), &key, &v);
         has && get_be64(key.p) == p->part->id && get_be32(key.p + 8) <= p->last;
         has = batch_next(s, TABLE_MESSAGE, &key, &v))
        if (!list_add(s, list, p->part, get_be32(key.p + 8), v))
            return false;
    return true;
}

static bool piece_deleted(struct store *s, const struct part_piece *p, struct message_list *list)
{
    struct key k, found;
    struct slice key, v;
    for (bool has = batch_seek(s, TABLE_MARK, key_mark(&k, p->part->id, MARK_DELETED, p->first), &key, &v);
         has && get_be64(key.p) == p->part->id && key.p[8] == MARK_DELETED && get_be32(key.p + 9) <= p->last;
         has = batch_next(s, TABLE_MARK, &key, &v)) {
        uint32_t number = get_be32(key.p + 9);
        if (!batch_get(s, TABLE_MESSAGE, key_uid(&found, p->part->id, number), &v)) {
            batch_fail(s, ERR_CORRUPT, "mark", 0);
            return false;
        }
        if (!list_add(s, list, p->part, number, v))
            return false;
    }
    return true;
}

void batch_messages(struct store *s, struct mailbox *m, const struct uid_set *uids, bool deleted_only,
                    struct message_list *list)
{
    list->left = s->step;
    for (size_t i = 0; i < uids->n && !s->failed; i++) {
        struct part_piece p = {0};
        while (parts_next(m->r.part, m->r.part_n, uids->ranges[i].first, uids->ranges[i].last, &p))
            if (!(deleted_only ? piece_deleted(s, &p, list) : piece_messages(s, &p, list)))
                return;
    }
}
