/* The input as a report file, as a message with reports or a complaint, and as a DMARC record with rua addresses. */
#include "base/escape.h"
#include "protocol/dmarc/aggregate.h"
#include "protocol/mime/summary.h"
#include "protocol/report/arf.h"
#include "protocol/report/summary.h"
#include "tests/fuzz/fuzz.h"

static void report_take(struct report_summary *s, struct report *r, int status, const struct report_sender *sender)
{
    ENSURE(status == 0 || status == ERR_PROTOCOL || status == ERR_TOOBIG);
    if (status == 0) {
        ENSURE(r->id[0] && r->begin_s >= 0 && r->begin_s <= r->end_s && r->record_n <= REPORT_RECORDS_MAX);
        report_summary_add(s, r, sender);
    }
    report_close(r);
}

static void result_check(json_t *result)
{
    const json_t *dmarc = json_object_get(result, "dmarc"), *reporters = json_object_get(result, "reporters");
    ENSURE(json_integer_value(json_object_get(dmarc, "passed")) >= 0);
    ENSURE(json_integer_value(json_object_get(dmarc, "delivered")) >= 0);
    for (size_t i = 0; i < json_array_size(reporters); i++) {
        const char *name = json_string_value(json_object_get(json_array_get(reporters, i), "organization"));
        ENSURE(name && !escape_needed(slice_str(name)));
    }
    json_decref(result);
}

static void rua_check(struct slice record)
{
    struct dmarc_destinations all;
    dmarc_rua_read(record, &all);
    for (unsigned i = 0; i < all.n; i++)
        ENSURE(dmarc_destination_host(&all.list[i])[0] && !strpbrk(all.list[i].address, "\r\n<>, "));
}

static void complaint_check(struct slice message, struct slice summary)
{
    struct arf_parts parts;
    AUTO_BUF header = {}, recipient = {};
    if (arf_parts_find(summary, &parts) &&
        arf_read(&parts, slice_first(slice_from(message, parts.report.body_at), parts.report.body_n),
                 slice_first(slice_from(message, parts.original.body_at), parts.original.body_n), &header, &recipient))
        ENSURE(buf_len(&header) <= message.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct report_summary *s = report_summary_new(&(struct report_query){"example.org", 0, INT64_MAX, true, 10});
    struct report_part parts[REPORT_PARTS_MAX];
    struct report_sender sender;
    struct report r;
    struct err_detail e;
    struct buf summary = {0};
    report_sender_read(in, NULL, &sender);
    report_take(s, &r, report_read(in, &r, &e), &sender);
    mime_summary_build(in, &summary);
    for (unsigned i =
             report_parts_find(buf_slice(&summary), "example.org", report_is_announced(buf_slice(&summary)), parts);
         i-- > 0;)
        report_take(s, &r, report_part_read(in, &parts[i], &r, &e), &sender);
    result_check(report_summary_json(s));
    rua_check(in);
    complaint_check(in, buf_slice(&summary));
    buf_close(&summary);
    report_summary_free(&s);
    return 0;
}
