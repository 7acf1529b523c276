/* The applier over a real store and a real blob log: what the state refers to is on this node's disk, whatever ended in
 * between. */
#include "tests/unit/replication/support_applier.h"

#include "store/tables/env.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

/* ---- bodies ---- */

struct mail {
    struct body_hash hash;
    struct bytes *record;
    Merlion__Body body;
};

/* It rides in its command, if it is not put. */
static void mail_make(struct mail *m, const char *text)
{
    m->hash = body_hash_of(slice_str(text));
    m->record = blob_encode(&m->hash, slice_str(text));
    merlion__body__init(&m->body);
    m->body.hash = (ProtobufCBinaryData){BODY_HASH_SIZE, m->hash.b};
    m->body.size = strlen(text);
    m->body.record = (ProtobufCBinaryData){m->record->n, m->record->p};
}

struct put {
    struct blob_append append;
    bool done;
};

static void was_put(struct task *t)
{
    container_of(t, struct put, append.task)->done = true;
}

static void record_put(struct lone *n, struct bytes *record)
{
    struct put p = {.append = {.task.run = was_put, .home = &n->home, .record = record}};
    blob_append(n->blobs, &p.append);
    while (!p.done)
        lone_turn(n);
    assert_int_equal(p.append.status, 0);
}

/* Ahead of its command, as its sender does it on a majority. */
static void mail_put(struct lone *n, struct mail *m, int64_t until_ms)
{
    m->body.record = (ProtobufCBinaryData){0, NULL};
    m->body.until_ms = until_ms;
    blob_record_keep(m->record, until_ms);
    record_put(n, m->record);
}

/* Bodies of no use, so that the segments before them are full, and worth freeing. */
static void segments_fill(struct lone *n)
{
    uint8_t noise[SEGMENT / 2];
    for (int i = 0; i < 4; i++) {
        random_bytes(noise, sizeof noise);
        struct body_hash hash = body_hash_of(slice_make(noise, sizeof noise));
        struct bytes *record = blob_encode(&hash, slice_make(noise, sizeof noise));
        record_put(n, record);
        bytes_unref(&record);
    }
}

static void deliver(struct lone *n, struct mail *m)
{
    uint64_t account = ACCOUNT;
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    d.body = &m->body;
    d.accounts = &account;
    d.n_accounts = 1;
    COMMAND(c, deliver, DELIVER, d);
    lone_run(n, &c);
}

static void expunge_all(struct lone *n)
{
    Merlion__UidRange all = MERLION__UID_RANGE__INIT, *uids[] = {&all};
    Merlion__Expunge x = MERLION__EXPUNGE__INIT;
    all.first = 1;
    all.last = UINT32_MAX;
    x.mailbox = INBOX;
    x.uids = uids;
    x.n_uids = 1;
    x.even_undeleted = true;
    COMMAND(c, expunge, EXPUNGE, x);
    lone_run(n, &c);
    assert_int_equal(n->status, 0);
    Merlion__Upkeep u = MERLION__UPKEEP__INIT; /* lets go of the bodies */
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &u;
    lone_run(n, &c);
    assert_int_equal(n->status, 0);
}

static bool referenced(struct lone *n, const struct mail *m)
{
    struct store_view *v;
    struct store_content content;
    assert_int_equal(store_view_open(n->store, &v), 0);
    int rc = store_content_get(v, &m->hash, &content);
    store_view_close(&v);
    return rc == 0;
}

/* To u@x.org and to one elsewhere, whose leg this node has: item 1, leg 1, attempt 1. */
static void deliver_elsewhere(struct lone *n, struct mail *m, Merlion__QueueHolder *holder)
{
    uint64_t account = ACCOUNT;
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    Merlion__Enqueue q = MERLION__ENQUEUE__INIT;
    Merlion__QueueLeg leg = MERLION__QUEUE_LEG__INIT, *legs[] = {&leg};
    Merlion__QueueRecipient to = MERLION__QUEUE_RECIPIENT__INIT, *all[] = {&to};
    to.address = (char[]){"x@a.org"};
    leg.destination = (char[]){"a.org"};
    leg.recipients = all;
    leg.n_recipients = 1;
    q.legs = legs;
    q.n_legs = 1;
    q.expires_ms = n->now_ms + 1000000;
    q.lease = holder;
    d.body = &m->body;
    d.accounts = &account;
    d.n_accounts = 1;
    d.enqueue = &q;
    COMMAND(c, deliver, DELIVER, d);
    lone_run(n, &c);
    assert_int_equal(n->status, 0);
}

