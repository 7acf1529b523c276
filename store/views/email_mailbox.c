/* Mailboxes as JMAP shows them (RFC 8621 2). Any thread, in a view. */
#include "store/views/email.h"
#include "store/views/names.h"

struct counts_record view_counts(struct store_view *v, uint64_t account, uint64_t mailbox)
{
    struct key k;
    struct slice value;
    struct counts_record r = {0};
    if (view_get(v, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_MAILBOX, mailbox), &value))
        view_whole(v, TABLE_EMAIL, record_counts_read(value, &r));
    return r;
}

static struct name_record name_get(struct store_view *v, uint64_t account, struct slice path)
{
    struct key k;
    struct slice value;
    struct name_record r = {0};
    if (view_get(v, TABLE_NAME, key_name(&k, account, path), &value))
        view_whole(v, TABLE_NAME, record_name_read(value, &r));
    return r;
}

static void parent_find(struct store_view *v, uint64_t account, struct email_mailbox *m)
{
    struct view_access access;
    m->name = m->path;
    for (size_t n = m->path.n; n-- > 1 && !m->parent;) {
        if (m->path.p[n] != '/')
            continue;
        if (m->name.n == m->path.n)
            m->name = slice_from(m->path, n + 1);
        uint64_t above = name_get(v, account, slice_first(m->path, n)).mailbox;
        view_access_read(v, account, above, &access);
        m->parent = access.rights & RIGHTS_LISTING ? above : 0;
    }
}

/* IMAP lets mailboxes share a special use, but a role is unique (RFC 8621 2). */
static bool has_role(struct store_view *v, uint64_t account, uint64_t mailbox, uint32_t use)
{
    struct key k;
    struct slice key, value, prefix = KEY_EMAIL(&k, account, ROW_ROLE, use);
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    bool has = cursor_seek(c, prefix, &key, &value) && key_starts(key, prefix) && key_email_number(key, 1) == mailbox;
    view_cursor_close(c);
    return has;
}

static bool unseen_discount(void *arg, const struct store_message *m)
{
    uint32_t *unseen = arg;
    *unseen -= !(m->flags & COPY_SEEN);
    return true;
}

/* The stored unread counts are the owner's, and depend on copies that a sharee may not see. */
static void unread_count(struct store_view *v, struct email_mailbox *m)
{
    uint32_t from = 0, unseen = 0;
    struct uid_set deleted = {0};
    while (store_unseen_count(v, m->id, &from, &unseen) && view_goes_on(v, EMAIL_YIELD_ROWS))
        continue;
    if (unseen)
        store_uids_deleted(v, m->id, &deleted);
    for (size_t i = 0; i < deleted.n && view_goes_on(v, 1); i++)
        store_message_each(v, m->id, deleted.ranges[i].first, deleted.ranges[i].last, unseen_discount, &unseen);
    uid_set_close(&deleted);
    m->counts.unread_emails = unseen < m->counts.emails ? unseen : m->counts.emails;
    m->counts.unread_threads = unseen < m->counts.threads ? unseen : m->counts.threads;
}

int store_email_mailbox_get(struct store_view *v, uint64_t account, uint64_t id, struct email_mailbox *m)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    struct view_access access;
    view_access_read(v, account, id, &access);
    if (!(access.rights & RIGHTS_LISTING) || !view_get(v, TABLE_MAILBOX, key_u64(&k, id), &value) ||
        !view_whole(v, TABLE_MAILBOX, record_mailbox_read(value, &r)) || r.account != account)
        return ERR_NOTFOUND;
    struct counts_record counts = view_counts(v, account, id);
    *m = (struct email_mailbox){.id = id,
                                .path = r.name,
                                .inbox = slice_eq(r.name, SLICE_LITERAL("INBOX")),
                                .use = r.use && has_role(v, account, id, r.use) ? r.use : 0,
                                .sort_order = counts.sort_order,
                                .rights = access.rights,
                                .subscribed =
                                    view_owns(v, account) ? name_get(v, account, r.name).subscribed : !access.hidden,
                                .selectable = r.selectable};
    parent_find(v, account, m);
    if (access.rights & STORE_RIGHT_READ)
        m->counts = counts.counts;
    if (m->counts.emails && !view_owns(v, account))
        unread_count(v, m);
    return 0;
}

void store_email_mailbox_each(struct store_view *v, uint64_t account,
                              bool (*each)(void *arg, const struct email_mailbox *m), void *arg)
{
    struct name_walk w;
    struct name_record name;
    struct email_mailbox m;
    name_walk_begin(&w, v, account, (struct name_range){0});
    while (name_walk_next(&w, &name))
        if (name.mailbox && store_email_mailbox_get(v, account, name.mailbox, &m) == 0 && !each(arg, &m))
            break;
    name_walk_end(&w);
}
