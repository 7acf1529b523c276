/* What is looked for in a node's notes, and looking. A question goes to all nodes as it is written here. */
#ifndef NODE_TRACE_SEARCH_H
#define NODE_TRACE_SEARCH_H

#include "base/buf.h"
#include "base/uidset.h"
#include "node/core/trace/keys.h"

/* Names of files, and shares: a flood of one kind pushes out no other. */
enum trace_stream {
    TRACE_MAIL,    /* what came in whole, and what became of it */
    TRACE_CHANGES, /* what clients did with it */
    TRACE_REFUSED, /* strangers can make very many of these */
    TRACE_ADMIN,
    TRACE_IMPORTED, /* millions at once */
    TRACE_GAPS,     /* when notes were lost: told whatever is looked for, if it ended after since_ms */
    TRACE_LEFT,     /* the same for nodes that have left with their notes (departures.h) */
    TRACE_ACCESS,   /* the access record of all nodes (access_log.h) */
    TRACE_STREAMS,
};
extern const char *const trace_stream_names[];

enum { SEARCH_TERMS_MAX = 4, SEARCH_PLACES_MAX = 4096, SEARCH_KEYS_MAX = 8192 };

struct search_place {
    uint64_t mailbox;
    struct uid_set uids;
};
struct search_query {
    int64_t since_ms, until_ms;
    unsigned streams; /* bits: 1 << trace_stream */
    /* A note must have a key of each term; without terms any does. */
    struct keys terms[SEARCH_TERMS_MAX];
    unsigned term_n;
    /* Of CHANGES instead: it must be about one of these messages. */
    struct search_place *places;
    unsigned place_n, place_cap;
};
void search_query_close(struct search_query *q);
/* The place with that mailbox, which is added if it lacks; NULL: there are too many. */
struct search_place *search_query_place(struct search_query *q, uint64_t mailbox);
void search_query_write(const struct search_query *q, struct buf *out);
/* 0 or ERR_PROTOCOL; to be closed either way. */
int search_query_read(struct slice in, struct search_query *q_r);

/* Looks through the notes in FOLDER, the newest first. Any thread, one at a time. */
struct search;
/* Takes q over. octets_max: of what is found. */
struct search *search_open(const char *folder, struct search_query *q, size_t octets_max);
/* A slot: less than a millisecond, unless the disk is slow. False: all is looked through. */
bool search_step(struct search *s);
/* Whole notes, one behind the other. more_r: there are older ones that found no room. */
struct slice search_found(const struct search *s, bool *more_r);
void search_end(struct search **s);

#endif
