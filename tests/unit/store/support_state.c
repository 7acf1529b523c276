#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"
#include "store/tables/env.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void on_result(void *arg, struct request_id id, uint64_t modseq, struct slice result)
{
    struct fx *f = arg;
    (void)id, (void)modseq;
    f->results++;
    if (f->result)
        merlion__result__free_unpacked(f->result, NULL);
    f->result = merlion__result__unpack(NULL, result.n, result.p);
    assert_non_null(f->result);
}

static void on_changed(void *arg, const struct store_change *c)
{
    struct fx *f = arg;
    if (c->kind == STORE_CHANGE_MESSAGES) {
        f->changed++;
        f->changed_mailbox = c->mailbox;
    } else if (f->news) {
        f->news(f->news_arg, c);
    }
}

static void on_barred(void *arg, uint64_t account)
{
    (void)account;
    ((struct fx *)arg)->barred++;
}

static void on_judged(void *arg, uint64_t account, const struct body_hash *hash, bool junk)
{
    struct fx *f = arg;
    assert_true(account && hash);
    *(junk ? &f->spam : &f->ham) += 1;
}

static void on_referenced(void *arg, const struct body_hash *hash, int64_t time_ms, struct slice record)
{
    struct fx *f = arg;
    (void)hash;
    (void)record;
    assert_true(time_ms > 0);
    f->referenced++;
}

static void on_freed(void *arg, const struct body_hash *hash)
{
    struct fx *f = arg;
    f->freed++;
    f->freed_hash = *hash;
}

static void on_cluster(void *arg)
{
    ((struct fx *)arg)->cluster++;
}

static void on_queue(void *arg, bool retry)
{
    ((struct fx *)arg)->queue++;
    ((struct fx *)arg)->retries += retry;
}

void fx_listen(struct fx *f)
{
    struct store_events e = {.arg = f,
                             .result = on_result,
                             .changed = on_changed,
                             .account_barred = on_barred,
                             .judged = on_judged,
                             .body_referenced = on_referenced,
                             .body_freed = on_freed,
                             .cluster_changed = on_cluster,
                             .queue_changed = on_queue};
    store_set_events(f->s, &e);
}

size_t fx_map_size = (size_t)1 << 30;

static void store_start(struct fx *f)
{
    struct store_options o = {.map_size = fx_map_size, .no_sync = true, .step = f->step};
    struct err_detail e;
    assert_int_equal(store_open(f->dir, &o, &f->s, &e), 0);
    fx_listen(f);
}

void fx_open(struct fx *f)
{
    fx_open_steps(f, 0);
}

void fx_open_steps(struct fx *f, unsigned step)
{
    *f = (struct fx){.node = 1, .boot = 1000, .time_ms = 1700000000000, .step = step};
    f->dir = folder_make();
    store_start(f);
}

void fx_reopen(struct fx *f)
{
    store_close(&f->s);
    store_start(f);
}

void fx_close(struct fx *f)
{
    fx_scrub(f);
    fx_discard(f);
}

void fx_discard(struct fx *f)
{
    store_close(&f->s);
    if (f->result)
        merlion__result__free_unpacked(f->result, NULL);
    folder_remove(f->dir);
}

