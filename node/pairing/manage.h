/* What `mailctl pair` needs of the link. These are steps of a job. */
#ifndef NODE_PAIRING_MANAGE_H
#define NODE_PAIRING_MANAGE_H

#include "node/pairing/record.h"

#include <jansson.h>

/* Pairs with the cluster that made the token, under the name in *peer, and sets peer->cluster. If they are paired already, it
 * replaces the key and the addresses. advertised: as in struct pair_record. */
int pair_accept(struct frame *job, const struct identity_token *token, struct slice advertised, struct pair_peer *peer,
                struct err_detail *e);
/* Removes or redirects the cached routes to a cluster, except those that the object `claimed` names, which may be NULL. */
int pair_routes_prune(struct frame *job, uint64_t cluster, const json_t *claimed, struct err_detail *e);
/* Adds the domains, size and health of a paired cluster to a row of `pair list`. */
void pair_describe(struct frame *job, uint64_t cluster, json_t *row);

#endif
