/* Scans over many lines at once. Most bytes of mail are base64 or text with CRLF line ends, which need no work for each line. */
#ifndef PROTOCOL_MIME_LINE_SCAN_H
#define PROTOCOL_MIME_LINE_SCAN_H

#include "base/slice.h"

/* The position of the first `c` that follows an LF, or in.n. `c` is not LF. */
size_t line_scan_start(struct slice in, uint8_t c);
/* The position of the first NUL, or of the first CR or LF that is not part of a CRLF within `in`; or in.n. */
size_t line_scan_clean(struct slice in);
size_t line_scan_crlf_count(struct slice in);
bool line_scan_has_8bit(struct slice in);

#endif
