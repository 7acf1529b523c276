/* Views: the store's structs copied over to the protocol's. The two sides do not know each other, so that
 * sessions run in tests without a store, and the store's records change without them. */
#include "base/log.h"
#include "node/core/cluster/emailid.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "store/email.h"
#include "store/global_id.h"

_Static_assert((int)RIGHTS_ALL == (int)STORE_RIGHTS_ALL && (int)RIGHT_ADMIN == (int)STORE_RIGHT_ADMIN &&
                   (int)RIGHT_READ == (int)STORE_RIGHT_READ,
               "the same rights");
_Static_assert((int)NOTE_VALUE_MAX == (int)STORE_NOTE_MAX, "annotations of the same length");

struct view {
    struct backend_view view;
    struct store_view *store;
    uint64_t viewer;
    int64_t numeric_until_ms; /* node/core/cluster/emailid.h */
    struct arena names;       /* of mailboxes that are shared with the viewer */
};

static struct arena *names_of(struct backend_view *v)
{
    return &container_of(v, struct view, view)->names;
}

static struct store_view *store_of(struct backend_view *v)
{
    return container_of(v, struct view, view)->store;
}

static void view_close(struct backend_view *v)
{
    struct view *view = container_of(v, struct view, view);
    store_view_close(&view->store);
    arena_close(&view->names);
    mem_free(view);
}

static void mailbox_convert(struct backend_view *v, const struct store_mailbox *m, struct mailbox_info *info)
{
    *info = (struct mailbox_info){
        .id = m->id,
        .public_id = store_id_public(store_of(v), ID_MAILBOX, m->account, m->id),
        .account = m->account,
        .name = m->name,
        .rights = m->rights,
        .uidvalidity = m->uidvalidity,
        .uidnext = m->uidnext,
        .highest_modseq = m->highest_modseq,
        .exists = m->exists,
        .unseen = m->unseen,
        .deleted = m->deleted,
        .first_unseen_uid = m->first_unseen_uid,
        .bytes = m->bytes,
        .deleted_bytes = m->deleted_bytes,
        .use = (enum special_use)m->use,
        .subscribed = m->subscribed,
        .has_children = m->has_children,
        .selectable = m->selectable,
        .keywords = m->keywords,
    };
}

static void message_convert(struct backend_view *v, uint64_t mailbox, const struct store_message *m,
                            struct message_info *info)
{
    bool is_numeric = m->numeric_id || m->save_ms < container_of(v, struct view, view)->numeric_until_ms;
    *info = (struct message_info){
        .uid = m->uid,
        .flags = m->flags,
        .keywords = m->keywords,
        .modseq = m->modseq,
        .internal_ms = m->internal_ms,
        .save_ms = m->save_ms,
        .size = m->size,
        .hash = m->hash,
        .email_id = m->email_id,
        .thread = v->threads ? store_message_thread(store_of(v), mailbox, m->uid) : 0,
        .numeric_id = is_numeric ? store_numeric_emailid(store_of(v), mailbox, m) : 0,
        .aside = m->aside,
    };
}

static int view_mailbox_find(struct backend_view *v, struct slice name, struct mailbox_info *info_r)
{
    struct store_mailbox m;
    int r = store_visible_find(store_of(v), names_of(v), name, &m);
    if (r == 0)
        mailbox_convert(v, &m, info_r);
    return r;
}

static int view_mailbox_get(struct backend_view *v, uint64_t mailbox, struct mailbox_info *info_r)
{
    struct store_mailbox m;
    int r = store_visible_get(store_of(v), names_of(v), mailbox, &m);
    if (r == 0)
        mailbox_convert(v, &m, info_r);
    return r;
}

static bool view_unseen(struct backend_view *v, uint64_t mailbox, uint32_t *from, uint32_t *n)
{
    return store_unseen_count(store_of(v), mailbox, from, n);
}

struct mailbox_each {
    bool (*each)(void *arg, const struct mailbox_info *info);
    void *arg;
    struct backend_view *view;
};

