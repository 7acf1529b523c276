/* The table behind the access record. Any thread adds to it, under the lock of one shard; the main loop writes it out. */
#include "node/core/trace/access_log.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/varint.h"
#include "node/core/trace/trace.h"

#include <stdlib.h>

constexpr size_t SHARDS = 32;
constexpr size_t BUCKETS = 1024;
constexpr size_t SHARD_BYTES_MAX = 2 << 20; /* a fuller shard is written and emptied early */
constexpr int64_t HOUR_MS = 3'600'000;
constexpr int64_t DAY_MS = 24 * HOUR_MS;
constexpr size_t SHARE_SLOTS = 1 << 18;
constexpr uint64_t MAIL_SHARE = 1024; /* of the files */
constexpr uint64_t OTHER_SHARE = 8 * MAIL_SHARE;
constexpr size_t NOTE_MESSAGES_MAX = 160; /* or ranges, in a note without content ids */
constexpr size_t BATCH_BYTES = 32 << 10;

struct entry {
    struct entry *next, *next_due;
    struct entry *repeats; /* collects what this one has seen before */
    uint64_t key, actor, owner;
    struct uid_set seen;
    /* Not written yet: */
    struct given_message *messages;
    size_t message_n, message_cap;
    uint64_t count;
    int64_t first_ms, last_ms;
    enum access_act act;
    bool is_unsorted;
    uint16_t head_n;
    uint8_t head[] __attribute__((counted_by(head_n))); /* the beginning of each of its notes */
};

struct shard {
    pthread_mutex_t lock;
    struct entry *buckets[BUCKETS], *due;
    size_t bytes;    /* allocated since it was last emptied */
    int64_t ends_ms; /* by the steady clock */
};

struct access_log {
    const struct services *services;
    uint64_t bytes, seed;
    struct shard shards[SHARDS];
    /* The main loop's: */
    struct buf batch;
    int64_t day_ends_ms;
    uint32_t *spent;       /* bytes, by a hash of the share; NULL: none today */
    struct keys exhausted; /* the shares that have a gap today */
};

/* ---- collecting ---- */

static struct entry *entry_new(struct shard *s, struct entry model, struct slice head)
{
    struct entry *e = mem_alloc(sizeof *e + head.n);
    *e = model;
    e->head_n = (uint16_t)head.n;
    memcpy(e->head, head.p, head.n);
    if (s->bytes == 0)
        s->ends_ms = clock_steady_ms() + HOUR_MS;
    s->bytes += sizeof *e + head.n;
    return e;
}

[[gnu::noinline]] static struct entry *entry_describe(struct access_log *log, struct shard *s, uint64_t key,
                                                      const struct access_event *event, access_describer *describe)
{
    struct note n;
    note_begin(&n, NOTE_ACCESS);
    const uint64_t owner = describe(log->services, event, &n);
    const struct entry model = {.key = key, .actor = event->actor, .owner = owner, .act = event->act};
    return entry_new(s, model, slice_make(n.b, n.n));
}

static struct entry *repeats_of(struct shard *s, struct entry *e)
{
    if (!e->repeats)
        e->repeats = entry_new(s, (struct entry){.actor = e->actor, .owner = e->owner, .act = e->act},
                               slice_make(e->head, e->head_n));
    return e->repeats;
}

static void entry_count(struct entry *e, int64_t now)
{
    if (e->count++ == 0)
        e->first_ms = now;
    e->last_ms = now;
}

/* False: the set has it. A bulk download only extends the last range. */
static inline bool uid_add(struct uid_set *set, uint32_t uid)
{
    if (set->n && set->ranges[set->n - 1].last + 1 == uid)
        set->ranges[set->n - 1].last = uid;
    else if (uid_set_has(set, uid))
        return false;
    else
        uid_set_add(set, uid, uid);
    return true;
}

/* False: the entry has seen the message. */
static inline bool message_add(struct shard *s, struct entry *e, struct given_message m, int64_t now)
{
    if (!uid_add(&e->seen, m.uid))
        return false;
    e->is_unsorted |= e->message_n && m.uid < e->messages[e->message_n - 1].uid;
    ARRAY_GROW(e->messages, e->message_n, e->message_cap, 4);
    e->messages[e->message_n++] = m;
    s->bytes += sizeof m;
    entry_count(e, now);
    return true;
}

