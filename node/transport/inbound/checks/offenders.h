/* Who has somebody else's password? Users some of whose mail was refused, and how many different messages within an hour: a program
 * that sends one again and again is no thief. Pure. */
#ifndef NODE_INBOUND_CHECKS_OFFENDERS_H
#define NODE_INBOUND_CHECKS_OFFENDERS_H

#include <stddef.h>
#include <stdint.h>

enum {
    OFFENDERS_MAX = 64, /* at a time; beyond it the one who began first is forgotten */
    OFFENCES_KNOWN = 16 /* of each, the last ones */
};

/* All zero: nobody. */
struct offender {
    uint64_t account;
    int64_t since_ms;
    unsigned n;
    uint64_t known[OFFENCES_KNOWN];
    unsigned at; /* the next one's place there */
};

struct offence {
    uint64_t account, message; /* message: a sum of what the client sent */
    int64_t now_ms;            /* steady */
};
/* How many there were when these are enough; else, and when enough is 0, 0. */
unsigned offenders_note(struct offender all[OFFENDERS_MAX], const struct offence *o, unsigned enough);

#endif
