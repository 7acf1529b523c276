/* Email/query and Email/queryChanges (RFC 8621 sections 4.4 and 4.5). On the request's coroutine.
 *
 * A query by receivedAt is *streamed*: it follows the JMAP index, and ends with its window. So does a mailbox by snoozedUntil,
 * latest first. Any other is sorted as a whole. */
#include "base/crash_generation.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/email_scan.h"
#include "node/frontend/jmap/snooze.h"
#include "node/frontend/jmap/sorter.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/order.h"
#include "protocol/mime/sort_key.h"

const struct jmap_field jmap_email_query_args[] = {{.name = "collapseThreads", .kind = JMAP_BOOLEAN}, {0}};

enum {
    BY_RECEIVED,
    BY_SIZE,
    BY_FROM,
    BY_TO,
    BY_SUBJECT,
    BY_SENT,
    BY_SNOOZE,
    BY_KEYWORD,
    BY_SOME_KEYWORD,
    BY_ALL_KEYWORD
};
const char *const jmap_email_sorts[] = {
    [BY_RECEIVED] = "receivedAt",
    [BY_SIZE] = "size",
    [BY_FROM] = "from",
    [BY_TO] = "to",
    [BY_SUBJECT] = "subject",
    [BY_SENT] = "sentAt",
    [BY_SNOOZE] = "snoozedUntil",
    [BY_KEYWORD] = "hasKeyword",
    [BY_SOME_KEYWORD] = "someInThreadHaveKeyword",
    [BY_ALL_KEYWORD] = "allInThreadHaveKeyword",
    NULL,
};

struct query {
    struct jmap_call *call;
    struct jmap_query *frame;
    struct email_filter filter;
    struct keyword_test keywords[JMAP_COMPARATORS_MAX];
    bool collapses, is_streamed;
    bool newest_first;         /* also the order of Emails that the comparators find equal */
    bool uses_threads;         /* an Email's place depends on the keywords of others */
    struct number_map threads; /* in the results so far, if it collapses */

    struct jmap_sorter sorter;
    struct buf entries; /* struct email_entry, as the sorter numbers them */
    struct arena arena;
};

/* In jmap_call.data during /queryChanges: no changed Email that is in the results lies outside these times. */
struct horizon {
    int64_t oldest_ms, newest_ms;
};

static bool query_init(struct query *q, struct jmap_call *c, const struct jmap_query *frame)
{
    *q = (struct query){
        .call = c, .collapses = jmap_arg_true(c, "collapseThreads"), .is_streamed = true, .newest_first = true};
    for (size_t i = frame->sort_n; i-- > 0;) {
        const struct jmap_comparator *by = &frame->sort[i];
        q->is_streamed &= by->property == BY_RECEIVED;
        if (by->property == BY_RECEIVED)
            q->newest_first = !by->is_ascending;
        if (by->property < BY_KEYWORD)
            continue;
        q->keywords[i].scope = (enum keyword_scope)(by->property - BY_KEYWORD);
        q->keywords[i].keyword = json_slice(json_object_get(by->json, "keyword"));
        q->uses_threads |= by->property != BY_KEYWORD;
        if (q->keywords[i].keyword.n == 0) {
            jmap_fail(c, "invalidArguments", "a sort by %s needs a keyword", jmap_email_sorts[by->property]);
            return false;
        }
    }
    bool is_valid = email_filter_init(&q->filter, c, frame->filter);
    q->uses_threads |= q->filter.has_thread_facts;
    return is_valid;
}

static void query_close(struct query *q)
{
    email_filter_close(&q->filter);
    for (size_t i = 0; i < JMAP_COMPARATORS_MAX; i++)
        number_map_close(&q->keywords[i].threads);
    number_map_close(&q->threads);
    jmap_sorter_close(&q->sorter);
    buf_close(&q->entries);
    arena_close(&q->arena);
}

static bool is_whole_mailbox(const struct email_filter *f)
{
    return email_filter_is_range(f) && f->after_ms == INT64_MIN && f->before_ms == INT64_MAX;
}

/* ---- results ---- */

