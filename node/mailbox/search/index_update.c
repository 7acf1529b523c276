/*   load the message map ─► refresh it ─► list what lacks a document ─► enough for a batch?
 *      ─► remove purged mail ─► index local bodies ─► copy from a node, or read the bucket ─► commit
 *
 * The map may say that a document is missing which is there, never the reverse. */
#include "node/mailbox/search/index_update.h"

#include "base/auto.h"
#include "base/clock.h"
#include "node/mailbox/search/indexer.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/message_map.h"
#include "node/mailbox/search/texts/texts.h"
#include "store/hidden.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    TURN_MS = 6000, /* the parser idles during the last commit of each turn */
    COMMIT_BYTES = 4 << 20,
    MAP_SHARE = 2048, /* each batch rewrites the map, so it grows by one for this many messages */
    LISTED = 256,
    SHARED_REFS = 16,              /* a content that so many messages have is shared */
    UNINDEXED_MAX = 256,           /* messages of an account that has no file */
    COPY_MESSAGES_MIN = 1000,      /* fewer local bodies are indexed without asking other nodes */
    BUCKET_READ_BYTES = 256 << 10, /* copying this much from a node is preferred to one read of the bucket */
    BUCKET_READ_MS = 2,            /* the rate limit: 500 messages a second */
};

/* The documents of one commit. */
struct batch {
    struct buf documents; /* each: content 8, part 1, length 4, document */
    size_t messages;
};

struct update {
    struct index_context *context;
    struct services *services;
    struct index_status *status;
    struct index_turn *turn;
    struct fts *fts;   /* NULL: there is no file yet */
    struct buf stored; /* the map in the file */
    struct message_map map;
    struct number_map live;  /* for a sweep: the contents of the account */
    struct map_entry **todo; /* by content */
    size_t todo_n, fetching;
    struct buf document;
    struct batch parsed, writing;
    pthread_t writer; /* while has_writer, it owns `fts`, `writing` and `write_status` */
    int write_status;
    int64_t end_ms;
    bool sweeps, is_replaced, has_writer;
};

static bool mailbox_count(void *arg, const struct store_mailbox *m)
{
    struct account_totals *t = arg;
    t->arrivals += m->id ? m->uidnext - 1 : 0;
    t->departures += m->id << 32;
    return true;
}

int account_totals_get(struct store_view *v, uint64_t account, struct account_totals *totals_r)
{
    struct store_account a;
    int rc = store_account_get_any(v, account, &a);
    if (rc)
        return rc;
    *totals_r = (struct account_totals){.messages = a.messages};
    store_mailbox_each(v, account, mailbox_count, totals_r);
    if (message_map_is_provisional(v,
                                   account)) /* UIDNEXT precedes the messages. The offset makes the switch a change */
        totals_r->arrivals = a.messages + UINT32_MAX;
    totals_r->departures += totals_r->arrivals - a.messages - (a.kept_messages - a.discarded_messages);
    return 0;
}

uint64_t index_batch_size(uint64_t messages)
{
    return messages / MAP_SHARE > INDEX_BATCH ? messages / MAP_SHARE : INDEX_BATCH;
}

static bool is_over(const struct update *u)
{
    return atomic_load(&u->context->is_stopped) || clock_steady_ms() > u->end_ms;
}

/* ---- the file ---- */

static int file_open(struct update *u)
{
    char path[PATH_MAX];
    texts_path(u->services->texts, u->turn->account, path);
    return fts_open(path, FTS_WRITE, &u->fts);
}

static int map_load(struct update *u)
{
    if (texts_size(u->services->texts, u->turn->account) == 0)
        return 0;
    int rc = file_open(u);
    if (rc == 0)
        rc = fts_state(u->fts, &u->stored);
    return rc ? rc : message_map_decode(buf_slice(&u->stored), &u->map);
}

