/* For functions that take a printf format. Pure. */
#ifndef BASE_FORMAT_H
#define BASE_FORMAT_H

#include <stdarg.h>
#include <stdio.h>

/* Formats the variable arguments of the enclosing function into the array `text`. What does not fit is cut off. */
#define FORMAT_ARGUMENTS(text, format)                                                                                 \
    do {                                                                                                               \
        va_list arguments_;                                                                                            \
        va_start(arguments_, format);                                                                                  \
        (void)vsnprintf(text, sizeof(text), format, arguments_);                                                       \
        va_end(arguments_);                                                                                            \
    } while (0)

#endif
