#include "base/log.h"
#include "store/apply/checkpoints.h"
#include "store/apply/queue_state.h"
#include "store/apply/tiering_state.h"
#include "store/apply/tracker.h"
#include "store/steps.h"
#include "store/apply/mirror_state.h"

#include <stdlib.h>

/* Dirty pages. Bounds the memory of a batch of steps, and the time of its commit. */
enum { SHARED_PAGES_MAX = 12288 };

void batch_fail(struct store *s, int code, const char *what, int mdb_rc)
{
    if (s->failed)
        return;
    s->failed = code;
    log_event(LOG_ERROR, "store failed", LOG_S("what", what), LOG_E("status", code),
              LOG_S("why", mdb_rc ? mdb_strerror(mdb_rc) : err_text(code)), LOG_U("index", s->index));
}

struct table_cursor *batch_cursor(struct store *s, enum table t)
{
    struct table_cursor *c = &s->cursor[t];
    if (!s->failed && !c->mdb) {
        int rc = table_cursor_open(c, s->txn, s->env, t);
        if (rc)
            batch_fail(s, store_env_error(rc), table_name(t), rc);
    }
    return s->failed ? NULL : c;
}

bool batch_seek(struct store *s, enum table t, struct slice key, struct slice *key_r, struct slice *value_r)
{
    struct table_cursor *c = batch_cursor(s, t);
    return c && cursor_seek(c, key, key_r, value_r);
}

bool batch_next(struct store *s, enum table t, struct slice *key_r, struct slice *value_r)
{
    struct table_cursor *c = batch_cursor(s, t);
    return c && cursor_next(c, key_r, value_r);
}

bool batch_before(struct store *s, enum table t, struct slice key, struct slice *key_r, struct slice *value_r)
{
    struct table_cursor *c = batch_cursor(s, t);
    return c && cursor_before(c, key, key_r, value_r);
}

struct buf *batch_value(struct store *s)
{
    buf_clear(&s->value);
    return &s->value;
}

/* ---- the batch itself ---- */

void store_set_events(struct store *s, const struct store_events *e)
{
    s->events = *e;
}

static void transaction_begin(struct store *s)
{
    int rc = mdb_txn_begin(s->env->env, NULL, 0, &s->txn);
    s->failed = store_env_error(rc);
    s->rollback = NULL;
    if (rc) {
        log_event(LOG_ERROR, "store transaction failed", LOG_S("why", mdb_strerror(rc)));
        return;
    }
    struct slice v;
    struct position_record p = {0};
    s->st = (struct state_record){.next_account = 1, .next_mailbox = 1, .next_email = 1, .format = STORE_FORMAT_FIRST};
    if (batch_get(s, TABLE_POSITION, key_position(), &v) && !record_position_read(v, &p))
        batch_fail(s, ERR_CORRUPT, "position", 0);
    if (batch_get(s, TABLE_STATE, key_state(), &v) && !record_state_read(v, &s->st))
        batch_fail(s, ERR_CORRUPT, "state", 0);
    s->index = p.index;
    s->term = p.term;
    s->digest = p.digest;
    modseq_offset_load(s);
}

int store_batch_begin(struct store *s)
{
    ENSURE(!s->txn);
    buf_clear(&s->applied);
    transaction_begin(s);
    int failed = s->failed;
    if (failed)
        store_batch_abort(s);
    return failed;
}

bool store_batch_awaits_step(const struct store *s)
{
    return s->unfinished > 0 && s->unfinished == s->commands && s->rows.pages < SHARED_PAGES_MAX;
}

static void batch_end(struct store *s)
{
    s->txn = NULL;
    batch_caches_clear(s);
    queue_caches_clear(s);
    arena_reset(&s->command_arena);
    arena_reset(&s->batch_arena);
    s->freed_n = 0;
    s->cluster_changed = false;
    s->commands = s->unfinished = 0;
    s->news = NULL;
}

static void cursors_close(struct store *s)
{
    for (unsigned t = 0; t < TABLE_N; t++)
        table_cursor_close(&s->cursor[t]);
    batch_rows_close(&s->rows);
}

