#include "base/path_identity.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

#include <cmocka.h>

/* Replacing a directory stands in for another mount namespace. */
static void changes_when_the_path_names_another_place(void **state)
{
    static const struct {
        const char *path, *change;
        bool same;
    } cases[] = {
        {"a/b", "touch a/b/file", true},
        {"a/b/", "true", true},
        {"a/new/deeper", "touch a/file", true},
        {"a/b", "mv a old && mkdir a && mv old/b a", true},
        {"a/b", "mv a/b old && mkdir a/b", false},
        {"a/new", "mv a old && mkdir a", false},
        {"a//new//deeper/", "mv a old && mkdir a", false},
        {"link/new", "mv a old && mkdir a", false},
        {"a/new", "mkdir a/new", false},
        {"a/new", "ln -s . a/new", false},
    };
    char before[PATH_IDENTITY_MAX], after[PATH_IDENTITY_MAX];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *top = folder_make(), *path = path_in(top, "%s", cases[i].path);
        shell_in(top, "mkdir -p a/b && ln -s a link");
        path_identity(path, before);
        shell_in(top, "%s", cases[i].change);
        path_identity(path, after);
        if (!before[0] || (strcmp(before, after) == 0) != cases[i].same)
            fail_msg("%s after `%s`: %s, then %s", cases[i].path, cases[i].change, before, after);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(changes_when_the_path_names_another_place)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
