#include "replication/raft/offline.h"

#include "replication/raft/descriptor.h"
#include "replication/raft/fail_fast.h"
#include "replication/raft/io.h"
#include "replication/raft/segments.h"

struct offline {
    uv_loop_t uv;
    struct raft_uv_transport transport;
    struct raft_io io;
    struct raft_fsm fsm;
    struct raft raft;
    const char *dir;
    bool closed;
};

static int failed(const struct offline *o, const char *what, int rc, struct err_detail *e)
{
    int status = rc == RAFT_NOSPACE ? ERR_NOSPACE : rc == RAFT_IOERR ? ERR_IO : ERR_CORRUPT;
    const char *detail = o->raft.errmsg[0] ? o->raft.errmsg : o->io.errmsg;
    return err_set(e, status, "cannot %s in %s: %s (%s)", what, o->dir, raft_strerror(rc), detail);
}

static int offline_open(struct offline *o, const char *dir, uint64_t id, const char *address, struct err_detail *e)
{
    int rc = raft_segments_prepare(dir, e);
    if (rc)
        return rc;
    *o = (struct offline){.dir = dir, .fsm = {.version = 1}};
    ENSURE(uv_loop_init(&o->uv) == 0);
    raft_fail_fast();
    raft_guard_transport(&o->transport);
    if ((rc = raft_uv_init(&o->io, &o->uv, dir, &o->transport)) == 0) {
        raft_uv_set_auto_recovery(&o->io, false);
        if ((rc = raft_init(&o->raft, &o->io, &o->fsm, id, address)) == 0) {
            o->raft.data = o;
            return 0;
        }
        raft_uv_close(&o->io);
    }
    rc = failed(o, "open the Raft log", rc, e);
    uv_loop_close(&o->uv);
    return rc;
}

static void closed(struct raft *raft)
{
    ((struct offline *)raft->data)->closed = true;
}

static void offline_close(struct offline *o)
{
    raft_close(&o->raft, closed);
    while (!o->closed)
        uv_run(&o->uv, UV_RUN_ONCE);
    raft_uv_close(&o->io);
    uv_run(&o->uv, UV_RUN_DEFAULT);
    uv_loop_close(&o->uv);
}

static void commands_each(const struct raft_offline_log *log, raft_index start, const struct raft_entry *entries,
                          size_t n)
{
    for (size_t i = 0; log->command && i < n; i++)
        if (start + i > log->snapshot && entries[i].type == RAFT_COMMAND)
            log->command(log->arg, start + i, entries[i].term, slice_make(entries[i].buf.base, entries[i].buf.len));
}

static void traced(struct raft_tracer *t, int type, const void *info)
{
    const struct raft_offline_log *log = t->impl;
    if (log->torn && raft_trace_is_torn(type, info))
        log->torn(log->arg);
}

int raft_offline_read(const char *dir, uint64_t id, struct raft_offline_log *log, struct err_detail *e)
{
    struct offline o;
    raft_term term;
    raft_id voted_for;
    raft_index start;
    struct raft_snapshot *snapshot = NULL;
    struct raft_entry *entries = NULL;
    size_t n = 0;
    int rc = offline_open(&o, dir, id, "offline", e);
    if (rc)
        return rc;
    struct raft_tracer tracer = {.impl = log, .version = 2, .emit = traced};
    raft_uv_set_tracer(&o.io, &tracer);
    if ((rc = o.io.load(&o.io, &term, &voted_for, &snapshot, &start, &entries, &n)) != 0) {
        rc = failed(&o, "read the Raft log", rc, e);
    } else {
        log->snapshot = snapshot ? snapshot->index : 0;
        log->snapshot_term = snapshot ? snapshot->term : 0;
        log->last = start + n - 1;
        log->term = n ? entries[n - 1].term : snapshot ? snapshot->term : 0;
        commands_each(log, start, entries, n);
        raft_loaded_free(snapshot, entries, n);
        rc = log->term ? 0 : err_set(e, ERR_CORRUPT, "the Raft log in %s is empty", dir);
    }
    offline_close(&o);
    return rc;
}

/* ---- a log that begins with a state ---- */

struct putting {
    struct raft_io_snapshot_put req;
    bool done;
    int status;
};

