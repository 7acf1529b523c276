/* What the node's modules put into its report, and read from those of the other members (docs/internals/health.md). The members'
 * figures, links and conditions are read with replication_status. Any thread. */
#ifndef REPLICATION_REPORT_H
#define REPLICATION_REPORT_H

#include "replication/serving.h"

/* A member of 0.8.0 does not report its links, so they are assumed. */
static inline bool member_links_have(const struct member_links *links, uint64_t member)
{
    for (unsigned i = 0; i < links->n; i++)
        if (links->to[i] == member)
            return true;
    return links->is_unreported;
}

/* Parts whose bytes only their owner understands. The numbers are sent to other nodes. */
enum part_kind : uint8_t {
    PART_CONFIG,    /* node/operations/readiness/readiness.c */
    PART_OFFER,     /* replication_offer_set */
    PART_WAYS,      /* node/operations/balancers/report.h */
    PART_READ_ONLY, /* node/operations/readiness/read_only.c */
    PART_KINDS
};

/* Copies the part, for the next replication_report. */
void replication_part_set(struct replication *r, enum part_kind kind, struct slice bytes);
/* The same for the node's offer, which replication_health returns with those of the others. is_balanced: as in serving_view. */
void replication_offer_set(struct replication *r, const struct offer *offer, bool is_balanced);
/* Takes the node's conditions, and leaves `found` empty. Sends the report if a part or the set of codes has changed, and otherwise
 * once a second. Call it a few times a second: a node that stops doing so becomes unknown to the others. */
void replication_report(struct replication *r, struct conditions *found);

/* Another member's part, as last received. */
struct report_part {
    uint64_t member;     /* 0: none */
    int64_t heard_ms;    /* steady clock */
    struct bytes *bytes; /* a reference; nullptr if the member has not sent this part */
};
/* Updates *held, which starts as all zero, and returns whether its member or bytes have changed. A member keeps its slot, from 0 to
 * REPLICATION_MEMBERS_MAX - 1, until it is removed. r may be nullptr. */
bool replication_part_update(struct replication *r, unsigned slot, enum part_kind kind, struct report_part *held);
/* What is older says nothing about the present. */
bool report_part_is_fresh(const struct report_part *part);

#endif
