/* A step walks the metadata in one view, skipping what the full-text index rules out, and copies the candidates out of it. With
 * --text, it and the following steps then read those bodies that the index does not decide. */
#include "node/admin/mail/mail_scan.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/order.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/mail/expiry_rules.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/lookup.h"
#include "protocol/backend.h"
#include "protocol/imap/search.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "store/address.h"
#include "store/arrival.h"
#include "store/domains.h"
#include "store/waiting.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    VIEW_ROWS_MAX = 4096,     /* accounts, mailboxes and messages */
    VIEW_BYTES_MAX = 4 << 20, /* of summaries that are examined */
    SKIPS_PER_ROW = 16,       /* messages that the index rules out in the time of a row */
    LOOKUP_ROWS = 256,        /* the least that a lookup counts for */
    BODY_PIECE = 256 * 1024,
    TEXT_STEP_MS = 10,
    PAUSES_MAX = 2000, /* of that length each, in one scan */
    WAITING_NAMED_MAX = 20,
    DAY_MS = 24 * 3600 * 1000,
};

/* ---- the criteria that are substrings, as an IMAP search ---- */

struct mail_matcher {
    struct search search;
    struct arena arena;
    struct search_look look;
    struct mail_scan_index {
        struct search_judge judge;
        uint64_t account;
        bool is_complete;
        uint64_t mailbox; /* that the lookup is listing */
    } index;
};

static void key_add(struct mail_matcher *m, enum search_kind kind, int field, const char *text)
{
    struct search *s = &m->search;
    if (!text)
        return;
    struct search_key *k = arena_alloc(&m->arena, sizeof *k);
    *k = (struct search_key){.kind = kind,
                             .field = field,
                             .text = slice_str(text),
                             .rule = TEXT_TYPED,
                             .next = s->texts,
                             .text_next = s->texts};
    s->root->child = s->texts = k;
    s->keys++;
}

static struct mail_matcher *matcher_new(const struct mail_scan *s)
{
    const struct mail_query *q = &s->query;
    struct mail_matcher *m = mem_zalloc(sizeof *m);
    m->search.attached = s->services->attached != NULL;
    m->search.links = true;
    m->search.exact_a_labels = true; /* the purge of a look-alike domain must spare the domain that it imitates */
    m->search.root = arena_alloc(&m->arena, sizeof *m->search.root);
    m->search.root->kind = SEARCH_AND;
    key_add(m, SEARCH_TEXT, 0, q->text);
    key_add(m, SEARCH_FIELD, MIME_SUBJECT, q->subject);
    key_add(m, SEARCH_FIELD, MIME_FROM, q->from && !strchr(q->from, '@') ? q->from : NULL);
    search_group(&m->search, &m->arena);
    return m;
}

static void matcher_free(struct mail_matcher *m)
{
    search_look_close(&m->look);
    text_lookup_free(&m->index.judge.lookup);
    search_close(&m->search);
    arena_close(&m->arena);
    mem_free(m);
}

/* ---- metadata ---- */

struct walk {
    struct mail_scan *scan;
    struct store_view *view;
    struct store_account account;
    struct slice mailbox;
    int64_t saved_until_ms; /* in this mailbox */
    uint64_t first_modseq;  /* of this account's deleted mail that is examined */
    bool in_junk;
    size_t rows, bytes;
};

static bool walk_is_full(const struct walk *w)
{
    return w->rows >= VIEW_ROWS_MAX || w->bytes >= VIEW_BYTES_MAX || w->scan->candidate_n == STORE_STEP;
}

/* A blocked message is reported as not searched, whatever the index says. */
static bool is_ruled_out(struct mail_scan *s, uint64_t content)
{
    CRASH_MESSAGE(.content = content);
    return s->matcher->index.judge.lookup && search_judge_verdict(&s->matcher->index.judge, content) == SEARCH_NO &&
           !crash_message_is_blocked();
}

