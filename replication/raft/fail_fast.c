#include "replication/raft/fail_fast.h"

#include "base/err.h"
#include "base/log.h"
#include "base/log_output.h"
#include "base/mem.h"
#include "replication/raft_memory.h"

#include <dlfcn.h>
#include <malloc.h>
#include <raft.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>
#include <uv.h>

static _Atomic int64_t heap_bytes; /* below zero if libraft frees what it allocated before raft_fail_fast */

/* sign: 1 for a block that was allocated, -1 for one that is about to be freed. p may be NULL. */
static void *counted(void *p, int sign)
{
    atomic_fetch_add_explicit(&heap_bytes, sign * (int64_t)malloc_usable_size(p), memory_order_relaxed);
    return p;
}

uint64_t replication_raft_memory(void)
{
    int64_t bytes = atomic_load_explicit(&heap_bytes, memory_order_relaxed);
    return bytes > 0 ? (uint64_t)bytes : 0;
}

static void *heap_malloc(void *, size_t size)
{
    return counted(mem_alloc(size), 1);
}

static void *heap_calloc(void *, size_t count, size_t size)
{
    size_t total;
    if (__builtin_mul_overflow(count, size, &total))
        mem_lacking(0);
    return counted(mem_zalloc(total), 1);
}

static void *heap_realloc(void *, void *p, size_t size)
{
    return counted(mem_realloc(counted(p, -1), size), 1);
}

static void *heap_aligned_alloc(void *, size_t alignment, size_t size)
{
    void *p = aligned_alloc(alignment, size);
    if (!p)
        mem_lacking(size);
    return counted(p, 1);
}

static void heap_free(void *, void *p)
{
    mem_free(counted(p, -1));
}

static void heap_aligned_free(void *, size_t, void *p)
{
    free(counted(p, -1));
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