/* Item 1 failed, and the sender is told. */
static void fail_with_notice(struct lone *n, struct mail *m, Merlion__QueueHolder *holder)
{
    uint64_t account = ACCOUNT;
    Merlion__Deliver notice = MERLION__DELIVER__INIT, *notices[] = {&notice};
    Merlion__QueueReply reply = MERLION__QUEUE_REPLY__INIT, *replies[] = {&reply};
    Merlion__QueueAttempt how = MERLION__QUEUE_ATTEMPT__INIT;
    Merlion__QueueLegOutcome leg = MERLION__QUEUE_LEG_OUTCOME__INIT, *legs[] = {&leg};
    Merlion__QueueOutcome o = MERLION__QUEUE_OUTCOME__INIT;
    notice.body = &m->body;
    notice.accounts = &account;
    notice.n_accounts = 1;
    reply.kind = MERLION__QUEUE_REPLY__KIND__FAILED;
    reply.text = (char[]){"550 no such user"};
    leg.item = leg.leg = leg.attempt = 1;
    leg.how = &how;
    leg.replies = replies;
    leg.n_replies = 1;
    leg.notices = notices;
    leg.n_notices = 1;
    o.holder = holder;
    o.legs = legs;
    o.n_legs = 1;
    COMMAND(c, queue_outcome, QUEUE_OUTCOME, o);
    lone_run(n, &c);
    assert_int_equal(n->status, 0);
}

/* ---- tests ---- */

static uint64_t transactions(struct lone *n)
{
    struct store_view *v;
    MDB_envinfo info;
    assert_int_equal(store_view_open(n->store, &v), 0);
    assert_int_equal(mdb_env_info(v->env->env, &info), 0);
    store_view_close(&v);
    return info.me_last_txnid;
}

/* One entry is applied as it comes; of many that queue up none is committed by itself. */
static void what_queues_up_is_one_transaction(void **state)
{
    enum { MAILS = 20 };
    struct lone *n = *state;
    uint64_t before = transactions(n);
    for (int i = 0; i < MAILS; i++) {
        char text[64];
        struct mail mail;
        snprintf(text, sizeof text, "Subject: %d\r\n\r\nhello\r\n", i);
        mail_make(&mail, text);
        deliver(n, &mail);
        bytes_unref(&mail.record);
    }
    assert_int_equal(transactions(n) - before, MAILS);
    lone_close(n);
    lone_remove(n, "state");
    lone_open(n);
    before = transactions(n);
    lone_give(n, 1);
    assert_int_equal(transactions(n) - before, 1);
}

/* A power cut, before the blob log had synced anything: the state is there, and the Raft log is. */
static void bodies_come_back_out_of_the_log(void **state)
{
    struct lone *n = *state;
    struct mail mail, notice;
    Merlion__QueueHolder holder = MERLION__QUEUE_HOLDER__INIT;
    holder.node = NODE;
    holder.boot = BOOT;
    holder.until_ms = n->now_ms + 1000000;
    mail_make(&mail, "Subject: out\r\n\r\nto elsewhere\r\n");
    mail_make(&notice, "Subject: Undelivered\r\n\r\nit could not be delivered\r\n");
    deliver_elsewhere(n, &mail, &holder);
    fail_with_notice(n, &notice, &holder);
    lone_close(n);
    lone_remove(n, "bodies");
    lone_remove(n, "local");
    lone_open(n);
    lone_give(n, 1);
    assert_true(referenced(n, &mail) && referenced(n, &notice));
    assert_true(blob_has(n->blobs, &mail.hash));
    assert_true(blob_has(n->blobs, &notice.hash));
    bytes_unref(&mail.record);
    bytes_unref(&notice.record);
}

/* ---- a copied state ---- */

static void mails_deliver(struct lone *n, const char *prefix, int count)
{
    for (int i = 0; i < count; i++) {
        char text[64];
        struct mail mail;
        snprintf(text, sizeof text, "Subject: %s %d\r\n\r\n", prefix, i);
        mail_make(&mail, text);
        deliver(n, &mail);
        bytes_unref(&mail.record);
    }
}

static void log_share(struct lone *to, const struct lone *from)
{
    for (; to->last < from->last; to->last++) {
        const struct applier_entry *e = from->log[to->last];
        struct applier_entry *copy = to->log[to->last] = mem_alloc(sizeof *e + e->n);
        memcpy(copy, e, sizeof *e + e->n);
    }
}

