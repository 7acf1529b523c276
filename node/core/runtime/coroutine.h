/* Stackful coroutines: a function with a stack of its own, which can be suspended and resumed. A coroutine stays on one thread. */
#ifndef NODE_RUNTIME_COROUTINE_H
#define NODE_RUNTIME_COROUTINE_H

#include <stdbool.h>

struct coroutine;

/* It starts at the first coroutine_resume. Its stack has a megabyte of address space, and a guard page. */
struct coroutine *coroutine_new(void (*run)(void *arg), void *arg);
/* Runs it until it suspends itself or returns. True: it has returned, and is freed. */
bool coroutine_resume(struct coroutine *co);
/* From within the coroutine: returns to the caller of coroutine_resume. */
void coroutine_suspend(struct coroutine *co);

#endif
