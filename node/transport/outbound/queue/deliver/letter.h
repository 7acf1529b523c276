/* A message of our own, from nobody ("<>"): as a command brings it into mailboxes here and into the queue. The queue's thread, but what is
 * said to be for any.
 *
 *   letter_to ─► text is written, behind letter_begin ─► letter_end ─► letter_pack: for Deliver, or as a notice of an outcome */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_LETTER_H
#define NODE_OUTBOUND_QUEUE_DELIVER_LETTER_H

#include "base/hash.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "store/command.pb-c.h"

enum { LETTER_INLINE_MAX = 6 * 1024 /* a record up to this rides in the command (node/core/runtime/rides.h) */ };

struct letter {
    uint64_t accounts[RECIPIENT_ACCOUNTS_MAX];
    unsigned account_n;
    struct resolve_foreign foreign;
    struct buf text, summary;
    struct body_hash hash;
    struct bytes *record; /* from letter_end on */
    /* For the command. */
    const char *id;      /* the transaction's, for people */
    uint32_t flags;      /* QUEUE_NOTICE … */
    struct slice alias;  /* its postmaster is told if the letter fails */
    int64_t now_ms;      /* when it was written */
    int64_t lifetime_ms; /* for how long it is tried */
    int64_t until_ms;    /* its body was sent ahead, and is kept until then (struct body_put); 0: it was not */
};
/* False: nobody gets mail for that address. */
bool letter_to(struct letter *l, struct store_view *v, struct slice address);
void letter_begin(struct letter *l); /* the first octets of text, which do not go out */
void letter_end(struct letter *l);   /* its name, summary and record. Any thread */
/* In a, as long as l is there. all_inline: its record rides along, whatever its size. */
Merlion__Deliver *letter_pack(struct letter *l, bool all_inline, struct arena *a);
/* The same recipients get the message of a queue item, unchanged and by reference to its body. Valid only as a notice
 * in an outcome of that item. */
Merlion__Deliver *letter_pack_original(struct letter *l, const struct store_queue_item *i, struct arena *a);
void letter_close(struct letter *l); /* all zero is an empty one */

#endif
