/* The confirmation of mailctl mail purge. */
#ifndef CTL_PURGE_H
#define CTL_PURGE_H

#include "ctl/options.h"

/* Unless --yes or --dry-run is given, counts the matches with a dry run, and asks on the terminal with the count and the warnings.
 * Returns 0 to go on, or an error with its text in e. If nothing matches, it sets --dry-run instead of asking. */
int purge_confirm(struct options *o, struct err_detail *e);

#endif
