/* Which commands are exempt from acknowledge.zones (docs/guide/sites.md). Pure. */
#ifndef NODE_RUNTIME_ONE_ZONE_H
#define NODE_RUNTIME_ONE_ZONE_H

#include "store/command.pb-c.h"

#include <stdbool.h>

/* True for what an operator needs while a zone is away (the setting itself, membership, locks, logins and backups), and for
 * the bookkeeping of the queue, the store and JMAP reads, which acknowledges nothing. A declaration can exempt a whole operation. */
bool one_zone_suffices(const Merlion__Command *command);

#endif
