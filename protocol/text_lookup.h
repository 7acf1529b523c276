/* A lookup of search terms in the full-text index of one account. One thread at a time. It cannot fail: without a usable index, it
 * lists no message, and every verdict is FTS_UNKNOWN. It checks no rights. */
#ifndef PROTOCOL_TEXT_LOOKUP_H
#define PROTOCOL_TEXT_LOOKUP_H

#include "protocol/fts/term.h"

/* The verdicts for one message, with a bit for each term. All zero: nothing is known. */
struct search_known {
    uint64_t has;
    uint64_t lacks, header_only; /* of the message itself. header_only: it is in its own header or nowhere */
    uint64_t attached_lacks;
};

struct text_lookup {
    const struct text_lookup_ops *ops;
};

struct text_lookup_ops {
    void (*close)(struct text_lookup *l);
    /* Works for some milliseconds, and may wait for the disk. True: call it again. */
    bool (*step)(struct text_lookup *l);
    size_t (*bytes)(const struct text_lookup *l); /* of memory */

    /* Before the first step: leaves verdicts FTS_UNKNOWN until `verify`, if they need a scan of the index's text. */
    void (*defer)(struct text_lookup *l);
    void (*verify)(struct text_lookup *l, uint64_t content); /* after the last step; may wait as a step does */

    /* The rest is for after the last step, and never waits. */

    bool (*is_deferred)(const struct text_lookup *l, uint64_t content);

    /* Is the term in that message or, with `attached`, in the text of its attachments? content: message_info.email_id. */
    enum fts_verdict (*verdict)(const struct text_lookup *l, unsigned term, uint64_t content, bool attached);
    /* These list a mailbox as the index last saw it, by ascending UID. `next` returns false at the end. */
    void (*enter)(struct text_lookup *l, uint64_t mailbox, uint32_t uidvalidity);
    bool (*next)(struct text_lookup *l, uint32_t *uid_r, uint64_t *content_r);
};

static inline void text_lookup_free(struct text_lookup **l)
{
    if (*l)
        (*l)->ops->close(*l);
    *l = NULL;
}

#endif
