/* Streaming conversion of a message to the mboxrd format. Lines that start with ">"* and "From " get one more ">", and header
 * fields that mbox readers would consume get a prefix (ctl/source/export_marks.h). Line ends are kept. Pure. */
#ifndef CTL_EXPORT_MBOX_QUOTE_H
#define CTL_EXPORT_MBOX_QUOTE_H

#include "base/buf.h"

/* All zero at the start of a message. */
struct mbox_quoter {
    enum { MBOX_LINE_START, MBOX_AFTER_QUOTE, MBOX_AFTER_PREFIX, MBOX_IN_LINE } state;
    bool in_body;
    bool is_altered;    /* an import will not get the same bytes back */
    struct buf pending; /* the undecided start of a line */
};

void mbox_quoter_feed(struct mbox_quoter *q, struct slice in, struct buf *out);
/* Appends the rest and the empty line after a message. Returns false if the message could not be kept exactly: it lacks its last
 * line end, or has a byte order mark before "From". q is all zero afterwards. */
bool mbox_quoter_end(struct mbox_quoter *q, struct buf *out);

#endif
