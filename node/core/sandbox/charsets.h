/* Conversion of charsets in a parser process, for every caller of protocol/mime/charset.h in maild. Any thread. */
#ifndef NODE_SANDBOX_CHARSETS_H
#define NODE_SANDBOX_CHARSETS_H

#include "node/core/sandbox/job.h"
#include "protocol/mime/charset.h"

enum { CHARSET_JOB_PIECE = 32 * 1024, CHARSET_JOB_RESULT_MAX = 64 * 1024 * 1024 };

/* If a text makes the process fail repeatedly, the rest of it becomes U+FFFD, and the message or else the request of the
 * thread's crash context is blocked (base/crash.h). */
extern const struct charset_delegate parser_charsets;

/* For the table of kinds. */
void charset_job_step(void **state, struct slice request, struct buf *reply);
void charset_job_end(void *state);
bool charset_job_is_valid(const struct parser_job *job, struct slice reply);

#endif
