#include "protocol/imap/notify.h"

#include "protocol/imap/fetch.h"
#include "protocol/imap/status.h"

struct notify_command {
    bool none, status;
    bool selected_given;
    unsigned selected, unknown;
    bool delayed;
    struct slice atts;
    struct notify_group *groups, **last;

    /* The mailboxes that are wanted, found out on the pool. */
    struct backend_compute compute;
    struct backend *backend;
    uint64_t account, box;
    struct arena memory;
    struct slice *names;
    size_t n, cap, at;
};

/* ---- the grammar ---- */

static const struct {
    const char *name;
    enum notify_event event;
} event_names[] = {
    {"MessageNew", NOTIFY_NEW},
    {"MessageExpunge", NOTIFY_EXPUNGE},
    {"FlagChange", NOTIFY_FLAGS},
    {"MailboxName", NOTIFY_NAME},
    {"SubscriptionChange", NOTIFY_SUBSCRIPTION},
    {"MailboxMetadataChange", NOTIFY_METADATA},
    {"ServerMetadataChange", NOTIFY_SERVER_METADATA},
};
enum { EVENTS = sizeof event_names / sizeof *event_names };

/* "(" fetch-att *(SP fetch-att) ")": kept as it is written, and read again when it is wanted. */
static bool take_atts(struct imap *im, struct imap_args *a, struct slice *atts_r)
{
    size_t from = a->at;
    if (!fetch_atts_take(im, a, &(struct fetch){0}))
        return false;
    *atts_r = slice_first(slice_from(a->in, from), a->at - from);
    return true;
}

static bool take_event(struct imap *im, struct imap_args *a, unsigned *events, struct slice *atts)
{
    unsigned i = 0;
    while (i < EVENTS && !imap_args_word(a, event_names[i].name))
        i++;
    *events |= i < EVENTS ? (unsigned)event_names[i].event : NOTIFY_UNKNOWN;
    if (i == EVENTS)
        imap_args_atom(a);
    struct slice rest = slice_from(a->in, a->at);
    if (i != 0 || rest.n < 2 || rest.p[0] != ' ' || rest.p[1] != '(')
        return a->error == NULL;
    if (atts == NULL)
        return imap_args_fail(a, "Fetch attributes are allowed only for the selected mailbox");
    return imap_args_space(a) && take_atts(im, a, atts);
}

/* events = "(" event *(SP event) ")" / "NONE" */
static bool take_events(struct imap *im, struct imap_args *a, unsigned *events, struct slice *atts)
{
    if (imap_args_word(a, "NONE"))
        return true;
    if (!imap_args_char(a, '('))
        return false;
    do {
        if (!take_event(im, a, events, atts))
            return false;
    } while (imap_args_try(a, ' '));
    unsigned both = *events & (NOTIFY_NEW | NOTIFY_EXPUNGE);
    if (both != (NOTIFY_NEW | NOTIFY_EXPUNGE) && (both != 0 || *events & NOTIFY_FLAGS))
        return imap_args_fail(a, "MessageNew and MessageExpunge require each other, and FlagChange requires both");
    return imap_args_char(a, ')');
}

static bool take_selected(struct imap *im, struct imap_args *a, struct notify_command *c, bool delayed)
{
    if (c->selected_given)
        return imap_args_fail(a, "Only one SELECTED or SELECTED-DELAYED filter is allowed");
    c->selected_given = true;
    c->delayed = delayed;
    if (!imap_args_space(a) || !take_events(im, a, &c->selected, &c->atts))
        return false;
    c->unknown |= c->selected & NOTIFY_UNKNOWN;
    return !(c->selected & ~(unsigned)(NOTIFY_MESSAGES | NOTIFY_UNKNOWN)) ||
           imap_args_fail(a, "Only message events are allowed for the selected mailbox");
}

/* event-group = "(" filter-mailboxes SP events ")" */
static bool take_group(struct imap *im, struct imap_args *a, struct notify_command *c)
{
    if (!imap_args_char(a, '('))
        return false;
    struct source *s = imap_sources_take(im, a);
    if (s == NULL)
        return false;
    if (s->kind <= SOURCE_SELECTED_DELAYED)
        return take_selected(im, a, c, s->kind == SOURCE_SELECTED_DELAYED) && imap_args_char(a, ')');
    struct notify_group *g = arena_alloc(a->arena, sizeof *g);
    g->sources = s;
    *c->last = g;
    c->last = &g->next;
    if (!imap_args_space(a) || !take_events(im, a, &g->events, NULL))
        return false;
    c->unknown |= g->events & NOTIFY_UNKNOWN;
    return imap_args_char(a, ')');
}

