/* Types of local values that are released when their scope ends, like AUTO_BUF. Such a value must be initialized on every path that
 * leaves the scope, and a `goto` must not jump past its declaration. */
#ifndef BASE_AUTO_H
#define BASE_AUTO_H

#include "base/mem.h"

#include <pthread.h>

/* A `struct TYPE` that TYPE_close releases: `AUTO(uid_set) uids = {};`. */
#define AUTO(type) __attribute__((cleanup(type##_close))) struct type
/* A buffer that is wiped (base/buf.h). */
#define AUTO_SECRET __attribute__((cleanup(buf_wipe))) struct buf
/* A reference to shared bytes, or nullptr (base/mem.h). */
#define AUTO_BYTES __attribute__((cleanup(bytes_unref))) struct bytes *
/* Precedes the type of a pointer that mem_free releases: `AUTO_FREE char *copy = mem_strdup(text);`. */
#define AUTO_FREE __attribute__((cleanup(auto_free)))
/* A statement that locks a mutex until the scope ends. */
#define AUTO_LOCK(mutex)                                                                                               \
    __attribute__((cleanup(auto_unlock))) pthread_mutex_t *held_ = (mutex);                                            \
    pthread_mutex_lock(held_)

static inline void auto_free(void *variable)
{
    void *p;
    memcpy((void *)&p, variable, sizeof p);
    mem_free(p);
}

static inline void auto_unlock(pthread_mutex_t **held)
{
    pthread_mutex_unlock(*held);
}

#endif
