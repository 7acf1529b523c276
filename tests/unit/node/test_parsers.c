/* The parser processes. This program is also the child, and its iconv_open misbehaves for some invented charsets. */
#include "node/core/sandbox/parsers.h"

#include "base/clock.h"
#include "base/crash.h"
#include "base/log.h"
#include "node/core/crash/blocks.h"
#include "node/core/sandbox/channel.h"
#include "node/core/sandbox/charsets.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/process.h"
#include "node/core/sandbox/report_job.h"
#include "node/core/sandbox/sandbox.h"
#include "node/core/sandbox/session.h"
#include "protocol/fts/document.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"
#include "protocol/mime/words.h"
#include "protocol/report/summary.h"
#include "tests/unit/node/support_sandbox.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

/* ---- in the child ---- */

enum { INHERITED_FD = 100 };
static pid_t parent;

static bool is_denied(long result)
{
    return result == -1 && errno == EPERM;
}

static bool is_confined(void)
{
    struct stat st;
    return is_denied(open("/dev/null", O_RDONLY)) && is_denied(stat("/", &st)) &&
           is_denied(socket(AF_UNIX, SOCK_STREAM, 0)) && is_denied(kill(parent, 0)) &&
           is_denied(tgkill(parent, parent, 0)) && is_denied(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0)) &&
           write(INHERITED_FD, "x", 1) == -1 && !getenv("TEST_SECRET");
}

static void forge(enum frame_type type, struct slice payload)
{
    channel_send(&(struct channel){.fd = STDIN_FILENO}, type, payload, slice_make(NULL, 0));
    poll(NULL, 0, -1);
}

static void misbehave(const char *how)
{
    static uint8_t zeros[2 * FTS_DOCUMENT_MAX];
    static const uint8_t beyond[16] = {[15] = 1};
    static unsigned uses;
    if (strcmp(how, "crash") == 0 || (strcmp(how, "second") == 0 && ++uses == 2) ||
        (strcmp(how, "probe") == 0 && !is_confined()))
        abort();
    while (strcmp(how, "spin") == 0)
        getpid();
    if (strcmp(how, "sleep") == 0)
        poll(NULL, 0, -1);
    if (strcmp(how, "memory") == 0 && SANDBOX_SANITIZED) /* which has no limit */
        mem_lacking(SANDBOX_MEMORY);
    if (strcmp(how, "memory") == 0)
        mem_free(mem_alloc(SANDBOX_MEMORY));
    if (strcmp(how, "kill") == 0)
        raise(SIGKILL);
    if (strcmp(how, "flood") == 0)
        forge(FRAME_RESULT, slice_make(zeros, sizeof zeros));
    if (strcmp(how, "other") == 0)
        forge(FRAME_RESULT, slice_make(zeros, 17));
    if (strcmp(how, "binary") == 0)
        forge(FRAME_RESULT, SLICE_LITERAL("\0\0\xff"));
    if (strcmp(how, "beyond") == 0)
        forge(FRAME_READ, slice_make(beyond, sizeof beyond));
}

iconv_t iconv_open(const char *tocode, const char *fromcode)
{
    iconv_t (*real)(const char *, const char *);
    *(void **)&real = dlsym(RTLD_NEXT, "iconv_open");
    if (parent && strncmp(fromcode, "koi8-", 5) == 0)
        misbehave(fromcode + 5);
    return real(tocode, fromcode);
}

/* ---- in the parent ---- */

static struct metrics *metrics;
static struct parsers *parsers;
static struct buf message, summary, result;

static int setup(void **state)
{
    (void)state;
    metrics = metrics_new();
    parsers = parsers_new(metrics);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    parsers_free(&parsers);
    metrics_free(&metrics);
    return 0;
}

