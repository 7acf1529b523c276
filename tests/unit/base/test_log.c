/* Log lines: escaping in both formats, priority prefixes for the journal, and the messages of warnings and errors. */
#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

enum journal_stream { STREAM_UNSET, STREAM_STDERR, STREAM_OTHER };
enum { OUTPUT_MAX = 2048 };

static void journal_stream_set(enum journal_stream stream)
{
    struct stat st;
    char identity[48];

    if (fstat(STDERR_FILENO, &st) != 0)
        _exit(1);
    snprintf(identity, sizeof identity, "%llu:%llu", (unsigned long long)st.st_dev,
             (unsigned long long)st.st_ino + (stream == STREAM_OTHER));
    if (stream == STREAM_UNSET)
        unsetenv("JOURNAL_STREAM");
    else
        setenv("JOURNAL_STREAM", identity, 1);
}

/* Runs `write_lines` in a child process, because a process looks at JOURNAL_STREAM only once. */
static void capture(void (*write_lines)(void), bool json, enum journal_stream stream, char output_r[OUTPUT_MAX])
{
    int ends[2], status = 0;

    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        dup2(ends[1], STDERR_FILENO);
        journal_stream_set(stream);
        log_set_level(LOG_DEBUG);
        log_set_json(json);
        write_lines();
        _exit(0);
    }
    close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ssize_t n = read(ends[0], output_r, OUTPUT_MAX - 1);
    assert_true(n > 0);
    output_r[n > 0 ? n : 0] = '\0';
    close(ends[0]);
}

static void write_each_level(void)
{
    log_event(LOG_DEBUG, "a");
    log_event(LOG_INFO, "b");
    log_event(LOG_WARN, "c");
    log_event(LOG_ERROR, "d");
    log_without_memory("e", "n", 1);
}

static void priority_prefix_only_for_the_journal(void **state)
{
    static const char *const prefixes[] = {"<7>", "<6>", "<4>", "<3>", "<3>"};
    char output[OUTPUT_MAX], start[16];

    (void)state;
    for (int json = 0; json <= 1; json++)
        for (enum journal_stream stream = STREAM_UNSET; stream <= STREAM_OTHER; stream++) {
            capture(write_each_level, json, stream, output);
            const char *line = output;
            for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
                snprintf(start, sizeof start, "%s%s", stream == STREAM_STDERR ? prefixes[i] : "", json ? "{" : "time=");
                assert_memory_equal(line, start, strlen(start));
                line += strcspn(line, "\n") + 1;
            }
            assert_string_equal(line, "");
        }
}

static void write_client_text(void)
{
    log_event(LOG_INFO, "test", LOG_S("plain", "陈@例子"), LOG_S("quotes", "a\" b=\\"), LOG_S("c1", "\xc2\x9b"),
              LOG_S("separator", "\xe2\x80\xa8"), LOG_B("bytes", SLICE_LITERAL("\n\0\xff")), LOG_U("n", 1));
}

static void values_are_escaped_in_both_formats(void **state)
{
    char output[OUTPUT_MAX];

    (void)state;
    capture(write_client_text, false, STREAM_UNSET, output);
    assert_string_equal(output + strcspn(output, " "),
                        " level=info event=test plain=陈@例子 quotes=\"a\\\" b=\\\\\" c1=\"\\u009b\""
                        " separator=\"\\u2028\" bytes=\"\\u000a\\u0000\\\\xff\" n=1\n");
    capture(write_client_text, true, STREAM_UNSET, output);
    assert_string_equal(output + strcspn(output, ","),
                        ",\"level\":\"info\",\"event\":\"test\",\"plain\":\"陈@例子\",\"quotes\":\"a\\\" b=\\\\\","
                        "\"c1\":\"\\u009b\",\"separator\":\"\\u2028\",\"bytes\":\"\\u000a\\u0000\\\\xff\",\"n\":1}\n");
}

static void write_events_with_messages(void)
{
    log_set_node("n");
    log_event(LOG_INFO, "disk stalled");
    log_event(LOG_WARN, "disk stalled", LOG_U("n", 1));
    log_event(LOG_ERROR, "disk");
    log_without_memory("out of memory", "octets", 2);
}

static void warnings_and_errors_have_a_message_before_the_event(void **state)
{
#define STALLED "\"This node's disk has completed no write for several seconds\""
#define NO_MEMORY "\"A memory allocation failed, and the process exits\""
    static const char *const endings[2][4] = {
        {" level=info node=n event=\"disk stalled\"",
         " level=warn node=n message=" STALLED " event=\"disk stalled\" n=1", " level=error node=n event=disk",
         " level=error node=n message=" NO_MEMORY " event=\"out of memory\" octets=2"},
        {",\"level\":\"info\",\"node\":\"n\",\"event\":\"disk stalled\"}",
         ",\"level\":\"warn\",\"node\":\"n\",\"message\":" STALLED ",\"event\":\"disk stalled\",\"n\":1}",
         ",\"level\":\"error\",\"node\":\"n\",\"event\":\"disk\"}",
         ",\"level\":\"error\",\"node\":\"n\",\"message\":" NO_MEMORY ",\"event\":\"out of memory\",\"octets\":2}"}};
    char output[OUTPUT_MAX];

    (void)state;
    for (int json = 0; json <= 1; json++) {
        capture(write_events_with_messages, json, STREAM_UNSET, output);
        char *rest = output;
        for (size_t i = 0; i < 4; i++) {
            const char *line = strsep(&rest, "\n");
            assert_non_null(rest);
            assert_string_equal(line + strcspn(line, json ? "," : " "), endings[json][i]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(priority_prefix_only_for_the_journal),
        cmocka_unit_test(values_are_escaped_in_both_formats),
        cmocka_unit_test(warnings_and_errors_have_a_message_before_the_event),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
