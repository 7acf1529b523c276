/* Keyword slots of a mailbox: allocation, reuse, and the index that shows which slots are in use. Applier thread.
 *
 * The first KEYWORDS_NARROW slots have an index row for each message. Each further slot has one counter per part, so
 * that the size of the store does not grow with messages × keywords. */
#include "store/apply/state.h"

/* ---- the index ---- */

static void counter_change(struct store *s, uint64_t part, unsigned slot, bool up)
{
    struct key k;
    struct slice v, key = key_mark(&k, part, MARK_KEYWORD_COUNT, slot);
    uint32_t n = 0;
    if ((batch_get(s, TABLE_MARK, key, &v) && !record_u32_read(v, &n)) || (n == 0 && !up)) {
        batch_fail(s, ERR_CORRUPT, "mark", 0);
        return;
    }
    n = up ? n + 1 : n - 1;
    struct buf *b = batch_value(s);
    record_u32_write(b, n);
    if (n > 0)
        batch_put(s, TABLE_MARK, key, buf_slice(b));
    else
        batch_del(s, TABLE_MARK, key);
}

void keyword_index_change(struct store *s, uint64_t part, uint32_t number, const struct keyword_set *slots, bool on)
{
    struct key k;
    KEYWORD_SET_EACH(slot, slots) {
        if (slot < KEYWORDS_NARROW)
            batch_mark_set(s, key_mark(&k, part, MARK_KEYWORD + slot, number), on);
        else
            counter_change(s, part, slot, on);
    }
}

static bool slot_used_in(struct store *s, uint64_t part, unsigned slot)
{
    struct key k;
    struct slice key, v;
    if (slot >= KEYWORDS_NARROW)
        return batch_get(s, TABLE_MARK, key_mark(&k, part, MARK_KEYWORD_COUNT, slot), &v);
    return batch_seek(s, TABLE_MARK, key_mark(&k, part, MARK_KEYWORD + slot, 0), &key, &v) && get_be64(key.p) == part &&
           key.p[8] == MARK_KEYWORD + slot;
}

static bool slot_used(struct store *s, const struct mailbox *m, unsigned slot)
{
    for (unsigned i = 0; i < m->r.part_n; i++)
        if (slot_used_in(s, m->r.part[i].id, slot))
            return true;
    return false;
}

/* ---- the account's budget for names ---- */

bool keyword_budget_has(const struct account *a, size_t bytes)
{
    return a->usage.keyword_bytes + bytes <= ACCOUNT_KEYWORD_BYTES_MAX;
}

void keyword_budget_change(struct store *s, const struct mailbox *m, size_t was, size_t is)
{
    struct account *a = was == is ? NULL : batch_account(s, m->r.account);
    if (!a)
        return;
    a->usage.keyword_bytes = (uint32_t)(a->usage.keyword_bytes + is - was);
    a->usage_dirty = true;
}

/* ---- slots ---- */

static struct keyword_lookup *lookup_of(struct store *s, struct mailbox *m)
{
    if (!m->lookup.arena || m->lookup_modseq != s->modseq) {
        m->lookup_modseq = s->modseq;
        keyword_lookup_init(&m->lookup, &s->command_arena, &m->r.keywords);
    }
    return &m->lookup;
}

unsigned batch_keyword_find(struct store *s, struct mailbox *m, struct slice name)
{
    return keyword_lookup_find(lookup_of(s, m), name);
}

/* Is a copy on its way into the mailbox? Its messages have keywords already, and no part of the mailbox shows them. */
static bool copy_under_way(struct store *s, const struct mailbox *m)
{
    enum { LOOKED_AT_MAX = 100 };
    struct key k;
    struct slice key, v;
    struct staged_record r;
    unsigned n = 0;
    for (bool has = batch_seek(s, TABLE_CHORE, key_chore(&k, CHORE_STAGED, 0), &key, &v);
         has && key.p[0] == k.b[0] && n < LOOKED_AT_MAX; has = batch_next(s, TABLE_CHORE, &key, &v), n++)
        if (!record_staged_read(v, &r) || r.mailbox == m->id)
            return true;
    return n == LOOKED_AT_MAX;
}

/* The first slot that no message uses, or the number of slots. A command frees no slot before it has all that it needs,
 * so each search resumes the previous one. */
