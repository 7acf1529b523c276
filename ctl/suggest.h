/* "Did you mean": the command or option that is nearest to a mistyped one. It only words an error, and runs nothing. */
#ifndef CTL_SUGGEST_H
#define CTL_SUGGEST_H

#include "base/buf.h"
#include "ctl/options.h"

/* Whether `typed` abbreviates `word`, or differs from it by one typing error, or by two if it is long. Ignores case. */
[[nodiscard]] bool suggest_resembles(struct slice typed, struct slice word);

/* Sets o->hint, if a command is near to the n words. If they start with o->verb, only its subcommands count. `option` is the unknown
 * option that follows the words, or nullptr. */
void suggest_command(struct options *o, const char *const *words, size_t n, const char *option);
/* Sets o->hint, if o->verb has an option that is near to this one. */
void suggest_option(struct options *o, const char *option);

#endif
