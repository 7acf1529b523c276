#include "node/search/indexer.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/search/cold/cold_index.h"
#include "node/search/texts/texts.h"
#include "node/runtime/body_source.h"
#include "node/runtime/behind.h"
#include "node/runtime/rounds.h"
#include "node/sandbox/parsers.h"
#include "protocol/mime/grams.h"
#include "store/tiering.h"

enum {
    REST_S = 5,
    LEVEL_MS = 60 * 1000,  /* between rounds while the state stands still: a file may have been found damaged */
    SHARE = 50,            /* of a processor, for looking whether there is anything to do */
    MESSAGES = 1024,       /* that are listed at once */
    TURN = 16 * MESSAGES,  /* a mailbox's, before the others have theirs */
    TOLD_FROM = 10 * 1000, /* messages; fewer are no news */
};

struct message {
    uint64_t size, email_id;
    struct body_hash hash;
    uint32_t uid;
};

struct mailbox {
    uint64_t id;
    uint32_t exists, uidnext;
};

struct indexer {
    struct services *services;
    struct rounds rounds;
    struct behind behind;
    bool has_thread;
    uint64_t reserve, missing;  /* missing: bodies, at the last look */
    int64_t next_us, making_us; /* making: processor time of a round that went into messages */
    uint64_t level_index;       /* the state's, when the last round began */
    int64_t level_until_ms;
    uint64_t octets;      /* of the index, as they are counted */
    struct counter *made; /* messages */
    struct mailbox *mailboxes;
    size_t mailbox_n, mailbox_cap;
    /* Of the mailbox that is being read: */
    uint64_t account;
    struct message messages[MESSAGES];
    unsigned message_n;
    bool is_tiering;
    struct buf summary, entry, entries;
    uint32_t first, count; /* in entries */
    struct parser_job job;
    struct blob_range piece; /* of the job's message */
};

static bool is_stopped(struct indexer *i)
{
    return i->has_thread && rounds_stopped(&i->rounds);
}

static struct store_view *view_open(struct indexer *i)
{
    struct store_view *v;
    return store_view_open(i->services->store, &v) ? NULL : v;
}

/* ---- a message ---- */

static bool summary_read(struct indexer *i, const struct message *m)
{
    struct slice summary;
    struct store_view *v = view_open(i);
    bool found = v && store_summary(v, m->email_id, &summary) == 0;
    buf_clear(&i->summary);
    if (found)
        buf_append_slice(&i->summary, summary);
    if (v)
        store_view_close(&v);
    return found;
}

static int body_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    struct indexer *i = arg;
    bytes_unref(&i->piece.octets);
    if (is_stopped(i))
        return ERR_CANCELED;
    if (blob_range_read(i->services->blobs, &i->job.hash, at, count, &i->piece))
        return ERR_NOTFOUND;
    *bytes_r = slice_from(bytes_slice(i->piece.octets), (size_t)(at - i->piece.at));
    return 0;
}

/* Makes i->entry. Returns as parsers_run does; ERR_NOTFOUND: the body is not here now. */
static int body_scan(struct indexer *i, uint64_t mailbox, const struct message *m)
{
    i->job = (struct parser_job){.kind = PARSE_INDEX,
                                 .arguments = buf_slice(&i->summary),
                                 .hash = m->hash,
                                 .account = i->account,
                                 .mailbox = mailbox,
                                 .uid = m->uid,
                                 .size = m->size,
                                 .read = body_read,
                                 .arg = i};
    int rc = parsers_run(i->services->parsers, &i->job, &i->entry);
    bytes_unref(&i->piece.octets);
    return rc;
}

/* entry: with any UID. */
static void entry_append(struct indexer *i, const struct message *m, struct slice entry)
{
    enum { BEHIND_UID = 12 };
    buf_put_u64(&i->entries, grams_hash(&m->hash));
    buf_put_u32(&i->entries, m->uid);
    buf_append_slice(&i->entries, slice_from(entry, BEHIND_UID));
    i->count++;
}

