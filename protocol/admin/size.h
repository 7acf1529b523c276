/* Sizes as people write them: "500M", "10 GB", "1,5G". Pure. */
#ifndef ADMIN_SIZE_H
#define ADMIN_SIZE_H

#include "base/buf.h"

/* Bytes from a number and an optional unit: K, M, G or T (powers of 1024), also as in "GB", "GiB", "GByte" and "Go". The
 * number may have a decimal point or comma, and thousands separators. Fractions of a byte are rounded up. Returns 0,
 * ERR_INVALID, or ERR_CONFLICT for a number such as "1,500", whose separator may be either. */
int size_parse(const char *text, uint64_t *n_r);
/* The shortest text that size_parse reads as exactly n. */
void size_write(uint64_t n, struct buf *out);

/* Too small for a quota or a limit: most likely the unit was forgotten. */
static inline bool size_is_tiny(uint64_t bytes)
{
    return bytes > 0 && bytes < 1 << 20;
}

#endif
