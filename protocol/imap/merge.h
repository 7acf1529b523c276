/* Sorts the numbers below n, in pieces: a merge from below, so equal ones stay in their order. Pure. */
#ifndef PROTOCOL_IMAP_MERGE_H
#define PROTOCOL_IMAP_MERGE_H

#include <stdbool.h>
#include <stdint.h>

struct merge {
    uint32_t *sorted; /* when merge_step says so */
    uint32_t n;
    int (*cmp)(const void *arg, uint32_t a, uint32_t b);
    const void *arg;
    uint32_t *to;
    uint64_t width, at;                                     /* runs of so many are sorted; of `to` so many are there */
    uint64_t i, j;                                          /* in the two runs that are merged */
    enum { MERGE_COMPARED, MERGE_LEFT, MERGE_RIGHT } first; /* which of the two comes first as a whole, if any */
};
enum { MERGE_OCTETS = 2 * sizeof(uint32_t) }; /* of memory, a number */
void merge_begin(struct merge *m, uint32_t n, int (*cmp)(const void *arg, uint32_t a, uint32_t b), const void *arg);
/* False: it is done. */
bool merge_step(struct merge *m, unsigned numbers);
void merge_close(struct merge *m); /* all zero is a closed one */

#endif
