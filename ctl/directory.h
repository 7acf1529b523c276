/* What mailctl reads for the directory commands: an optional password, and a CA file that maild may be unable to open. */
#ifndef CTL_DIRECTORY_H
#define CTL_DIRECTORY_H

#include "ctl/options.h"

bool directory_takes_input(const struct admin_verb *verb);
/* Adds them to o->args. */
int directory_input_take(struct options *o, struct err_detail *detail);

#endif
