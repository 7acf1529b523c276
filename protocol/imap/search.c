/* SEARCH: the full-text index decides what it can, without the messages' records. What metadata and summaries decide is decided in
 * short views; the rest reads bodies, a few at a time, on the compute pool. A step is one message, or a piece of one. */
#include "protocol/imap/push.h"
#include "protocol/imap/update.h"

enum {
    WINDOW = 4,
    SIFT_STEP = 128,                 /* messages between two looks at the clock */
    SUMMARIES_MIN = 256,             /* fewer are read sooner than the index is asked */
    UPDATES_MIN = 4,                 /* the same for the bodies of new mail, in a search that is kept up to date */
    DELETED_MAX = 5000,              /* messages that are looked up in one step */
    TELL_MS = 10 * 1000,             /* RFC 9585 4: not more often */
    SUMMARY_ON_LOOP_MAX = 16 * 1024, /* longer ones are read on the pool, like bodies */
};

struct search_run {
    struct search_answer answer; /* first */
    struct imap *im;
    struct uid_set want;          /* messages to look at */
    uint64_t total, looked;       /* those wanted at first; those that were there */
    int64_t told_ms;              /* when the client was told last how far it is */
    struct imap_cursor cursor;    /* looked at up to here */
    struct backend_view *view;    /* during a turn */
    bool ended;                   /* the cursor is through */
    struct search_look look;      /* of the message at the cursor */
    struct uid_set decided, hits; /* by the index alone */
    struct search_batch batches[WINDOW];
    struct search_batch *filling; /* NULL: none */
    unsigned in_flight, reading;  /* batches; messages in them */
    bool stopped;                 /* before all that was wanted was looked at */
    bool full;                    /* as it has to wait for others to be read */
    int failed;                   /* ERR_TOOBIG: needs too much processor time */
};

static void pump(struct imap *im);

static void run_close(struct search_run *r)
{
    for (unsigned i = 0; i < WINDOW; i++)
        search_batch_close(&r->batches[i]);
    search_look_close(&r->look);
    uid_set_close(&r->decided);
    uid_set_close(&r->hits);
    uid_set_close(&r->want);
    uid_set_close(&r->answer.found);
    uid_set_close(&r->answer.window);
}

static void run_cleanup(struct imap *im)
{
    struct search_run *r = im->data;
    search_sorted_free(im);
    run_close(r);
    search_close(r->answer.s);
}

static void found_add(struct search_answer *r, const struct message_info *m)
{
    uid_set_add(&r->found, m->uid, m->uid);
    if (r->min_uid == 0 || m->uid < r->min_uid) {
        r->min_uid = m->uid;
        r->min_modseq = m->modseq;
    }
    if (m->uid > r->max_uid) {
        r->max_uid = m->uid;
        r->max_modseq = m->modseq;
    }
    if (m->modseq > r->top_modseq)
        r->top_modseq = m->modseq;
}

/* ---- messages that are read ---- */

static void batch_done(struct search_batch *b, int status)
{
    struct search_run *r = b->im->data;
    if (status != 0) { /* each further message might wait as long, and the answer is NO in any case */
        r->failed = status;
        r->ended = true;
    }
    for (unsigned i = 0; i < b->n; i++)
        if (b->candidates[i].found)
            found_add(&r->answer, &b->candidates[i].info);
    r->reading -= b->n;
    search_batch_close(b);
    b->under_way = false;
    r->in_flight--;
    imap_pause(r->im, pump);
}

static struct search_batch *batch_unused(struct search_run *r)
{
    for (unsigned i = 0; i < WINDOW; i++)
        if (!r->batches[i].under_way)
            return &r->batches[i];
    return NULL;
}

static void batch_start(struct search_run *r)
{
    struct search_batch *b = PTR_TAKE(r->filling);
    if (b == NULL)
        return;
    b->under_way = true;
    r->in_flight++;
    search_batch_start(b);
}

/* The message that is looked at. False: there is no room. */
static bool batch_add(struct search_run *r, struct slice summary)
{
    struct search_batch *b = r->filling;
    if (b == NULL && (b = batch_unused(r)) == NULL)
        return false;
    if (b != r->filling) {
        b->im = r->im;
        b->backend = r->im->s.backend;
        b->s = r->answer.s;
        b->done = batch_done;
        r->filling = b;
    }
    r->reading++;
    if (!search_batch_add(b, &r->look, summary))
        batch_start(r);
    return true;
}

