/* Reverse lookup of an address: the aliases, catch-alls, forwards and settings that send mail to it. Any thread. */
#ifndef NODE_ADMIN_REFERRERS_H
#define NODE_ADMIN_REFERRERS_H

#include "node/identity/access/principal.h"
#include "store/store.h"

#include <jansson.h>

enum { REFERRERS_MAX = 1000 };

/* A new array of {"kind": "alias" | "catch-all" | "forward" | "setting", "name": alias, domain, user or setting}, REFERRERS_MAX at
 * most. A forward also has its user's "id". It includes those that lead to the address through other aliases, through a domain alias,
 * or with a +detail. "@domain" stands for all addresses in that domain. Reads all aliases, once for each level of nesting.
 * For a confined principal it reads and returns only what is in its domains. */
json_t *referrers_find(struct store *s, const struct principal *p, const char *address);
/* The same for "@domain", in an open view. Such a search gives each referrer its "targets" in the domain, as text. */
json_t *referrers_of_domain(struct store_view *v, const struct principal *p, struct slice domain);
/* The same for all domains, and also the aliases whose --senders or --send-as name the address. An alias may appear twice. */
json_t *referrers_find_with_lists(struct store *s, const char *address);
/* The lists whose --senders or --send-as name the address, with the kinds "list-sender" and "list-send-as". */
json_t *referrers_find_permissions(struct store *s, const struct principal *p, const char *address);
/* Removes those that lie outside the principal's domains. */
void referrers_confine(struct store *s, const struct principal *p, json_t *referrers);
/* A new array of sentences for mailctl, "The alias sales@example.org PREDICATE.", about the first 20. */
json_t *referrers_notes(const json_t *referrers, const char *predicate);
/* A new array of sentences for a command that gives the address a new owner: what it does not inherit from a removed alias, as far
 * as the principal may see that. p: NULL stands for an administrator. */
json_t *referrers_dormant_notes(struct store_view *v, const struct principal *p, const char *address);
/* Appends them to the "notes" of an answer. */
void referrers_dormant_report(struct store *s, const struct principal *p, const char *address, json_t *data);

#endif
