/* Turns the file of `mailctl apply`, JSON Lines or a CSV table, into the JSON Lines that the node reads. Pure. */
#ifndef CSV_APPLY_INPUT_H
#define CSV_APPLY_INPUT_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

struct apply_input {
    bool is_table; /* it was given as CSV. The contents decide the format: this only makes an empty file an error */
    bool skips_invalid;  /* rows of a table are left out instead of being an error */
    struct slice domain; /* completes the names in a passwd file; may be empty */
    json_t *notes;       /* an array that gets a string for each thing that was ignored, assumed or skipped */
    size_t n_skipped, n_without_address; /* result */
};

/* Converts the output of text_decode in place. Each row stays on its line, so that the node's errors name the lines of
 * the file. Returns 0, or ERR_INVALID with the line and the cause. */
int apply_input_convert(struct buf *text, struct apply_input *in, struct err_detail *e);

#endif
