/* From rewriting, as mailing lists do it (RFC 7960 4.1.3.1), for mail that must not be sent from its author's address. Pure. */
#ifndef MIME_FROM_REWRITE_H
#define MIME_FROM_REWRITE_H

#include "base/buf.h"

enum from_rewrite {
    FROM_FORWARDED, /* "NAME (forwarded)" */
    FROM_VIA,       /* "NAME via ADDRESS", where NAME cannot hide what follows it */
};

/* Appends the header, with its empty line, and with `address` in From. The author stays in the display name and X-Original-From, and
 * gets the replies. Signatures, which no longer verify, and the other fields that name a sender are left out. */
void header_from_rewrite(struct slice header, struct slice address, enum from_rewrite style, struct buf *out);

#endif
