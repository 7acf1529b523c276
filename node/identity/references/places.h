/* Reads the places that can refer to an address (store/address_places.h). Any thread, within one view. */
#ifndef NODE_ADMIN_PLACES_H
#define NODE_ADMIN_PLACES_H

#include "node/identity/access/principal.h"
#include "store/address_places.h"

/* What one owner has in a place. Valid during the visit. */
struct place_value {
    const struct address_place *place;
    struct slice owner;  /* the alias, domain, user or setting; empty: the cluster */
    uint64_t account;    /* if the owner is a user */
    struct slice script; /* its name, for PLACE_SCRIPT */
    struct slice text;   /* in the place's syntax; never empty */
};

/* Visits the values in the principal's domains (NULL: all). Its role is not considered. visit() returns false to stop. */
void place_each(struct store_view *v, const struct principal *p, const struct address_place *place,
                bool (*visit)(void *arg, const struct place_value *value), void *arg);

#endif
