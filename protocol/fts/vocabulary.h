/* A set of words, packed with TEXT_BREAK before and after each, so that memmem finds substrings, prefixes and suffixes.
 * Hash collisions cost bounded time, and may list a word twice. Pure. */
#ifndef FTS_VOCABULARY_H
#define FTS_VOCABULARY_H

#include "base/buf.h"

/* All zero is an empty one. */
struct fts_vocabulary {
    struct buf packed;
    struct buf starts; /* uint32_t: of each word in `packed` */
    struct fts_word *slots;
    uint32_t n, capacity;
};

/* Adds the word unless it is there. */
void fts_vocabulary_add(struct fts_vocabulary *v, struct slice word);
/* The same, and tells how many words precede it in `packed`. False: the last call for this word named the same document. */
bool fts_vocabulary_number(struct fts_vocabulary *v, struct slice word, uint16_t document, uint32_t *number_r);
void fts_vocabulary_close(struct fts_vocabulary *v);

/* Takes the next word off `packed`. False: there is none. */
bool fts_vocabulary_next(struct slice *packed, struct slice *word_r);
/* Takes words off `packed` up to the first that contains `pattern`, which may begin or end with TEXT_BREAK. False: there is none. */
bool fts_vocabulary_find(struct slice *packed, struct slice pattern, struct slice *word_r);

#endif
