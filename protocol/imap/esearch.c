/* ESEARCH (RFC 7377): a search through many mailboxes, one after the other. Which ones is found out on the pool. */
#include "protocol/imap/search.h"
#include "protocol/imap/layout.h"
#include "protocol/imap/source.h"

struct place {
    uint64_t id, account;
    uint32_t uidvalidity, uidnext;
    struct slice name;
};

struct search_among {
    struct source *sources;
    unsigned n;
    struct backend_compute compute;
    struct backend *backend; /* the pool's while it works, to `memory` */
    uint64_t account, selected;
    struct place *places;
    size_t place_n, cap;
    struct arena memory; /* names */
    size_t at;           /* places before it are done, and the last of them is being searched: */
    struct imap_box box; /* if it is not the selected one */
};

void search_among_close(struct search_among *e)
{
    mem_free(e->places);
    arena_close(&e->memory);
    uid_set_close(&e->box.uids);
    e->places = NULL;
}

/* ---- the grammar ---- */

static bool take_sources(struct imap *im, struct imap_args *a, struct search_among *e)
{
    struct source *first = imap_sources_take(im, a), *s = first;
    if (first == NULL)
        return false;
    if (first->kind == SOURCE_SELECTED_DELAYED) /* NOTIFY's alone */
        return imap_args_fail(a, "Unknown mailbox filter");
    for (e->n++; s->next != NULL; e->n++)
        s = s->next;
    s->next = e->sources;
    e->sources = first;
    return e->n <= ESEARCH_SOURCES_MAX || imap_args_over(a, ESEARCH_SOURCES_MAX, "mailboxes named in a search");
}

/* esearch = "ESEARCH" [SP "IN" SP "(" source-mbox ")"] [SP search-return-opts] SP search-program */
bool imap_esearch_parse(struct imap *im, struct imap_args *a)
{
    struct search *s = search_new(im);
    struct search_among *e = s->among = arena_alloc(&im->arena, sizeof *e);
    if (!imap_args_space(a))
        return false;
    if (imap_args_word(a, "IN")) {
        if (!imap_args_space(a) || !imap_args_char(a, '('))
            return false;
        do {
            if (!take_sources(im, a, e))
                return false;
        } while (imap_args_try(a, ' '));
        if (!imap_args_char(a, ')') || !imap_args_space(a))
            return false;
    } else {
        e->sources = arena_alloc(&im->arena, sizeof *e->sources); /* the selected one */
    }
    bool others = false;
    for (const struct source *at = e->sources; at != NULL; at = at->next)
        others |= at->kind != SOURCE_SELECTED;
    if (!search_program_take(im, s, a))
        return false;
    return !others || !(s->returns & RETURN_SAVE) || imap_args_fail(a, "SAVE is allowed only for the selected mailbox");
}

/* ---- which mailboxes ---- */

static bool is_meant(const struct search_among *e, const struct mailbox_info *m)
{
    for (const struct source *s = e->sources; s != NULL; s = s->next)
        if (s->kind == SOURCE_SELECTED ? m->id == e->selected : imap_source_means(s, m, m->account == e->account))
            return true;
    return false;
}

static void place_add(struct search_among *e, const struct mailbox_info *m)
{
    if (m->id == 0 || !m->selectable || !(m->rights & RIGHT_READ) || (m->exists == 0 && m->id != e->selected))
        return;
    ARRAY_GROW(e->places, e->place_n, e->cap, 16);
    e->places[e->place_n++] =
        (struct place){m->id, m->account, m->uidvalidity, m->uidnext, arena_copy(&e->memory, m->name)};
}

static bool each_mailbox(void *arg, const struct mailbox_info *m)
{
    if (is_meant(arg, m))
        place_add(arg, m);
    return true;
}

/* A mailbox that is selected or named needs no lookup right (RFC 7377 2.2), and without it is not listed. */
static void unlisted_add(struct search_among *e, struct backend_view *v)
{
    size_t first = e->place_n;
    for (const struct source *s = e->sources; s != NULL; s = s->next) {
        struct mailbox_info m;
        int status = s->kind == SOURCE_SELECTED    ? v->ops->mailbox_get(v, e->selected, &m)
                     : s->kind >= SOURCE_MAILBOXES ? v->ops->mailbox_find(v, s->name, &m)
                                                   : ERR_NOTFOUND;
        bool add = status == 0 && !(m.rights & RIGHT_LOOKUP);
        for (size_t i = first; add && i < e->place_n; i++)
            add = e->places[i].id != m.id;
        if (add)
            place_add(e, &m);
    }
}

static bool places_find(void *arg)
{
    struct search_among *e = arg;
    struct backend_view *v = e->backend->mailbox->view_open(e->backend, e->account);
    v->ops->mailbox_each(v, each_mailbox, e);
    unlisted_add(e, v);
    v->ops->close(v);
    return false;
}

/* ---- one after the other ---- */

static struct search *search_of(struct imap *im)
{
    const struct search_answer *r = im->data;
    return r->s;
}

/* Such a mailbox gets no response. The selected one may have a result to save. */
static bool is_ruled_out(struct search *s, const struct place *p)
{
    return p->id != s->among->selected && p->account == s->index.account &&
           search_index_rules_out(&s->index, p->id, p->uidvalidity, p->uidnext);
}

static void next(struct imap *im)
{
    struct search *s = search_of(im);
    struct search_among *e = s->among;
    struct imap_box *box = &e->box;
    while (e->at < e->place_n && is_ruled_out(s, &e->places[e->at])) {
        e->at++;
        if (session_turn_over(&im->s)) {
            imap_pause(im, next);
            return;
        }
    }
    if (e->at == e->place_n) {
        imap_finish(im, "OK ESEARCH completed");
        return;
    }
    const struct place *p = &e->places[e->at++];
    uid_set_close(&box->uids);
    if (im->box != NULL && im->box->id == p->id) {
        box = im->box;
    } else {
        struct backend_view *v = imap_view(im);
        v->ops->uids(v, p->id, &box->uids);
        v->ops->close(v);
        box->id = p->id;
    }
    search_begin(im, s, box);
}

void search_among_next(struct imap *im)
{
    imap_pause(im, next);
}

void search_among_tell(struct imap *im)
{
    const struct search_among *e = search_of(im)->among;
    const struct place *p = &e->places[e->at - 1];
    buf_append_str(&im->s.out, " MAILBOX ");
    imap_layout_write(im, p->name);
    buf_printf(&im->s.out, " UIDVALIDITY %u", p->uidvalidity);
}

static void found(struct backend_op *op)
{
    imap_op_resume(op, next);
}

static void cleanup(struct imap *im)
{
    search_close(search_of(im));
}

void imap_esearch_run(struct imap *im)
{
    struct search *s = im->data;
    struct search_among *e = s->among;
    for (const struct source *at = e->sources; at != NULL; at = at->next)
        if (at->kind == SOURCE_SELECTED && im->box == NULL) {
            imap_finish_bad(im, "No mailbox selected");
            return;
        }
    if (s->bad_charset) {
        imap_end(im, s->bad_charset);
        return;
    }
    struct search_answer *r = im->data = arena_alloc(&im->arena, sizeof *r);
    r->s = s;
    im->cleanup = cleanup;
    e->backend = im->s.backend;
    e->account = im->account;
    e->selected = im->box != NULL ? im->box->id : 0;
    e->compute = (struct backend_compute){.op = {.done = found, .owner = im}, .work = places_find, .arg = e};
    session_op_begin(&im->s, &e->compute.op);
    im->s.backend->mailbox->compute(im->s.backend, &e->compute);
}
