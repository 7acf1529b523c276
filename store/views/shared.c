#include "store/views/shared.h"

#include "base/arena_take.h"
#include "store/hidden.h"
#include "store/tables/text.h"
#include "store/views/names.h"

#include <stdlib.h>

/* Mailboxes as an account has them: its own, and below "Shared/" those of others by its rights. What it has no right in is
 * not there for it. */

enum { CHILDREN_LOOKED_AT = 100 };
/* Without one of these a user may not learn that a mailbox exists (RFC 4314 4, MYRIGHTS). */
enum {
    RIGHTS_REVEALING = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | STORE_RIGHT_INSERT | STORE_RIGHT_CREATE |
                       STORE_RIGHT_REMOVE | STORE_RIGHT_ADMIN
};

static bool share_read(struct store_view *v, uint64_t account, uint64_t member, struct share_record *r)
{
    struct key k;
    struct slice value;
    return view_get(v, TABLE_SHARE, key_pair(&k, account, member), &value) &&
           view_whole(v, TABLE_SHARE, record_share_read(value, r)) && !store_account_is_hidden(v, account);
}

static void access_make(struct store_view *v, uint64_t account, uint64_t member, const struct share_record *share,
                        uint64_t mailbox, struct view_access *a_r)
{
    struct key k;
    struct slice value;
    struct reader_record r = {0};
    struct mailbox_right own;
    bool single = view_get(v, TABLE_RIGHTS, key_pair(&k, account, mailbox), &value) &&
                  record_right_find(value, member, share->id, &own);
    if (view_get(v, TABLE_READER, key_pair(&k, share->id, mailbox), &value))
        view_whole(v, TABLE_READER, record_reader_read(value, &r));
    *a_r = (struct view_access){.rights = single ? own.rights : share->rights,
                                .own_seen = !share->common_seen,
                                .since = single ? own.since : share->since,
                                .seen = r.seen,
                                .turned = r.turned,
                                .hidden = r.hidden};
}

void view_access_read(struct store_view *v, uint64_t account, uint64_t mailbox, struct view_access *a_r)
{
    struct share_record share;
    *a_r = (struct view_access){.rights = STORE_RIGHTS_ALL};
    if (v->viewer == 0 || v->viewer == account)
        return;
    a_r->rights = 0;
    if (share_read(v, account, v->viewer, &share))
        access_make(v, account, v->viewer, &share, mailbox, a_r);
}

void store_view_as(struct store_view *v, uint64_t account)
{
    v->viewer = account;
    v->parts_mailbox = v->new_part = 0;
}

/* ---- one of them ---- */

struct slice store_shared_name(struct arena *a, struct slice address, struct slice inner)
{
    struct buf b = {0};
    buf_append_str(&b, SHARED_PREFIX);
    buf_append_slice(&b, address);
    if (inner.n > 0)
        buf_append_byte(&b, '/');
    buf_append_slice(&b, inner);
    return arena_take(a, &b);
}

/* Its children count if the viewer can see one. */
static bool children_seen(struct store_view *v, const struct store_mailbox *m)
{
    struct key k;
    struct slice key, value;
    struct name_record r;
    struct view_access access;
    bool seen = false;
    if (!m->has_children)
        return false;
    struct slice prefix = key_name_children(&k, m->account, m->name);
    struct table_cursor *c = view_cursor(v, TABLE_NAME);
    bool has = cursor_seek(c, prefix, &key, &value);
    for (unsigned n = 0; has && !seen && n < CHILDREN_LOOKED_AT && key_starts(key, prefix); n++) {
        if (view_whole(v, TABLE_NAME, record_name_read(value, &r)) && r.mailbox) {
            view_access_read(v, m->account, r.mailbox, &access);
            seen = access.rights & STORE_RIGHT_LOOKUP;
        }
        has = cursor_next(c, &key, &value);
    }
    view_cursor_close(c);
    return seen;
}

/* As the viewer has it; false: not at all. Its use is its owner's: clients take the first \Sent that they find. */
static bool shown(struct store_view *v, struct arena *a, struct slice address, struct store_mailbox *m)
{
    struct view_access access;
    view_access_read(v, m->account, m->id, &access);
    m->rights = access.rights;
    if (!access.rights)
        return false;
    m->name = store_shared_name(a, address, m->name);
    m->use = 0;
    m->subscribed = !access.hidden;
    m->first_unseen_uid = 0;
    if (access.own_seen)
        m->unseen = 0; /* store_unseen_count */
    return true;
}

