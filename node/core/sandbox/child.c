#include "node/core/sandbox/child.h"

#include "base/task.h"
#include "node/core/runtime/behind.h"
#include "node/core/sandbox/channel.h"
#include "node/core/sandbox/kinds.h"
#include "node/core/sandbox/sandbox.h"
#include "node/core/sandbox/session.h"
#include "protocol/fts/document.h"
#include "protocol/mime/summary.h"

#include <dlfcn.h>
#include <glob.h>
#include <iconv.h>
#include <jansson.h>
#include <limits.h>
#include <link.h>
#include <openssl/crypto.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

struct child {
    struct channel channel;
    void (*run)(struct slice arguments, struct buf *result); /* NULL: by the table of kinds */
    struct parser_input input;
    struct buf arguments, result;
    struct slice window; /* the input that was received last */
    uint64_t window_at;
    long switches; /* involuntary context switches that do not count as preemption of the job */
};

static long switches_now(void)
{
    struct rusage usage = {0};
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nivcsw;
}

/* ---- jobs ---- */

/* Sends a frame and returns the next one. Without maild, there is nothing left to do. */
static struct slice exchange(struct child *c, enum frame_type type, struct slice head, struct slice tail)
{
    struct slice payload;
    uint32_t received;
    if (channel_send(&c->channel, type, head, tail))
        _exit(0);
    if (type != FRAME_READ)
        buf_clear(&c->result);
    if (channel_receive(&c->channel, UINT32_MAX, &received, &payload))
        _exit(0);
    return payload;
}

static struct slice input_read(struct parser_input *in, uint64_t at, uint64_t end)
{
    struct child *c = container_of(in, struct child, input);
    end = end < in->size ? end : in->size;
    if (at >= end)
        return slice_make(NULL, 0);
    if (at < c->window_at || at - c->window_at >= c->window.n) {
        uint8_t range[16];
        put_le64(range, at);
        put_le64(range + 8, end);
        long before = switches_now();
        c->window = exchange(c, FRAME_READ, slice_make(range, sizeof range), slice_make(NULL, 0));
        c->window_at = at;
        c->switches += switches_now() - before;
    }
    return slice_first(slice_from(c->window, (size_t)(at - c->window_at)), (size_t)(end - at));
}

/* Returns whether it was preempted. */
static bool job_run(struct child *c, struct slice frame)
{
    struct reader in = {.in = frame};
    uint32_t kind = read_u32(&in);
    struct slice hash = read_exact(&in, BODY_HASH_SIZE);
    c->input.size = read_u64(&in);
    buf_set(&c->arguments, read_bytes(&in, SIZE_MAX));
    ENSURE(!in.failed && hash.p && kind < PARSER_KINDS);
    memcpy(c->input.hash.b, hash.p, BODY_HASH_SIZE);
    c->input.arguments = buf_slice(&c->arguments);
    c->window = in.in;
    c->window_at = 0;
    c->switches = switches_now();
    if (c->run)
        c->run(c->input.arguments, &c->result);
    else
        parser_kinds[kind].run(&c->input, &c->result);
    return switches_now() != c->switches;
}

/* ---- start-up ---- */

static int module_pattern_find(struct dl_phdr_info *library, size_t, void *pattern)
{
    const char *name = strstr(library->dlpi_name, "/CP1252.so");
    if (name)
        snprintf(pattern, PATH_MAX, "%.*s/*.so", (int)(name - library->dlpi_name), library->dlpi_name);
    return name != NULL;
}

/* iconv loads a module for each charset when it is first used, which the sandbox forbids. Loading one reveals the directory of the
 * others. A missing module must be an error: its text would be indexed wrongly, and never found. */
static bool charsets_load(void)
{
    char pattern[PATH_MAX];
    glob_t modules;
    // NOLINTNEXTLINE(bugprone-unused-return-value): only the module that it loads is needed
    (void)iconv_open("UTF-8", "CP1252");
    if (!dl_iterate_phdr(module_pattern_find, pattern) || glob(pattern, GLOB_ERR, NULL, &modules))
        return false;
    bool loaded = true;
    for (size_t i = 0; loaded && i < modules.gl_pathc; i++)
        loaded = dlmopen(LM_ID_BASE, modules.gl_pathv[i], RTLD_LAZY) != NULL; /* sanitizers make dlopen slow */
    globfree(&modules);
    return loaded;
}

/* A process that crashes on ordinary mail must do so here, before any message can be blamed and blocked for it. */
static bool self_test(struct child *c)
{
    c->window = SLICE_LITERAL("Subject: test\r\nContent-Type: text/html; charset=iso-8859-2\r\n\r\n<p>\xb3</p>\r\n");
    mime_summary_build(c->window, &c->arguments);
    c->input = (struct parser_input){.arguments = buf_slice(&c->arguments), .size = c->window.n, .read = input_read};
    parser_kinds[PARSE_PREVIEW].run(&c->input, &c->result);
    bool decoded = slice_eq(buf_slice(&c->result), SLICE_LITERAL("\xc5\x82"));
    parser_kinds[PARSE_INDEX].run(&c->input, &c->result);
    return decoded;
}

static void process_prepare(void)
{
    prctl(PR_SET_NAME, PARSER_NAME);
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* a job that hangs would not notice the closed socket */
    signal(SIGTERM, SIG_IGN);         /* systemd signals the whole service, and maild still has work to finish */
    OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}

static _Noreturn void jobs_serve(struct child *c, struct slice mark)
{
    for (struct slice job = exchange(c, FRAME_READY, mark, slice_make(NULL, 0));;) {
        uint8_t preempted = job_run(c, job);
        job = exchange(c, FRAME_RESULT, slice_make(&preempted, 1), buf_slice(&c->result));
    }
}

static void decoders_start(struct child *c)
{
    if (!charsets_load())
        _exit(PARSER_EXIT_CHARSETS);
    if (sandbox_enter())
        _exit(SANDBOX_NONE);
    if (!self_test(c))
        _exit(PARSER_EXIT_CHARSETS);
}

_Noreturn void parser_child_main(void)
{
    struct child c = {.channel.fd = STDIN_FILENO};
    uint8_t mark[8];
    process_prepare();
    behind_others();
    json_object_seed(0); /* reads /dev/urandom */
    decoders_start(&c);
    put_le64(mark, fts_mark());
    jobs_serve(&c, slice_make(mark, sizeof mark));
}

_Noreturn void parser_child_sessions(void)
{
    struct child c = {.channel.fd = STDIN_FILENO, .run = parser_session_serve};
    process_prepare();
    decoders_start(&c);
    jobs_serve(&c, slice_make(NULL, 0));
}

_Noreturn void parser_child_serve(void (*run)(struct slice arguments, struct buf *result))
{
    process_prepare();
    if (sandbox_enter())
        _exit(SANDBOX_NONE);
    jobs_serve(&(struct child){.channel.fd = STDIN_FILENO, .run = run}, slice_make(NULL, 0));
}
