/* What happens to unauthenticated inbound mail in the name of a local domain, as attributes of a domain or the cluster. Any thread,
 * within one view.
 *
 *   "spoofing"         "off" / "junk" / "reject"
 *   "spoofing-except"  patterns (entry.h), separated by spaces */
#ifndef NODE_SENDERS_SPOOFING_H
#define NODE_SENDERS_SPOOFING_H

#include "store/attributes.h"

#define SPOOFING_ATTRIBUTE "spoofing"
#define SPOOFING_EXCEPT_ATTRIBUTE "spoofing-except"

enum { SPOOFING_EXCEPTIONS_MAX = 100 };

enum spoofing_action { SPOOFING_OFF, SPOOFING_JUNK, SPOOFING_REJECT, SPOOFING_ACTIONS };
extern const char *const spoofing_action_names[SPOOFING_ACTIONS];
/* SPOOFING_ACTIONS: it is none of the names. */
enum spoofing_action spoofing_action_parse(struct slice name);

/* The longest suffix of a canonical name that is a local domain or domain alias; empty if there is none. */
struct slice spoofing_domain_find(struct store_view *v, struct slice name);
/* The same for a paired cluster's domain. *cluster_r is 0 if there is none, or if a local one is longer. */
struct slice spoofing_paired_domain_find(struct store_view *v, struct slice name, uint64_t *cluster_r);
/* The action of a local domain, else that of the nearest local domain above it, else the cluster's. Empty domain: the cluster's.
 * SPOOFING_ACTIONS: none of them has one. */
enum spoofing_action spoofing_action_chosen(struct store_view *v, struct slice domain);
/* The same, or else the default: junk from format 8 on. */
enum spoofing_action spoofing_action_find(struct store_view *v, struct slice domain);
/* Does `matches` accept an exception of the domain, of a local domain above it, or of the cluster? */
bool spoofing_is_excepted(struct store_view *v, struct slice domain, bool (*matches)(void *arg, struct slice pattern),
                          void *arg);

#endif
