/* The cluster as its members tell it by mailctl, and changes of who belongs to it. Main thread. */
#ifndef MERLION_JEPSEN_CLUSTER_H
#define MERLION_JEPSEN_CLUSTER_H

#include <jansson.h>

#include "jepsen-like/nodes.h"

/* Makes the cluster of the nodes that run and waits until all are well. Ends the process when that fails. */
void cluster_make(void);

/* As an operator does with a node that lost its data: remove the member, empty its disk, join under another name.
 * When the removal is refused for long, the node stays down: a finding. */
void cluster_node_replace(unsigned node);

/* Through node 1. Ends the process when it is refused for long. */
void cluster_setting_set(const char *name, const char *value);

/* status --json of the first node that answers; NULL when none does. The caller frees it. */
json_t *cluster_status(void);
/* The same of one node. */
json_t *cluster_status_of(unsigned node);
/* Prints mailctl status of the node. */
void cluster_status_say(unsigned node);
/* Whether a problem with one of the codes (by commas) mentions the node. status may be NULL, here and below. */
bool cluster_status_names(const json_t *status, unsigned node, const char *codes);
unsigned cluster_status_leader(const json_t *status);
/* The leader as a number, 0: none known. */
unsigned cluster_leader(void);
/* Voters as numbers. Returns how many. */
unsigned cluster_voters(unsigned voters_r[NODES_MAX]);
/* The version of Merlion that the members say the node runs. */
bool cluster_version(unsigned node, char *version_r, size_t n);
/* How many message bodies the members say that none of them has. */
unsigned cluster_bodies_lost(void);
/* Whether all members are ok, lack no body and one leads. */
bool cluster_well(void);

#endif
