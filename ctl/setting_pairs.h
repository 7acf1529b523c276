/* mailctl settings set NAME=VALUE...: several settings in one command. */
#ifndef CTL_SETTING_PAIRS_H
#define CTL_SETTING_PAIRS_H

#include "ctl/options.h"

/* Fills o->pairs, and o->args with the first pair. 0, or ERR_INVALID with the reason in e. */
int setting_pairs_parse(struct options *o, const char *const *words, unsigned n, struct err_detail *e);
/* Has the node check all values, and asks all questions, before it sets the first. */
enum ctl_exit setting_pairs_run(const struct options *o);

#endif
