#include "protocol/report/arf.h"

#include "base/text.h"
#include "protocol/mime/first_value.h"
#include "protocol/mime/transfer.h"

/* text/rfc822-header, without the "s", is from a draft of the RFC and still in use. */
static bool is_original(const struct mime_record *part)
{
    return part->kind == MIME_MESSAGE || slice_istarts(part->subtype, SLICE_LITERAL("rfc822")) ||
           slice_eq(part->subtype, SLICE_LITERAL("global-headers"));
}

/* Some reporters omit the parameter report-type, so the parts decide. */
bool arf_parts_find(struct slice summary, struct arf_parts *parts_r)
{
    struct reader r;
    *parts_r = (struct arf_parts){};
    (void)mime_summary_open(summary, &r);
    mime_record_read(&r, 0, &parts_r->top);
    for (uint64_t i = 0; parts_r->top.kind == MIME_MULTIPART && i < parts_r->top.child_n && !r.failed; i++) {
        struct mime_record part;
        mime_record_read(&r, parts_r->top.body_at, &part);
        mime_record_skip_children(&r, &part);
        if (slice_eq(part.subtype, SLICE_LITERAL("feedback-report"))) {
            parts_r->report = part;
        } else if (is_original(&part)) {
            parts_r->original = part;
            return parts_r->report.body_n > 0 || !slice_eq(parts_r->top.subtype, SLICE_LITERAL("report"));
        }
    }
    return false;
}

static void fields_decode(const struct mime_record *part, struct slice encoded, struct buf *out)
{
    transfer_decode(part->encoding, encoded, out);
    buf_truncate(out, header_length(buf_slice(out)));
}

bool arf_read(const struct arf_parts *parts, struct slice report, struct slice original, struct buf *header_r,
              struct buf *recipient_r)
{
    AUTO_BUF fields = {};
    fields_decode(&parts->report, report, &fields);
    fields_decode(&parts->original, original, header_r);
    const struct slice type = header_first_value(buf_slice(&fields), "Feedback-Type");
    const struct slice of_microsoft = header_first_value(buf_slice(header_r), "X-HmXmrOriginalRecipient");
    const struct slice recipient = header_first_value(buf_slice(&fields), "Original-Rcpt-To");
    const bool is_complaint = words_have("abuse fraud virus", type) || (report.n == 0 && of_microsoft.n > 0);
    buf_append_slice(recipient_r, recipient.n ? recipient : of_microsoft);
    return is_complaint;
}
