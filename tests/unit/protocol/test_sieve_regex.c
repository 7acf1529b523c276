/* Regular expressions in Sieve: the automaton against libc and against backtracking, and the steps that large and
 * unfriendly texts cost. */
#include "tests/unit/protocol/sieve_rig.h"

#include "protocol/sieve/automaton.h"

#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint32_t seed = 1;

static unsigned random_below(size_t n)
{
    seed = seed * 1103515245 + 12345;
    return (unsigned)((seed >> 16) % n);
}

#define PICK(array) ((array)[random_below(COUNT_OF(array))])

/* Each group starts with an atom: the engines differ on the captures of an empty round of a repeat. */
static void pattern_write(struct buf *out, unsigned depth)
{
    static const char *const atoms[] = {"a",     "a",   "b",   "B", ".", "[^a]",
                                        "[a-b]", "\\w", "\\W", " ", "ä", "[[:upper:]]"};
    static const char *const repeats[] = {"", "", "", "", "*", "+", "?", "{2}", "{0,3}", "{1,3}", "{2,}", "{0}"};
    static const char *const anchors[] = {"^", "$", "\\b", "\\B", "\\<", "\\>"};
    if (depth > 0)
        buf_append_str(out, PICK(atoms));
    for (unsigned n = 1 + random_below(3); n > 0; n--) {
        unsigned kind = random_below(8);
        if (kind == 0) {
            buf_append_str(out, PICK(anchors));
            continue;
        }
        if (kind <= 2 && depth < 2) {
            for (unsigned i = 0, branches = 1 + random_below(3); i < branches; i++) {
                buf_append_byte(out, i ? '|' : '(');
                pattern_write(out, depth + 1);
            }
            buf_append_byte(out, ')');
        } else {
            buf_append_str(out, PICK(atoms));
        }
        buf_append_str(out, PICK(repeats));
    }
}

/* In windows of one byte, which the backtracking matcher never gets to see. */
static bool automaton_decide(const struct sieve_regex *regex, struct slice text, struct sieve_searcher *s)
{
    struct sieve_search search = {0};
    enum sieve_found found = FOUND_NEEDS_TEXT;
    s->regex_state->overdraft = INT64_MAX;
    s->captures = NULL;
    for (size_t at = 0; found == FOUND_NEEDS_TEXT || found == FOUND_NEEDS_TIME; at += found == FOUND_NEEDS_TEXT) {
        struct sieve_window w = {slice_first(slice_from(text, at), 1), at, at + 1 >= text.n};
        found = sieve_regex_search(regex, &w, &search, s);
    }
    assert_non_null(s->regex_state->dfa);
    return found == FOUND_YES;
}

static bool engines_agree(const struct sieve_regex *regex, struct slice text, struct sieve_searcher *s)
{
    struct sieve_captures expected = {0}, actual = {0};
    s->captures = &expected;
    enum sieve_found found = FOUND_NEEDS_TIME;
    for (struct sieve_search search = {0}; found == FOUND_NEEDS_TIME;)
        found =
            sieve_regex_backtrack(regex, &(struct sieve_window){text, 0, true}, &search, s, SIEVE_REGEX_ATTEMPT_STEPS);
    if (automaton_decide(regex, text, s) != (found == FOUND_YES))
        return false;
    struct regex_vm *vm = regex_vm_new(s->regex_state->nfa);
    enum sieve_found by_vm = FOUND_NEEDS_TIME;
    s->captures = &actual;
    for (uint64_t at = 0; by_vm == FOUND_NEEDS_TIME;)
        by_vm = regex_vm_search(vm, text, &at, s);
    s->captures = NULL;
    for (size_t i = expected.count; i < SIEVE_MATCH_VALUES; i++)
        expected.from[i] = expected.to[i] = 0;
    return by_vm == found && memcmp(expected.from, actual.from, sizeof actual.from) == 0 &&
           memcmp(expected.to, actual.to, sizeof actual.to) == 0;
}

/* glibc gets some anchors within repeats wrong, and its locale is not UTF-8. */
static bool libc_agrees(const struct sieve_regex *regex, enum sieve_comparator comparator, const char *pattern,
                        const char *text, struct sieve_searcher *s)
{
    regex_t theirs;
    if (comparator == COMPARE_UNICODE_CASEMAP || strpbrk(pattern, "\\^$"))
        return true;
    assert_int_equal(regcomp(&theirs, pattern, REG_EXTENDED | (comparator == COMPARE_OCTET ? 0 : REG_ICASE)), 0);
    bool matches = regexec(&theirs, text, 0, NULL, 0) == 0;
    regfree(&theirs);
    return automaton_decide(regex, slice_str(text), s) == matches;
}

