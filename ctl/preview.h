/* Previews: what a command would destroy, and whom it would lock out. */
#ifndef CTL_PREVIEW_H
#define CTL_PREVIEW_H

#include "ctl/options.h"

/* Appends a line for each effect. Returns false if the preview has nothing to warn of. */
bool preview_write(const json_t *preview, struct buf *out);
/* Whether questions that scripts do not expect may be asked: input and output are a terminal, without --json and --yes.
 * Unless the command asks anyway, MERLION_CONFIRM or else the setting mailctl.confirm must allow it.
 * Returns 1, 0, or an error if the node cannot be asked: the command must then fail. */
int preview_wanted(const struct options *o, bool asks_anyway, struct err_detail *e);
/* Prints a preview. Returns false if it has nothing to warn of. */
bool preview_print(const json_t *preview);
/* For --preview: also prints the notes, which cause no question. */
void preview_print_whole(const json_t *preview);

/* Asks unless --yes is given. Before the question, it says what the command destroys if that cannot be undone. */
int preview_question(const struct options *o, const char *question, struct err_detail *e);
/* Shows the command's preview if that is wanted, then asks `question`. With question NULL, it asks only if the preview warns of
 * something. Returns 0 to go ahead, or an error with the reason in e. */
int preview_confirm(const struct options *o, const char *question, struct err_detail *e);
/* --preview of a command that also has the argument `dry_run`: adds the preview's effects to the result of that run. */
int preview_effects_add(const struct options *o, json_t *data, struct err_detail *e);
/* --preview of any other command. */
enum ctl_exit preview_show(const struct options *o);

#endif
