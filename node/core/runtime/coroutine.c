/* Stackful coroutines on ucontext(3), which supports shadow stacks. Any thread. */
#include "node/core/runtime/coroutine.h"

#include "base/crash.h"
#include "base/err.h"
#include "base/mem.h"

#include <pthread.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__has_feature)
#if __has_feature(thread_sanitizer) && !defined(__SANITIZE_THREAD__)
#define __SANITIZE_THREAD__
#endif
#endif
#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#elif defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

enum { GUARD_BYTES = 64 << 10, STACK_BYTES = 1 << 20, SPARE_MAX = 32 };

/* One side of a switch. All but `context` is for the sanitizers. */
struct side {
    ucontext_t context;
    const void *stack;
    size_t stack_bytes;
    void *fake_stack, *fiber;
};

/* A finished coroutine is kept for the next function, since mapping a stack and touching its pages costs more than a request. */
struct coroutine {
    struct side inside, outside;
    void (*run)(void *arg); /* NULL: it has returned */
    void *arg;
    char *mapping;
};

static pthread_mutex_t spare_lock = PTHREAD_MUTEX_INITIALIZER;
static struct coroutine *spare[SPARE_MAX];
static unsigned spare_n;
static _Thread_local struct coroutine *resumed; /* makecontext passes no pointers */

#if defined(__SANITIZE_ADDRESS__)
static void arrive(struct side *here, struct side *from)
{
    __sanitizer_finish_switch_fiber(here->fake_stack, &from->stack, &from->stack_bytes);
}

/* AddressSanitizer intercepts swapcontext only to warn about it. */
static void switch_to(struct side *here, struct side *there)
{
    volatile bool is_back = false;
    getcontext(&here->context);
    if (!is_back) {
        is_back = true;
        __sanitizer_start_switch_fiber(&here->fake_stack, there->stack, there->stack_bytes);
        setcontext(&there->context);
    }
    arrive(here, there);
}
#else
static void arrive(struct side *, struct side *)
{
}

static void switch_to(struct side *here, struct side *there)
{
#if defined(__SANITIZE_THREAD__)
    here->fiber = __tsan_get_current_fiber();
    if (!there->fiber)
        there->fiber = __tsan_create_fiber(0);
    __tsan_switch_to_fiber(there->fiber, 0);
#endif
    ENSURE(swapcontext(&here->context, &there->context) == 0);
}
#endif

static void functions_run(void)
{
    struct coroutine *co = resumed;
    arrive(&co->inside, &co->outside);
    for (;;) {
        ENSURE(co->run);
        co->run(co->arg);
        co->run = NULL;
        switch_to(&co->inside, &co->outside); /* the next function begins with its caller's crash context */
    }
}

static void context_make(struct coroutine *co)
{
    ENSURE(getcontext(&co->inside.context) == 0);
    co->inside.context.uc_stack = (stack_t){.ss_sp = co->mapping + GUARD_BYTES, .ss_size = STACK_BYTES};
    makecontext(&co->inside.context, functions_run, 0);
}

static struct coroutine *coroutine_map(void)
{
    struct coroutine *co = mem_zalloc(sizeof *co);
    co->mapping = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (co->mapping == MAP_FAILED || mprotect(co->mapping + GUARD_BYTES, STACK_BYTES, PROT_READ | PROT_WRITE) != 0)
        mem_lacking(STACK_BYTES);
    co->inside.stack = co->mapping + GUARD_BYTES;
    co->inside.stack_bytes = STACK_BYTES;
    context_make(co);
    return co;
}

static void coroutine_unmap(struct coroutine *co)
{
#if defined(__SANITIZE_ADDRESS__)
    __asan_unpoison_memory_region(co->mapping + GUARD_BYTES, STACK_BYTES); /* the frames that never return */
#elif defined(__SANITIZE_THREAD__)
    __tsan_destroy_fiber(co->inside.fiber);
#endif
    munmap(co->mapping, GUARD_BYTES + STACK_BYTES);
    mem_free(co);
}

struct coroutine *coroutine_new(void (*run)(void *arg), void *arg)
{
    pthread_mutex_lock(&spare_lock);
    struct coroutine *co = spare_n ? spare[--spare_n] : NULL;
    pthread_mutex_unlock(&spare_lock);
    if (!co)
        co = coroutine_map();
    co->run = run;
    co->arg = arg;
    return co;
}

bool coroutine_resume(struct coroutine *co)
{
    CRASH_SCOPE;
    resumed = co;
    switch_to(&co->outside, &co->inside);
    if (co->run)
        return false;
    pthread_mutex_lock(&spare_lock);
    bool is_kept = spare_n < SPARE_MAX;
    if (is_kept)
        spare[spare_n++] = co;
    pthread_mutex_unlock(&spare_lock);
    if (!is_kept)
        coroutine_unmap(co);
    return true;
}

void coroutine_suspend(struct coroutine *co)
{
    CRASH_SCOPE;
    switch_to(&co->inside, &co->outside);
}
