/* CREATE, DELETE, RENAME, SUBSCRIBE, UNSUBSCRIBE (RFC 9051 6.3.4-6.3.8; RFC 6154 for USE). */
#include "protocol/imap/internal.h"

#include "protocol/imap/use.h"

struct create {
    struct slice name;
    enum special_use use;
    bool bad_use; /* more than one, or one that is not offered */
};

/* A trailing '/' says that children will follow (RFC 9051 6.3.4): it is no part of the name. */
static struct slice without_slash(struct slice name)
{
    if (name.n > 1 && name.p[name.n - 1] == '/')
        name.n--;
    return name;
}

bool imap_create_parse(struct imap *im, struct imap_args *a)
{
    struct create *c = im->data = arena_alloc(&im->arena, sizeof *c);
    if (!imap_args_space(a) || !imap_args_mailbox(im, a, &c->name))
        return false;
    c->name = without_slash(c->name);
    if (!imap_args_try(a, ' '))
        return true;
    imap_args_char(a, '(');
    if (!imap_args_word(a, "USE"))
        return imap_args_fail(a, "Unknown parameter");
    imap_args_space(a);
    imap_args_char(a, '(');
    if (imap_args_peek(a) != ')')
        do {
            imap_args_char(a, '\\');
            enum special_use use = imap_use_parse(imap_args_atom(a));
            c->bad_use |= use == USE_NONE || c->use != USE_NONE;
            c->use = use;
        } while (imap_args_try(a, ' '));
    imap_args_char(a, ')');
    return imap_args_char(a, ')');
}

static void name_cleanup(struct imap *im)
{
    imap_write_close(im->data);
}

static struct imap_write *name_write(struct imap *im, enum write_kind kind)
{
    struct imap_write *w = imap_write_new(im, kind);
    im->data = w;
    im->cleanup = name_cleanup;
    return w;
}

/* The user's rights in a mailbox; 0 if it does not exist for them. */
static uint32_t rights_in(struct imap *im, struct slice name)
{
    struct mailbox_info info;
    struct backend_view *v = imap_view(im);
    uint32_t rights = v->ops->mailbox_find(v, name, &info) == 0 ? info.rights : 0;
    v->ops->close(v);
    return rights;
}

/* A refusal must not reveal a mailbox that the user may not know of (RFC 4314 6). */
static bool denied_and_hidden(struct imap *im, const struct imap_write *w)
{
    return w->w.op.status == ERR_DENIED && rights_in(im, w->w.name) == 0;
}

static void simple_done(struct imap *im, struct imap_write *w)
{
    if (denied_and_hidden(im, w))
        imap_finish_error(im, ERR_NOTFOUND);
    else if (w->w.op.status != 0)
        imap_finish_error(im, w->w.op.status);
    else
        imap_finish(im, "OK %s completed", im->command->name);
}

/* The name is another one than the client wrote. */
static void renamed_tell(struct imap *im, struct slice name)
{
    struct mailbox_info info;
    if (im->said.n == 0)
        return;
    struct backend_view *v = imap_view(im);
    if (v->ops->mailbox_find(v, name, &info) == 0)
        imap_mailbox_tell(im, &info);
    v->ops->close(v);
}

static uint64_t created_id(struct imap *im, uint64_t mailbox)
{
    struct backend_view *v = imap_view(im);
    uint64_t id = v->ops->created_id ? v->ops->created_id(v, mailbox) : mailbox;
    v->ops->close(v);
    return id;
}

static void create_done(struct imap *im, struct imap_write *w)
{
    if (w->w.op.status == 0)
        renamed_tell(im, w->w.name);
    if (w->w.op.status == 0)
        imap_finish(im, "OK [MAILBOXID (M%llx)] CREATE completed", (unsigned long long)created_id(im, w->w.mailbox_r));
    else if (w->w.op.status == ERR_CONFLICT)
        imap_finish(im, "NO [USEATTR] Another mailbox already has this special-use attribute");
    else
        imap_finish_error(im, w->w.op.status);
}

struct slice imap_shared_root(struct slice name)
{
    struct slice top = SLICE_LITERAL("Shared/"), rest = slice_from(name, top.n);
    size_t n = slice_find(rest, '/');
    bool anothers = slice_eq(slice_first(name, top.n), top) && slice_find(rest, '@') < n;
    return slice_first(name, anothers ? top.n + n : 0);
}

