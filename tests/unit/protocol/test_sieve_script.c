/* The Sieve compiler and interpreter. Each script runs twice: in one turn, and step by step with a slow reader. */
#include "tests/unit/protocol/sieve_rig.h"

#include <fnmatch.h>
#include <jansson.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const char mail[] = "Received: from a; Tue, 5 Mar 2024 23:30:00 -0500\r\n"
                           "Received: from b; Mon, 4 Mar 2024 10:00:00 +0000\r\n"
                           "From: Ann <ann+news@Example.org>\r\n"
                           "To: bob@example.com, carol@example.net\r\n"
                           "Subject: [dev] =?utf-8?q?Caf=C3=A9?= report 42\r\n"
                           "Message-ID: <1@example.org>\r\n"
                           "X-Score: 007 points\r\n"
                           "Content-Type: multipart/mixed; boundary=b\r\n\r\n"
                           "--b\r\nContent-Type: text/plain; charset=utf-8\r\n\r\nGr\xc3\xbc\xc3\x9f dich, Bob\r\n"
                           "--b\r\nContent-Type: application/pdf; name=a.pdf\r\n"
                           "Content-Transfer-Encoding: base64\r\n\r\nc2VjcmV0\r\n--b--\r\n";

static struct sieve_script *compile(const char *text)
{
    struct sieve_error error;
    struct sieve_script *script = rig_compile(text, &error);
    if (!script)
        fail_msg("%s: %s", text, error.text);
    return script;
}

static int mailbox_exists(void *arg, struct slice name, struct slice use)
{
    bool *busy = arg;
    if ((*busy = !*busy))
        return ERR_BUSY;
    return (name.n == 0 || slice_eq(name, SLICE_LITERAL("Spam"))) &&
           (use.n == 0 || slice_eq(use, SLICE_LITERAL("\\Junk")));
}

static int include(void *arg, struct slice name, bool global, struct sieve_script **script_r)
{
    static const char *const scripts[][2] = {
        {"append", "global \"g\"; set \"l\" \"inner\"; set \"g\" \"${g}x\"; return; discard;"},
        {"stop", "fileinto \"S\"; stop;"},
        {"loop", "include \"loop\";"},
    };
    (void)arg;
    for (size_t i = 0; !global && i < COUNT(scripts); i++) {
        if (slice_eq(name, slice_str(scripts[i][0]))) {
            *script_r = compile(scripts[i][1]);
            return 0;
        }
    }
    return ERR_NOTFOUND;
}

static const char *forward_denied(void *arg, struct slice address)
{
    (void)arg;
    return slice_istarts(address, SLICE_LITERAL("thief")) ? "forbidden" : NULL;
}

static struct sieve_env environment(void)
{
    static bool busy;
    return (struct sieve_env){
        .from = SLICE_LITERAL("ann@example.org"),
        .to = SLICE_LITERAL("bob+lists@example.com"),
        .user = SLICE_LITERAL("bob@example.com"),
        .now_ms = 1709683200000,
        .spam_tested = true,
        .spam_percent = 50,
        .arg = &busy,
        .mailbox_exists = mailbox_exists,
        .include = include,
        .forward_denied = forward_denied,
    };
}

/* `second` may be NULL. */
static void check_on(struct slice text, const char *first, const char *second, const char *expected)
{
    struct sieve_stage stages[] = {{.script = compile(first)}, {.script = second ? compile(second) : NULL}};
    struct sieve_env env = environment();
    for (int slow = 0; slow < 2; slow++) {
        struct rig rig;
        struct buf out = {0};
        rig_run(&rig, stages, second ? 2 : 1, &env, text, slow ? 1 : UINT64_MAX, slow ? 7 : SIZE_MAX);
        rig_describe(rig.result, &out);
        if (!slice_eq(buf_slice(&out), slice_str(expected)))
            fail_msg("%s\n gives %.*s\n not %s", first, (int)buf_len(&out), (const char *)buf_slice(&out).p, expected);
        buf_close(&out);
        rig_close(&rig);
    }
    sieve_script_unref(&stages[0].script);
    sieve_script_unref(&stages[1].script);
}

