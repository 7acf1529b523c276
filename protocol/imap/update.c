#include "protocol/imap/update.h"

#include "protocol/imap/push.h"

enum {
    CHANGES = 1000, /* new messages that are looked at in a row */
    TOLD = 10000,   /* messages in a response */
    FOUND = 4,      /* what was found may take so many times notify_max */
};

struct search_update *update_find(const struct imap_box *box, struct slice tag)
{
    struct search_update *u = box->updates;
    while (u != NULL && !slice_eq(slice_str(u->tag), tag))
        u = u->next;
    return u;
}

static void update_drop(struct imap_box *box, struct search_update *u)
{
    struct search_update **at = &box->updates;
    while (*at != u)
        at = &(*at)->next;
    *at = u->next;
    for (size_t i = 0; i < u->frozen_n; i++)
        uid_set_close(&u->frozen[i]);
    uid_set_close(&u->found);
    uid_set_close(&u->asked);
    uid_set_close(&u->fetch);
    uid_set_close(&u->add);
    uid_set_close(&u->removed);
    arena_close(&u->memory);
    mem_free(u);
}

void imap_updates_close(struct imap_box *box)
{
    while (box->updates != NULL)
        update_drop(box, box->updates);
}

/* ---- the beginning ---- */

/* A mailbox's messages are ranges; what is found here and there among a million of them is half a million ranges. */
static size_t ranges_max(const struct imap *im)
{
    return FOUND * im->limits->notify_max / sizeof(struct uid_range);
}

static bool is_large(const struct imap *im, size_t ranges)
{
    return ranges > ranges_max(im);
}

static const char *scattered(struct imap *im)
{
    return imap_over(im, "", ranges_max(im), "ranges in the result of an updating search (limits.notify_kb)");
}

/* Each set of sequence numbers is a walk over the mailbox's ranges, and all of them are one step. */
static bool numbers_cost_much(const struct imap *im, const struct search *s)
{
    enum { SETS_FREE = 2, RANGES_WALKED_MAX = 100 * 1000 };
    uint64_t n = 0;
    for (const struct search_key *k = s->sets; k != NULL; k = k->set_next)
        n += k->numbered;
    return n > SETS_FREE && n * im->box->uids.n > RANGES_WALKED_MAX;
}

static const char *refusal(struct imap *im, const struct search *s, const struct uid_set *found)
{
    unsigned n = 0;
    for (const struct search_update *u = im->box->updates; u != NULL; u = u->next)
        n++;
    if (n >= im->limits->updates_max)
        return imap_over(im, "", im->limits->updates_max, "updating searches (limits.search_updates)");
    if (s->text.n + s->atts.n > im->limits->notify_max)
        return imap_over(im, "", im->limits->notify_max, "bytes in an updating search (limits.notify_kb)");
    if (is_large(im, found->n))
        return scattered(im);
    if (numbers_cost_much(im, s))
        return "Too many sets of sequence numbers for this mailbox, use UIDs";
    return s->ages ? "Searches with OLDER or YOUNGER cannot be updated" : NULL;
}

/* RFC 5267 4.3: sequence numbers stay with the messages that had them. False: those are too much to keep. */
static bool freeze(const struct imap *im, struct search_update *u, const struct search *s)
{
    size_t n = 0, ranges = 0;
    for (const struct search_key *k = s->sets; k != NULL; k = k->set_next)
        n++;
    u->frozen = arena_alloc(&u->memory, (n + 1) * sizeof *u->frozen);
    for (const struct search_key *k = s->sets; k != NULL && !is_large(im, ranges); k = k->set_next) {
        struct uid_set *uids = &u->frozen[u->frozen_n++];
        if (k->numbered)
            (void)imap_set_resolve(&k->set, false, &im->box->uids, &im->box->saved, uids);
        ranges += uids->n;
    }
    return !is_large(im, ranges);
}

static void refusal_tell(struct imap *im, const char *tag, const char *why)
{
    buf_printf(&im->s.out, "* NO [NOUPDATE \"%s\"] %s\r\n", tag, why);
}

