/* The rules of scheduling: what a change sends, and what a message changes. */
#include "protocol/itip/itip.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EVENT(lines) "BEGIN:VEVENT\nUID:u\nORGANIZER:mailto:a@x\nDURATION:PT1H\n" lines "END:VEVENT\n"
#define SERIES(lines) EVENT("DTSTART:20300107T090000Z\nRRULE:FREQ=WEEKLY\n" lines)
#define LATE_SERIES(lines) EVENT("DTSTART:20300107T100000Z\nRRULE:FREQ=WEEKLY\n" lines)
#define SECOND(lines) EVENT("RECURRENCE-ID:20300114T090000Z\nDTSTART:20300114T090000Z\n" lines)
#define LATE_SECOND(lines) EVENT("RECURRENCE-ID:20300114T090000Z\nDTSTART:20300114T100000Z\n" lines)
#define NO_SECOND "EXDATE:20300114T090000Z\n"
#define ASKED "ATTENDEE:mailto:b@x\n"
#define YES "ATTENDEE;PARTSTAT=ACCEPTED:mailto:b@x\n"
#define NO "ATTENDEE;PARTSTAT=DECLINED:MAILTO:B@x\n"
#define OTHER "ATTENDEE:mailto:c@x\n"
#define ALARM "BEGIN:VALARM\nEND:VALARM\n"
#define REQUEST "METHOD:REQUEST\n"
#define CANCEL "METHOD:CANCEL\n"
#define COUNT(rows) (sizeof(rows) / sizeof *(rows))

static struct arena arena;
static struct number_map none;
static struct itip t = {.arena = &arena, .times = &none};
static const struct itip_party bob = {.address = {(const uint8_t *)"b@x", 3}};

static struct itip_meeting *parsed(const char *entries)
{
    struct buf b = {0};
    buf_printf(&b, "BEGIN:VCALENDAR\n%sEND:VCALENDAR\n", entries);
    struct ical_node *root = ical_parse(&arena, arena_copy(&arena, buf_slice(&b)));
    buf_close(&b);
    return itip_open(&t, ical_component(root, NULL));
}

/* For each entry: "all" or "one", SEQUENCE, the first letter of Bob's answer, and its features. */
static void expect(const struct itip_meeting *m, const char *expected, size_t row)
{
    struct buf b = {0};
    for (size_t i = 0; m && i < m->entries.n; i++) {
        const struct ical_node *e = m->entries.slots[i].node;
        buf_printf(&b, "%s%s %u %c%s%s%s", i ? ", " : "", itip_id(e) ? "one" : "all", (unsigned)itip_sequence(e),
                   itip_answer(itip_attendee(e, &bob, false)).p[0], ical_property(e, "EXDATE") ? " gap" : "",
                   ical_component(e, "VALARM") ? " alarm" : "", itip_is_canceled(e) ? " off" : "");
    }
    buf_append_byte(&b, 0);
    if (!slice_eq(slice_str((const char *)b.base), slice_str(expected)))
        fail_msg("row %zu: \"%s\" instead of \"%s\"", row, b.base, expected);
    buf_close(&b);
}

