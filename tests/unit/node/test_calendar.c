/* Recurrences, zones and time ranges, through real calendar processes. tests/recurrences covers ordinary rules. */
#include "node/groupware/calendar/child.h"
#include "node/groupware/calendar/series.h"
#include "node/groupware/calendar/zone_names.h"
#include "node/core/runtime/frame.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/parsers.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define PART(name, lines) "BEGIN:" name "\nUID:u\n" lines "\nEND:" name "\n"
#define CALENDAR(parts) "BEGIN:VCALENDAR\n" parts "END:VCALENDAR\n"
#define EVENT(lines) CALENDAR(PART("VEVENT", lines))
#define TASK(lines) CALENDAR(PART("VTODO", lines))
#define START "DTSTART:20270104T100000Z\n"
#define ZONE(offset)                                                                                                   \
    "BEGIN:VTIMEZONE\nTZID:a\\, b\n" PART("STANDARD", "DTSTART:19000101T000000\nTZOFFSETTO:+0053")                     \
        PART("STANDARD", "DTSTART:19700101T000000\nRRULE:FREQ=YEARLY\nTZOFFSETTO:" offset) "END:VTIMEZONE\n"
#define IN_ZONE(offset) CALENDAR(ZONE(offset) PART("VEVENT", "DTSTART;TZID=\"a, b\":20270104T100000"))
#define MOVED(range)                                                                                                   \
    CALENDAR(PART("VEVENT", "DTSTART;TZID=Europe/Berlin:20270104T110000\nRRULE:FREQ=DAILY;COUNT=3")                    \
                 PART("VEVENT", "RECURRENCE-ID" range ":20270105T100000Z\nDTSTART:20270205T120000Z\nDURATION:PT1H"))

static struct arena arena;
static struct calendar_caller caller = {.arena = &arena, .account = 1};

static struct ical_range range_of(const char *period)
{
    struct ical_time start;
    int64_t end;
    assert_true(ical_period_read(slice_str(period), &start, &end));
    return (struct ical_range){start.s, end};
}

static struct calendar_analysis analysis_of(const char *data)
{
    struct calendar_analysis a;
    assert_int_equal(calendar_analyze(&caller, slice_str(data), 0, &a), 0);
    return a;
}

/* Each as MMDDTHHMM+minutes. */
static const char *listed(const struct ical_instance *instances, size_t n)
{
    struct buf out = {0};
    char start[ICAL_TIME_TEXT_SIZE];
    for (size_t i = 0; i < n; i++) {
        ical_time_text(instances[i].start, ICAL_FORM_UTC, start);
        buf_printf(&out, "%s%.9s+%d", i ? " " : "", start + 4, (int)(instances[i].end - instances[i].start) / 60);
    }
    const char *text = arena_str(&arena, buf_slice(&out));
    buf_close(&out);
    return text;
}

static void expect(const char *data, const char *instances)
{
    struct calendar_item items[] = {{.text = slice_str(data)}, {.text = analysis_of(data).summary}};
    assert_int_equal(calendar_instances(&caller, (struct ical_range){0, ICAL_TIME_MAX}, items, 2), 0);
    for (size_t i = 0; i < 2; i++) {
        assert_string_equal(listed(items[i].instances, items[i].instance_n), instances);
        assert_false(items[i].is_incomplete);
    }
}

static void test_zones(void **state)
{
    (void)state;
    expect(EVENT("DTSTART;TZID=Pacific Standard Time:20270704T100000"), "0704T1700+0");
    expect(EVENT("DTSTART;TZID=Europe/Berlin:20270327T023000\nRRULE:FREQ=DAILY;COUNT=3"),
           "0327T0130+0 0328T0130+0 0329T0030+0");
    expect(EVENT("DTSTART;TZID=Europe/Berlin:20271031T023000"), "1031T0030+0");
    expect(CALENDAR(PART("VTIMEZONE", "TZID:Asia/Tokyo\n" PART("STANDARD", "DTSTART:20270201T000000\nTZOFFSETTO:+0100"))
                        PART("VEVENT", "DTSTART;TZID=Asia/Tokyo:20270104T100000\nRRULE:FREQ=MONTHLY;COUNT=2")),
           "0104T0100+0 0204T0900+0");
    expect(IN_ZONE("+0300"), "0104T0700+0");
    expect(IN_ZONE("-0130"), "0104T1130+0");
    assert_null(strstr(arena_str(&arena, analysis_of(IN_ZONE("+0300")).summary), "+0053"));
    caller.zone = slice_str("Europe/Berlin");
    expect(EVENT("DTSTART;VALUE=DATE:20270328"), "0327T2300+1380");
    expect(EVENT("DTSTART;TZID=../unknown:20270104T100000"), "0104T0900+0");
    caller.zone = slice_str("");
}

