/* Offline replay of the Raft log (replication/offline.h). Runs on the calling thread, with an applier of its own. */
#include "replication/offline.h"

#include "replication/core/core.h"
#include "replication/raft/offline.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { POLL_US = 5000 };

struct replay {
    const char *data_dir;
    struct raft_offline_log log;
    struct applier_entry *first, **last;
    struct task_queue home;
    _Atomic int status;
    struct err_detail *e;
};

static void entry_take(void *arg, uint64_t index, uint64_t term, struct slice bytes)
{
    struct replay *r = arg;
    struct applier_entry *e = mem_alloc(sizeof *e + bytes.n);
    *e = (struct applier_entry){.index = index, .term = term, .n = bytes.n};
    memcpy(e->p, bytes.p, bytes.n);
    *r->last = e;
    r->last = &e->next;
}

static void torn(void *arg)
{
    torn_log_found_offline(((struct replay *)arg)->data_dir);
}

static void entries_free(struct replay *r)
{
    while (r->first) {
        struct applier_entry *e = r->first;
        r->first = e->next;
        mem_free(e);
    }
}

static int log_read(const char *data_dir, struct replay *r, struct err_detail *e)
{
    char path[4200];
    struct link_identity id;
    *r = (struct replay){
        .data_dir = data_dir, .log = {.arg = r, .command = entry_take, .torn = torn}, .last = &r->first, .e = e};
    int rc = identity_load(data_dir, &id, e);
    if (rc)
        return rc;
    snprintf(path, sizeof path, "%s/raft", data_dir);
    rc = raft_offline_read(path, id.node_id, &r->log, e);
    identity_close(&id);
    return rc;
}

static int state_behind(struct err_detail *e)
{
    return err_set(
        e, ERR_STALE,
        "this node's metadata store is too far behind its Raft log: it was still copying the metadata from a peer");
}

/* ---- applying ---- */

static void ignore(void *)
{
}

static void failed(void *arg, int status, const char *why)
{
    struct replay *r = arg;
    if (atomic_exchange(&r->status, status) == 0)
        err_set(r->e, status, "cannot %s: %s%s", why, err_text(status),
                status == ERR_CORRUPT ? " (maild skip shows the command that fails)" : "");
}

/* Until the state is at the end of the log, and then until a snapshot there says that all is durable. */
static void applier_await(struct replay *r, struct applier *a)
{
    struct applier_news news = {0};
    bool asked = false;
    while (atomic_load(&r->status) == 0 && !news.snapshot_done) {
        usleep(POLL_US);
        task_queue_run(&r->home);
        applier_take(a, &news);
        if (applier_waits(a) || applier_refused(a) > 0)
            failed(r, ERR_NOSPACE, "apply the log");
        if (!asked && !news.behind && news.applied >= r->log.last) {
            applier_snapshot(a, r->log.last, r->log.term);
            asked = true;
        }
    }
}

static void applier_end(struct replay *r, struct applier **a)
{
    applier_stop(*a);
    while (applier_pending(*a) > 0) {
        usleep(POLL_US);
        task_queue_run(&r->home);
    }
    task_queue_run(&r->home);
    applier_free(a);
}

int replication_log_apply(const char *data_dir, struct store *s, struct blob_log *blobs, struct err_detail *e)
{
    struct replay r;
    struct applier *a;
    uint64_t copy = 0;
    int rc = log_read(data_dir, &r, e);
    task_queue_init(&r.home, ignore, NULL);
    const struct applier_config c = {.store = s,
                                     .blobs = blobs,
                                     .data_dir = data_dir,
                                     .home = &r.home,
                                     .arg = &r,
                                     .news = ignore,
                                     .missing = ignore,
                                     .fatal = failed};
    if (rc == 0 && (rc = applier_start(&c, &a)) != 0)
        err_set(e, rc, "cannot apply the log: %s", err_text(rc));
    if (rc) {
        entries_free(&r);
        return rc;
    }
    if (r.log.snapshot)
        applier_restore(a, r.log.snapshot, &copy);
    applier_give(a, r.first, r.log.last, r.log.term, r.log.last);
    if (copy == 0) {
        applier_go(a);
        applier_await(&r, a);
    }
    applier_end(&r, &a);
    store_set_events(s, &(struct store_events){0});
    return copy ? state_behind(e) : atomic_load(&r.status);
}

/* ---- trying ---- */

int replication_log_try(const char *data_dir, struct store *s, struct store_trial *trial, int *status_r,
                        struct err_detail *e)
{
    struct replay r;
    struct store_position p;
    int rc = log_read(data_dir, &r, e);
    store_position(s, &p);
    if (rc == 0 && p.index < r.log.snapshot)
        rc = state_behind(e);
    if (rc == 0 && (rc = store_batch_begin(s)) != 0)
        err_set(e, rc, "cannot open a transaction: %s", err_text(rc));
    if (rc == 0) {
        *status_r = 0;
        for (const struct applier_entry *x = r.first; x && *status_r == 0; x = x->next)
            *status_r = store_try(s, x->index, x->term, slice_make(x->p, x->n), trial);
        store_batch_abort(s);
    }
    entries_free(&r);
    return rc;
}
