/* Which nodes a run has, in which zones they are, and which duties they have. Chosen before any thread starts. */
#ifndef MERLION_JEPSEN_LAYOUT_H
#define MERLION_JEPSEN_LAYOUT_H

#include <stdbool.h>

enum { ZONE_DOOMED = 'a' }; /* the zone that is destroyed. Node 1 is never in it */

struct layout {
    const char *name;
    unsigned nodes, voters;
    const char *zones;     /* a letter for each node; NULL: no zones */
    unsigned tiebreaker;   /* the node that serves no clients, sends no mail and does not lead; 0: none */
    bool two_zone_rule;    /* acknowledge.zones is 2 */
    const char *workloads; /* the default, by commas; NULL: all */
};
extern const struct layout *layout;

/* Returns false if no layout has that name. */
bool layout_choose(const char *name);

/* 0 without zones. */
char layout_zone(unsigned node);
bool layout_serves_clients(unsigned node);

/* Delays all packets between nodes of different zones, for the rest of the run. */
void layout_zones_separate(void);

#endif