static struct parser_job index_job(const char *charset, unsigned lines)
{
    buf_clear(&message);
    buf_clear(&summary);
    buf_printf(&message, "Content-Type: text/plain; charset=\"%s\"\r\n\r\n", charset);
    for (unsigned i = 0; i < lines; i++)
        buf_printf(&message, "line %u \xb0\xa1\xc4\xe3\xba\xc3\xd0\xd2 +AOQ-\r\n", i);
    mime_summary_build(buf_slice(&message), &summary);
    return (struct parser_job){.kind = PARSE_INDEX,
                               .arguments = buf_slice(&summary),
                               .hash = body_hash_of(buf_slice(&message)),
                               .size = buf_len(&message),
                               .front = buf_slice(&message)};
}

static struct slice front_read(void *arg, uint64_t at, uint64_t end)
{
    (void)end;
    return slice_from(*(struct slice *)arg, (size_t)at);
}

static void expect_same_as_here(const char *charset, unsigned lines)
{
    struct parser_job job = index_job(charset, lines);
    struct buf here = {0};
    assert_true(fts_document_of_message(job.size, job.arguments, front_read, &job.front, &here));
    assert_int_equal(parsers_run(parsers, &job, &result), 0);
    if (!slice_eq(buf_slice(&here), buf_slice(&result)))
        fail_msg("%s is decoded differently in the sandbox", charset);
    buf_close(&here);
}

static uint64_t restarts(void)
{
    return metrics_sum(metrics, "merlion_parser_restarts_total", "");
}

static void test_every_charset(void **state)
{
    char name[100];
    unsigned n = 0;
    FILE *list = popen("iconv -l", "r"); /* NOLINT(cert-env33-c) a fixed command */
    (void)state;
    for (; list && fgets(name, sizeof name, list); n++) {
        name[strcspn(name, "/\n")] = 0;
        expect_same_as_here(name, 1);
    }
    assert_true(list && pclose(list) == 0 && n > 500);
    assert_int_equal(restarts(), 0);
}

static void test_confined(void **state)
{
    sandbox_require();
    (void)state;
    dup2(STDERR_FILENO, INHERITED_FD);
    expect_same_as_here("koi8-probe", 1);
    close(INHERITED_FD);
}

static int read_fail(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    (void)arg, (void)at, (void)count, (void)bytes_r;
    return ERR_IO;
}

static void test_input_in_pieces(void **state)
{
    struct parser_job job = index_job("gb18030", 30000);
    (void)state;
    job.front.n /= 2;
    job.read = read_fail;
    assert_int_equal(parsers_run(parsers, &job, &result), ERR_IO);
    expect_same_as_here("gb18030", 30000);
    job = index_job("utf-8", 30000);
    job.kind = PARSE_ATTACHMENT;
    job.arguments = SLICE_LITERAL("8bit");
    assert_int_equal(parsers_run(parsers, &job, &result), 0);
    assert_true(slice_eq(buf_slice(&result), job.front));
    assert_int_equal(restarts(), 0);
}

