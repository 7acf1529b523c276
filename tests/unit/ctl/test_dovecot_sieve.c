/* Where Dovecot and mailcow keep a user's Sieve scripts, and which one is active. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/buf.h"
#include "ctl/source/dovecot_sieve.h"
#include "tests/unit/support_folder.h"

#define TWO "mkdir sieve && printf A >sieve/a.sieve && printf B >sieve/b.sieve && touch sieve/a.svbin"

static void test_layouts(void **state)
{
    /* Commands run in vmail/example.org/ann, which has a Maildir. "*" marks the active script, and "!" a problem. */
    static const struct {
        const char *commands, *place, *found;
    } cases[] = {
        {"true", "/Maildir", ""},
        {TWO, "", "a=A b=B "},
        {TWO " && ln -s sieve/a.sieve .dovecot.sieve", "/Maildir/", "b=B *a=A "},
        {"cd Maildir && " TWO " && ln -s /old/server/sieve/b.sieve .dovecot.sieve", "/Maildir", "a=A *b=B "},
        {TWO " && ln -s a.sieve sieve/.dovecot.sieve", "", "b=B *a=A "},
        {TWO " && cp sieve/a.sieve .dovecot.sieve", "", "b=B *a=A "},
        {"printf C >.dovecot.sieve", "/Maildir", "*dovecot.orig=C "},
        {TWO " && mkdir ../../sieve && ln -s ../example.org/ann/sieve/a.sieve ../../sieve/ann@example.org.sieve",
         "/Maildir", "b=B *a=A "},
        {"cd .. && " TWO, "", ""}, /* another user's, or the domain's */
        {"printf X >../x.sieve && ln -s ../x.sieve .dovecot.sieve", "", "!x= "},
        {"printf X >../x && mkdir sieve && ln -s ../../x sieve/x.sieve && mkfifo sieve/y.sieve", "", "!x= !y= "},
        {"cd .. && " TWO " && ln -s ../sieve ann/sieve", "", "!sieve= "},
        {"mkdir sieve && truncate -s 1048577 sieve/big.sieve", "", "!big= "},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *top = folder_make();
        struct dovecot_scripts scripts;
        struct buf found = {0};
        shell_in(top, "mkdir -p vmail/example.org/ann/Maildir && cd vmail/example.org/ann && %s", cases[i].commands);
        assert_int_equal(
            dovecot_scripts_read(path_in(top, "vmail/example.org/ann%s", cases[i].place), "ann@example.org", &scripts),
            0);
        for (size_t k = 0; k < scripts.n; k++) {
            const struct dovecot_script *s = &scripts.at[k];
            buf_printf(&found, "%s%s%s=", s->active ? "*" : "", s->problem ? "!" : "", s->name);
            buf_append_slice(&found, s->text);
            buf_append_byte(&found, ' ');
        }
        buf_append_byte(&found, '\0');
        assert_string_equal((const char *)buf_slice(&found).p, cases[i].found);
        buf_close(&found);
        dovecot_scripts_close(&scripts);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_layouts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
