/* Tasks that have two spellings. The help teaches the chosen one, and the other keeps working without a warning. Pure. */
#ifndef CTL_SPELLINGS_H
#define CTL_SPELLINGS_H

#include "protocol/admin/verbs.h"

struct spelling {
    const char *other;  /* the name of an operation */
    const char *chosen; /* another operation, or else an alias of `other` that only mailctl knows */
};
extern const struct spelling spellings[]; /* ends with a row of NULL */

/* The operation that a command's name stands for in either spelling; NULL if there is none. */
const struct admin_verb *spelling_find(const char *name);
/* The command that the help teaches for the operation's task. */
const char *spelling_chosen(const struct admin_verb *verb);
/* The name under which the help lists the operation; NULL if another operation has replaced it. */
const char *spelling_listed(const struct admin_verb *verb);
/* Whether --preview sets the argument `dry_run`. If an operation has a preview too, the two options differ. */
bool spelling_preview_is_dry_run(const struct admin_verb *verb);

#endif