static void condition_check(struct slice text, const char *test, bool expected)
{
    char script[512];
    snprintf(script, sizeof script, "if %s { discard; }", test);
    check_on(text, script, NULL, expected ? "discard" : "keep (implicit)");
}

static void conditions(void **state)
{
    static const struct {
        const char *test;
        bool expected;
    } cases[] = {
        {"header :contains \"subject\" [\"no\", \"REPORT\"]", true},
        {"header :contains :comparator \"i;octet\" \"subject\" \"REPORT\"", false},
        {"header :contains \"subject\" \"CAFÉ\"", false},
        {"header :contains :comparator \"i;unicode-casemap\" \"subject\" \"CAFÉ\"", true},
        {"header :matches :comparator \"i;unicode-casemap\" \"subject\" \"*caf? r*\"", true},
        {"header :regex :comparator \"i;unicode-casemap\" \"subject\" \"CAFÉ r\"", true},
        {"header :contains \"absent\" \"\"", false},
        {"header :value \"eq\" :comparator \"i;ascii-numeric\" \"x-score\" \"7\"", true},
        {"header :value \"gt\" :comparator \"i;ascii-numeric\" \"subject\" \"999\"", true},
        {"header :count \"eq\" [\"received\", \"to\"] \"3\"", true},
        {"header :index 1 :last :contains \"received\" \"from b\"", true},
        {"header :index 3 :contains \"received\" \"\"", false},
        {"address :domain \"to\" \"example.net\"", true},
        {"address :detail \"from\" \"news\"", true},
        {"address :detail :contains \"to\" \"\"", false},
        {"address :count \"eq\" \"to\" \"2\"", true},
        {"envelope :user \"to\" \"bob\"", true},
        {"exists [\"from\", \"absent\"]", false},
        {"allof (size :over 100, size :under 1K, not false)", true},
        {"anyof (false, not exists \"to\")", false},
        {"date \"received\" \"iso8601\" \"2024-03-06T04:30:00Z\"", true},
        {"date :originalzone \"received\" \"std11\" \"Tue, 05 Mar 2024 23:30:00 -0500\"", true},
        {"currentdate :zone \"-0130\" \"iso8601\" \"2024-03-05T22:30:00-01:30\"", true},
        {"currentdate \"julian\" \"60375\"", true},
        {"body :contains \"dich, bob\"", true},
        {"body :contains \"secret\"", false},
        {"body :content \"application\" :is \"secret\"", true},
        {"body :raw :matches \"*c2Vj?mV0*--b--*\"", true},
        {"body :comparator \"i;unicode-casemap\" :contains \"GRÜ\"", true},
        {"header :mime :anychild :param \"name\" :matches \"content-type\" \"*.pdf\"", true},
        {"header :mime :subtype \"content-type\" \"pdf\"", false},
        {"mailboxexists [\"Spam\", \"Other\"]", false},
        {"specialuse_exists \"Spam\" \"\\\\Junk\"", true},
        {"spamtest :value \"eq\" \"5\"", true},
        {"spamtest :percent \"50\"", true},
        {"environment \"domain\" \"example.com\"", true},
        {"string \"${hex:41 42}${unicode:e9}${hex:x}\" \"ABé${hex:x}\"", true},
        {"valid_notify_method \"xmpp:a@b\"", false},
        {"notify_method_capability \"mailto:a@b.org\" \"online\" \"maybe\"", true},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        condition_check(slice_str(mail), cases[i].test, cases[i].expected);
}

/* RFC 5228 5.4 and RFC 5231 4.2: every part of the null sender is the empty string, but it is not counted. */
static void null_sender(void **state)
{
    struct sieve_stage stage = {.script = compile("if allof(envelope \"from\" \"\", envelope :domain \"from\" \"\","
                                                  " envelope :count \"eq\" \"from\" \"0\") { discard; }")};
    struct sieve_env env = environment();
    struct rig rig;
    struct buf out = {0};
    (void)state;
    env.from = SLICE_LITERAL("");
    rig_run(&rig, &stage, 1, &env, slice_str(mail), UINT64_MAX, SIZE_MAX);
    rig_describe(rig.result, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("discard")));
    buf_close(&out);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
}