int store_visible_find(struct store_view *v, struct arena *a, struct slice name, struct store_mailbox *m_r)
{
    struct slice address, inner;
    struct store_account owner;
    int rc = store_mailbox_find(v, v->viewer, name, m_r);
    m_r->rights = STORE_RIGHTS_ALL;
    if (rc != ERR_NOTFOUND || !shared_name_split(name, &address, &inner))
        return rc;
    rc = store_account_find(v, arena_lower(a, address), &owner);
    if (rc == 0)
        rc = store_mailbox_find(v, owner.id, inner, m_r);
    if (rc)
        return rc;
    bool children = children_seen(v, m_r);
    if (!shown(v, a, owner.address, m_r) || !(m_r->rights & RIGHTS_REVEALING))
        return ERR_NOTFOUND;
    m_r->has_children = children;
    return 0;
}

int store_visible_get(struct store_view *v, struct arena *a, uint64_t mailbox, struct store_mailbox *m_r)
{
    struct store_account owner;
    int rc = store_mailbox_get(v, mailbox, m_r);
    m_r->rights = STORE_RIGHTS_ALL;
    if (rc || m_r->account == v->viewer)
        return rc;
    rc = store_account_get(v, m_r->account, &owner);
    return rc ? rc : shown(v, a, owner.address, m_r) && m_r->rights & STORE_RIGHT_READ ? 0 : ERR_NOTFOUND;
}

/* ---- all of them ---- */

struct visible {
    uint64_t id;
    struct slice name; /* within its account */
};
struct listing {
    struct store_view *v;
    struct arena *a;
    struct name_range range;
    bool (*each)(void *arg, const struct store_mailbox *m);
    void *arg;
    bool more, own_top; /* own_top: an own mailbox is called "Shared" */
    struct visible *at;
    size_t n, cap;
};

static struct slice top_name(void)
{
    return slice_make(SHARED_PREFIX, sizeof SHARED_PREFIX - 2);
}

static bool any_shared(struct store_view *v)
{
    struct key k;
    struct slice key, value;
    struct table_cursor *c = view_cursor(v, TABLE_SHARED);
    bool any = cursor_seek(c, key_u64(&k, v->viewer), &key, &value) && get_be64(key.p) == v->viewer;
    view_cursor_close(c);
    return any;
}

static bool own_one(void *arg, const struct store_mailbox *m)
{
    struct listing *l = arg;
    struct store_mailbox own = *m;
    own.rights = STORE_RIGHTS_ALL;
    if (slice_eq(m->name, top_name()) && (l->own_top = m->id != 0))
        own.has_children |= any_shared(l->v);
    return l->more = l->each(l->arg, &own);
}

static void visible_add(struct listing *l, uint64_t id, struct slice name)
{
    ARRAY_GROW(l->at, l->n, l->cap, 32);
    l->at[l->n++] = (struct visible){id, arena_copy(l->a, name)};
}

/* Adds up to `most` names in a range of the account's, without those that this member may not see. */
static void names_collect(struct listing *l, uint64_t account, const struct share_record *share,
                          struct name_range range, size_t most)
{
    struct name_walk w;
    struct name_record r;
    struct view_access access;
    name_walk_begin(&w, l->v, account, range);
    while (most > 0 && name_walk_next(&w, &r)) {
        if (!r.mailbox)
            continue;
        access_make(l->v, account, l->v->viewer, share, r.mailbox, &access);
        if (access.rights & STORE_RIGHT_LOOKUP) {
            visible_add(l, r.mailbox, r.name);
            most--;
        }
    }
    name_walk_end(&w);
}

