/* PARSE_REPORT: unpacks and parses one DMARC or TLS report of a message, and identifies its sender. Pure. */
#ifndef NODE_SANDBOX_REPORT_JOB_H
#define NODE_SANDBOX_REPORT_JOB_H

#include "node/core/sandbox/kinds.h"
#include "protocol/report/mail.h"

enum { REPORT_JOB_RESULT_MAX = 32 * 1024 * 1024 };

/* recorded: as for report_sender_read. */
void report_job_arguments(const struct report_part *part, const struct sender_verdict *recorded, struct buf *out);
/* Returns 0; ERR_INVALID if the report is unreadable, with the reason in e; or ERR_PROTOCOL if the result is malformed. Call
 * report_close in any case. */
int report_job_result(struct slice result, struct report *report_r, struct report_sender *sender_r,
                      struct err_detail *e);

/* For the table of kinds. */
void report_job_run(struct parser_input *in, struct buf *result);
bool report_job_is_valid(const struct parser_job *job, struct slice result);

#endif
