/* The answer of mailctl trace: a row for each thing that happened. Any thread. */
#ifndef NODE_ADMIN_AUDIT_STEPS_H
#define NODE_ADMIN_AUDIT_STEPS_H

#include "node/admin/admin.h"
#include "node/core/trace/trail.h"

struct steps_context {
    struct store *store;
    int64_t now_ms;
    const struct principal *principal;   /* who asks */
    struct keys terms[SEARCH_TERMS_MAX]; /* of the search */
    size_t term_n;
};
/* silent: nodes that did not answer. */
json_t *steps_json(struct trail *t, const struct steps_context *c, const uint64_t *silent, unsigned silent_n);
/* Adds a note for each period in which a node lost records. */
void steps_gaps_say(const struct trail *t, struct store_view *v, json_t *notes);
#define STEPS_MORE_NOTE "More records match: narrow the search with --since and --until, or add a search term."

#endif
