/* The pool of threads that wait for the bucket on behalf of readers, so that a slow bucket holds up nothing else. It
 * implements struct cold_source. Any thread, unless a function says otherwise. */
#ifndef NODE_OBJECTSTORE_COLD_READS_H
#define NODE_OBJECTSTORE_COLD_READS_H

#include "node/core/runtime/body_source.h"
#include "store/cold.h"

struct cold_reads;
struct cold_reads *cold_reads_new(struct services *s, const struct cold_access *a, size_t cache_bytes);
struct cold_source *cold_reads_source(struct cold_reads *c);
/* Main thread. Completes the reads that were submitted; later ones fail with ERR_CANCELED. */
void cold_reads_stop(struct cold_reads *c);
void cold_reads_free(struct cold_reads **c);

void cold_reads_stats(struct cold_reads *c, struct cold_reader_stats *st_r, uint64_t *errors_r);
uint64_t cold_reads_suspect_take(struct cold_reads *c); /* as cold_reader_suspect_take */

#endif