static void state_export(struct lone *n, struct buf *stream)
{
    struct store_export *x;
    struct store_position p;
    uint64_t total;
    bool done = false;
    assert_int_equal(store_export_begin(n->store, &x, &p, &total), 0);
    while (!done)
        assert_int_equal(store_export_next(x, 1000, stream, &done), 0);
    store_export_end(&x);
}

static void state_import(struct lone *n, struct slice stream)
{
    struct store_import *i;
    struct store_position p;
    assert_int_equal(store_import_begin(n->dir, &i, NULL), 0);
    assert_int_equal(store_import_feed(i, stream, NULL), 0);
    assert_int_equal(store_import_finish(i, &p, NULL), 0);
    applier_import(n->applier, i, &p);
}

static bool held_is_there(const struct lone *n)
{
    char path[128];
    snprintf(path, sizeof path, "%s/held", n->dir);
    return access(path, F_OK) == 0;
}

static void digests_equal(struct lone *a, struct lone *b)
{
    struct store_position p, q;
    store_position(a->store, &p);
    store_position(b->store, &q);
    assert_true(p.index == q.index && p.digest.lo == q.digest.lo && p.digest.hi == q.digest.hi);
}

/* To a member whose log begins behind the state. The log is cut while the copy is on its way, the node ends, and the copy is of a moment before: nothing lacks. */
static void log_waits_on_disk_for_the_copy(void **state)
{
    struct lone *a = *state, *b = lone_new();
    struct buf copy = {0};
    uint64_t min, snapshot = a->last;
    mails_deliver(a, "before", 4);
    state_export(a, &copy);
    lone_start(b);
    assert_true(applier_restore(b->applier, snapshot, &min));
    assert_int_equal(min, snapshot);
    applier_go(b->applier);
    mails_deliver(a, "meanwhile", 6);
    log_share(b, a);
    lone_give(b, snapshot + 1); /* returns when the log may be cut */
    assert_true(b->behind && held_is_there(b));
    lone_close(b);
    lone_start(b);
    assert_true(applier_restore(b->applier, b->last, &min)); /* nothing comes out of the log any more */
    assert_int_equal(min, snapshot);
    applier_go(b->applier);
    if (applier_give(b->applier, NULL, b->last, 1, b->last))
        applier_wake(b->applier);
    state_import(b, buf_slice(&copy));
    while (b->behind)
        lone_turn(b);
    digests_equal(a, b);
    mails_deliver(a, "after", 2);
    uint64_t from = b->last + 1;
    log_share(b, a);
    lone_give(b, from);
    digests_equal(a, b);
    assert_false(held_is_there(b));
    lone_free(b);
    buf_close(&copy);
}

/* The log is cut behind an entry without commands, and another leader has begun by then: that entry is no sign of another log. */
static void leader_changes_while_the_copy_comes(void **state)
{
    struct lone *a = *state, *b = lone_new();
    struct buf copy = {0};
    uint64_t min, cut = a->last + 1;
    lone_start(b);
    assert_true(applier_restore(b->applier, a->last, &min));
    applier_go(b->applier);
    mails_deliver(a, "in the copy", 2);
    state_export(a, &copy);
    applier_snapshot(b->applier, cut, 1);
    if (applier_give(b->applier, NULL, a->last + 1, 2, a->last + 1))
        applier_wake(b->applier);
    while (b->snapshot < cut)
        lone_turn(b);
    state_import(b, buf_slice(&copy));
    while (b->behind)
        lone_turn(b);
    lone_free(b);
    buf_close(&copy);
}

/* A disk without space, for that file alone. */
static _Atomic ino_t full;
ssize_t pwrite(int fd, const void *p, size_t n, off_t at)
{
    struct stat st;
    if (full && fstat(fd, &st) == 0 && st.st_ino == full) {
        errno = ENOSPC;
        return -1;
    }
    return syscall(SYS_pwrite64, fd, p, n, at);
}

static void entries_give(struct lone *n, uint64_t from, uint64_t to)
{
    struct applier_entry *first = NULL, **last = &first;
    for (uint64_t i = from; i <= to; i++) {
        const struct applier_entry *kept = n->log[i - 1];
        *last = mem_alloc(sizeof **last + kept->n);
        memcpy(*last, kept, sizeof **last + kept->n);
        last = &(*last)->next;
    }
    if (applier_give(n->applier, first, to, 1, to))
        applier_wake(n->applier);
}

