/* The pages in which exports read an account's calendars and address books. Any thread.
 *
 *   {"file":"calendars/Work","name","color","contacts":false,"items":[base64],"first":true,"last":true,"next":{"id","after"}}
 *
 * A page belongs to one file, whose name is safe and unique, and lacks only the suffix. The page after the last one is {}. */
#ifndef NODE_ADMIN_MAIL_EXPORT_DAV_H
#define NODE_ADMIN_MAIL_EXPORT_DAV_H

#include "store/dav.h"

#include <jansson.h>

#define EXPORT_HELD_DIRECTORY "legal-hold"

struct export_dav_order {
    uint64_t account;
    enum dav_kind kind; /* DAV_KIND_HOME: both kinds, without the collections that are empty */
    bool is_retained;   /* deleted and overwritten items instead, as one file for each kind */
    uint64_t id;        /* these two: "next" of the previous page; 0 and empty at first */
    struct slice after;
};

/* The caller frees the page also after an error. */
int export_dav_page(struct store_view *v, const struct export_dav_order *order, json_t **page_r, struct err_detail *e);

#endif
