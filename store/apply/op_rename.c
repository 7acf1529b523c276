#include "store/apply/email_state.h"
#include "store/apply/sieve_state.h"

/* RENAME (RFC 9051 6.3.6). */

enum { USE_TRASH = 6 };                   /* protocol/backend.h */
enum { STORE_FORMAT_RENAME_FOLLOWS = 7 }; /* filters follow, and a move into Trash ends a special use */

static struct slice renamed(struct store *s, struct slice name, size_t from_n, struct slice to)
{
    size_t n = to.n + name.n - from_n;
    uint8_t *p = arena_alloc(&s->command_arena, n);
    memcpy(p, to.p, to.n);
    memcpy(p + to.n, name.p + from_n, name.n - from_n);
    return slice_make(p, n);
}

struct renames {
    struct slice *from;
    size_t n, cap;
};

static void renames_add(struct store *s, struct renames *list, struct slice name)
{
    if (list->n == list->cap) {
        size_t cap = list->cap ? 2 * list->cap : 16;
        struct slice *bigger = arena_alloc(&s->command_arena, cap * sizeof *bigger);
        if (list->n)
            memcpy(bigger, list->from, list->n * sizeof *bigger);
        list->from = bigger;
        list->cap = cap;
    }
    list->from[list->n++] = arena_copy(&s->command_arena, name);
}

static bool is_below(struct slice name, struct slice top)
{
    return name.n > top.n && name.p[top.n] == '/' && slice_eq(slice_first(name, top.n), top);
}

/* The name itself and all below it, subscribed names that do not exist too. */
static void renames_collect(struct store *s, uint64_t account, struct slice from, struct renames *list)
{
    struct key k;
    struct slice key, v;
    struct name_record r;
    renames_add(s, list, from);
    struct slice prefix = key_name_children(&k, account, from);
    for (bool has = batch_seek(s, TABLE_NAME, prefix, &key, &v);
         has && key_starts(key, prefix) && list->n <= RENAMES_MAX; has = batch_next(s, TABLE_NAME, &key, &v)) {
        if (!record_name_read_row(key, v, &r))
            batch_fail(s, ERR_CORRUPT, "name", 0);
        else if (is_below(r.name, from)) /* the key of a long name has only digests */
            renames_add(s, list, r.name);
    }
}

static int renames_check(struct store *s, const struct renames *list, size_t from_n, struct slice to,
                         const char **why_r)
{
    struct slice canonical;
    *why_r = "more than 1000 names are below it: rename some of them first";
    if (list->n > RENAMES_MAX)
        return ERR_TOOBIG;
    *why_r = "an inferior name would be too long or too deep";
    for (size_t i = 0; i < list->n; i++)
        if (!mailbox_name_check(&s->command_arena, s->st.format, renamed(s, list->from[i], from_n, to), &canonical))
            return ERR_INVALID;
    return 0;
}

/* Many mail clients delete a mailbox by moving it there. */
static bool is_in_trash(struct store *s, uint64_t account, struct slice name)
{
    struct name_record r;
    for (size_t i = 1; i < name.n; i++) {
        bool exists = name.p[i] == '/' && batch_name_get(s, account, slice_first(name, i), &r) && r.mailbox;
        const struct mailbox *m = exists ? batch_mailbox(s, r.mailbox) : NULL;
        if (m && m->r.use == USE_TRASH)
            return true;
    }
    return false;
}

/* The subscription moves with the name; one that the new name has already stays. */
static void rename_one(struct store *s, struct account *a, struct slice from, struct slice to, bool loses_use)
{
    struct name_record old, new;
    batch_name_get(s, a->id, from, &old);
    batch_name_get(s, a->id, to, &new);
    struct mailbox *m = old.mailbox ? batch_mailbox(s, old.mailbox) : NULL;
    new.subscribed |= old.subscribed;
    new.mailbox = old.mailbox;
    if (m && m->r.use && loses_use) {
        m->r.use = 0;
        news_notes(s, m, ANNOTATION_PRIVATE, SLICE_LITERAL("/private/specialuse"));
    }
    batch_name_set(s, a, from, (struct name_record){0});
    batch_name_set(s, a, to, new);
    if (m)
        batch_mailbox_name(s, m, to);
}

