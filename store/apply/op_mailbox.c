#include "store/apply/attribute_state.h"
#include "store/apply/email_state.h"
#include "store/deleted_folders.h"
#include "store/safe_defaults.h"

#include <inttypes.h>

/* CREATE, DELETE (RFC 9051 6.3.4, 6.3.5), SUBSCRIBE and UNSUBSCRIBE (6.3.7, 6.3.8). */

/* How many names of the way to name are not there yet, itself included. */
unsigned names_missing(struct store *s, uint64_t account, struct slice name)
{
    unsigned n = 0;
    struct name_record r;
    for (size_t i = 1; i <= name.n; i++)
        if (i == name.n || name.p[i] == '/') {
            batch_name_get(s, account, slice_first(name, i), &r);
            n += r.mailbox == 0;
        }
    return n;
}

bool names_room(const struct account *a, unsigned n)
{
    return a->r.names + n <= MAILBOX_NAMES_MAX && a->r.uidvalidity < UINT32_MAX - n;
}

void parents_make(struct store *s, struct account *a, struct slice name)
{
    struct name_record r;
    for (size_t i = 1; i < name.n; i++) {
        if (name.p[i] != '/')
            continue;
        batch_name_get(s, a->id, slice_first(name, i), &r);
        if (r.mailbox == 0)
            batch_mailbox_new(s, a, slice_first(name, i), 0, false);
    }
}

/* A name that only exists as a parent becomes a mailbox again: a new one, with a new UIDVALIDITY. */
static bool only_name(struct store *s, struct account *a, struct slice name, struct mailbox **m_r)
{
    struct name_record r;
    batch_name_get(s, a->id, name, &r);
    *m_r = r.mailbox ? batch_mailbox(s, r.mailbox) : NULL;
    return *m_r && !(*m_r)->r.selectable;
}

static int create_check(struct store *s, struct account *a, struct slice name, uint32_t use, const char **why_r)
{
    struct mailbox *m;
    *why_r = "not for this user to create";
    if (!create_allowed(s, a, name))
        return ERR_DENIED;
    *why_r = "unknown special use";
    if (use > USE_LAST)
        return ERR_INVALID;
    *why_r = "a mailbox of that name exists";
    if (!only_name(s, a, name, &m) && m)
        return mailbox_rights(s, m) ? ERR_EXISTS : ERR_DENIED;
    *why_r = "too many mailboxes";
    if (!names_room(a, names_missing(s, a->id, name) + 1))
        return ERR_TOOBIG;
    *why_r = "more annotations and rights than an account may have";
    return extra_room(a, rights_inherited(s, a->id, name)) ? 0 : ERR_QUOTA;
}

static struct mailbox *mailbox_make(struct store *s, struct account *a, struct slice name, uint8_t use, bool subscribe)
{
    struct mailbox *old;
    bool replaces = only_name(s, a, name, &old);
    if (replaces)
        batch_mailbox_del(s, a, old);
    parents_make(s, a, name);
    struct mailbox *m = batch_mailbox_new(s, a, name, use, subscribe);
    if (replaces)
        email_mailbox_changed(s, a->id, m->id, LOG_WAS | LOG_IS | LOG_ADOPTS, 0);
    return m;
}

struct mailbox *mailbox_open(struct store *s, struct account *a, struct slice name, bool create, uint32_t use,
                             bool subscribe)
{
    struct name_record r = {0};
    const char *why;
    if (create && create_check(s, a, name, use, &why) == 0)
        return mailbox_make(s, a, name, (uint8_t)use, subscribe);
    batch_name_get(s, a->id, name, &r);
    struct mailbox *m = r.mailbox ? batch_mailbox(s, r.mailbox) : NULL;
    return m && m->r.selectable ? m : NULL;
}

struct mailbox *mailbox_place(struct store *s, struct account *a, const Merlion__Place *p)
{
    struct slice name;
    bool named = p->mailbox[0] && mailbox_name_check(&s->command_arena, s->st.format, slice_str(p->mailbox), &name);
    struct mailbox *m = named ? mailbox_open(s, a, name, true, p->use, true) : NULL;
    return m ? m : batch_mailbox(s, a->r.inbox);
}

