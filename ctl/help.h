/* mailctl --help, made of the table of verbs. dev/reference.d/mailctl builds the man page and the reference from this
 * output, so it depends on the headings. */
#ifndef CTL_HELP_H
#define CTL_HELP_H

#include "base/buf.h"
#include "protocol/admin/verbs.h"

void help_all(struct buf *out);
/* Verbs of one word group ("user"); false when there is no such group. */
bool help_group(const char *group, struct buf *out);
void help_verb(const struct admin_verb *verb, struct buf *out);
/* "mailctl user add ADDRESS [--quota QUOTA]" */
void help_usage(const struct admin_verb *verb, struct buf *out);
/* Wraps text in the format of admin_verb.about to 80 columns. Every line of the result ends in a newline. */
void help_wrap(struct slice text, struct buf *out);

#endif
