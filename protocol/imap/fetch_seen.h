/* The \Seen flag that FETCH sets (RFC 9051 6.4.5). It is stored before the messages are sent, a few at a time, so that each
 * response can report the new flags and MODSEQ (RFC 7162 3.1). On the session's thread. */
#ifndef PROTOCOL_IMAP_FETCH_SEEN_H
#define PROTOCOL_IMAP_FETCH_SEEN_H

#include "protocol/imap/fetch.h"

/* All zero is an unused one. */
struct fetch_seen {
    struct uid_set uids;     /* to be marked by the next write */
    bool writing, failed;    /* failed: a write did, and no other is tried */
    struct fetch *items;     /* of the response for a marked message; set by the first write */
    struct uid_set reported; /* the client has their new flags: they are not news at the end of the command */
    struct buf modseqs;
    struct imap_write *write;
    struct write blank; /* one struct serves all writes, or the arena would grow with the messages */
    void (*done)(struct imap *im);
};

/* Whether a FETCH of these items marks unseen messages. */
bool fetch_seen_applies(const struct fetch_seen *s, const struct imap *im, const struct fetch *f);
/* Marks s->uids. done is called afterwards, also on failure, unless the session was closed. */
void fetch_seen_write(struct fetch_seen *s, struct imap *im, const struct fetch *f, void (*done)(struct imap *im));
/* The response with the message's new flags was sent. */
void fetch_seen_reported(struct fetch_seen *s, struct imap *im, uint32_t uid);
void fetch_seen_close(struct fetch_seen *s, struct imap *im);

#endif
