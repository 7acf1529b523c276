/* What a text is made of, so that a search need not read the messages that cannot have what is looked for.
 *
 * A gram is three or four characters in a row; of Chinese and Japanese, whose words are as short, two, and one. They are taken of the text as
 * it is compared (match.h): what is in a text has all its grams there. So a message that lacks one of them is none; one that has
 * all of them is read.
 *
 * An index has an entry a message: a bit for each gram that is there, at a place that a hash gives, among three times as many as
 * there are grams. Entries of a mailbox follow each other by UID:
 *
 *   body's hash 8 │ UID 4 │ units 2 │ units 2 │ bits of the header │ bits of all else: text, names of attachments, headers within
 *
 * Numbers are little-endian, a unit is 64 bits. The first units' highest bit: there may be a text of attachments beside it (attachments.h).
 * Pure; any thread. */
#ifndef MIME_GRAMS_H
#define MIME_GRAMS_H

#include "base/hash.h"
#include "protocol/mime/match.h"

/* To be raised when the same message gives other grams: also when its text is decoded or folded otherwise. */
enum { GRAMS_VERSION = 4 };
enum {
    GRAM_SPACE = 1 << 17, /* bits of a place at most: texts of many hundred kilobytes are read more often */
    GRAMS_ENTRY_HEAD = 16,
    GRAMS_ENTRY_MAX = GRAMS_ENTRY_HEAD + 2 * GRAM_SPACE / 8,
};

/* Indexes with another mark were made otherwise. Characters and charsets are those of libraries, which change. */
uint64_t grams_mark(void);

/* The grams of a text. All zero: none. */
struct text_grams {
    uint64_t before; /* the three characters before, 21 bits each; 0: none */
    uint32_t code;   /* of a character that is not whole yet */
    unsigned left;   /* its octets to come */
    uint64_t bits[GRAM_SPACE / 64];
};
void text_grams_octet(struct text_grams *g, uint8_t c); /* of folded UTF-8 */
/* Folds and adds the ASCII characters at the start of `text`; returns their number. */
size_t text_grams_ascii(struct text_grams *g, struct slice text);
static inline void text_grams_break(struct text_grams *g)
{
    g->before = g->left = 0;
}

/* Reads a message: as text_scan_next, whose scan takes what is wanted. */
struct grams_scan {
    struct text_scan *scan;
    struct text_match match;
    struct text_grams header, rest;
    bool attachments; /* it has some that may have a text */
};
void grams_scan_begin(struct grams_scan *g, uint64_t size, struct slice summary); /* whatever was in g */
bool grams_scan_next(struct grams_scan *g, size_t octets);
/* Appends the message's entry, once there is no more to scan. */
void grams_scan_write(const struct grams_scan *g, uint32_t uid, const struct body_hash *hash, struct buf *out);
void grams_scan_close(struct grams_scan *g);
/* Appends the bits of a text by itself. */
void grams_text_write(struct slice text, struct buf *out);

struct grams_entry {
    uint64_t hash; /* grams_hash of the message */
    uint32_t uid;
    bool attachments;
    struct slice header, rest;
};
/* Takes the next one from `in`; false: there is none. */
bool grams_entry_read(struct slice *in, struct grams_entry *e);
static inline uint64_t grams_hash(const struct body_hash *h)
{
    return get_le64(h->b);
}

/* A text that is looked for: some of its grams. */
enum { GRAMS_KEY_MAX = 32 };
struct grams_key {
    unsigned n; /* 0: it is too short to tell anything */
    uint32_t at[GRAMS_KEY_MAX];
};
void grams_key_make(struct grams_key *k, struct slice text);
/* False: it is not in that text. */
bool grams_may_have(struct slice bits, const struct grams_key *k);

#endif