static int map_store(struct update *u)
{
    struct buf encoded = {0};
    message_map_encode(&u->map, &encoded);
    int rc = slice_eq(buf_slice(&encoded), buf_slice(&u->stored)) ? 0 : fts_state_set(u->fts, buf_slice(&encoded));
    buf_close(&u->stored);
    u->stored = encoded;
    return rc;
}

/* The map is committed first, because it must never list a document that is gone. todo_list clears the flags of the others. */
static int outdated_discard(struct update *u)
{
    int rc = fts_has_outdated(u->fts);
    if (rc <= 0)
        return rc;
    for (size_t i = 0; i < u->map.n; i++)
        u->map.entries[i].flags |= MAP_LACKS_MESSAGE | (u->services->attached ? MAP_LACKS_ATTACHED : 0);
    u->map.head.is_building = true;
    if ((rc = map_store(u)) || (rc = fts_commit(u->fts)))
        return rc;
    return fts_discard_outdated(u->fts);
}

static int file_create(struct update *u)
{
    texts_directory_make(u->services->texts);
    u->map.head.is_building = true;
    int rc = file_open(u);
    return rc ? rc : map_store(u);
}

static int maintain(struct update *u, enum fts_work work)
{
    int rc = 1;
    while (rc > 0)
        rc = atomic_load(&u->context->is_stopped) ? ERR_CANCELED : fts_maintain(u->fts, work);
    return rc;
}

static int batch_commit(struct update *u, struct batch *b)
{
    int rc = 0;
    for (struct reader in = {.in = buf_slice(&b->documents)}; rc == 0 && in.in.n > 0;) {
        uint64_t content = read_u64(&in);
        enum fts_part part = read_u8(&in);
        rc = fts_add(u->fts, content, part, read_bytes(&in, SIZE_MAX));
    }
    if (rc || (rc = fts_commit(u->fts)))
        return rc;
    counter_add(u->context->indexed, b->messages);
    buf_truncate(&b->documents, 0);
    b->messages = 0;
    return maintain(u, FTS_INVERT);
}

static void *writer_run(void *arg)
{
    struct update *u = arg;
    pthread_setname_np(pthread_self(), "index-writer");
    u->write_status = batch_commit(u, &u->writing);
    return NULL;
}

static int writer_wait(struct update *u)
{
    if (u->has_writer)
        pthread_join(u->writer, NULL);
    u->has_writer = false;
    return u->write_status;
}

/* Commits on a second thread, which inherits this one's low priority, while the next batch is parsed. */
static int commit_begin(struct update *u)
{
    int rc = writer_wait(u);
    if (rc)
        return rc;
    const struct batch empty = u->writing;
    u->writing = u->parsed;
    u->parsed = empty;
    u->has_writer = pthread_create(&u->writer, NULL, writer_run, u) == 0;
    return u->has_writer ? 0 : batch_commit(u, &u->writing);
}

static int commit(struct update *u)
{
    int rc = writer_wait(u);
    return rc ? rc : batch_commit(u, &u->parsed);
}

/* ---- what is to be done ---- */

static bool kept_note(void *arg, const struct store_kept *k)
{
    number_map_add(arg, k->email_id, 0);
    return true;
}

static int map_refresh(struct update *u, struct store_view *v)
{
    struct store_account a;
    struct account_totals *totals = &u->status->totals;
    if (store_account_get_any(v, u->turn->account, &a) || account_totals_get(v, a.id, totals))
        return ERR_CANCELED;
    if (!u->fts)
        u->map.head =
            (struct map_head){a.created_ms, attached_mark(u->services->attached), .swept = totals->departures};
    if (u->map.head.created_ms != a.created_ms)
        return ERR_VERSION;
    uint32_t flags = MAP_LACKS_MESSAGE | (u->services->attached ? MAP_LACKS_ATTACHED : 0);
    u->status->unmapped = (uint32_t)message_map_refresh(&u->map, v, a.id, flags);
    /* The messages of a deleted mailbox are nowhere to be seen until they have become retained mail. */
    u->sweeps = u->turn->sweeps && u->map.head.swept != totals->departures && !store_kept_left(v, &a);
    if (u->sweeps)
        store_kept_each(v, &a, &(struct store_kept){0}, true, kept_note, &u->live);
    return 0;
}

