#include "tests/unit/replication/support_applier.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void wake(void *arg)
{
    struct lone *n = arg;
    pthread_mutex_lock(&n->lock);
    n->woke = true;
    pthread_cond_signal(&n->woken);
    pthread_mutex_unlock(&n->lock);
}

void lone_turn(struct lone *n)
{
    pthread_mutex_lock(&n->lock);
    while (!n->woke)
        pthread_cond_wait(&n->woken, &n->lock);
    n->woke = false;
    pthread_mutex_unlock(&n->lock);
    task_queue_run(&n->home);
}

static void news(void *arg)
{
    struct lone *n = arg;
    struct applier_news x;
    applier_take(n->applier, &x);
    while (x.results) {
        struct applier_result *r = x.results;
        Merlion__Result *m = merlion__result__unpack(NULL, r->result->n, r->result->p);
        n->status = m->status;
        merlion__result__free_unpacked(m, NULL);
        x.results = r->next;
        bytes_unref(&r->result);
        mem_free(r);
    }
    if (x.snapshot_done)
        n->snapshot = x.snapshot_index;
    n->behind = x.behind;
}

static void missing(void *arg)
{
    (void)arg;
}

static void fatal(void *arg, int status, const char *why)
{
    (void)arg;
    fprintf(stderr, "%s: %s\n", why, err_text(status));
    abort();
}

void lone_start(struct lone *n)
{
    struct err_detail e = {""};
    if (store_open(n->dir, &(struct store_options){.no_sync = true}, &n->store, &e) ||
        blob_open(n->dir, &(struct blob_options){.segment_bytes = SEGMENT, .no_sync = true}, &n->blobs, &e))
        fail_msg("%s", e.text);
    struct applier_config c = {.store = n->store,
                               .blobs = n->blobs,
                               .data_dir = n->dir,
                               .node = NODE,
                               .boot = BOOT,
                               .home = &n->home,
                               .arg = n,
                               .news = news,
                               .missing = missing,
                               .fatal = fatal};
    assert_int_equal(applier_start(&c, &n->applier), 0);
}

void lone_open(struct lone *n)
{
    lone_start(n);
    applier_go(n->applier);
}

void lone_close(struct lone *n)
{
    applier_stop(n->applier);
    while (applier_pending(n->applier) > 0)
        lone_turn(n);
    task_queue_run(&n->home);
    applier_free(&n->applier);
    blob_close(&n->blobs);
    store_close(&n->store);
}

void lone_give(struct lone *n, uint64_t index)
{
    struct applier_entry *first = NULL, **last = &first;
    for (; index <= n->last; index++) {
        const struct applier_entry *kept = n->log[index - 1];
        *last = mem_alloc(sizeof **last + kept->n);
        memcpy(*last, kept, sizeof **last + kept->n);
        last = &(*last)->next;
    }
    n->snapshot = 0;
    applier_snapshot(n->applier, n->last, 1);
    if (applier_give(n->applier, first, n->last, 1, n->last))
        applier_wake(n->applier);
    while (n->snapshot < n->last)
        lone_turn(n);
}

/* Into the log, as an entry of its own. */
static void lone_propose(struct lone *n, Merlion__Command *c)
{
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    struct buf entry = {0};
    assert_true(n->last < ENTRIES_MAX);
    id.node = NODE;
    id.boot = BOOT;
    id.seq = ++n->last;
    c->id = &id;
    c->time_ms = n->now_ms;
    size_t packed_n = merlion__command__get_packed_size(c);
    uint8_t *packed = mem_alloc(packed_n);
    merlion__command__pack(c, packed);
    entry_begin(&entry);
    entry_add(&entry, slice_make(packed, packed_n));
    entry_end(&entry);
    mem_free(packed);
    struct applier_entry *e = n->log[n->last - 1] = mem_zalloc(sizeof *e + buf_len(&entry));
    e->index = n->last;
    e->term = 1;
    e->n = buf_len(&entry);
    memcpy(e->p, buf_slice(&entry).p, e->n);
    buf_close(&entry);
}

void lone_run(struct lone *n, Merlion__Command *c)
{
    lone_propose(n, c);
    lone_give(n, n->last);
}

struct lone *lone_new(void)
{
    struct lone *n = mem_zalloc(sizeof *n);
    snprintf(n->dir, sizeof n->dir, "applier-test-XXXXXX");
    assert_non_null(mkdtemp(n->dir));
    n->now_ms = 1700000000000;
    pthread_mutex_init(&n->lock, NULL);
    pthread_cond_init(&n->woken, NULL);
    task_queue_init(&n->home, wake, n);
    return n;
}

int lone_setup(void **state)
{
    struct lone *n = *state = lone_new();
    lone_open(n);
    Merlion__DomainAdd d = MERLION__DOMAIN_ADD__INIT;
    Merlion__UserAdd u = MERLION__USER_ADD__INIT;
    d.name = (char[]){"x.org"};
    u.address = (char[]){"u@x.org"};
    u.password = (char[]){"none"};
    COMMAND(domain, domain_add, DOMAIN_ADD, d);
    COMMAND(user, user_add, USER_ADD, u);
    lone_run(n, &domain);
    lone_run(n, &user);
    assert_int_equal(n->status, 0);
    return 0;
}

void lone_remove(const struct lone *n, const char *name)
{
    char command[128];
    snprintf(command, sizeof command, "rm -rf %s/%s", n->dir, name);
    assert_int_equal(system(command), 0);
}

void lone_free(struct lone *n)
{
    lone_close(n);
    lone_remove(n, "");
    for (uint64_t i = 0; i < n->last; i++)
        mem_free(n->log[i]);
    pthread_cond_destroy(&n->woken);
    pthread_mutex_destroy(&n->lock);
    mem_free(n);
}

int lone_teardown(void **state)
{
    lone_free(*state);
    return 0;
}
