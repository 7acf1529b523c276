/* Searching and splitting of text in slices. Pure. */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include "base/slice.h"

static inline bool ascii_is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static inline bool slice_has(struct slice s, uint8_t c)
{
    return slice_find(s, c) < s.n;
}

static inline bool slice_starts(struct slice s, struct slice prefix)
{
    return slice_eq(slice_first(s, prefix.n), prefix);
}

/* No text contains the empty part. */
bool slice_contains(struct slice text, struct slice part);
/* Whether `word` is one of the `words`, which are separated by blanks. ASCII case is ignored. */
bool words_have(const char *words, struct slice word);
/* Takes the next word off `rest`; empty: that was all. Spaces, control characters and the `separators` end a word. */
struct slice slice_token(struct slice *rest, const char *separators);

#endif
