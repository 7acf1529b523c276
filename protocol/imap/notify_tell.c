#include "protocol/imap/notify.h"

#include "protocol/imap/layout.h"
#include "protocol/imap/push.h"
#include "protocol/imap/use.h"

static unsigned events_of(const struct imap *im, const struct mailbox_info *m)
{
    return notify_events_of(im->notify, m, m->account == im->account);
}

/* ---- messages of other mailboxes (5.1 to 5.3) ---- */

/* Came messages, or went some? What else there is are flags, or a UIDVALIDITY. */
static bool has_others(struct backend_view *v, const struct mailbox_info *m, const struct notify_change *c)
{
    AUTO(uid_set) gone = {};
    return m->uidnext > c->uidnext || v->ops->expunged(v, m->id, c->since, &gone) != 0 || gone.n > 0;
}

static bool on_changed(void *arg, const struct message_info *m)
{
    *(bool *)arg = !m->aside;
    return m->aside;
}

/* What others have read for themselves is no news. */
static bool has_flags(struct backend_view *v, const struct notify_change *c)
{
    bool has = false;
    v->ops->changed(v, c->mailbox, c->since, on_changed, &has);
    return has;
}

bool notify_unseen_know(struct imap *im, struct mailbox_info *m)
{
    struct notify *n = im->notify;
    if (m->account == im->account)
        return true;
    if (n->counted != m->id) {
        n->unseen = (struct imap_unseen){0};
        n->counted_upto = m->highest_modseq;
    }
    n->counted = m->id;
    if (!imap_unseen_count(im, m->id, &n->unseen))
        return false;
    m->unseen = n->unseen.n;
    n->counted = 0;
    return true;
}

/* False: there is more to do for it, as what changed while it was counted. */
static bool change_tell(struct imap *im, struct backend_view *v, struct notify_change *c)
{
    struct mailbox_info m;
    if ((im->box != NULL && im->box->id == c->mailbox) || v->ops->mailbox_get(v, c->mailbox, &m) != 0 ||
        !m.selectable || !(m.rights & RIGHT_LOOKUP) || m.highest_modseq <= c->since ||
        m.uidnext == 1 /* none ever came */)
        return true;
    unsigned events = events_of(im, &m);
    if (!(events & NOTIFY_MESSAGES))
        return true;
    bool others = has_others(v, &m, c);
    if (!others && !(events & NOTIFY_FLAGS && has_flags(v, c)))
        return true;
    if (!notify_unseen_know(im, &m))
        return false;
    imap_status_write(im,
                      STATUS_UIDVALIDITY | STATUS_UNSEEN | (others ? STATUS_MESSAGES | STATUS_UIDNEXT : 0) |
                          (im->condstore ? STATUS_MODSEQ : 0),
                      &m);
    if (m.account == im->account || m.highest_modseq <= im->notify->counted_upto)
        return true;
    c->since = im->notify->counted_upto;
    c->uidnext = m.uidnext;
    return false;
}

/* ---- names (5.4, 5.5, 5.9) ---- */

static void attribute(struct buf *out, const char **space, const char *name, bool is)
{
    if (!is)
        return;
    buf_printf(out, "%s%s", *space, name);
    *space = " ";
}

void notify_list_write(struct imap *im, const struct mailbox_info *m, bool there, bool no_access, struct slice was)
{
    struct buf *out = &im->s.out;
    const char *use = imap_use_name(m->use);
    const char *space = "";
    buf_append_str(out, "* LIST (");
    attribute(out, &space, "\\NonExistent", !there);
    attribute(out, &space, "\\Subscribed", m->subscribed);
    attribute(out, &space, "\\HasChildren", m->has_children);
    attribute(out, &space, "\\HasNoChildren", !m->has_children && m->id != 0);
    attribute(out, &space, "\\NoAccess", no_access);
    if (there && use != NULL)
        buf_printf(out, "%s\\%s", space, use);
    buf_printf(out, ") \"%c\" ", imap_separator(im));
    imap_layout_write(im, m->name);
    if (was.n > 0) {
        buf_append_str(out, " (\"OLDNAME\" (");
        imap_layout_write(im, was);
        buf_append_str(out, "))");
    }
    buf_append_str(out, "\r\n");
}

/* As LIST would show it now: a name may have changed more than once. */
static bool is_there(struct backend_view *v, const struct notify_news *w, struct mailbox_info *m)
{
    struct mailbox_info child;
    if (v->ops->mailbox_find(v, w->name, m) == 0 && m->rights & RIGHT_LOOKUP && m->id != 0)
        return m->selectable;
    *m = (struct mailbox_info){.name = w->name, .use = w->use, .subscribed = w->subscribed && w->own && !w->parent};
    m->has_children =
        w->parent && v->ops->mailbox_find(v, w->more, &child) == 0 && child.rights & RIGHT_LOOKUP && child.id != 0;
    return false;
}

