/* The translations of refusals stay in step with the texts in store/apply. */
#include "node/admin/refusal.h"

#include "base/buf.h"
#include "base/err.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <glob.h>
#include <stdio.h>

static void sources_read(struct buf *out)
{
    glob_t files;
    char chunk[4096];
    assert_int_equal(glob(path_in(source_folder, "store/apply/*.c"), 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        FILE *f = fopen(files.gl_pathv[i], "re");
        assert_non_null(f);
        for (size_t n; (n = fread(chunk, 1, sizeof chunk, f)) > 0;)
            buf_append(out, chunk, n);
        assert_int_equal(fclose(f), 0);
    }
    globfree(&files);
    buf_append_byte(out, 0);
}

static void every_key_occurs_in_the_state_machine(void **state)
{
    (void)state;
    struct buf sources = {0};
    char literal[256];
    sources_read(&sources);
    const char *text = (const char *)buf_slice(&sources).p;
    ENSURE(text);
    for (const struct admin_refusal *r = admin_refusals; r->replicated; r++) {
        snprintf(literal, sizeof literal, "\"%s\"", r->replicated);
        if (!strstr(text, literal))
            fail_msg("%s does not occur in store/apply", literal);
        assert_string_equal(admin_refusal_text(r->replicated), r->shown);
    }
    buf_close(&sources);
}

static void only_whole_texts_are_translated(void **state)
{
    (void)state;
    assert_string_equal(admin_refusal_text("the user is no member"), "the user is not a member");
    assert_string_equal(admin_refusal_text("the user is no member yet"), "the user is no member yet");
    assert_string_equal(admin_refusal_text("no such user"), "no such user");
    assert_string_equal(admin_refusal_text(""), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key_occurs_in_the_state_machine),
        cmocka_unit_test(only_whole_texts_are_translated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