/* Returns the new candidate, or NULL if the message at the scan's position does not match. */
static struct mail_hit *examine(struct walk *w, uint64_t email_id, int64_t received_ms, uint64_t size)
{
    struct mail_scan *s = w->scan;
    struct slice summary;
    s->examined++;
    s->examined_bytes += size;
    if (received_ms < s->query.since_ms || received_ms >= s->query.until_ms)
        return NULL;
    if (is_ruled_out(s, email_id) || store_summary(w->view, email_id, &summary))
        return NULL;
    w->bytes += summary.n;
    CRASH_MESSAGE(.content = email_id);
    if ((s->query.from || s->query.subject || s->query.text) && crash_message_is_blocked()) {
        s->blocked++;
        return NULL;
    }
    summary = mime_summary_guarded(&s->arena, summary, size);
    if (!mail_query_matches_summary(&s->query, summary))
        return NULL;
    struct mail_hit *h = &s->hit[s->candidate_n++];
    *h = (struct mail_hit){.at = s->position,
                           .account = w->account,
                           .mailbox = arena_copy(&s->arena, w->mailbox),
                           .summary = arena_copy(&s->arena, summary),
                           .size = size,
                           .received_ms = received_ms,
                           .in_junk = w->in_junk,
                           .known = search_known_get(&s->matcher->search, s->matcher->index.judge.lookup, email_id)};
    h->account.address = arena_copy(&s->arena, w->account.address);
    h->account.password = slice_make(NULL, 0);
    if (h->account.keep_days == STORE_KEEP_AS_ALL)
        h->account.keep_days = (int)store_keep_days(w->view);
    return h;
}

static bool message_visit(void *arg, const struct store_message *m)
{
    struct walk *w = arg;
    w->rows++;
    if (m->save_ms > w->saved_until_ms) /* save dates ascend with UIDs */
        return false;
    w->scan->position.uid = m->uid;
    struct mail_hit *h = examine(w, m->email_id, m->internal_ms, m->size);
    if (h)
        h->hash = m->hash;
    return !walk_is_full(w);
}

static bool mailbox_is_wanted(const struct mail_scan *s, struct slice name)
{
    return !s->query.mailbox || slice_eq(name, slice_str(s->query.mailbox));
}

static bool mailbox_collect(void *arg, const struct store_mailbox *m)
{
    struct walk *w = arg;
    struct mail_scan_mailboxes *list = &w->scan->mailboxes;
    w->rows++;
    if (!m->selectable || m->exists == 0 || !mailbox_is_wanted(w->scan, m->name) ||
        (w->scan->junk_only && m->use != USE_JUNK))
        return true;
    ARRAY_GROW(list->id, list->n, list->cap, 16);
    list->id[list->n++] = m->id;
    return true;
}

static int by_id_descending(const void *a, const void *b)
{
    return order_u64(b, a);
}

/* Continues as far as the index lists the mailbox, and reads only the records of candidates. */
static void listed_walk(struct walk *w, const struct store_mailbox *m)
{
    struct mail_scan *s = w->scan;
    struct mail_scan_index *x = &s->matcher->index;
    struct text_lookup *lookup = x->judge.lookup;
    uint32_t uid;
    uint64_t content;
    if (x->mailbox != m->id)
        lookup->ops->enter(lookup, m->id, m->uidvalidity);
    x->mailbox = m->id;
    for (unsigned n = 1; !walk_is_full(w) && lookup->ops->next(lookup, &uid, &content); n++) {
        w->rows += n % SKIPS_PER_ROW == 0;
        if (uid <= s->position.uid)
            continue;
        if (is_ruled_out(s, content))
            s->examined++;
        else
            store_message_each(w->view, m->id, uid, uid, message_visit, w);
        s->position.uid = uid;
    }
}

static void messages_walk(struct walk *w, const struct store_mailbox *m)
{
    const struct mail_scan *s = w->scan;
    unsigned days = s->expiry_ms ? expiry_days(w->view, &w->account, m) : 0;
    w->mailbox = m->name;
    w->in_junk = m->use == USE_JUNK;
    w->saved_until_ms = days ? s->expiry_ms - (int64_t)days * DAY_MS : INT64_MAX;
    if (!days && s->expiry_ms)
        return;
    if (s->matcher->index.judge.lookup)
        listed_walk(w, m);
    if (!walk_is_full(w) && s->position.uid < UINT32_MAX)
        store_message_each(w->view, m->id, s->position.uid + 1, UINT32_MAX, message_visit, w);
}

/* Both kinds of walk return whether the account is finished. */
static bool mailboxes_walk(struct walk *w)
{
    struct mail_scan *s = w->scan;
    struct mail_scan_mailboxes *list = &s->mailboxes;
    struct store_mailbox m;
    if (list->account != w->account.id) {
        list->account = w->account.id;
        list->n = 0;
        store_mailbox_each(w->view, w->account.id, mailbox_collect, w);
        if (list->n)
            qsort(list->id, list->n, sizeof *list->id, by_id_descending);
    }
    for (; list->n; list->n--) {
        uint64_t id = list->id[list->n - 1];
        if (id < s->position.mailbox)
            continue;
        if (id > s->position.mailbox)
            s->position = (struct mail_position){.account = w->account.id, .mailbox = id};
        if (!walk_is_full(w) && s->position.uid < UINT32_MAX && store_mailbox_get(w->view, id, &m) == 0)
            messages_walk(w, &m);
        if (walk_is_full(w))
            return false;
    }
    return true;
}

