/* The part of the delivery backend that reaches paired clusters. Threads and operations are as in protocol/backend.h. */
#ifndef PROTOCOL_BACKEND_PAIRED_H
#define PROTOCOL_BACKEND_PAIRED_H

#include "protocol/backend_delivery.h"

/* An SMTP connection to a paired cluster. */
struct mail_link;

struct backend_locate {
    struct backend_op op;
    struct slice address;
    bool is_stale;    /* the cached route has just been refused */
    uint64_t cluster; /* result: the paired cluster that has the address's domain, or 0 */
};

/* Fails if the link breaks, or has broken before. */
struct backend_link_wait {
    struct backend_op op;
    unsigned replies; /* 0: it ends when the link can take more output */
    unsigned timeout_ms;
    struct buf text; /* the replies are appended */
};

struct backend_paired_ops {
    bool (*any)(struct backend *b);
    /* The cached result of `locate`. Immediate. */
    uint64_t (*owner)(struct backend *b, struct slice address);
    /* May this cluster or a paired one have the address's domain? Immediate. */
    bool (*is_hosted)(struct backend *b, struct slice address);
    void (*locate)(struct backend *b, struct backend_locate *op);
    /* The n-th other cluster that may have made this SRS address, or 0. Immediate. */
    uint64_t (*srs_issuer)(struct backend *b, struct slice address, unsigned n);

    struct mail_link *(*open)(struct backend *b, uint64_t cluster);
    bool (*is_broken)(const struct mail_link *l);
    /* Copies the bytes. False: wait before sending more. */
    bool (*send)(struct mail_link *l, struct slice bytes);
    void (*wait)(struct mail_link *l, struct backend_link_wait *op);
    void (*close)(struct mail_link **l); /* a wait ends later, with an error */
    /* Records that cluster's reply, positive or not, for `mailctl trace`. */
    void (*trace)(struct backend *b, uint64_t cluster, const struct backend_refusal *r);
    /* Was mail that has waited so long in that cluster's queue meant for an earlier owner of the address? Immediate. */
    bool (*has_new_owner)(struct backend *b, uint64_t cluster, struct slice address, int64_t age_ms, bool is_forward);
};

#endif
