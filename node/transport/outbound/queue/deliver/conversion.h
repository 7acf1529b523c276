/* Conversion of an outbound message for the next host (protocol/mime/binary.h), without breaking its DKIM signatures unless 8-bit
 * content forces that. Pure; one thread at a time.
 *
 *   conversion_new ─► conversion_scan … ─► conversion_scan_end ─► conversion_feed … ─► conversion_rewind ─► conversion_feed … */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_CONVERSION_H
#define NODE_OUTBOUND_QUEUE_DELIVER_CONVERSION_H

#include "base/buf.h"

/* A quick test of whether a message may have a long line. All zero at first. */
struct line_meter {
    size_t line_n;
    bool may_be_long;
};
void line_meter_feed(struct line_meter *m, struct slice in);

struct conversion;
/* beginning: of the stored message, with its whole header. skip: bytes at its front that do not go out, and are copied. */
struct conversion *conversion_new(struct slice beginning, size_t skip, bool seven_bit);
void conversion_free(struct conversion **c); /* NULL is allowed */

/* Both passes take the stored message from its first byte, split anywhere. */
void conversion_scan(struct conversion *c, struct slice in);
/* False: the message goes out as it is. *stays_8bit_r: some of its content cannot be converted for a 7-bit host. */
bool conversion_scan_end(struct conversion *c, bool *stays_8bit_r);
void conversion_feed(struct conversion *c, struct slice in, struct buf *out);
void conversion_rewind(struct conversion *c);

#endif
