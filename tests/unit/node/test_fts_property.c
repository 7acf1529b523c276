/* The full-text index agrees with a plain scan, for random mail, terms and rules, at every stage of a shard's life.
 * `test_fts_property SEED` runs another seed. */
#include "protocol/mime/keys.h"
#include "tests/unit/node/support_fts.h"
#include "tests/unit/support_dice.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MESSAGES = 150, KEYS = 210, PADDING = 1000 };

static uint64_t seed = 1;
static struct buf messages[MESSAGES], keys[KEYS];
static struct text_match found[MESSAGES][FTS_SCOPES];
static bool is_indexed[MESSAGES];

/* Appends one of the choices, each of which ends with '|'. */
static void pick(struct buf *out, const char *choices)
{
    size_t at = dice(&seed, strlen(choices));
    while (at > 0 && choices[at - 1] != '|')
        at--;
    buf_append(out, choices + at, strcspn(choices + at, "|"));
}

static void word_write(struct buf *out)
{
    static const struct {
        const char *parts;
        unsigned most;
    } kinds[] = {
        {"in|voice|Re|port|the|a|ing|con|tent|ion|Q3|AND|NEAR|", 3},
        {"annual|report|of|the|I|don't|e-mail|", 1},
        {"合|同|会|议|请|看|。|，|の|が|𠀋|", 6},
        {"合|同|会|议|", 2},
        {"合|同|会|议|\r\n |", 5},
        {"Hợp|đồng|hóa|ĐƠN|hop|don|Vie\u0323\u0302t|", 1},
        {"ann@|jo.|lee+|ibm|.com|bücher|.test|", 4},
        {"0|1|2|7|9|2024|.|-|", 9},
        {"65|0142|12|480|5|,|.| |–|(|) |'|", 6},
        {"D|Cruz|tan|’|'|“|\"|—|-|«|»|ʼ|дом|合|", 5},
        {"a|B|e|i|k|N|o|q|r|S|t|z|3|8|+|/|", 70},
        {"a|b|c|d|e|f|0|1|5|9|", 45},
        {"до|ГО|вор|ß|æ|ﬁ|한|국|ภา|ษ|€|“|😀|\u00ad|\u00a0|Ａ|", 4},
        {"\"|*|(|)|:|>|?|!|%|_|\\|^|", 2},
    };
    size_t kind = dice(&seed, sizeof kinds / sizeof *kinds);
    bool is_overlong = dice(&seed, 500) == 0;

    for (uint64_t n = is_overlong ? 70 : 1 + dice(&seed, kinds[kind].most); n > 0; n--)
        pick(out, is_overlong ? "д|о|г|" : kinds[kind].parts);
}

static void text_write(struct buf *out, const char *before, unsigned most, const char *gaps)
{
    buf_append_str(out, before);
    for (uint64_t n = dice(&seed, most); n > 0; n--) {
        word_write(out);
        pick(out, gaps);
    }
    word_write(out);
}

static void message_write(struct buf *out)
{
    static const char header[] = " | | | |||, |\r\n |\t|", body[] = " | | | |||  |\r\n|\r\n|\r\n> >|. |";
    static const char *const fields[] = {
        "\r\nTo: ", "\r\nCc: ", "\r\nBcc: ", "\r\nSubject: ", "\r\nX-Ms-Info2: ", "\r\nList-Id:"};

    text_write(out, "From: ", 3, header);
    buf_append_str(out, " <ann.lee@ibm.com>");
    for (unsigned i = 0; i < 6; i++)
        text_write(out, fields[dice(&seed, 6)], 6, header);
    text_write(out, "\r\nReceived: ", dice(&seed, 20) ? 5 : 400, header);
    text_write(out, "\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n\r\n", 40, body);
    text_write(out, "\r\n--x\r\nContent-Type: text/html; charset=utf-8\r\n\r\n", 10, " |<b>|<p>|&amp;|\r\n|");
    text_write(out, "<a class=x href=\"", 3, "/|.|&#46;|\r\n|");
    buf_append_str(out, "\">");
    for (uint64_t n = dice(&seed, 20) ? 0 : 300; n > 0; n--) /* a table of codes */
        buf_printf(out, "%llx;", (unsigned long long)dice(&seed, 1 << 20));
    text_write(out, "\r\n--x\r\nContent-Type: application/pdf; name=\"", 2, " |");
    text_write(out, "\"\r\n\r\n\r\n--x\r\nContent-Type: message/rfc822\r\n\r\nReceived: ", 3, header);
    text_write(out, "\r\n\r\n", 5, body);
    buf_append_str(out, "\r\n--x--\r\n");
}

/* Any substring of a message, often with its line breaks as a user would type them. */
static void excerpt_write(struct buf *out)
{
    struct slice m = buf_slice(&messages[dice(&seed, MESSAGES)]);
    ENSURE(m.n > 0);
    size_t at = dice(&seed, m.n), end = at + 1 + dice(&seed, dice(&seed, 3) ? 12 : 60), style = dice(&seed, 3);

    while ((m.p[at] & 0xc0) == 0x80)
        at--;
    for (; at < m.n && (at < end || (m.p[at] & 0xc0) == 0x80); at++)
        if (style == 0 || !strchr("\r\n>", m.p[at]))
            buf_append_byte(out, m.p[at]);
        else if (style == 1 && m.p[at] == '\n')
            buf_append_byte(out, ' ');
}