static bool is_collapsed(struct query *q, const struct email_entry *e)
{
    return q->collapses && !(number_map_add(&q->threads, e->thread, 0) && jmap_reserve(q->call, NUMBER_MAP_KEY_BYTES));
}

static bool handle_add(struct query *q, uint64_t handle)
{
    char id[EMAIL_ID_SIZE] = "";
    if (jmap_query_reads_id(q->frame))
        store_email_id(jmap_view(q->call), jmap_account(q->call), handle, id);
    return jmap_query_add(q->frame, id);
}

/* ---- streamed ---- */

static bool result_take(void *arg, const struct email_entry *e)
{
    return is_collapsed(arg, e) || handle_add(arg, e->handle);
}

static void stream(struct query *q)
{
    const struct horizon *h = jmap_query_may_stop(q->frame) ? q->call->data : NULL;
    if (h && q->newest_first && h->oldest_ms > q->filter.after_ms)
        q->filter.after_ms = h->oldest_ms;
    if (h && !q->newest_first && h->newest_ms < q->filter.before_ms)
        q->filter.before_ms = h->newest_ms + 1;
    email_scan_run(&(struct email_scan){&q->filter, q->newest_first, &q->threads, result_take, q});
}

/* ---- streamed by snoozedUntil: the mailbox's snoozes, merged with its other Emails ---- */

struct snooze_merge {
    struct query *q;
    struct email_entry snoozed; /* the next one */
    bool has_snoozed, is_over;
};

/* A snooze counts only in the list of the mailbox that it names. 0: it has none. */
static int64_t snooze_ms(const struct query *q, uint64_t handle)
{
    struct snooze_record r;
    bool has = store_snooze_get(jmap_view(q->call), jmap_account(q->call), handle, &r);
    return has && r.mailbox == q->filter.mailbox ? r.until_ms : 0;
}

static void snoozed_advance(struct snooze_merge *m)
{
    struct jmap_call *c = m->q->call;
    m->has_snoozed = store_snooze_previous(jmap_view(c), jmap_account(c), m->q->filter.mailbox, &m->snoozed);
}

static void snoozed_take(struct snooze_merge *m, int64_t from_ms)
{
    for (; !m->is_over && m->has_snoozed && m->snoozed.received_ms >= from_ms; snoozed_advance(m))
        m->is_over = !result_take(m->q, &m->snoozed) || !jmap_yield(m->q->call);
}

static bool merged_take(void *arg, const struct email_entry *e)
{
    struct snooze_merge *m = arg;
    snoozed_take(m, e->received_ms);
    m->is_over = m->is_over || (snooze_ms(m->q, e->handle) == 0 && !result_take(m->q, e));
    return !m->is_over;
}

static bool is_merged(const struct query *q)
{
    const struct jmap_comparator *by = q->frame->sort;
    return q->frame->sort_n == 1 && by->property == BY_SNOOZE && !by->is_ascending && is_whole_mailbox(&q->filter);
}

static void merge(struct query *q)
{
    struct snooze_merge m = {.q = q, .snoozed = SNOOZE_END};
    snoozed_advance(&m);
    email_scan_run(&(struct email_scan){&q->filter, true, &q->threads, merged_take, &m});
    snoozed_take(&m, INT64_MIN);
}

/* ---- sorted ---- */

static int64_t seconds_of(int64_t ms)
{
    return ms / 1000 - (ms % 1000 < 0);
}

static void summary_term_append(const struct jmap_comparator *by, const struct email_entry *e, struct slice summary,
                                struct buf *key)
{
    static const enum mime_order texts[] = {
        [BY_FROM] = MIME_ORDER_DISPLAY_FROM, [BY_TO] = MIME_ORDER_DISPLAY_TO, [BY_SUBJECT] = MIME_ORDER_SUBJECT};
    AUTO_BUF text = {};
    int64_t ms;
    int32_t day;
    if (by->property == BY_SENT) {
        sort_key_time(key, mime_summary_date(summary, &ms, &day) ? ms : e->received_ms);
        return;
    }
    mime_order_value(summary, texts[by->property], &text);
    jmap_collate(by->collation, buf_slice(&text), key);
}