/* ---- on the loop ---- */

/* False: it is to be read, and there is no room now. */
static bool message_look(struct search_run *r, const struct message_info *info)
{
    struct search_look *l = &r->look;
    struct slice summary;
    search_look_begin(l, r->answer.s, info, r->cursor.seq);
    enum search_verdict v = search_look_verdict(l);
    CRASH_MESSAGE(.content = info->email_id);
    if (v == SEARCH_UNKNOWN && crash_message_is_blocked())
        return true;
    if (v == SEARCH_UNKNOWN && l->s->index.judge.lookup != NULL) {
        l->known = search_known_get(l->s, l->s->index.judge.lookup, info->email_id);
        v = search_look_verdict(l);
    }
    if (v == SEARCH_UNKNOWN && r->view->ops->summary(r->view, info->email_id, &summary) != 0)
        return true;
    if (v == SEARCH_UNKNOWN && summary.n <= SUMMARY_ON_LOOP_MAX && !search_is_delegated(l->s, r->im->s.backend)) {
        l->summary = summary;
        l->has_summary = true;
        v = search_look_verdict(l);
    }
    if (v == SEARCH_YES)
        found_add(&r->answer, info);
    if (v != SEARCH_UNKNOWN)
        return true;
    return batch_add(r, summary);
}

/* The view may have messages that the client does not know yet, and lack some that it knows. */
static bool each_message(void *arg, const struct message_info *info)
{
    struct search_run *r = arg;
    while (r->cursor.uid < info->uid)
        if (!imap_cursor_next(&r->cursor))
            return false;
    if (r->cursor.uid > info->uid)
        return true;
    r->full = !message_look(r, info);
    if (r->full)
        r->cursor.uid--; /* it comes again */
    else
        r->looked++;
    r->stopped = r->full || session_turn_over(&r->im->s);
    return !r->stopped;
}

/* Goes on until the turn is over or no more can be read now: range by range of the messages that are wanted. */
static void look(struct search_run *r)
{
    r->view = imap_view(r->im);
    r->view->threads = r->answer.s->has_threadid;
    r->stopped = r->full = false;
    while (!r->stopped && !r->ended) {
        r->ended = !imap_cursor_next(&r->cursor);
        if (r->ended)
            break;
        uint32_t first = r->cursor.uid, last = r->want.ranges[r->cursor.j].last;
        r->cursor.uid--; /* each_message steps on it */
        r->view->ops->message_each(r->view, r->answer.box->id, first, last, each_message, r);
        if (!r->stopped)
            r->cursor.uid = last;
        r->stopped |= session_turn_over(&r->im->s);
    }
    r->view->ops->close(r->view);
    r->view = NULL;
    batch_start(r);
}

static void fail(struct search_run *r)
{
    if (r->answer.s->returns & RETURN_SAVE)
        uid_set_close(&r->im->box->saved);
    if (r->failed == ERR_TOOBIG)
        imap_finish_spent(r->im);
    else
        imap_finish(r->im, "NO [UNAVAILABLE] Some messages are temporarily unavailable, try again later");
}

static void bounds_set(struct search_answer *a)
{
    a->min_uid = a->found.n > 0 ? a->found.ranges[0].first : 0;
    a->max_uid = imap_last(&a->found);
}

/* Only at the end, as each message that is found among them would move the rest. */
static void hits_merge(struct search_run *r)
{
    const struct uid_set *a = &r->answer.found, *b = &r->hits;
    struct uid_set all = {0};
    for (size_t i = 0, j = 0; i < a->n || j < b->n;) {
        bool is_a = j == b->n || (i < a->n && a->ranges[i].first < b->ranges[j].first);
        struct uid_range next = is_a ? a->ranges[i++] : b->ranges[j++];
        uid_set_add(&all, next.first, next.last);
    }
    uid_set_close(&r->answer.found);
    r->answer.found = all;
    bounds_set(&r->answer);
}

static void answer(struct search_run *r)
{
    if (r->hits.n > 0)
        hits_merge(r);
    r->answer.lacking = r->looked < r->total;
    if (r->answer.s->among == NULL)
        search_index_close(&r->answer.s->index);
    if (r->answer.s->then != NULL)
        r->answer.s->then(r->im);
    else
        search_answer(r->im);
}

