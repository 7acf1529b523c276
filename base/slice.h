/* Borrowed bytes: pointer and length. The owner and how long it stays valid are said by whoever hands one out. */
#ifndef BASE_SLICE_H
#define BASE_SLICE_H

#include "base/ascii.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *p; /* may be NULL when n is 0 */
    size_t n;
};

#define SLICE_LITERAL(s) ((struct slice){(const uint8_t *)("" s), sizeof(s) - 1})

static inline struct slice slice_make(const void *p, size_t n)
{
    return (struct slice){p, n};
}

static inline struct slice slice_str(const char *s)
{
    return (struct slice){(const uint8_t *)s, s ? strlen(s) : 0};
}

static inline bool slice_eq(struct slice a, struct slice b)
{
    return a.n == b.n && (a.n == 0 || memcmp(a.p, b.p, a.n) == 0);
}

/* The bytes from `from` on; empty when there are none. */
static inline struct slice slice_from(struct slice s, size_t from)
{
    return from >= s.n ? (struct slice){s.p ? s.p + s.n : NULL, 0} : (struct slice){s.p + from, s.n - from};
}

static inline struct slice slice_first(struct slice s, size_t n)
{
    return (struct slice){s.p, n < s.n ? n : s.n};
}

/* Takes the first n bytes off `rest`, or all if it has fewer. */
static inline struct slice slice_take(struct slice *rest, size_t n)
{
    const struct slice front = slice_first(*rest, n);
    *rest = slice_from(*rest, n);
    return front;
}

/* Byte order: shorter first when one is the other's prefix. */
int slice_cmp(struct slice a, struct slice b);
/* ASCII case only; bytes above 127 compare as they are. */
bool slice_ieq(struct slice a, struct slice b);
bool slice_istarts(struct slice s, struct slice prefix);
/* Takes the prefix off `rest`, ignoring ASCII case. False: `rest` does not begin with it, and is unchanged. */
bool slice_iskip(struct slice *rest, const char *prefix);
/* Position of byte c, or s.n. */
size_t slice_find(struct slice s, uint8_t c);
size_t slice_count(struct slice s, uint8_t c);
struct slice slice_trim(struct slice s); /* spaces and tabs, both ends */
/* Takes the next word off the line; empty: that was all. */
struct slice slice_word(struct slice *line);
/* Decimal digits only, the whole slice, at most max. Returns 0, or ERR_INVALID. */
int slice_u64(struct slice s, uint64_t max, uint64_t *out_r);
/* The same, but returns the number, or `otherwise`. */
uint64_t slice_u64_or(struct slice s, uint64_t max, uint64_t otherwise);
/* Copies as much as fits before a NUL into `size` > 0 bytes. False: the text was cut. */
bool slice_copy(char *out, size_t size, struct slice s);
/* Writes s.n bytes with ASCII letters in lower case, and returns them. `out` may be s.p. */
struct slice slice_lower(void *out, struct slice s);

/* The number of leading bytes of one kind. A set of bytes is a string, so NUL is in none. */
size_t slice_span(struct slice s, const char *set);            /* in the set, as strspn */
size_t slice_cspan(struct slice s, const char *set);           /* not in the set, as strcspn */
size_t slice_span_alnum(struct slice s, const char *also);     /* ASCII letters, digits, and the set */
size_t slice_span_visible(struct slice s, const char *except); /* "!" to "~", without the set */
/* Whether all bytes are of that kind. True for an empty slice. */
bool slice_is_alnum(struct slice s, const char *also);
bool slice_is_visible(struct slice s, const char *except);
bool slice_has_any(struct slice s, const char *set);
bool slice_has_control(struct slice s); /* a byte below space, or DEL */
/* Whether the path is `top` or lies below it. Levels are separated by "/". */
bool slice_is_within(struct slice path, struct slice top);

#endif
