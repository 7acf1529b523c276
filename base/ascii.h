/* Classes and case of ASCII characters. Unlike <ctype.h>, these take any int and do not depend on the locale. Pure. */
#ifndef BASE_ASCII_H
#define BASE_ASCII_H

#include <stdint.h>
#include <string.h>

static inline bool ascii_is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static inline bool ascii_is_letter(int c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static inline bool ascii_is_alnum(int c)
{
    return ascii_is_letter(c) || ascii_is_digit(c);
}

/* NUL is in no set. */
static inline bool ascii_is_in(uint8_t c, const char *set)
{
    return c != 0 && strchr(set, c);
}

static inline uint8_t ascii_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c | 0x20) : c;
}

static inline uint8_t ascii_upper(uint8_t c)
{
    return c >= 'a' && c <= 'z' ? (uint8_t)(c & ~0x20) : c;
}

#define ASCII_DIGITS "0123456789"

#endif
