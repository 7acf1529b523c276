/* Reads the text files that an operator names, in the encodings that editors and spreadsheets save. Any thread. */
#ifndef CTL_TEXT_FILE_H
#define CTL_TEXT_FILE_H

#include "protocol/csv/text_encoding.h"

/* Reads a file, a pipe or standard input ("-" or /dev/stdin) into the empty buffer out, decoded as by text_decode. The
 * text may hold passwords: no copy is left in freed memory, and the caller uses buf_wipe, also after an error.
 *
 * Every symbolic link is followed. path_open (ctl/source/files.h) refuses a user's link because the target would be
 * copied into that user's mailbox. This text is shown to the operator only, and whoever can replace the file with a link
 * can also replace its contents.
 *
 * Returns 0; ERR_DENIED or ERR_NOTFOUND if it cannot be opened; ERR_TOOBIG (more than max bytes), ERR_INVALID or ERR_IO.
 * The detail names the cause, but not the path. */
int text_file_read(const char *path, size_t max, struct buf *out, struct err_detail *e);

/* The same without decoding. */
int raw_file_read(const char *path, size_t max, struct buf *out, struct err_detail *e);

#endif
