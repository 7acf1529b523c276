/* The password of the directory commands, which is optional. */
#ifndef CTL_DIRECTORY_H
#define CTL_DIRECTORY_H

#include "ctl/options.h"

/* Adds it to o->args. */
int directory_password_take(struct options *o, struct err_detail *detail);

#endif
