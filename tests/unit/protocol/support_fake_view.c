#include "tests/unit/protocol/support_fake_state.h"

#include "base/task.h"

#include <stdlib.h>

struct fake_view {
    struct backend_view view;
    struct fake_backend *fb;
    struct arena arena;
    uint64_t viewer;
};

static struct fake_view *of(struct backend_view *v)
{
    return container_of(v, struct fake_view, view);
}

static void view_close(struct backend_view *v)
{
    of(v)->fb->open_views--;
    arena_close(&of(v)->arena);
    mem_free(of(v));
}

static bool is_subscribed(struct fake_backend *fb, uint64_t account, const char *name)
{
    struct fake_account *a = fake_account_get(fb, account);
    for (size_t i = 0; a != NULL && i < a->subscribed_n; i++)
        if (strcmp(a->subscribed[i], name) == 0)
            return true;
    return false;
}

/* "Shared/ADDRESS/NAME", as others see it */
static struct slice shared_name(struct fake_view *v, const struct fake_mailbox *m)
{
    struct buf b = {0};
    buf_printf(&b, "Shared/%s/%s", fake_account_get(v->fb, m->account)->address, m->name);
    struct slice name = arena_copy(&v->arena, buf_slice(&b));
    buf_close(&b);
    return name;
}

static uint32_t rights_in(struct fake_view *v, const struct fake_mailbox *m)
{
    const uint32_t *shared = fake_right_of(v->fb, m->id, v->viewer);
    return m->account == v->viewer ? RIGHTS_ALL : shared ? *shared : 0;
}

static void info_fill(struct fake_view *v, struct fake_mailbox *m, struct mailbox_info *info)
{
    *info = (struct mailbox_info){
        .id = m->id,
        .public_id = m->id,
        .account = m->account,
        .name = m->account == v->viewer ? arena_copy(&v->arena, slice_str(m->name)) : shared_name(v, m),
        .rights = rights_in(v, m),
        .uidvalidity = m->uidvalidity,
        .uidnext = m->uidnext,
        .highest_modseq = m->highest_modseq,
        .exists = (uint32_t)m->n,
        .use = m->use,
        .subscribed = is_subscribed(v->fb, m->account, m->name),
        .has_children = fake_mailbox_has_children(v->fb, m),
        .selectable = true,
        .keywords = m->keywords,
    };
    for (size_t i = 0; i < m->n; i++) {
        const struct message_info *msg = &m->messages[i];
        info->bytes += msg->size;
        info->deleted += (msg->flags & FLAG_DELETED) != 0;
        info->deleted_bytes += msg->flags & FLAG_DELETED ? msg->size : 0;
        if (!(msg->flags & FLAG_SEEN) && info->unseen++ == 0)
            info->first_unseen_uid = msg->uid;
    }
    info->keywords.packed = arena_copy(&v->arena, m->keywords.packed);
}

static int mailbox_find(struct backend_view *v, struct slice name, struct mailbox_info *info_r)
{
    struct fake_mailbox *m = fake_mailbox_named(of(v)->fb, of(v)->viewer, name);
    if (m == NULL && slice_eq(slice_first(name, 7), SLICE_LITERAL("Shared/")))
        for (m = of(v)->fb->mailboxes; m != NULL; m = m->next)
            if (!m->dropped && m->account != of(v)->viewer && rights_in(of(v), m) &&
                slice_eq(shared_name(of(v), m), name))
                break;
    if (m == NULL)
        return ERR_NOTFOUND;
    info_fill(of(v), m, info_r);
    return 0;
}

static int mailbox_get(struct backend_view *v, uint64_t mailbox, struct mailbox_info *info_r)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    if (m == NULL || !(rights_in(of(v), m) & RIGHT_READ))
        return ERR_NOTFOUND;
    info_fill(of(v), m, info_r);
    return 0;
}

/* A message a step. */
static bool unseen(struct backend_view *v, uint64_t mailbox, uint32_t *from, uint32_t *n)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    if (m == NULL || *from >= m->n)
        return false;
    *n += !(m->messages[(*from)++].flags & FLAG_SEEN);
    return true;
}

