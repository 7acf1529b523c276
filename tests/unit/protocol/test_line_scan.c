/* The scans against bytewise definitions, with each pair of special bytes at each position. */
#include "protocol/mime/line_scan.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void scans_check(const uint8_t *p, size_t n)
{
    size_t start = n, clean = n, crlfs = 0;
    bool has_8bit = false;
    for (size_t i = n; i-- > 0;) {
        const int before = i > 0 ? p[i - 1] : -1, after = i + 1 < n ? p[i + 1] : -1;
        if (p[i] == '.' && before == '\n')
            start = i;
        if (p[i] == 0 || (p[i] == '\r' && after != '\n') || (p[i] == '\n' && before != '\r'))
            clean = i;
        crlfs += p[i] == '\r' && after == '\n';
        has_8bit |= p[i] > 127;
    }
    assert_int_equal(line_scan_start(slice_make(p, n), '.'), start);
    assert_int_equal(line_scan_clean(slice_make(p, n)), clean);
    assert_int_equal(line_scan_crlf_count(slice_make(p, n)), crlfs);
    assert_int_equal(line_scan_has_8bit(slice_make(p, n)), has_8bit);
}

static void pairs_check(const char *line, size_t n)
{
    static const uint8_t special[] = {0, '\t', '\n', '\r', '.', 0x80};
    const size_t width = strlen(line), kinds = sizeof special;
    uint8_t *p = mem_alloc(n);
    for (size_t at = 0; at + 1 < n; at++) {
        for (size_t i = 0; i < n; i++)
            p[i] = (uint8_t)line[i % width];
        for (size_t pair = 0; pair < kinds * kinds; pair++) {
            p[at] = special[pair / kinds];
            p[at + 1] = special[pair % kinds];
            scans_check(p, n);
        }
    }
    mem_free(p);
}

static void scans_match_their_definitions(void **state)
{
    static const size_t sizes[] = {2, 127, 128, 129, 130, 257, 600};
    (void)state;
    scans_check(NULL, 0);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        pairs_check("a", sizes[i]);
        pairs_check("\r\n", sizes[i]);
        pairs_check("A line. Ends.\r\n", sizes[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(scans_match_their_definitions)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
