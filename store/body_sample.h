/* Estimates the disk space of the referenced bodies from a sample of the blob log's index. Hashes are uniform, so the first rows
 * are a random sample, and all rows give the exact figure. Any thread. */
#ifndef STORE_BODY_SAMPLE_H
#define STORE_BODY_SAMPLE_H

#include "store/bodies.h"
#include "store/store.h"

/* All zero at first. */
struct body_sample {
    struct body_hash after;
    uint64_t rows;
    uint64_t stored, size; /* bytes of the referenced hot bodies among the rows: on disk, and uncompressed */
};
/* Adds a few rows. False: they were the last. */
bool body_sample_step(struct body_sample *s, struct blob_log *b, struct store_view *v);

#endif
