/* Sorts records by their sort keys (protocol/mime/sort_key.h), within a request's budgets. On the request's coroutine. */
#ifndef NODE_JMAP_SORTER_H
#define NODE_JMAP_SORTER_H

#include "node/frontend/jmap/method.h"
#include "protocol/imap/merge.h"

/* All zero is an empty one. Records are numbered from 0, as they are added. */
struct jmap_sorter {
    struct buf keys; /* the caller appends a record's terms here, and then calls jmap_sorter_add */
    struct buf ends;
    uint32_t n;
    struct merge merge;
};

/* extra: bytes that the caller keeps for the record. False: the call has failed. */
bool jmap_sorter_add(struct jmap_call *c, struct jmap_sorter *s, size_t extra);
/* The numbers of the records in order; equal ones stay as they were added. Waits. NULL: the call has failed. */
const uint32_t *jmap_sorter_run(struct jmap_call *c, struct jmap_sorter *s);
void jmap_sorter_close(struct jmap_sorter *s);

#endif
