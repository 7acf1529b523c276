/* One pass over an mbox file, which finds each message with its UID and flags. Blocking; one thread. */
#ifndef CTL_SOURCE_MBOX_INDEX_H
#define CTL_SOURCE_MBOX_INDEX_H

#include "ctl/source/mbox_file.h"
#include "ctl/source/source.h"
#include "ctl/source/string_pool.h"

/* Kept small: a file may have millions. */
struct mbox_entry {
    uint64_t at : 56; /* of its "From " line */
    uint64_t flags : 6;
    uint64_t is_counted : 1; /* Content-Length delimits it, and no line of it is quoted */
    uint64_t is_gmail : 1;
    uint32_t size; /* from there, without the empty line before the next one; UINT32_MAX: that or more */
    uint32_t line;
    uint32_t uid;
    uint32_t tags; /* in mbox_index.tags: its keywords, or if is_gmail, the value of X-Gmail-Labels */
};

/* Something to tell the operator. */
struct mbox_finding {
    enum source_event event;
    uint32_t line; /* 0: about the whole file */
    const char *why;
};

/* All zero, except for `kinds`, before mbox_index_build. */
struct mbox_index {
    unsigned kinds;                /* enum status_kinds: the fields that are this file's, and not the messages' */
    uint32_t uidvalidity, uidnext; /* 0: the messages have no UIDs */
    uint32_t cut_uid;              /* follows the last X-UID: a file that is cut between two messages looks whole */
    struct mbox_entry *entry;      /* in file order, which is also UID order */
    size_t entry_n, entry_cap;
    struct mbox_finding *finding;
    size_t finding_n, finding_cap;
    struct string_pool tags, reasons;
};

/* The value for mbox_index.kinds, from the first bytes of a file. It has STATUS_GMAIL only for Google Takeout. */
unsigned mbox_index_kinds(struct slice head);
/* f is loaded; `progress` counts bytes and may be NULL. On failure, e has the cause without the file's name. */
int mbox_index_build(struct mbox_index *x, struct mbox_file *f, _Atomic uint64_t *progress, struct err_detail *e);
void mbox_index_note(struct mbox_index *x, enum source_event event, uint32_t line, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void mbox_index_close(struct mbox_index *x); /* keeps `kinds` */

#endif
