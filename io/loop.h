/* A uv loop with a task queue: one a thread. */
#ifndef IO_LOOP_H
#define IO_LOOP_H

#include "base/task.h"
#include "io/wake.h"

#include <uv.h>

struct loop {
    uv_loop_t uv;
    struct wake wake;
    struct task_queue queue; /* post tasks here to run them on the loop's thread */
    uv_thread_t thread;
    const char *name;
    bool threaded;
    _Atomic bool stopping;
};

/* Also ignores SIGPIPE for the process: a vanished peer is an error of the write. `name` must outlive the loop. */
int loop_init(struct loop *l, const char *name);
/* Runs on the calling thread until loop_stop and all handles are closed. */
void loop_run(struct loop *l);
/* Runs on a thread of its own. */
int loop_start(struct loop *l);
/* Any thread: ends loop_run once no handle but our own is active. Tasks are run until then. */
void loop_stop(struct loop *l);
void loop_join(struct loop *l);
void loop_close(struct loop *l); /* after loop_run returned / loop_join */

/* cb once, at the next multiple of every_ms (clock_beat_ms). */
void loop_timer_beat(uv_timer_t *t, uv_timer_cb cb, unsigned every_ms);

/* uv_timer_init, which cannot fail. Also sets t->data. */
void loop_timer_init(uv_loop_t *uv, uv_timer_t *t, void *data);
/* Callbacks for uv_close, which free the handle's data or the handle itself. */
void loop_free_data(uv_handle_t *h);
void loop_free_handle(uv_handle_t *h);

#endif
