/* The part of a trace or of the audit log that a confined principal may see. One thread at a time. */
#ifndef NODE_ADMIN_ACCESS_TRACE_H
#define NODE_ADMIN_ACCESS_TRACE_H

#include "node/identity/access/access.h"
#include "node/core/trace/trail.h"

/* Adds a key for each name of the principal's domains: a search term for the notes that concern them. */
void access_trace_term(struct store_view *v, const struct principal *p, struct keys *term);

struct access_trace {
    struct store_view *view;
    const struct principal *principal;
    struct keys submitted; /* transactions of the principal's users */
    struct keys concerned; /* those, and the ones for its addresses */
    struct keys known;     /* pairs of a transaction and a recipient that the principal could name itself */
    struct keys guessed;   /* transactions that match the search only by what is hidden */
    int64_t time_ms;       /* of the note at hand */
    struct note redacted;
};

/* The view, the principal and the steps must outlive it. */
void access_trace_init(struct access_trace *t, struct store_view *v, const struct principal *p,
                       const struct trail_step *steps, size_t n);
void access_trace_close(struct access_trace *t);
/* Hides the transactions that match the search terms only by hidden fields, since the result would confirm a guess. */
void access_trace_match(struct access_trace *t, const struct trail_step *steps, size_t n, const struct keys *terms,
                        size_t term_n);
bool access_trace_is_guessed(const struct access_trace *t, const struct trail_step *step);
/* False: the step is hidden. Otherwise *redacted_r is the step without what concerns other domains, valid until the next call. */
bool access_trace_redact(struct access_trace *t, const struct trail_step *step, struct trail_step *redacted_r);
bool access_trace_shows_mailbox(const struct access_trace *t, uint64_t mailbox);

#endif
