#include "store/apply/global_id_state.h"
#include "store/apply/email_state.h"
#include "store/apply/removal_state.h"

static unsigned slot(uint64_t id)
{
    return (unsigned)(id % CACHE_SLOTS);
}

static void mailbox_keep(struct store *s, struct mailbox *m)
{
    struct mailbox_record *r = &m->r;
    r->name = arena_copy(&s->batch_arena, r->name);
    if (r->keywords.n > 0)
        r->keywords.packed = arena_copy(&s->batch_arena, r->keywords.packed);
    m->next = s->mailbox_slot[slot(m->id)];
    s->mailbox_slot[slot(m->id)] = m;
    list_append(&s->mailboxes, &m->order);
}

struct mailbox *batch_mailbox(struct store *s, uint64_t id)
{
    struct mailbox *m = batch_mailbox_any(s, id);
    return m && batch_account(s, m->r.account) ? m : NULL;
}

struct mailbox *batch_mailbox_any(struct store *s, uint64_t id)
{
    for (struct mailbox *m = s->mailbox_slot[slot(id)]; m; m = m->next)
        if (m->id == id)
            return m->gone ? NULL : m;
    struct key k;
    struct slice v;
    if (!batch_get(s, TABLE_MAILBOX, key_u64(&k, id), &v))
        return NULL;
    struct mailbox *m = arena_alloc(&s->batch_arena, sizeof *m);
    m->id = id;
    if (!record_mailbox_read(v, &m->r)) {
        batch_fail(s, ERR_CORRUPT, "mailbox", 0);
        return NULL;
    }
    m->since = m->r.highest_modseq;
    m->uidnext = m->r.uidnext;
    mailbox_keep(s, m);
    return m;
}

static void account_keep(struct store *s, struct account *a)
{
    a->r.address = arena_copy(&s->batch_arena, a->r.address);
    a->r.password = arena_copy(&s->batch_arena, a->r.password);
    a->next = s->account_slot[slot(a->id)];
    s->account_slot[slot(a->id)] = a;
    list_append(&s->accounts, &a->order);
}

static struct account *account_load(struct store *s, uint64_t id)
{
    for (struct account *a = s->account_slot[slot(id)]; a; a = a->next)
        if (a->id == id)
            return a->gone ? NULL : a;
    struct key k;
    struct slice v, usage;
    if (!batch_get(s, TABLE_ACCOUNT, key_u64(&k, id), &v))
        return NULL;
    struct account *a = arena_alloc(&s->batch_arena, sizeof *a);
    a->id = id;
    if (!record_account_read(v, &a->r)) {
        batch_fail(s, ERR_CORRUPT, "account", 0);
        return NULL;
    }
    if (!batch_get(s, TABLE_USAGE, key_u64(&k, a->r.inbox), &usage) || !record_usage_read(usage, &a->usage)) {
        batch_fail(s, ERR_CORRUPT, "usage", 0);
        return NULL;
    }
    account_keep(s, a);
    return a;
}

struct account *batch_account(struct store *s, uint64_t id)
{
    struct account *a = account_load(s, id);
    return a && s->hides_removed && address_is_of_removed_user(a->r.address) ? NULL : a;
}

bool account_removed(struct store *s, uint64_t account)
{
    const struct account *a = account_load(s, account);
    return a && address_is_of_removed_user(a->r.address);
}

struct account *batch_account_find_any(struct store *s, struct slice address)
{
    struct slice v;
    struct address_record r;
    if (!address_lookup(batch_reader(s), address, &v))
        return NULL;
    if (!record_address_read(v, &r)) {
        batch_fail(s, ERR_CORRUPT, "address", 0);
        return NULL;
    }
    return r.kind == ADDRESS_USER ? batch_account(s, r.account) : NULL;
}

bool account_hidden(struct store *s, uint64_t account)
{
    struct key k;
    struct slice v;
    return batch_get(s, TABLE_CHORE, key_chore(&k, CHORE_HIDDEN, account), &v) || account_removed(s, account);
}

struct account *batch_account_find(struct store *s, struct slice address)
{
    struct account *a = batch_account_find_any(s, address);
    return a && !account_hidden(s, a->id) ? a : NULL;
}

