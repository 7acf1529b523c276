/* A /query or /queryChanges (RFC 8620 sections 5.5 and 5.6), as its data type sees it. Pure.
 *
 * The type passes the ids of all matching records, in order, to jmap_query_add until that returns false. The frame applies
 * position, anchor and limit, counts, and works out the changes. For a negative position or anchorOffset it runs the query twice.
 * The query state is the type's state. */
#ifndef PROTOCOL_JMAP_QUERY_H
#define PROTOCOL_JMAP_QUERY_H

#include "protocol/jmap/limits.h"
#include "protocol/jmap/type.h"

/* The collationAlgorithms of the session (RFC 4790). The default has no name: as in a dictionary, it ignores case and accents, and
 * puts punctuation before digits before letters. */
enum jmap_collation { JMAP_UNICODE_CASEMAP, JMAP_ASCII_CASEMAP, JMAP_OCTET, JMAP_COLLATIONS, JMAP_DEFAULT_COLLATION };
extern const char *const jmap_collation_names[JMAP_COLLATIONS];

struct jmap_comparator {
    unsigned property; /* index into the type's `sorts` */
    bool is_ascending;
    enum jmap_collation collation;
    const json_t *json; /* for further members, such as "keyword" */
};

struct jmap_query {
    json_t *filter; /* checked against the type's `conditions`; NULL: all records match */
    struct jmap_comparator sort[JMAP_COMPARATORS_MAX];
    size_t sort_n;

    /* The type may set these before it adds the first id. */
    bool has_total; /* it knows the total without counting, so the frame stops at the end of the window */
    uint64_t total;
    bool is_immutable; /* filter and sort use only properties that never change */

    /* The frame's. */
    bool (*take)(struct jmap_query *q, const char *id); /* false: it needs no more */
    uint64_t index;                                     /* of the id that is being added */
    uint64_t skipped;                                   /* so many ids at the start are only counted */
    bool wants_total, is_satisfied;
};

/* False: the frame needs no more ids. Does not use the call, so it may run on the compute pool. */
bool jmap_query_add(struct jmap_query *q, const char *id);
/* False: the next id is only counted, and may be NULL. */
static inline bool jmap_query_reads_id(const struct jmap_query *q)
{
    return !q->is_satisfied && q->index >= q->skipped;
}
/* False: the frame has to count all results, so the type must not leave any out. */
static inline bool jmap_query_may_stop(const struct jmap_query *q)
{
    return !q->wants_total || q->has_total;
}
/* Appends a text to a sort key (protocol/mime/sort_key.h), as an ascending term. */
void jmap_collate(enum jmap_collation collation, struct slice text, struct buf *key);
/* Does a name contain the text, without regard to case and accents? */
bool jmap_text_has(struct slice name, struct slice text);

/* Evaluates the operators of a checked filter, which may be NULL. `test` gets each property of each condition. */
bool jmap_filter_matches(const json_t *filter, bool (*test)(void *arg, const char *name, const json_t *value),
                         void *arg);
/* Checks a filter, which may be NULL, and resolves its creation ids. For methods such as SearchSnippet/get. */
bool jmap_filter_check(struct jmap_call *c, json_t *filter, const struct jmap_field *conditions);
/* For the frames: fills in filter, sort and wants_total from the arguments. */
bool jmap_query_parse(struct jmap_call *c, struct jmap_query *q_r);

#endif