static struct store_view *view(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

/* ---- what changed since, by the indexes and by looking at all ---- */

struct since {
    uint64_t modseq;
    struct uid_set uids;
    uint64_t n;
};

static bool since_see(void *arg, const struct store_message *m)
{
    struct since *s = arg;
    if (m->modseq > s->modseq) {
        uid_set_add(&s->uids, m->uid, m->uid);
        s->n++;
    }
    return true;
}

static void since_check(struct store_view *v, uint64_t mailbox, uint64_t modseq)
{
    struct since told = {.modseq = modseq}, all = told;
    (void)store_changes(v, mailbox, modseq, since_see, &told, NULL);
    store_message_each(v, mailbox, 1, UINT32_MAX, since_see, &all);
    assert_int_equal(told.n, all.n);
    assert_int_equal(uid_set_count(&told.uids), all.n);
    uid_set_close(&told.uids);
    uid_set_close(&all.uids);
}

static bool mailbox_since(void *arg, const struct store_mailbox *m)
{
    enum { LOOKS = 7 };
    struct store_view *v = arg;
    struct store_message msg;
    uint64_t id = m->id;
    uint32_t uidnext = m->uidnext;
    for (uint32_t i = 0; id && i < LOOKS; i++)
        if (store_message_get(v, id, 1 + (uint32_t)((uint64_t)i * uidnext / LOOKS), &msg) == 0) {
            since_check(v, id, msg.modseq);
            since_check(v, id, msg.modseq - 1);
        }
    return true;
}

static bool account_since(void *arg, const struct store_account *a)
{
    store_mailbox_each(arg, a->id, mailbox_since, arg);
    return true;
}

void fx_scrub(struct fx *f)
{
    struct store_view *v = view(f);
    store_account_each(v, slice_make(NULL, 0), slice_make(NULL, 0), account_since, v);
    store_view_close(&v);
    struct sum128 digest;
    struct store_position p;
    struct err_detail e = {""};
    assert_int_equal(store_scrub(f->s, &digest), 0);
    if (store_check(f->s, NULL, &e))
        fail_msg("%s", e.text);
    store_position(f->s, &p);
    assert_true(digest.lo == p.digest.lo && digest.hi == p.digest.hi);
}

struct sum128 fx_digest(struct fx *f)
{
    struct store_position p;
    store_position(f->s, &p);
    return p.digest;
}

void fx_entry(struct fx *f, Merlion__Command *c, struct buf *entry)
{
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    id.node = f->node;
    id.boot = f->boot;
    id.seq = ++f->seq;
    id.answered = f->answered;
    c->id = &id;
    c->time_ms = f->time_ms;
    c->actor = f->actor;
    size_t n = merlion__command__get_packed_size(c);
    uint8_t *packed = mem_alloc(n + 1);
    merlion__command__pack(c, packed);
    if (f->log)
        buf_put_bytes(f->log, slice_make(packed, n));
    entry_begin(entry);
    entry_add(entry, slice_make(packed, n));
    entry_end(entry);
    mem_free(packed);
    c->id = NULL;
}

int fx_run(struct fx *f, Merlion__Command *c)
{
    struct buf entry = {0};
    fx_entry(f, c, &entry);
    assert_int_equal(store_batch_begin(f->s), 0);
    assert_int_equal(store_apply(f->s, ++f->index, 1, buf_slice(&entry)), 0);
    assert_int_equal(store_batch_commit(f->s), 0);
    buf_close(&entry);
    assert_non_null(f->result);
    return f->result->status;
}

void fx_uidnext(struct fx *f, uint64_t mailbox, uint32_t uid)
{
    assert_int_equal(store_batch_begin(f->s), 0);
    struct mailbox *m = batch_mailbox(f->s, mailbox);
    assert_non_null(m);
    m->r.uidnext = uid;
    m->dirty = true;
    assert_int_equal(store_batch_commit(f->s), 0);
}

/* ---- reading ---- */

static void text_range(struct fx *f, uint32_t first, uint32_t last)
{
    size_t n = strlen(f->text);
    if (last > first)
        snprintf(f->text + n, sizeof f->text - n, "%s%u:%u", n ? "," : "", first, last);
    else
        snprintf(f->text + n, sizeof f->text - n, "%s%u", n ? "," : "", first);
}

const char *fx_text(struct fx *f, Merlion__UidRange **ranges, size_t n)
{
    f->text[0] = 0;
    for (size_t i = 0; i < n; i++)
        text_range(f, ranges[i]->first, ranges[i]->last);
    return f->text;
}

const char *fx_uids(struct fx *f, uint64_t mailbox)
{
    struct store_view *v = view(f);
    struct uid_set set = {0};
    store_uids(v, mailbox, &set);
    f->text[0] = 0;
    for (size_t i = 0; i < set.n; i++)
        text_range(f, set.ranges[i].first, set.ranges[i].last);
    uid_set_close(&set);
    store_view_close(&v);
    return f->text;
}

static bool add_name(void *arg, const struct store_mailbox *m)
{
    struct fx *f = arg;
    size_t n = strlen(f->text);
    const char *open = m->selectable ? "" : "(", *close = m->selectable ? "" : ")";
    snprintf(f->text + n, sizeof f->text - n, "%s%s%.*s%s%s%s", n ? " " : "", open, (int)m->name.n,
             (const char *)m->name.p, close, m->has_children ? "/" : "", m->subscribed ? "*" : "");
    return true;
}

const char *fx_mailboxes(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    f->text[0] = 0;
    store_mailbox_each(v, account, add_name, f);
    store_view_close(&v);
    return f->text;
}

uint64_t fx_mailbox(struct fx *f, uint64_t account, const char *name)
{
    struct store_view *v = view(f);
    struct store_mailbox m;
    uint64_t id = store_mailbox_find(v, account, slice_str(name), &m) ? 0 : m.id;
    store_view_close(&v);
    return id;
}

struct store_mailbox fx_info(struct fx *f, uint64_t mailbox)
{
    struct store_view *v = view(f);
    struct store_mailbox m;
    assert_int_equal(store_mailbox_get(v, mailbox, &m), 0);
    store_view_close(&v);
    return m;
}

struct store_message fx_message(struct fx *f, uint64_t mailbox, uint32_t uid)
{
    struct store_view *v = view(f);
    struct store_message m;
    assert_int_equal(store_message_get(v, mailbox, uid, &m), 0);
    store_view_close(&v);
    return m;
}

uint64_t fx_used(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    struct store_account a;
    assert_int_equal(store_account_get(v, account, &a), 0);
    store_view_close(&v);
    return a.used_bytes;
}

uint64_t fx_records(struct fx *f, unsigned table)
{
    struct store_view *v = view(f);
    struct record_walk w;
    enum table t;
    struct slice key, value;
    uint64_t n = 0;
    record_walk_begin(&w, v);
    while (record_walk_next(&w, &t, &key, &value))
        n += t == table;
    record_walk_end(&w);
    store_view_close(&v);
    return n;
}

/* ---- copies ---- */

void fx_export(struct fx *f, size_t portion, struct buf *out, struct store_position *p)
{
    struct store_export *x;
    uint64_t total;
    bool done = false;
    assert_int_equal(store_export_begin(f->s, &x, p, &total), 0);
    assert_true(total > 0);
    while (!done) {
        size_t before = buf_len(out);
        assert_int_equal(store_export_next(x, portion, out, &done), 0);
        assert_true(buf_len(out) - before <= portion);
    }
    store_export_end(&x);
}

void fx_transfer(struct fx *from, struct fx *to, size_t portion)
{
    struct store_import *i;
    struct store_position p;
    struct err_detail e;
    struct buf all = {0};
    fx_export(from, portion, &all, &p);
    assert_int_equal(store_import_begin(to->dir, &i, &e), 0);
    for (struct slice in = buf_slice(&all); in.n; in = slice_from(in, portion))
        assert_int_equal(store_import_feed(i, slice_first(in, portion), &e), 0);
    assert_int_equal(store_import_finish(i, &p, &e), 0);
    assert_int_equal(store_import_swap(to->s, &i, &e), 0);
    to->index = p.index;
    buf_close(&all);
}
