/* One entry of the settings check.lists and abuse.blocklists: ZONE[=CODES][:ACTION[:NAME]]. Pure.
 *
 * The zone of a commercial DNSBL contains the customer's key, so senders and message headers get only the list's name. */
#ifndef NODE_INBOUND_CHECKS_LIST_ENTRY_H
#define NODE_INBOUND_CHECKS_LIST_ENTRY_H

#include "io/dns.h"
#include "protocol/backend_delivery.h"

enum { LIST_ZONE_MAX = 128, LIST_QUERY_MAX = DNS_REVERSE_MAX + LIST_ZONE_MAX };

/* The slices point into the parsed text. */
struct list_entry {
    struct slice zone, name;    /* each shorter than LIST_ZONE_MAX */
    struct slice codes;         /* a pattern such as 127.0.0.[2..11;20]; empty: every answer counts */
    enum check_verdict verdict; /* for a listed client */
};

bool list_entry_parse(struct slice text, struct list_entry *e_r);
/* Is this answer of the list, an IPv4 address, one of the selected return codes? */
bool list_entry_selects(const struct list_entry *e, const char *address);
/* The name to look up for an IP address. False: it is none. */
bool list_entry_query(const struct list_entry *e, const char *address, char name_r[LIST_QUERY_MAX]);
/* Judges the A records of an answer. Returns NULL, or why they say nothing about the address, as a static text. */
const char *list_entry_judge(const struct list_entry *e, const struct dns_answer *a, bool *is_selected_r);
/* Appends the list's own text (its TXT record) without the labels of the zone that may be the key. */
void list_entry_redact(const struct list_entry *e, struct slice text, struct buf *out);

#endif
