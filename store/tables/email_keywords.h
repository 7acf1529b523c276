/* The keywords of an Email (RFC 8621 4.1.1), gathered from the flags and keywords of its copies. Pure. */
#ifndef STORE_TABLES_EMAIL_KEYWORDS_H
#define STORE_TABLES_EMAIL_KEYWORDS_H

#include "store/tables/email_schema.h"

/* All zero but the arena: empty. */
struct email_keywords {
    struct arena *arena;
    uint32_t flags;      /* COPY_*, for the four keywords that are flags in IMAP */
    struct slice *names; /* the others, as first spelled, sorted without regard to case; at most KEYWORDS_MAX */
    unsigned n, capacity, copies;
};
/* Adds a copy. `table` is its mailbox's. */
void email_keywords_merge(struct email_keywords *k, const struct store_message *m, const struct keyword_table *table);
/* Sets or clears one keyword, such as "$seen". Returns whether that changed `names`. */
bool email_keywords_set(struct email_keywords *k, struct slice name, bool on);
/* All of them as JMAP shows them, in the arena: in lower case and sorted. The last use of k. */
struct slice *email_keywords_list(struct email_keywords *k, unsigned *n_r);

#endif