static bool content_take(void *content_r, const struct store_content *c)
{
    *(struct store_content *)content_r = *c;
    return false;
}

struct body_hash mail_retained_hash(struct store_view *v, const struct store_kept *k)
{
    struct store_content c = {};
    store_content_each(v, k->email_id - 1, content_take, &c);
    return c.email_id == k->email_id ? c.hash : (struct body_hash){};
}

static bool retained_is_wanted(const struct mail_scan *s, const struct store_kept *k)
{
    if (s->source == MAIL_RESTORABLE)
        return k->purge == s->purge && (s->purge || !kept_is_discarded(k->reason));
    return s->source == MAIL_ALSO_HELD || !k->purge;
}

static bool retained_visit(void *arg, const struct store_kept *k)
{
    struct walk *w = arg;
    struct mail_scan *s = w->scan;
    if (k->modseq / ENTRY_COMMANDS_MAX > s->range.last_index)
        return false;
    w->rows++;
    w->mailbox = k->mailbox;
    s->position = (struct mail_position){w->account.id, k->mailbox_id, k->modseq, k->uid};
    s->arrived += k->modseq < w->first_modseq;
    if (k->modseq < w->first_modseq || k->deleted_ms < s->range.since_ms || !mailbox_is_wanted(s, k->mailbox) ||
        !retained_is_wanted(s, k))
        return !walk_is_full(w);
    struct mail_hit *h = examine(w, k->email_id, k->internal_ms, k->size);
    if (h) {
        h->hash = mail_retained_hash(w->view, k);
        h->retained = *k;
        h->retained.mailbox = h->mailbox;
        h->in_junk = false;
    }
    return !walk_is_full(w);
}

static bool retained_walk(struct walk *w)
{
    const struct mail_scan *s = w->scan;
    struct store_kept after = {.modseq = s->position.modseq, .uid = s->position.uid};
    if (after.modseq == 0)
        after = (struct store_kept){.modseq = s->range.first_index * ENTRY_COMMANDS_MAX};
    if (s->range.only_deleted_here)
        w->first_modseq = store_domain_arrival_modseq(w->view, address_domain(w->account.address));
    if (w->account.kept_messages)
        store_kept_each(w->view, &w->account, &after, false, retained_visit, w);
    return !walk_is_full(w);
}

static bool account_walk(struct walk *w)
{
    struct mail_scan *s = w->scan;
    if (s->source != MAIL_RESTORABLE && s->position.modseq == 0 && !mailboxes_walk(w))
        return false;
    if (s->source == MAIL_IN_MAILBOXES ||
        (s->source == MAIL_ALSO_HELD && !(w->account.held && access_sees_hold(s->principal, w->account.id))))
        return true;
    /* The leader lists the messages of a deleted mailbox as retained within moments. */
    bool is_unsettled = s->position.modseq == 0 && store_kept_left(w->view, &w->account);
    if (is_unsettled && s->pauses++ < PAUSES_MAX) {
        usleep(TEXT_STEP_MS * 1000);
        w->rows = VIEW_ROWS_MAX;
        return false;
    }
    s->unsettled += is_unsettled;
    return retained_walk(w);
}

static uint64_t account_next(const struct walk *w)
{
    const struct mail_scan *s = w->scan;
    if (!s->accounts)
        return store_account_next(w->view, s->position.account);
    size_t low = 0;
    for (size_t high = s->account_n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (s->accounts[middle] > s->position.account)
            high = middle;
        else
            low = middle + 1;
    }
    return low < s->account_n ? s->accounts[low] : 0;
}

static bool account_collect(void *ids, struct attribute_owner owner, struct slice)
{
    if (owner.kind == OWNER_ACCOUNT)
        buf_append(ids, &owner.account, sizeof owner.account);
    return true;
}

/* So that the scan of a confined principal does not visit the accounts of other domains. */
static void accounts_confine(struct mail_scan *s, struct store_view *v)
{
    AUTO_BUF ids = {};
    access_owner_each(v, s->principal, SLICE_LITERAL(""), account_collect, &ids);
    s->account_n = buf_len(&ids) / sizeof *s->accounts;
    s->accounts = mem_zalloc((s->account_n + 1) * sizeof *s->accounts);
    struct slice found = buf_slice(&ids);
    if (found.p)
        memcpy(s->accounts, found.p, found.n);
    qsort(s->accounts, s->account_n, sizeof *s->accounts, order_u64);
}

