/* What is done with a message on its way in: a few readers see each octet once, in order. The hash of all octets, which is
 * the body's name; another of what came, without what we put before it, by which a retry is known; the summary; the
 * blocks, packed. Pure; one thread at a time. */
#ifndef NODE_DELIVERY_STAGE_H
#define NODE_DELIVERY_STAGE_H

#include "base/buf.h"
#include "base/hash.h"
#include "base/mem.h"
#include "node/transport/delivery/fingerprint.h"

struct stage;

/* ours: octets at the front that did not come from the client as they are. came: saw what
 * came instead of them; taken over. NULL: no fingerprint is wanted. */
struct stage *stage_new(uint64_t ours, struct fingerprint *came);
/* Only packs, for octets that are to be read once more. */
struct stage *stage_new_packer(void);
void stage_free(struct stage **s);
/* BLOB_BLOCK octets a call, less in the last one. */
void stage_feed(struct stage *s, struct slice octets);
/* Octets of memory that the packed blocks take so far. */
uint64_t stage_held(const struct stage *s);

/* They go somewhere else, and so do all that follow; *e_r was empty. */
struct blob_encoder;
void stage_blocks_take(struct stage *s, struct blob_encoder *e_r);

struct stage_result {
    struct body_hash name;
    struct body_hash came;
    struct buf summary;
    struct bytes *record; /* NULL: its blocks were taken */
};
/* The message was whole. The result is the caller's to close. Once, and not of a packer. */
void stage_end(struct stage *s, struct stage_result *r);
void stage_result_close(struct stage_result *r);

#endif
