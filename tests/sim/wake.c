/* io/wake.h without a file: an async handle of the simulated loop lies where the poll handle would. */
#include "io/wake.h"

_Static_assert(sizeof(uv_async_t) <= sizeof(uv_poll_t), "room for the handle");

static uv_async_t *async_of(struct wake *w)
{
    return (uv_async_t *)&w->poll;
}

static void came(uv_async_t *a)
{
    struct wake *w = a->data;
    w->woken(w->arg);
}

int wake_init(struct wake *w, uv_loop_t *loop, void (*woken)(void *arg), void *arg)
{
    *w = (struct wake){.woken = woken, .arg = arg};
    uv_async_init(loop, async_of(w), came);
    async_of(w)->data = w;
    return 0;
}

void wake_send(struct wake *w)
{
    uv_async_send(async_of(w));
}

void wake_run(struct wake *w)
{
    uv_run(async_of(w)->loop, UV_RUN_DEFAULT);
}

void wake_unref(struct wake *w)
{
    uv_unref((uv_handle_t *)async_of(w));
}

void wake_close(struct wake *w)
{
    uv_close((uv_handle_t *)async_of(w), NULL);
    wake_run(w);
}
