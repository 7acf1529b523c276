/* The everyday forms of a person's name, as keys for a hash table. A key ignores case, accents, confusable letters, spaces and
 * punctuation. Pure; any thread.
 *
 *   David Tan Wei Ming              David Tan, Dave Tan, Tan Wei Ming, Weiming Tan
 *   Lim Kok Chye                    Kok Chye Lim, K. C. Lim
 *   Muhammad Faizal bin Abdullah    Mohd Faizal, Faizal Abdullah
 *   Rajesh Kumar s/o Subramaniam    Rajesh Kumar, Rajesh Subramaniam, S. Rajesh */
#ifndef NODE_SENDERS_NAME_FORMS_H
#define NODE_SENDERS_NAME_FORMS_H

#include "base/slice.h"

/* Returns false to stop. A form matches a run of words that has its key, unless both have is_partial. */
typedef bool name_key_take(void *arg, uint64_t key, bool is_partial);

/* The forms of a user's name. is_partial: with further words, it is somebody else's name. A single word has no forms, nor has a role
 * such as "Customer Service". A key can come more than once. */
void name_forms_each(struct slice name, name_key_take *take, void *arg);
/* The runs of words in a display name. is_partial: other words adjoin it, without punctuation or a title between them. "NAME via
 * SERVICE" has none. */
void name_runs_each(struct slice shown, name_key_take *take, void *arg);

#endif
