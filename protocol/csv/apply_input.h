/* Turns the file of `mailctl apply`, JSON Lines or a CSV table, into the JSON Lines that the node reads. Pure. */
#ifndef CSV_APPLY_INPUT_H
#define CSV_APPLY_INPUT_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* Converts the output of text_decode in place. Each row stays on its line, so that the node's errors name the lines of
 * the file. Appends a string to the array `notes` for each thing that was ignored or assumed. Returns 0, or ERR_INVALID
 * with the line and the cause. The contents decide the format; is_table, for a file that was given as CSV, only makes an
 * empty one an error. */
int apply_input_convert(struct buf *text, bool is_table, json_t *notes, struct err_detail *e);

#endif