void imap_create_run(struct imap *im)
{
    struct create *c = im->data;
    if (c->bad_use) {
        imap_finish(im, "NO [USEATTR] Unsupported special-use attribute, or more than one given");
        return;
    }
    if (c->use != USE_NONE && imap_shared_root(c->name).n > 0) { /* its owner's drafts and sent mail would go there */
        imap_finish(im, "NO [USEATTR] Only the mailbox owner can set a special-use attribute");
        return;
    }
    if (slice_eq(c->name, SLICE_LITERAL("INBOX"))) {
        imap_finish_error(im, ERR_EXISTS);
        return;
    }
    struct slice name = c->name;
    enum special_use use = c->use;
    struct imap_write *w = name_write(im, WRITE_MAILBOX_CREATE);
    w->w.name = name;
    w->w.use = use;
    imap_write_start(w, create_done);
}

static void delete_done(struct imap *im, struct imap_write *w)
{
    struct mailbox_info info;
    if (w->w.op.status == ERR_CONFLICT) {
        imap_finish(im, "NO [HASCHILDREN] Mailbox has children");
        return;
    }
    if (w->w.op.status == 0 && im->box != NULL) {
        struct backend_view *v = imap_view(im);
        bool gone = v->ops->mailbox_get(v, im->box->id, &info) != 0;
        v->ops->close(v);
        if (gone) {
            imap_box_close(im);
            buf_append_str(&im->s.out, "* OK [CLOSED] Selected mailbox was deleted\r\n");
        }
    }
    simple_done(im, w);
}

void imap_delete_run(struct imap *im)
{
    struct slice name = *(struct slice *)im->data;
    if (slice_eq(name, SLICE_LITERAL("INBOX"))) {
        imap_finish(im, "NO [CANNOT] INBOX cannot be deleted");
        return;
    }
    struct imap_write *w = name_write(im, WRITE_MAILBOX_DELETE);
    w->w.name = name;
    imap_write_start(w, delete_done);
}

struct rename {
    struct slice from, to;
};

bool imap_rename_parse(struct imap *im, struct imap_args *a)
{
    struct rename *r = im->data = arena_alloc(&im->arena, sizeof *r);
    bool ok = imap_args_space(a) && imap_args_mailbox(im, a, &r->from) && imap_args_space(a) &&
              imap_args_mailbox(im, a, &r->to);
    r->to = without_slash(r->to);
    return ok;
}

static void rename_done(struct imap *im, struct imap_write *w)
{
    if (w->w.op.status == ERR_DENIED && !denied_and_hidden(im, w) &&
        !slice_ieq(imap_shared_root(w->w.name), imap_shared_root(w->w.name_to))) {
        imap_finish(im, "NO [CANNOT] Cannot rename across accounts, create a new mailbox and move the messages");
        return;
    }
    if (w->w.op.status == 0)
        renamed_tell(im, w->w.name_to);
    simple_done(im, w);
}

void imap_rename_run(struct imap *im)
{
    struct rename *r = im->data;
    struct imap_write *w = name_write(im, WRITE_MAILBOX_RENAME);
    w->w.name = r->from;
    w->w.name_to = r->to;
    imap_write_start(w, rename_done);
}

static void subscribe(struct imap *im, bool on)
{
    struct slice name = *(struct slice *)im->data;
    struct imap_write *w = name_write(im, WRITE_SUBSCRIBE);
    w->w.name = name;
    w->w.subscribe = on;
    imap_write_start(w, simple_done);
}

/* Another user's mailbox must exist to be subscribed to, so that needs the lookup right (RFC 4314 4). */
void imap_subscribe_run(struct imap *im)
{
    struct slice name = *(struct slice *)im->data;
    if (imap_shared_root(name).n == 0 || rights_in(im, name) & RIGHT_LOOKUP)
        subscribe(im, true);
    else if (!imap_rerun_synced(im))
        imap_finish_error(im, ERR_NOTFOUND);
}

void imap_unsubscribe_run(struct imap *im)
{
    subscribe(im, false);
}
