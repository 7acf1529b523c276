/* The adapter for members that run 0.8.0, which have a separate exchange for each part of the report. The release after 0.9.0
 * deletes it. Core thread. */
#ifndef REPLICATION_CORE_REPORT_0_8_H
#define REPLICATION_CORE_REPORT_0_8_H

#include "replication/core/member_report.h"

struct link;

/* Each returns false, and does nothing, unless the peer or the message is of 0.8.0. */

/* Sends the parts. */
bool report_0_8_tell(struct link *l, const struct member_report *own);
/* Keeps the part that a LINK_TELL carries. */
bool report_0_8_told(struct replication *r, uint64_t member, struct slice bytes);
/* Replaces an encoded report by the answer to LINK_STATUS. */
bool report_0_8_answer_write(const struct link *l, const struct conditions *conditions, struct buf *report);
/* Reads an answer to LINK_STATUS, as member_report_read does. Its links are not reported. */
bool report_0_8_answer_read(struct slice answer, struct member_report *report_r);

#endif