void update_keep(struct imap *im, const struct search_answer *r)
{
    const struct search *s = r->s;
    const char *why = refusal(im, s, &r->found);
    if (why != NULL) {
        refusal_tell(im, im->tag, why);
        return;
    }
    struct search_update *u = mem_zalloc(sizeof *u);
    memcpy(u->tag, im->tag, sizeof u->tag);
    u->uid = imap_uid_command(im);
    u->text = arena_copy(&u->memory, s->text);
    u->atts = arena_copy(&u->memory, s->atts);
    uid_set_copy(&u->found, &r->found);
    u->modseq = r->modseq;
    u->top = r->top;
    u->next = im->box->updates;
    im->box->updates = u;
    if (!freeze(im, u, s)) {
        refusal_tell(im, im->tag, scattered(im));
        update_drop(im->box, u);
    }
}

/* ---- what changed ---- */

/* A portion of those that it has looked at before. New messages come by their UIDs. */
static void changed_ask(struct backend_view *v, const struct imap_box *box, struct search_update *u, uint64_t newest)
{
    struct imap_changes c = {.mailbox = box->id, .newest = newest, .top = u->top, .since = u->modseq};
    imap_changes_take(v, &u->sweep, &c);
    for (size_t i = 0; i < c.n; i++)
        if (uid_set_has(&box->uids, c.at[i].uid))
            uid_set_add(&u->asked, c.at[i].uid, c.at[i].uid);
    u->modseq = c.since;
    mem_free(c.at);
}

static bool is_stale(const struct imap_box *box, const struct search_update *u)
{
    return u->modseq < box->members || u->top < imap_last(&box->uids);
}

/* Some of the messages that changed, or came, since it looked last. */
static void changes_collect(struct imap *im, struct search_update *u)
{
    struct imap_box *box = im->box;
    struct mailbox_info info;
    struct backend_view *v = imap_view(im);
    uid_set_close(&u->asked);
    u->asked_new = UINT32_MAX;
    uint64_t newest = box->members;
    if (v->ops->mailbox_get(v, box->id, &info) == 0 && info.highest_modseq > newest)
        newest = info.highest_modseq;
    if (u->modseq < newest)
        changed_ask(v, box, u, newest);
    v->ops->close(v);
    if ((u->sweep.next != 0 && u->modseq < newest) || u->top >= imap_last(&box->uids))
        return;
    u->asked_new = u->top + 1;
    imap_uids_after(&box->uids, u->top, CHANGES, &u->asked);
    u->top = imap_last(&u->asked);
}

/* ---- searching among them ---- */

static void looked(struct imap *im)
{
    const struct search_answer *r = im->data;
    struct search_update *u = r->s->update;
    u->searching = false;
    uid_set_copy(&u->add, &r->found);
    uid_set_subtract(&u->add, &u->found);
    imap_set_intersect(&u->asked, &u->found, &u->removed);
    uid_set_subtract(&u->removed, &r->found);
    if (u->atts.n > 0 && u->asked_new != UINT32_MAX) {
        uid_set_copy(&u->fetch, &u->add);
        if (u->asked_new > 1)
            uid_set_remove(&u->fetch, 1, u->asked_new - 1);
    }
    uid_set_close(&u->asked);
    imap_end(im, "");
}

/* It did not come to an end the last time, or found too much. */
static bool is_over(const struct imap *im, const struct search_update *u)
{
    return u->searching || is_large(im, u->found.n);
}

/* False: it is no more. */
static bool still_works(struct imap *im, struct search_update *u)
{
    if (!is_over(im, u))
        return true;
    refusal_tell(im, u->tag, u->searching ? "Some messages are temporarily unavailable for searching" : scattered(im));
    update_drop(im->box, u);
    return false;
}

static void look(struct imap *im, struct search_update *u)
{
    struct search *s = search_again(im, u->text);
    u->searching = true;
    if (s == NULL) { /* it is told the next time */
        imap_end(im, "");
        return;
    }
    s->update = u;
    s->then = looked;
    search_begin(im, s, im->box);
}

/* ---- telling ---- */

static void numbers_write(struct imap *im, const struct search_update *u, const struct uid_set *uids)
{
    AUTO(uid_set) numbers = {};
    struct imap_cursor c;
    imap_cursor_init(&c, &im->box->uids, uids);
    while (!u->uid && imap_cursor_next(&c))
        uid_set_add(&numbers, c.seq, c.seq);
    imap_write_set(&im->s.out, u->uid ? uids : &numbers);
}

