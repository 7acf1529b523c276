/* Pairings and open invitations, stored as attributes of the cluster. Any thread. */
#ifndef NODE_PAIRING_RECORD_H
#define NODE_PAIRING_RECORD_H

#include "node/pairing/routes.h"
#include "replication/token.h"
#include "store/attributes.h"
#include "store/ownership.h"

#define PAIR_INVITATION_PREFIX "pair.invitation/" /* and the name */

enum { PAIR_ADDRESS_SIZE = 128, PAIR_ADDRESSES_MAX = REPLICATION_MEMBERS_MAX };

/* Its slices are borrowed. Lists of addresses are HOST:PORT, separated by commas. */
struct pair_record {
    struct pair_peer peer;   /* cluster 0: an invitation */
    int64_t expires_ms;      /* of an invitation */
    struct slice addresses;  /* of the peer */
    struct slice advertised; /* where the peer reaches this cluster; empty: at the members' addresses */
    struct slice sealed;     /* the shared secret */
    struct slice stored;     /* the value that it was read from; empty for a new record */
};
void pair_record_encode(const struct pair_record *r, struct buf *out);
bool pair_record_decode(struct slice value, struct pair_record *record_r);

/* The records under one of the two prefixes. */
unsigned pair_records(struct store_view *v, const char *prefix, struct pair_record records_r[PAIR_PEERS_MAX]);
/* A pairing by its cluster or, if that is 0, an invitation by its name. */
bool pair_record_get(struct store_view *v, const struct pair_peer *peer, struct pair_record *record_r);
/* Add a change to a command, on the condition that the attribute still is r->stored. */
void pair_record_put(struct arena *a, Merlion__AttributesSet *set, const struct pair_record *r);
void pair_record_remove(struct arena *a, Merlion__AttributesSet *set, const struct pair_record *r);

struct slice pair_secret_seal(struct arena *a, struct replication *r, const char *secret);
bool pair_secret_open(struct replication *r, struct slice sealed, char secret_r[TOKEN_SECRET_N + 1]);

/* Takes the next address off a list. False at the end, and at a malformed one, which stays. */
bool pair_address_next(struct slice *list, char address_r[PAIR_ADDRESS_SIZE]);
bool pair_addresses_valid(struct slice list);
/* `advertised` or, if that is empty, as many of the members' addresses as fit in `max` bytes. */
struct slice pair_own_addresses(struct arena *a, struct store_view *v, struct slice advertised, size_t max);

#endif
