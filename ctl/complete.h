/* What the shell may complete on mailctl's command line, made of the table of verbs: deploy/mailctl.bash asks for it. */
#ifndef CTL_COMPLETE_H
#define CTL_COMPLETE_H

#include "base/buf.h"
#include "protocol/admin/verbs.h"

/* argv[0] is skipped; of the words behind it the last one has begun, and may be empty. Appends a line for each word that it may become. */
void complete_write(int argc, char **argv, struct buf *out);
/* Appends a line for each option that starts with `begun`. With verb NULL, only those for every command. */
void complete_options(const struct admin_verb *verb, const char *begun, struct buf *out);

#endif
