/* What a sender can do to Sieve scripts: odd text in variables, content beyond a limit, and errors in a sequence. */
#include "tests/unit/protocol/sieve_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define SUBJECT "if header :matches \"subject\" \"*\" {} "
#define MULTIPART "Content-Type: multipart/mixed; boundary=b\r\n\r\n"
#define NEEDLE "Content-Type: text/plain; name=a.exe\r\nContent-Transfer-Encoding: base64\r\n\r\nbmVlZGxl\r\n"
#define BODY_RULE "if body :contains \"needle\" { discard; }"
#define QUARANTINED "keep (implicit) in Junk; error 1: "
#define HIDDEN QUARANTINED "cannot examine the whole message: "

/* head, count times piece, tail */
struct shape {
    const char *head, *piece;
    size_t count;
    const char *tail;
};

static struct slice shape_write(struct shape s, struct buf *out)
{
    buf_clear(out);
    buf_append_str(out, s.head);
    for (size_t i = 0; i < s.count; i++)
        buf_append_str(out, s.piece);
    buf_append_str(out, s.tail ? s.tail : "");
    return buf_slice(out);
}

static struct sieve_stage stage_of(const char *text, bool by_operator)
{
    struct sieve_error error;
    struct sieve_stage stage = {.script = rig_compile(text, &error), .by_operator = by_operator};
    if (!stage.script)
        fail_msg("%s: %s", text, error.text);
    return stage;
}

/* The domain's script and the user's, at once and in small turns. The result must start with `expected`. */
static void check(struct shape shape, const char *domain, const char *user, const char *expected)
{
    struct sieve_stage stages[] = {stage_of(domain, true), stage_of(user, false)};
    struct buf text = {0}, out = {0};
    for (int slow = 0; slow < 2; slow++) {
        struct rig rig;
        rig_run(&rig, stages, 2, &(struct sieve_env){0}, shape_write(shape, &text), slow ? 1 : UINT64_MAX,
                slow ? 7 : SIZE_MAX);
        buf_clear(&out);
        rig_describe(rig.result, &out);
        buf_append_str(&out, rig.result->hidden ? "; hidden." : ".");
        if (!slice_istarts(buf_slice(&out), slice_str(expected)))
            fail_msg("%s | %s on %s\n gives %.*s\n not %s", domain, user, shape.head, (int)buf_len(&out),
                     (const char *)buf_slice(&out).p, expected);
        rig_close(&rig);
    }
    buf_close(&text);
    buf_close(&out);
    sieve_script_unref(&stages[0].script);
    sieve_script_unref(&stages[1].script);
}

static void no_subject_stops_a_script(void **state)
{
    static const struct shape subjects[] = {
        {"Subject: =?utf-8?q?a=1B=00=7F=0D=0ABcc:_x?=", "", 0, "\r\n\r\n"},
        {"Subject: \xff\xc2\x85\xe2\x80\xa8 100% & more", "", 0, "\r\n\r\n"},
        {"Subject: /../", "/", 100, "\r\n\r\n"},
        {"Subject: ", "a ", 40000, "\r\n\r\n"},
        {"Subject: ", "\xc3\xa9", 3000, "\r\n\r\n"},
    };
    static const char script[] =
        SUBJECT "addheader \"X-A\" \"[EXT] ${1}\"; addheader \"X-${1}\" \"a\"; deleteheader \"X-${1}\";"
                "addflag \"${1} ${1} ${1}\"; fileinto :copy :create \"A/${1}\"; redirect :copy \"${1}\";"
                "vacation :subject \"${1}\" :from \"${1}\" \"${1}\"; set :encodeurl \"u\" \"${1}\";"
                "notify :from \"${1}\" \"mailto:a@example.net?subject=${u}\";"
                "notify \"mailto:b@example.net?subject=${1}\"; fileinto \"Last\";";
    struct buf text = {0};
    (void)state;
    for (size_t i = 0; i < 2 * COUNT(subjects); i++) {
        struct sieve_stage stage = stage_of(script, i % 2);
        struct rig rig;
        rig_run(&rig, &stage, 1, &(struct sieve_env){0}, shape_write(subjects[i / 2], &text), UINT64_MAX, SIZE_MAX);
        assert_string_equal(rig.result->error.text, "");
        assert_int_equal(rig.result->count, 6);
        for (const struct sieve_action *a = rig.result->actions; a < rig.result->actions + 6; a++)
            assert_true(a->edits > 0 && (a->failure != NULL) == (a->kind == SIEVE_REDIRECT));
        rig_close(&rig);
        sieve_script_unref(&stage.script);
    }
    buf_close(&text);
    check((struct shape){.head = "Subject: =?utf-8?q?/../a=1Bb/?=\r\n\r\n"}, SUBJECT "fileinto \"Q/${1}\";", "",
          "fileinto \"Q/_/_/a_b/_\".");
    check((struct shape){.head = "Subject:\r\n\r\n"}, "", SUBJECT "fileinto \"${1}\"; redirect \"${1}\"; discard;",
          "fileinto (failed); redirect  (failed); discard; keep (implicit).");
}

