/* Reads spam complaints: the Abuse Reporting Format (ARF, RFC 5965), and the form of Microsoft's Junk Mail Reporting Program, which is only
 * the attached message with one more header field. Pure; any thread. */
#ifndef PROTOCOL_REPORT_ARF_H
#define PROTOCOL_REPORT_ARF_H

#include "protocol/mime/record.h"

constexpr size_t ARF_READ_MAX = 65536; /* bytes of a part that are worth reading */

struct arf_parts {
    struct mime_record top, report, original; /* report.body_n is 0 in Microsoft's form */
};
/* Decides from a valid summary whether the message may be a complaint. The result points into the summary. */
[[nodiscard]] bool arf_parts_find(struct slice summary, struct arf_parts *parts_r);

/* report, original: the first bytes of those parts' bodies, still encoded. Appends the header of the message that the complaint is about,
 * and the recipient as the reporter wrote it, which is often redacted (RFC 6590) or empty. False: it is no complaint, but another
 * report, such as not-spam or auth-failure, or a forwarded message. */
[[nodiscard]] bool arf_read(const struct arf_parts *parts, struct slice report, struct slice original,
                            struct buf *header_r, struct buf *recipient_r);

#endif
