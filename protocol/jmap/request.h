/* The Request object (RFC 8620 section 3.3), and request-level errors (section 3.6.1). Pure. */
#ifndef PROTOCOL_JMAP_REQUEST_H
#define PROTOCOL_JMAP_REQUEST_H

#include "protocol/jmap/json.h"

#define JMAP_ERROR_PREFIX "urn:ietf:params:jmap:error:"

/* The members of a problem details object (RFC 9457). */
struct jmap_problem {
    int status;
    const char *type;  /* without JMAP_ERROR_PREFIX; NULL: about:blank */
    const char *limit; /* with the type "limit": its name in the session */
    char detail[256];
};
/* Fills in the problem, without a limit, and returns false. */
bool jmap_problem_set(struct jmap_problem *p, int status, const char *type, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same for the type "limit". */
bool jmap_problem_limit(struct jmap_problem *p, int status, const char *limit, uint64_t value);
json_t *jmap_problem_json(const struct jmap_problem *p);

/* Checks the limits on a request's text without allocating, and tells about how much memory parsing will take. */
bool jmap_request_measure(struct slice text, size_t *bytes_r, struct jmap_problem *problem_r);
/* Parses measured text as I-JSON (RFC 7493). The result has `using` (strings), `methodCalls` (well-formed invocations) and
 * possibly `createdIds` (strings). NULL: see the problem. The caller checks the capabilities. */
json_t *jmap_request_parse(struct slice text, struct jmap_problem *problem_r);

#endif
