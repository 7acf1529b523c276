#include "node/operations/maintenance/replicas.h"

#include "base/log.h"
#include "base/mem.h"
#include "replication/condition.h"

#include <stdio.h>

enum { ANSWER_MS = 15 * 1000 };

struct replicas {
    struct replication_status status;
    struct background_job *job;
    struct loop *loop;
    uint64_t index; /* of the last comparison */
    _Atomic bool differ;
    char names[200]; /* of those that differ */
};

static double differ_read(void *arg)
{
    return atomic_load((_Atomic bool *)arg);
}

struct replicas *replicas_new(struct loop *loop, struct metrics *m)
{
    struct replicas *r = mem_zalloc(sizeof *r);
    r->loop = loop;
    metrics_gauge(m, "merlion_replicas_differ", "1 while this node is the leader and finds that replicas differ", NULL,
                  differ_read, &r->differ);
    return r;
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

static void problem_add(const struct replicas *r)
{
    if (r->differ)
        condition_add(&r->job->conditions, CONDITION_REPLICAS_DIFFER,
                      "REPLICAS DIFFER from the majority: %s (mailctl verify)", r->names);
}

static void compared(struct task *t)
{
    struct replicas *r = container_of(t, struct replicas, status.task);
    if (r->status.status == 0) {
        replicas_compare(&r->status, r->names, sizeof r->names);
        atomic_store(&r->differ, r->names[0] != 0);
        if (r->differ)
            log_event(LOG_ERROR, "replicas differ: keep the nodes as they are, and report this",
                      LOG_S("others_than_most", r->names), LOG_U("commit", r->status.commit));
    }
    problem_add(r);
    background_finish(r->job, r->status.status);
}

static int replicas_run(struct background_job *job)
{
    struct replicas *r = job->state;
    r->job = job;
    if (job->now.commit <= r->index + 1) { /* but the marker of the last comparison */
        problem_add(r);
        return BACKGROUND_IDLE;
    }
    r->index = job->now.commit;
    r->status = (struct replication_status){
        .task.run = compared, .home = &r->loop->queue, .timeout_ms = ANSWER_MS, .digests = true};
    replication_status(job->services->replication, &r->status);
    return BACKGROUND_PENDING;
}

/* The next leader says it. */
static void replicas_pause(struct background_job *job)
{
    struct replicas *r = job->state;
    atomic_store(&r->differ, false);
    r->index = 0;
}

const struct background_calls replicas_job = {
    .run = replicas_run, .pause = replicas_pause, .close = background_state_free};
