/* Writes rows of a result to standard output as CSV (RFC 4180). The first column, "time", is each row's time_ms as text. */
#ifndef CTL_CSV_ROWS_H
#define CTL_CSV_ROWS_H

#include <jansson.h>

/* columns: members of the rows, ending with nullptr. */
void csv_head_print(const char *const *columns);
void csv_rows_print(const char *const *columns, const json_t *rows);

#endif