static void large_headers(void **state)
{
    const struct shape cut = {"From: a@example.net\r\n", "X: 12345678901234567890\r\n", 50000, "Subject: s\r\n\r\nb"};
    const struct shape subject = {"Subject: ", "a", 40000, " needle\r\n\r\n"};
    static const char *const blind[] = {
        "if header \"subject\" \"s\" { discard; }",
        "if exists \"subject\" { discard; }",
        "if header :count \"eq\" \"from\" \"1\" {}",
        "deleteheader \"subject\";",
        "if header :index 1 :last :contains \"from\" \"a\" {}",
    };
    (void)state;
    check((struct shape){"", "X: 1\r\n", 20000, "Subject: s\r\n\r\n"}, blind[0], "", "discard.");
    check((struct shape){"To: ", "a@b, ", 6000, "c@d\r\n\r\n"}, "if address \"to\" \"c@d\" { discard; }", "",
          "discard.");
    for (size_t i = 0; i < COUNT(blind); i++)
        check(cut, blind[i], "", HIDDEN "the header is larger than 1 MiB.");
    check(cut, "if address \"from\" \"a@example.net\" { discard; }", "", "discard.");
    check(cut, "if size :over 2M { discard; } addheader \"X-A\" \"1\";", "", "keep (implicit).");
    check(cut, "", "if exists \"subject\" { stop; } fileinto \"A\";", "fileinto \"A\"; hidden.");
    check(subject, SUBJECT "set \"s\" \"${1}\"; if string :contains \"${s}\" \"needle\" { discard; }", "",
          HIDDEN "text from the message is too long for a variable.");
    check(subject, SUBJECT "if string :contains \"${1}\" \"a\" { discard; }", "", "discard.");
}

static void hidden_parts(void **state)
{
    static const char part[] = "--b\r\nContent-Type: text/plain\r\n\r\nsome ordinary text\r\n";
    static const struct shape hidden[] = {
        {MULTIPART, part, 999, "--b\r\n" NEEDLE "--b--\r\n"},
        {MULTIPART, "--b\r\n\r\n", 900, "--b\r\n" NEEDLE "--b--\r\n"},
        {"", "Content-Type: message/rfc822\r\n\r\n", 50, NEEDLE},
        {"", MULTIPART "--b\r\n", 50, "\r\n"},
        {MULTIPART "--b\r\n", "X: 12345678901234567890\r\n", 50000, "\r\n--b--\r\n"},
        {"Content-Type: multipart/mixed", "; a=1", 64, "; boundary=b\r\n\r\n--b\r\n" NEEDLE "--b--\r\n"},
        {"Content-Disposition: attachment", "; a=1", 64, "; filename=a.exe\r\n\r\n"},
        {"Content-Type: multipart/mixed; boundary=", "b", 999, "\r\n\r\n"},
        {"Content-Type: multipart/mixed; boundary*=''b\r\n\r\n--b\r\n", "", 0, NEEDLE},
        {"Content-Transfer-Encoding: x-uuencode\r\n\r\n", "", 0, "begin 644 a\r\n&;F5E9&QE\r\n`\r\nend\r\n"},
    };
    static const struct shape seen[] = {
        {MULTIPART, part, 998, "--b\r\n" NEEDLE "--b--\r\n"},
        {"", "Content-Type: message/rfc822\r\n\r\n", 49, NEEDLE},
        {MULTIPART "--b\r\n" NEEDLE, "", 0, "--b\r\n\r\n--b--\r\nepilogue\r\n--b\r\n"},
        {MULTIPART "--b\r\n" NEEDLE, "", 0, ""},
        {MULTIPART, "", 0, "needle without a delimiter"},
        /* The addresses use up the summary's room for parameters. */
        {"To: ", "somebody.with.a.name@example.net, a@b, ", 4000,
         "\r\nContent-Type: text/plain; charset=utf-16le\r\nContent-Transfer-Encoding: base64\r\n\r\nbgBlAGUAZABsAGUA"},
    };
    static const char *const blind[] = {BODY_RULE, "foreverypart {}",
                                        "if header :mime :anychild :param \"name\" \"content-type\" \"b.exe\" {}"};
    (void)state;
    for (size_t i = 0; i < COUNT(hidden); i++) {
        for (size_t n = 0; n < COUNT(blind); n++)
            check(hidden[i], blind[n], "", HIDDEN);
        check(hidden[i], "if anyof (exists \"x\", body :raw :contains \"absent\") {}", BODY_RULE,
              "keep (implicit); hidden.");
    }
    for (size_t i = 0; i < COUNT(seen); i++)
        check(seen[i], "foreverypart {} if body :contains \"absent\" { stop; }" BODY_RULE, "", "discard.");
}