static int content_compare(const void *a, const void *b)
{
    uint64_t x = (*(struct map_entry *const *)a)->content;
    uint64_t y = (*(struct map_entry *const *)b)->content;
    return x < y ? -1 : x > y;
}

/* Moved, copied and undeleted messages have their documents already. */
static int present_clear(struct update *u, enum fts_part part, uint32_t flags)
{
    uint64_t present[LISTED];
    int n = LISTED;
    int at = n;
    for (size_t i = 0; u->fts && i < u->todo_n && n > 0; i++) {
        struct map_entry *e = u->todo[i];
        if (!(e->flags & flags))
            continue;
        while (at < n && present[at] < e->content)
            at++;
        if (at == n) {
            n = fts_list(u->fts, part, e->content - 1, present, LISTED);
            at = 0;
        }
        if (n > 0 && present[at] == e->content)
            e->flags &= ~flags;
    }
    return n < 0 ? n : 0;
}

static int todo_list(struct update *u)
{
    u->todo = mem_alloc((u->map.n + 1) * sizeof(struct map_entry *));
    for (size_t i = 0; i < u->map.n; i++)
        if (u->map.entries[i].flags)
            u->todo[u->todo_n++] = &u->map.entries[i];
    qsort(u->todo, u->todo_n, sizeof(struct map_entry *), content_compare);
    int rc = present_clear(u, FTS_MESSAGE, MAP_LACKS_MESSAGE | MAP_IN_BUCKET);
    return rc ? rc : present_clear(u, FTS_ATTACHED, MAP_LACKS_ATTACHED);
}

static uint32_t todo_count(const struct update *u, uint32_t flags)
{
    uint32_t n = 0;
    for (size_t i = 0; i < u->todo_n; i++)
        n += (u->todo[i]->flags & flags) != 0;
    return n;
}

/* Changes all entries of the content that todo[i] is the first of. */
static void todo_mark(struct update *u, size_t i, uint32_t set, uint32_t clear)
{
    for (uint64_t content = u->todo[i]->content; i < u->todo_n && u->todo[i]->content == content; i++)
        u->todo[i]->flags = (u->todo[i]->flags | set) & ~clear;
}

static bool needs_local_body(const struct map_entry *e)
{
    return (e->flags & (MAP_LACKS_MESSAGE | MAP_IN_BUCKET)) == MAP_LACKS_MESSAGE;
}

static uint64_t oldest_from(const struct update *u, size_t i)
{
    while (i < u->todo_n && !needs_local_body(u->todo[i]))
        i++;
    return i < u->todo_n ? u->todo[i]->content : 0;
}

/* ---- removing ---- */

static int documents_remove(struct update *u, enum fts_part part, const struct number_map *except)
{
    uint64_t contents[LISTED];
    unsigned removed = 0;
    int n;
    for (uint64_t after = 0; (n = fts_list(u->fts, part, after, contents, LISTED)) > 0; after = contents[n - 1])
        for (int i = 0; i < n; i++) {
            if (number_map_get(except, contents[i], NULL))
                continue;
            int rc = fts_remove(u->fts, contents[i], part);
            if (rc || (++removed % LISTED == 0 && (rc = commit(u))))
                return rc;
        }
    return n;
}

static int sweep(struct update *u)
{
    int64_t begun_us = clock_thread_us();
    for (size_t i = 0; i < u->map.n; i++)
        number_map_add(&u->live, u->map.entries[i].content, 0);
    int rc = documents_remove(u, FTS_MESSAGE, &u->live);
    if (rc == 0)
        rc = documents_remove(u, FTS_ATTACHED, &u->live);
    u->map.head.swept = u->status->totals.departures;
    u->turn->sweep_us = 1 + clock_thread_us() - begun_us;
    return rc;
}

