/* An Email is looked at only as far as its verdict needs:
 *
 *   full-text index ─► facts ─► summary ─► on the pool, in batches: cold index, text of attachments, body */
#include "node/jmap/email_scan.h"

#include "node/jmap/blob.h"

enum {
    WINDOW_UIDS = 1024, /* the full-text index is read for so many at a time */
    BATCH_AGE = 4096,   /* Emails after which a batch is read although it is not full */
    SUMMARY_ON_LOOP_MAX = 16 * 1024,
};

struct run {
    const struct email_scan *scan;
    struct jmap_call *call;
    const struct search *search;
    struct arena arena; /* of `email` */
    struct store_email email;
    struct search_look look;
    struct number_map lacks; /* search_look.lacks, by content */
    struct search_batch batch;
    struct email_entry waiting[SEARCH_BATCH];
    unsigned batch_age;
    bool is_over;
};

/* ---- the full-text index, which is by mailbox and UID ---- */

struct window {
    struct run *run;
    struct backend *backend;
    struct store_view *view;
    struct email_copy first;
    struct bytes *block;
    struct slice entries;
    struct grams_entry entry; /* the last one read */
    bool has_ended;
};

/* On the pool. Nothing is known of a message that the index lacks. */
static bool message_note(void *arg, const struct store_message *m)
{
    struct window *w = arg;
    while (!w->has_ended && w->entry.uid < m->uid) {
        if (grams_entry_read(&w->entries, &w->entry))
            continue;
        bytes_unref(&w->block);
        w->block = w->backend->mailbox->texts(w->backend, w->first.mailbox, m->uid, &w->entries);
        while (w->block && w->entry.uid < m->uid && grams_entry_read(&w->entries, &w->entry))
            continue;
        w->has_ended = w->entry.uid < m->uid;
    }
    bool is_known = w->entry.uid == m->uid && w->entry.hash == grams_hash(&m->hash);
    number_map_add(&w->run->lacks, m->email_id, is_known ? search_lacks(w->run->search, &w->entry) : 0);
    return true;
}

static bool window_work(void *arg)
{
    struct window *w = arg;
    store_message_each(w->view, w->first.mailbox, w->first.uid, w->first.uid + (WINDOW_UIDS - 1), message_note, w);
    bytes_unref(&w->block);
    return false;
}

/* Around a copy of r->email. */
static void window_read(struct run *r)
{
    struct window w = {
        .run = r, .backend = jmap_backend(r->call), .view = jmap_view(r->call), .first = r->email.copies[0]};
    size_t before = r->lacks.n;
    for (unsigned i = 0; i < r->email.copy_n; i++)
        if (r->email.copies[i].mailbox == r->scan->filter->mailbox)
            w.first = r->email.copies[i];
    w.first.uid -= w.first.uid % WINDOW_UIDS;
    w.has_ended = !w.backend->mailbox->texts;
    if (jmap_compute(r->call, window_work, &w))
        (void)jmap_reserve(r->call, (r->lacks.n - before) * NUMBER_MAP_KEY_BYTES);
}

/* ---- bodies ---- */

/* Gets the bytes that are not on this node. They stay in *held. */
static void piece_fetch(struct run *r, struct bytes **held)
{
    struct search_batch *b = &r->batch;
    struct backend_body get = {.hash = b->look.info.hash};
    uint64_t end;
    if (!search_look_wants(&b->look, &get.from, &end)) {
        search_look_give(&b->look, get.from, slice_make(NULL, 0));
        return;
    }
    get.count = end - get.from;
    int rc = jmap_piece_get(r->call, &get);
    if (rc == 0) {
        bytes_unref(held);
        *held = get.body;
        search_look_give(&b->look, get.from, slice_first(get.octets, get.count));
    } else if (rc == ERR_NOTFOUND) { /* expunged meanwhile */
        b->at++;
        b->begun = false;
    }
}