static void test_a_failure_costs_one_job(void **state)
{
    sandbox_require();
    static const struct {
        const char *charset, *reason;
        unsigned cpu_ms;
    } rows[] = {
        {"koi8-crash", "crash", 0},          {"koi8-spin", "timeout", 50},       {"koi8-sleep", "timeout", 20},
        {"koi8-memory", "memory", 0},        {"koi8-flood", "invalid-reply", 0}, {"koi8-other", "invalid-reply", 0},
        {"koi8-beyond", "invalid-reply", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t before = metrics_sum(metrics, "merlion_parser_failures_total", rows[i].reason);
        struct parser_job job = index_job(rows[i].charset, 1);
        job.cpu_ms = rows[i].cpu_ms;
        assert_int_equal(parsers_run(parsers, &job, &result), PARSER_REFUSED);
        assert_int_equal(parsers_run(parsers, &job, &result), PARSER_REFUSED);
        assert_int_equal(metrics_sum(metrics, "merlion_parser_failures_total", rows[i].reason), before + 1);
        assert_int_equal(restarts(), 2 * (i + 1));
        assert_int_equal(crash_blocks_message(&job.hash), !strstr(rows[i].reason, "invalid-reply"));
        expect_same_as_here("koi8-r", 1);
    }
}

/* Takes the place of a process that gets 1 ms of CPU time in each tick. */
static void test_a_starved_process_is_not_hung(void **state)
{
    const _Atomic bool stopping = false;
    struct parser_process p = {.stopping = &stopping};
    struct parser_job job = index_job("utf-8", 1);
    struct err_detail e;
    (void)state;
    job.cpu_ms = 500; /* or 150 ticks of waiting */
    assert_int_equal(parser_process_start(&p, &e), 0);
    assert_int_equal(parser_process_run(&p, &job, &result), 0);
    parser_process_end(&p);
    p.cpu_clock = CLOCK_THREAD_CPUTIME_ID;
    for (p.ticks = 0; p.ticks < 160;) {
        for (int64_t end = clock_thread_us() + 1000; clock_thread_us() < end;)
            continue;
        p.next_tick_ms = 0;
        assert_int_equal(p.channel.before_wait(&p.channel), 0);
    }
}

static void test_the_message_is_not_always_blamed(void **state)
{
    (void)state;
    expect_same_as_here("koi8-second", 1);
    expect_same_as_here("koi8-second", 2);
    assert_int_equal(restarts(), 1);
    struct parser_job job = index_job("koi8-kill", 1);
    assert_int_equal(parsers_run(parsers, &job, &result), PARSER_KILLED);
    assert_int_equal(parsers_run(parsers, &job, &result), PARSER_KILLED);
    job = index_job("koi8-sleep", 2); /* the one with one line is blocked by now */
    parsers_stop(parsers);
    assert_int_equal(parsers_run(parsers, &job, &result), ERR_CANCELED);
}

/* ---- charsets in sessions ---- */

static int sessions_setup(void **state)
{
    setup(state);
    parser_sessions_start(parsers);
    charset_delegate = &parser_charsets;
    return 0;
}

static int sessions_teardown(void **state)
{
    charset_delegate = NULL;
    parser_sessions_stop();
    return teardown(state);
}

/* Converts the text twice, cut at different places, and appends whether there were errors. */
static void text_convert(struct charset *c, struct slice text, struct buf *out)
{
    for (size_t cut = 1; cut < 5; cut += 3) {
        charset_feed(c, slice_first(text, cut), out);
        charset_feed(c, slice_from(text, cut), out);
        charset_end(c, out);
        buf_put_u8(out, c->had_errors);
    }
}

static void expect_converted_as_here(const char *label, struct slice text)
{
    struct charset local, remote;
    struct buf here = {0}, there = {0};
    int rc = charset_open_local(&local, slice_str(label));
    assert_int_equal(charset_open(&remote, slice_str(label)), rc);
    if (rc)
        return;
    assert_null(remote.iconv);
    text_convert(&local, text, &here);
    text_convert(&remote, text, &there);
    if (!slice_eq(buf_slice(&here), buf_slice(&there)))
        fail_msg("%s is converted differently in a session", label);
    charset_close(&local);
    charset_close(&remote);
    buf_close(&here);
    buf_close(&there);
}

static void test_every_charset_in_a_session(void **state)
{
    static const char *const texts[] = {"plain",     "a\xe4",     "\xb0\xa1\x88\x62",        "\x1b$)C\x0e\x30\x21",
                                        "\x1b$B0!0", "+AOQ-+2D3", "\xfe\xff\x30\x42\xd8\x3d"};
    static uint8_t noise[2 * CHARSET_JOB_PIECE + 1];
    char name[100];
    unsigned n = 0;
    FILE *list = popen("iconv -l", "r"); /* NOLINT(cert-env33-c) a fixed command */
    (void)state;
    for (uint32_t i = 0, x = 1; i < sizeof noise; i++, x = x * 1664525 + 1013904223)
        noise[i] = (uint8_t)(x >> 24);
    for (; list && fgets(name, sizeof name, list); n++) {
        name[strcspn(name, "/\n")] = 0;
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
            expect_converted_as_here(name, slice_str(texts[i]));
        expect_converted_as_here(name, slice_make(noise, 2000));
    }
    assert_true(list && pclose(list) == 0 && n > 500);
    expect_converted_as_here("gb18030", slice_make(noise, sizeof noise));
    expect_converted_as_here("koi8-unknown", SLICE_LITERAL("text"));
    assert_int_equal(restarts(), 0);
}

static void test_windows_1252_is_as_in_iconv(void **state)
{
    iconv_t converter = iconv_open("UTF-8", "CP1252");
    (void)state;
    for (unsigned i = 0; i < 256; i++) {
        char byte = (char)i, text[4], *from = &byte, *to = text;
        size_t left = 1, space = sizeof text;
        bool is_undefined = iconv(converter, &from, &left, &to, &space) == (size_t)-1;
        struct charset c;
        buf_clear(&result);
        assert_int_equal(charset_open(&c, SLICE_LITERAL("iso-8859-1")), 0);
        charset_feed(&c, slice_make(&byte, 1), &result);
        assert_int_equal(c.had_errors, is_undefined);
        assert_true(slice_eq(buf_slice(&result),
                             is_undefined ? SLICE_LITERAL("\xef\xbf\xbd") : slice_make(text, (size_t)(to - text))));
        charset_close(&c);
    }
    iconv_close(converter);
    assert_int_equal(metrics_sum(metrics, "merlion_parser_jobs_total", ""), 0);
}

static void test_a_header_field_costs_one_request(void **state)
{
    struct buf here = {0};
    (void)state;
    buf_clear(&message);
    for (unsigned i = 0; i < 10000; i++)
        buf_append_str(&message, "=?utf-8?q?a?= =?koi8-r?q?=C4=01?= b=?cp1255?q?=E4?= \x1b$B$\"\x1b(B ");
    for (unsigned is_strict = 0; is_strict < 2; is_strict++) {
        buf_clear(&result);
        buf_put_u8(&result, 0);
        buf_put_u8(&here, 0);
        (is_strict ? words_decode_strict : text_decode_words)(buf_slice(&message), &result);
        words_decode_local(buf_slice(&message), is_strict, &here);
        assert_true(slice_eq(buf_slice(&here), buf_slice(&result)));
        assert_int_equal(metrics_sum(metrics, "merlion_parser_jobs_total", ""), 1 + is_strict);
        buf_close(&here);
    }
}

static void *words_decode_often(void *failed)
{
    struct buf text = {0};
    for (unsigned i = 0; i < 200; i++, buf_clear(&text)) {
        text_decode_words(SLICE_LITERAL("=?koi8-r?q?=C4=C1?="), &text);
        *(bool *)failed |= !slice_eq(buf_slice(&text), SLICE_LITERAL("да"));
    }
    buf_close(&text);
    return NULL;
}

static void test_processes_outlast_the_threads_that_share_them(void **state)
{
    pthread_t threads[8];
    bool failed[9] = {false};
    (void)state;
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, words_decode_often, &failed[i]), 0);
    for (size_t i = 0; i < 8; i++)
        pthread_join(threads[i], NULL);
    words_decode_often(&failed[8]);
    assert_null(memchr(failed, true, sizeof failed));
    assert_int_equal(restarts(), 0);
}