static unsigned slot_unused(struct store *s, struct mailbox *m, const struct keyword_set *taken)
{
    unsigned n = m->r.keywords.n;
    if (m->search_modseq != s->modseq) {
        m->search_modseq = s->modseq;
        m->search_slot = 0;
    }
    if (m->search_slot < n && copy_under_way(s, m))
        return n;
    while (m->search_slot < n && (keyword_set_has(taken, m->search_slot) || slot_used(s, m, m->search_slot)))
        m->search_slot++;
    return m->search_slot;
}

/* Replaces the name in a slot, or appends it if the slot is the next one. */
static void table_put(struct store *s, struct mailbox *m, unsigned slot, struct slice name)
{
    keyword_lookup_put(lookup_of(s, m), slot, name);
    struct keyword_table *t = &m->r.keywords;
    struct slice old = t->packed;
    size_t at = old.n, end = old.n;
    if (slot < t->n) {
        struct slice replaced = keyword_table_name(t, slot);
        at = (size_t)(replaced.p - old.p) - 1;
        end = at + 1 + replaced.n;
    }
    size_t rest = old.n - end, size = at + 1 + name.n + rest;
    if (size > m->keyword_capacity) {
        m->keyword_capacity = 2 * (size > old.n ? size : old.n);
        m->keyword_buffer = arena_alloc(&s->batch_arena, m->keyword_capacity);
        if (old.n > 0)
            memcpy(m->keyword_buffer, old.p, old.n);
    }
    uint8_t *p = m->keyword_buffer;
    memmove(p + at + 1 + name.n, p + end, rest);
    p[at] = (uint8_t)name.n;
    memcpy(p + at + 1, name.p, name.n);
    (void)keyword_table_init(t, slice_make(p, size));
    m->dirty = m->changed = true;
}

/* What putting the name into that slot adds to the account's budget. The name that it replaces is credited. */
static size_t slot_growth(const struct keyword_table *t, unsigned slot, struct slice name)
{
    if (slot == t->n)
        return KEYWORD_OVERHEAD + name.n;
    size_t replaced = keyword_table_name(t, slot).n;
    return name.n > replaced ? name.n - replaced : 0;
}

/* Gives a slot to a name that has none. Unused slots come first, so the table stays small. KEYWORDS_MAX: none is left. */
static unsigned slot_allocate(struct store *s, struct mailbox *m, struct slice name, const struct keyword_set *taken)
{
    unsigned max = s->st.format >= STORE_FORMAT_WIDE ? KEYWORDS_MAX : KEYWORDS_NARROW;
    unsigned slot = m->r.keywords.n < KEYWORDS_NARROW ? m->r.keywords.n : slot_unused(s, m, taken);
    if (slot >= max || (slot >= KEYWORDS_NARROW &&
                        !keyword_budget_has(batch_account(s, m->r.account), slot_growth(&m->r.keywords, slot, name))))
        return KEYWORDS_MAX;
    size_t was = record_mailbox_keyword_bytes(&m->r);
    table_put(s, m, slot, name);
    keyword_budget_change(s, m, was, record_mailbox_keyword_bytes(&m->r));
    return slot;
}

unsigned batch_keyword(struct store *s, struct mailbox *m, struct slice name, struct keyword_set *taken)
{
    unsigned slot = batch_keyword_find(s, m, name);
    if (slot == KEYWORDS_MAX)
        slot = slot_allocate(s, m, name, taken);
    if (slot < KEYWORDS_MAX)
        keyword_set_add(taken, slot);
    return slot;
}

int batch_keywords(struct store *s, struct mailbox *m, char *const *names, size_t n, struct keyword_set *taken,
                   struct keyword_set *slots)
{
    for (size_t i = 0; i < n; i++) {
        unsigned slot = batch_keyword(s, m, slice_str(names[i]), taken);
        if (slot == KEYWORDS_MAX)
            return ERR_TOOBIG;
        keyword_set_add(slots, slot);
    }
    return 0;
}

struct keyword_set batch_keywords_packed(struct store *s, struct mailbox *m, struct slice names)
{
    struct keyword_set taken = {0};
    while (names.n > 0 && names.n > names.p[0]) {
        struct slice name = slice_make(names.p + 1, names.p[0]);
        (void)batch_keyword(s, m, name, &taken);
        names = slice_from(names, 1 + name.n);
    }
    return taken;
}
