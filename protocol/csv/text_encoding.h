/* The encodings in which editors and spreadsheets save text. Pure. */
#ifndef CSV_TEXT_ENCODING_H
#define CSV_TEXT_ENCODING_H

#include "base/buf.h"
#include "base/err.h"

/* Converts UTF-16 and UTF-32 to UTF-8 in place, and drops a byte order mark. UTF-16 is recognized without one, too. Other
 * text is left as it is, so that a reader can skip a column in a legacy encoding: see text_utf8_check. Returns 0, or
 * ERR_INVALID for binary data, which is named where possible (a workbook, a compressed file). */
int text_decode(struct buf *text, struct err_detail *e);

/* Returns 0, or ERR_INVALID with the number of the first line that is not UTF-8. */
int text_utf8_check(struct slice text, struct err_detail *e);

#endif
