/* ACME renewal information (ARI, RFC 9773): the leader asks the CA when each certificate should be renewed, and stores that time.
 * A CA can thus have a certificate replaced before it revokes it. Belongs to the thread of acme.h. */
#ifndef NODE_TLS_ACME_RENEWAL_H
#define NODE_TLS_ACME_RENEWAL_H

#include "node/frontend/tls/acme/client.h"
#include "node/frontend/tls/acme/keep.h"

/* The polling state of one name. It is in memory only: a new leader asks at once. */
struct renewal {
    uint64_t chain_mark;   /* checksum of the chain that was asked about */
    int64_t next_ms;       /* when to ask again */
    int64_t not_before_ms; /* earliest renewal of this certificate */
    bool has_window;       /* the CA has suggested one for it */
    unsigned overdue;      /* certificates in a row that were due as soon as the CA was asked */
};
/* Zero to initialize. */
struct renewals {
    struct renewal names[CERTIFICATES_MAX]; /* in the order of the wish */
};

bool renewals_are_due(struct renewals *all, struct keep *k);
/* Opens the client, asks about the names that are due, and closes it. After a failure the renewal time stays as it is. */
void renewals_poll(struct renewals *all, struct keep *k, struct acme_client *c);
/* The id of the name's current certificate, or "". */
void renewal_id_get(struct keep *k, const char *name, char id_r[ACME_RENEWAL_ID_MAX]);

/* When to renew: a point in the window that is the same for each chain_mark, but in time before the certificate expires, and not
 * again and again if every new certificate is due at once. */
int64_t renewal_time(struct renewal *r, const struct acme_window *w, const struct acme_certificate *validity,
                     int64_t now_ms);

#endif
