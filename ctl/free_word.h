/* Some commands take a free word, such as the search term of `audit`. This keeps a mistyped or guessed subcommand from being used as
 * that word. */
#ifndef CTL_FREE_WORD_H
#define CTL_FREE_WORD_H

#include "ctl/options.h"

/* `word` is about to become the first positional argument `a` of o->verb. 0, perhaps with o->warning, or ERR_INVALID with detail. */
int free_word_check(struct options *o, const struct admin_arg *a, const char *word, struct err_detail *detail);

#endif
