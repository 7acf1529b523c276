/* Room for leases: how many legs are leased to this node, and how many may be: in all, to one destination, and of one
 * sender, so that neither a slow host nor who writes to a thousand of them fills it. Counters that any thread takes from;
 * it holds no memory. Destinations share QUEUE_ROOM_BUCKETS places, and so do senders: a collision only delays. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_ROOM_H
#define NODE_OUTBOUND_QUEUE_PLAN_ROOM_H

#include "base/slice.h"

#include <stdatomic.h>

enum { QUEUE_ROOM_BUCKETS = 1024 };

/* All zero, then max is set. */
struct queue_room {
    unsigned max;          /* legs leased to this node; does not change */
    _Atomic unsigned used; /* of them: leased, or about to be */
    _Atomic unsigned share_max;
    _Atomic unsigned shares[QUEUE_ROOM_BUCKETS];  /* used, by destination */
    _Atomic bool held[QUEUE_ROOM_BUCKETS];        /* something there is held by its route: not worth a lease */
    _Atomic unsigned sent;                        /* by senders: counted for them, leased or about to be */
    _Atomic unsigned senders[QUEUE_ROOM_BUCKETS]; /* of them: each one's */
};

unsigned queue_room_place(struct slice destination);
/* Takes up to n of what is free there; returns how many. */
unsigned queue_room_take(struct queue_room *r, unsigned place, unsigned n);
void queue_room_take_one(struct queue_room *r, unsigned place); /* for what is leased already, room or not */
void queue_room_give(struct queue_room *r, unsigned place, unsigned n);
void queue_room_open(struct queue_room *r); /* nothing is held, as far as is known */
unsigned queue_room_left(const struct queue_room *r);
unsigned queue_room_left_at(const struct queue_room *r, unsigned place);

/* The same by who sends it (an account; 0: nobody's mail, as notices). What is about to be leased is counted apart from
 * what is: for a moment both are. */
unsigned queue_room_sender(uint64_t account);
unsigned queue_room_sender_take(struct queue_room *r, unsigned sender, unsigned n);
void queue_room_sender_take_one(struct queue_room *r, unsigned sender);
void queue_room_sender_give(struct queue_room *r, unsigned sender, unsigned n);

#endif