static void test_recurrence_sets(void **state)
{
    (void)state;
    expect(EVENT(START "RRULE:FREQ=WEEKLY;BYDAY=MO,WE,FR;BYSETPOS=-1;COUNT=3"), "0104T1000+0 0108T1000+0 0115T1000+0");
    expect(EVENT(START "RRULE:FREQ=YEARLY;BYWEEKNO=1;COUNT=4"), "0104T1000+0 0103T1000+0 0101T1000+0 1231T1000+0");
    expect(EVENT(START "RRULE:FREQ=SECONDLY;BYMONTH=2;BYMONTHDAY=30"), "0104T1000+0");
    expect(EVENT(START "RRULE:FREQ=DAILY;UNTIL=20270106\nEXDATE:20270104\nEXRULE:FREQ=WEEKLY;BYDAY=TU"), "0106T1000+0");
    expect(EVENT(START "RDATE:20270104T100000Z,20270101T080000Z/PT2H"), "0101T0800+120 0104T1000+0");
    expect(EVENT("DTSTART:20270131\nRRULE:RSCALE=GREGORIAN;FREQ=MONTHLY;SKIP=BACKWARD;COUNT=2"),
           "0131T0000+1440 0228T0000+1440");
    expect(EVENT("DTSTART:20240210\nRRULE:RSCALE=CHINESE;FREQ=YEARLY;COUNT=2"), "0210T0000+1440 0129T0000+1440");
    expect(MOVED(""), "0104T1000+0 0106T1000+0 0205T1200+60");
    expect(MOVED(";RANGE=THISANDFUTURE"), "0104T1000+0 0205T1200+60 0206T1200+60");
}

static void test_rules_are_judged(void **state)
{
    (void)state;
    assert_int_equal(analysis_of(EVENT(START "RRULE:FREQ=SECONDLY")).object.verdict, ICAL_TOO_MANY_INSTANCES);
    assert_int_equal(analysis_of(EVENT(START "RRULE:RSCALE=X;FREQ=YEARLY")).object.verdict, ICAL_TOO_MANY_INSTANCES);
    assert_int_equal(analysis_of(EVENT(START "RRULE:FREQ=HOURLY")).span.end, ICAL_TIME_MAX);
    assert_int_equal(analysis_of(EVENT(START "RRULE:FREQ=YEARLY;COUNT=3")).span.end,
                     range_of("20290104T100000Z/P1D").end);
}

static int64_t steps_for_a_week(const char *data)
{
    int64_t budget = SERIES_STEPS;
    struct series s = {&arena, .budget = &budget};
    series_read(&s, ical_component(ical_parse(&arena, slice_str(data)), NULL));
    series_instances(&s, range_of("20270301/P1W"), &(struct ical_instance *){NULL});
    return SERIES_STEPS - budget;
}

static void test_old_rules_and_known_zones_are_cheap(void **state)
{
    (void)state;
    assert_in_range(steps_for_a_week(EVENT("DTSTART:16010101T100000Z\nRRULE:FREQ=DAILY")), 1, 100);
    assert_in_range(steps_for_a_week(IN_ZONE("+0100")), 500, SERIES_STEPS);
    assert_in_range(steps_for_a_week(IN_ZONE("+0100")), 1, 100);
}

