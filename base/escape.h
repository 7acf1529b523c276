/* Escaping of untrusted text for logs and terminals. Pure; any thread.
 *
 * Characters that could steer a terminal, break a line, reorder text or hide in it are written as \uXXXX: C0 and C1
 * controls, DEL, bidirectional controls, line and paragraph separators, and invisible characters such as U+200B. Each
 * byte that is not valid UTF-8 is written as \xXX. All other text is unchanged, including the joiners (ZWJ, ZWNJ) that
 * scripts and emoji need. The result is always valid UTF-8. */
#ifndef BASE_ESCAPE_H
#define BASE_ESCAPE_H

#include "base/buf.h"

enum escape_mode {
    ESCAPE_LINE,  /* for display on one line. Escaping the result again does not change it */
    ESCAPE_LINES, /* the same, but LF is kept. A JSON document without tabs or CRs keeps its meaning */
    ESCAPE_QUOTED /* the contents of a JSON string: quotes and backslashes, also that of \xXX, get a backslash */
};

/* Appends the escaped text to out: at most six bytes for each byte of text. */
void escape_text(struct slice text, enum escape_mode mode, struct buf *out);
/* Whether ESCAPE_LINE would change the text. */
bool escape_needed(struct slice text);

#endif