static bool account_enter(struct walk *w, uint64_t account)
{
    struct mail_scan *s = w->scan;
    w->rows++;
    if (store_account_get(w->view, account, &w->account))
        return false;
    /* Either name may be an alias: during a rename, some users still have the old one. */
    if (s->domain && !slice_eq(store_domain_primary(w->view, address_domain(w->account.address)),
                               store_domain_primary(w->view, slice_str(s->domain))))
        return false;
    const bool is_managed = !s->principal || access_manages(w->view, s->principal, &w->account);
    if (!is_managed && account == s->position.account) /* not for its waiting copies */
        s->protected += access_reaches(w->view, s->principal, w->account.address);
    return is_managed;
}

/* Excess copies do not count: they only wait for their bounce. */
static bool destination_enter(struct walk *w, struct slice destination)
{
    const struct mail_scan *s = w->scan;
    char name[WAITING_DESTINATION_SIZE];
    uint64_t account = waiting_account(destination);
    return slice_eq(destination, waiting_destination(account, false, name)) &&
           (!s->accounts || bsearch(&account, s->accounts, s->account_n, sizeof account, order_u64)) &&
           account_enter(w, account);
}

static bool waiting_count(void *arg, const struct store_queue_destination *d)
{
    struct walk *w = arg;
    if (destination_enter(w, d->name))
        w->scan->waiting += d->waiting + d->held + d->leased;
    return true;
}

static bool waiting_visit(void *arg, const struct store_queue_item *i)
{
    struct walk *w = arg;
    struct store_queue_leg leg;
    struct store_content content;
    struct store_mailbox m;
    w->rows++;
    w->scan->queue_position = i->id;
    if (!(i->flags & QUEUE_LOCAL) || store_queue_leg(w->view, i->id, 1, &leg) ||
        !destination_enter(w, leg.destination) || store_content_get(w->view, &i->hash, &content))
        return !walk_is_full(w);
    w->mailbox = store_mailbox_get(w->view, i->place.mailbox, &m) == 0 ? m.name : SLICE_LITERAL("INBOX");
    if (mailbox_is_wanted(w->scan, w->mailbox) && examine(w, content.email_id, i->place.internal_ms, i->size)) {
        w->scan->hit[w->scan->candidate_n - 1].hash = i->hash;
        w->scan->hit[w->scan->candidate_n - 1].queue_item = i->id;
    }
    return !walk_is_full(w);
}

/* One step of the lookup in the account's index. False: this walk is over. */
static bool index_advance(struct walk *w)
{
    struct mail_scan *s = w->scan;
    struct mail_scan_index *x = &s->matcher->index;
    const struct search *search = &s->matcher->search;
    bool has_few_summaries = s->junk_only || s->source == MAIL_RESTORABLE;
    if (search->term_n == 0 || (search->body_term_n == 0 && has_few_summaries))
        return true;
    if (x->account != w->account.id) {
        text_lookup_free(&x->judge.lookup);
        *x = (struct mail_scan_index){.account = w->account.id, .judge.s = search};
        x->judge.lookup = text_lookup_new(s->services, x->account, search->terms, search->term_n);
    }
    if (!x->is_complete) {
        x->is_complete = !x->judge.lookup->ops->step(x->judge.lookup);
        w->rows += x->is_complete ? LOOKUP_ROWS : VIEW_ROWS_MAX;
    }
    return !walk_is_full(w);
}

static int candidates_find(struct mail_scan *s)
{
    struct walk w = {.scan = s};
    int rc = store_view_open(s->services->store, &w.view);
    if (rc)
        return rc;
    if (!s->accounts && s->principal && access_is_confined(s->principal))
        accounts_confine(s, w.view);
    if (!s->begun && !s->junk_only && s->source != MAIL_RESTORABLE && !s->expiry_ms)
        store_queue_destination_from(w.view, SLICE_LITERAL(WAITING_PREFIX), SLICE_LITERAL(""), waiting_count, &w);
    if (!s->matcher)
        s->matcher = matcher_new(s);
    s->begun = true;
    /* The queue comes first, so that a copy that is delivered meanwhile is found in its mailbox. */
    s->in_queue = s->matches_waiting && s->waiting && !s->queue_done;
    if (s->in_queue) {
        store_queue_item_each(w.view, s->queue_position, waiting_visit, &w);
        s->queue_done = !walk_is_full(&w);
    }
    while (!s->in_queue && !s->walk_done && !walk_is_full(&w)) {
        if (s->account_done || s->position.account == 0)
            s->position = (struct mail_position){.account = account_next(&w)};
        s->walk_done = s->position.account == 0;
        s->account_done =
            s->walk_done || !account_enter(&w, s->position.account) || (index_advance(&w) && account_walk(&w));
    }
    store_view_close(&w.view);
    return 0;
}