/* notify = "NOTIFY" SP ("SET" [SP "STATUS"] SP event-group *(SP event-group) / "NONE") */
bool imap_notify_parse(struct imap *im, struct imap_args *a)
{
    struct notify_command *c = im->data = arena_alloc(&im->arena, sizeof *c);
    c->last = &c->groups;
    if (!imap_args_space(a))
        return false;
    c->none = imap_args_word(a, "NONE");
    if (c->none)
        return true;
    if (!imap_args_word(a, "SET") || !imap_args_space(a))
        return imap_args_fail(a, "Expected SET or NONE");
    c->status = imap_args_word(a, "STATUS");
    if (c->status && !imap_args_space(a))
        return false;
    do {
        if (!take_group(im, a, c))
            return false;
    } while (imap_args_try(a, ' '));
    return true;
}

/* ---- what is wanted ---- */

static bool group_means(const struct notify_group *g, const struct mailbox_info *m, bool own)
{
    const struct source *s = g->sources;
    while (s != NULL && !imap_source_means(s, m, own))
        s = s->next;
    return s != NULL;
}

/* Those of all groups that mean the mailbox, up to one that wants NONE. */
unsigned notify_events_of(const struct notify *n, const struct mailbox_info *m, bool own)
{
    unsigned events = 0;
    for (const struct notify_group *g = n->groups; g != NULL; g = g->next) {
        if ((g->events & ~events) == 0 && g->events != 0)
            continue;
        if (!group_means(g, m, own))
            continue;
        if (g->events == 0)
            break;
        events |= g->events;
    }
    return events;
}

bool notify_wants_others(const struct notify *n)
{
    struct slice shared = SLICE_LITERAL("Shared");
    for (const struct notify_group *g = n->groups; g != NULL; g = g->next)
        for (const struct source *s = g->sources; s != NULL && g->events; s = s->next)
            if (s->kind == SOURCE_SUBSCRIBED ||
                (s->kind >= SOURCE_MAILBOXES && slice_eq(slice_first(s->name, shared.n), shared)))
                return true;
    return false;
}

static bool each_sharer(void *arg, uint64_t account)
{
    struct notify *n = arg;
    n->listeners = mem_realloc(n->listeners, (n->listener_n + 1) * sizeof *n->listeners);
    n->listeners[n->listener_n++] = (struct backend_listener){.account = account};
    return true;
}

static void unlisten(struct imap *im)
{
    struct notify *n = im->notify;
    for (size_t i = 0; i < n->listener_n; i++)
        im->s.backend->mailbox->unlisten(im->s.backend, &n->listeners[i]);
    mem_free(PTR_TAKE(n->listeners));
    n->listener_n = 0;
}

void notify_listen(struct imap *im)
{
    struct notify *n = im->notify;
    unlisten(im);
    if (n->groups == NULL)
        return;
    each_sharer(n, im->account);
    if (notify_wants_others(n)) {
        struct backend_view *v = imap_view(im);
        v->ops->sharer_each(v, each_sharer, n);
        v->ops->close(v);
    }
    for (size_t i = 0; i < n->listener_n; i++) {
        struct backend_listener *l = &n->listeners[i];
        l->viewer = im->account;
        l->owner = im;
        l->changed = notify_heard;
        im->s.backend->mailbox->listen(im->s.backend, l);
    }
}

void imap_notify_drop(struct imap *im)
{
    struct notify *n = im->notify;
    if (n == NULL)
        return;
    unlisten(im);
    notify_waiting_close(n);
    arena_close(&n->memory);
    mem_free(n);
    im->notify = NULL;
}

static struct source *sources_copy(struct arena *a, const struct source *from)
{
    struct source *first = NULL, **last = &first;
    for (; from != NULL; from = from->next, last = &(*last)->next) {
        *last = arena_alloc(a, sizeof **last);
        (*last)->kind = from->kind;
        (*last)->name = arena_copy(a, from->name);
    }
    return first;
}

/* From here on, instead of what was wanted before. */
static void notify_begin(struct imap *im, const struct notify_command *c)
{
    imap_notify_drop(im);
    struct notify *n = im->notify = mem_zalloc(sizeof *n);
    struct notify_group **last = &n->groups;
    n->selected = c->selected;
    n->delayed = c->delayed;
    n->atts = arena_copy(&n->memory, c->atts);
    for (const struct notify_group *g = c->groups; g != NULL; g = g->next) {
        *last = arena_alloc(&n->memory, sizeof **last);
        (*last)->events = g->events;
        (*last)->sources = sources_copy(&n->memory, g->sources);
        last = &(*last)->next;
    }
    notify_listen(im);
    if (im->box != NULL)
        im->box->fetched = imap_last(&im->box->uids);
}

