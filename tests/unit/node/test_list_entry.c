/* Entries of check.lists: syntax, return codes, and what senders may learn of the zone. */
#include "node/transport/inbound/checks/list_entry.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct list_entry parse(const char *text)
{
    struct list_entry e;
    if (!list_entry_parse(slice_str(text), &e))
        fail_msg("rejected: %s", text);
    return e;
}

static void malformed(void **state)
{
    static const char *const table[] = {"",
                                        "local",
                                        "local.",
                                        ".a.b",
                                        "a.b:",
                                        "a.b:maybe",
                                        "a.b::name",
                                        "a.b:junk:",
                                        "a.b:junk:x:y",
                                        "a.b:junk:a\"b",
                                        "=127.0.0.2",
                                        "127.0.0.3",
                                        "127.0.0.3:junk",
                                        "a.b=",
                                        "a.b=127.0.0",
                                        "a.b=127.0.0.",
                                        "a.b=127.0.0.2.",
                                        "a.b=127.0.0.256",
                                        "a.b=10.0.0.2",
                                        "a.b=127.0.0.[]",
                                        "a.b=127.0.0.[2",
                                        "a.b=127.0.0.[2;]",
                                        "a.b=127.0.0.[;2]",
                                        "a.b=127.0.0.[2..]",
                                        "a.b=127.0.0.[2.3]",
                                        "a.b=127.0.0.[3..2]",
                                        "a.b=127.0.0.2..3",
                                        "a.b=127.0.[0]2",
                                        "a.b=127.0.0.2*3"};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct list_entry e;
        if (list_entry_parse(slice_str(table[i]), &e))
            fail_msg("accepted: %s", table[i]);
    }
}

static void codes(void **state)
{
    static const struct {
        const char *entry, *answer;
        bool selected;
    } table[] = {
        {"a.b", "127.0.0.9", true},
        {"a.b=127.0.0.2", "127.0.0.2", true},
        {"a.b=127.0.0.2", "127.0.0.20", false},
        {"a.b=127.0.0.2", "127.0.1.2", false},
        {"a.b=127.0.0.[2..11]:junk", "127.0.0.1", false},
        {"a.b=127.0.0.[2..11]:junk", "127.0.0.2", true},
        {"a.b=127.0.0.[2..11]:junk", "127.0.0.11", true},
        {"a.b=127.0.0.[2..11]:junk", "127.0.0.12", false},
        {"a.b=127.0.[0..255].[2;4..7;20]", "127.0.9.3", false},
        {"a.b=127.0.[0..255].[2;4..7;20]", "127.0.9.5", true},
        {"a.b=127.0.[0..255].[2;4..7;20]", "127.0.255.20", true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct list_entry e = parse(table[i].entry);
        assert_true(slice_eq(e.zone, SLICE_LITERAL("a.b")));
        if (list_entry_selects(&e, table[i].answer) != table[i].selected)
            fail_msg("%s, %s", table[i].entry, table[i].answer);
    }
    assert_int_equal(parse("a.b=127.0.0.2").verdict, CHECK_REFUSE);
    assert_int_equal(parse("a.b=127.0.0.2:junk").verdict, CHECK_JUNK);
    assert_int_equal(parse("a.b:mark:name").verdict, CHECK_TAKE);
}

static void keys_are_hidden(void **state)
{
    static const struct {
        const char *entry, *name, *text, *redacted;
    } table[] = {
        {"bl.example", "bl.example", "see bl.example", "see bl.example"},
        {"strict.bl.example", "strict.bl.example", "https://strict.bl.example/", "https://strict.bl.example/"},
        {"dnsbl-1.bl.example", "dnsbl-1.bl.example", "", ""},
        {"k3y0fmine.bl.example", "bl.example", "k3y0fmine", "*"},
        {"onlylettersinit.bl.example", "bl.example", "", ""},
        {"secret.zen.dq.bl.example", "bl.example", "https://bl.example/zen?key=SECRET", "https://bl.example/zen?key=*"},
        {"sip.secret.bl.example.", "bl.example.", "2.0.0.127.sip.secret.bl.example", "2.0.0.127.sip.*.bl.example"},
        {"secret.bl.example=127.0.0.2:refuse:paid-list", "paid-list", "secret", "*"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct list_entry e = parse(table[i].entry);
        struct buf text = {0};
        list_entry_redact(&e, slice_str(table[i].text), &text);
        if (!slice_eq(e.name, slice_str(table[i].name)) || !slice_eq(buf_slice(&text), slice_str(table[i].redacted)))
            fail_msg("%s", table[i].entry);
        buf_close(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(malformed), cmocka_unit_test(codes),
                                       cmocka_unit_test(keys_are_hidden)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
