/* Counts equal rows for DMARC aggregate reports (protocol/dmarc/aggregate.h) in memory, until the queue runner saves
 * them to the replicated state. A row beyond the limits is not counted. Any thread. */
#ifndef NODE_INBOUND_CHECKS_DMARC_TALLY_H
#define NODE_INBOUND_CHECKS_DMARC_TALLY_H

#include "base/buf.h"

enum {
    DMARC_TALLY_BYTES_MAX = 4 * 1024 * 1024,
    DMARC_TALLY_DOMAIN_BYTES_MAX = 64 * 1024, /* so that one policy domain cannot displace the others */
};

struct dmarc_tally;
struct dmarc_tally *dmarc_tally_new(void);
void dmarc_tally_free(struct dmarc_tally **t);

/* row: from dmarc_row_write. */
void dmarc_tally_add(struct dmarc_tally *t, struct slice row);
/* Moves about `most` bytes of rows, with their counts, to `rows`. False: there were none. */
bool dmarc_tally_take(struct dmarc_tally *t, size_t most, struct buf *rows);
/* Is it more than half full? */
bool dmarc_tally_is_filling(struct dmarc_tally *t);
/* How many messages were not counted since the last call. */
uint64_t dmarc_tally_dropped(struct dmarc_tally *t);

#endif
