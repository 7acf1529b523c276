#include "node/transport/outbound/queue/deliver/touch.h"

#include "base/clock.h"

enum { AGAIN_MS = 20 };

static void touched(struct task *task)
{
    struct touch *t = container_of(task, struct touch, read.task);
    t->asking = false;
    ground_job_end(t->ground);
    if (t->read.status) /* again when somebody wants to know */
        return;
    t->ms = t->asked_ms;
    t->came(t);
}

static void ask(struct touch *t, int64_t now)
{
    t->asking = true;
    t->asked_ms = now;
    t->read = (struct read_barrier){.task.run = touched, .home = ground_home(t->ground), .deadline_ms = now + TOUCH_MS};
    ground_job_begin(t->ground);
    replication_read(t->ground->services->replication, &t->read);
}

bool touch_is_recent(struct touch *t)
{
    int64_t now = clock_steady_ms();
    bool recent = t->ms > 0 && now - t->ms <= TOUCH_MS;
    bool young = recent && now - t->ms <= TOUCH_MS / 2;
    if (!young && !t->asking && !t->ground->stopped && now - t->asked_ms >= AGAIN_MS)
        ask(t, now);
    return recent;
}
