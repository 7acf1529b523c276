/* Text that looks alike to a reader: Unicode's confusables (UTS #39, from ICU), and domains that resemble another. Pure; any thread.
 * The results depend on the version of ICU, so they are never stored. */
#ifndef NODE_SENDERS_CONFUSABLE_H
#define NODE_SENDERS_CONFUSABLE_H

#include "base/buf.h"

enum { CONFUSABLE_CHARACTER_MAX = 32 };

/* Writes what a character looks like, as UTF-8 in lower case and without accents; returns the length. An invisible one has none. ASCII
 * stays as it is, so that words can still be recognized. */
size_t confusable_character(int32_t codepoint, char out[CONFUSABLE_CHARACTER_MAX]);
/* Continues a hash over such text. It also ignores the differences within ASCII, such as "rn" for "m". */
uint64_t confusable_hash(uint64_t hash, struct slice text);
/* Could a reader take `other`, or a domain above it, for `own`? Both are in lower case, with A-labels. */
bool confusable_domain(struct slice other, struct slice own);

#endif
