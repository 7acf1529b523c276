/* Pools of sending addresses. The setting queue.pools (route.h) defines them, and an attribute assigns a domain, a user or an alias to
 * one. Any thread.
 *
 * 0.8.0 had the setting queue.sources instead, with lines "SENDER ADDRESS". While it is stored, each of its addresses counts as a pool
 * of that name, and each line as "SENDER pool=NAME". After `upgrade finalize`, a job converts it (queue/pool_migration.h). */
#ifndef NODE_SETTINGS_POOLS_H
#define NODE_SETTINGS_POOLS_H

#include "node/core/settings/route.h"
#include "node/core/settings/settings.h"
#include "store/attributes.h"

#include <jansson.h>

#define POOL_ATTRIBUTE "pool"
#define OLD_SOURCES_SETTING "queue.sources"
#define POOLS_NEED_FORMAT "pools cannot be changed until the upgrade is finalized; see: mailctl upgrade"

[[nodiscard]] int pools_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);

struct slice pools_old_sources(struct store_view *v); /* empty: it is not stored */
/* Appends `pools` and a line for each address of `sources` that it lacks. with_senders: also the lines "SENDER pool=NAME". */
void pools_merge(struct slice pools, struct slice sources, bool with_senders, struct buf *out);
/* Parses `routes` and the merged table. nullptr: one is invalid. Free it with routes_free. */
struct routes *pools_parse(struct slice routes, struct slice pools, struct slice sources);
struct routes *pools_load(struct store_view *v); /* the same for the stored settings */

/* Is it an address that this machine has, and that `node` may use? Asks the kernel. */
bool pool_address_is_here(const struct route_pool_line *line, struct slice node);

/* The domain ("@example.org"), user or alias of this name. False: there is none. */
bool pool_owner_find(struct store_view *v, struct arena *a, struct slice sender, struct attribute_owner *owner_r);
/* The owner that a line of queue.sources is converted for. False: it has none, or its sender has a domain alias and the same sender
 * in the primary domain has a line too. */
bool pool_old_line_owner(struct store_view *v, const struct routes *r, struct arena *a, const char *sender,
                         struct attribute_owner *owner_r);
/* The pool of mail with this envelope sender that `account` (0: none) has submitted; empty: none. Valid while v and r are. */
struct slice pool_of_sender(struct store_view *v, const struct routes *r, struct arena *a, struct slice sender,
                            uint64_t account);

/* Visits the assignments of a primary domain (empty: all of them), its users and its aliases. It reads all of those. */
typedef void pool_visitor(void *arg, struct slice sender, struct slice pool);
void pool_assignments_each(struct store_view *v, const struct routes *r, struct slice domain, pool_visitor *each,
                           void *arg);
/* The pools of those assignments, as the keys of a new object. */
json_t *pools_of_domain(struct store_view *v, const struct routes *r, struct slice domain);

#endif
