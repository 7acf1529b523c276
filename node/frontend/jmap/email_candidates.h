/* The Emails that the full-text index does not rule out, found without visiting the others. On the request's coroutine. */
#ifndef NODE_JMAP_EMAIL_CANDIDATES_H
#define NODE_JMAP_EMAIL_CANDIDATES_H

#include "node/frontend/jmap/email_filter.h"

/* A lookup of a filter's terms in the call's account, within its memory budget. All zero at first; the caller frees `lookup`. */
struct email_lookup {
    struct text_lookup *lookup;
    size_t held, reserved;
    int64_t left_us;
    bool is_complete;
};
/* Begins or continues it, for about that much CPU time. Waits. False: it is not complete, or the call has failed. */
bool email_lookup_advance(struct email_lookup *l, const struct email_filter *f, int64_t cpu_us);

/* Lists the candidates in the filter's range, oldest first, in the call's arena. Waits, and keeps the view.
 * NULL: they are so many that following the JMAP index fills a page sooner, or the call has failed. */
const struct email_entry *email_candidates_list(const struct email_filter *f, struct search_judge *judge, size_t *n_r);

#endif
