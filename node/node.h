/* The node as a whole: what main starts, what the admin socket may ask it to do. Main thread. */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include "node/core/config/config.h"

struct node;

/* Opens the data folder and the admin and HTTP sockets; starts to serve if the node is a member of a cluster. */
int node_start(struct config *c, struct node **n_r, struct err_detail *e);
/* Runs until node_stop was asked for and is done. True: the node has stopped for a rolling restart. */
bool node_run(struct node *n);
void node_free(struct node **n);

#endif
