/* The list of a member's problems. Pure. */
#include "replication/problems.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 400 };

void member_problems_add(struct member_problems *p, const char *code, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    size_t texts_len = strlen(p->texts), codes_len = strlen(p->codes);
    size_t texts_free = sizeof p->texts - texts_len, codes_free = sizeof p->codes - codes_len;
    if (!text[0] || strlen(text) + sizeof "; " > texts_free || strlen(code) + sizeof " " > codes_free)
        return;
    for (char *c = strchr(text, ';'); c; c = strchr(c, ';'))
        *c = ',';
    snprintf(p->texts + texts_len, texts_free, "%s%s", texts_len ? "; " : "", text);
    snprintf(p->codes + codes_len, codes_free, "%s%s", codes_len ? " " : "", code);
}
