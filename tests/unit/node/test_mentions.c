/* Where an address or a domain counts as mentioned in a text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/admin/common/mentions.h"

static void test_boundaries(void **state)
{
    static const struct {
        const char *text, *name;
        bool mentioned;
    } rows[] = {
        {"ann@x.org", "ann@x.org", true},
        {"redirect \"Ann@X.org\";", "ann@x.org", true},
        {"fileinto \"Shared/ann@x.org/Sent\";", "ann@x.org", true},
        {"Write to ann@x.org.", "ann@x.org", true},
        {"joann@x.org jo.ann@x.org", "ann@x.org", false},
        {"ann@x.org.uk ann@x.organic", "ann@x.org", false},
        {"@x.org 192.0.2.1", "x.org", true},
        {"mail.x.org", "x.org", true},
        {"box.org my-x.org", "x.org", false},
        {"", "x.org", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (mentions_in(slice_str(rows[i].text), slice_str(rows[i].name)) != rows[i].mentioned)
            fail_msg("%s in %s", rows[i].name, rows[i].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_boundaries)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
