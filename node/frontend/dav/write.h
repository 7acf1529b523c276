/* The writes of WebDAV requests. On the request's coroutine; each waits, and replaces the view. */
#ifndef NODE_DAV_WRITE_H
#define NODE_DAV_WRITE_H

#include "node/frontend/dav/request.h"

/* A PUT, DELETE, COPY or MOVE of an item, after its access, conditions and content have been checked. */
struct dav_item_write {
    const struct dav_resource *target; /* if it exists, with the item that is replaced or deleted */
    const struct dav_resource *moved;  /* MOVE: the source, which the same command deletes */
    const struct dav_item *item;       /* what the store indexes of `content`; NULL: a deletion */
    struct slice content;
    bool schedules;        /* false for COPY, MOVE and "Scheduling-Enabled: F" */
    bool replies;          /* false for "Schedule-Reply: F" */
    bool creates;          /* "If-None-Match: *" does not hold, and scheduling decides; it refuses with ERR_EXISTS */
    bool has_schedule_tag; /* If-Schedule-Tag-Match was given, and holds */

    /* Results, without quotes. The ETag stays empty if other bytes than `content` were stored (RFC 4791 5.3.4). */
    char etag[DAV_TAG_MAX + 1], schedule_tag[DAV_TAG_MAX + 1];
};

/* Every write of an item goes through this (item_write.c). Returns 0 or an error for dav_refuse_error; it may also refuse the request
 * itself. After ERR_CONFLICT the caller reads and checks everything again, and repeats the call. */
int dav_item_write(struct dav_request *r, struct dav_item_write *w);
/* The same for the deletion of r->target, a collection. */
int dav_collection_remove(struct dav_request *r);

#endif
