/* mailctl user export: reads an account from the node in steps (node/admin/mail/user_export.c), and writes it to a directory
 * (ctl/export/archive.h). */
#ifndef CTL_USER_EXPORT_H
#define CTL_USER_EXPORT_H

#include "ctl/options.h"

/* Returns 0 and the result, which the caller releases, or an error with its text in e. In the result, "lost" counts the messages
 * that were left out. */
int user_export_run(const struct options *o, json_t **data_r, struct err_detail *e);

#endif
