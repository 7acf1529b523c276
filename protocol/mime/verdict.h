/* The sender verdict: what the server found out about a message's From when it delivered the message. It is stored in the summary
 * (record.h), which no client can write, so that nobody needs to believe a header field. Pure. */
#ifndef MIME_VERDICT_H
#define MIME_VERDICT_H

#include "base/buf.h"

/* The numbers are stored. */
enum verdict_result {
    VERDICT_UNKNOWN,    /* not delivered, or not checked */
    VERDICT_LOCAL,      /* From belongs to the user who logged in to send it, or the cluster wrote this report */
    VERDICT_PASS,       /* DMARC */
    VERDICT_FAIL,       /* DMARC */
    VERDICT_UNVERIFIED, /* checked, with neither result */
    VERDICT_RESULTS
};

enum { VERDICT_SIGNERS_MAX = 255 };

/* All zero is unknown. */
struct sender_verdict {
    enum verdict_result result;
    /* The domains whose DKIM signatures passed, in lower case, each followed by a space. */
    char signers[VERDICT_SIGNERS_MAX + 1];
};

/* Skips a domain that is there already, does not fit or is not printable ASCII. */
void verdict_signer_add(struct sender_verdict *v, struct slice domain);
/* *at starts at 0. The domain points into v. */
bool verdict_signer_next(const struct sender_verdict *v, size_t *at, struct slice *domain_r);
bool verdict_is_signer(const struct sender_verdict *v, struct slice domain);

/* Takes back what no longer holds once a filter has made `is` of the header `was`. Filters are the operator's, so only From counts. */
void verdict_header_filtered(struct sender_verdict *v, struct slice was, struct slice is);
/* The same for a Sieve script, which may be any user's: every field counts that a reader sees or acts on. */
void verdict_header_edited(struct sender_verdict *v, struct slice was, struct slice is);

/* Unknown if the summary has none, or is damaged. */
struct sender_verdict verdict_of_summary(struct slice summary);
/* Replaces the verdict of a valid summary. An unknown one takes no space. */
void verdict_summary_set(struct buf *summary, const struct sender_verdict *v);

#endif
