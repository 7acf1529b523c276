#include "node/core/sandbox/report_job.h"

#include <arpa/inet.h>
#include <stdio.h>

void report_job_arguments(const struct report_part *part, const struct sender_verdict *recorded, struct buf *out)
{
    buf_put_bytes(out, part->encoding);
    buf_put_u64(out, part->at);
    buf_put_u64(out, part->n);
    if (recorded) {
        buf_put_u8(out, (uint8_t)recorded->result);
        buf_append_str(out, recorded->signers);
    }
}

/* ---- in the parser process ---- */

static void text_write(const char *text, struct buf *out)
{
    buf_put_bytes(out, slice_first(slice_str(text), REPORT_TEXT_MAX));
}

static void record_write(enum report_type type, const struct report_record *r, struct buf *out)
{
    buf_put_u32(out, (uint32_t)r->count);
    if (type == REPORT_DMARC) {
        text_write(r->source, out);
        buf_put_u8(out, r->dkim);
        buf_put_u8(out, r->spf);
        buf_put_u8(out, (uint8_t)r->disposition);
        return;
    }
    text_write(r->domain, out);
    buf_put_u32(out, (uint32_t)r->failed);
    buf_put_u8(out, r->failure != NULL);
    if (r->failure) {
        text_write(r->failure, out);
        text_write(r->host, out);
    }
}

static void report_write(const struct report *r, struct buf *out)
{
    buf_put_u8(out, r->type == REPORT_TLS);
    text_write(r->organization, out);
    text_write(r->id, out);
    text_write(r->domain, out);
    buf_put_u64(out, (uint64_t)r->begin_s);
    buf_put_u64(out, (uint64_t)r->end_s);
    buf_put_u32(out, (uint32_t)r->record_n);
    for (size_t i = 0; i < r->record_n; i++)
        record_write(r->type, &r->records[i], out);
}

static void sender_write(struct slice message, struct reader *arguments, struct buf *out)
{
    struct report_sender sender;
    struct sender_verdict verdict = {.result = read_u8(arguments)};
    if (arguments->in.n > 0)
        memcpy(verdict.signers, arguments->in.p, slice_first(arguments->in, VERDICT_SIGNERS_MAX).n);
    report_sender_read(message, arguments->failed ? NULL : &verdict, &sender);
    text_write(sender.domain, out);
    buf_put_u8(out, sender.authenticated);
}

void report_job_run(struct parser_input *in, struct buf *result)
{
    struct reader arguments = {.in = in->arguments};
    struct report_part part = {.encoding = read_bytes(&arguments, SIZE_MAX)};
    AUTO_BUF message = {};
    struct report report;
    struct err_detail e;
    part.at = read_u64(&arguments);
    part.n = read_u64(&arguments);
    parser_input_read_all(in, &message);
    bool readable = report_part_read(buf_slice(&message), &part, &report, &e) == 0;
    buf_put_u8(result, readable);
    if (readable) {
        sender_write(buf_slice(&message), &arguments, result);
        report_write(&report, result);
    } else {
        text_write(e.text, result);
    }
    report_close(&report);
}

/* ---- in maild: checks everything that report_summary_add relies on ---- */

static const char *text_read(struct reader *in, struct report *r)
{
    return arena_str(&r->arena, read_bytes(in, REPORT_TEXT_MAX));
}

static uint64_t at_most(struct reader *in, uint64_t value, uint64_t max)
{
    in->failed |= value > max;
    return in->failed ? 0 : value;
}

static bool is_source(const char *text)
{
    struct in6_addr address;
    return strcmp(text, "invalid") == 0 || inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) == 1;
}

static struct report_record record_read(struct reader *in, struct report *r)
{
    struct report_record record = {.count = at_most(in, read_u32(in), 2ULL * REPORT_COUNT_MAX)};
    if (r->type == REPORT_DMARC) {
        record.source = text_read(in, r);
        record.dkim = read_u8(in);
        record.spf = read_u8(in);
        record.disposition = (enum report_disposition)at_most(in, read_u8(in), REPORT_DISPOSITION_REJECT);
        in->failed |= !is_source(record.source);
        return record;
    }
    record.domain = text_read(in, r);
    record.failed = at_most(in, read_u32(in), record.count);
    if (read_u8(in)) {
        record.failure = text_read(in, r);
        record.host = text_read(in, r);
    }
    return record;
}

static void report_decode(struct reader *in, struct report *r)
{
    r->type = read_u8(in) ? REPORT_TLS : REPORT_DMARC;
    r->organization = text_read(in, r);
    r->id = text_read(in, r);
    r->domain = text_read(in, r);
    r->begin_s = (int64_t)at_most(in, read_u64(in), INT64_MAX / 1000);
    r->end_s = (int64_t)at_most(in, read_u64(in), INT64_MAX / 1000);
    in->failed |= r->end_s < r->begin_s || (r->type == REPORT_TLS && r->domain[0]);
    r->record_capacity = (size_t)at_most(in, read_u32(in), REPORT_RECORDS_MAX);
    r->records = mem_alloc(r->record_capacity * sizeof *r->records);
    for (; r->record_n < r->record_capacity && !in->failed; r->record_n++)
        r->records[r->record_n] = record_read(in, r);
}

int report_job_result(struct slice result, struct report *report_r, struct report_sender *sender_r,
                      struct err_detail *e)
{
    struct reader in = {.in = result};
    int rc = 0;
    *report_r = (struct report){0};
    if (read_u8(&in)) {
        snprintf(sender_r->domain, sizeof sender_r->domain, "%s", text_read(&in, report_r));
        sender_r->authenticated = read_u8(&in);
        report_decode(&in, report_r);
    } else {
        rc = err_set(e, ERR_INVALID, "%s", text_read(&in, report_r));
    }
    return in.failed || in.in.n > 0 ? err_set(e, ERR_PROTOCOL, "malformed result") : rc;
}

bool report_job_is_valid(const struct parser_job *, struct slice result)
{
    struct report report;
    struct report_sender sender;
    int rc = report_job_result(result, &report, &sender, NULL);
    report_close(&report);
    return rc != ERR_PROTOCOL;
}
