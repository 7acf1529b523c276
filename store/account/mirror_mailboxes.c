/* Mirrors an account's mailboxes, with subscriptions and import origins, by the key of their name (mail_mirror.h).
 * The history of expunges is not copied. Its floor is raised instead, so QRESYNC reports all missing UIDs to a client that is behind. */
#include "store/account/mail_mirror.h"
#include "store/apply/email_state.h"

struct entry {
    struct slice name, keywords, origin;
    bool is_subscribed;
    uint64_t id; /* global; 0: only a subscription */
    struct mailbox_record r;
};
#define E struct entry
static const struct field fields[] = {BYTES(E, name, MAILBOX_NAME_MAX),
                                      BOOL(E, is_subscribed),
                                      U64(E, id),
                                      U32(E, r.uidvalidity),
                                      U32(E, r.uidnext),
                                      U64(E, r.highest_modseq),
                                      U64(E, r.expunged),
                                      U8(E, r.use),
                                      BOOL(E, r.selectable),
                                      BYTES(E, keywords, MIRROR_REQUEST_MAX),
                                      BYTES(E, origin, KEY_MAX),
                                      FIELDS_END};

static bool entry_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct key k;
    struct name_record n;
    struct entry e = {0};
    if (mirror_is_parked(item->key) || !view_whole(p->view, TABLE_NAME, record_name_read(item->value, &n)))
        return false;
    e.name = n.name.n ? n.name : item->key;
    e.is_subscribed = n.subscribed;
    if (n.mailbox && mirror_mailbox_read(p, n.mailbox, &e.r)) {
        e.id = id_global(p->reader, ID_MAILBOX, p->account, n.mailbox);
        e.keywords = e.r.keywords.packed;
        (void)view_get(p->view, TABLE_ORIGIN, key_u64(&k, n.mailbox), &e.origin);
    }
    fields_write(&scan->value, fields, &e);
    item->value = buf_slice(&scan->value);
    return true;
}

static void entries_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_NAME, key_u64(&k, p->account), entry_convert);
}

/* ---- names ---- */

static struct slice parked_name(struct key *k, uint64_t mailbox)
{
    char id[17];
    hex_encode(key_u64(k, mailbox), id);
    return mirror_row_key(k, SLICE_LITERAL(MIRROR_PARKED), slice_str(id));
}

static void mailbox_rename(struct store *s, struct account *a, struct mailbox *m, struct slice name, bool is_subscribed)
{
    batch_name_set(s, a, m->r.name, (struct name_record){0});
    batch_name_set(s, a, name, (struct name_record){.mailbox = m->id, .subscribed = is_subscribed});
    batch_mailbox_name(s, m, name);
}

static struct name_record name_of_key(const struct mirror_place *p, const char *prefix, struct slice rest)
{
    struct key k;
    struct slice value;
    struct name_record n = {0};
    struct slice key = mirror_row_key(&k, mirror_row_key(&k, key_u64(&k, p->account), slice_str(prefix)), rest);
    if (batch_get(p->store, TABLE_NAME, key, &value) && record_name_read_row(key, value, &n))
        n.name = arena_copy(&p->store->command_arena, n.name);
    return n;
}

static void name_vacate(const struct mirror_place *p, struct slice key)
{
    struct key k;
    struct account *a = batch_account(p->store, p->account);
    struct name_record n = name_of_key(p, "", key);
    struct mailbox *m = batch_mailbox(p->store, n.mailbox);
    if (m && m->id != a->r.inbox)
        mailbox_rename(p->store, a, m, parked_name(&k, m->id), false);
    else if (!m && n.name.n)
        batch_name_set(p->store, a, n.name, (struct name_record){0});
}

/* ---- records ---- */

struct mailbox *mirror_mailbox_new(struct store *s, struct account *a, struct slice name, uint64_t global)
{
    uint32_t last = a->r.uidvalidity;
    a->r.uidvalidity = 0; /* the source's counter may be exhausted, and must not change */
    struct mailbox *m = batch_mailbox_new(s, a, name, 0, false);
    a->r.uidvalidity = last;
    m->r.highest_modseq = 1;
    id_bind(s, ID_MAILBOX, a->id, m->id, global);
    return m;
}

bool mirror_keywords_valid(struct slice packed, struct keyword_table *table_r)
{
    bool is_valid = keyword_table_init(table_r, packed);
    for (unsigned slot = 0; is_valid && slot < table_r->n; slot++)
        is_valid = keyword_check(keyword_table_name(table_r, slot));
    return is_valid;
}

