#include "base/text.h"

bool slice_contains(struct slice text, struct slice part)
{
    return part.n > 0 && text.n >= part.n && memmem(text.p, text.n, part.p, part.n);
}

bool words_have(const char *words, struct slice word)
{
    for (struct slice rest = slice_str(words); rest.n > 0;)
        if (slice_ieq(slice_word(&rest), word))
            return true;
    return false;
}

struct slice slice_token(struct slice *rest, const char *separators)
{
    size_t n = 0;
    while (rest->n > 0 && (rest->p[0] <= ' ' || strchr(separators, rest->p[0])))
        *rest = slice_from(*rest, 1);
    while (n < rest->n && rest->p[n] > ' ' && !strchr(separators, rest->p[n]))
        n++;
    const struct slice word = slice_first(*rest, n);
    *rest = slice_from(*rest, n);
    return word;
}