static void progress_tell(struct search_run *r)
{
    struct imap *im = r->im;
    int64_t now = im->s.host->now_ms(im->s.host);
    if (now - r->told_ms < TELL_MS || imap_is_push(im))
        return;
    r->told_ms = now;
    buf_printf(&im->s.out, "* OK [INPROGRESS (\"%s\" %llu %llu)] Search in progress\r\n", im->tag,
               (unsigned long long)(r->looked - r->reading), (unsigned long long)r->total);
    imap_wake(im);
}

static void pump(struct imap *im)
{
    struct search_run *r = im->data;
    bool more = !r->ended || r->in_flight > 0;
    if (more)
        progress_tell(r);
    if (more && imap_is_spent(im)) {
        r->failed = ERR_TOOBIG;
        r->ended = true;
    }
    if (!r->ended)
        look(r);
    if (!r->ended && !r->full)
        imap_pause(im, pump);
    else if (r->ended && r->in_flight == 0 && r->failed != 0)
        fail(r);
    else if (r->ended && r->in_flight == 0)
        answer(r);
}

/* ---- by the full-text index ---- */

/* Leaves the undecided messages in r->want. The index may list some that are gone, or that the user may no longer read. */
static void sift_end(struct search_run *r)
{
    struct uid_set there = {0}, wanted = {0}, hits = {0};
    struct backend_view *v = imap_view(r->im);
    v->ops->uids(v, r->answer.box->id, &there);
    v->ops->close(v);
    imap_set_intersect(&r->want, &there, &wanted);
    imap_set_intersect(&wanted, &r->hits, &hits);
    uid_set_close(&r->hits);
    r->hits = hits;
    r->looked = uid_set_count(&wanted);
    uid_set_subtract(&wanted, &r->decided);
    r->looked -= uid_set_count(&wanted);
    uid_set_close(&there);
    uid_set_close(&r->want);
    r->want = wanted;
}

static void sift(struct imap *im)
{
    struct search_run *r = im->data;
    struct search *s = r->answer.s;
    struct text_lookup *lookup = s->index.judge.lookup;
    uint32_t uid;
    uint64_t content;
    for (unsigned n = 1; lookup != NULL && lookup->ops->next(lookup, &uid, &content); n++) {
        enum search_verdict v = search_judge_verdict(&s->index.judge, content);
        bool is_hit = v == SEARCH_YES && !s->has_modseq; /* only the record has that */
        if (is_hit)
            uid_set_add(&r->hits, uid, uid);
        if (is_hit || v == SEARCH_NO)
            uid_set_add(&r->decided, uid, uid);
        if (n % SIFT_STEP == 0 && session_turn_over(&im->s)) {
            imap_pause(im, imap_is_spent(im) ? pump : sift);
            return;
        }
    }
    if (r->decided.n > 0)
        sift_end(r);
    pump(im);
}

static void sift_begin(struct imap *im)
{
    struct search_run *r = im->data;
    struct text_lookup *lookup = r->answer.s->index.judge.lookup;
    if (lookup != NULL)
        lookup->ops->enter(lookup, r->answer.box->id, r->answer.uidvalidity);
    sift(im);
}

static bool wants_index(const struct search_run *r)
{
    const struct search *s = r->answer.s;
    uint64_t least = s->among != NULL ? 0 : s->body_term_n == 0 ? SUMMARIES_MIN : s->update != NULL ? UPDATES_MIN : 1;
    return s->term_n > 0 && r->total >= least;
}

/* ---- the beginning ---- */

/* Numbers that no message has match nothing: others' expunges may have been told since the client wrote them. */
static void sets_read(struct imap *im, const struct search *s, const struct imap_box *box)
{
    size_t i = 0;
    uint32_t count = s->sets != NULL ? (uint32_t)uid_set_count(&box->uids) : 0;
    for (struct search_key *k = s->sets; k != NULL; k = k->set_next, i++) {
        if (s->update != NULL && k->numbered) { /* as it was */
            uid_set_copy(&k->numbers, &s->update->frozen[i]);
            k->in = &k->numbers;
            k->uid = true;
            continue;
        }
        k->in = k->set.saved ? &box->saved : &k->numbers;
        im->numbered |= !k->uid && !k->set.saved;
        k->uid |= k->set.saved;
        uid_set_close(&k->numbers);
        if (!k->set.saved)
            imap_set_gather(&k->set, k->uid ? imap_last(&box->uids) : count, &k->numbers);
    }
}

