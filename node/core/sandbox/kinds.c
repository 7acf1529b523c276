#include "node/core/sandbox/kinds.h"

#include "base/utf8.h"
#include "node/core/sandbox/charsets.h"
#include "node/core/sandbox/report_job.h"
#include "protocol/fts/document.h"
#include "protocol/imap/parse_job.h"
#include "protocol/mime/preview.h"
#include "protocol/mime/transfer.h"
#include "protocol/sieve/helper.h"
#include "protocol/unwrap/unwrap.h"

enum { PREVIEW_MAX = 4 * PREVIEW_CHARACTERS, NOTIFY_RESULT_MAX = 1024 * 1024, CALENDAR_RESULT_MAX = 32 * 1024 * 1024 };

void parser_input_read_all(struct parser_input *in, struct buf *out)
{
    struct slice piece;
    for (uint64_t at = 0; (piece = in->read(in, at, in->size)).n > 0; at += piece.n)
        buf_append_slice(out, piece);
}

static struct slice input_read(void *arg, uint64_t at, uint64_t end)
{
    struct parser_input *in = arg;
    return in->read(in, at, end);
}

static void index_run(struct parser_input *in, struct buf *result)
{
    (void)fts_document_of_message(in->size, in->arguments, input_read, in, result);
}

static bool document_is_valid(const struct parser_job *, struct slice result)
{
    struct fts_document document;
    return fts_document_read(result, &document);
}

static void preview_run(struct parser_input *in, struct buf *result)
{
    uint64_t at, n;
    struct slice piece;
    struct preview *p = preview_new(in->arguments, &at, &n);
    if (!p)
        return;
    for (uint64_t end = at + n; (piece = in->read(in, at, end)).n > 0 && preview_feed(p, piece);)
        at += piece.n;
    buf_append_slice(result, preview_end(p));
    preview_free(&p);
}

static bool preview_is_valid(const struct parser_job *, struct slice result)
{
    for (size_t i = 0; i < result.n; i++)
        if (result.p[i] < ' ')
            return false;
    return utf8_valid(result);
}

static void attachment_run(struct parser_input *in, struct buf *result)
{
    struct transfer t = {0};
    struct slice piece;
    transfer_open(&t, in->arguments);
    for (uint64_t at = 0; (piece = in->read(in, at, in->size)).n > 0; at += piece.n)
        transfer_feed(&t, piece, result);
    transfer_end(&t, result);
    transfer_close(&t);
}

static void text_run(struct parser_input *in, struct buf *result)
{
    AUTO_BUF text = {};
    parser_input_read_all(in, &text);
    fts_document_of_text(buf_slice(&text), result);
}

static void subject_run(struct parser_input *in, struct buf *result)
{
    buf_put_u8(result, report_is_announced(in->arguments));
}

static bool subject_is_valid(const struct parser_job *, struct slice result)
{
    return result.n == 1;
}

static void unwrap_run(struct parser_input *in, struct buf *result)
{
    AUTO_BUF wrapper = {};
    parser_input_read_all(in, &wrapper);
    unwrap_content(buf_slice(&wrapper), result);
}

static void notify_run(struct parser_input *in, struct buf *result)
{
    imap_parse_job(in->arguments, in->size, input_read, in, result);
}

static bool sieve_is_valid(const struct parser_job *, struct slice result)
{
    return sieve_helper_reply_is_valid(result);
}

const struct parser_kind_row parser_kinds[PARSER_KINDS] = {
    [PARSE_INDEX] = {"index", index_run, document_is_valid, FTS_DOCUMENT_MAX, 2, NULL, NULL},
    [PARSE_PREVIEW] = {"preview", preview_run, preview_is_valid, PREVIEW_MAX, 2, NULL, NULL},
    [PARSE_ATTACHMENT] = {"attachment", attachment_run, NULL, PARSER_ATTACHMENT_MAX, 2, NULL, NULL},
    [PARSE_TEXT] = {"attachment-index", text_run, document_is_valid, FTS_DOCUMENT_MAX, 2, NULL, NULL},
    [PARSE_REPORT_SUBJECT] = {"report-subject", subject_run, subject_is_valid, 1, 2, NULL, NULL},
    [PARSE_REPORT] = {"report", report_job_run, report_job_is_valid, REPORT_JOB_RESULT_MAX, 10, NULL, NULL},
    [PARSE_UNWRAP] = {"unwrap", unwrap_run, NULL, UNWRAP_OUTPUT_MAX, 2, NULL, NULL},
    [PARSE_NOTIFY] = {"notify", notify_run, NULL, NOTIFY_RESULT_MAX, 2, NULL, NULL},
    [PARSE_CALENDAR] = {"calendar", NULL, NULL, CALENDAR_RESULT_MAX, 2, NULL, NULL},
    [PARSE_CHARSET] = {"charset", NULL, charset_job_is_valid, CHARSET_JOB_RESULT_MAX, 1, charset_job_step,
                       charset_job_end},
    [PARSE_SIEVE] = {"sieve", NULL, sieve_is_valid, SIEVE_HELPER_REPLY_MAX, 2, sieve_helper_step, sieve_helper_end},
};
