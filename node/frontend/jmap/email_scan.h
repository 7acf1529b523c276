/* Lists the Emails that match a filter, in the order of receivedAt. On the request's coroutine. */
#ifndef NODE_JMAP_EMAIL_SCAN_H
#define NODE_JMAP_EMAIL_SCAN_H

#include "node/frontend/jmap/email_filter.h"

struct email_scan {
    struct email_filter *filter;
    bool newest_first;
    const struct number_map *skipped_threads; /* their Emails need not be tested, but may still be passed on; or NULL */
    bool (*take)(void *arg, const struct email_entry *e); /* may wait. False: stop */
    void *arg;
};

/* Waits, and keeps the view. May fail the call. */
void email_scan_run(const struct email_scan *scan);

#endif