/* False: the cold index lacks it. */
static bool entry_copy(struct indexer *i, const struct message *m)
{
    struct bytes *entry = cold_index_get(i->services->cold_index, &m->hash, COLD_GRAMS);
    if (!entry)
        return false;
    entry_append(i, m, bytes_slice(entry));
    bytes_unref(&entry);
    return true;
}

/* The cold index gets it now, because it would have to scan the body again before the node drops that. */
static void scanned_add(struct indexer *i, const struct message *m)
{
    entry_append(i, m, buf_slice(&i->entry));
    if (i->is_tiering) {
        cold_index_throttle(i->services->cold_index);
        cold_index_put(i->services->cold_index, &m->hash, COLD_GRAMS, buf_slice(&i->entry));
    }
}

/* The bucket is never read for the index. A cold message that the cold index lacks gets an entry that every search matches, so that
 * the index does not look stale. So does a message that could not be parsed. */
static void unscanned_add(struct indexer *i, const struct message *m)
{
    enum { ONE_UNIT_EACH_AND_ATTACHMENTS = 0x18001 };
    if (entry_copy(i, m))
        return;
    buf_put_u64(&i->entries, grams_hash(&m->hash));
    buf_put_u32(&i->entries, m->uid);
    buf_put_u32(&i->entries, ONE_UNIT_EACH_AND_ATTACHMENTS);
    buf_put_u64(&i->entries, UINT64_MAX);
    buf_put_u64(&i->entries, UINT64_MAX);
    i->count++;
}

/* One that cannot be read now is left out: searches read it. An error means that the mailbox has to wait. */
static int message_add(struct indexer *i, uint64_t mailbox, const struct message *m)
{
    if (entry_copy(i, m) || !summary_read(i, m)) {
        if (i->has_thread)
            behind_step(&i->behind);
        return 0;
    }
    int rc = body_scan(i, mailbox, m);
    if (rc == PARSER_DOWN || rc == ERR_CANCELED)
        return rc;
    if (rc == 0)
        scanned_add(i, m);
    else if (rc != ERR_NOTFOUND || body_is_cold(i->services, &m->hash))
        unscanned_add(i, m);
    if (i->has_thread)
        behind_step_delegated(&i->behind, i->job.preempted);
    return 0;
}

/* ---- a mailbox ---- */

static bool each_message(void *arg, const struct store_message *m)
{
    struct indexer *i = arg;
    i->messages[i->message_n++] =
        (struct message){.size = m->size, .email_id = m->email_id, .hash = m->hash, .uid = m->uid};
    return i->message_n < MESSAGES;
}

static void messages_list(struct indexer *i, uint64_t mailbox, uint32_t from)
{
    struct store_view *v = view_open(i);
    struct store_tiering t;
    i->message_n = 0;
    if (!v)
        return;
    store_tiering_get(v, &t);
    i->is_tiering = t.enabled;
    store_message_each(v, mailbox, from, UINT32_MAX, each_message, i);
    store_view_close(&v);
}

static int block_write(struct indexer *i, uint64_t mailbox, struct texts_end *end, uint32_t last)
{
    int status = 0;
    if (i->count > 0)
        status = texts_add(i->services->texts, mailbox, end, buf_slice(&i->entries), i->first, last, i->count);
    if (status)
        log_event(LOG_WARN, "index of texts not written", LOG_U("mailbox", mailbox), LOG_E("code", status));
    else
        counter_add(i->made, i->count);
    buf_clear(&i->entries);
    i->count = 0;
    return status;
}

/* Adds those that are listed. */
static int messages_add(struct indexer *i, uint64_t mailbox, struct texts_end *end)
{
    int status = 0;
    int64_t begun_us = clock_thread_us();
    for (unsigned n = 0; n < i->message_n && status == 0 && !is_stopped(i); n++) {
        if (i->count == 0)
            i->first = i->messages[n].uid;
        status = message_add(i, mailbox, &i->messages[n]);
        if (status == 0 && buf_len(&i->entries) > TEXTS_ENTRIES_MAX - GRAMS_ENTRY_MAX)
            status = block_write(i, mailbox, end, i->messages[n].uid);
    }
    i->making_us += clock_thread_us() - begun_us;
    return status;
}