static int purge(struct update *u)
{
    int rc = fts_needs_purge(u->fts);
    if (rc > 0 && (u->turn->next != INDEX_MORE || u->turn->only_removes)) { /* otherwise more may be replaced */
        rc = maintain(u, u->turn->purges ? FTS_PURGE : FTS_TIDY);
        rc = rc ? rc : fts_needs_purge(u->fts);
    }
    u->status->needs_purge = rc > 0;
    return rc < 0 ? rc : 0;
}

/* The text of attachments is another one now, or there is none. */
static int converter_change(struct update *u)
{
    for (size_t i = 0; i < u->map.n; i++) {
        u->map.entries[i].flags &= ~(uint32_t)MAP_LACKS_ATTACHED;
        u->map.entries[i].flags |= u->services->attached ? MAP_LACKS_ATTACHED : 0;
    }
    u->map.head.converter = attached_mark(u->services->attached);
    u->turn->is_forced = true;
    return documents_remove(u, FTS_ATTACHED, &(struct number_map){0});
}

/* ---- adding ---- */

static int source_open(const struct update *u, size_t i, struct document_source *source_r)
{
    const struct map_entry *e = u->todo[i];
    *source_r = (struct document_source){
        .services = u->services,
        .content = e->content,
        .job = {.account = u->turn->account, .mailbox = message_map_mailbox(&u->map, e), .uid = e->uid}};
    return document_source_open(source_r);
}

/* A message that cannot be read or parsed keeps its flag, and is no error. */
static int document_add(struct update *u, size_t i, struct document_source *d, enum fts_part part)
{
    struct index_context *c = u->context;
    int rc = part == FTS_MESSAGE ? document_of_message(d, &c->cache, &u->document)
                                 : document_of_attachments(d, &u->document);
    if (rc)
        return rc == PARSER_DOWN || rc == ERR_CANCELED ? rc : 0;
    todo_mark(u, i, 0, part == FTS_MESSAGE ? MAP_LACKS_MESSAGE | MAP_IN_BUCKET : MAP_LACKS_ATTACHED);
    if (buf_len(&u->document) == 0)
        return 0;
    u->turn->has_added = true;
    bool may_rest = c->behind && !u->turn->is_urgent && d->content > c->horizon;
    if (may_rest && d->is_cached)
        behind_step(c->behind);
    else if (may_rest)
        behind_step_delegated(c->behind, d->job.preempted);
    u->parsed.messages += part == FTS_MESSAGE;
    buf_put_u64(&u->parsed.documents, d->content);
    buf_put_u8(&u->parsed.documents, (uint8_t)part);
    buf_put_bytes(&u->parsed.documents, buf_slice(&u->document));
    return buf_len(&u->parsed.documents) >= COMMIT_BYTES ? commit_begin(u) : 0;
}

static int local_add(struct update *u, size_t i)
{
    AUTO(document_source) d;
    int rc = 0;
    if (source_open(u, i, &d) == 0) {
        if (needs_local_body(u->todo[i]) && d.is_in_bucket)
            todo_mark(u, i, MAP_IN_BUCKET, 0);
        if (needs_local_body(u->todo[i]))
            rc = document_add(u, i, &d, FTS_MESSAGE);
        if (rc == 0 && u->todo[i]->flags & MAP_LACKS_ATTACHED)
            rc = document_add(u, i, &d, FTS_ATTACHED);
    }
    return rc;
}

static int locals_add(struct update *u)
{
    size_t i = 0;
    int rc = 0;
    for (; rc == 0 && i < u->todo_n && !is_over(u); i++) {
        if (!u->turn->has_added) /* or every turn could end among the same messages that still have to wait */
            u->end_ms = clock_steady_ms() + TURN_MS;
        if (needs_local_body(u->todo[i]) || u->todo[i]->flags & MAP_LACKS_ATTACHED)
            rc = local_add(u, i);
    }
    u->status->oldest = oldest_from(u, i);
    if (i < u->todo_n)
        u->turn->next = INDEX_MORE;
    return rc;
}