/* ---- text ---- */

static size_t upcoming(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct mail_scan *s = arg;
    size_t n = 0;
    for (unsigned i = s->next + 1; i < s->candidate_n && n < READ_HINT_MAX; i++)
        if (search_needs_message(&s->matcher->search, &s->hit[i].known))
            next_r[n++] = s->hit[i].hash;
    return n;
}

static void text_begin(struct mail_scan *s, const struct mail_hit *h)
{
    struct search_look *l = &s->matcher->look;
    struct slice text;
    search_look_begin(l, &s->matcher->search, &(struct message_info){.size = h->size}, 0);
    l->known = h->known;
    l->summary = h->summary;
    l->has_summary = s->is_reading = mime_summary_check(h->summary) == 0;
    if (!search_look_wants_attached(l))
        return;
    AUTO_BYTES file = attached_read(s->services->attached, &h->hash, &text);
    search_look_attached(l, file ? text : slice_make(NULL, 0), true);
}

/* Searches or gets one piece of the body. */
static int text_continue(struct mail_scan *s, const struct mail_hit *h)
{
    uint64_t at, end;
    struct slice bytes = {0};
    int rc = 0;
    if (s->range_read.state == BODY_RANGE_IDLE &&
        (search_look_read(&s->matcher->look) || search_look_verdict(&s->matcher->look) != SEARCH_UNKNOWN))
        return 0;
    bytes_unref(&s->body);
    s->range_read.hint = (struct read_hint){.upcoming = upcoming, .arg = s};
    if (search_look_wants(&s->matcher->look, &at, &end))
        rc = body_range_read(&s->range_read, s->services, &h->hash, at,
                             end - at < BODY_PIECE ? (size_t)(end - at) : BODY_PIECE, &s->body, &bytes);
    if (rc == 0)
        search_look_give(&s->matcher->look, at, bytes);
    s->is_reading = rc == 0 || rc == ERR_BUSY;
    s->unreadable += rc == ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static int candidates_filter(struct mail_scan *s)
{
    int64_t deadline_ms = clock_steady_ms() + TEXT_STEP_MS;
    int rc = 0;
    while (rc == 0 && s->next < s->candidate_n && clock_steady_ms() < deadline_ms) {
        const struct mail_hit *h = &s->hit[s->next];
        CRASH_MESSAGE(.hash = h->hash);
        if (s->is_reading)
            rc = text_continue(s, h);
        else
            text_begin(s, h);
        enum search_verdict v = search_look_verdict(&s->matcher->look);
        s->is_reading &= v == SEARCH_UNKNOWN;
        if (v == SEARCH_YES || (s->in_queue && v == SEARCH_UNKNOWN && !s->is_reading))
            s->hit[s->kept_n++] = *h;
        s->next += !s->is_reading;
    }
    return rc;
}

int mail_scan_step(struct mail_scan *s)
{
    int rc = 0;
    s->hit_n = 0;
    if (s->next == s->candidate_n) {
        s->next = s->candidate_n = s->kept_n = 0;
        arena_reset(&s->arena);
        rc = candidates_find(s);
    }
    if (!s->query.text)
        s->next = s->kept_n = s->candidate_n;
    else if (rc == 0)
        rc = candidates_filter(s);
    if (rc == 0 && s->next == s->candidate_n) {
        for (unsigned i = 0; s->in_queue && i < s->kept_n; i++)
            if (s->waiting_matched++ < WAITING_NAMED_MAX)
                buf_printf(&s->waiting_ids, " %llu", (unsigned long long)s->hit[i].queue_item);
        s->hit_n = s->in_queue ? 0 : s->kept_n;
        s->done = s->walk_done;
    }
    return s->range_read.state == BODY_RANGE_WANTED ? 0 : rc;
}

void mail_scan_submit(struct mail_scan *s, struct compute_job *job)
{
    body_range_submit(&s->range_read, s->services, job);
}

void mail_scan_close(struct mail_scan *s)
{
    if (s->matcher)
        matcher_free(s->matcher);
    bytes_unref(&s->body);
    body_range_close(&s->range_read);
    mail_query_close(&s->query);
    arena_close(&s->arena);
    mem_free(s->mailboxes.id);
    mem_free(s->accounts);
    mem_free(s->domain);
    buf_close(&s->waiting_ids);
}