static void term_append(struct query *q, size_t i, const struct email_entry *e, struct store_email *email)
{
    const struct jmap_comparator *by = &q->frame->sort[i];
    struct store_view *v = jmap_view(q->call);
    struct buf *key = &q->sorter.keys;
    struct slice summary = {0};
    size_t from = buf_len(key);
    if ((by->property == BY_SIZE || by->property >= BY_KEYWORD) && email->handle == 0)
        (void)store_email_get(v, &q->arena, jmap_account(q->call), e->handle, email);
    if (by->property == BY_RECEIVED) {
        sort_key_time(key, seconds_of(e->received_ms)); /* as the client sees it, so that the next comparator decides */
    } else if (by->property == BY_SNOOZE) {
        int64_t ms = snooze_ms(q, e->handle);
        sort_key_time(key, seconds_of(ms ? ms : e->received_ms));
    } else if (by->property == BY_SIZE) {
        sort_key_number(key, email->size);
    } else if (by->property >= BY_KEYWORD) {
        buf_append_byte(key, keyword_test_holds(q->call, &q->keywords[i], email));
    } else {
        (void)store_summary(v, store_email_content(e->handle), &summary);
        CRASH_MESSAGE(.content = store_email_content(e->handle));
        summary_term_append(by, e, crash_message_is_blocked() ? mime_opaque_empty() : summary, key);
    }
    if (!by->is_ascending)
        sort_key_reverse(key, from);
}

static bool match_keep(void *arg, const struct email_entry *e)
{
    struct query *q = arg;
    struct store_email email = {0};
    for (size_t i = 0; i < q->frame->sort_n; i++)
        term_append(q, i, e, &email);
    arena_reset(&q->arena);
    buf_append(&q->entries, e, sizeof *e);
    return jmap_sorter_add(q->call, &q->sorter, sizeof *e + 2 * sizeof e->handle);
}

/* Appends the handles of all results. */
static void results_sort(struct query *q, struct buf *out)
{
    email_scan_run(&(struct email_scan){&q->filter, q->newest_first, NULL, match_keep, q});
    const uint32_t *sorted = jmap_sorter_run(q->call, &q->sorter);
    for (uint32_t i = 0; sorted && i < q->sorter.n && jmap_yield(q->call); i++) {
        struct email_entry e;
        memcpy(&e, buf_slice(&q->entries).p + sorted[i] * sizeof e, sizeof e);
        if (!is_collapsed(q, &e))
            buf_put_u64(out, e.handle);
    }
}

static void cache_name(const struct query *q, struct buf *name)
{
    json_auto_t *what = json_pack("[O?, O?, b]", q->frame->filter, jmap_arg(q->call, "sort"), q->collapses);
    buf_printf(name, "Email/query %llx %llx ", (unsigned long long)jmap_user(q->call),
               (unsigned long long)jmap_account(q->call));
    buf_put_u64(name, crash_generation);
    jmap_json_write(what, name);
}

/* The state, and then the handles. They are cached for the next page. The text of attachments appears without a change of state, so
 * a search in bodies is not. NULL: the call has failed. */
static struct bytes *results_get(struct query *q, const struct email_state *state)
{
    struct backend *b = jmap_backend(q->call);
    AUTO_BUF name = {}, made = {};
    cache_name(q, &name);
    buf_append(&made, state->text, sizeof state->text);
    struct bytes *results = b->mailbox->order_recall(b, buf_slice(&name));
    if (!slice_eq(slice_first(bytes_slice(results), sizeof state->text), buf_slice(&made))) {
        bytes_unref(&results);
        results_sort(q, &made);
        results = jmap_failed(q->call) ? NULL : bytes_copy(buf_slice(&made));
        if (results && !q->filter.reads_bodies)
            b->mailbox->order_remember(b, buf_slice(&name), results);
    }
    return results;
}

static void sort(struct query *q)
{
    struct email_state state = {0};
    store_email_state(jmap_view(q->call), jmap_account(q->call), EMAIL_TYPE_EMAIL, &state);
    AUTO_BYTES results = results_get(q, &state);
    struct reader handles = {.in = slice_from(bytes_slice(results), sizeof state.text)};
    q->frame->has_total = true;
    q->frame->total = handles.in.n / sizeof(uint64_t);
    for (uint64_t i = 0; i < q->frame->total && handle_add(q, read_u64(&handles)) && jmap_yield(q->call); i++)
        continue;
}

