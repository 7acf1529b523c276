#include "node/core/cluster/writes.h"

#include "base/auto.h"
#include "base/clock.h"
#include "node/core/cluster/setting.h"
#include "node/core/runtime/proposal.h"
#include "replication/zone_barrier.h"

int write_command(struct services *s, struct waiter *w, const Merlion__Command *c, Merlion__Result **r_r,
                  uint64_t *voters_r, struct err_detail *e)
{
    struct proposal p;
    Merlion__Result *r;
    Merlion__Command fenced = *c;
    fenced.term = w->term;
    proposal_begin(&p, s->replication, w, &fenced, w->wait_ms ? clock_steady_ms() + w->wait_ms : 0);
    waiter_wait(w);
    int rc = proposal_end(&p, &r);
    if (rc)
        err_set(e, rc, "%s", r && r->text && r->text[0] ? r->text : err_text(rc));
    if (r && (rc || !r_r))
        merlion__result__free_unpacked(r, NULL);
    if (r_r)
        *r_r = rc ? NULL : r;
    if (voters_r)
        *voters_r = p.propose.voters;
    return rc;
}

int write_command_within(struct services *s, unsigned wait_ms, const Merlion__Command *c, struct err_detail *e)
{
    AUTO(waiter) w;
    waiter_init(&w);
    w.wait_ms = wait_ms;
    return write_command(s, &w, c, NULL, NULL, e);
}

int write_setting(struct services *s, struct waiter *w, const char *name, struct slice value, struct err_detail *e)
{
    struct setting_command set;
    setting_command(&set, name, value);
    return write_command(s, w, &set.command, NULL, NULL, e);
}

int read_barrier_wait(struct services *s, unsigned wait_ms, struct err_detail *e)
{
    AUTO(waiter) w;
    struct read_barrier barrier = {
        .task.run = waiter_back, .home = &w.home, .deadline_ms = clock_steady_ms() + wait_ms};
    waiter_init(&w);
    w.away = 1;
    replication_read(s->replication, &barrier);
    waiter_wait(&w);
    return barrier.status ? err_set(e, ERR_UNAVAILABLE, "the cluster has no quorum") : 0;
}

int zone_barrier_wait(struct services *s, struct waiter *w, struct err_detail *e)
{
    struct zone_barrier barrier = {.task.run = waiter_back, .home = &w->home};
    if (replication_zone_index(s->replication) == UINT64_MAX)
        return 0;
    /* The leader tells the zone index at once only to followers that have recently read or written. */
    int rc = read_barrier_wait(s, s->write_wait_ms, e);
    if (rc)
        return rc;
    w->away++;
    replication_zone_wait(s->replication, &barrier);
    waiter_wait(w);
    return barrier.status
               ? err_set(e, barrier.status, "a second zone has not confirmed the changes (acknowledge.zones)")
               : 0;
}

void status_wait(struct services *s, struct waiter *w, unsigned timeout_ms, struct replication_status *status_r)
{
    *status_r = (struct replication_status){
        .task.run = waiter_back, .home = &w->home, .timeout_ms = timeout_ms, .conditions = status_r->conditions};
    w->away++;
    replication_status(s->replication, status_r);
    waiter_wait(w);
}

void write_body(struct services *s, struct waiter *w, struct write_body *b, uint64_t voters)
{
    if (voters && b->put.voters == voters)
        return;
    b->put.task.run = waiter_back;
    b->put.home = &w->home;
    b->put.record = b->record;
    b->put.deadline_ms = clock_steady_ms() + s->write_wait_ms;
    w->away++;
    replication_body_put(s->replication, &b->put);
}

static int bodies_put(struct services *s, struct waiter *w, struct write_body *bodies, size_t n, uint64_t voters,
                      struct err_detail *e)
{
    for (size_t i = 0; i < n; i++)
        write_body(s, w, &bodies[i], voters);
    waiter_wait(w);
    for (size_t i = 0; i < n; i++)
        if (bodies[i].put.status)
            return err_set(e, bodies[i].put.status, "cannot store mail on a majority of nodes: %s",
                           err_text(bodies[i].put.status));
    return 0;
}

int write_bodies_then_command(struct services *s, struct waiter *w, struct write_body *bodies, size_t n,
                              const Merlion__Command *c, struct err_detail *e)
{
    uint64_t voters;
    int rc = bodies_put(s, w, bodies, n, 0, e);
    if (rc || !c || (rc = write_command(s, w, c, NULL, &voters, e)) != 0)
        return rc;
    return bodies_put(s, w, bodies, n, voters, e);
}