/* Another text is in a shift state and within a character when the process fails. */
static void test_a_failure_costs_one_text(void **state)
{
    sandbox_require();
    static const char *const labels[] = {"koi8-crash", "koi8-binary", "koi8-kill"};
    (void)state;
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        struct charset good, bad;
        CRASH_SCOPE;
        buf_clear(&result);
        assert_int_equal(charset_open(&good, SLICE_LITERAL("iso-2022-jp")), 0);
        charset_feed(&good, SLICE_LITERAL("\x1b$B$"), &result);
        crash_context.request.fingerprint = 1 + i;
        for (unsigned again = 0; again < 2; again++) {
            uint64_t before = restarts();
            assert_int_equal(charset_open(&bad, slice_str(labels[i])), 0);
            charset_feed(&bad, SLICE_LITERAL("text"), &result);
            assert_true(bad.had_errors && crash_request_is_blocked());
            assert_int_equal(restarts() == before, again);
            charset_close(&bad);
        }
        crash_context.request.fingerprint = 0;
        charset_feed(&good, SLICE_LITERAL("\""), &result);
        charset_end(&good, &result);
        assert_true(slice_eq(buf_slice(&result), SLICE_LITERAL("\xef\xbf\xbd\xef\xbf\xbdあ")) && !good.had_errors);
        charset_close(&good);
    }
}

