/* CSV output of mailctl. */
#include "ctl/csv_rows.h"

#include "base/json.h"
#include "base/utc.h"
#include "protocol/csv/csv_cell.h"

#include <stdio.h>

void csv_head_print(const char *const *columns)
{
    (void)fputs("time", stdout);
    for (; *columns; columns++)
        printf(",%s", *columns);
    (void)fputs("\r\n", stdout);
}

static void row_print(const char *const *columns, const json_t *row)
{
    AUTO_BUF line = {};
    char time[UTC_TEXT_SIZE];
    buf_append_str(&line, utc_text(json_get_int(row, "time_ms"), UTC_RFC3339, time));
    for (; *columns; columns++) {
        const json_t *value = json_object_get(row, *columns);
        buf_append_byte(&line, ',');
        if (json_is_integer(value))
            buf_printf(&line, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        else if (json_is_boolean(value))
            buf_append_str(&line, json_is_true(value) ? "true" : "false");
        else
            csv_cell_write(slice_make(json_string_value(value), json_string_length(value)), &line);
    }
    buf_append_str(&line, "\r\n");
    (void)fwrite(buf_slice(&line).p, 1, buf_len(&line), stdout);
}

void csv_rows_print(const char *const *columns, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        row_print(columns, json_array_get(rows, i));
}
