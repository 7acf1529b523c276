/* The secret key of the commands that describe a bucket (STORAGE_BUCKET_ARGS, protocol/admin/verbs_shared.h). */
#ifndef CTL_BUCKET_SECRET_H
#define CTL_BUCKET_SECRET_H

#include "ctl/options.h"

bool bucket_secret_is_taken(const struct admin_verb *verb);
/* Adds it to o->args if --access-key or --password-stdin is given. Prompts if standard input is a terminal. */
int bucket_secret_take(struct options *o, struct err_detail *detail);

#endif
