/* Options that name a file whose contents maild needs, such as a secret or a certificate. If a command has the option NAME_file
 * and the inner argument NAME, mailctl reads the file into NAME. The path is still sent, for the audit log. */
#ifndef CTL_FILE_ARGUMENTS_H
#define CTL_FILE_ARGUMENTS_H

#include "base/err.h"
#include "protocol/admin/verbs.h"

#include <jansson.h>

/* "-" is standard input. White space at the end of a file is dropped. An empty path is not read. A logo is sent
 * in base64.
 * Errors as text_file_read. */
int file_arguments_read(const struct admin_verb *verb, json_t *args, struct err_detail *e);

#endif
