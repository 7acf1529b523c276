/* Who differs from most of the others. */
#include "node/operations/maintenance/replicas.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

/* Members n1, n2 …: "aab" are digests at one index, "." did not answer, capitals answered for another index. */
static const char *differing(const char *digests)
{
    static char names[64];
    struct replication_status s = {.n = 0};
    for (const char *d = digests; *d; d++) {
        struct member_status *m = &s.members[s.n++];
        snprintf(m->name, sizeof m->name, "n%u", s.n);
        m->digest_index = *d == '.' ? 0 : *d >= 'a' ? 7 : 8;
        m->digest.lo = *d == '.' ? 0 : (uint64_t)*d;
    }
    replicas_compare(&s, names, sizeof names);
    return names;
}

static void compared(void **state)
{
    static const char *const cases[][2] = {{"aaa", ""}, {"aab", "n3"},  {"baa", "n1"},         {"a.b", "n3"},
                                           {"...", ""}, {"aAa", ""},    {"aabcc", "n3 n4 n5"}, {"a..", ""},
                                           {"", ""},    {"abbb.", "n1"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_string_equal(differing(cases[i][0]), cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(compared)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
