/* protocol/mime/results: whose name an Authentication-Results field bears, however it is written, and what a gateway's says. */
#include "protocol/mime/results.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void claims(void **state)
{
    (void)state;
    static const char *const ours[] = {
        "mail1.example.org; spf=pass",     "MAIL1.Example.ORG;",
        " mail2.example.org 1; dkim=pass", "example.org; none",
        "\"mail1.example.org\"; none",     "(a;(b)) mail1.example.org;",
        "mail1.example.org(x); none",      "mail1.example.org.; none",
        "\r\n\tmail1.example.org",         "a.mail1.example.org; none",
        "\"mail1.ex\\ample.org\"; none",   "mail1.example.org/4F2; none",
    };
    static const char *const others[] = {
        "mx.example.com; spf=pass mail1.example.org", "", ";", "org; none", "anexample.org; none",
        "(mail1.example.org) mx.example.com; none"};
    struct slice host = SLICE_LITERAL("mail1.example.org");
    for (size_t i = 0; i < sizeof ours / sizeof ours[0]; i++)
        if (!results_claim(slice_str(ours[i]), host))
            fail_msg("not ours: %s", ours[i]);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (results_claim(slice_str(others[i]), host))
            fail_msg("ours: %s", others[i]);
    assert_true(results_claim(slice_str("localhost; none"), SLICE_LITERAL("localhost")));
    assert_false(results_claim(slice_str("mx.example; none"), SLICE_LITERAL("mail.example")));
}

static void properties(void **state)
{
    (void)state;
    struct buf out = {0};
    results_property_write("header.d", slice_str("a-b.example"), &out);
    results_property_write("smtp.mailfrom", slice_str("a;b\"\r\n c@example.org"), &out);
    results_property_write("header.from", slice_str(""), &out);
    assert_true(
        slice_eq(buf_slice(&out),
                 SLICE_LITERAL(" header.d=a-b.example smtp.mailfrom=\"a;b\\\"???c@example.org\" header.from=\"\"")));
    buf_close(&out);
}

#define HOP "Received: from a by b; Mon, 7 Jan 2030 09:00:00 +0000\r\n"
#define FIELD(results) "Authentication-Results: mx.example.org;" results "\r\n"
#define FROM "From: far@example.com\r\n"
#define PASS FIELD(" dmarc=pass header.from=example.com")
#define NONE FIELD(" dmarc=none header.from=example.com")

static bool authenticates(const char *fields, const char *id)
{
    struct buf header = {0};
    buf_printf(&header, "%s%s\r\n", HOP, fields);
    bool passes = results_authenticate(buf_slice(&header), slice_str(id), SLICE_LITERAL("example.com"));
    buf_close(&header);
    return passes;
}

static void gateway_products(void **state)
{
    (void)state;
    static const char rspamd[] = HOP FIELD("\r\n\tdkim=none;\r\n\tspf=pass (mx.example.org: domain of far@example.com "
                                           "designates 192.0.2.1 as permitted sender) smtp.mailfrom=far@example.com;"
                                           "\r\n\tdmarc=none") FROM;
    static const char opendmarc[] =
        FIELD(" dmarc=none (p=none dis=none) header.from=example.com") FIELD(" spf=none smtp.mailfrom=example.net")
            FIELD("\r\n\tdkim=pass (2048-bit key; unprotected) header.d=example.com header.i=@example.com "
                  "header.b=\"a/b+\";\r\n\tdkim-atps=neutral") HOP FROM;
    static const char proofpoint[] =
        HOP "Authentication-Results: ppops.net;\r\n\tspf=pass smtp.mailfrom=b@bounce.example.com;\r\n"
            "\tdmarc=pass header.from=example.com\r\n" HOP FROM;
    static const char mimecast[] =
        HOP FROM "Authentication-Results: relay.mimecast.com;\r\n\tdkim=pass header.d=example.com header.s=s1;\r\n"
                 "\tdmarc=pass (policy=reject) header.from=example.com\r\n";
    static const char microsoft[] =
        HOP "Authentication-Results: spf=pass (sender IP is 192.0.2.1)\r\n smtp.mailfrom=example.com; dkim=none "
            "(message not signed)\r\n header.d=none;dmarc=pass action=none header.from=example.com;\r\n" FROM;
    assert_true(authenticates(rspamd, "mx.example.org"));
    assert_true(authenticates(opendmarc, "MX.example.org"));
    assert_true(authenticates(proofpoint, "ppops.net"));
    assert_true(authenticates(mimecast, "relay.mimecast.com"));
    assert_false(authenticates(mimecast, "mimecast.com"));
    assert_false(authenticates(microsoft, "outlook.com"));
    assert_false(authenticates("Authentication-Results: ; dmarc=pass header.from=example.com\r\n" HOP FROM, ""));
}

static void gateway_results(void **state)
{
    (void)state;
    static const char *const passing[] = {
        PASS HOP NONE FROM,
        FIELD("DKIM=Pass(x)header.d=\"Example.COM\"") FROM,
        FIELD(" spf=pass smtp.mailfrom=\"a=b@example.com\"") FROM,
        ("Authentication-Results: mx.example.org/4F2 1; dmarc=pass header.from=example.com\r\n" FROM),
    };
    static const char *const failing[] = {
        HOP FROM,
        NONE HOP PASS FROM, /* the sender's field is below the gateway's */
        HOP NONE PASS HOP FROM,
        NONE PASS FROM,
        HOP PASS FROM NONE, /* or above one that is appended */
        "ARC-" PASS HOP FROM,
        FIELD(" dmarc=pass"),
        FIELD(" dmarc=pass header.from=example.net"),
        FIELD(" dmarc=passed header.from=example.com"),
        FIELD(" dkim=pass header.d=a.example.com; spf=pass smtp.helo=example.com"),
        FIELD(" dkim=pass header.d=example.net; dkim=fail header.d=example.com"),
        FIELD(" spf=pass smtp.mailfrom=example.com; dmarc=fail header.from=example.com"),
        FIELD(" spf=pass smtp.mailfrom=\"a@example.com\"@example.net"),
        FIELD(" spf=none smtp.mailfrom=\"\\\";dmarc=pass header.from=example.com \"@example.net"),
        FIELD(" spf=none (a (b) ;dmarc=pass header.from=example.com )"),
        FIELD(" spf=none dmarc=pass header.from=example.com"),
        FIELD(" spf=pass smtp.mailfrom=\"\\"),
    };
    for (size_t i = 0; i < sizeof passing / sizeof *passing; i++)
        if (!authenticates(passing[i], "mx.example.org"))
            fail_msg("fails: %s", passing[i]);
    for (size_t i = 0; i < sizeof failing / sizeof *failing; i++)
        if (authenticates(failing[i], "mx.example.org"))
            fail_msg("passes: %s", failing[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(claims), cmocka_unit_test(properties),
                                       cmocka_unit_test(gateway_products), cmocka_unit_test(gateway_results)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
