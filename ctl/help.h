/* mailctl COMMAND --help, made of the table of verbs. dev/reference.d/mailctl builds the man page and the reference from this
 * output, so it depends on the headings. */
#ifndef CTL_HELP_H
#define CTL_HELP_H

#include "base/buf.h"
#include "protocol/admin/verbs.h"

enum { HELP_COMMAND_WIDTH = 24 };

/* Verbs of one word group ("user"); false when there is no such group. */
bool help_group(const char *group, struct buf *out);
void help_verb(const struct admin_verb *verb, struct buf *out);
/* "mailctl user add ADDRESS [--quota QUOTA]" */
void help_usage(const struct admin_verb *verb, struct buf *out);
/* A list item with an existing command and its summary. */
void help_line(int width, const char *command, struct buf *out);
/* A list item whose text is `text` followed by `more`. The term is padded to `width`. */
void help_item(int width, const char *term, const char *text, const char *more, struct buf *out);
/* The options for every command, with their heading. */
void help_options(struct buf *out);
/* Replaces each Markdown link, [text](target), by its text. */
void help_links_strip(const char *text, struct buf *out);
/* Wraps text in the format of admin_verb.about to 80 columns. Every line of the result ends in a newline. */
void help_wrap(struct slice text, struct buf *out);

#endif