static bool entry_read(const struct mirror_place *p, const struct mirror_item *item, struct entry *e)
{
    struct key k;
    struct slice name;
    if (!fields_read_all(item->value, fields, e) ||
        !mailbox_name_check(&p->store->command_arena, p->store->st.format, e->name, &name) ||
        !slice_eq(name, e->name) || !slice_eq(slice_from(key_name(&k, 0, name), 8), item->key))
        return false;
    return !e->id ||
           (e->r.uidvalidity && e->r.uidnext && e->r.highest_modseq <= p->modseq && e->r.expunged <= p->modseq &&
            e->r.use <= USE_LAST && mirror_keywords_valid(e->keywords, &e->r.keywords) &&
            (!e->origin.n || record_origin_read(e->origin, &(struct store_origin){0})));
}

static bool change_found(void *arg, const struct store_message *)
{
    *(bool *)arg = true;
    return false;
}

/* Has the copy anything that the source cannot have had? Other sections may have raised its HIGHESTMODSEQ alone. */
static bool is_ahead(const struct mirror_place *p, const struct mailbox *m, const struct entry *e)
{
    struct store_origin own = {0};
    struct store_origin sent = {0};
    bool has_origin = store_origin_get(p->view, m->id, &own) == 0;
    bool has_later = false;
    if (m->r.highest_modseq > e->r.highest_modseq)
        (void)store_changes(p->view, m->id, e->r.highest_modseq, change_found, &has_later, NULL);
    return has_later || m->r.uidnext > e->r.uidnext || m->r.keywords.n > e->r.keywords.n ||
           m->r.part[m->r.part_n - 1].modseq > e->r.highest_modseq ||
           (has_origin && (!record_origin_read(e->origin, &sent) || own.uidls > sent.uidls));
}

static void mailbox_update(struct store *s, struct account *a, struct mailbox *m, const struct entry *e)
{
    struct key k;
    keyword_budget_change(s, m, record_mailbox_keyword_bytes(&m->r), record_mailbox_keyword_bytes(&e->r));
    m->r.keywords = e->r.keywords;
    m->r.keywords.packed = arena_copy(&s->batch_arena, e->keywords);
    m->keyword_capacity = 0;
    m->r.uidvalidity = e->r.uidvalidity;
    m->r.uidnext = e->r.uidnext;
    m->r.highest_modseq = e->r.highest_modseq;
    m->r.expunged = e->r.expunged;
    m->r.use = e->r.use;
    m->r.selectable = e->r.selectable || m->r.exists > 0 || m->id == a->r.inbox;
    if (a->usage.expunge_floor < e->r.expunged)
        a->usage.expunge_floor = e->r.expunged;
    a->usage_dirty = true;
    if (e->origin.n)
        batch_put(s, TABLE_ORIGIN, key_u64(&k, m->id), e->origin);
    mailbox_rename(s, a, m, e->name, e->is_subscribed);
}

static void entry_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct store *s = p->store;
    struct key k;
    struct entry e = {0};
    struct account *a = batch_account(s, p->account);
    if (!entry_read(p, item, &e))
        return;
    struct mailbox *m = batch_mailbox(s, id_local(p->reader, ID_MAILBOX, a->id, e.id));
    if (m && m->r.account != a->id)
        m = NULL;
    if (slice_eq(e.name, SLICE_LITERAL("INBOX")) != (m && m->id == a->r.inbox) ||
        (!m && a->r.names >= 2 * MAILBOX_NAMES_MAX))
        return;
    if (m && is_ahead(p, m, &e)) {
        account_erase(s, a);
        return;
    }
    if (!m || !slice_eq(m->r.name, e.name))
        name_vacate(p, item->key);
    if (e.id)
        mailbox_update(s, a, m ? m : mirror_mailbox_new(s, a, parked_name(&k, 0), e.id), &e);
    else
        batch_name_set(s, a, e.name, (struct name_record){.subscribed = e.is_subscribed});
}

const struct mirror_section mirror_mailboxes = {
    .name = "mailboxes", .scope = MIRROR_ACCOUNT, .scan = entries_scan, .put = entry_put, .remove = name_vacate};

/* ---- deletion ---- */

static void parked_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_NAME, key_name(&k, p->account, SLICE_LITERAL(MIRROR_PARKED)), NULL);
}

static void parked_remove(const struct mirror_place *p, struct slice key)
{
    struct account *a = batch_account(p->store, p->account);
    struct mailbox *m = batch_mailbox(p->store, name_of_key(p, MIRROR_PARKED, key).mailbox);
    if (!m)
        return;
    batch_name_set(p->store, a, m->r.name, (struct name_record){0});
    a->usage.bytes -= m->r.bytes;
    a->usage.messages -= m->r.exists;
    a->usage_dirty = true;
    m->r.exists = 0; /* purged, not retained: the source sends what it has retained */
    batch_mailbox_drop(p->store, m);
}

const struct mirror_section mirror_parked_mailboxes = {
    .name = "mailboxes.removed", .scope = MIRROR_ACCOUNT, .scan = parked_scan, .remove = parked_remove};
