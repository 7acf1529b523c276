/* Which domains could authenticate a From (node/transport/outbound/alignment.h). */
#include "node/transport/outbound/alignment.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void from_aligns_with_its_organization(void **state)
{
    static const struct {
        const char *header, *domain;
        bool aligns;
    } rows[] = {
        {"From: a@bank.test\r\n", "bank.test", true},
        {"from : A\r\n <a@News.BANK.test.>\r\n", "mx.bank.test", true},
        {"From: a@b\u00fccher.test\r\n", "xn--bcher-kva.test", true},
        {"From: a@notbank.test\r\n", "bank.test", false},
        {"From: \"a@bank.test\" <b@other.test>\r\n", "bank.test", false},
        {"From: a@news.bank.com.sg\r\n", "mx.bank.com.sg", true},
        {"From: a@shop.com.sg\r\n", "bank.com.sg", false},
        {"From: a@abc.de\r\n", "mx.abc.de", true},
        {"From: MAILER-DAEMON\r\n", "bank.test", false},
        {"Subject: none\r\n", "bank.test", false},
        /* Ambiguous. */
        {"From: a@other.test\r\nFrom: b@bank.test\r\n", "bank.test", true},
        {"From: a@bank.test, b@other.test\r\n", "bank.test", true},
        {"From: <a@other.test> <b@bank.test>\r\n", "bank.test", true},
        {"From: \"a@bank.test\"\r\n", "bank.test", true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct author_domain author;
        author_domain_read(slice_str(rows[i].header), &author);
        if (author_domain_aligns(&author, slice_str(rows[i].domain)) != rows[i].aligns)
            fail_msg("%s and %s", rows[i].header, rows[i].domain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(from_aligns_with_its_organization)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
