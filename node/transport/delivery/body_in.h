/* A message on its way in (protocol/backend.h). The session's loop copies octets into blocks; full ones go through the
 * stage (stage.h) on the compute pool, one a piece. What is small stays on the loop until its end.
 *
 *   feed ──► block ──full, and more comes──► queue ──job, a block a piece──► stage ──► packed blocks
 *                                              └── too many wait: feed says false, until room()
 *
 * What grows large has its packed blocks written to a draft (store/bodies.h), which goes to the members at the same time; so it
 * holds a few blocks, whatever its size, and little is left to be done at its end.
 *
 * Mail to be checked goes the same way to its signatures first, is kept, and goes to the stage when what comes before it is
 * known (body_front). What grows large is kept in a draft, too, and read back from there:
 *
 *   blocks ──► signatures ──► kept ─────────────────front──► stage ──► …
 *                              └large──► draft (spool) ──┘
 *
 * A message with binary parts is read a second time in the same way, through its encoder (body_convert). Whether it has any is known
 * only at its end, so unchecked mail takes the ordinary path first, and its draft then serves as the spool.
 *
 * All it holds counts in the budget of services; over that it fails, and holds nothing more. The worker's thread. */
#ifndef NODE_DELIVERY_BODY_IN_H
#define NODE_DELIVERY_BODY_IN_H

#include "node/transport/delivery/stage.h"
#include "base/task.h"
#include "protocol/backend.h"
#include "protocol/dkim/dkim.h"

enum {
    BODY_IN_SMALL = 128 * 1024
}; /* octets that are parsed and hashed on the loop; of a write, all bodies together */

struct body_in *backend_body_begin(struct backend *b, const struct body_in_config *c);
bool backend_body_feed(struct body_in *in, struct slice octets);
void backend_body_abandon(struct body_in **in);
void backend_body_front(struct body_in *in, struct slice octets, struct slice came);
void backend_body_convert(struct body_in *in, struct mime_binary_encoder *encoder);

/* The check's: */
struct body_reading {
    void (*done)(struct body_reading *r); /* never before the call returns */
    int status;                           /* as that of an ending */
};
/* The message is whole: its signatures are to see all of it. r stays until done. */
void body_in_read(struct body_in *in, struct body_reading *r);
struct dkim_bodies *body_in_signed(struct body_in *in); /* after that; in's */

/* A filter reads it, too, piece by piece. All zero is its begin. */
struct body_look {
    void (*done)(struct body_look *l, struct bytes *octets); /* any thread, also inside of the call. NULL: no more */
    uint64_t at;                                             /* octets so far */
    struct blob_draft *draft;
    struct task read;
};
void body_in_look(struct body_in *in, struct body_look *l); /* after body_in_read, before body_front */

/* The write's: */
struct body_ending {
    void (*done)(struct body_ending *e); /* never before the call returns */
    /* 0; ERR_NOSPACE: over the budget; ERR_CANCELED: its client hung up */
    int status;
    struct stage_result result;
    struct blob_draft *draft;     /* instead of result.record; valid until body_in_free */
    struct body_sending *sending; /* of the draft. Who puts the body takes it */
    struct bytes *whole;          /* the message, when it is small and was wanted; else NULL */
};
uint64_t body_in_size(const struct body_in *in);
/* The message is whole. here: finish it on the loop if it never left it. e is kept until body_in_free. */
void body_in_end(struct body_in *in, struct body_ending *e, bool here, bool whole);
/* After done. What came of it, and counts in the budget, is gone. */
void body_in_free(struct body_in **in);

#endif