static void an_organizer_sends_only_what_has_changed(void **state)
{
    static const struct {
        const char *before, *after, *stored, *request, *cancel;
    } rows[] = {
        {"", SERIES(ASKED), "all 0 N", "all 0 N", ""},
        {"", SERIES("ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:b@x\n"), "all 0 N", "", ""},
        {"", SERIES(OTHER) SECOND(ASKED), "all 0 N, one 0 N", "one 0 N", ""},
        {"", SERIES(ASKED) SECOND(OTHER), "all 0 N, one 0 N", "all 0 N gap", ""},
        {SERIES(YES), SERIES(ASKED OTHER ALARM), "all 0 A alarm", "", ""},
        {SERIES(YES), SERIES(YES "LOCATION:Here\n"), "all 0 A", "all 0 A", ""},
        {SERIES(YES), LATE_SERIES(YES), "all 1 N", "all 1 N", ""},
        {SERIES(YES), SERIES(YES) LATE_SECOND(YES), "all 0 A, one 1 N", "one 1 N", ""},
        {SERIES(YES), SERIES(YES NO_SECOND), "all 1 A gap", "", "one 1 A off"},
        {SERIES(YES NO_SECOND), SERIES(YES), "all 1 A, one 1 N", "all 1 A, one 1 N", ""},
        {SERIES(YES) SECOND(NO), SERIES(ASKED), "all 0 A, one 0 D", "", ""},
        {SERIES(YES) LATE_SECOND(YES "SEQUENCE:1\n"), SERIES(YES), "all 2 A", "all 2 A", ""},
        {SERIES(YES), SERIES(OTHER), "all 0 N", "", "all 0 A off"},
        {SERIES(YES), SERIES(YES "STATUS:CANCELLED\n"), "all 1 A off", "", "all 1 A off"},
        {SERIES(YES) SECOND(NO), "", "", "", "all 1 A off"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct itip_edit e = {
            .before = parsed(rows[i].before), .after = parsed(rows[i].after), .merges = true, .colleagues = &none};
        if (e.after)
            itip_organizer_edit(&t, &e);
        struct itip_meeting *old = itip_view(&t, e.before, &bob), *now = itip_view(&t, e.after, &bob);
        expect(e.after, rows[i].stored, i);
        expect(itip_updates(&t, old, now), rows[i].request, i);
        expect(itip_cancellations(&t, old, now, !e.after), rows[i].cancel, i);
    }
}

struct row {
    const char *stored, *given, *expected;
};

static void an_attendee_replies_with_changed_answers(void **state)
{
    static const struct row rows[] = {
        {"", SERIES(ASKED), ""},
        {"", SERIES(YES ALARM), "all 0 A"},
        {SERIES(YES), SERIES(YES ALARM) SECOND(YES), ""},
        {SERIES(YES), SERIES(YES NO_SECOND), "one 0 D"},
        {SERIES(YES) SECOND(NO), SERIES(YES), "one 0 A"},
        {SERIES(YES), "", "all 0 D"},
        {SERIES(NO), "", ""},
        {SERIES(YES "STATUS:CANCELLED\n"), "", ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        expect(itip_reply(&t, parsed(rows[i].stored), parsed(rows[i].given), &bob), rows[i].expected, i);
}

static void a_reply_changes_only_a_current_answer(void **state)
{
    static const struct row rows[] = {
        {SERIES(OTHER), SERIES(YES), ""},
        {SERIES(ASKED "SEQUENCE:1\n"), SERIES(YES), ""},
        {SERIES(ASKED "SEQUENCE:1\n" ITIP_SENT_SEQUENCE ":0\n"), SERIES(YES), "all 1 A"},
        {SERIES("ATTENDEE;" ITIP_MAIL_STAMP "=20270102T000000Z:mailto:b@x\n"), SERIES(YES "DTSTAMP:20270101T000000Z\n"),
         ""},
        {SERIES(YES), SECOND(NO), "all 0 A, one 0 D"},
        {SERIES(YES NO_SECOND), SECOND(NO), ""},
        {SERIES(ASKED) SECOND(ASKED), SERIES(YES), "all 0 A, one 0 A"},
        {SERIES(ASKED) LATE_SECOND(ASKED), SERIES(YES), "all 0 A, one 0 N"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct itip_meeting *m = parsed(rows[i].stored);
        expect(itip_reply_apply(&t, m, parsed(rows[i].given), &bob, true) ? m : NULL, rows[i].expected, i);
    }
}

static void a_copy_keeps_what_is_personal(void **state)
{
    static const struct row rows[] = {
        {"", SERIES(ASKED ALARM), "all 0 N"},
        {SERIES(YES ALARM), SERIES(YES) LATE_SECOND(ASKED), "all 0 A alarm, one 0 N alarm"},
        {SERIES(YES) SECOND(YES ALARM), SERIES(YES), "all 0 A, one 0 A alarm"},
        {SERIES(YES NO_SECOND), SERIES(YES) SECOND(NO), "all 0 A gap"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        expect(itip_copy_update(&t, parsed(rows[i].stored), parsed(rows[i].given), &bob), rows[i].expected, i);
}

static void mail_may_be_partial_or_late(void **state)
{
    static const struct row rows[] = {
        {"", REQUEST SERIES(YES ALARM), "all 0 N"},
        {"", REQUEST SERIES(OTHER), ""},
        {"", CANCEL SERIES(ASKED), ""},
        {"", REQUEST SERIES(ASKED) LATE_SECOND(""), "all 0 N, one 0 N"},
        {SERIES(YES ALARM) SECOND(NO), REQUEST SERIES(ASKED "SUMMARY:New\n"), "all 0 A alarm, one 0 D"},
        {SERIES(YES) SECOND(NO), REQUEST LATE_SERIES(YES "SEQUENCE:1\n"), "all 1 N"},
        {SERIES(YES), REQUEST LATE_SECOND(ASKED "SEQUENCE:1\n"), "all 0 A, one 1 N"},
        {LATE_SECOND(YES "SEQUENCE:1\n"), REQUEST SERIES(ASKED), "all 0 N, one 1 A"},
        {SERIES(YES "SEQUENCE:1\n"), REQUEST LATE_SERIES(ASKED), ""},
        {SERIES(YES "STATUS:CANCELLED\n"), REQUEST SERIES(ASKED), ""},
        {SERIES(YES), CANCEL SECOND(ASKED), "all 0 A, one 0 A off"},
        {SERIES(YES), CANCEL SERIES(OTHER), ""},
        {SERIES(YES) SECOND(NO), CANCEL SERIES("SEQUENCE:1\n"), "all 1 A off, one 1 D off"},
        {SECOND(YES), CANCEL SERIES(ASKED), "one 0 A off"},
        {SECOND(YES "SEQUENCE:1\n"), CANCEL SERIES(ASKED), ""},
        {SERIES(YES NO_SECOND), REQUEST SERIES(ASKED "SUMMARY:New\n"), "all 0 A gap"},
        {SERIES(YES) LATE_SECOND(YES "SEQUENCE:1\n"), REQUEST SERIES(ASKED "SEQUENCE:2\n"), "all 2 A"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        expect(itip_mail_apply(&t, parsed(rows[i].stored), parsed(rows[i].given), &bob), rows[i].expected, i);
}

static void a_title_cannot_add_a_header_field(void **state)
{
    struct buf out = {0};
    const struct ical_node *message = itip_message(&t, parsed(SERIES(ASKED "SUMMARY:Hi\\nBcc: c@x\n")), ITIP_REQUEST);
    (void)state;
    itip_mail_write(
        &t,
        &(struct itip_mail){
            .message = message, .from = bob.address, .to = &bob.address, .to_n = 1, .id = SLICE_LITERAL("1")},
        &out);
    buf_append_byte(&out, 0);
    assert_non_null(strstr((const char *)out.base, "\r\nSubject: Invitation: Hi Bcc: c@x\r\n"));
    buf_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_organizer_sends_only_what_has_changed),
        cmocka_unit_test(an_attendee_replies_with_changed_answers),
        cmocka_unit_test(a_reply_changes_only_a_current_answer),
        cmocka_unit_test(a_copy_keeps_what_is_personal),
        cmocka_unit_test(mail_may_be_partial_or_late),
        cmocka_unit_test(a_title_cannot_add_a_header_field),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