static void rename_tree(struct store *s, struct account *a, struct slice from, struct slice to, Merlion__Result *r)
{
    struct renames list = {0};
    const char *why;
    renames_collect(s, a->id, from, &list);
    int rc = renames_check(s, &list, from.n, to, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    bool is_active = s->st.format >= STORE_FORMAT_RENAME_FOLLOWS;
    bool is_deleted = is_active && is_in_trash(s, a->id, to);
    parents_make(s, a, to);
    for (size_t i = 0; i < list.n && !s->failed; i++)
        rename_one(s, a, list.from[i], renamed(s, list.from[i], from.n, to), is_deleted);
    parents_drop(s, a, from);
    if (is_active && !is_deleted) /* new mail must not be deleted with the mailbox */
        filters_follow_rename(s, a->id, from, to);
}

/* All messages of INBOX go to a new mailbox, which takes over its parts: at any size one step. INBOX stays, empty, and so
 * do its inferiors. */
static void rename_inbox(struct store *s, struct account *a, struct mailbox *inbox, struct slice to, Merlion__Result *r)
{
    parents_make(s, a, to);
    struct mailbox *m = batch_mailbox_new(s, a, to, 0, false);
    struct mailbox_record *from = &inbox->r, own = m->r;
    m->r = *from;
    m->r.uidvalidity = own.uidvalidity;
    m->r.name = own.name;
    m->r.use = 0;
    m->r.expunged = 0;
    m->r.keywords.packed = arena_copy(&s->batch_arena, from->keywords.packed);
    keyword_budget_change(s, m, 0, record_mailbox_keyword_bytes(&m->r));
    mailbox_touch(s, m);
    if (from->exists)
        batch_expunge_note(s, inbox, from->part[0].first, from->uidnext - 1);
    email_mailbox_filled(s, m, 1);
    email_mailbox_emptied(s, inbox);
    readers_move(s, inbox, m);
    rights_copy(s, inbox, m);
    notes_copy(s, inbox, m);
    from->part_n = 0;
    mailbox_part_new(s, inbox);
    from->exists = from->unseen = from->deleted = 0;
    from->bytes = from->deleted_bytes = 0;
    mailbox_touch(s, inbox);
    news_name(s, m, inbox->r.name);
    r->id = m->id;
}

/* A mailbox stays with its account; INBOX's messages are its owner's to move. */
static int rename_allowed(struct store *s, const struct account *a, const struct account *to, struct slice name,
                          const struct mailbox *m, const char **why_r)
{
    int rc = mailbox_may(s, m, STORE_RIGHT_REMOVE, why_r);
    if (rc)
        return rc;
    *why_r = "not for this user to rename so";
    bool others = s->actor && s->actor != a->id;
    return a != to || (others && m->id == a->r.inbox) || !create_allowed(s, a, name) ? ERR_DENIED : 0;
}

static int rename_check(struct store *s, const Merlion__MailboxRename *mr, struct account **a_r, struct slice *from_r,
                        struct slice *to_r, struct mailbox **m_r, const char **why_r)
{
    struct name_record n;
    struct account *to;
    *why_r = "no such mailbox";
    if (name_place(s, mr->account, mr->from, a_r, from_r) || !batch_name_get(s, (*a_r)->id, *from_r, &n) ||
        !n.mailbox || !(*m_r = batch_mailbox(s, n.mailbox)))
        return ERR_NOTFOUND;
    struct account *a = *a_r;
    int rc = name_place(s, mr->account, mr->to, &to, to_r);
    *why_r = "not a mailbox name";
    if (rc == ERR_INVALID)
        return rc;
    rc = rename_allowed(s, a, rc ? NULL : to, *to_r, *m_r, why_r);
    if (rc)
        return rc;
    *why_r = "a mailbox of that name exists";
    batch_name_get(s, a->id, *to_r, &n);
    if (n.mailbox)
        return ERR_EXISTS;
    *why_r = "a mailbox cannot go below itself";
    if (is_below(*to_r, *from_r) && (*m_r)->id != a->r.inbox)
        return ERR_INVALID;
    *why_r = "too many mailboxes";
    if (!names_room(a, names_missing(s, a->id, *to_r)))
        return ERR_TOOBIG;
    *why_r = "the account has too many keywords";
    if ((*m_r)->id == a->r.inbox && !keyword_budget_has(a, record_mailbox_keyword_bytes(&(*m_r)->r)))
        return ERR_TOOBIG;
    *why_r = "more annotations and rights than an account may have";
    uint64_t extra = rights_inherited(s, a->id, *to_r);
    if ((*m_r)->id == a->r.inbox)
        extra += notes_octets(s, *m_r) + rights_octets(s, *m_r);
    return extra_room(a, extra) ? 0 : ERR_QUOTA;
}

void op_mailbox_rename(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__MailboxRename *mr = c->mailbox_rename;
    struct account *a;
    struct mailbox *m = NULL;
    struct slice from, to;
    const char *why;
    int rc = rename_check(s, mr, &a, &from, &to, &m, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    r->id = m->id;
    if (m->id == a->r.inbox)
        rename_inbox(s, a, m, to, r);
    else
        rename_tree(s, a, from, to, r);
    if (r->status)
        return;
    r->modseq = s->modseq;
    if (m->id != a->r.inbox)
        news_name(s, m, from);
}