static size_t upcoming_list(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct update *u = arg;
    size_t n = 0;
    for (size_t i = u->fetching + 1; i < u->todo_n && n < READ_HINT_MAX; i++) {
        AUTO(document_source) d = {};
        if (u->todo[i]->flags & MAP_IN_BUCKET && source_open(u, i, &d) == 0)
            next_r[n++] = d.job.hash;
    }
    return n;
}

static int fetched_add(struct update *u)
{
    AUTO(document_source) d;
    int rc = 0;
    if (source_open(u, u->fetching, &d) == 0) {
        d.hint = (struct read_hint){.upcoming = upcoming_list, .arg = u};
        rc = document_add(u, u->fetching, &d, FTS_MESSAGE);
        counter_add(u->context->fetched, d.is_in_bucket && !d.is_cached && !d.has_fetch_failed);
        u->context->is_bucket_failing = d.has_fetch_failed;
    } else {
        todo_mark(u, u->fetching, 0, MAP_IN_BUCKET);
    }
    return rc;
}

/* After a failure it continues with the next message, so that a damaged pack does not hold up the others. */
static int bucket_add(struct update *u)
{
    struct index_context *c = u->context;
    int64_t due_ms = clock_steady_ms();
    int64_t end_ms = due_ms + c->bucket_ms;
    for (; u->fetching < u->todo_n; u->fetching++) {
        const struct map_entry *e = u->todo[u->fetching];
        if (!(e->flags & MAP_IN_BUCKET) || e->content <= u->status->cursor)
            continue;
        if (!c->may_read_bucket || atomic_load(&c->is_stopped)) {
            u->turn->next = INDEX_BUCKET;
            return 0;
        }
        u->status->cursor = e->content;
        int rc = fetched_add(u);
        if (rc)
            return rc;
        due_ms += BUCKET_READ_MS;
        if (clock_steady_ms() < due_ms)
            usleep(BUCKET_READ_MS * 1000);
        c->bucket_ms = end_ms - clock_steady_ms();
        c->may_read_bucket = !c->is_bucket_failing && c->bucket_ms > 0;
    }
    u->status->cursor = 0;
    return 0;
}

/* ---- other nodes ---- */

/* About the messages that have the flag. */
static enum peers_outcome peers_consult(struct update *u, uint32_t flag)
{
    struct index_need need = {
        .account = u->turn->account, .is_in_bucket = flag == MAP_IN_BUCKET, .shunned = u->status->shunned};
    uint64_t n = todo_count(u, flag);
    if (u->status->has_copied || n * BUCKET_READ_BYTES < texts_size(u->services->texts, need.account))
        return PEERS_NONE;
    for (size_t i = 0, seen = 0; i < u->todo_n; i++)
        if (u->todo[i]->flags & flag && seen++ % (n / INDEX_SAMPLE_MAX + 1) == 0)
            need.sample[need.sample_n++] = u->todo[i]->content;
    enum peers_outcome outcome = index_peers_consult(u->context->peers, &need, u->context->spare_bytes);
    if (outcome == PEERS_COPIED) {
        u->is_replaced = u->status->has_copied = true;
        u->status->source = need.source;
        u->status->cursor = 0;
        u->turn->next = INDEX_MORE;
    }
    return outcome;
}

static int copy_install(struct update *u)
{
    fts_close(&u->fts);
    int rc = texts_install(u->services->texts, u->turn->account);
    counter_add(u->context->copied, rc == 0);
    counter_add(u->context->indexed, rc ? 0 : todo_count(u, MAP_LACKS_MESSAGE));
    return rc;
}

/* ---- the turn ---- */

static int documents_add(struct update *u)
{
    if (u->turn->only_removes) {
        u->turn->next = u->todo_n > 0 ? INDEX_MORE : INDEX_IDLE;
        return 0;
    }
    int rc = locals_add(u);
    if (rc || u->turn->next == INDEX_MORE || todo_count(u, MAP_IN_BUCKET) == 0)
        return rc;
    if ((rc = commit(u)))
        return rc;
    enum peers_outcome outcome = peers_consult(u, MAP_IN_BUCKET);
    if (outcome == PEERS_WAIT)
        u->turn->next = INDEX_RETRY;
    return outcome == PEERS_NONE ? bucket_add(u) : 0;
}