static void texts_check(const struct sieve_regex *regex, enum sieve_comparator comparator, const char *pattern,
                        struct sieve_searcher *s)
{
    static const char *const letters[] = {"a", "a", "a", "b", "b", "A", " ", "ä", "Ä", "€", "", ""};
    for (int i = 0; i < 6; i++) {
        char text[64] = "", *end = text;
        for (unsigned n = random_below(10); n > 0; n--)
            end = stpcpy(end, PICK(letters));
        if (!engines_agree(regex, slice_str(text), s) || !libc_agrees(regex, comparator, pattern, text, s))
            fail_msg("\"%s\" on \"%s\" with comparator %d", pattern, text, comparator);
    }
}

static void random_patterns(void **state)
{
    static const uint8_t comparators[] = {COMPARE_OCTET, COMPARE_ASCII_CASEMAP, COMPARE_UNICODE_CASEMAP};
    (void)state;
    for (int i = 0; i < 2000; i++) {
        struct arena arena = {0};
        struct buf source = {0};
        struct sieve_matching m = {.type = MATCH_REGEX, .comparator = PICK(comparators), .captures = true};
        struct sieve_searcher s = {.regex_state = &(struct sieve_regex_state){0}, .arena = &arena};
        const struct sieve_regex *regex;
        struct err_detail e;
        pattern_write(&source, 0);
        assert_int_equal(sieve_regex_compile(&m, buf_slice(&source), &arena, &(size_t){0}, &regex, &e), 0);
        texts_check(regex, m.comparator, arena_str(&arena, buf_slice(&source)), &s);
        sieve_searcher_close(&s);
        buf_close(&source);
        arena_close(&arena);
    }
}

/* The message is `head`, `filler` up to `size` bytes, and `tail`. */
struct large_case {
    const char *test, *head, *filler, *tail;
    const char *expected;
    unsigned steps_per_kb;
};

static void large_check(const struct large_case *c, size_t size)
{
    enum { FIXED_STEPS = 500 * 1000 };
    struct buf source = {0}, text = {0}, out = {0};
    struct sieve_stage stage = {0};
    struct sieve_error error;
    struct rig rig;
    buf_printf(&source, "require [\"body\", \"regex\", \"variables\", \"fileinto\"]; if %s { fileinto \"yes${1}\"; }",
               c->test);
    assert_int_equal(sieve_compile(buf_slice(&source), &stage.script, &error), 0);
    for (buf_append_str(&text, c->head); buf_len(&text) < size;)
        buf_append_str(&text, c->filler);
    buf_append_str(&text, c->tail);
    rig_run(&rig, &stage, 1, &(struct sieve_env){0}, buf_slice(&text), SIEVE_STEPS_PER_MS, SIZE_MAX);
    rig_describe(rig.result, &out);
    if (!slice_eq(buf_slice(&out), slice_str(c->expected)) ||
        rig.result->steps > FIXED_STEPS + size / 1024 * c->steps_per_kb)
        fail_msg("%s gives %.*s in %llu steps", c->test, (int)buf_len(&out), buf_slice(&out).p,
                 (unsigned long long)rig.result->steps);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
    buf_close(&source);
    buf_close(&text);
    buf_close(&out);
}

#define YES "fileinto \"yes\""
#define NO "keep (implicit)"
#define BODY "Content-Type: text/plain; charset=utf-8\r\n\r\n"
#define OFFER "Offer of the week, click here for more and read our news\r\n"

