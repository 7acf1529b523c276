#include "protocol/fts/vocabulary.h"

#include "base/hash.h"
#include "base/mem.h"
#include "protocol/mime/match.h"

enum { PROBES_MAX = 32, CAPACITY_MIN = 256 };

struct fts_word {
    uint64_t key;
    uint32_t place; /* from 1; 0: the slot is free */
    uint16_t n, document;
};

/* With its length, this identifies a word of up to 8 bytes. */
static uint64_t key_of(struct slice word)
{
    if (word.n > 8 || word.n == 0)
        return checksum64(word);
    if (word.n >= 4)
        return (uint64_t)get_le32(word.p) << 32 | get_le32(word.p + word.n - 4);
    return (uint64_t)(word.p[0] << 16 | word.p[word.n / 2] << 8 | word.p[word.n - 1]);
}

/* The word's slot, or else the one to put it in. */
static inline struct fts_word *slot_find(const struct fts_vocabulary *v, uint64_t key, struct slice word, bool *found_r)
{
    uint32_t hash = (uint32_t)((key * 0x9e3779b97f4a7c15U >> 32) * v->capacity >> 32);

    for (uint32_t i = 0;; i++) {
        struct fts_word *w = &v->slots[(hash + i) & (v->capacity - 1)];
        *found_r =
            w->place && w->key == key && w->n == word.n &&
            (word.n <= 8 || memcmp(v->packed.base + ((uint32_t *)v->starts.base)[w->place - 1], word.p, word.n) == 0);
        if (*found_r || w->place == 0 || i == PROBES_MAX)
            return w;
    }
}

static void grow(struct fts_vocabulary *v)
{
    struct fts_word *old = v->slots;
    uint32_t n = v->capacity;
    bool found;

    v->capacity = n ? 2 * n : CAPACITY_MIN;
    v->slots = mem_zalloc(v->capacity * sizeof *v->slots);
    for (uint32_t i = 0; i < n; i++)
        if (old[i].place)
            *slot_find(v, old[i].key, SLICE_LITERAL(""), &found) = old[i];
    mem_free(old);
}

bool fts_vocabulary_number(struct fts_vocabulary *v, struct slice word, uint16_t document, uint32_t *number_r)
{
    uint64_t key = key_of(word);
    bool found;

    if (v->n >= v->capacity / 2)
        grow(v);
    struct fts_word *w = slot_find(v, key, word, &found);
    *number_r = found ? w->place - 1 : v->n;
    if (found) {
        bool is_first = w->document != document;
        w->document = document;
        return is_first;
    }
    if (v->n++ == 0)
        buf_append_byte(&v->packed, TEXT_BREAK);
    *w = (struct fts_word){key, v->n, word.n <= UINT16_MAX ? (uint16_t)word.n : 0, document};
    buf_append(&v->starts, &(uint32_t){(uint32_t)buf_len(&v->packed)}, sizeof(uint32_t));
    buf_append_slice(&v->packed, word);
    buf_append_byte(&v->packed, TEXT_BREAK);
    return true;
}

void fts_vocabulary_add(struct fts_vocabulary *v, struct slice word)
{
    uint32_t number;
    fts_vocabulary_number(v, word, 0, &number);
}

void fts_vocabulary_close(struct fts_vocabulary *v)
{
    buf_close(&v->packed);
    buf_close(&v->starts);
    mem_free(v->slots);
    *v = (struct fts_vocabulary){0};
}

bool fts_vocabulary_next(struct slice *packed, struct slice *word_r)
{
    if (packed->n <= 1)
        return false;
    struct slice rest = slice_from(*packed, 1);
    *word_r = slice_first(rest, slice_find(rest, TEXT_BREAK));
    *packed = slice_from(rest, word_r->n);
    return true;
}

bool fts_vocabulary_find(struct slice *packed, struct slice pattern, struct slice *word_r)
{
    const uint8_t *hit = packed->n > 1 ? memmem(packed->p, packed->n, pattern.p, pattern.n) : NULL;
    if (!hit)
        return false;
    while (hit > packed->p && *hit != TEXT_BREAK)
        hit--;
    *packed = slice_from(*packed, (size_t)(hit - packed->p));
    return fts_vocabulary_next(packed, word_r);
}
