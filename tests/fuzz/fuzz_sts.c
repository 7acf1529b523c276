/* Any octets as an MTA-STS policy; as a record that asks for reports about TLS, and as what
 * nodes counted for one. */
#include "protocol/smtp/sts.h"
#include "protocol/smtp/tls_report.h"
#include "tests/fuzz/fuzz.h"

#include "base/mem.h"
#include "base/url.h"

static void record_read(struct slice in)
{
    struct slice uris[TLS_REPORT_URIS_MAX];
    struct buf box = {0};
    char *text = mem_strndup(in); /* up to a NUL */
    unsigned n = tls_report_uris(text, 1, uris);
    ENSURE(n <= TLS_REPORT_URIS_MAX && sts_id(text, 1).n <= STS_ID_MAX);
    for (unsigned i = 0; i < n; i++)
        if (tls_report_mailbox(uris[i], &box))
            ENSURE(slice_find(buf_slice(&box), '\n') == buf_len(&box));
    tls_report_mailbox(in, &box);
    struct url url;
    buf_clear(&box);
    if (!url_parse(in, &url, &box))
        ENSURE(url.host[0] && !strpbrk(url.host, " \r\n/@") && buf_slice(&box).p[0] == '/' &&
               slice_find(buf_slice(&box), '\n') == buf_len(&box) && slice_find(buf_slice(&box), ' ') == buf_len(&box));
    buf_close(&box);
    mem_free(text);
}

static void rows_read(struct slice in)
{
    struct tls_rows rows;
    struct tls_report r = {.submitter = "us.example"};
    struct buf json = {0}, mail = {0};
    tls_rows_read(in, &rows);
    for (size_t at = 0; (r.n = tls_rows_domain(&rows, at, &r.domain)) > 0; at += r.n) {
        r.row = rows.row + at;
        tls_report_identify(&r);
        buf_clear(&json);
        tls_report_json(&r, &json);
        buf_clear(&mail);
        tls_report_mail(&r, "reports@example.org", buf_slice(&json), &mail);
    }
    buf_close(&mail);
    buf_close(&json);
    mem_free(rows.row);
}

/* Whatever a policy and a mail host say, a session is one row. */
static void session_check(struct slice in)
{
    struct buf text = {0};
    struct tls_rows rows;
    char *said = mem_strndup(in);
    tls_session_write(&(struct tls_session){"example.org", TLS_POLICY_STS, in, "validation-failure", said, said, said},
                      &text);
    tls_row_end(&text, 1);
    tls_rows_read(buf_slice(&text), &rows);
    ENSURE(rows.n == 1 && rows.row[0].sessions == 1);
    rows_read(buf_slice(&text));
    mem_free(rows.row);
    mem_free(said);
    buf_close(&text);
}

/* The input as the setting mta_sts. */
static void setting_check(struct slice in)
{
    struct buf text = {0};
    struct sts_policy p;
    struct err_detail e;
    if (sts_policy_write(slice_first(in, 1000), &text, &e) == 0)
        ENSURE(sts_policy_parse(buf_slice(&text), &p));
    buf_close(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct sts_policy p;
    if (sts_policy_parse(in, &p)) {
        ENSURE(p.max_age_s <= STS_AGE_MAX_S && !sts_policy_permits(&p, SLICE_LITERAL("")));
        (void)sts_policy_permits(&p, SLICE_LITERAL("mx.b.example"));
    }
    record_read(in);
    rows_read(in);
    session_check(in);
    setting_check(in);
    return 0;
}
