/* mailctl help WORD: a keyword search in the declarations of commands, the settings and the titles of the manual. Pure. */
#ifndef CTL_SEARCH_H
#define CTL_SEARCH_H

#include "base/buf.h"

/* Writes the best matches, in at most 24 lines of 80 columns; nothing if there are none. */
void search_write(const char *query, struct buf *out);
/* Writes "Did you mean" and the commands that match best into `hint`, which stays as it is if there are none. */
void search_commands(const char *query, char *hint, size_t size);
bool search_is_topic(const char *query);
/* Writes the list of topics. */
void search_topics(struct buf *out);
/* Writes what to try after a query without matches. */
void search_suggest(const char *query, struct buf *out);

#endif
