/* The order in which a round visits sections. Each step may have another view, so the position is kept as keys. Any thread. */
#include "store/mirror/internal.h"

static uint64_t row_id(enum table t, struct slice value)
{
    struct address_record address;
    struct name_record name;
    if (t == TABLE_NAME)
        return record_name_read(value, &name) ? name.mailbox : 0;
    return record_address_read(value, &address) && address.kind == ADDRESS_USER ? address.account : 0;
}

/* The account or mailbox of the next row that has one, whose key replaces `last`. 0: there is none, and `last` is reset. */
static uint64_t row_next(struct store_view *v, enum table t, struct slice prefix, struct key *last, size_t *last_n)
{
    struct slice key;
    struct slice value;
    struct slice after = slice_make(last->b, *last_n);
    uint64_t id = 0;
    struct table_cursor *c = view_cursor(v, t);
    *last_n = 0;
    for (bool has = cursor_seek(c, after.n ? after : prefix, &key, &value); has && !id && key_starts(key, prefix);
         has = cursor_next(c, &key, &value)) {
        id = slice_eq(key, after) ? 0 : row_id(t, value);
        if (id)
            *last_n = mirror_row_key(last, key, (struct slice){0}).n;
    }
    view_cursor_close(c);
    return id;
}

static bool domain_section_next(struct mirror_walk *w, struct mirror_place *p)
{
    p->account = p->mailbox = 0;
    do
        p->section = mirror_section_at(false, w->section++);
    while (p->section && p->section->scope != w->phase);
    return p->section != NULL;
}

static bool account_section_next(struct mirror_walk *w, struct mirror_place *p)
{
    struct key k;
    p->account = w->account;
    p->mailbox = 0;
    for (; (p->section = mirror_section_at(true, w->section)) != NULL; w->section++) {
        if (p->section->scope == MIRROR_ACCOUNT) {
            w->section++;
            return true;
        }
        p->mailbox = row_next(p->view, TABLE_NAME, key_u64(&k, w->account), &w->name, &w->name_n);
        if (p->mailbox)
            return true;
    }
    return false;
}

static uint64_t account_next(struct mirror_walk *w, const struct mirror_dirty *d, const struct mirror_place *p)
{
    struct key k;
    struct account_record a;
    if (d->is_full)
        return row_next(p->view, TABLE_ADDRESS, mirror_address_prefix(&k, p->domain), &w->address, &w->address_n);
    for (;;) {
        const uint64_t id = mirror_dirty_at(d, w->dirty_next++);
        if (!id || mirror_account_read(p, id, &a, NULL))
            return id;
    }
}

bool mirror_walk_next(struct mirror_walk *w, struct mirror_dirty *d, struct mirror_place *p)
{
    while (!(w->phase == MIRROR_ACCOUNT ? account_section_next(w, p) : domain_section_next(w, p))) {
        if (w->phase == MIRROR_DOMAIN_LAST)
            return false;
        p->account = w->account = account_next(w, d, p);
        if (w->account)
            mirror_dirty_visit(d, p);
        w->accounts += w->account != 0;
        w->phase = w->account ? MIRROR_ACCOUNT : MIRROR_DOMAIN_LAST;
        w->section = 0;
    }
    return true;
}
