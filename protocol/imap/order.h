/* What SORT or THREAD made of some messages of a mailbox, for whoever asks next. What they go by never changes while a message has
 * its UID, so nothing here is ever wrong or has to be told of a change: it may lack messages, and have some that are gone. The backend
 * may forget it at any time. On the pool; never changed once it is remembered. */
#ifndef PROTOCOL_IMAP_ORDER_H
#define PROTOCOL_IMAP_ORDER_H

#include "base/crash_generation.h"
#include "protocol/backend.h"

struct order_name {
    uint64_t mailbox;
    uint64_t blocks; /* crash_generation: a blocked message sorts as its stand-in */
    uint32_t uidvalidity;
    uint8_t thread;   /* 1 + the algorithm; 0: SORT */
    uint8_t sort[11]; /* an octet a criterion */
};

/* All zero is one of no messages. */
struct order {
    struct bytes *bytes;    /* the rest lies in there */
    struct uid_set members; /* to be read only */
    void *made;             /* SORT: their UIDs, uint32_t; THREAD: the text */
    size_t octets;
};
void order_init(struct order *o, const struct uid_set *members, size_t octets); /* `made` is to be filled */
void order_close(struct order *o);
void order_recall(struct order *o, struct backend *b, const struct order_name *name);
void order_remember(const struct order *o, struct backend *b, const struct order_name *name);
static inline uint64_t order_held(const struct order *o)
{
    return bytes_slice(o->bytes).n;
}

#endif