/* A portion of `from`, which gets less. 4.3.3, 4.3.4; position 0: where they belong. */
static void portion_tell(struct imap *im, const struct search_update *u, const char *what, struct uid_set *from,
                         struct uid_set *some)
{
    imap_uids_after(from, 0, TOLD, some);
    uid_set_subtract(from, some);
    buf_printf(&im->s.out, "* ESEARCH (TAG \"%s\")%s %s (0 ", u->tag, u->uid ? " UID" : "", what);
    numbers_write(im, u, some);
    buf_append_str(&im->s.out, ")\r\n");
}

static void result_tell(struct imap *im, struct search_update *u)
{
    AUTO(uid_set) some = {};
    if (u->removed.n > 0) {
        portion_tell(im, u, "REMOVEFROM", &u->removed, &some);
        uid_set_subtract(&u->found, &some);
    } else {
        portion_tell(im, u, "ADDTO", &u->add, &some);
        uid_set_add_many(&u->found, some.ranges, some.n);
    }
}

bool imap_updates_leave(struct imap *im)
{
    struct imap_box *box = im->box;
    for (struct search_update *u = box->updates; u != NULL; u = u->next) {
        struct uid_set leaving = {0}, some = {0};
        uid_set_subtract(&u->fetch, &box->gone);
        uid_set_subtract(&u->add, &box->gone);
        uid_set_subtract(&u->removed, &box->gone);
        imap_set_intersect(&box->gone, &u->found, &leaving);
        bool any = leaving.n > 0;
        if (any) {
            portion_tell(im, u, "REMOVEFROM", &leaving, &some);
            uid_set_subtract(&u->found, &some);
        }
        uid_set_close(&leaving);
        uid_set_close(&some);
        if (any)
            return true;
    }
    return false;
}

/* ---- all ---- */

static bool has_result(const struct search_update *u)
{
    return u->fetch.n > 0 || u->removed.n > 0 || u->add.n > 0;
}

bool imap_updates_wait(const struct imap *im)
{
    for (const struct search_update *u = im->box->updates; u != NULL; u = u->next)
        if (is_over(im, u) || has_result(u) || is_stale(im->box, u))
            return true;
    return false;
}

static void fetch(struct imap *im, struct search_update *u)
{
    struct uid_set new = u->fetch;
    u->fetch = (struct uid_set){0};
    imap_fetch_start(im, &new, u->atts);
    uid_set_close(&new);
}

bool imap_updates_go_on(struct imap *im)
{
    for (struct search_update *u = im->box->updates, *next; u != NULL; u = next) {
        next = u->next;
        if (!still_works(im, u))
            continue;
        if (u->fetch.n > 0) {
            fetch(im, u);
            return true;
        }
        if (has_result(u)) {
            result_tell(im, u);
            return false;
        }
        if (!is_stale(im->box, u))
            continue;
        changes_collect(im, u);
        if (u->asked.n > 0) {
            look(im, u);
            return true;
        }
    }
    return false;
}

/* ---- CANCELUPDATE (4.3.5) ---- */

struct cancel {
    struct slice tags[CANCELUPDATE_TAGS_MAX];
    unsigned n;
};

bool imap_cancelupdate_parse(struct imap *im, struct imap_args *a)
{
    struct cancel *c = im->data = arena_alloc(&im->arena, sizeof *c);
    do {
        if (c->n == CANCELUPDATE_TAGS_MAX)
            return imap_args_over(a, CANCELUPDATE_TAGS_MAX, "tags in a command");
        imap_args_space(a);
        c->tags[c->n++] = imap_args_string(a);
    } while (a->error == NULL && imap_args_peek(a) == ' ');
    return a->error == NULL;
}

void imap_cancelupdate_run(struct imap *im)
{
    const struct cancel *c = im->data;
    for (unsigned i = 0; i < c->n; i++) {
        struct search_update *u = update_find(im->box, c->tags[i]);
        if (u == NULL) {
            imap_finish_bad(im, "No updating search has this tag");
            return;
        }
        update_drop(im->box, u);
    }
    imap_finish(im, "OK CANCELUPDATE completed");
}