void store_batch_abort(struct store *s)
{
    ENSURE(s->txn || s->failed);
    cursors_close(s);
    if (s->txn)
        mdb_txn_abort(s->txn);
    batch_end(s);
}

void batch_restart(struct store *s)
{
    store_batch_abort(s);
    transaction_begin(s);
}

static int hash_order(const void *a, const void *b)
{
    return memcmp(a, b, BODY_HASH_SIZE);
}

/* Of the bodies that lost their last reference in this batch, those that did not gain one later in it; each once. */
static void freed_settle(struct store *s)
{
    size_t n = 0;
    if (s->freed_n)
        qsort(s->freed, s->freed_n, sizeof *s->freed, hash_order);
    for (size_t i = 0; i < s->freed_n; i++) {
        bool repeated = n > 0 && body_hash_eq(&s->freed[i], &s->freed[n - 1]);
        uint64_t id = repeated ? 0 : batch_email_find(s, key_hash(&s->freed[i]));
        if (!repeated && (!id || location_get(s, id, &(struct location_record){0})))
            s->freed[n++] = s->freed[i];
    }
    s->freed_n = n;
}

static void tell(struct store *s)
{
    const struct store_events *e = &s->events;
    news_tell(s);
    LIST_EACH_OF(struct mailbox, m, &s->mailboxes, order) {
        struct store_change c = {
            .account = m->r.account, .mailbox = m->id, .by = m->by, .since = m->since, .uidnext = m->uidnext};
        if (m->changed && e->changed)
            e->changed(e->arg, &c);
    }
    LIST_EACH_OF(struct account, a, &s->accounts, order)
        if (a->barred && e->account_barred)
            e->account_barred(e->arg, a->id);
    for (size_t i = 0; e->body_freed && i < s->freed_n; i++)
        e->body_freed(e->arg, &s->freed[i]);
    if (s->cluster_changed && e->cluster_changed)
        e->cluster_changed(e->arg);
    if (s->queue_changed && e->queue_changed)
        e->queue_changed(e->arg, s->queue_retry);
}

static void state_write(struct store *s)
{
    struct buf *b = batch_value(s);
    record_state_write(b, &s->st);
    batch_put(s, TABLE_STATE, key_state(), buf_slice(b));
    struct position_record p = {s->index, s->term, s->digest};
    b = batch_value(s);
    record_position_write(b, &p);
    batch_put(s, TABLE_POSITION, key_position(), buf_slice(b));
}

/* Before the first octet of a newer format is on the disk. */
static void format_note(struct store *s)
{
    struct err_detail e;
    int rc = s->failed || s->st.format <= s->committed.format
                 ? 0
                 : store_format_note(s->dir, s->st.format, !s->options.no_sync, &e);
    if (rc) {
        log_event(LOG_ERROR, "the new format cannot begin", LOG_S("why", e.text));
        batch_fail(s, rc, "format", 0);
    }
}

int store_batch_commit(struct store *s)
{
    ENSURE(s->txn);
    batch_caches_flush(s);
    queue_caches_flush(s);
    freed_settle(s);
    format_note(s);
    state_write(s);
    if (s->rollback) /* outside any command */
        batch_fail(s, ERR_INVALID, s->rollback, 0);
    if (atomic_load(&s->env->is_damaged)) /* a cursor stopped short, or a view met it */
        batch_fail(s, ERR_CORRUPT, "the state as read", 0);
    int rc = s->failed;
    if (rc) {
        store_batch_abort(s);
        return rc;
    }
    unsigned pages = s->rows.pages;
    cursors_close(s);
    tracker_publish(s->tracker, s->committed.index);
    rc = mdb_txn_commit(s->txn);
    if (rc) {
        log_event(LOG_ERROR, "store commit failed", LOG_S("why", mdb_strerror(rc)));
        batch_end(s);
        return store_env_error(rc);
    }
    pthread_mutex_lock(&s->lock);
    s->committed = (struct store_position){s->index, s->term, s->digest, s->st.format, s->st.time_ms};
    pthread_mutex_unlock(&s->lock);
    if (s->checkpoints)
        checkpoints_written(s->checkpoints, pages);
    tell(s);
    batch_end(s);
    return 0;
}
