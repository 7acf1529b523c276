/* Removing bytes from the ends of a slice, and finding its last part. Pure. A set of bytes is a string, so NUL is in none. */
#ifndef BASE_TRIM_H
#define BASE_TRIM_H

#include "base/slice.h"

#define TRIM_SPACE " \t\n\v\f\r" /* as isspace */

static inline struct slice trim_start(struct slice s, const char *set)
{
    return slice_from(s, slice_span(s, set));
}

static inline struct slice trim_end(struct slice s, const char *set)
{
    while (s.n > 0 && ascii_is_in(s.p[s.n - 1], set))
        s.n--;
    return s;
}

static inline struct slice trim_both(struct slice s, const char *set)
{
    return trim_end(trim_start(s, set), set);
}

/* The position after the last separator, or 0. */
static inline size_t last_part_start(struct slice s, uint8_t separator)
{
    while (s.n > 0 && s.p[s.n - 1] != separator)
        s.n--;
    return s.n;
}

#endif