/* The copy comes while entries have left the queue, and the disk has no space for them: they are not skipped. */
static void copy_comes_while_the_disk_is_full(void **state)
{
    struct lone *a = *state, *b = lone_new();
    struct buf copy = {0};
    struct stat st;
    char path[128];
    uint64_t min, snapshot = a->last;
    state_export(a, &copy);
    lone_start(b);
    assert_true(applier_restore(b->applier, snapshot, &min));
    applier_go(b->applier);
    mails_deliver(a, "meanwhile", 6);
    log_share(b, a);
    b->behind = true;
    snprintf(path, sizeof path, "%s/held", b->dir);
    while (stat(path, &st) != 0)
        usleep(1000);
    full = st.st_ino;
    entries_give(b, snapshot + 1, snapshot + 3);
    while (!applier_waits(b->applier))
        usleep(1000);
    entries_give(b, snapshot + 4, b->last);
    state_import(b, buf_slice(&copy));
    usleep(100 * 1000);
    full = 0;
    while (b->behind || applier_applied(b->applier) < b->last)
        lone_turn(b);
    digests_equal(a, b);
    lone_free(b);
    buf_close(&copy);
}

/* ---- the janitor ---- */

struct look {
    struct lone *n;
    struct mail *mail;
    unsigned seen, again_at; /* the mail comes again right after that look at its body; 0: never */
};

static bool is_live(void *arg, const struct body_hash *hash)
{
    struct look *l = arg;
    struct mail asked = {.hash = *hash};
    bool live = referenced(l->n, &asked);
    if (body_hash_eq(hash, &l->mail->hash) && ++l->seen == l->again_at)
        deliver(l->n, l->mail);
    return live;
}

static uint64_t collect(struct look *l)
{
    struct store_position p;
    uint64_t freed = 0, part;
    do {
        store_position(l->n->store, &p);
        freed += part = blob_collect(l->n->blobs, p.time_ms, is_live, l);
    } while (part > 0);
    return freed;
}

/* Nobody refers to a body any more, and the janitor has just seen that, when the same mail comes once more. */
static void body_in_use_again_stays(void **state)
{
    struct lone *n = *state;
    enum { FIRST_LOOK = 1, LAST_LOOK = 2, NO_LOOK }; /* when it counts, and before it frees */
    for (unsigned at = FIRST_LOOK; at < NO_LOOK; at++) {
        struct mail mail;
        mail_make(&mail, at == FIRST_LOOK ? "Subject: news\r\n\r\nto many\r\n" : "Subject: more\r\n\r\nof it\r\n");
        deliver(n, &mail);
        segments_fill(n);
        n->now_ms += HOUR_MS;
        expunge_all(n);
        struct look look = {n, &mail, 0, at};
        assert_true(collect(&look) > 0);
        assert_true(look.seen >= at);
        assert_true(referenced(n, &mail));
        assert_true(blob_has(n->blobs, &mail.hash));
        bytes_unref(&mail.record);
    }
}

/* Its command is in a log, and no majority is there for hours. */
static void body_waits_as_long_as_its_command(void **state)
{
    struct lone *n = *state;
    struct mail mail, late;
    int64_t then = n->now_ms;
    mail_make(&mail, "Subject: hello\r\n\r\nit waits\r\n");
    mail_make(&late, "Subject: hello\r\n\r\nit waits for too long\r\n");
    mail_put(n, &mail, then + HOUR_MS);
    mail_put(n, &late, then + HOUR_MS);
    segments_fill(n);
    n->now_ms += 30 * HOUR_MS; /* clocks go on, the state's time does not */
    struct look look = {n, &mail, 0, 0};
    assert_true(collect(&look) > 0);
    n->now_ms = then;
    deliver(n, &mail);
    assert_int_equal(n->status, 0);
    assert_true(blob_has(n->blobs, &mail.hash));
    n->now_ms = then + HOUR_MS;
    deliver(n, &late); /* nobody keeps its body for it any more */
    assert_int_equal(n->status, ERR_STALE);
    assert_false(referenced(n, &late));
    n->now_ms++;
    expunge_all(n);
    segments_fill(n);
    collect(&look);
    assert_false(blob_has(n->blobs, &late.hash));
    bytes_unref(&mail.record);
    bytes_unref(&late.record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_queues_up_is_one_transaction, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(bodies_come_back_out_of_the_log, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(log_waits_on_disk_for_the_copy, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(leader_changes_while_the_copy_comes, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(copy_comes_while_the_disk_is_full, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(body_in_use_again_stays, lone_setup, lone_teardown),
        cmocka_unit_test_setup_teardown(body_waits_as_long_as_its_command, lone_setup, lone_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
