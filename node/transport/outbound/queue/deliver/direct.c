#include "node/transport/outbound/queue/deliver/direct.h"

#include "base/clock.h"
#include "node/transport/outbound/queue/deliver/delivery.h"

enum { DIRECT_MS = 100 * 1000 /* three hosts may be silent */ };

static void ended(void *owner, const struct smtp_outcome *o)
{
    struct direct_mail *m = owner;
    if (o && o->kind == SMTP_DELIVERED)
        m->error.text[0] = '\0';
    else if (o && o->code)
        err_set(&m->error, ERR_UNAVAILABLE, "the mail server replied %d %s", o->code, o->text);
    else if (o && clock_steady_ms() < m->deadline_ms)
        err_set(&m->error, ERR_UNAVAILABLE, "not delivered: %s", o->text);
    else
        err_set(&m->error, ERR_TIMEOUT, "the delivery did not finish in time");
    list_remove(&m->link);
    delivery_free(&m->delivery);
    ground_job_end(m->all->ground);
    task_post(m->home, &m->task);
}

static void start(struct task *t)
{
    struct direct_mail *m = container_of(t, struct direct_mail, start);
    ground_job_begin(m->all->ground);
    list_append(&m->all->direct, &m->link);
    if (m->all->ground->stopped) {
        ended(m, NULL);
        return;
    }
    atomic_fetch_add(&m->all->bodies.kept, m->message->n); /* as queue_bodies_keep does, which could refuse it */
    m->delivery = delivery_new(m->all, 0, 0, 0, bytes_ref(m->message), m);
    delivery_begin_direct(m->delivery, slice_str(m->recipient), ended);
}

void direct_submit(struct deliveries *all, struct direct_mail *m)
{
    m->all = all;
    m->deadline_ms = clock_steady_ms() + DIRECT_MS;
    m->start.run = start;
    task_post(ground_home(all->ground), &m->start);
}

/* Only the oldest: cutting one may end others that wait for its host. */
void direct_tick(struct deliveries *all, bool stopping)
{
    if (list_empty(&all->direct))
        return;
    struct direct_mail *m = container_of(all->direct.next, struct direct_mail, link);
    if (stopping || clock_steady_ms() >= m->deadline_ms)
        delivery_cut(m->delivery);
}