static bool mailbox_each_one(void *arg, const struct store_mailbox *m)
{
    struct mailbox_each *e = arg;
    struct mailbox_info info;
    mailbox_convert(e->view, m, &info);
    return e->each(e->arg, &info);
}

static void view_mailbox_range(struct backend_view *v, struct name_range range, size_t *rows_left,
                               bool (*each)(void *arg, const struct mailbox_info *info), void *arg)
{
    store_visible_each(store_of(v), names_of(v), range, rows_left, mailbox_each_one,
                       &(struct mailbox_each){each, arg, v});
}

static void view_mailbox_each(struct backend_view *v, bool (*each)(void *arg, const struct mailbox_info *info),
                              void *arg)
{
    view_mailbox_range(v, (struct name_range){0}, NULL, each, arg);
}

struct rights_each {
    bool (*each)(void *arg, struct slice user, uint32_t rights);
    void *arg;
};

static bool rights_each_one(void *arg, const struct store_sharing *s)
{
    struct rights_each *e = arg;
    return s->rights == 0 || e->each(e->arg, s->member, s->rights);
}

/* The owner is the first. */
static void view_rights_each(struct backend_view *v, const struct mailbox_info *info,
                             bool (*each)(void *arg, struct slice user, uint32_t rights), void *arg)
{
    struct store_account owner;
    if (store_account_get(store_of(v), info->account, &owner) == 0 && each(arg, owner.address, RIGHTS_ALL))
        store_member_rights_each(store_of(v), info->account, info->id, rights_each_one,
                                 &(struct rights_each){each, arg});
}

struct sharer_each {
    bool (*each)(void *arg, uint64_t account);
    void *arg;
    uint64_t viewer;
};

static bool sharer_each_one(void *arg, struct slice address, const struct store_sharing *s)
{
    struct sharer_each *e = arg;
    (void)address;
    return s->account == e->viewer || e->each(e->arg, s->account);
}

static void view_sharer_each(struct backend_view *v, bool (*each)(void *arg, uint64_t account), void *arg)
{
    uint64_t viewer = container_of(v, struct view, view)->viewer;
    store_share_each(store_of(v), viewer, NULL, sharer_each_one, &(struct sharer_each){each, arg, viewer});
}

struct message_each {
    bool (*each)(void *arg, const struct message_info *info);
    void *arg;
    struct backend_view *view;
    uint64_t mailbox;
};

static bool message_each_one(void *arg, const struct store_message *m)
{
    struct message_each *e = arg;
    struct message_info info;
    message_convert(e->view, e->mailbox, m, &info);
    return e->each(e->arg, &info);
}

static void view_message_each(struct backend_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                              bool (*each)(void *arg, const struct message_info *info), void *arg)
{
    store_message_each(store_of(v), mailbox, first, last, message_each_one,
                       &(struct message_each){each, arg, v, mailbox});
}

static int view_message_get(struct backend_view *v, uint64_t mailbox, uint32_t uid, struct message_info *info_r)
{
    struct store_message m;
    int r = store_message_get(store_of(v), mailbox, uid, &m);
    if (r == 0)
        message_convert(v, mailbox, &m, info_r);
    return r;
}

static void view_uids(struct backend_view *v, uint64_t mailbox, struct uid_set *set)
{
    store_uids(store_of(v), mailbox, set);
}

static void view_uids_deleted(struct backend_view *v, uint64_t mailbox, struct uid_set *set)
{
    store_uids_deleted(store_of(v), mailbox, set);
}

static void view_changed(struct backend_view *v, uint64_t mailbox, uint64_t since,
                         bool (*each)(void *arg, const struct message_info *info), void *arg)
{
    (void)store_changes(store_of(v), mailbox, since, message_each_one, &(struct message_each){each, arg, v, mailbox},
                        NULL);
}

static int view_expunged(struct backend_view *v, uint64_t mailbox, uint64_t since, struct uid_set *set)
{
    return store_changes(store_of(v), mailbox, since, NULL, NULL, set);
}