/* Filters by the innermost component. */
static bool overlaps(const char *data, const char *period)
{
    struct ical_filter time = {ICAL_FILTER_TIME, .range = range_of(period)};
    struct ical_filter alarm = {.name = slice_str("VALARM"), .children = &time};
    struct ical_filter entry = {.name = slice_str(strstr(data, "VTODO") ? "VTODO" : "VEVENT"),
                                .children = strstr(data, "VALARM") ? &alarm : &time};
    struct ical_filter top = {.name = slice_str("VCALENDAR"), .children = &entry};
    struct calendar_analysis a = analysis_of(data);
    struct calendar_item item = {.text = ical_filter_needs_data(&top) ? slice_str(data) : a.summary};
    assert_true(ical_filter_is_valid(&top) && calendar_filter(&caller, &top, &item, 1) == 0 && !item.is_incomplete);
    return item.matches && ical_filter_range(&top).start <= a.span.end && ical_filter_range(&top).end >= a.span.start;
}

static void test_time_ranges(void **state)
{
    static const char *const hours[] = {"20270104T090000Z/PT1H", "20270104T100000Z/PT1H", "20270104T110000Z/PT1H"};
    static const char *const cases[][2] = {
        {"-x-", EVENT(START)},
        {"-x-", EVENT(START "DTEND:20270104T110000Z")},
        {"-x-", TASK(START)},
        {"-xx", TASK(START "DURATION:PT1H")},
        {"-x-", TASK(START "DUE:20270104T110000Z")},
        {"x--", TASK("DUE:20270104T100000Z")},
        {"xx-", TASK("COMPLETED:20270104T100000Z")},
        {"-xx", TASK("CREATED:20270104T100000Z")},
        {"xxx", TASK("")},
        {"x-x", EVENT(START PART("VALARM", "TRIGGER:-PT5M\nREPEAT:1\nDURATION:PT65M"))},
        {"--x", EVENT(START "DURATION:PT1H\n" PART("VALARM", "TRIGGER;RELATED=END:PT0S"))},
        {"-x-", EVENT("DTSTART:20200111T100000Z\nRRULE:FREQ=YEARLY\n" PART("VALARM", "TRIGGER:-P1W"))},
        {"x--", EVENT("DTSTART:20300101\n" PART("VALARM", "TRIGGER;VALUE=DATE-TIME:20270104T090000Z"))},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (size_t hour = 0; hour < 3; hour++)
            if (overlaps(cases[i][1], hours[hour]) != (cases[i][0][hour] == 'x'))
                fail_msg("%s in %s", hours[hour], cases[i][1]);
}

static const char *rewritten(enum calendar_rewrite how, const char *data, const char *period)
{
    struct calendar_item item = {.text = slice_str(data)};
    assert_true(calendar_rewrite(&caller, how, range_of(period), &item, 1) == 0 && !item.is_incomplete);
    char *text = arena_alloc(&arena, item.output.n + 1), *end = text;
    for (size_t i = 0; i < item.output.n; i++)
        if (item.output.p[i] != '\r')
            *end++ = (char)item.output.p[i];
    return text;
}

static void test_rewrites(void **state)
{
    (void)state;
    assert_string_equal(rewritten(CALENDAR_EXPAND, MOVED(""), "20270105/P1W"),
                        EVENT("DTSTART:20270106T100000Z\nRECURRENCE-ID:20270106T100000Z"));
    assert_string_equal(rewritten(CALENDAR_TO_UTC, IN_ZONE("+0300"), "20270105/P1W"),
                        EVENT("DTSTART:20270104T070000Z"));
    assert_string_equal(rewritten(CALENDAR_LIMIT_RECURRENCE, MOVED(""), "20270105/P1D"), MOVED(""));
    assert_string_equal(rewritten(CALENDAR_LIMIT_RECURRENCE, MOVED(""), "20270205/P1D"), MOVED(""));
    assert_null(strstr(rewritten(CALENDAR_LIMIT_RECURRENCE, MOVED(""), "20270106/P1D"), "RECURRENCE-ID"));
    const char *periods = CALENDAR(PART("VFREEBUSY", "FREEBUSY:20270104T100000Z/PT1H,20270105T100000Z/PT1H"));
    assert_non_null(strstr(rewritten(CALENDAR_LIMIT_FREEBUSY, periods, "20270105/P1D"), ":20270105T100000Z/PT1H\n"));
}

static void test_busy_time_despite_odd_items(void **state)
{
    static const char *const texts[] = {"junk",
                                        "CRASH",
                                        EVENT(START "DURATION:PT1H"),
                                        EVENT("DTSTART:20270104T110000Z\nDURATION:PT1H"),
                                        EVENT(START "DURATION:P1D\nSTATUS:TENTATIVE"),
                                        EVENT(START "DURATION:P1D\nSTATUS:CANCELLED"),
                                        EVENT(START "DURATION:P1D\nTRANSP:TRANSPARENT")};
    enum { TEXTS = sizeof texts / sizeof texts[0], ITEMS = 1200 };
    static struct calendar_item items[ITEMS];
    struct ical_instance *periods;
    (void)state;
    for (size_t i = 0; i < ITEMS; i++)
        items[i].text = slice_str(texts[i < TEXTS ? i : 2]);
    assert_int_equal(calendar_instances(&caller, range_of("20270104/P1D"), items, ITEMS), 0);
    for (size_t i = 0; i < ITEMS; i++)
        assert_true(items[i].is_incomplete == (i < 2) && items[i].instance_n == (i >= 2));
    size_t n = calendar_busy_periods(&arena, range_of("20270104/P1D"), items, ITEMS, &periods);
    assert_string_equal(listed(periods, n), "0104T1000+120 0104T1000+840");
}

static void stuck_run(struct frame *f, void *stuck)
{
    struct calendar_item item = {.text = slice_str("HANG")};
    (void)f;
    ENSURE(calendar_instances(stuck, range_of("20270104/P1D"), &item, 1) == ERR_UNAVAILABLE);
}

static void wake_ignore(void *arg)
{
    (void)arg;
}

/* Last, because it stops the service. */
static void test_a_stuck_account_delays_no_other(void **state)
{
    struct loop loop; /* only its queue is used */
    struct frame *frames = mem_zalloc(4 * sizeof *frames);
    struct calendar_caller stuck[4];
    (void)state;
    task_queue_init(&loop.queue, wake_ignore, NULL);
    for (size_t i = 0; i < 4; i++) {
        stuck[i] = (struct calendar_caller){caller.service, 2, .frame = &frames[i]};
        frames[i] = (struct frame){.loop = &loop, .run = stuck_run, .arg = &stuck[i]};
        frame_start(&frames[i]);
        assert_false(frames[i].is_running); /* it waits */
    }
    expect(EVENT(START), "0104T1000+0");
    assert_false(task_queue_run(&loop.queue));
    calendar_service_stop(caller.service);
    assert_true(task_queue_run(&loop.queue));
    stuck_run(NULL, &caller);
    mem_free(frames);
}

static void faulty_job_run(struct slice job, struct buf *result)
{
    sem_t never;
    if (memmem(job.p, job.n, "CRASH", 5))
        abort();
    if (memmem(job.p, job.n, "HANG", 4) && sem_init(&never, 0, 0) == 0)
        sem_wait(&never);
    calendar_job_run(job, result);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_zones),
        cmocka_unit_test(test_recurrence_sets),
        cmocka_unit_test(test_rules_are_judged),
        cmocka_unit_test(test_old_rules_and_known_zones_are_cheap),
        cmocka_unit_test(test_time_ranges),
        cmocka_unit_test(test_rewrites),
        cmocka_unit_test(test_busy_time_despite_odd_items),
        cmocka_unit_test(test_a_stuck_account_delays_no_other),
    };
    if (argc == 2 && strcmp(argv[1], PARSER_WORD) == 0)
        parser_child_main();
    zone_names_load();
    if (argc == 2 && strcmp(argv[1], CALENDAR_WORD) == 0)
        parser_child_serve(faulty_job_run);
    struct metrics *metrics = metrics_new();
    struct parsers *parsers = parsers_new(metrics);
    caller.service = calendar_service_new(parsers);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    calendar_service_free(&caller.service);
    parsers_free(&parsers);
    metrics_free(&metrics);
    arena_close(&arena);
    return failed;
}
