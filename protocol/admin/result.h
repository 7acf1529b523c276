/* Whether an operation did all that it was asked to do. The exit status of mailctl, the HTTP status and the console's message
 * follow from this. A result that is only partly done has the member "incomplete": one sentence for each part that is missing. */
#ifndef PROTOCOL_ADMIN_RESULT_H
#define PROTOCOL_ADMIN_RESULT_H

#include <jansson.h>

/* Marks the result as partly done. The sentence says what is missing and what to do about it; the reference to it is taken.
 * A remark about work that is complete is a note instead (admin_note). */
void admin_incomplete(json_t *data, json_t *sentence);
[[nodiscard]] bool admin_is_incomplete(const json_t *data);

#endif
