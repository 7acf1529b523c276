/* Notes as they are on disk, and what they are found by. */
#include "node/core/trace/note.h"

#include "base/buf.h"
#include "tests/unit/support_dice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void golden(void **state)
{
    static const uint8_t bytes[] = {
        32,        0,                        /* length */
        0x58,      0x90, 0xaa, 0xe3,         /* checksum */
        7,                                   /* NOTE_CHANGED */
        0x15,      0xcd, 0x5b, 0x07, 0,   0, /* time */
        22 | 0x80, 6,                        /* CHANGE: moved */
        16 | 0x80, 0xac, 0x02,               /* MAILBOX: 300 */
        9,         3,    'a',  '@',  'b',    /* USER */
        24,        4,    1,    0,    2,   4, /* UIDS: 1, 3:7 */
        23 | 0x80, 0xad, 0x02,               /* TARGET: 301 */
        25,        2,    9,    6,            /* UIDS_TO: 9:15 */
        13 | 0x80, 1,                        /* SIZE */
    };
    struct note n;
    struct uid_set uids = {0}, to = {0};
    (void)state;
    uid_set_add(&uids, 1, 1);
    uid_set_add(&uids, 3, 7);
    uid_set_add(&to, 9, 15);
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, CHANGE_MOVED);
    note_number(&n, NOTE_MAILBOX, 300);
    note_text(&n, NOTE_USER, SLICE_LITERAL("a@b"));
    note_uids(&n, NOTE_UIDS, &uids);
    note_number(&n, NOTE_TARGET, 301);
    note_uids(&n, NOTE_UIDS_TO, &to);
    note_number(&n, NOTE_SIZE, 1);
    struct slice whole = note_end(&n, 123456789);
    assert_int_equal(whole.n, sizeof bytes);
    assert_memory_equal(whole.p, bytes, sizeof bytes);
    uid_set_close(&uids);
    uid_set_close(&to);
}

static void damaged(void **state)
{
    struct note n;
    struct note_view v;
    (void)state;
    note_begin(&n, NOTE_MAIL);
    note_text(&n, NOTE_FROM, SLICE_LITERAL("ann@example.org"));
    struct slice whole = note_end(&n, 1);
    for (size_t i = 0; i < whole.n; i++) {
        struct slice cut = slice_first(whole, i), in = whole;
        assert_false(note_read(&cut, &v));
        n.b[i] ^= 0x10;
        assert_false(note_read(&in, &v));
        n.b[i] ^= 0x10;
    }
    assert_true(note_read(&whole, &v));
    assert_int_equal(whole.n, 0);
}

/* Fields of a note that is whole, but written by somebody who means harm, or by a later build. */
static void any_fields(void **state)
{
    uint64_t d = 7, found = 0;
    struct uid_set set = {0};
    uint64_t keys[NOTE_KEYS_MAX];
    (void)state;
    for (unsigned i = 0; i < 20000; i++) {
        uint8_t b[40];
        size_t n = dice(&d, sizeof b + 1);
        for (size_t k = 0; k < n; k++)
            b[k] = (uint8_t)dice(&d, 256);
        struct slice fields = slice_make(b, n);
        struct note_field f;
        while (note_field_next(&fields, &f)) {
            assert_true(f.text.n <= n);
            assert_true(note_field_keys(&f, keys) <= NOTE_KEYS_MAX);
            found++;
        }
        note_uids_read(slice_make(b, n), &set);
    }
    assert_true(found > 0);
    uid_set_close(&set);
}

static void long_texts(void **state)
{
    static char text[100000];
    struct note n;
    (void)state;
    memset(text, 'x', sizeof text);
    note_begin(&n, NOTE_MAIL);
    note_text(&n, NOTE_MESSAGE_ID, slice_make(text, sizeof text));
    for (unsigned i = 0; i < 100; i++)
        note_text(&n, NOTE_TO, slice_make(text, sizeof text));
    note_text(&n, NOTE_HELO, SLICE_LITERAL("short"));
    struct slice whole = note_end(&n, 1);
    struct note_view v;
    assert_true(whole.n <= NOTE_MAX && note_read(&whole, &v));
    /* Found by the whole id all the same. */
    struct note_field id = note_field_find(&v, NOTE_MESSAGE_ID);
    uint64_t keys[NOTE_KEYS_MAX];
    assert_int_equal(note_field_keys(&id, keys), 1);
    assert_int_equal(id.text.n, NOTE_TEXT_MAX);
    assert_true(keys[0] == note_key_text(NOTE_MESSAGE_ID, slice_make(text, sizeof text)));
}

/* As many ranges as fit; of what is behind it is said that it may be meant. */
static void many_uids(void **state)
{
    struct uid_set odd = {0}, back = {0};
    struct note n;
    struct note_view v;
    (void)state;
    for (uint32_t uid = 1; uid < 100000; uid += 2)
        uid_set_add(&odd, uid, uid);
    note_begin(&n, NOTE_CHANGED);
    note_uids(&n, NOTE_UIDS, &odd);
    struct slice whole = note_end(&n, 1);
    assert_true(note_read(&whole, &v));
    note_uids_read(note_field_find(&v, NOTE_UIDS).text, &back);
    uint64_t beyond = note_field_find(&v, NOTE_BEYOND).number;
    assert_true(back.n > 500 && back.n < odd.n);
    assert_int_equal(beyond, odd.ranges[back.n].first);
    assert_memory_equal(back.ranges, odd.ranges, back.n * sizeof *back.ranges);
    uid_set_close(&odd);
    uid_set_close(&back);
}

static void keys(void **state)
{
    static const struct {
        enum note_tag tag;
        const char *text, *asked;
        bool found;
    } table[] = {
        {NOTE_TO, "Ann@Example.org", "ann@example.ORG", true},
        {NOTE_TO, "ann+news@example.org", "ann@example.org", true},
        {NOTE_TO, "ann+news@example.org", "ann+news@example.org", true},
        {NOTE_TO, "ann@example.org", "ann+news@example.org", false},
        {NOTE_TO, "+@example.org", "@example.org", false},
        {NOTE_TO, "ann@example.org+x", "ann@example.org", false},
        {NOTE_WORD, "ann@example.org", "ann@example.org", true},
        {NOTE_MESSAGE_ID, "<4711@x>", "4711@x", true},
        {NOTE_MESSAGE_ID, " <4711@x> ", "<4711@x>", true},
        {NOTE_MESSAGE_ID, "<a@X>", "<a@x>", false},
        {NOTE_MESSAGE_ID, "<", "", true},
        {NOTE_REPLY, "ann@example.org", "ann@example.org", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct note_field f = {.tag = table[i].tag, .text = slice_str(table[i].text)};
        uint64_t has[NOTE_KEYS_MAX], key = note_key_text(table[i].tag, slice_str(table[i].asked));
        bool found = false;
        for (unsigned k = 0, n = note_field_keys(&f, has); k < n; k++)
            found |= has[k] == key;
        if (found != table[i].found)
            fail_msg("%s, asked for %s", table[i].text, table[i].asked);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(golden),     cmocka_unit_test(damaged),   cmocka_unit_test(any_fields),
        cmocka_unit_test(long_texts), cmocka_unit_test(many_uids), cmocka_unit_test(keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