static size_t octets_of(const struct notify_command *c)
{
    size_t n = c->atts.n;
    for (const struct notify_group *g = c->groups; g != NULL; g = g->next)
        for (const struct source *s = g->sources; s != NULL; s = s->next)
            n += sizeof *s + s->name.n;
    return n;
}

/* ---- how the mailboxes are now (3.1) ---- */

/* Those that are told in a STATUS, and those that the client may see and not read. */
static bool each_mailbox(void *arg, const struct mailbox_info *m)
{
    struct notify_command *c = arg;
    const struct notify as = {.groups = c->groups};
    if (m->id == 0 || m->id == c->box || !m->selectable || !(m->rights & RIGHT_LOOKUP) ||
        !(notify_events_of(&as, m, m->account == c->account) & NOTIFY_MESSAGES) ||
        (!c->status && m->rights & RIGHT_READ))
        return true;
    ARRAY_GROW(c->names, c->n, c->cap, 16);
    c->names[c->n++] = arena_copy(&c->memory, m->name);
    return true;
}

static bool look(void *arg)
{
    struct notify_command *c = arg;
    struct backend_view *v = c->backend->mailbox->view_open(c->backend, c->account);
    v->ops->mailbox_each(v, each_mailbox, c);
    v->ops->close(v);
    return false;
}

/* False: the turn is over before all is known. */
static bool state_tell(struct imap *im, struct backend_view *v, struct slice name)
{
    struct mailbox_info m;
    if (v->ops->mailbox_find(v, name, &m) != 0 || !(m.rights & RIGHT_LOOKUP))
        return true;
    if (m.rights & RIGHT_READ && !notify_unseen_know(im, &m))
        return false;
    unsigned events = notify_events_of(im->notify, &m, m.account == im->account);
    if (!(m.rights & RIGHT_READ))
        notify_list_write(im, &m, true, true, (struct slice){0});
    else
        imap_status_write(im,
                          STATUS_MESSAGES | STATUS_UIDNEXT | STATUS_UIDVALIDITY | STATUS_UNSEEN |
                              (events & NOTIFY_FLAGS ? STATUS_MODSEQ : 0),
                          &m);
    return true;
}

static void states_tell(struct imap *im)
{
    struct notify_command *c = im->data;
    struct backend_view *v = imap_view(im);
    while (c->at < c->n) {
        c->at += state_tell(im, v, c->names[c->at]);
        if (imap_must_pause(im))
            break;
    }
    v->ops->close(v);
    if (c->at < c->n)
        imap_pause(im, states_tell);
    else
        imap_finish(im, "OK NOTIFY completed");
}

static void looked(struct backend_op *op)
{
    imap_op_resume(op, states_tell);
}

static void cleanup(struct imap *im)
{
    struct notify_command *c = im->data;
    mem_free(c->names);
    arena_close(&c->memory);
}

static void bad_event(struct imap *im)
{
    AUTO_BUF names = {};
    for (unsigned i = 0; i < EVENTS; i++)
        buf_printf(&names, "%s%s", i > 0 ? " " : "", event_names[i].name);
    imap_finish(im, "NO [BADEVENT (%.*s)] Unsupported NOTIFY event", (int)buf_len(&names),
                (const char *)buf_slice(&names).p);
}

void imap_notify_run(struct imap *im)
{
    struct notify_command *c = im->data;
    if (c->unknown) {
        bad_event(im);
        return;
    }
    if (octets_of(c) > im->limits->notify_max) {
        imap_finish(im, "NO [NOTIFICATIONOVERFLOW] " IMAP_OVER, im->limits->notify_max,
                    "bytes of NOTIFY arguments (limits.notify_kb)");
        return;
    }
    notify_begin(im, c);
    if (!c->status && !notify_wants_others(im->notify)) {
        imap_finish(im, "OK NOTIFY completed");
        return;
    }
    im->cleanup = cleanup;
    c->backend = im->s.backend;
    c->account = im->account;
    c->box = im->box != NULL ? im->box->id : 0;
    c->compute = (struct backend_compute){.op = {.done = looked, .owner = im}, .work = look, .arg = c};
    session_op_begin(&im->s, &c->compute.op);
    im->s.backend->mailbox->compute(im->s.backend, &c->compute);
}