/* Only messages of the narrowest set that all must be in are looked at. */
static void want(struct search_run *r)
{
    const struct imap_box *box = r->answer.box;
    const struct search_key *best = NULL;
    if (r->answer.s->update != NULL) {
        uid_set_copy(&r->want, &r->answer.s->update->asked);
        imap_cursor_init(&r->cursor, &box->uids, &r->want);
        return;
    }
    uint64_t saved = uid_set_count(&box->saved), least = uid_set_count(&box->uids);
    for (const struct search_key *k = r->answer.s->root->child; k != NULL; k = k->next) {
        uint64_t n = k->kind != SEARCH_SET ? least : k->set.saved ? saved : uid_set_count(&k->numbers);
        if (n < least) {
            least = n;
            best = k;
        }
    }
    if (best != NULL)
        (void)imap_set_resolve(&best->set, best->uid, &box->uids, &box->saved, &r->want);
    else
        uid_set_copy(&r->want, &box->uids);
    imap_cursor_init(&r->cursor, &box->uids, &r->want);
}

static void keywords_resolve(struct search_key *k, const struct mailbox_info *box)
{
    for (; k != NULL; k = k->next) {
        keywords_resolve(k->child, box);
        if (k->kind != SEARCH_KEYWORD)
            continue;
        k->number = keyword_table_find(&box->keywords, k->name);
    }
}

/* Is no key another one than ALL or UNDELETED, as those of lists mostly are? *undeleted_r is set at the latter. */
static bool is_of_all(const struct search_key *k, bool *undeleted_r)
{
    if (k->kind == SEARCH_NOT)
        return *undeleted_r = k->child->kind == SEARCH_FLAG && k->child->flag == FLAG_DELETED;
    bool all = k->kind == SEARCH_AND;
    for (k = k->child; all && k != NULL; k = k->next)
        all = is_of_all(k, undeleted_r);
    return all;
}

/* Without reading a message, where that can be. No key is MODSEQ then, so the answer has none. */
static void all_find(struct search_run *r, struct backend_view *v, const struct mailbox_info *box)
{
    struct search_answer *a = &r->answer;
    struct uid_set there = {0}, deleted = {0};
    bool undeleted = false;
    if (a->s->update != NULL || !is_of_all(a->s->root, &undeleted) || (undeleted && box->deleted > DELETED_MAX))
        return;
    v->ops->uids(v, a->box->id, &there);
    imap_set_intersect(&r->want, &there, &a->found);
    uid_set_close(&there);
    r->looked = uid_set_count(&a->found);
    if (undeleted)
        v->ops->uids_deleted(v, a->box->id, &deleted);
    uid_set_subtract(&a->found, &deleted);
    uid_set_close(&deleted);
    bounds_set(a);
    r->ended = true;
}

void search_begin(struct imap *im, struct search *s, const struct imap_box *box)
{
    struct mailbox_info info;
    struct search_run *r = s->run;
    if (r == NULL)
        r = s->run = arena_alloc(&im->arena, sizeof *r);
    else
        run_close(r);
    *r = (struct search_run){.im = im, .answer = {.s = s, .box = box}, .told_ms = s->now_ms};
    im->data = r;
    im->cleanup = run_cleanup;
    sets_read(im, s, box);
    want(r);
    r->total = uid_set_count(&r->want);
    struct backend_view *v = imap_view(im);
    bool is_readable = v->ops->mailbox_get(v, box->id, &info) == 0;
    if (is_readable) {
        keywords_resolve(s->root->child, &info);
        r->answer.modseq = info.highest_modseq;
        r->answer.top = imap_last(&box->uids);
        r->answer.uidvalidity = info.uidvalidity;
        all_find(r, v, &info);
    }
    v->ops->close(v);
    if (is_readable && wants_index(r))
        search_index_open(im, s, info.account, sift_begin);
    else
        pump(im);
}

void imap_search_run(struct imap *im)
{
    struct search *s = im->data;
    if (s->returns & RETURN_UPDATE && update_find(im->box, slice_str(im->tag)) != NULL) {
        imap_finish_bad(im, "Tag is already in use by an updating search");
        return;
    }
    if (s->returns & RETURN_SAVE && s->bad_charset)
        uid_set_close(&im->box->saved);
    if (s->bad_charset)
        imap_end(im, s->bad_charset);
    else
        search_begin(im, s, im->box);
}
