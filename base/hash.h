/* Names and checksums of bytes. */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include "base/slice.h"

enum { BODY_HASH_SIZE = 32 };
/* SHA-256 of a message as stored: a body's name everywhere. */
struct body_hash {
    uint8_t b[BODY_HASH_SIZE];
};
struct body_hash body_hash_of(struct slice body);
/* The same of a body that comes in portions. All zero: nothing came yet. */
struct body_hasher {
    void *context;
};
void body_hasher_feed(struct body_hasher *h, struct slice octets);
struct body_hash body_hasher_end(struct body_hasher *h); /* and nothing came yet */
void body_hasher_drop(struct body_hasher *h);
static inline bool body_hash_eq(const struct body_hash *a, const struct body_hash *b)
{
    return memcmp(a->b, b->b, BODY_HASH_SIZE) == 0;
}
void hex_encode(struct slice in, char *out); /* 2n characters and a NUL */
int hex_value(uint8_t c);                    /* of a digit, either case; -1 */
int hex_decode(struct slice in, uint8_t *out, size_t out_n);
/* XXH3 64 bits: detects damage, not malice. */
uint64_t checksum64(struct slice s);
uint64_t checksum64_pair(uint64_t a, uint64_t b); /* of both in little-endian order */
/* XXH3 128 bits, for digests of state. */
struct sum128 {
    uint64_t lo, hi;
};
struct sum128 checksum128(struct slice a);
/* The same of what comes in portions. All zero: nothing came yet. */
struct sum_hasher {
    void *state;
};
void sum_hasher_feed(struct sum_hasher *h, struct slice octets);
struct sum128 sum_hasher_end(struct sum_hasher *h); /* and nothing came yet */
void sum_hasher_drop(struct sum_hasher *h);
void random_bytes(void *p, size_t n); /* from the kernel; never fails (ends the process) */

#endif
