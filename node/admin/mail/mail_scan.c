/* A step walks the metadata in one view and copies the candidates out of it. With --text, it and the following steps then read
 * those bodies that the full-text index does not rule out. */
#include "node/admin/mail/mail_scan.h"

#include "base/clock.h"
#include "node/admin/access/access_walk.h"
#include "node/admin/mail/expiry_rules.h"
#include "node/search/cold/cold_index.h"
#include "node/search/texts/attached.h"
#include "node/search/texts/texts.h"
#include "protocol/backend.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "store/domains.h"
#include "store/waiting.h"

#include <stdlib.h>

enum {
    VIEW_ROWS_MAX = 4096,     /* accounts, mailboxes and messages */
    VIEW_BYTES_MAX = 4 << 20, /* of summaries that are examined */
    BODY_PIECE = 256 * 1024,
    TEXT_STEP_MS = 10,
    DAY_MS = 24 * 3600 * 1000,
};

/* ---- metadata ---- */

struct walk {
    struct mail_scan *scan;
    struct store_view *view;
    struct store_account account;
    struct slice mailbox;
    int64_t saved_until_ms; /* in this mailbox */
    bool in_junk;
    size_t rows, bytes;
};

static bool walk_is_full(const struct walk *w)
{
    return w->rows >= VIEW_ROWS_MAX || w->bytes >= VIEW_BYTES_MAX || w->scan->candidate_n == STORE_STEP;
}

/* Returns the new candidate, or NULL if the message at the scan's position does not match. */
static struct mail_hit *examine(struct walk *w, uint64_t email_id, int64_t received_ms, uint64_t size)
{
    struct mail_scan *s = w->scan;
    struct slice summary;
    s->examined++;
    s->examined_bytes += size;
    if (received_ms < s->query.since_ms || received_ms >= s->query.until_ms ||
        store_summary(w->view, email_id, &summary))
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
                           .in_junk = w->in_junk};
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
    if (list->n == list->cap) {
        list->cap = list->cap ? 2 * list->cap : 16;
        list->id = mem_realloc(list->id, list->cap * sizeof *list->id);
    }
    list->id[list->n++] = m->id;
    return true;
}

static int by_id_descending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x < y) - (x > y);
}

