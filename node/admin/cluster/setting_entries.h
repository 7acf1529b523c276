/* Settings that are lists. Any thread. */
#ifndef NODE_ADMIN_SETTING_ENTRIES_H
#define NODE_ADMIN_SETTING_ENTRIES_H

#include "store/store.h"

#include <jansson.h>

struct setting;

/* If `settings add` takes this setting, sets "entries" in the row to those in effect. */
void setting_entries_show(struct store_view *v, const struct setting *known, json_t *row);

#endif
