/* Any bytes as a stored summary: every reader copes, checked or not. */
#include "protocol/mime/order.h"
#include "protocol/mime/preview.h"
#include "protocol/mime/text.h"
#include "protocol/mime/verdict.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/protocol/support_search.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice s = slice_make(data, n);
    (void)mime_summary_check(s);
    (void)verdict_of_summary(s);
    struct buf out = {0};
    mime_envelope_write(s, true, &out);
    mime_structure_write(s, true, false, &out);
    for (int f = MIME_FROM; f <= MIME_IN_REPLY_TO; f++)
        mime_summary_field(s, (enum mime_field)f, &out);
    struct mime_part part;
    for (uint32_t i = 0; i < 4; i++)
        mime_part_find(s, (uint32_t[]){i, i, 1}, i, &part);
    int64_t ms;
    int32_t day;
    mime_summary_date(s, &ms, &day);
    struct mime_ids ids;
    mime_summary_ids(s, &ids);
    for (int by = MIME_ORDER_SUBJECT; by <= MIME_ORDER_DISPLAY_TO; by++)
        mime_order_text(s, (enum mime_order)by, &out);
    uint64_t from, count;
    struct preview *p = preview_new(s, &from, &count);
    if (p != NULL) {
        preview_feed(p, s);
        preview_end(p);
    }
    preview_free(&p);
    search_message(s, s, SLICE_LITERAL("x"), true);
    buf_close(&out);
    return 0;
}
