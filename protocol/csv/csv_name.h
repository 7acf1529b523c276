/* The display name in a table of users. Pure. */
#ifndef CSV_NAME_H
#define CSV_NAME_H

#include "base/buf.h"
#include "protocol/csv/csv_header.h"

/* Appends the name in a row: the first full name that is not empty, or else first and last name. Line breaks and tabs
 * become spaces. Returns false if the result is no valid display name. */
bool csv_name_read(const struct csv_header *h, const struct csv_record *row, struct buf *out);

#endif