static int batch_write(struct update *u)
{
    if (!u->fts && u->todo_n >= COPY_MESSAGES_MIN && peers_consult(u, MAP_LACKS_MESSAGE) == PEERS_COPIED)
        return copy_install(u);
    int rc = u->fts ? 0 : file_create(u);
    if (rc == 0 && u->sweeps)
        rc = sweep(u);
    u->end_ms = clock_steady_ms() + TURN_MS;
    if (rc || (rc = documents_add(u)) || (rc = writer_wait(u)))
        return rc;
    if (u->is_replaced)
        return copy_install(u);
    u->map.head.is_building = u->turn->next != INDEX_IDLE;
    u->status->unmapped = u->status->shared = 0;
    u->status->backlog = todo_count(u, MAP_LACKS_MESSAGE | MAP_LACKS_ATTACHED);
    u->status->in_bucket = todo_count(u, MAP_IN_BUCKET);
    if (u->turn->next == INDEX_IDLE && u->status->backlog > 0)
        u->turn->next = INDEX_RETRY;
    rc = map_store(u);
    return rc ? rc : commit(u);
}

/* A post to a list would be indexed once for each member, which costs more than the searches that read it. */
static uint32_t shared_count(const struct update *u)
{
    uint32_t n = 0;
    for (size_t i = 0; !u->fts && u->todo_n < UNINDEXED_MAX && i < u->todo_n && n + INDEX_BATCH < UNINDEXED_MAX; i++) {
        AUTO(document_source) d;
        n += source_open(u, i, &d) == 0 && d.refs >= SHARED_REFS;
    }
    return n;
}

static bool is_due(const struct update *u)
{
    const struct index_status *s = u->status;
    return u->sweeps || u->map.head.is_building || u->todo_n > s->unmapped ||
           (u->turn->is_forced && (u->fts || u->todo_n > 0)) || s->unmapped >= s->shared + index_batch_size(u->map.n) ||
           (s->oldest && s->oldest <= u->context->horizon);
}

static int update_run(struct update *u)
{
    struct store_view *v;
    int rc = map_load(u);
    if (rc == 0 && u->fts)
        rc = outdated_discard(u);
    if (rc || store_view_open(u->services->store, &v))
        return rc ? rc : ERR_CANCELED;
    rc = map_refresh(u, v);
    store_view_close(&v);
    if (rc == 0 && u->map.head.converter != attached_mark(u->services->attached))
        rc = converter_change(u);
    if (rc || (rc = todo_list(u)))
        return rc;
    u->status->oldest = oldest_from(u, 0);
    u->status->shared = u->status->unmapped < INDEX_BATCH ? 0 : shared_count(u);
    if (is_due(u))
        rc = batch_write(u);
    else
        u->status->backlog = u->status->in_bucket = 0;
    u->status->swept = u->map.head.swept;
    u->status->has_copied &= u->is_replaced || u->status->in_bucket > 0 || u->turn->next == INDEX_MORE;
    if (rc || !u->fts || (rc = purge(u)))
        return rc;
    return u->turn->only_removes ? 0 : maintain(u, FTS_INVERT); /* finishes what a crash has interrupted */
}

int index_turn_run(struct index_context *c, struct index_status *status, struct index_turn *turn)
{
    struct index_status next = *status;
    struct update u = {.context = c, .services = c->services, .status = &next, .turn = turn};
    int rc = update_run(&u);
    if (rc == 0)
        *status = next;
    (void)writer_wait(&u); /* after an error */
    fts_close(&u.fts);
    buf_close(&u.parsed.documents);
    buf_close(&u.writing.documents);
    buf_close(&u.stored);
    buf_close(&u.document);
    message_map_close(&u.map);
    number_map_close(&u.live);
    mem_free(u.todo);
    return rc;
}
