/* Tells the new owner of an address which references of a removed alias it does not inherit (store/dormant.h). Any thread. */
#ifndef NODE_DIRECTORY_DORMANT_NOTES_H
#define NODE_DIRECTORY_DORMANT_NOTES_H

#include "store/store.h"

#include <jansson.h>

/* May the reader see the places of this address or domain? It is empty for those of the cluster. */
typedef bool dormant_filter(struct store_view *v, const void *arg, struct slice owner);

/* Appends lines to the array: what referred to the canonical address, and the commands that restore it. Nothing if no reference
 * that passes the filter is dormant. */
void dormant_notes_add(struct store_view *v, struct slice address, dormant_filter *filter, const void *arg,
                       json_t *notes);
/* Would the references return if the address became an alias with these targets? */
bool dormant_returns_with(struct store_view *v, struct slice address, const char *const *targets, size_t n);

#endif