static void errors_in_a_sequence(void **state)
{
    static const char *const cases[][3] = {
        {"addheader \"X-A\" \"1\"; deleteheader \"subject\"; addflag \"x\"; discard; error \"e\";",
         "if allof (exists \"subject\", not exists \"x-a\", size :under 17, size :over 15) { fileinto \"A\"; }",
         "fileinto \"A\"; error 1: error command: e."},
        {"error \"e\";", "redirect \"a@b.org\"; discard;",
         "redirect a@b.org (failed); discard; keep (implicit); error"},
        {"error \"e\";", "fileinto \"A\"; redirect \"a@b.org\"; notify \"mailto:a@b.org\";",
         "fileinto \"A\"; redirect a@b.org (failed); notify a@b.org (failed); error"},
        {"error \"e\";", "reject \"no\";", "reject \"no\" (failed); keep (implicit); error"},
        {SUBJECT "error \"${1}\";", "error \"f\";",
         "keep (implicit); error 1: error command: s; error 1: error command: f."},
        {SUBJECT "redirect \"${1}\";", "fileinto \"INBOX\"; keep;", "fileinto \"INBOX\" (failed); keep in Junk; error"},
        {"fileinto \"Q\"; if exists \"subject\" { reject \"no\"; }", "", QUARANTINED "reject cannot be combined"},
        {"fileinto \"Q\"; reject \"no\";", "", "keep (implicit); error 1: reject cannot be combined"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        check((struct shape){.head = "Subject: s\r\n\r\nab"}, cases[i][0], cases[i][1], cases[i][2]);
    check((struct shape){MULTIPART, "--b\r\nContent-Type: image/png\r\n\r\nan image\r\n", 70, ""},
          "foreverypart { addheader \"X-A\" \"1\"; }", "", QUARANTINED "more than 64 added header fields.");
}

static void a_script_that_does_not_compile_fails_alone(void **state)
{
    const struct sieve_error error = {.line = 3, .text = "unknown"};
    struct sieve_stage stages[] = {{.error = &error, .by_operator = true}, stage_of("fileinto \"A\";", false)};
    struct rig rig;
    struct buf out = {0};
    (void)state;
    rig_run(&rig, stages, 2, &(struct sieve_env){0}, SLICE_LITERAL("\r\n"), 1, 1);
    rig_describe(rig.result, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("fileinto \"A\"; error 3: unknown")));
    buf_close(&out);
    rig_close(&rig);
    sieve_script_unref(&stages[1].script);
}

/* The first recipient needs more than SIEVE_STEPS_MAX, and the second almost nothing. */
static void large_bodies_are_searched_once(void **state)
{
    struct buf script = {0}, text = {0};
    shape_write((struct shape){"", "if body :contains \"absent\" { stop; }", 100, BODY_RULE}, &script);
    buf_append_byte(&script, 0);
    struct sieve_stage stage = stage_of((const char *)buf_slice(&script).p, true);
    struct slice message = shape_write((struct shape){"\r\n", "123456789012345678\r\n", 150000, "needle"}, &text);
    struct rig rig;
    (void)state;
    rig_run(&rig, &stage, 1, &(struct sieve_env){0}, message, UINT64_MAX, SIZE_MAX);
    assert_int_equal(rig.result->actions[0].kind, SIEVE_DISCARD);
    assert_in_range(rig.result->steps, SIEVE_STEPS_MAX, UINT64_MAX);

    struct sieve_view *view = sieve_view_new(rig.message, sieve_reader_of(&message));
    struct sieve_run *run = sieve_run_new(&stage, 1, view, &(struct sieve_env){.operator_steps_max = 10000});
    assert_int_equal(sieve_run_continue(run, UINT64_MAX), SIEVE_RUN_DONE);
    assert_int_equal(sieve_run_result(run)->actions[0].kind, SIEVE_DISCARD);
    sieve_run_free(&run);
    sieve_view_free(&view);
    rig_close(&rig);

    rig_run(&rig, &stage, 1, &(struct sieve_env){.operator_steps_max = 10000}, message, UINT64_MAX, SIZE_MAX);
    assert_true(rig.result->quarantined && rig.result->actions[0].store.quarantine);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
    buf_close(&script);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_subject_stops_a_script),
        cmocka_unit_test(large_headers),
        cmocka_unit_test(hidden_parts),
        cmocka_unit_test(errors_in_a_sequence),
        cmocka_unit_test(a_script_that_does_not_compile_fails_alone),
        cmocka_unit_test(large_bodies_are_searched_once),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    rig_uses_helper = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
