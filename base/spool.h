/* A spool: bytes that are written once and then read once, without keeping them in memory. Beyond SPOOL_MEMORY_MAX they go to a file
 * without a name, which no crash leaves behind. What the disk cannot take stays in memory, so writing never fails. Blocks on the
 * disk; one thread at a time. */
#ifndef BASE_SPOOL_H
#define BASE_SPOOL_H

#include "base/buf.h"

enum { SPOOL_MEMORY_MAX = 128 * 1024 };

struct spool;

/* The file is made in `directory`, and grows only while its file system has more than free_min bytes free. */
struct spool *spool_new(const char *directory, uint64_t free_min);
/* Would that many bytes take at most half of the free space, and leave free_min? */
bool spool_fits(const char *directory, uint64_t free_min, uint64_t bytes);
/* For background work that expects to write `bytes`: NULL unless they fit. Each write waits for the disk, so that no sync of another
 * file has to wait behind a backlog. */
struct spool *spool_new_large(const char *directory, uint64_t free_min, uint64_t bytes);
void spool_free(struct spool **s); /* wipes its memory; *s may be NULL */
/* May alternate with reads, but the file only shrinks when it is freed. */
void spool_write(struct spool *s, struct slice data);
/* Moves the next n bytes, or all that are left, to the end of `out`. 0 or an error of err.h. */
int spool_read(struct spool *s, size_t n, struct buf *out);
uint64_t spool_unread(const struct spool *s);  /* bytes */
size_t spool_in_memory(const struct spool *s); /* of those */
bool spool_is_full(const struct spool *s);     /* the disk takes no more, and memory has its share */

#endif
