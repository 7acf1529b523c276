/* Mail for accounts that are over quota, from STORE_FORMAT_WAITING on. Any thread.
 *
 * SMTP has one reply for all members of an alias, so a full member cannot be refused. Its copy becomes a queue item with
 * QUEUE_LOCAL and one leg, which is due when it expires:
 *
 *   Deliver.waiting ─► "mailbox:ID" ─┬─ there is room: QueueControl DELIVER (node/transport/outbound/queue/release.h) ─► the mailbox
 *           │                        └─ expired: the queue runner fails it ─► a bounce
 *           └─ over the limit ─► "mailbox:ID:excess", expired from the start
 *
 * The recipient of the leg is the address that the sender named, so a bounce never reveals the account. A leg stays until its
 * bounce is stored. If too many of them accumulate, RCPT is refused for every alias that leads to the account. */
#ifndef STORE_WAITING_H
#define STORE_WAITING_H

#include "store/queue.h"

enum { STORE_FORMAT_WAITING = 4 };
enum {
    WAITING_COPIES_MAX = 1000, /* of one destination */
    /* A further copy may wait while less than the quota does, within these bounds. */
    WAITING_BYTES_MIN = 4 << 20,
    WAITING_BYTES_MAX = 256 << 20,
    WAITING_DESTINATION_SIZE = 40,
};
#define WAITING_PREFIX "mailbox:"

/* The slice points into text_r. */
struct slice waiting_destination(uint64_t account, bool excess, char text_r[WAITING_DESTINATION_SIZE]);
/* 0: it is not such a destination. */
uint64_t waiting_account(struct slice destination);
/* Is the destination at its limit for an account with this quota (0: none)? */
bool waiting_is_full(const struct store_queue_destination *d, uint64_t quota);

/* ---- allowances: the limits for bounces and the postmaster's mail, and for copies to Trash. 0 stays 0, which is no limit ---- */

uint64_t allowance_bytes(uint64_t quota);
uint64_t allowance_messages(uint64_t quota);
uint64_t allowance_trash(uint64_t quota);

/* ---- views ---- */

/* Can the account take one more message, by its own quota, its domain's and the limits of INBOX? */
bool store_account_has_room(struct store_view *v, const struct store_account *a);
/* Are the account and its domain within the allowance? Always before STORE_FORMAT_WAITING. */
bool store_account_within_allowance(struct store_view *v, const struct store_account *a);
/* Has the account's excess destination reached its limit? */
bool store_waiting_jammed(struct store_view *v, uint64_t account);

#endif
