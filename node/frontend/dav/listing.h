/* The items of a multistatus, in batches: add items of one view until the batch is full, then run it. Running filters them,
 * prepares their data, writes their responses and flushes, which may replace the view. On the request's coroutine. */
#ifndef NODE_DAV_LISTING_H
#define NODE_DAV_LISTING_H

#include "node/frontend/dav/property.h"

struct dav_listing {
    struct dav_request *request;
    /* The caller's to set, after dav_listing_begin. */
    const struct ical_filter *filter;
    uint64_t limit;    /* the responses that are still allowed */
    bool is_truncated; /* the multistatus ends with a 507 for the target (RFC 6578 3.6, RFC 6352 8.6.2) */

    struct slice zone;
    bool wants_data, rewrites;
    enum calendar_rewrite rewrite;
    struct ical_range range;
    const struct ical_selection *selection;

    struct buf batch; /* of struct dav_resource */
    size_t bytes;     /* that it will read */
    struct arena scratch;
};

/* Reads what r->xml asks of the data, and begins the multistatus. False: the request has been refused, and l needs no end. */
bool dav_listing_begin(struct dav_request *r, struct dav_listing *l);
/* An item that does not exist gets a 404. It may be called from a callback of the store. */
void dav_listing_add(struct dav_listing *l, const struct dav_resource *item);
bool dav_listing_is_full(const struct dav_listing *l);
/* False: stop, because the request has failed or the listing is truncated. */
bool dav_listing_run(struct dav_listing *l);
/* Adds and runs all items of r->target. */
void dav_listing_all(struct dav_listing *l);
/* Runs the rest, and ends the request. token: a DAV:sync-token, or NULL. */
void dav_listing_end(struct dav_listing *l, const char *token);

/* Is it a VCALENDAR with one VTIMEZONE and nothing else? */
bool dav_zone_is_valid(struct slice text);

#endif