static void put(struct raft_io_snapshot_put *req, int status)
{
    struct putting *p = req->data;
    p->done = true;
    p->status = status;
}

static int snapshot_put(struct offline *o, const struct raft_configuration *c, const struct store_position *p)
{
    uint8_t descriptor[DESCRIPTOR_BYTES];
    struct raft_buffer b = {descriptor, sizeof descriptor};
    const struct raft_snapshot s = {.index = p->index,
                                    .term = p->term,
                                    .configuration = *c,
                                    .configuration_index = p->index,
                                    .bufs = &b,
                                    .n_bufs = 1};
    struct putting putting = {.req.data = &putting};
    descriptor_encode(descriptor, p->index, p->term, p);
    int rc = o->io.snapshot_put(&o->io, 0, &putting.req, &s, put);
    while (rc == 0 && !putting.done)
        uv_run(&o->uv, UV_RUN_ONCE);
    return rc ? rc : putting.status;
}

int raft_offline_begin(const char *dir, uint64_t id, const char *address, const struct store_position *p,
                       struct err_detail *e)
{
    struct offline o;
    struct raft_configuration c;
    int rc = offline_open(&o, dir, id, address, e);
    if (rc)
        return rc;
    raft_configuration_init(&c);
    rc = raft_configuration_add(&c, id, address, RAFT_VOTER);
    if (rc == 0)
        rc = o.io.set_term(&o.io, p->term);
    if (rc == 0)
        rc = snapshot_put(&o, &c, p);
    raft_configuration_close(&c);
    if (rc)
        rc = failed(&o, "initialize the Raft log", rc, e);
    offline_close(&o);
    return rc;
}

/* ---- a compacted copy of a log ---- */

struct loaded {
    raft_term term;
    raft_id voted_for;
    raft_index start;
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t n;
};

static void appended(struct raft_io_append *req, int status)
{
    struct putting *p = req->data;
    p->done = true;
    p->status = status;
}

static int entries_append(struct offline *o, const struct raft_entry *entries, size_t n)
{
    struct putting putting = {0};
    struct raft_io_append req = {.data = &putting};
    int rc = o->io.append(&o->io, &req, entries, (unsigned)n, appended);
    while (rc == 0 && !putting.done)
        uv_run(&o->uv, UV_RUN_ONCE);
    return rc ? rc : putting.status;
}

static int compacted_write(struct offline *o, const struct loaded *l, const struct store_position *p)
{
    size_t covered = (size_t)(p->index + 1 - l->start), change = covered;
    struct raft_configuration c;
    while (change > 0 && l->entries[change - 1].type != RAFT_CHANGE)
        change--;
    raft_configuration_init(&c);
    int rc = change ? raft_configuration_decode(&l->entries[change - 1].buf, &c) : l->snapshot ? 0 : RAFT_CORRUPT;
    if (rc)
        return rc;
    if ((rc = o->io.set_term(&o->io, l->term)) == 0 && (rc = o->io.set_vote(&o->io, l->voted_for)) == 0)
        rc = snapshot_put(o, change ? &c : &l->snapshot->configuration, p);
    raft_configuration_close(&c);
    return rc == 0 && covered < l->n ? entries_append(o, l->entries + covered, l->n - covered) : rc;
}

int raft_offline_compact(const char *from, const char *to, uint64_t id, const struct store_position *p,
                         struct err_detail *e)
{
    struct offline o;
    struct loaded l = {0};
    int rc = offline_open(&o, from, id, "offline", e);
    if (rc)
        return rc;
    if ((rc = o.io.load(&o.io, &l.term, &l.voted_for, &l.snapshot, &l.start, &l.entries, &l.n)) != 0)
        rc = failed(&o, "read the Raft log", rc, e);
    offline_close(&o);
    if (rc)
        return rc;
    ENSURE(p->index + 1 >= l.start && p->index < l.start + l.n);
    if ((rc = offline_open(&o, to, id, "offline", e)) == 0) {
        if ((rc = compacted_write(&o, &l, p)) != 0)
            rc = failed(&o, "write the Raft log", rc, e);
        offline_close(&o);
    }
    raft_loaded_free(l.snapshot, l.entries, l.n);
    return rc;
}
