/* Makes a loop call a function: once, however often it was asked meanwhile. What uv_async_t does, but libuv before 1.45 spins
 * in the loop until the sender has left its call, and the sender has often lost its processor to just that loop. */
#ifndef IO_WAKE_H
#define IO_WAKE_H

#include <uv.h>

struct wake {
    _Atomic int fd;
    _Atomic unsigned senders; /* that may have read it */
    uv_poll_t poll;           /* for other threads */
    uv_idle_t idle;           /* for its own */
    void (*woken)(void *arg);
    void *arg;
};

/* It keeps the loop alive until wake_unref. */
int wake_init(struct wake *w, uv_loop_t *loop, void (*woken)(void *arg), void *arg);
/* Any thread. From inside wake_run it costs no system call. */
void wake_send(struct wake *w);
/* uv_run(UV_RUN_DEFAULT) of its loop. */
void wake_run(struct wake *w);
void wake_unref(struct wake *w);
/* The loop has ended; it runs once more for this. */
void wake_close(struct wake *w);

#endif