static int view_summary(struct backend_view *v, uint64_t email_id, struct slice *summary_r)
{
    return store_summary(store_of(v), email_id, summary_r);
}

static int view_quota(struct backend_view *v, uint64_t account, struct quota_info *q_r)
{
    struct store_account a;
    int r = store_account_get(store_of(v), account, &a);
    if (r == 0)
        *q_r = (struct quota_info){a.used_bytes, a.quota_bytes, a.messages, a.quota_messages};
    return r;
}

static void view_uidls(struct backend_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                       bool (*each)(void *arg, uint32_t uid, struct slice uidl), void *arg)
{
    store_uidl_each(store_of(v), mailbox, first, last, each, arg);
}

struct note_each {
    bool (*each)(void *arg, struct slice name, struct slice value);
    void *arg;
    bool ended;
};

static bool note_each_one(void *arg, struct slice name, struct slice value)
{
    struct note_each *e = arg;
    e->ended = !e->each(e->arg, name, value);
    return !e->ended;
}

/* RFC 5464 3.2.1.1: whom to ask. Everybody's domain has a postmaster. */
static void server_notes(struct view *view, const struct store_account *a, struct note_each *e)
{
    AUTO_BUF admin = {};
    store_note_each(view->store, a->inbox, ANNOTATION_SERVER, note_each_one, e);
    buf_append_str(&admin, "mailto:postmaster");
    buf_append_slice(&admin, slice_from(a->address, slice_find(a->address, '@')));
    if (!e->ended)
        note_each_one(e, SLICE_LITERAL("/shared/admin"), buf_slice(&admin));
}

static void view_note_each(struct backend_view *v, const struct mailbox_info *info,
                           bool (*each)(void *arg, struct slice name, struct slice value), void *arg)
{
    struct view *view = container_of(v, struct view, view);
    struct note_each e = {.each = each, .arg = arg};
    struct store_account a;
    if (info == NULL && store_account_get(view->store, view->viewer, &a) == 0)
        server_notes(view, &a, &e);
    if (info != NULL && info->account == view->viewer)
        store_note_each(view->store, info->id, ANNOTATION_PRIVATE, note_each_one, &e);
    if (info != NULL && !e.ended)
        store_note_each(view->store, info->id, ANNOTATION_SHARED, note_each_one, &e);
}

static uint64_t view_created_id(struct backend_view *v, uint64_t mailbox)
{
    return store_id_public(store_of(v), ID_MAILBOX, 0, mailbox);
}

static const struct backend_view_ops view_ops = {
    .close = view_close,
    .mailbox_find = view_mailbox_find,
    .mailbox_get = view_mailbox_get,
    .unseen = view_unseen,
    .mailbox_each = view_mailbox_each,
    .mailbox_range = view_mailbox_range,
    .sharer_each = view_sharer_each,
    .rights_each = view_rights_each,
    .message_each = view_message_each,
    .message_get = view_message_get,
    .uids = view_uids,
    .uids_deleted = view_uids_deleted,
    .changed = view_changed,
    .expunged = view_expunged,
    .summary = view_summary,
    .note_each = view_note_each,
    .uidls = view_uidls,
    .quota = view_quota,
    .created_id = view_created_id,
};

/* Never fails. A view that showed nothing would be told to clients as mailboxes that are gone, and they would delete
 * their copies: rather end the process, as with any trouble of the storage. */
struct backend_view *backend_view_open(struct backend *b, uint64_t account)
{
    struct view *v = mem_zalloc(sizeof *v);
    struct store_position position;
    v->view.ops = &view_ops;
    store_position(worker_of(b)->services->store, &position);
    int r = store_view_open(worker_of(b)->services->store, &v->store);
    if (r)
        log_event(LOG_ERROR, "the store cannot be read", LOG_E("code", r));
    ENSURE(r == 0);
    v->viewer = account;
    v->numeric_until_ms = emailid_numeric_until(v->store);
    store_view_as(v->store, account);
    return &v->view;
}