static int name_cmp(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    bool xi = strcmp(x, "INBOX") == 0, yi = strcmp(y, "INBOX") == 0;
    return xi != yi ? (xi ? -1 : 1) : strcmp(x, y);
}

static void shared_each(struct fake_view *v, bool (*each)(void *arg, const struct mailbox_info *info), void *arg)
{
    bool more = true;
    for (struct fake_mailbox *m = v->fb->mailboxes; m != NULL && more; m = m->next) {
        struct mailbox_info info;
        if (m->dropped || m->account == v->viewer || !(rights_in(v, m) & RIGHT_LOOKUP))
            continue;
        info_fill(v, m, &info);
        more = each(arg, &info);
    }
}

static void sharer_each(struct backend_view *v, bool (*each)(void *arg, uint64_t account), void *arg)
{
    bool more = true;
    for (struct fake_right *r = of(v)->fb->rights; r != NULL && more; r = r->next)
        if (r->account == of(v)->viewer && r->rights && fake_mailbox_get(of(v)->fb, r->mailbox))
            more = each(arg, fake_mailbox_get(of(v)->fb, r->mailbox)->account);
}

static void rights_each(struct backend_view *v, const struct mailbox_info *info,
                        bool (*each)(void *arg, struct slice user, uint32_t rights), void *arg)
{
    struct fake_backend *fb = of(v)->fb;
    bool more = each(arg, slice_str(fake_account_get(fb, info->account)->address), RIGHTS_ALL);
    for (struct fake_right *r = fb->rights; r != NULL && more; r = r->next)
        if (r->mailbox == info->id && r->rights)
            more = each(arg, slice_str(fake_account_get(fb, r->account)->address), r->rights);
}

static void note_each(struct backend_view *v, const struct mailbox_info *info,
                      bool (*each)(void *arg, struct slice name, struct slice value), void *arg)
{
    bool more = true;
    for (struct fake_note *n = of(v)->fb->notes; n != NULL && more; n = n->next)
        if (n->mailbox == (info ? info->id : 0) && (n->account == 0 || n->account == of(v)->viewer))
            more = each(arg, slice_str(n->name), bytes_slice(n->value));
}

static void mailbox_each(struct backend_view *v, bool (*each)(void *arg, const struct mailbox_info *info), void *arg)
{
    struct fake_backend *fb = of(v)->fb;
    uint64_t account = of(v)->viewer;
    struct fake_account *a = fake_account_get(fb, account);
    if (a == NULL)
        return;
    size_t n = 0, max = a->subscribed_n;
    for (struct fake_mailbox *m = fb->mailboxes; m != NULL; m = m->next)
        max++;
    const char **names = mem_zalloc((max + 1) * sizeof *names);
    for (struct fake_mailbox *m = fb->mailboxes; m != NULL; m = m->next)
        if (m->account == account)
            names[n++] = m->name;
    for (size_t i = 0; i < a->subscribed_n; i++)
        if (fake_mailbox_named(fb, account, slice_str(a->subscribed[i])) == NULL)
            names[n++] = a->subscribed[i];
    qsort(names, n, sizeof *names, name_cmp);
    bool more = true;
    for (size_t i = 0; i < n && more; i++) {
        struct mailbox_info info;
        if (mailbox_find(v, slice_str(names[i]), &info) != 0)
            info = (struct mailbox_info){
                .account = account, .name = arena_copy(&of(v)->arena, slice_str(names[i])), .subscribed = true};
        more = each(arg, &info);
    }
    if (more)
        shared_each(of(v), each, arg);
    mem_free(names);
}

struct range_filter {
    struct name_range range;
    size_t *rows_left;
    bool (*each)(void *arg, const struct mailbox_info *info);
    void *arg;
};

static bool range_filter_pass(void *arg, const struct mailbox_info *info)
{
    const struct range_filter *f = arg;
    if (f->rows_left != NULL) {
        if (*f->rows_left == 0)
            return false;
        --*f->rows_left;
    }
    return !name_range_has(f->range, info->name) || f->each(f->arg, info);
}

static void mailbox_range(struct backend_view *v, struct name_range range, size_t *rows_left,
                          bool (*each)(void *arg, const struct mailbox_info *info), void *arg)
{
    mailbox_each(v, range_filter_pass, &(struct range_filter){range, rows_left, each, arg});
}