/* ---- reports ---- */

/* Returns whether it was accepted. What is accepted must make a complete summary. */
static bool report_take(struct slice bytes)
{
    const struct report_query query = {.domain = "a.test", .until_ms = INT64_MAX, .unauthenticated = true, .limit = 9};
    struct report report;
    struct report_sender sender;
    bool accepted = report_job_result(bytes, &report, &sender, NULL) == 0;
    if (accepted) {
        struct report_summary *s = report_summary_new(&query);
        report_summary_add(s, &report, &sender);
        json_t *json = report_summary_json(s);
        assert_int_equal(json_array_size(json_object_get(json, "sources")),
                         json_integer_value(json_object_get(json_object_get(json, "totals"), "sources")));
        json_decref(json);
        report_summary_free(&s);
    }
    report_close(&report);
    return accepted;
}

static void test_corrupt_report_results(void **state)
{
    static const char *const files[] = {
        ("<feedback><report_metadata><report_id>1</report_id><date_range><begin>1</begin><end>2</end></date_range>"
         "</report_metadata><policy_published><domain>a.test</domain></policy_published>"
         "<record><row><source_ip>192.0.2.1</source_ip><count>3</count></row></record></feedback>"),
        ("{\"report-id\":\"1\",\"date-range\":{\"start-datetime\":\"2026-01-01T00:00:00Z\","
         "\"end-datetime\":\"2026-01-02T00:00:00Z\"},\"policies\":[{\"policy\":{\"policy-domain\":\"a.test\"},"
         "\"summary\":{},\"failure-details\":[{}]}]}")};
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        struct buf arguments = {0};
        struct slice file = slice_str(files[i]);
        report_job_arguments(&(struct report_part){.n = file.n}, NULL, &arguments);
        struct parser_job job = {
            .kind = PARSE_REPORT, .arguments = buf_slice(&arguments), .size = file.n, .front = file};
        assert_int_equal(parsers_run(parsers, &job, &result), 0);
        assert_true(report_take(buf_slice(&result)));
        for (size_t at = 0; at < buf_len(&result); at++) {
            assert_false(report_take(slice_first(buf_slice(&result), at)));
            for (unsigned bit = 1; bit < 256; bit <<= 1) {
                result.base[result.start + at] ^= (uint8_t)bit;
                report_take(buf_slice(&result));
                result.base[result.start + at] ^= (uint8_t)bit;
            }
        }
        buf_close(&arguments);
    }
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], PARSER_WORD) == 0) {
        parent = getppid();
        parser_child_main();
    }
    if (argc == 2 && strcmp(argv[1], PARSER_SESSION_WORD) == 0) {
        parent = getppid();
        parser_child_sessions();
    }
    log_set_level(LOG_ERROR);
    setenv("TEST_SECRET", "1", 1);
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
#define SESSION_TEST(test) cmocka_unit_test_setup_teardown(test, sessions_setup, sessions_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_every_charset),
        TEST(test_confined),
        TEST(test_input_in_pieces),
        TEST(test_a_failure_costs_one_job),
        TEST(test_a_starved_process_is_not_hung),
        TEST(test_the_message_is_not_always_blamed),
        TEST(test_corrupt_report_results),
        SESSION_TEST(test_every_charset_in_a_session),
        SESSION_TEST(test_windows_1252_is_as_in_iconv),
        SESSION_TEST(test_a_header_field_costs_one_request),
        SESSION_TEST(test_processes_outlast_the_threads_that_share_them),
        SESSION_TEST(test_a_failure_costs_one_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
