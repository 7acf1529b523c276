#include "node/operations/maintenance/replicas.h"

#include "base/log.h"
#include "base/mem.h"

#include <stdio.h>

struct replicas {
    struct replication_status status;
    struct services *services;
    struct loop *loop;
    int64_t next_ms;
    uint64_t index; /* of the last comparison */
    bool asking;
    _Atomic bool differ;
    char problem[256];
};

static double differ_read(void *arg)
{
    return atomic_load((_Atomic bool *)arg);
}

struct replicas *replicas_new(struct services *s, struct loop *loop, struct metrics *m)
{
    struct replicas *r = mem_zalloc(sizeof *r);
    r->services = s;
    r->loop = loop;
    metrics_gauge(m, "merlion_replicas_differ", "1 while this node is the leader and finds that replicas differ", NULL,
                  differ_read, &r->differ);
    return r;
}

void replicas_free(struct replicas **r)
{
    mem_free(*r);
    *r = NULL;
}

static bool same(const struct member_status *a, const struct member_status *b)
{
    return a->digest.hi == b->digest.hi && a->digest.lo == b->digest.lo;
}

static unsigned like(const struct replication_status *s, const struct member_status *m)
{
    unsigned n = 0;
    for (unsigned i = 0; i < s->n; i++)
        n += s->members[i].digest_index == m->digest_index && same(&s->members[i], m);
    return n;
}

void replicas_compare(const struct replication_status *s, char *out, size_t n)
{
    const struct member_status *most = NULL;
    size_t at = 0;
    out[0] = 0;
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].digest_index && (!most || like(s, &s->members[i]) > like(s, most)))
            most = &s->members[i];
    for (unsigned i = 0; most && i < s->n && at < n; i++) {
        const struct member_status *m = &s->members[i];
        if (m->digest_index == most->digest_index && !same(m, most))
            at += (size_t)snprintf(out + at, n - at, "%s%s", at ? " " : "", m->name);
    }
}

static void compared(struct task *t)
{
    struct replicas *r = container_of(t, struct replicas, status.task);
    char names[200];
    r->asking = false;
    if (r->status.status)
        return;
    replicas_compare(&r->status, names, sizeof names);
    bool differ = names[0];
    if (differ)
        log_event(LOG_ERROR, "replicas differ: keep the nodes as they are, and report this",
                  LOG_S("others_than_most", names), LOG_U("commit", r->status.commit));
    atomic_store(&r->differ, differ);
    r->problem[0] = 0;
    if (differ)
        snprintf(r->problem, sizeof r->problem, "REPLICAS DIFFER from the majority: %s (mailctl verify)", names);
}

void replicas_tick(struct replicas *r, const struct replication_now *now, int64_t now_ms)
{
    if (!now->is_leader) {
        r->problem[0] = 0; /* the leader says it */
        atomic_store(&r->differ, false);
        r->index = 0;
    }
    if (r->asking || !now->is_leader || now_ms < r->next_ms)
        return;
    r->next_ms = now_ms + REPLICAS_MS;
    if (now->commit <= r->index + 1) /* but the marker of the last comparison */
        return;
    r->index = now->commit;
    r->asking = true;
    r->status = (struct replication_status){
        .task.run = compared, .home = &r->loop->queue, .timeout_ms = REPLICAS_MS / 2, .digests = true};
    replication_status(r->services->replication, &r->status);
}

const char *replicas_problem(const struct replicas *r)
{
    return r->problem;
}