/* Some mailboxes of an account that may have very many others. Adds those whose names have the prefix. */
static void single_collect(struct listing *l, uint64_t account, const struct share_record *share, struct slice prefix)
{
    struct key k, id;
    struct slice key, value, box;
    struct mailbox_right r;
    struct mailbox_record m;
    struct table_cursor *c = view_cursor(l->v, TABLE_RIGHTS);
    for (bool has = cursor_seek(c, key_u64(&k, account), &key, &value);
         has && get_be64(key.p) == account && view_row_take(l->v); has = cursor_next(c, &key, &value)) {
        uint64_t mailbox = get_be64(key.p + 8);
        if (record_right_find(value, l->v->viewer, share->id, &r) && r.rights & STORE_RIGHT_LOOKUP &&
            view_get(l->v, TABLE_MAILBOX, key_u64(&id, mailbox), &box) &&
            view_whole(l->v, TABLE_MAILBOX, record_mailbox_read(box, &m)) && key_starts(m.name, prefix))
            visible_add(l, mailbox, m.name);
    }
    view_cursor_close(c);
}

/* text + "/", in the listing's arena. */
static struct slice with_slash(struct listing *l, struct slice text)
{
    uint8_t *p = arena_alloc(l->a, text.n + 1);
    memcpy(p, text.p, text.n);
    p[text.n] = '/';
    return slice_make(p, text.n + 1);
}

/* Collects the account's mailboxes in the listing's range, and as many others as it takes to know which of the listed
 * names have children. top: the level above all of them. */
static void account_collect(struct listing *l, uint64_t account, const struct share_record *share, struct slice top)
{
    struct name_range inner = l->range;
    if (key_starts(inner.text, with_slash(l, top)))
        inner.text = slice_from(inner.text, top.n + 1);
    else if (name_range_has(inner, top) || name_range_has(inner, top_name()))
        inner.text.n = 0;
    else
        return;
    if (inner.exact && inner.text.n > 0) {
        names_collect(l, account, share, inner, SIZE_MAX);
        if (l->n > 0)
            names_collect(l, account, share, (struct name_range){with_slash(l, inner.text), false}, 1);
    } else if (share->rights & STORE_RIGHT_LOOKUP) {
        names_collect(l, account, share, (struct name_range){inner.text, false}, inner.exact ? 1 : SIZE_MAX);
    } else {
        single_collect(l, account, share, inner.text);
    }
}

static int name_order(const void *x, const void *y)
{
    const struct visible *a = x, *b = y;
    return slice_cmp(a->name, b->name);
}