static void large_bodies(void **state)
{
    static const struct large_case cases[] = {
        {"body :regex \"click.*here.*now\"", BODY, OFFER, "", NO, 200},
        {"body :regex \"click.*here.*now\"", BODY, OFFER, "NOW", YES, 200},
        {"body :regex [\"x.*y\", \"^dear.*regards$\"]", BODY "Dear", OFFER, "Regards", YES, 300},
        {"body :regex \"(click|read|offer).{0,200}(now|today)\"", BODY, OFFER, "", NO, 200},
        {"body :regex \"[a-z0-9._]+@[a-z0-9]+\\\\.ru\\\\>\"", BODY, "aaaa", "@b.rus", NO, 200},
        {"body :regex \"(.*)(a|aa)+(\\\\w+\\\\s*)*!\"", BODY, "aaaa", "", NO, 200},
        {"body :regex :comparator \"i;unicode-casemap\" \"\\\\<ЖМИ\\\\>.*сейчас\"", BODY, "жми сюда ", "Сейчас", YES,
         900},
        {"body :regex \"dear[^#]*#\"", BODY "Dear", OFFER, "#", YES, 200},
        {"body :regex \"e.{30}#\"", BODY "#", OFFER, "", NO, 1024},
        {"body :regex \"(free) \\\\1\"", BODY, OFFER, "free free", YES, 400},
        {"body :regex \"^(dear)[^!]*!\\\\1\"", BODY "dear", OFFER, "!dear",
         NO "; error 1: the regular expression needs too much backtracking for this message", 400},
        {"body :matches \"*click*here*now*\"", BODY, OFFER, "", NO, 200},
        {"body :matches \"*click?here?now*\"", BODY, "click here no", "", NO, 400},
        {"body :contains \"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab\"", BODY, "aaaa", "", NO, 200},
    };
    (void)state;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        large_check(&cases[i], (size_t)4 << 20);
    large_check(&cases[0], 84000);
    large_check(&cases[1], 84000);
}

/* The automaton takes over in the middle of a word, in a later window. */
static void handover(void **state)
{
    struct buf tail = {0};
    (void)state;
    for (int i = 0; i < 20000; i++)
        buf_append_str(&tail, "ä");
    buf_printf(&tail, "!%c", 0);
    struct large_case c = {"body :regex :comparator \"i;unicode-casemap\" \"(^|\\\\<)ä+!|ä{1,99}b\"",
                           BODY,
                           "xxxxxxxx",
                           (const char *)buf_slice(&tail).p,
                           NO,
                           400};
    large_check(&c, 600000);
    c.filler = "xxxxxxx ";
    c.expected = YES;
    large_check(&c, 600000);
    buf_close(&tail);
}

static void long_word_list(void **state)
{
    struct buf test = {0};
    (void)state;
    buf_append_str(&test, "body :regex \"(news");
    for (int i = 0; i < 500 * 7; i++)
        buf_printf(&test, "%s%c", i % 7 ? "" : "|", 'a' + random_below(26));
    buf_printf(&test, ").*unsubscribe\"%c", 0);
    large_check(&(struct large_case){(const char *)buf_slice(&test).p, BODY, OFFER, "unsubscribe", YES, 200}, 1 << 20);
    buf_close(&test);
}

/* It has more states than the cache holds. */
static void full_cache(void **state)
{
    struct buf filler = {0};
    (void)state;
    for (int i = 0; i < 100 * 1000; i++)
        buf_append_byte(&filler, random_below(2) ? 'a' : 'b');
    buf_append_byte(&filler, 0);
    struct large_case c = {"body :regex \"a.....[ab].....[ab]....c\"",
                           BODY,
                           (const char *)buf_slice(&filler).p,
                           "abbbbbbbbbbbbbbbbc",
                           YES,
                           24 * 1024};
    large_check(&c, 100000);
    c.tail = "bbbbbbbbbbbbbbbbbc";
    c.expected = NO;
    large_check(&c, 100000);
    buf_close(&filler);
}

static void large_headers(void **state)
{
    static const struct large_case cases[] = {
        {"header :regex \"subject\" \"(.*)re:(.*)urgent\"", "Subject: ", "re: ", "\r\n\r\n", NO, 200},
        {"header :regex \"subject\" \"^(.*)re:(.*)urgent\"", "Subject: Xre: urgent", " re:", "\r\n\r\n",
         "fileinto \"yesX\"", 8 * 1024},
        {"header :regex \"x\" \"^(a+)+$\"", "", "X: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!\r\n", "X: aa\r\n\r\n",
         "fileinto \"yesaa\"", 1024},
    };
    (void)state;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        large_check(&cases[i], 30000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_patterns), cmocka_unit_test(large_bodies), cmocka_unit_test(long_word_list),
        cmocka_unit_test(handover),        cmocka_unit_test(full_cache),   cmocka_unit_test(large_headers),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    rig_uses_helper = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