static void name_tell(struct imap *im, struct backend_view *v, const struct notify_news *w)
{
    struct mailbox_info m;
    bool there = is_there(v, w, &m);
    if (w->parent && !w->own && m.id == 0 && !m.has_children)
        return; /* a level above what is shared may have other children, and would be taken for deleted */
    struct mailbox_info was = m;
    was.subscribed |= !there && !w->own; /* what is shared is, unless he said otherwise */
    unsigned events = notify_events_of(im->notify, &was, w->own);
    /* Who loses a right, or gets it back, hears of it also when it is messages that he wanted. */
    if (events & NOTIFY_NAME || (w->rights && !w->parent && events & NOTIFY_MESSAGES))
        notify_list_write(im, &m, there, w->rights && !there && !w->parent, w->parent ? (struct slice){0} : w->more);
}

static void subscription_tell(struct imap *im, struct backend_view *v, const struct notify_news *w)
{
    struct mailbox_info m;
    bool there = is_there(v, w, &m);
    struct mailbox_info was = m;
    was.subscribed = true; /* it is among those that are, or was until now */
    if (notify_events_of(im->notify, &was, w->own) & NOTIFY_SUBSCRIPTION)
        notify_list_write(im, &m, there, false, (struct slice){0});
}

/* ---- annotations (5.6, 5.7): their names alone ---- */

static void notes_tell(struct imap *im, struct backend_view *v, const struct notify_news *w)
{
    struct mailbox_info m;
    unsigned events = 0;
    if (w->name.n == 0)
        for (const struct notify_group *g = im->notify->groups; g != NULL; g = g->next)
            events |= g->events & NOTIFY_SERVER_METADATA;
    else if (is_there(v, w, &m) && imap_rights_allow_metadata(m.rights))
        events = notify_events_of(im->notify, &m, w->own) & NOTIFY_METADATA;
    if (!events)
        return;
    buf_append_str(&im->s.out, "* METADATA ");
    imap_layout_write(im, w->name);
    for (struct slice rest = w->more, name; (name = slice_word(&rest)).n > 0;) {
        buf_append_byte(&im->s.out, ' ');
        imap_write_astring(&im->s.out, name);
    }
    buf_append_str(&im->s.out, "\r\n");
}

/* ---- all ---- */

static void overflow_tell(struct imap *im)
{
    buf_append_str(&im->s.out, "* OK [NOTIFICATIONOVERFLOW] Too many pending events, NOTIFY is disabled\r\n");
    imap_notify_drop(im);
    im->notify = mem_zalloc(sizeof *im->notify);
}

static bool wants_others_names(const struct notify *n)
{
    unsigned events = 0;
    for (const struct notify_group *g = n->groups; g != NULL; g = g->next)
        events |= g->events;
    return events & NOTIFY_NAME && notify_wants_others(n);
}

/* False: there is more than can be told. */
static bool news_tell(struct imap *im, struct backend_view *v, const struct notify_news *w)
{
    if (w->kind == CHANGE_NAME)
        name_tell(im, v, w);
    else if (w->kind == CHANGE_SUBSCRIPTION)
        subscription_tell(im, v, w);
    else if (w->kind == CHANGE_NOTES)
        notes_tell(im, v, w);
    return w->kind != CHANGE_MANY || !wants_others_names(im->notify);
}

static void next_tell(struct imap *im, struct backend_view *v)
{
    struct notify *n = im->notify;
    if (n->news != NULL) {
        n->overflow |= !news_tell(im, v, n->news);
        notify_news_drop(n, &n->news);
    } else if (change_tell(im, v, &n->changes[n->change_n - 1])) {
        n->change_n--;
    }
}

bool imap_notify_waits(const struct imap *im)
{
    const struct notify *n = im->notify;
    return n != NULL && (n->overflow || n->news != NULL || n->change_n > 0);
}

/* Somebody shares mailboxes from now on, or not any more. */
static bool sharers_changed(const struct notify *n)
{
    for (const struct notify_news *w = n->news; w != NULL; w = w->next)
        if (w->rights || w->kind == CHANGE_MANY)
            return true;
    return false;
}

bool imap_notify_tell(struct imap *im)
{
    if (!imap_notify_waits(im))
        return true;
    if (sharers_changed(im->notify))
        notify_listen(im);
    notify_changes_join(im->notify);
    struct backend_view *v = imap_view(im);
    while (imap_notify_waits(im) && !im->notify->overflow) {
        next_tell(im, v);
        if (imap_must_pause(im))
            break;
    }
    v->ops->close(v);
    if (im->notify->overflow)
        overflow_tell(im);
    return !imap_notify_waits(im);
}

unsigned imap_notify_selected(const struct imap *im)
{
    return im->notify != NULL ? im->notify->selected : NOTIFY_MESSAGES;
}

bool imap_notify_delays(const struct imap *im)
{
    return im->notify != NULL && im->notify->delayed;
}

struct slice imap_notify_atts(const struct imap *im)
{
    return im->notify != NULL && im->notify->selected & NOTIFY_NEW ? im->notify->atts : (struct slice){0};
}
