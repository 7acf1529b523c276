/* What mail to other domains met of TLS, counted for those who want to hear of it (RFC 8460): rows of protocol/smtp/tls_report.h, in
 * this node's memory until they are taken for the cluster's state (node/transport/outbound/queue/reports.h).
 *
 *   a domain's first mail ─► TXT of "_smtp._tls.DOMAIN" ─┬─ there is one ─► its sessions are counted ─► taken
 *                                                         └─ there is none ─► nothing is
 *
 * However many domains there are, memory has a limit: what would go beyond it is not counted. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_TALLY_H
#define NODE_OUTBOUND_QUEUE_DELIVER_TALLY_H

#include "base/hash_table.h"
#include "io/dns.h"
#include "protocol/smtp/tls_report.h"

enum {
    TALLY_DOMAINS_MAX = 20000,
    TALLY_OCTETS_MAX = 16 * 1024 * 1024, /* of rows */
    TALLY_ASKED_MAX = 100,               /* questions to DNS at a time; beyond it a domain is taken to want them */
    TALLY_ROWS_MAX = 32,                 /* of a domain */
};

struct tally {
    struct dns *dns;
    struct hash_table domains; /* by name */
    struct list age;
    unsigned domain_n, asked_n;
    size_t octets;
};
void tally_open(struct tally *t);  /* dns is set before anything is counted */
void tally_close(struct tally *t); /* before the dns */

void tally_add(struct tally *t, const struct tls_session *s);
/* Appends what was counted, as rows, about `most` octets at a time, and forgets it. all: also what DNS has not said yet whether
 * it is wanted. False: there was nothing. */
bool tally_take(struct tally *t, size_t most, bool all, struct buf *rows);

#endif
