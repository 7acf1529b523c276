/* Every declared size and number, with each spelling of its type. The scenario `arguments` does the same for times and durations,
 * which the node reads. */
#include "ctl/options.h"
#include "protocol/admin/duration.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { REFUSED = -1 };

#define EACH_ARGUMENT(v, a)                                                                                            \
    for (const struct admin_verb *v = admin_verbs; (v) < admin_verbs + admin_verb_n; (v)++)                            \
        for (const struct admin_arg *a = (v)->args; (a) < (v)->args + ADMIN_ARGS_MAX && (a)->name; (a)++)              \
            if (!(a)->inner)

/* The number that mailctl would send. */
static long long number_sent(const struct admin_verb *v, const struct admin_arg *a, const char *text)
{
    char line[128];
    char option[64];
    char value[64];
    char *argv[8];
    int argc = 0;
    struct options o;
    struct err_detail e;
    uint64_t n;

    (void)snprintf(line, sizeof line, "mailctl %s", v->name);
    for (char *rest = line; rest;)
        argv[argc++] = strsep(&rest, " ");
    option_name(a->name, option, sizeof option);
    (void)snprintf(value, sizeof value, "%s", text);
    argv[argc++] = option;
    argv[argc++] = value;
    const json_t *sent = options_parse(argc, argv, &o, &e) == 0 ? json_object_get(o.args, a->name) : NULL;
    long long number = json_is_integer(sent) ? json_integer_value(sent) : REFUSED;
    if (json_is_string(sent) && slice_u64(slice_str(json_string_value(sent)), INT64_MAX, &n) == 0)
        number = (long long)n;
    options_close(&o);
    return number;
}

static void expect(const struct admin_verb *v, const struct admin_arg *a, const char *text, long long wanted)
{
    long long sent = number_sent(v, a, text);
    if (sent != wanted)
        fail_msg("%s: %s \"%s\" gives %lld, and not %lld", v->name, a->name, text, sent, wanted);
}

static void sizes(void **state)
{
    static const char *const spellings[] = {"1610612736", "1,610,612,736", "1536M", "1536 MB",
                                            "1.5G",       "1,5GiB",        "1.5 gb"};
    (void)state;
    EACH_ARGUMENT(v, a)
    {
        for (size_t i = 0; a->type == ADMIN_SIZE && i < sizeof spellings / sizeof spellings[0]; i++)
            expect(v, a, spellings[i], 1610612736);
        if (a->type == ADMIN_SIZE)
            expect(v, a, "5d", REFUSED);
    }
}

static void numbers(void **state)
{
    static const char *const two_days[] = {"2d", "48h", "2880m", "172800s"};
    (void)state;
    EACH_ARGUMENT(v, a)
    {
        if (a->type != ADMIN_COUNT && !a->unit_s)
            continue;
        expect(v, a, "0", 0);
        expect(v, a, "30", 30);
        expect(v, a, "5G", REFUSED);
        expect(v, a, "90s", a->unit_s == 1 ? 90 : REFUSED);
        for (size_t i = 0; i < sizeof two_days / sizeof two_days[0]; i++)
            expect(v, a, two_days[i], a->unit_s ? (long long)(172800 / a->unit_s) : REFUSED);
    }
}

/* An argument that is not declared as what its help describes would escape the tests. */
static void declarations_are_complete(void **state)
{
    static const char *const words[] = {"a duration", "an age", "this time", "seconds ", "number of days", "many days"};
    (void)state;
    EACH_ARGUMENT(v, a)
    {
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
            if (a->type != ADMIN_BOOL && strstr(a->help, words[i]) && !a->time && !a->duration && !a->unit_s)
                fail_msg("%s: %s needs .time, .duration or .unit_s", v->name, a->name);
    }
}

static void times(void **state)
{
    static const struct {
        const char *text;
        int64_t days; /* REFUSED: it is no duration */
    } cases[] = {{"0", 0},           {"730d", 730},     {"17520h", 730},     {"1051200m", 730},
                 {"63072000s", 730}, {"36500d", 36500}, {"36501d", REFUSED}, {"876001h", REFUSED},
                 {"5", REFUSED},     {"d", REFUSED},    {"-5d", REFUSED},    {"", REFUSED}};
    const int64_t now_ms = 20000 * DURATION_DAY_MS;
    int64_t ms;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int rc = cases[i].days == REFUSED ? ERR_INVALID : 0;
        assert_int_equal(past_time_parse(cases[i].text, now_ms, &ms), rc);
        assert_true(rc || ms == now_ms - cases[i].days * DURATION_DAY_MS);
        assert_int_equal(future_time_parse(cases[i].text, now_ms, true, &ms), rc);
        assert_true(rc || ms == now_ms + cases[i].days * DURATION_DAY_MS);
    }
    assert_int_equal(future_time_parse("1970-01-03 UTC", now_ms, true, &ms), 0);
    assert_int_equal(ms, 3 * DURATION_DAY_MS);
    assert_int_equal(past_time_parse("1970-01-03 UTC", now_ms, &ms), 0);
    assert_int_equal(ms, 2 * DURATION_DAY_MS);
    assert_int_equal(past_time_parse("1970-01-03 12:00", now_ms, &ms), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sizes), cmocka_unit_test(numbers),
                                       cmocka_unit_test(declarations_are_complete), cmocka_unit_test(times)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