/* Most that it has is expunged; the mailbox was empty and has other numbers now; or it lacks messages whose bodies have come since. */
static bool is_stale(const struct indexer *i, const struct mailbox *m, const struct texts_end *end)
{
    return end->messages > 2 * (uint64_t)m->exists + INDEX_LEAST || end->last >= m->uidnext ||
           (i->missing == 0 && m->exists > (uint64_t)end->messages + (m->uidnext - 1 - end->last) + INDEX_LEAST);
}

/* True: there are more, and the others have their turn first. */
static bool mailbox_index(struct indexer *i, const struct mailbox *m)
{
    struct texts_end end;
    unsigned done = 0;
    int status = 0;
    texts_end(i->services->texts, m->id, &end);
    if (end.blocks > 0 && is_stale(i, m, &end)) {
        texts_drop(i->services->texts, m->id);
        end = (struct texts_end){0};
    }
    uint32_t at = end.last;
    while (status == 0 && done < TURN && (uint64_t)at + INDEX_LEAST < m->uidnext && !is_stopped(i)) {
        messages_list(i, m->id, at + 1);
        if (i->message_n == 0 || (done == 0 && i->message_n < INDEX_LEAST))
            break;
        status = messages_add(i, m->id, &end);
        at = i->messages[i->message_n - 1].uid;
        done += i->message_n;
    }
    if (status == 0 && !is_stopped(i))
        status = block_write(i, m->id, &end, at);
    buf_clear(&i->entries);
    i->count = 0;
    return status == 0 && done >= TURN;
}

/* ---- all of them ---- */

static bool each_mailbox(void *arg, const struct store_mailbox *m)
{
    struct indexer *i = arg;
    if (m->id == 0)
        return true;
    if (i->mailbox_n == i->mailbox_cap) {
        i->mailbox_cap = i->mailbox_cap ? 2 * i->mailbox_cap : 64;
        i->mailboxes = mem_realloc(i->mailboxes, i->mailbox_cap * sizeof *i->mailboxes);
    }
    i->mailboxes[i->mailbox_n++] = (struct mailbox){.id = m->id, .exists = m->exists, .uidnext = m->uidnext};
    return true;
}

/* The next account's mailboxes; 0: that was the last one. */
static uint64_t account_next(struct indexer *i, uint64_t after)
{
    struct store_view *v = view_open(i);
    uint64_t account = v ? store_account_next(v, after) : 0;
    i->account = account;
    i->mailbox_n = 0;
    if (account)
        store_mailbox_each(v, account, each_mailbox, i);
    if (v)
        store_view_close(&v);
    return account;
}

/* True: there is more to do. */
static bool accounts_index(struct indexer *i)
{
    bool more = false;
    for (uint64_t account = 0; !is_stopped(i) && (account = account_next(i, account)) != 0;)
        for (size_t n = 0; n < i->mailbox_n && !is_stopped(i); n++)
            more |= mailbox_index(i, &i->mailboxes[n]);
    return more;
}

/* Those of mailboxes that are no more go. */
static void each_file(void *arg, uint64_t mailbox, uint64_t octets)
{
    struct indexer *i = arg;
    struct store_mailbox m;
    struct store_view *v = view_open(i);
    bool gone = v && store_mailbox_get(v, mailbox, &m) == ERR_NOTFOUND;
    if (v)
        store_view_close(&v);
    if (gone)
        texts_drop(i->services->texts, mailbox);
    else
        i->octets += octets;
}

static void drop_each(void *arg, uint64_t mailbox, uint64_t octets)
{
    (void)octets;
    texts_drop(arg, mailbox);
}