void op_mailbox_create(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__MailboxCreate *cr = c->mailbox_create;
    struct account *a;
    struct slice name;
    const char *why = "not a mailbox name";
    int rc = name_place(s, cr->account, cr->name, &a, &name);
    if (rc == ERR_NOTFOUND) {
        why = "no such account";
        rc = s->actor ? ERR_DENIED : rc; /* whether it is there is not for him to know */
    }
    if (rc == 0)
        rc = create_check(s, a, name, cr->use, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    struct mailbox *m = mailbox_make(s, a, name, (uint8_t)cr->use, false);
    r->id = m->id;
    r->uidvalidity = m->r.uidvalidity;
    r->modseq = s->modseq;
}

static bool has_children(struct store *s, uint64_t account, struct slice name)
{
    struct key k;
    struct slice key, v;
    struct name_record r;
    struct slice prefix = key_name_children(&k, account, name);
    for (bool has = batch_seek(s, TABLE_NAME, prefix, &key, &v); has && key_starts(key, prefix);
         has = batch_next(s, TABLE_NAME, &key, &v))
        if (record_name_read(v, &r) && r.mailbox)
            return true;
    return false;
}

/* Parents that only existed for a child that is gone now go as well. */
void parents_drop(struct store *s, struct account *a, struct slice name)
{
    struct mailbox *m;
    for (size_t n = name.n; n-- > 1;) {
        if (name.p[n] != '/')
            continue;
        struct slice parent = slice_first(name, n);
        if (!only_name(s, a, parent, &m) || has_children(s, a->id, parent))
            return;
        batch_mailbox_del(s, a, m);
    }
}

/* Appends to the log of store/deleted_folders.h, after removing up to two events that have expired or are too many. The log leaves
 * half of the account's attributes to other uses. */
static void folder_log(struct store *s, const struct account *a, enum folder_event event, const struct mailbox *m)
{
    const struct attribute_owner owner = owner_account(a->id);
    const uint32_t max = store_attributes_max(OWNER_ACCOUNT) / 2;
    struct slice name;
    struct slice value;
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS || !m->r.selectable || account_hidden(s, a->id))
        return;
    for (int i = 0; i < 2 && batch_attribute_first(s, owner, SLICE_LITERAL(DELETED_FOLDER_PREFIX), &name, &value); i++)
        if (batch_attribute_count(s, owner) >= max ||
            kept_has_expired(s, a, (int64_t)read_u64(&(struct reader){.in = value})))
            batch_attribute_set(s, owner, arena_copy(&s->command_arena, name), SLICE_LITERAL(""));
    if (!kept_wanted(s, a) || batch_attribute_count(s, owner) >= max)
        return;
    AUTO_BUF b = {};
    buf_printf(&b, DELETED_FOLDER_PREFIX "%016" PRIx64 "%016" PRIx64, (uint64_t)s->st.time_ms, s->modseq);
    const size_t name_n = buf_len(&b);
    buf_put_u64(&b, (uint64_t)s->st.time_ms);
    buf_put_u8(&b, event);
    buf_put_u8(&b, m->r.use);
    buf_append_slice(&b, m->r.name);
    batch_attribute_set(s, owner, slice_first(buf_slice(&b), name_n), slice_from(buf_slice(&b), name_n));
}

static void mailbox_delete(struct store *s, struct account *a, struct mailbox *m, struct slice name, Merlion__Result *r)
{
    bool children = has_children(s, a->id, name);
    if (children && !m->r.selectable) {
        op_refuse(r, ERR_CONFLICT, "the name has inferior names");
        return;
    }
    r->id = m->id;
    r->modseq = s->modseq;
    struct name_record n;
    batch_name_get(s, a->id, name, &n);
    folder_log(s, a, n.subscribed ? FOLDER_DELETED_SUBSCRIBED : FOLDER_DELETED, m);
    if (children) {
        batch_mailbox_empty(s, m);
        m->r.selectable = false;
        m->r.use = 0;
        email_mailbox_changed(s, a->id, m->id, LOG_WAS | LOG_IS, 0);
        mailbox_touch(s, m);
        news_name(s, m, (struct slice){0});
    } else {
        batch_mailbox_del(s, a, m);
        parents_drop(s, a, name);
    }
}

void op_mailbox_delete(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__MailboxDelete *d = c->mailbox_delete;
    struct account *a;
    struct slice name;
    struct name_record n = {0};
    const char *why = "no such mailbox";
    if (name_place(s, d->account, d->name, &a, &name) == 0)
        batch_name_get(s, a->id, name, &n);
    struct mailbox *m = n.mailbox ? batch_mailbox(s, n.mailbox) : NULL;
    int rc = m ? mailbox_may(s, m, STORE_RIGHT_REMOVE, &why) : ERR_NOTFOUND;
    if (rc)
        op_refuse(r, rc, why);
    else if (m->id == a->r.inbox)
        op_refuse(r, ERR_DENIED, "INBOX cannot be deleted");
    else
        mailbox_delete(s, a, m, name, r);
}

/* A member has another's mailboxes among his, until he says that he does not want one. */
static void shared_subscribe(struct store *s, const Merlion__Subscribe *sub, const struct account *a, struct slice name,
                             Merlion__Result *r)
{
    struct name_record n = {0};
    struct access access = {0};
    batch_name_get(s, a->id, name, &n);
    struct mailbox *m = n.mailbox ? batch_mailbox(s, n.mailbox) : NULL;
    if (m)
        access_read(s, sub->account, m, &access);
    if (!access.rights && sub->on)
        op_refuse(r, ERR_NOTFOUND, "no such mailbox");
    if (!access.rights || access.reader.hidden != sub->on)
        return;
    access.reader.hidden = !sub->on;
    reader_put(s, access.share.id, m->id, &access.reader);
    email_mailbox_changed(s, a->id, m->id, LOG_WAS | LOG_IS, sub->account);
    news_subscription(s, a, m->id, name, sub->account, sub->on);
}

/* A name need not exist to be subscribed to (RFC 9051 6.3.7). */
void op_subscribe(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__Subscribe *sub = c->subscribe;
    struct account *a;
    struct slice name;
    struct name_record n;
    int rc = name_place(s, sub->account, sub->name, &a, &name);
    if (rc) {
        op_refuse(r, rc, rc == ERR_INVALID ? "not a mailbox name" : "no such account");
    } else if (a->id != sub->account) {
        shared_subscribe(s, sub, a, name, r);
    } else if (!batch_name_get(s, a->id, name, &n) && sub->on && !names_room(a, 1)) {
        op_refuse(r, ERR_TOOBIG, "too many mailboxes");
    } else if (n.subscribed != sub->on) {
        n.subscribed = sub->on;
        batch_name_set(s, a, name, n);
        news_subscription(s, a, n.mailbox, name, a->id, sub->on);
        const struct mailbox *m = n.mailbox && !sub->on ? batch_mailbox(s, n.mailbox) : nullptr;
        if (m)
            folder_log(s, a, FOLDER_UNSUBSCRIBED, m);
    }
}