struct account *batch_account_new_unlisted(struct store *s, uint64_t id, struct slice address)
{
    struct account *a = arena_alloc(&s->batch_arena, sizeof *a);
    a->id = id;
    a->r.address = address;
    a->r.created_ms = s->st.time_ms;
    a->dirty = a->usage_dirty = true;
    account_keep(s, a);
    s->st.accounts++;
    return a;
}

struct account *batch_account_new(struct store *s, struct slice address)
{
    struct key k;
    struct account *a = batch_account_new_unlisted(s, id_account_assign(s), address);
    struct address_record r = {.kind = ADDRESS_USER, .account = a->id};
    struct buf *b = batch_value(s);
    record_address_write(b, &r);
    batch_insert(s, TABLE_ADDRESS, key_address(&k, address), buf_slice(b));
    return a;
}

/* A record made in this batch may not be in its table yet. */
static void record_drop(struct store *s, enum table t, uint64_t id)
{
    struct key k;
    struct slice v;
    if (batch_get(s, t, key_u64(&k, id), &v))
        batch_del(s, t, key_u64(&k, id));
}

void batch_account_del(struct store *s, struct account *a)
{
    struct key k;
    if (!account_removed(s, a->id)) {
        batch_del(s, TABLE_ADDRESS, key_address(&k, a->r.address));
        if (account_hidden(s, a->id))
            chore_done(s, CHORE_HIDDEN, a->id);
        s->st.accounts--;
    }
    record_drop(s, TABLE_ACCOUNT, a->id);
    record_drop(s, TABLE_USAGE, a->r.inbox);
    a->gone = true;
    a->dirty = a->usage_dirty = false;
}

static bool is_request(const struct request_id *a, const struct request_id *b)
{
    return a->seq == b->seq && a->node == b->node && a->boot == b->boot;
}

void mailbox_touch(struct store *s, struct mailbox *m)
{
    m->by = !m->touched || is_request(&m->by, &s->request) ? s->request : (struct request_id){0};
    m->dirty = m->changed = m->touched = true;
    m->r.highest_modseq = s->modseq;
}

/* ---- names ---- */

bool batch_name_get(struct store *s, uint64_t account, struct slice name, struct name_record *r)
{
    struct key k;
    struct slice v;
    *r = (struct name_record){0};
    if (!batch_get(s, TABLE_NAME, key_name(&k, account, name), &v))
        return false;
    if (!record_name_read(v, r))
        batch_fail(s, ERR_CORRUPT, "name", 0);
    return true;
}

void batch_name_set(struct store *s, struct account *a, struct slice name, struct name_record r)
{
    struct key k;
    struct name_record old;
    bool had = batch_name_get(s, a->id, name, &old), keep = r.mailbox || r.subscribed;
    if (keep != had) {
        a->r.names = keep ? a->r.names + 1 : a->r.names - 1;
        a->dirty = true;
    }
    if (keep) {
        struct buf *b = batch_value(s);
        r.name = name;
        record_name_write(b, &r);
        batch_put(s, TABLE_NAME, key_name(&k, a->id, name), buf_slice(b));
        if (r.mailbox)
            email_mailbox_changed(s, a->id, r.mailbox, LOG_WAS | LOG_IS, 0);
    } else if (had) {
        batch_del(s, TABLE_NAME, key_name(&k, a->id, name));
    }
}

/* Never twice the same within an account, so a name that is used again cannot be taken for its predecessor (RFC
 * 9051 2.3.1.1). Clocks that are far off leave room to count on. */
static uint32_t uidvalidity_next(struct store *s, struct account *a)
{
    int64_t now = s->st.time_ms / 1000;
    uint32_t floor = now < 1 ? 1 : now > 0xf0000000 ? 0xf0000000 : (uint32_t)now;
    ENSURE(a->r.uidvalidity < UINT32_MAX);
    a->r.uidvalidity = a->r.uidvalidity + 1 > floor ? a->r.uidvalidity + 1 : floor;
    a->dirty = true;
    return a->r.uidvalidity;
}