/* Mail comes first: nothing is added when the disk has less than twice its reserve, and all goes a little before mail is refused. */
static bool has_room(struct indexer *i)
{
    struct blob_stats st;
    blob_stats(i->services->blobs, &st);
    if (st.free_bytes < i->reserve + i->reserve / 4 && atomic_load(&i->services->texts_bytes) > 0) {
        log_event(LOG_WARN, "the disk is nearly full: the index of texts gives way", LOG_U("free", st.free_bytes),
                  LOG_U("bytes", atomic_load(&i->services->texts_bytes)));
        texts_each(i->services->texts, drop_each, i->services->texts);
        atomic_store(&i->services->texts_bytes, 0);
    }
    return st.free_bytes >= 2 * i->reserve;
}

/* A node that fetches its bodies from others would leave most of them out. */
static bool has_bodies(struct indexer *i)
{
    uint64_t before = i->missing;
    i->missing = blob_missing_count(i->services->blobs);
    return i->missing == 0 || i->missing == before;
}

void indexer_round(struct indexer *i)
{
    int64_t begun_ms = clock_steady_ms();
    uint64_t made = atomic_load(&i->made->value);
    i->octets = 0;
    texts_each(i->services->texts, each_file, i);
    atomic_store(&i->services->texts_bytes, i->octets);
    atomic_store(&i->services->texts_counted, true);
    bool more = true;
    while (more && !is_stopped(i) && has_room(i) && has_bodies(i) && !parsers_are_down(i->services->parsers, NULL))
        more = accounts_index(i);
    if (parsers_are_down(i->services->parsers, NULL))
        i->level_until_ms = 0;
    made = atomic_load(&i->made->value) - made;
    if (made >= TOLD_FROM)
        log_event(LOG_INFO, "texts indexed", LOG_U("messages", made), LOG_I("ms", clock_steady_ms() - begun_ms));
}

/* Nothing has changed since a round that nothing held up. */
static bool is_level(struct indexer *i)
{
    struct store_position p;
    struct blob_stats st;
    store_position(i->services->store, &p);
    blob_stats(i->services->blobs, &st);
    bool free = st.free_bytes >= 2 * i->reserve && blob_missing_count(i->services->blobs) == 0;
    if (free && p.index == i->level_index && clock_steady_ms() < i->level_until_ms)
        return true;
    i->level_index = p.index;
    i->level_until_ms = free ? clock_steady_ms() + LEVEL_MS : 0;
    return false;
}

static void round_run(void *arg)
{
    struct indexer *i = arg;
    if (clock_steady_us() < i->next_us || is_level(i))
        return;
    behind_others();
    int64_t begun_us = clock_thread_us();
    i->making_us = 0;
    indexer_round(i);
    i->next_us = clock_steady_us() + SHARE * (clock_thread_us() - begun_us - i->making_us);
}

static double bytes_read(void *arg)
{
    return (double)atomic_load(&((struct indexer *)arg)->services->texts_bytes);
}

struct indexer *indexer_new(struct services *s, uint64_t reserve, struct metrics *m)
{
    struct indexer *i = mem_zalloc(sizeof *i);
    i->services = s;
    i->reserve = reserve;
    i->made = metrics_counter(m, "merlion_texts_indexed_total", "Messages added to the full-text search index", NULL);
    metrics_gauge(m, "merlion_texts_bytes", "Disk space used by the full-text search index", NULL, bytes_read, i);
    return i;
}

void indexer_free(struct indexer **ip)
{
    struct indexer *i = *ip;
    *ip = NULL;
    mem_free(i->mailboxes);
    buf_close(&i->summary);
    buf_close(&i->entry);
    buf_close(&i->entries);
    mem_free(i);
}

struct indexer *indexer_start(struct services *s, uint64_t reserve, struct metrics *m)
{
    if (!s->texts)
        return NULL;
    struct indexer *i = indexer_new(s, reserve, m);
    i->rounds = (struct rounds){.name = "indexer", .rest_s = REST_S, .work = round_run, .arg = i};
    i->has_thread = true;
    rounds_start(&i->rounds);
    return i;
}

void indexer_stop(struct indexer **i)
{
    if (!*i)
        return;
    rounds_stop(&(*i)->rounds);
    indexer_free(i);
}