static struct message_info message_shown(const struct backend_view *v, struct message_info m)
{
    m.thread = v->threads ? m.thread : 0;
    return m;
}

static void message_each(struct backend_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                         bool (*each)(void *arg, const struct message_info *info), void *arg)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    for (size_t i = 0; m != NULL && i < m->n; i++) {
        if (m->messages[i].uid < first || m->messages[i].uid > last)
            continue;
        struct message_info shown = message_shown(v, m->messages[i]);
        if (!each(arg, &shown))
            return;
    }
}

static int message_get(struct backend_view *v, uint64_t mailbox, uint32_t uid, struct message_info *info_r)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    for (size_t i = 0; m != NULL && i < m->n; i++)
        if (m->messages[i].uid == uid) {
            *info_r = message_shown(v, m->messages[i]);
            return 0;
        }
    return ERR_NOTFOUND;
}

static void uids(struct backend_view *v, uint64_t mailbox, struct uid_set *set)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    for (size_t i = 0; m != NULL && i < m->n; i++)
        uid_set_add(set, m->messages[i].uid, m->messages[i].uid);
}

static void uids_deleted(struct backend_view *v, uint64_t mailbox, struct uid_set *set)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    for (size_t i = 0; m != NULL && i < m->n; i++)
        if (m->messages[i].flags & FLAG_DELETED)
            uid_set_add(set, m->messages[i].uid, m->messages[i].uid);
}

/* Neither by MODSEQ nor by ascending UID: no order is promised. */
static void changed(struct backend_view *v, uint64_t mailbox, uint64_t since,
                    bool (*each)(void *arg, const struct message_info *info), void *arg)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    for (size_t i = m != NULL ? m->n : 0; i-- > 0;)
        if (m->messages[i].modseq > since && !each(arg, &m->messages[i]))
            break;
}

static int expunged(struct backend_view *v, uint64_t mailbox, uint64_t since, struct uid_set *set)
{
    struct fake_mailbox *m = fake_mailbox_get(of(v)->fb, mailbox);
    if (m == NULL)
        return ERR_NOTFOUND;
    struct uid_range *gone = mem_alloc((m->gone_n + 1) * sizeof *gone);
    size_t n = 0;
    for (size_t i = 0; i < m->gone_n; i++)
        if (m->gone[i].modseq > since)
            gone[n++] = (struct uid_range){m->gone[i].uid, m->gone[i].uid};
    uid_set_add_many(set, gone, n);
    mem_free(gone);
    return since < m->pruned ? ERR_STALE : 0;
}

static int summary(struct backend_view *v, uint64_t email_id, struct slice *summary_r)
{
    of(v)->fb->summaries++;
    struct fake_content *c = fake_content_get(of(v)->fb, email_id);
    if (c == NULL)
        return ERR_NOTFOUND;
    *summary_r = arena_copy(&of(v)->arena, buf_slice(&c->summary));
    return 0;
}

static int quota(struct backend_view *v, uint64_t account, struct quota_info *q_r)
{
    struct fake_account *a = fake_account_get(of(v)->fb, account);
    if (a == NULL)
        return ERR_NOTFOUND;
    *q_r = fake_account_quota(of(v)->fb, a);
    return 0;
}

static const struct backend_view_ops view_ops = {
    .close = view_close,
    .mailbox_find = mailbox_find,
    .mailbox_get = mailbox_get,
    .unseen = unseen,
    .mailbox_each = mailbox_each,
    .mailbox_range = mailbox_range,
    .sharer_each = sharer_each,
    .rights_each = rights_each,
    .note_each = note_each,
    .message_each = message_each,
    .message_get = message_get,
    .uids = uids,
    .uids_deleted = uids_deleted,
    .changed = changed,
    .expunged = expunged,
    .summary = summary,
    .quota = quota,
};

struct backend_view *fake_view_open(struct backend *b, uint64_t account)
{
    struct fake_view *v = mem_zalloc(sizeof *v);
    v->view.ops = &view_ops;
    v->fb = container_of(b, struct fake_backend, backend);
    v->viewer = account;
    v->fb->open_views++;
    return &v->view;
}
