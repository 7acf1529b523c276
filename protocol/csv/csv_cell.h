/* Writes untrusted text as a CSV field (RFC 4180) that a spreadsheet does not evaluate. Pure. */
#ifndef PROTOCOL_CSV_CSV_CELL_H
#define PROTOCOL_CSV_CSV_CELL_H

#include "base/buf.h"

/* Appends the text in quotes, without a separator. Control characters are escaped (base/escape.h), and an apostrophe precedes
 * whatever could begin a formula. */
void csv_cell_write(struct slice text, struct buf *out);

#endif