static void batch_read(struct run *r)
{
    struct search_batch *b = &r->batch;
    struct bytes *held = NULL;
    while (b->at < b->n && jmap_compute(r->call, search_batch_work, b))
        if (b->at < b->n)
            piece_fetch(r, &held);
    for (unsigned i = 0; i < b->n && !r->is_over && !jmap_failed(r->call); i++)
        r->is_over = b->candidates[i].found && !r->scan->take(r->scan->arg, &r->waiting[i]);
    search_batch_close(b);
    bytes_unref(&held);
    r->batch_age = 0;
}

/* ---- one Email ---- */

static bool email_load(struct run *r, const struct email_entry *e)
{
    struct search_look *l = &r->look;
    if (!l->lacks_info)
        return true;
    arena_reset(&r->arena);
    if (store_email_get(jmap_view(r->call), &r->arena, jmap_account(r->call), e->handle, &r->email) != 0)
        return false;
    l->lacks_info = false;
    l->info.size = r->email.size;
    l->info.hash = r->email.hash;
    email_filter_facts(r->scan->filter, &r->email, &l->info.keywords);
    return true;
}

static enum search_verdict email_look(struct run *r, const struct email_entry *e)
{
    struct search_look *l = &r->look;
    uint64_t content = store_email_content(e->handle);
    search_look_begin(l, r->search, &(struct message_info){0}, 0);
    l->lacks_info = true;
    bool needs_index = r->search->hint_n > 0 && !number_map_get(&r->lacks, content, &l->lacks);
    enum search_verdict v = search_look_verdict(l);
    if (v == SEARCH_UNKNOWN && (needs_index || r->scan->filter->facts))
        v = email_load(r, e) ? search_look_verdict(l) : SEARCH_NO;
    if (v == SEARCH_UNKNOWN && needs_index) {
        window_read(r);
        (void)number_map_get(&r->lacks, content, &l->lacks);
        v = search_look_verdict(l);
    }
    if (v != SEARCH_UNKNOWN)
        return v;
    CRASH_MESSAGE(.content = content);
    if (crash_message_is_blocked() || store_summary(jmap_view(r->call), content, &l->summary) != 0)
        return SEARCH_NO;
    l->has_summary = l->summary.n <= SUMMARY_ON_LOOP_MAX;
    return search_look_verdict(l);
}

/* Results keep their order, so a match waits for the batch before it. */
static void email_test(struct run *r, const struct email_entry *e)
{
    enum search_verdict v = email_filter_is_range(r->scan->filter) ? SEARCH_YES : email_look(r, e);
    if (v == SEARCH_UNKNOWN && email_load(r, e)) {
        r->waiting[r->batch.n] = *e;
        if (!search_batch_add(&r->batch, &r->look, r->look.summary))
            batch_read(r);
    }
    if (r->batch.n > 0 && (v == SEARCH_YES || ++r->batch_age == BATCH_AGE))
        batch_read(r);
    if (v == SEARCH_YES && !r->is_over)
        r->is_over = !r->scan->take(r->scan->arg, e);
}

static bool entry_take(void *arg, const struct email_entry *e)
{
    struct run *r = arg;
    const struct email_scan *scan = r->scan;
    if (e->received_ms < scan->filter->after_ms || e->received_ms >= scan->filter->before_ms)
        return false;
    if (!scan->skipped_threads || !number_map_get(scan->skipped_threads, e->thread, NULL))
        email_test(r, e);
    return !r->is_over && jmap_yield(r->call);
}

/* No Email has the handle 0, so `start` lies before all that were received at its time. */
void email_scan_run(const struct email_scan *scan)
{
    const struct email_filter *f = scan->filter;
    struct jmap_call *c = f->call;
    struct email_entry start = {.received_ms = scan->newest_first ? f->before_ms : f->after_ms};
    struct run r = {
        .scan = scan, .call = c, .search = &f->search, .batch = {.backend = jmap_backend(c), .s = &f->search}};
    store_email_each(jmap_view(c), jmap_account(c), f->mailbox, scan->newest_first, &start, entry_take, &r);
    batch_read(&r);
    search_look_close(&r.look);
    number_map_close(&r.lacks);
    arena_close(&r.arena);
}
