/* The thread that calls sd_notify. It starts with the first notification, and runs until the process ends. */
#include "node/core/runtime/systemd_notify.h"

#include "base/err.h"
#include "base/mem.h"
#include "base/worker.h"

#include <stdlib.h>
#include <systemd/sd-daemon.h>

struct notification {
    struct task task;
    const char *text;
    _Atomic bool waiting;
};

static struct worker_thread sender;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void sender_start(void)
{
    ENSURE(worker_thread_start(&sender, "notify") == 0);
}

static void notification_send(struct task *t)
{
    struct notification *n = container_of(t, struct notification, task);
    sd_notify(0, n->text);
    atomic_store(&n->waiting, false);
}

static void status_send(struct task *t)
{
    struct notification *n = container_of(t, struct notification, task);
    sd_notifyf(0, "STATUS=%s", n->text);
    mem_free(n);
}

void systemd_status(const char *text)
{
    if (!getenv("NOTIFY_SOCKET"))
        return;
    struct notification *n = mem_alloc(sizeof *n + strlen(text) + 1);
    *n = (struct notification){.task.run = status_send, .text = memcpy(n + 1, text, strlen(text) + 1)};
    pthread_once(&once, sender_start);
    worker_thread_post(&sender, &n->task);
}

void systemd_notify(enum systemd_state state)
{
    static struct notification notifications[SYSTEMD_STATES] = {[SYSTEMD_READY] = {.text = "READY=1"},
                                                                [SYSTEMD_WATCHDOG] = {.text = "WATCHDOG=1"},
                                                                [SYSTEMD_STOPPING] = {.text = "STOPPING=1"}};
    struct notification *n = &notifications[state];
    if (!getenv("NOTIFY_SOCKET") || atomic_exchange(&n->waiting, true))
        return;
    pthread_once(&once, sender_start);
    n->task.run = notification_send;
    worker_thread_post(&sender, &n->task);
}
