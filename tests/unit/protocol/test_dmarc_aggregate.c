/* Outgoing aggregate reports: destinations, rows, XML and the message. */
#include "protocol/dmarc/aggregate.h"
#include "protocol/mime/summary.h"
#include "protocol/report/mail.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const char *text_of(struct buf *b)
{
    buf_append_byte(b, 0);
    return (const char *)buf_slice(b).p;
}

static void destinations_expect(const struct dmarc_destinations *all, const char *expected)
{
    struct buf text = {0};
    for (unsigned i = 0; i < all->n; i++) {
        buf_printf(&text, "%s%s", i ? " " : "", all->list[i].address);
        if (all->list[i].size_max != UINT64_MAX)
            buf_printf(&text, "!%llu", (unsigned long long)all->list[i].size_max);
    }
    assert_string_equal(text_of(&text), expected);
    buf_close(&text);
}

static void rua(void **state)
{
    static const char *const table[][2] = {
        {"v=DMARC1; p=none", ""},
        {"v=DMARC1; ruf=mailto:a@b.example", ""},
        {"v=DMARC1; RUA = MAILTO:Ann@B.Example , mailto:c@d.example;", "Ann@b.example c@d.example"},
        {"v=DMARC1; rua=mailto:a@b!10,mailto:c@b!2k,mailto:d@b!1M", "a@b!10 c@b!2048 d@b!1048576"},
        {"v=DMARC1; rua=mailto:a@b!99999999999999t", "a@b"},
        {"v=DMARC1; rua=mailto:a@b!,mailto:a@b!k,mailto:a@b!1x,mailto:a%21@b", "a!@b"},
        {"v=DMARC1; rua=https://b/r,a@b,mailto:,mailto:a@[192.0.2.1],mailto:a@b..c,mailto:a@b.", ""},
        {"v=DMARC1; rua=mailto:a%0d%0aBcc:x@b,mailto:a@b%2cc@d", ""},
        {"v=DMARC1; rua=mailto:a@b,mailto:a@B,mailto:c@b,mailto:d@b,mailto:e@b,mailto:f@b", "a@b c@b d@b e@b"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct dmarc_destinations all;
        dmarc_rua_read(slice_str(table[i][0]), &all);
        destinations_expect(&all, table[i][1]);
    }
}

static void external(void **state)
{
    static const struct {
        const char *texts;
        unsigned n;
        const char *expected;
    } table[] = {
        {"", 0, ""},
        {"v=spf1 -all", 1, ""},
        {"p=none; v=DMARC1", 1, ""},
        {"v=DMARC1", 1, "a@r.example"},
        {"other\0v=DMARC1;", 2, "a@r.example"},
        {"v=DMARC1; rua=mailto:b@r.example", 1, "b@r.example"},
        {"v=DMARC1; rua=mailto:b@r.example,mailto:b@victim.example", 1, ""},
    };
    const struct dmarc_destination wanted = {"a@r.example", UINT64_MAX};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct dmarc_destinations verified = {.n = 0};
        dmarc_external_verify(&wanted, table[i].texts, table[i].n, &verified);
        destinations_expect(&verified, table[i].expected);
    }
}

static void row_add(struct buf *rows, const char *source, const char *selector, uint64_t count)
{
    const struct dmarc_evaluation e = {.policy_domain = "example.org",
                                       .source = source,
                                       .header_from = "Sub.example.org",
                                       .envelope_from = "",
                                       .disposition = "quarantine",
                                       .reason = "local_policy",
                                       .spf_domain = "helo.example",
                                       .spf_result = "softfail",
                                       .dkim = {{SLICE_LITERAL("example.org"), slice_str(selector), "fail"}},
                                       .dkim_n = 1};
    dmarc_row_write(&e, rows);
    tls_row_end(rows, count);
}

static struct dmarc_aggregate aggregate_of(const struct tls_rows *rows)
{
    struct dmarc_aggregate a = {
        .domain = "example.org", .submitter = "example.net", .day_ms = 86400000, .row = rows->row, .n = rows->n};
    assert_true(dmarc_record_read(SLICE_LITERAL("v=DMARC1; p=reject; sp=none; adkim=s"), &a.policy));
    dmarc_aggregate_identify(&a, 7);
    return a;
}

static void report(void **state)
{
    struct buf text = {0}, xml = {0}, attachment = {0}, mail = {0}, summary = {0};
    struct tls_rows rows;
    struct report_part parts[REPORT_PARTS_MAX];
    struct report read;
    struct err_detail e;
    (void)state;
    row_add(&text, "192.0.2.1", "s", 2);
    row_add(&text, "2001:db8::1", "<a>\t&,\n\xff", 1);
    row_add(&text, "192.0.2.1", "s", 3);
    tls_rows_read(buf_slice(&text), &rows);
    struct dmarc_aggregate a = aggregate_of(&rows);
    dmarc_aggregate_xml(&a, &xml);
    report_base64_write(buf_slice(&xml), &attachment);
    dmarc_aggregate_mail(&a, "r@example.org", buf_slice(&attachment), &mail);
    mime_summary_build(buf_slice(&mail), &summary);

    assert_int_equal(
        report_parts_find(buf_slice(&summary), "example.org", report_is_announced(buf_slice(&summary)), parts), 1);
    assert_string_equal(parts[0].name, "example.net!example.org!86400!172799.xml.gz");
    assert_int_equal(report_part_read(buf_slice(&mail), &parts[0], &read, &e), 0);
    assert_int_equal(read.record_n, 2);
    assert_int_equal(read.records[0].count, 5);
    assert_string_equal(read.records[1].source, "2001:db8::1");
    assert_non_null(strstr(text_of(&xml), "<selector>?a??????"
                                          "</selector>"));
    assert_non_null(strstr(text_of(&xml), "<adkim>s</adkim><aspf>r</aspf><p>reject</p><sp>none</sp><np>none</np>"));
    assert_non_null(strstr(text_of(&xml), "<reason><type>local_policy</type></reason>"));
    assert_null(strstr(text_of(&xml), "<error>"));
    report_close(&read);
    mem_free(rows.row);
    struct buf *all[] = {&text, &xml, &attachment, &mail, &summary};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        buf_close(all[i]);
}

static void large_report_is_cut_and_keeps_its_id(void **state)
{
    struct buf text = {0}, xml = {0};
    struct tls_rows rows, none = {0};
    char selector[16];
    (void)state;
    for (unsigned i = 0; i < 20000; i++) {
        snprintf(selector, sizeof selector, "s%u", i);
        row_add(&text, "192.0.2.1", selector, 1);
    }
    tls_rows_read(buf_slice(&text), &rows);
    struct dmarc_aggregate large = aggregate_of(&rows), empty = aggregate_of(&none);
    dmarc_aggregate_xml(&large, &xml);
    assert_in_range(buf_len(&xml), DMARC_REPORT_ROWS_BYTES_MAX, 6 * DMARC_REPORT_ROWS_BYTES_MAX);
    assert_non_null(strstr(text_of(&xml), "records are omitted</error>"));
    assert_string_equal(large.id, empty.id);
    dmarc_aggregate_identify(&empty, 8);
    assert_string_not_equal(large.id, empty.id);
    mem_free(rows.row);
    buf_close(&text);
    buf_close(&xml);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rua), cmocka_unit_test(external), cmocka_unit_test(report),
                                       cmocka_unit_test(large_report_is_cut_and_keeps_its_id)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