static void messages_walk(struct walk *w, const struct store_mailbox *m)
{
    const struct mail_scan *s = w->scan;
    unsigned days = s->expiry_ms ? expiry_days(w->view, &w->account, m) : 0;
    w->mailbox = m->name;
    w->in_junk = m->use == USE_JUNK;
    w->saved_until_ms = days ? s->expiry_ms - (int64_t)days * DAY_MS : INT64_MAX;
    if (days || !s->expiry_ms)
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

static bool hash_take(void *arg, const struct store_content *c)
{
    *(struct body_hash *)arg = c->hash;
    return false;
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
    bool is_wanted = k->deleted_ms >= s->range.since_ms && mailbox_is_wanted(s, k->mailbox);
    struct mail_hit *h = is_wanted ? examine(w, k->email_id, k->internal_ms, k->size) : NULL;
    if (h)
        store_content_each(w->view, k->email_id - 1, hash_take, &h->hash);
    return !walk_is_full(w);
}

static bool retained_walk(struct walk *w)
{
    const struct mail_scan *s = w->scan;
    struct store_kept after = {.modseq = s->position.modseq, .uid = s->position.uid};
    if (after.modseq == 0)
        after.modseq = s->range.first_index * ENTRY_COMMANDS_MAX;
    if (w->account.kept_messages)
        store_kept_each(w->view, &w->account, &after, false, retained_visit, w);
    return !walk_is_full(w);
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

static bool account_collect(void *ids, struct attribute_owner owner, struct slice name)
{
    (void)name;
    if (owner.kind == OWNER_ACCOUNT)
        buf_append(ids, &owner.account, sizeof owner.account);
    return true;
}

static int by_id_ascending(const void *a, const void *b)
{
    return by_id_descending(b, a);
}

/* So that the scan of a confined principal does not visit the accounts of other domains. */
static void accounts_confine(struct mail_scan *s, struct store_view *v)
{
    struct buf ids = {0};
    access_owner_each(v, s->principal, SLICE_LITERAL(""), account_collect, &ids);
    s->account_n = buf_len(&ids) / sizeof *s->accounts;
    s->accounts = mem_zalloc((s->account_n + 1) * sizeof *s->accounts);
    struct slice found = buf_slice(&ids);
    if (found.p)
        memcpy(s->accounts, found.p, found.n);
    qsort(s->accounts, s->account_n, sizeof *s->accounts, by_id_ascending);
    buf_close(&ids);
}

static bool account_enter(struct walk *w, uint64_t account)
{
    const struct mail_scan *s = w->scan;
    w->rows++;
    if (store_account_get(w->view, account, &w->account) ||
        (s->principal && !access_manages(w->view, s->principal, &w->account)))
        return false;
    struct slice address = w->account.address;
    /* Either name may be an alias: during a rename, some users still have the old one. */
    return !s->domain || slice_eq(store_domain_primary(w->view, slice_from(address, slice_find(address, '@') + 1)),
                                  store_domain_primary(w->view, slice_str(s->domain)));
}

/* Excess copies do not count: they only wait for their bounce. */
static bool waiting_count(void *arg, const struct store_queue_destination *d)
{
    struct walk *w = arg;
    struct mail_scan *s = w->scan;
    char name[WAITING_DESTINATION_SIZE];
    uint64_t account = waiting_account(d->name);
    if (slice_eq(d->name, waiting_destination(account, false, name)) &&
        (!s->accounts || bsearch(&account, s->accounts, s->account_n, sizeof account, by_id_ascending)) &&
        account_enter(w, account))
        s->waiting += d->waiting + d->held + d->leased;
    return true;
}

static int candidates_find(struct mail_scan *s)
{
    struct walk w = {.scan = s};
    int rc = store_view_open(s->services->store, &w.view);
    if (rc)
        return rc;
    if (!s->accounts && s->principal && access_is_confined(s->principal))
        accounts_confine(s, w.view);
    if (!s->begun && !s->junk_only && !s->retained && !s->expiry_ms)
        store_queue_destination_from(w.view, SLICE_LITERAL(WAITING_PREFIX), SLICE_LITERAL(""), waiting_count, &w);
    s->begun = true;
    while (!s->walk_done && !walk_is_full(&w)) {
        if (s->account_done || s->position.account == 0)
            s->position = (struct mail_position){.account = account_next(&w)};
        s->walk_done = s->position.account == 0;
        s->account_done = s->walk_done || !account_enter(&w, s->position.account) ||
                          (s->retained ? retained_walk : mailboxes_walk)(&w);
    }
    store_view_close(&w.view);
    return 0;
}

/* ---- text ---- */

/* Candidates of a mailbox come by ascending UID, so its index is read once, front to back. */
static bool index_find(struct mail_scan *s, const struct mail_hit *h, struct grams_entry *entry_r)
{
    if (!s->services->texts || s->retained || s->grams.n == 0)
        return false;
    for (bool is_fresh = false;; is_fresh = true) {
        if (s->index_mailbox == h->at.mailbox) {
            for (struct slice rest = s->index_entries; grams_entry_read(&rest, entry_r); s->index_entries = rest)
                if (entry_r->uid >= h->at.uid)
                    return entry_r->uid == h->at.uid && entry_r->hash == grams_hash(&h->hash);
            if (is_fresh || !s->index_block)
                return false;
        }
        bytes_unref(&s->index_block);
        s->index_mailbox = h->at.mailbox;
        s->index_block = texts_read(s->services->texts, h->at.mailbox, h->at.uid, &s->index_entries);
        if (!s->index_block)
            s->index_entries = slice_make(NULL, 0);
    }
}

static void attachments_search(struct mail_scan *s, const struct mail_hit *h)
{
    struct slice bits, text;
    struct bytes *file = s->services->attached ? attached_read(s->services->attached, &h->hash, &bits, &text) : NULL;
    if (file) {
        text_match_feed(&s->query.text_term.match, text);
        text_match_break(&s->query.text_term.match);
    }
    bytes_unref(&file);
}

static bool is_ruled_out(const struct mail_scan *s, const struct grams_entry *e)
{
    return !grams_may_have(e->header, &s->grams) && !grams_may_have(e->rest, &s->grams);
}

static bool cold_is_ruled_out(const struct mail_scan *s, const struct mail_hit *h)
{
    struct grams_entry entry;
    struct bytes *stored = cold_index_get(s->services->cold_index, &h->hash, COLD_GRAMS);
    struct slice in = bytes_slice(stored);
    bool ruled_out = grams_entry_read(&in, &entry) && is_ruled_out(s, &entry);
    bytes_unref(&stored);
    return ruled_out;
}

/* Leaves s->text NULL if the body need not be read. */
static void text_begin(struct mail_scan *s, const struct mail_hit *h)
{
    struct mail_term *term = &s->query.text_term;
    struct grams_entry entry;
    bool is_indexed = index_find(s, h, &entry);
    text_match_begin(&term->match, term->keys);
    if (!is_indexed || entry.attachments)
        attachments_search(s, h);
    if ((is_indexed && is_ruled_out(s, &entry)) || cold_is_ruled_out(s, h))
        return;
    if (term->match.missing && mime_summary_check(h->summary) == 0)
        s->text = text_scan_new(h->size, h->summary, &(struct text_wanted){.all = &term->match});
}

/* Searches one piece of the body. Frees s->text at its end. */
static int text_continue(struct mail_scan *s, const struct mail_hit *h)
{
    uint64_t at, end;
    struct slice bytes;
    if (s->range_read.state == BODY_RANGE_IDLE && !text_scan_next(s->text, BODY_PIECE)) {
        text_scan_free(&s->text);
        return 0;
    }
    if (!text_scan_wants(s->text, &at, &end))
        return 0;
    bytes_unref(&s->body);
    int rc = body_range_read(&s->range_read, s->services, &h->hash, at,
                             end - at < BODY_PIECE ? (size_t)(end - at) : BODY_PIECE, &s->body, &bytes);
    if (rc == 0)
        text_scan_give(s->text, at, bytes);
    else if (rc != ERR_BUSY)
        text_scan_free(&s->text);
    s->unreadable += rc == ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static int candidates_filter(struct mail_scan *s)
{
    int64_t deadline_ms = clock_steady_ms() + TEXT_STEP_MS;
    int rc = 0;
    grams_key_make(&s->grams, slice_str(s->query.text));
    while (rc == 0 && s->next < s->candidate_n && clock_steady_ms() < deadline_ms) {
        const struct mail_hit *h = &s->hit[s->next];
        CRASH_MESSAGE(.hash = h->hash);
        if (s->text)
            rc = text_continue(s, h);
        else
            text_begin(s, h);
        if (s->text)
            continue;
        if (text_match_has(&s->query.text_term.match, 0))
            s->hit[s->kept_n++] = *h;
        s->next++;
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
        s->hit_n = s->kept_n;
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
    text_scan_free(&s->text);
    bytes_unref(&s->body);
    bytes_unref(&s->index_block);
    body_range_close(&s->range_read);
    mail_query_close(&s->query);
    arena_close(&s->arena);
    mem_free(s->mailboxes.id);
    mem_free(s->accounts);
    mem_free(s->domain);
}
