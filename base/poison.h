/* Tells AddressSanitizer which bytes of a reused allocation must not be accessed. Other builds compile this to nothing.
 * Its unit is 8 aligned bytes, of which it can poison the last ones but not only the first. Any thread. */
#ifndef BASE_POISON_H
#define BASE_POISON_H

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#define POISON_ENABLED 1
#define POISON(p, n) __asan_poison_memory_region(p, n)
#define UNPOISON(p, n) __asan_unpoison_memory_region(p, n)
#define IS_POISONED(p) __asan_address_is_poisoned(p)
#else
#define POISON_ENABLED 0
#define POISON(p, n) ((void)(p), (void)(n))
#define UNPOISON(p, n) ((void)(p), (void)(n))
#define IS_POISONED(p) ((void)(p), 0)
#endif

#endif
