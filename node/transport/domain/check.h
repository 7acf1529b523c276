/* Does DNS show what a domain is to publish (records.h)? Compared by what it means, not by its text: a stricter DMARC record, or an
 * MX host of another name with our addresses, is as right as ours.
 *
 *   domain_check_begin ─► addresses of all nodes ─► all records, and the names of those addresses, side by side ─► done
 *                                └──────────────── DOMAIN_CHECK_MS at most ────────────────────────────┘
 *
 * It also connects to port 25 of each MX host and reads the greeting.
 *
 * On one loop and its thread, which it never holds up. Nothing is cached from one check to the next. */
#ifndef NODE_DOMAIN_CHECK_H
#define NODE_DOMAIN_CHECK_H

#include "io/loop.h"
#include "node/transport/domain/records.h"

enum { DOMAIN_CHECK_MS = 15000 };

enum finding_state {
    FINDING_RIGHT,
    FINDING_MISSING,
    FINDING_WRONG,
    FINDING_UNKNOWN, /* DNS did not say, or this node cannot connect */
    FINDING_NOTE,    /* a note of the records */
};
extern const char *const finding_state_names[];

struct domain_finding {
    struct list place;
    enum finding_state state;
    const char *name, *type; /* what was asked for */
    char what[480];          /* for a person: what is there, and what to do */
    /* For programs, where the state does not say it: "absent" (there is no record), "unneeded" (nor is one needed), "replaced" (a
     * newer DKIM key is published). Otherwise NULL. */
    const char *code;
    const char *dmarc_step;            /* of the domain's own DMARC record: dmarc_next_step */
    const struct domain_record *write; /* which record that needs; NULL: none */
};

struct domain_check_config {
    struct loop *loop;
    struct services *services;
    const char *resolvers; /* as in io/dns.h */
    const char *ca_file;   /* that web servers are verified with; NULL: the system's */
    /* From the loop, once. findings: domain_finding's, valid during the call. */
    void (*done)(void *arg, const struct list *findings);
    void *arg;
};
/* Takes over the records, also when it fails. 0, or an error with e, and `done` does not come. */
int domain_check_begin(const struct domain_check_config *c, struct domain_records *r, struct err_detail *e);
/* The oldest key of a kind, if DNS shows it, or may, and none of its successors; else NULL. */
const struct domain_finding *domain_key_needed(const struct list *findings);

#endif
