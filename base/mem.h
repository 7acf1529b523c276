/* Heap: allocations of ours never return NULL; running out of memory ends the process, which restarts and rejoins. */
#ifndef BASE_MEM_H
#define BASE_MEM_H

#include "base/slice.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdckdint.h>

void *mem_alloc(size_t n);  /* uninitialised */
void *mem_zalloc(size_t n); /* zeroed */
void *mem_realloc(void *p, size_t n);
/* For `count` items of `size` bytes. A product that overflows ends the process, as running out of memory does. */
[[nodiscard]] void *mem_array(size_t count, size_t size); /* zeroed */
[[nodiscard]] void *mem_array_resize(void *p, size_t count, size_t size);
char *mem_strdup(const char *s);
char *mem_strndup(struct slice s); /* adds a NUL */
void mem_free(void *p);
/* For an allocation of many megabytes that is about to be filled: asks for huge pages, which save most page faults. */
void mem_will_fill(void *p, size_t n);
/* A library could not allocate n octets (0: not known): says so and ends the process. */
_Noreturn void mem_lacking(size_t n);
/* For secrets: not elided by the compiler. */
void mem_wipe(void *p, size_t n);

/* Passes ownership on: yields the value of a pointer variable, and sets the variable to nullptr. */
#define PTR_TAKE(pointer)                                                                                              \
    ({                                                                                                                 \
        typeof(pointer) *giver_ = &(pointer), taken_ = *giver_;                                                        \
        *giver_ = nullptr;                                                                                             \
        taken_;                                                                                                        \
    })

/* Makes room for one more item in a heap array that has `count` of them. Its capacity begins at `first`, and doubles. */
#define ARRAY_GROW(items, count, capacity, first)                                                                      \
    do {                                                                                                               \
        if ((count) == (capacity)) {                                                                                   \
            if (ckd_add(&(capacity), capacity, (capacity) ? (capacity) : (first)))                                     \
                mem_lacking(SIZE_MAX);                                                                                 \
            (items) = mem_array_resize(items, capacity, sizeof *(items));                                              \
        }                                                                                                              \
    } while (0)

/* Immutable bytes shared between threads by counting references. Fill them before the first share. */
struct bytes {
    _Atomic uint32_t refs;
    size_t n;
    uint8_t p[];
};
struct bytes *bytes_new(size_t n); /* one reference, contents uninitialised */
struct bytes *bytes_copy(struct slice s);
struct bytes *bytes_ref(struct bytes *b);
void bytes_unref(struct bytes **b); /* NULL is fine; nulls the caller's pointer */
static inline struct slice bytes_slice(const struct bytes *b)
{
    return b ? (struct slice){b->p, b->n} : (struct slice){NULL, 0};
}

/* An arena: many small allocations, freed together. One thread. All zero is an empty one. */
struct arena_block;
struct arena {
    struct arena_block *block;
    size_t total; /* bytes handed out since the last reset */
};
void *arena_alloc(struct arena *a, size_t n);                                /* 16-byte aligned, zeroed */
[[nodiscard]] void *arena_array(struct arena *a, size_t count, size_t size); /* as mem_array */
struct slice arena_copy(struct arena *a, struct slice s);
char *arena_str(struct arena *a, struct slice s);          /* adds a NUL */
struct slice arena_lower(struct arena *a, struct slice s); /* ASCII letters in lower case; a NUL follows */
char *arena_vprintf(struct arena *a, const char *format, va_list args) __attribute__((format(printf, 2, 0)));
void arena_reset(struct arena *a); /* frees all but one block */
void arena_close(struct arena *a);

/* The type of a local arena that is closed when its scope ends: `AUTO_ARENA scratch = {};`. */
#define AUTO_ARENA __attribute__((cleanup(arena_close))) struct arena

#endif
