/* What messages are sorted and threaded by (RFC 5256, RFC 5957), out of their summaries. Pure. */
#ifndef MIME_ORDER_H
#define MIME_ORDER_H

#include "protocol/mime/summary.h"

/* The base subject (RFC 5256 2.1) of a decoded one, appended to out. Returns whether it was a reply's or a forward's. */
bool mime_base_subject(struct slice subject, struct buf *out);

enum mime_order {
    MIME_ORDER_SUBJECT,
    MIME_ORDER_FROM, /* the local part of the first address */
    MIME_ORDER_TO,
    MIME_ORDER_CC,
    MIME_ORDER_DISPLAY_FROM, /* the name that is shown */
    MIME_ORDER_DISPLAY_TO,
};
/* A text as it is compared, octet by octet (i;unicode-casemap, RFC 5051). Appended to out. Returns as
 * mime_base_subject; false for addresses. */
bool mime_order_text(struct slice summary, enum mime_order by, struct buf *out);
/* The same text before it is collated. `out` must be empty. */
bool mime_order_value(struct slice summary, enum mime_order by, struct buf *out);

/* Message IDs are known by hashes of 64 bits: of the text without quotes, never 0. */
enum { MIME_REFERENCES_MAX = 32 }; /* of a message: the first, which holds a long thread together, and the last ones */
struct mime_ids {
    uint64_t own;                             /* 0: it has none */
    uint64_t references[MIME_REFERENCES_MAX]; /* the oldest first; of In-Reply-To when References has none */
    unsigned n;
};
void mime_summary_ids(struct slice summary, struct mime_ids *ids_r);

/* The next ID in an unfolded field; advances at. false: there is none. */
bool mime_id_next(struct slice value, size_t *at, uint64_t *id_r);

#endif
