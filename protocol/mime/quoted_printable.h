/* A streaming quoted-printable encoder (RFC 2045 6.7); transfer.h has the decoder. Pure. */
#ifndef MIME_QUOTED_PRINTABLE_H
#define MIME_QUOTED_PRINTABLE_H

#include "base/buf.h"

/* All zero at first. CRLF stays a line break; a bare CR or LF is escaped. No output line starts with "-", so none is a delimiter. */
struct qp_encoder {
    unsigned column;
    uint8_t blank; /* held back, because it is escaped at the end of a line; 0: none */
    bool cr;       /* held back after that */
};

/* Appends to out. Input may be split anywhere. */
void qp_encoder_feed(struct qp_encoder *q, struct slice in, struct buf *out);
/* Appends what is held back, and resets the encoder. terminate: end an incomplete last line with a soft line break. */
void qp_encoder_end(struct qp_encoder *q, bool terminate, struct buf *out);

#endif
