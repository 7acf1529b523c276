/* Prefix comparison, as for an IP address and a network. Pure. */
#ifndef BASE_BIT_PREFIX_H
#define BASE_BIT_PREFIX_H

#include "base/slice.h"

static inline bool bit_prefix_eq(const uint8_t *a, const uint8_t *b, size_t bits)
{
    const size_t whole = bits / 8, rest = bits % 8;
    return memcmp(a, b, whole) == 0 && (rest == 0 || (a[whole] ^ b[whole]) >> (8 - rest) == 0);
}

#endif
