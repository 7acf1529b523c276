/* A query of the audit log: the newest matching operations that a principal may see, from the replicated log and from the notes of
 * the nodes. An operation is shown with the last of its records. One thread at a time. */
#ifndef NODE_ADMIN_AUDIT_QUERY_H
#define NODE_ADMIN_AUDIT_QUERY_H

#include "node/admin/admin.h"
#include "node/core/trace/trail.h"

struct audit_match;
struct audit_query {
    const struct principal *principal;
    int64_t since_ms, until_ms;
    struct slice who;                    /* the actor; empty: any */
    struct keys terms[SEARCH_TERMS_MAX]; /* a record must have a key of each */
    unsigned term_n;

    /* Private; all zero at first. */
    uint64_t below; /* the records from this one on have been read; 0: none has */
    struct audit_match *matches;
    size_t match_n;
    bool more;
};
void audit_query_close(struct audit_query *q);
/* Reads some thousand records of the replicated log, newest first. False: it has read all that can match. */
bool audit_query_step(struct audit_query *q, struct store_view *v);
/* Adds a note of a node, unless the replicated log has it. Use the view of the first step. */
void audit_query_note(struct audit_query *q, struct store_view *v, const struct trail_step *note);
/* The rows, oldest first. more_r: older ones were left out. */
json_t *audit_query_rows(struct audit_query *q, bool *more_r);

#endif