static void event_add(struct shard *s, struct entry *e, const struct access_event *event, int64_t now)
{
    const bool was_due = e->count > 0;
    const bool is_login = e->act == ACT_LOGIN || e->act == ACT_FAILED_LOGIN;
    for (const struct given_message *m = event->messages; m && m < event->messages + event->message_n; m++)
        if (!message_add(s, e, *m, now) && !message_add(s, repeats_of(s, e), *m, now))
            e->repeats->last_ms = now;
    if (e->act > ACT_CONTENT)
        entry_count(is_login && e->last_ms ? repeats_of(s, e) : e, now);
    if (!was_due && e->count > 0) {
        e->next_due = s->due;
        s->due = e;
    }
}

void access_log_add(struct access_log *log, const struct access_event *event, access_describer *describe)
{
    const uint64_t parts[] = {log->seed + event->act,
                              event->actor,
                              event->owner,
                              event->mailbox,
                              event->credential,
                              (uintptr_t)event->credential_kind,
                              (uintptr_t)event->protocol,
                              checksum64(slice_str(event->client)),
                              event->user ? checksum64(slice_str(event->user)) : 0,
                              event->text.n ? checksum64(event->text) : 0};
    const uint64_t key = checksum64(slice_make(parts, sizeof parts));
    const int64_t now = replication_trusted_ms(log->services->replication);
    struct shard *s = &log->shards[key % SHARDS];
    AUTO_LOCK(&s->lock);
    struct entry **e = &s->buckets[key / SHARDS % BUCKETS];
    while (*e && (*e)->key != key)
        e = &(*e)->next;
    if (!*e)
        *e = entry_describe(log, s, key, event, describe);
    event_add(s, *e, event, now);
}

/* ---- writing ---- */

static void batch_send(struct access_log *log)
{
    if (buf_len(&log->batch) == 0)
        return;
    trace_access_keep(log->services->trace, slice_from(buf_slice(&log->batch), 1));
    if (log->services->replication)
        replication_tell(log->services->replication, 0, buf_slice(&log->batch));
    buf_clear(&log->batch);
}

static void note_send(struct access_log *log, const struct entry *e, struct note *n, int64_t until_ms)
{
    n->kind = e->act == ACT_FAILED_LOGIN ? NOTE_FAILED_LOGIN : NOTE_ACCESS;
    note_number(n, NOTE_CHANGE, e->act);
    note_number(n, NOTE_ACTOR, e->actor ? e->actor : NOTE_NO_ACTOR);
    note_number(n, NOTE_OWNER, e->owner);
    note_number(n, NOTE_SINCE, (uint64_t)e->first_ms);
    note_number(n, NOTE_DURATION, until_ms > e->first_ms ? (uint64_t)(until_ms - e->first_ms) : 0);
    if (buf_len(&log->batch) == 0)
        buf_put_u8(&log->batch, TELL_ACCESS);
    buf_append_slice(&log->batch, note_end(n, 0));
    if (buf_len(&log->batch) >= BATCH_BYTES)
        batch_send(log);
}

[[nodiscard]] static int by_uid(const void *a, const void *b)
{
    const struct given_message *x = a;
    const struct given_message *y = b;
    return (x->uid > y->uid) - (x->uid < y->uid);
}

/* Adds messages from `at` on, and returns where the next note begins. */
static size_t messages_note(const struct entry *e, size_t at, bool with_contents, struct note *n)
{
    AUTO(uid_set) uids = {};
    uint8_t contents[NOTE_MESSAGES_MAX * VARINT_MAX];
    size_t used = 0;
    uint64_t previous = 0;
    for (size_t first = at; at < e->message_n && (with_contents ? at - first : uids.n) < NOTE_MESSAGES_MAX; at++) {
        uid_add(&uids, e->messages[at].uid);
        if (with_contents)
            used += varint_put(contents + used, zigzag_encode(e->messages[at].content - previous));
        previous = e->messages[at].content;
    }
    note_uids(n, NOTE_UIDS, &uids);
    note_octets(n, NOTE_CONTENTS, slice_make(contents, used));
    return at;
}