/* The first name from name + "/" on is the first child, if there is any. */
static bool has_child(const struct listing *l, struct slice name)
{
    AUTO_BUF below = {};
    buf_append_slice(&below, name);
    buf_append_byte(&below, '/');
    struct visible wanted = {.name = buf_slice(&below)};
    size_t low = 0, high = l->n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (name_order(&l->at[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < l->n && key_starts(l->at[low].name, wanted.name);
}

static void level_tell(struct listing *l, struct slice name)
{
    struct store_mailbox m = {.name = name, .has_children = true};
    if (name_range_has(l->range, name))
        l->more = l->more && l->each(l->arg, &m);
}

static void account_tell(struct listing *l, uint64_t account, const struct share_record *share)
{
    struct store_account owner;
    struct store_mailbox m;
    l->n = 0;
    if (store_account_get(l->v, account, &owner))
        return; /* removed */
    struct slice top = store_shared_name(l->a, owner.address, slice_make(NULL, 0));
    account_collect(l, account, share, top);
    if (l->n == 0)
        return;
    qsort(l->at, l->n, sizeof *l->at, name_order);
    if (!l->own_top)
        level_tell(l, top_name());
    l->own_top = true;
    level_tell(l, top);
    for (size_t i = 0; i < l->n && l->more; i++) {
        if (store_mailbox_get(l->v, l->at[i].id, &m) || !shown(l->v, l->a, owner.address, &m) ||
            !name_range_has(l->range, m.name))
            continue;
        m.has_children = has_child(l, l->at[i].name);
        l->more = l->each(l->arg, &m);
    }
}

static void shares_tell(struct listing *l)
{
    struct store_view *v = l->v;
    struct key k;
    struct slice key, value;
    struct share_record share;
    struct table_cursor *c = view_cursor(v, TABLE_SHARED);
    for (bool has = cursor_seek(c, key_u64(&k, v->viewer), &key, &value);
         has && l->more && get_be64(key.p) == v->viewer && view_row_take(v); has = cursor_next(c, &key, &value))
        if (share_read(v, get_be64(key.p + 8), v->viewer, &share))
            account_tell(l, get_be64(key.p + 8), &share);
    view_cursor_close(c);
}

void store_visible_each(struct store_view *v, struct arena *a, struct name_range range, size_t *rows_left,
                        bool (*each)(void *arg, const struct store_mailbox *m), void *arg)
{
    struct listing l = {.v = v, .a = a, .range = range, .each = each, .arg = arg, .more = true};
    v->rows_left = rows_left;
    view_names_each(v, v->viewer, range, own_one, &l);
    if (name_range_has(range, top_name()) || key_starts(range.text, SLICE_LITERAL(SHARED_PREFIX)))
        shares_tell(&l);
    v->rows_left = NULL;
    mem_free(l.at);
}

/* ---- who has rights ---- */

void store_member_rights_each(struct store_view *v, uint64_t account, uint64_t mailbox,
                              bool (*each)(void *arg, const struct store_sharing *s), void *arg)
{
    struct key k;
    struct slice key, value;
    struct share_record share;
    struct store_account member;
    struct view_access access;
    struct table_cursor *c = view_cursor(v, TABLE_SHARE);
    bool more = true;
    for (bool has = cursor_seek(c, key_u64(&k, account), &key, &value); has && more && get_be64(key.p) == account;
         has = cursor_next(c, &key, &value)) {
        if (!view_whole(v, TABLE_SHARE, record_share_read(value, &share)) ||
            store_account_get(v, get_be64(key.p + 8), &member))
            continue;
        access_make(v, account, member.id, &share, mailbox, &access);
        more = each(arg, &(struct store_sharing){.account = account,
                                                 .member_id = member.id,
                                                 .member = member.address,
                                                 .rights = access.rights,
                                                 .apart = access.rights != share.rights,
                                                 .send_as = share.send_as,
                                                 .common_seen = share.common_seen,
                                                 .refused = share.refused});
    }
    view_cursor_close(c);
}

struct share_walk {
    struct store_view *v;
    bool (*each)(void *arg, struct slice address, const struct store_sharing *s);
    void *arg;
};

static bool share_tell(const struct share_walk *w, uint64_t account, uint64_t member)
{
    struct share_record share;
    struct store_account owner, user;
    if (!share_read(w->v, account, member, &share) || store_account_get(w->v, account, &owner) ||
        store_account_get(w->v, member, &user))
        return true; /* one of them is gone, and the share goes, too */
    return w->each(w->arg, owner.address,
                   &(struct store_sharing){.account = account,
                                           .member_id = member,
                                           .member = user.address,
                                           .rights = share.rights,
                                           .send_as = share.send_as,
                                           .common_seen = share.common_seen,
                                           .refused = share.refused});
}

void store_share_each(struct store_view *v, uint64_t account, const struct store_sharing *after,
                      bool (*each)(void *arg, struct slice address, const struct store_sharing *s), void *arg)
{
    const struct share_walk w = {v, each, arg};
    struct key k;
    struct slice key, value;
    bool more = true;
    struct slice from = after ? key_pair(&k, after->account, after->member_id + 1) : key_u64(&k, account);
    struct table_cursor *c = view_cursor(v, TABLE_SHARE);
    for (bool has = cursor_seek(c, from, &key, &value); has && more && (account == 0 || get_be64(key.p) == account);
         has = cursor_next(c, &key, &value))
        more = share_tell(&w, get_be64(key.p), get_be64(key.p + 8));
    view_cursor_close(c);
    if (account == 0 || !more)
        return;
    c = view_cursor(v, TABLE_SHARED);
    for (bool has = cursor_seek(c, key_u64(&k, account), &key, &value); has && more && get_be64(key.p) == account;
         has = cursor_next(c, &key, &value))
        more = share_tell(&w, get_be64(key.p + 8), account);
    view_cursor_close(c);
}

bool store_sends_as(struct store_view *v, uint64_t account, uint64_t member)
{
    struct share_record share;
    return share_read(v, account, member, &share) && share.send_as;
}

/* ---- annotations ---- */

void store_note_each(struct store_view *v, uint64_t mailbox, enum annotation kind,
                     bool (*each)(void *arg, struct slice name, struct slice value), void *arg)
{
    struct key k;
    struct slice value, rest, name, text;
    if (!view_get(v, TABLE_NOTE, key_note(&k, mailbox, kind), &value) ||
        !view_whole(v, TABLE_NOTE, record_notes_read(value, &rest)))
        return;
    while (record_note_next(&rest, &name, &text) && each(arg, name, text))
        ;
}