struct mailbox *batch_mailbox_new(struct store *s, struct account *a, struct slice name, uint8_t use, bool subscribe)
{
    struct name_record r;
    batch_name_get(s, a->id, name, &r);
    struct mailbox *m = arena_alloc(&s->batch_arena, sizeof *m);
    m->id = s->st.next_mailbox++;
    m->uidnext = 1;
    m->r = (struct mailbox_record){.account = a->id,
                                   .uidnext = 1,
                                   .use = use,
                                   .selectable = true,
                                   .name = name,
                                   .part_n = 1,
                                   .part = {{.id = m->id, .first = 1}}};
    m->r.uidvalidity = uidvalidity_next(s, a);
    mailbox_keep(s, m);
    mailbox_touch(s, m);
    s->st.mailboxes++;
    r.mailbox = m->id;
    r.subscribed |= subscribe;
    email_mailbox_changed(s, a->id, m->id, LOG_IS, 0);
    batch_name_set(s, a, name, r);
    rights_inherit(s, m);
    news_name(s, m, (struct slice){0});
    return m;
}

void batch_mailbox_del(struct store *s, struct account *a, struct mailbox *m)
{
    struct name_record r;
    news_name(s, m, (struct slice){0});
    batch_name_get(s, a->id, m->r.name, &r);
    r.mailbox = 0;
    batch_name_set(s, a, m->r.name, r);
    account_move(s, m, m->r.bytes, m->r.exists, false);
    batch_mailbox_drop(s, m);
}

void batch_mailbox_drop(struct store *s, struct mailbox *m)
{
    email_mailbox_changed(s, m->r.account, m->id, LOG_WAS, 0);
    email_mailbox_emptied(s, m);
    mailbox_parts_drop(s, m);
    origin_forget(s, m);
    readers_drop(s, m);
    rights_drop(s, m);
    notes_drop(s, m);
    keyword_budget_change(s, m, record_mailbox_keyword_bytes(&m->r), 0);
    record_drop(s, TABLE_MAILBOX, m->id);
    m->gone = m->changed = true;
    m->dirty = false;
    s->st.mailboxes--;
}

void mailbox_part_new(struct store *s, struct mailbox *m)
{
    m->r.part[m->r.part_n++] = (struct mailbox_part){
        .id = s->st.next_mailbox++, .modseq = 0, .first = m->r.uidnext, .shift = m->r.uidnext - 1};
}

void batch_mailbox_empty(struct store *s, struct mailbox *m)
{
    account_move(s, m, m->r.bytes, m->r.exists, false);
    if (m->r.exists)
        batch_expunge_note(s, m, m->r.part[0].first, m->r.uidnext - 1);
    email_mailbox_emptied(s, m);
    mailbox_parts_drop(s, m);
    mailbox_part_new(s, m);
    m->r.exists = m->r.unseen = m->r.deleted = 0;
    m->r.bytes = m->r.deleted_bytes = 0;
    mailbox_touch(s, m);
}

void batch_mailbox_name(struct store *s, struct mailbox *m, struct slice name)
{
    m->r.name = arena_copy(&s->batch_arena, name);
    m->dirty = m->changed = true;
}

/* ---- write back ---- */

static void account_flush(struct store *s, struct account *a)
{
    struct key k;
    if (a->dirty) {
        struct buf *b = batch_value(s);
        record_account_write(b, &a->r);
        batch_put(s, TABLE_ACCOUNT, key_u64(&k, a->id), buf_slice(b));
    }
    if (a->usage_dirty) {
        struct buf *b = batch_value(s);
        record_usage_write(b, &a->usage);
        batch_put(s, TABLE_USAGE, key_u64(&k, a->r.inbox), buf_slice(b));
    }
    if (a->email && !a->gone)
        email_index_flush(s, a->email);
    a->dirty = a->usage_dirty = false;
}

void batch_caches_flush(struct store *s)
{
    struct key k;
    LIST_EACH_OF(struct mailbox, m, &s->mailboxes, order) {
        if (!m->dirty)
            continue;
        struct buf *b = batch_value(s);
        record_mailbox_write(b, &m->r);
        batch_put(s, TABLE_MAILBOX, key_u64(&k, m->id), buf_slice(b));
        m->dirty = false;
    }
    LIST_EACH(it, next, &s->accounts)
        account_flush(s, container_of(it, struct account, order));
}

void batch_caches_clear(struct store *s)
{
    memset(s->mailbox_slot, 0, sizeof s->mailbox_slot);
    memset(s->account_slot, 0, sizeof s->account_slot);
    list_init(&s->mailboxes);
    list_init(&s->accounts);
}