static void actions(void **state)
{
    static const char *const cases[][2] = {
        {"if false { unknown :x 1; } elsif ihave \"none\" { none; } else { keep; stop; } discard;", "keep"},
        {"fileinto :copy :create \"A\"; fileinto :copy :flags \"\\\\seen x (\" \"A\";",
         "fileinto \"A\" create flags \\Seen x (copy); keep (implicit)"},
        {"addflag \"a b\"; removeflag \"A\"; if hasflag \"z b\" { addflag \"c\"; }", "keep (implicit) flags b c"},
        {"addflag \"v\" \"a b a\"; if hasflag :count \"eq\" \"v\" \"2\" { keep :flags \"${v}\"; }", "keep flags a b"},
        {"if header :matches \"subject\" \"[*] *t ?*\" { fileinto \"${1}/${2}/${3}/${4}\"; }",
         "fileinto \"dev/Café repor/4/2\""},
        {"if header :matches :comparator \"i;unicode-casemap\" \"subject\" \"* c* *\" { fileinto \"${2}\"; }",
         "fileinto \"afé\""},
        {"if header :regex \"subject\" \"(re|report)\" { fileinto \"${1}\"; }", "fileinto \"report\""},
        {"set :upperfirst :lower \"a\" \"ÉAB*\"; set :quotewildcard :length \"b\" \"${a}\"; fileinto \"${a}${b}${ }\";",
         "fileinto \"Éab*5${ }\""},
        {"redirect \"A <a@b.org>\"; redirect :copy \"a@B.org\";", "redirect a@b.org"},
        {"fileinto \"A\";\nredirect \"thief@b.org\";",
         "keep (implicit); error 2: cannot redirect to thief@b.org: forbidden"},
        {"redirect \"1@b.org\"; redirect \"2@b.org\"; redirect \"3@b.org\"; redirect \"4@b.org\"; redirect "
         "\"5@b.org\";",
         "keep (implicit); error 1: more than 4 uses of redirect for one message"},
        {"ereject text: # why\n..no\n.\n;", "ereject \".no\\u000d\\u000a\""},
        {"keep;\nreject \"no\";", "keep (implicit); error 2: reject cannot be combined with the keep in line 1"},
        {"vacation :days 0 :subject \"s\" \"away\";", "vacation \"away\" subject \"s\" seconds 86400; keep (implicit)"},
        {"notify :message \"m\" \"mailto:a@b.org\"; notify \"mailto:a@b.org\";",
         "notify a@b.org subject \"m\"; keep (implicit)"},
        {"if anyof (duplicate :seconds 60, duplicate) { discard; }", "duplicate new seconds 60; keep (implicit)"},
        {"addheader \"X-A\" \"1\"; addheader \"X-A\" \"2\"; deleteheader :is \"x-a\" \"2\"; deleteheader \"received\";"
         "if header :count \"eq\" [\"x-a\", \"received\"] \"3\" { discard; }",
         "discard"},
        {"foreverypart :name \"o\" { foreverypart { extracttext :first 3 \"t\"; fileinto \"${t}\"; break :name \"o\"; "
         "} }",
         "fileinto \"Grü\""},
        {"global \"g\"; set \"l\" \"outer\"; include \"append\"; include \"append\"; include :once \"append\";"
         "include :optional :global \"append\"; fileinto \"${global.g}${l}\";",
         "fileinto \"xxouter\""},
        {"include \"stop\"; discard;", "fileinto \"S\""},
        {"include \"loop\";", "keep (implicit); error 1: the script \"loop\" includes itself"},
        {"include \"none\";", "keep (implicit); error 1: the personal script \"none\" does not exist"},
        {"set \"r\" \"(\"; if string :regex \"\" \"${r}\" { keep; } if string :regex \"a\" [\"${r}\", \"a\"] { "
         "discard; }",
         "discard"},
        {"set \"r\" \"(ab){32000}\"; if string :regex \"\" \"${r}\" {}",
         "keep (implicit); error 1: cannot use the regular expression \"(ab){32000}\": regular expression is too "
         "large"},
        {"if string :regex \"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!\" \"^(a+)+$\" { discard; }", "keep (implicit)"},
        {"if string :regex \"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!\" \"^(a+)+\\\\1$\" {}",
         "keep (implicit); error 1: the regular expression needs too much backtracking for this message"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        check_on(slice_str(mail), cases[i][0], NULL, cases[i][1]);
}

static void sequences(void **state)
{
    static const char *const cases[][3] = {
        {"fileinto \"A\";", "discard;", "fileinto \"A\""},
        {"keep :flags \"x\";", "fileinto \"B\";", "fileinto \"B\" flags x"},
        {"keep;", "", "keep"},
        {"addflag \"x\"; fileinto :copy \"A\";", "addflag \"y\"; discard; error \"e\";",
         "fileinto \"A\" flags x (copy); keep (implicit) flags x; error 1: error command: e"},
        {"vacation \"a\";", "vacation \"b\";", "vacation \"a\" seconds 604800; keep (implicit)"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        check_on(slice_str(mail), cases[i][0], cases[i][1], cases[i][2]);
}

static void compile_errors(void **state)
{
    static const char *const cases[][2] = {
        {"keep;\n  fileinto \"a\";", "2:3 fileinto needs require \"fileinto\" at the top of the script"},
        {"require [\"copy\", \"x\"];", "1:18 the extension \"x\" is not supported"},
        {"require \"imapflags\";", "1:9 the extension \"imapflags\" is not supported; use \"imap4flags\""},
        {"keep; require \"copy\";", "1:7 require must come before all other commands"},
        {"/* é */ keep", "1:13 expected \";\", but found the end of the script"},
        {"if true {\nkeep;", "1:9 the block has no closing brace"},
        {"redirect \"a", "1:10 the string has no closing quote"},
        {"redirect \"nobody\";", "1:10 \"nobody\" is not a valid address"},
        {"if header :is :contains \"a\" \"b\" {}", "1:15 :contains cannot be combined with :is"},
        {"if header \"a\" {}", "1:15 the key list of header is missing"},
        {"if size :over 99999999999G {}", "1:15 the number is too large"},
        {"if keep {}", "1:4 keep is a command, not a test"},
        {"else {}", "1:1 else must follow the block of an if"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct sieve_script *script;
        struct sieve_error error;
        char text[300];
        assert_int_equal(sieve_compile(slice_str(cases[i][0]), &script, &error), ERR_INVALID);
        snprintf(text, sizeof text, "%u:%u %s", error.line, error.column, error.text);
        assert_string_equal(text, cases[i][1]);
    }
}

static void limits(void **state)
{
    struct buf source = {0};
    struct sieve_script *script;
    struct sieve_error error;
    (void)state;
    while (buf_len(&source) < SIEVE_SCRIPT_SIZE_MAX)
        buf_append_str(&source, "if true{");
    assert_int_equal(sieve_compile(buf_slice(&source), &script, &error), ERR_INVALID);
    assert_string_equal(error.text, "blocks are nested more than 32 deep");
    buf_append_byte(&source, ' ');
    assert_int_equal(sieve_compile(buf_slice(&source), &script, &error), ERR_TOOBIG);
    buf_close(&source);

    struct sieve_stage stage = {.script = compile("discard; foreverypart { if body :contains \"x\" {} }")};
    struct sieve_env env = {.steps_max = 50};
    struct rig rig;
    rig_run(&rig, &stage, 1, &env, slice_str(mail), 10, SIZE_MAX);
    assert_string_equal(rig.result->error.text, "the script exceeds its limit on processing steps");
    assert_true(rig.result->count == 1 && rig.result->actions[0].store.implicit);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
}

/* The needle is placed across the ends of the windows for plain searches and for regular expressions. */
static void long_bodies(void **state)
{
    static const size_t offsets[] = {4100, 16381, 262141, 300000};
    (void)state;
    for (size_t i = 0; i < COUNT(offsets); i++) {
        struct buf text = {0};
        buf_append_str(&text, "Subject: s\r\n\r\n");
        for (size_t at = 0; at < 310000; at++)
            buf_append_str(&text, at == offsets[i] ? "needle" : "n");
        buf_append_str(&text, "end");
        condition_check(buf_slice(&text), "body :contains [\"other\", \"needle\"]", true);
        condition_check(buf_slice(&text), "body :matches \"nn*ne?dle*n?end\"", true);
        condition_check(buf_slice(&text), "body :matches [\"*needle*needle*\", \"*needle\", \"needle*\"]", false);
        condition_check(buf_slice(&text), "body :regex \".*ne+dle\"", true);
        condition_check(buf_slice(&text), "body :regex [\"^nnnne\", \"n$\", \"n\\\\>\"]", false);
        buf_close(&text);
    }
}

static void random_text(uint32_t *seed, const char *const *pieces, size_t count, char *out)
{
    *out = 0;
    for (int i = 0; i < 7; i++) {
        *seed = *seed * 1103515245 + 12345;
        out = stpcpy(out, pieces[(*seed >> 16) % count]);
    }
}

/* Returns false if the pattern does not compile. */
static bool pattern_run(const char *type, const char *pattern, const char *text, struct buf *out)
{
    struct buf source = {0};
    buf_printf(&source, "require [\"regex\", \"variables\", \"fileinto\"]; if string %s \"%s\" ", type, text);
    sieve_quote(&source, slice_str(pattern));
    buf_append_str(&source, " { fileinto \"<${0}>\"; }");
    struct sieve_stage stage = {0};
    struct sieve_error error;
    bool valid = sieve_compile(buf_slice(&source), &stage.script, &error) == 0;
    buf_close(&source);
    buf_clear(out);
    if (valid) {
        struct rig rig;
        rig_run(&rig, &stage, 1, &(struct sieve_env){0}, SLICE_LITERAL("\r\n"), 1, 1);
        buf_append_slice(out, rig.result->actions[0].store.mailbox);
        rig_close(&rig);
    }
    sieve_script_unref(&stage.script);
    return valid;
}

static void patterns_agree_with_libc(void **state)
{
    static const char *const letters[] = {"a", "a", "b", "d", ""}, *const globs[] = {"a", "b", "*", "*", "?", "", ""};
    static const char *const regexes[] = {"a",      "b",    ".",        "*",     "+",   "?", "|",
                                          "(a|ab)", "[^a]", "[]\\a-b]", "{1,2}", "\\d", "",  ""};
    struct buf out = {0};
    uint32_t seed = 1;
    (void)state;
    for (int i = 0; i < 3000; i++) {
        char text[64], pattern[128], expected[70] = "";
        random_text(&seed, letters, COUNT(letters), text);
        random_text(&seed, globs, COUNT(globs), pattern);
        assert_true(pattern_run(":matches", pattern, text, &out));
        assert_int_equal(buf_len(&out) > 0, fnmatch(pattern, text, 0) == 0);

        regex_t regex;
        regmatch_t match;
        random_text(&seed, regexes, COUNT(regexes), pattern);
        bool valid = regcomp(&regex, pattern, REG_EXTENDED) == 0;
        if (valid && regexec(&regex, text, 1, &match, 0) == 0)
            snprintf(expected, sizeof expected, "<%.*s>", match.rm_eo - match.rm_so, text + match.rm_so);
        if (valid)
            regfree(&regex);
        if (pattern_run(":regex", pattern, text, &out) != valid || !slice_eq(buf_slice(&out), slice_str(expected)))
            fail_msg("%s on %s: expected %s", pattern, text, valid ? expected : "an error");
    }
    buf_close(&out);
}

static bool mailbox_accepts(void *arg, struct slice name)
{
    (void)arg;
    return !slice_eq(name, SLICE_LITERAL("Missing"));
}

static void warning_write(void *out, uint32_t line, const char *text)
{
    buf_printf(out, "%u: %s;", line, text);
}

#define REDIRECTS "redirect \"a@x.test\"; redirect \"b@x.test\"; redirect \"c@x.test\"; redirect \"d@x.test\";\n"
#define FIFTH "redirect \"e@x.test\";"
#define TOO_MANY "2: the script fails here: more than 4 uses of redirect for one message;"

/* Every test in these scripts is true, so a run must fail if there is a warning about a failure. */
static void warnings(void **state)
{
    static const char *const cases[][2] = {
        {REDIRECTS FIFTH "redirect \"f@x.test\";", TOO_MANY},
        {"if true {" REDIRECTS "} if anyof (size :over 1, true) {" FIFTH "}", TOO_MANY},
        {"if size :over 1 {" REDIRECTS "if size :over 2 {" FIFTH "}}", TOO_MANY},
        {REDIRECTS "if size :over 1 {" FIFTH "stop; }", TOO_MANY},
        {REDIRECTS "redirect \"A <a@x.test>\"; redirect \"${to}\";", ""},
        {"if size :over 1 {" REDIRECTS "} else {" FIFTH "}", ""},
        {"if size :over 1 {" REDIRECTS "stop; }" FIFTH, ""},
        {"if size :over 1 {} elsif true {" REDIRECTS "}" FIFTH, ""},
        {REDIRECTS "if true { stop; }" FIFTH, ""},
        {REDIRECTS "foreverypart { break;" FIFTH "} if false {" FIFTH "} return;" FIFTH, ""},
        {"keep;\nereject \"no\";", "2: the script fails here: ereject cannot be combined with the keep in line 1;"},
        {"vacation \"a\";\nvacation \"b\";",
         "2: the script fails here: vacation cannot be combined with the vacation in line 1;"},
        {"reject \"no\"; discard; notify \"mailto:a@x.test\";", ""},
        {"fileinto \"\";", "1: the script fails here: \"\" is not a valid mailbox name;"},
        {"fileinto \"Spam\";\nfileinto \"Missing\";\nfileinto \"Missing\";",
         "2: the mailbox \"Missing\" does not exist, or does not accept messages;"},
        {"fileinto :create \"Missing\"; fileinto :specialuse \"\\\\Junk\" \"Missing\";", ""},
        {"if mailboxexists \"Missing\" { fileinto \"Missing\"; }", ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct sieve_stage stage = {.script = compile(cases[i][0])};
        struct buf out = {0};
        struct rig rig;
        sieve_script_warn(stage.script, &(struct sieve_upload){&out, mailbox_accepts, warning_write, 0});
        buf_append_byte(&out, 0);
        assert_string_equal(buf_slice(&out).p, cases[i][1]);
        rig_run(&rig, &stage, 1, &(struct sieve_env){0}, slice_str(mail), 1, 1);
        assert_true(rig.result->failed || !strstr(cases[i][1], "fails here"));
        rig_close(&rig);
        buf_close(&out);
        sieve_script_unref(&stage.script);
    }
}

static void origins_and_references(void **state)
{
    struct sieve_stage stage = {.script = compile("\n# rule:[Off]\nif false # true\n{ redirect \"off@b.org\"; }\n"
                                                  "# rule:[To [b]]\r\nif true {\nredirect :copy \"a@b.org\"; }"),
                                .name = SLICE_LITERAL("main")};
    size_t count;
    const struct sieve_reference *references = sieve_script_references(stage.script, &count);
    (void)state;
    assert_true(count == 1 && references[0].copy && slice_eq(references[0].value, SLICE_LITERAL("a@b.org")));
    assert_int_equal(sieve_script_needs(stage.script), SIEVE_NEEDS_REDIRECT);
    struct rig rig;
    struct buf out = {0};
    rig_run(&rig, &stage, 1, &(struct sieve_env){0}, slice_str(mail), 1, 1);
    sieve_origin_describe(&rig.result->actions[0].origin, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("script \"main\", line 7, rule \"To [b]\"")));
    json_t *json = sieve_result_json(rig.result), *first = json_array_get(json_object_get(json, "actions"), 0);
    assert_string_equal(json_string_value(json_object_get(first, "address")), "a@b.org");
    assert_true(json_is_null(json_object_get(json, "error")));
    json_decref(json);
    buf_close(&out);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions),     cmocka_unit_test(null_sender),
        cmocka_unit_test(actions),        cmocka_unit_test(sequences),
        cmocka_unit_test(compile_errors), cmocka_unit_test(limits),
        cmocka_unit_test(long_bodies),    cmocka_unit_test(patterns_agree_with_libc),
        cmocka_unit_test(warnings),       cmocka_unit_test(origins_and_references),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    rig_uses_helper = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
