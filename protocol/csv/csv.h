/* Splits text into CSV records (RFC 4180) with any separator. Lines end with LF, CRLF or CR, and spaces may surround a
 * quoted field. Pure. */
#ifndef CSV_H
#define CSV_H

#include "base/err.h"
#include "base/slice.h"

enum { CSV_FIELDS_MAX = 16384 }; /* as many columns as Excel has */

struct csv_field {
    struct slice text; /* in the input. If quoted: between the quotes, with inner quotes still doubled */
    bool quoted;
};

/* A position in the input. Copy it to look ahead. */
struct csv_cursor {
    struct slice rest;
    unsigned line; /* on which `rest` starts, from 1 */
};

/* All zero is empty. csv_record_read reuses the memory. */
struct csv_record {
    struct csv_field *fields;
    size_t n, cap;
};

/* Reads the next record, which has at least one field, and moves behind its line end. Returns 0, or ERR_INVALID with the
 * line and the cause; the cursor is then unchanged. */
int csv_record_read(struct csv_cursor *at, uint8_t separator, struct csv_record *r, struct err_detail *e);
void csv_record_close(struct csv_record *r);
/* Takes the next line, whatever quotes it has. Returns it without its line end. */
struct slice csv_line_take(struct csv_cursor *at);

#endif
