/* Whether an operation did all that it was asked to do. The exit status of mailctl, the HTTP status and the console's message
 * follow from this. A result that is only partly done has the member "incomplete": one sentence for each part that is missing. */
#ifndef PROTOCOL_ADMIN_RESULT_H
#define PROTOCOL_ADMIN_RESULT_H

#include <jansson.h>

struct admin_verb;

#define AUDIT_INCOMPLETE "partly done" /* the outcome in the audit log */
constexpr int ADMIN_INCOMPLETE_HTTP_STATUS = 424;

/* Marks the result as partly done. The sentence says what is missing and what to do about it; the reference to it is taken.
 * A remark about work that is complete is a note instead (admin_note). */
void admin_incomplete(json_t *data, json_t *sentence);
[[nodiscard]] bool admin_is_incomplete(const json_t *data);
/* Applies the operation's fails_if and fails_unless, and returns false if the result fails them. Such a result is marked as partly
 * done, unless the operation only looks or checks. The node calls this for every result. So does mailctl, for its own work and for
 * the results of earlier releases. */
bool admin_result_judge(const struct admin_verb *verb, json_t *data);

#endif