static void entry_notes_write(struct access_log *log, const struct entry *e)
{
    const bool is_mail = e->act <= ACT_CONTENT;
    const uint64_t parts[] = {log->seed, e->actor, e->owner, is_mail ? ACT_CONTENT : e->act};
    const uint64_t share = checksum64(slice_make(parts, sizeof parts));
    const uint64_t allowed = log->bytes / (is_mail ? MAIL_SHARE : OTHER_SHARE);
    struct note n;
    if (!log->spent)
        log->spent = mem_array(SHARE_SLOTS, sizeof *log->spent);
    uint32_t *spent = &log->spent[share % SHARE_SLOTS];
    for (size_t at = 0; *spent < 2 * allowed;) {
        memcpy(n.b, e->head, e->head_n);
        n.n = e->head_n;
        if (is_mail)
            at = messages_note(e, at, *spent < allowed, &n);
        else
            note_number(&n, NOTE_SIZE, e->count);
        note_send(log, e, &n, e->last_ms);
        *spent += (uint32_t)n.n;
        if (at == e->message_n)
            return;
    }
    if (!keys_add(&log->exhausted, share))
        return;
    note_begin(&n, NOTE_ACCESS);
    note_number(&n, NOTE_OUTCOME, MARK_SHARE_SPENT);
    note_send(log, e, &n, replication_trusted_ms(log->services->replication) + log->day_ends_ms - clock_steady_ms());
}

/* e may be nullptr. */
static void entry_write(struct access_log *log, struct entry *e)
{
    if (!e || e->count == 0)
        return;
    if (e->is_unsorted)
        qsort(e->messages, e->message_n, sizeof *e->messages, by_uid);
    entry_notes_write(log, e);
    mem_free(PTR_TAKE(e->messages));
    e->is_unsorted = false;
    e->count = e->message_n = e->message_cap = 0;
}

static void repeats_write(struct access_log *log, struct entry *e)
{
    entry_write(log, e->repeats);
    if (e->repeats)
        uid_set_close(&e->repeats->seen);
    mem_free(PTR_TAKE(e->repeats));
}

static void shard_empty(struct access_log *log, struct shard *s)
{
    for (size_t i = 0; i < BUCKETS; i++)
        for (struct entry *e; (e = s->buckets[i]);) {
            s->buckets[i] = e->next;
            repeats_write(log, e);
            uid_set_close(&e->seen);
            mem_free(e);
        }
    s->bytes = 0;
}

static void shard_repeats_write(struct access_log *log, struct shard *s, const struct keys *accounts)
{
    for (size_t i = 0; i < BUCKETS; i++)
        for (struct entry *e = s->buckets[i]; e; e = e->next)
            if (e->repeats && (keys_has(accounts, note_key_number(NOTE_ACTOR, e->actor)) ||
                               keys_has(accounts, note_key_number(NOTE_OWNER, e->owner))))
                repeats_write(log, e);
}

void access_log_flush(struct access_log *log, const struct keys *accounts, bool is_last)
{
    const int64_t now = clock_steady_ms();
    if (now >= log->day_ends_ms) {
        log->day_ends_ms = now + DAY_MS;
        mem_free(PTR_TAKE(log->spent));
        keys_close(&log->exhausted);
    }
    for (struct shard *s = log->shards; s < log->shards + SHARDS; s++) {
        AUTO_LOCK(&s->lock);
        for (; s->due; s->due = s->due->next_due)
            entry_write(log, s->due);
        if (s->bytes && (is_last || s->bytes > SHARD_BYTES_MAX || now >= s->ends_ms))
            shard_empty(log, s);
        else if (s->bytes && accounts)
            shard_repeats_write(log, s, accounts);
    }
    batch_send(log);
}

struct access_log *access_log_new(const struct services *s, uint64_t bytes)
{
    struct access_log *log = mem_zalloc(sizeof *log);
    log->services = s;
    log->bytes = bytes;
    random_bytes(&log->seed, sizeof log->seed);
    for (size_t i = 0; i < SHARDS; i++)
        pthread_mutex_init(&log->shards[i].lock, nullptr);
    return log;
}

void access_log_free(struct access_log **log)
{
    access_log_flush(*log, nullptr, true);
    for (size_t i = 0; i < SHARDS; i++)
        pthread_mutex_destroy(&(*log)->shards[i].lock);
    buf_close(&(*log)->batch);
    mem_free((*log)->spent);
    keys_close(&(*log)->exhausted);
    mem_free(PTR_TAKE(*log));
}
