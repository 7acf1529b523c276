#include "replication/raft/fail_fast.h"

#include "base/err.h"
#include "base/log.h"
#include "base/log_output.h"
#include "base/mem.h"

#include <dlfcn.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>
#include <uv.h>

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    return mem_alloc(size);
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    size_t total;
    (void)data;
    if (__builtin_mul_overflow(count, size, &total))
        mem_lacking(0);
    return mem_zalloc(total);
}

static void *heap_realloc(void *data, void *p, size_t size)
{
    (void)data;
    return mem_realloc(p, size);
}

static void *heap_aligned_alloc(void *data, size_t alignment, size_t size)
{
    (void)data;
    void *p = aligned_alloc(alignment, size);
    if (!p)
        mem_lacking(size);
    return p;
}

static void heap_free(void *data, void *p)
{
    (void)data;
    mem_free(p);
}

static void heap_aligned_free(void *data, size_t alignment, void *p)
{
    (void)data, (void)alignment;
    free(p);
}

void raft_fail_fast(void)
{
    static struct raft_heap heap = {.malloc = heap_malloc,
                                    .free = heap_free,
                                    .calloc = heap_calloc,
                                    .realloc = heap_realloc,
                                    .aligned_alloc = heap_aligned_alloc,
                                    .aligned_free = heap_aligned_free};
    raft_heap_set(&heap);
}

int uv_fs_scandir(uv_loop_t *loop, uv_fs_t *req, const char *path, int flags, uv_fs_cb cb)
{
    int (*original)(uv_loop_t *, uv_fs_t *, const char *, int, uv_fs_cb);
    *(void **)&original = dlsym(RTLD_NEXT, "uv_fs_scandir");
    ENSURE(original);
    int n = original(loop, req, path, flags, cb);
    if (n == UV_ENOMEM)
        mem_lacking(0);
    if (n < 0) {
        char why[128];
        snprintf(why, sizeof why, "cannot list the Raft log's directory: %s", uv_strerror(n));
        log_event(LOG_ERROR, "ending the process", LOG_E("code", ERR_IO), LOG_S("why", why));
        log_flush();
        _exit(EX_SOFTWARE);
    }
    return n;
}