/* As another person would type it. */
static void key_respell(struct buf *key)
{
    static const char *const changes[][2] = {{"’", "'"}, {"'", "’"}, {"«", "\""}, {"–", "-"},
                                             {"-", " "}, {",", ""},  {" ", ""}};
    struct buf out = {0};

    for (struct slice in = buf_slice(key); in.n > 0;) {
        size_t i = 0, n = sizeof changes / sizeof *changes;
        while (i < n && !slice_istarts(in, slice_str(changes[i][0])))
            i++;
        bool is_changed = i < n && dice(&seed, 2);
        buf_append_slice(&out, is_changed ? slice_str(changes[i][1]) : slice_first(in, 1));
        in = slice_from(in, is_changed ? strlen(changes[i][0]) : 1);
    }
    buf_close(key);
    *key = out;
}

static enum text_rule rule_of(unsigned key)
{
    return (enum text_rule)(key % (TEXT_WORDS + 1));
}

static void key_write(struct buf *out)
{
    struct buf folded = {0};

    while (buf_len(&folded) == 0) {
        if (dice(&seed, 3))
            excerpt_write(out);
        else
            text_write(out, "", 2, " ||");
        if (dice(&seed, 3) == 0)
            key_respell(out);
        text_fold(buf_slice(out), &folded);
    }
    buf_close(&folded);
}

static void compare(struct fts *f, const char *stage)
{
    unsigned seen[FTS_UNKNOWN + 1] = {0};
    struct fts_term terms[KEYS];

    for (enum fts_scope scope = 0; scope < FTS_SCOPES; scope++) {
        for (unsigned k = 0; k < KEYS; k++)
            terms[k] = (struct fts_term){scope, rule_of(k), buf_slice(&keys[k])};
        struct fts_search *s =
            dice(&seed, 2) ? index_search(f, terms, KEYS) : index_search_deferred(f, terms, KEYS, MESSAGES);
        for (unsigned i = 0; i < KEYS * MESSAGES; i++) {
            unsigned k = i / MESSAGES, m = i % MESSAGES;
            if (scope == FTS_HEADER && rule_of(k) != TEXT_EXACT)
                continue;
            enum fts_verdict v = fts_search_verdict(s, k, m + 1, FTS_MESSAGE);
            if (is_indexed[m] ? !verdict_is_right(v, scope, found[m], k) : v != FTS_UNKNOWN)
                fail_msg("%s: verdict %d in scope %d by rule %d for [%.*s] in\n%.*s", stage, v, scope, rule_of(k),
                         (int)buf_len(&keys[k]), keys[k].base, (int)buf_len(&messages[m]), messages[m].base);
            seen[v]++;
        }
        fts_search_free(&s);
    }
    assert_true(seen[FTS_YES] > KEYS && seen[FTS_READ_HEADER] < seen[FTS_NO] / 5);
}

/* Adds, replaces and removes messages in no order. */
static void churn(struct fts *f, unsigned changes)
{
    while (changes-- > 0) {
        uint64_t m = dice(&seed, MESSAGES);
        is_indexed[m] = dice(&seed, 5) > 0;
        if (is_indexed[m])
            message_index(f, m + 1, buf_slice(&messages[m]));
        else
            assert_int_equal(fts_remove(f, m + 1, FTS_MESSAGE), 0);
        if (changes == 0 || dice(&seed, 40) == 0)
            assert_int_equal(fts_commit(f), 0);
    }
}

static void stages_compare(void)
{
    const char *path = path_in(folder_make(), "index");
    struct fts *writer, *reader;

    assert_int_equal(fts_open(path, FTS_WRITE, &writer), 0);
    assert_int_equal(fts_open(path, FTS_READ, &reader), 0);
    memset(is_indexed, 0, sizeof is_indexed);
    churn(writer, 2 * MESSAGES);
    compare(reader, "not inverted");
    index_pad(writer, PADDING, 2048);
    index_settle(writer, FTS_INVERT);
    churn(writer, MESSAGES / 3);
    compare(reader, "partly inverted");
    index_pad(writer, PADDING, 6000);
    churn(writer, MESSAGES / 5);
    for (unsigned i = 0; i < 6000; i++)
        assert_int_equal(fts_remove(writer, PADDING + i, FTS_MESSAGE), 0);
    index_settle(writer, FTS_PURGE);
    compare(reader, "merged and purged");
    fts_close(&reader);
    fts_close(&writer);
}

static void the_index_agrees_with_a_scan(void **state)
{
    struct text_keys *automaton = text_keys_new();

    (void)state;
    for (unsigned m = 0; m < MESSAGES; m++)
        message_write(&messages[m]);
    for (unsigned k = 0; k < KEYS; k++) {
        key_write(&keys[k]);
        text_keys_add_as(automaton, buf_slice(&keys[k]), rule_of(k));
    }
    text_keys_ready(automaton);
    for (unsigned m = 0; m < MESSAGES; m++)
        message_scan(buf_slice(&messages[m]), automaton, found[m]);
    stages_compare();
    text_keys_free(&automaton);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_index_agrees_with_a_scan)};

    if (argc > 1)
        seed = strtoull(argv[1], NULL, 10);
    seed = seed * 0x9e3779b97f4a7c15U | 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
