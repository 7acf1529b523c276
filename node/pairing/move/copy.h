/* Runs the mirror of a domain (store/mirror.h) over the link, with the bodies of its pages. Main loop.
 *
 *   request   domain, move, offer or page, receipts (node/pairing/bodies.h)
 *   reply     the mirror's answer, then the hashes of the bodies that the source must send before it repeats the page */
#ifndef NODE_MOVE_COPY_H
#define NODE_MOVE_COPY_H

#include "node/pairing/bodies.h"

#define MOVE_METHOD_OFFER "move.offer"
#define MOVE_METHOD_PAGE "move.page"

/* The source's side. Set the first two members, and zero the others. */
struct move_copy {
    struct pair_sender sender;
    uint64_t move;

    struct mirror_progress progress;
    unsigned rounds; /* that the present mirror has completed */
    bool is_in_round;
    uint64_t audit_next;
    struct mirror_source *mirror; /* NULL at first, and after an error that makes it compare everything again */
    int step;                     /* of the request that has no answer yet; 0: none */
    struct buf request;
    uint8_t (*receipts)[PAIR_RECEIPT_SIZE]; /* a cache, so that mail to many users travels once */
};
/* Sends one offer or page, or ends the round. May be called again after any error. */
int move_copy_step(struct move_copy *c, struct err_detail *e);
void move_copy_close(struct move_copy *c);

/* The target's side. Their argument is the node's struct config. */
pair_handler move_offer_receive, move_page_receive;

#endif