/* ---- /query ---- */

static void total_look_up(struct query *q)
{
    struct email_mailbox m;
    if (!q->frame->wants_total || !is_whole_mailbox(&q->filter) ||
        store_email_mailbox_get(jmap_view(q->call), jmap_account(q->call), q->filter.mailbox, &m) != 0)
        return;
    q->frame->has_total = true;
    q->frame->total = q->collapses ? m.counts.threads : m.counts.emails;
}

void jmap_email_query(struct jmap_call *c, struct jmap_query *frame)
{
    AUTO(query) q;
    bool is_valid = query_init(&q, c, frame);
    q.frame = frame;
    if (is_valid && q.is_streamed) {
        total_look_up(&q);
        stream(&q);
    } else if (is_valid && is_merged(&q)) {
        total_look_up(&q);
        merge(&q);
    } else if (is_valid) {
        sort(&q);
    }
}

/* ---- /queryChanges ----
 *
 * is_immutable is never set: an Email that is expunged and saved again keeps its id, but not its receivedAt or its thread. */

/* False: the Email cannot be in the results. */
static bool email_read(struct query *q, uint64_t handle, struct store_email *e)
{
    arena_reset(&q->arena);
    return store_email_get(jmap_view(q->call), &q->arena, jmap_account(q->call), handle, e) == 0 &&
           email_filter_range_has(&q->filter, e);
}

static void horizon_widen(struct horizon *h, int64_t ms)
{
    h->oldest_ms = ms < h->oldest_ms ? ms : h->oldest_ms;
    h->newest_ms = ms > h->newest_ms ? ms : h->newest_ms;
}

/* Any Email of a changed thread may have moved. In a plain list, though, the thread is now represented by its first Email in the range,
 * and was by a changed one or by the first unchanged one. */
static void thread_revisit(struct query *q, uint64_t thread, struct jmap_changes *changes)
{
    AUTO_ARENA a = {};
    struct email_entry *entries;
    struct store_email e;
    bool is_plain = q->is_streamed && email_filter_is_range(&q->filter), is_first = true;
    if (!number_map_add(&q->threads, thread, 0))
        return;
    size_t n = store_thread_get(jmap_view(q->call), &a, jmap_account(q->call), thread, &entries);
    for (size_t i = 0; i < n && jmap_yield(q->call); i++) {
        if (!email_read(q, entries[q->newest_first ? n - 1 - i : i].handle, &e))
            continue;
        bool is_unchanged = !json_object_get(changes->ids, e.id);
        jmap_changes_add(changes, e.id, JMAP_UPDATED);
        if (is_first || !is_plain)
            horizon_widen(q->call->data, e.received_ms);
        is_first = false;
        if (is_plain && is_unchanged)
            break;
    }
}

static void change_revisit(struct query *q, const struct email_change *change, struct jmap_changes *changes)
{
    struct store_email e;
    if (q->collapses || q->uses_threads) {
        thread_revisit(q, change->thread, changes);
        thread_revisit(q, change->old_thread, changes);
    } else if (email_read(q, change->id, &e)) {
        horizon_widen(q->call->data, e.received_ms);
    }
}

bool jmap_email_query_affected(struct jmap_call *c, const struct jmap_query *frame, struct jmap_changes *changes)
{
    AUTO(query) q;
    struct email_changes stored = {0};
    struct horizon *h = c->data = arena_alloc(&c->arena, sizeof *h);
    *h = (struct horizon){INT64_MAX, INT64_MIN};
    bool is_known =
        query_init(&q, c, frame) && store_email_changes(jmap_view(c), &c->arena, jmap_account(c), EMAIL_TYPE_EMAIL,
                                                        slice_str(changes->since), changes->max, &stored) == 0;
    for (size_t i = 0; i < stored.n && is_known; i++) {
        change_revisit(&q, &stored.at[i], changes);
        is_known = json_object_size(changes->ids) <= JMAP_CHANGES_MAX && jmap_yield(c);
    }
    return is_known;
}
