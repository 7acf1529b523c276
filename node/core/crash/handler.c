/* The handler of fatal signals. On the thread that crashes, which must neither allocate nor take locks, except that
 * of the blocks. */
#include "node/core/crash/handler.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log_output.h"
#include "base/spin_guard.h"

#include <execinfo.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { FRAMES_MAX = 32, FILE_BYTES_MAX = 16 * 1024, TEXT_MAX = 120, HANDLER_S = 5 };

static const char file_name[] = "crash";
static struct {
    int number;
    const char *name;
    struct sigaction previous; /* the default, or a sanitizer's */
} signals[] = {{.number = SIGSEGV, .name = "SIGSEGV"},
               {.number = SIGBUS, .name = "SIGBUS"},
               {.number = SIGABRT, .name = "SIGABRT"},
               {.number = SIGFPE, .name = "SIGFPE"},
               {.number = SIGILL, .name = "SIGILL"}};
enum { SIGNALS = sizeof signals / sizeof signals[0] };

struct line {
    char text[2048];
    size_t n;
};

static int data_directory = -1;
static char node_name[TEXT_MAX];
static struct line own_record;
static void (*crash_hook)(const siginfo_t *info);
static _Atomic(struct task_queue *) farewell_home;
static struct task *farewell;
static _Atomic bool has_crashed, farewell_has_ended;

/* ---- the record ---- */

static void put(struct line *l, const char *text)
{
    for (; *text && l->n < sizeof l->text; text++)
        l->text[l->n++] = *text;
}

static void put_key(struct line *l, const char *key)
{
    put(l, l->n ? ",\"" : "{\"");
    put(l, key);
    put(l, "\":");
}

static void put_text(struct line *l, const char *key, const char *value)
{
    char safe[TEXT_MAX];
    crash_text(safe, sizeof safe, value);
    if (!safe[0])
        return;
    put_key(l, key);
    put(l, "\"");
    put(l, safe);
    put(l, "\"");
}

static void put_number(struct line *l, const char *key, uint64_t value)
{
    char digits[24] = "", *first = digits + sizeof digits - 1;
    if (value == 0 || value > INT64_MAX)
        return;
    for (; value; value /= 10)
        *--first = (char)('0' + value % 10);
    put_key(l, key);
    put(l, first);
}

/* 8 to 32 bytes. */
static void put_hex(struct line *l, const char *key, const uint8_t *bytes, size_t n)
{
    char hex[2 * BODY_HASH_SIZE + 1];
    hex_encode(slice_make(bytes, n), hex);
    if (get_le64(bytes))
        put_text(l, key, hex);
}

static void put_hex64(struct line *l, const char *key, uint64_t value)
{
    uint8_t bytes[8];
    put_be64(bytes, value);
    put_hex(l, key, bytes, sizeof bytes);
}

static void record_write(struct line *l, const struct crash_context *c, const char *cause, bool was_blocked)
{
    char thread[17] = "";
    uint8_t id[8];
    (void)prctl(PR_GET_NAME, thread);
    random_bytes(id, sizeof id);
    put_hex(l, "id", id, sizeof id);
    put_number(l, "time_ms", (uint64_t)clock_wall_ms());
    put_text(l, "node", node_name);
    put_text(l, "version", MERLION_VERSION);
    put_text(l, "cause", cause);
    put_text(l, "thread", thread);
    put_text(l, "protocol", c->request.protocol);
    put_text(l, "command", c->request.command);
    put_number(l, "account", c->request.account);
    put_text(l, "client", c->request.client);
    put_text(l, "sender", c->request.sender);
    put_hex64(l, "fingerprint", c->request.fingerprint);
    put_number(l, "content", c->message.content);
    put_hex(l, "hash", c->message.hash.b, BODY_HASH_SIZE);
    put_number(l, "was_blocked", was_blocked);
    put_number(l, "script", c->script);
    put_hex64(l, "peer", c->peer);
    put(l, "}\n");
}

json_t *crash_record_new(const struct crash_context *c, const char *cause)
{
    struct line l = {0};
    record_write(&l, c, cause, false);
    return json_loadb(l.text, l.n, 0, NULL);
}

/* ---- the file ---- */

/* The record comes first, because unwinding a corrupt stack can crash again. */
static void file_write(const siginfo_t *info)
{
    void *frames[FRAMES_MAX];
    int fd = openat(data_directory, file_name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 && write(fd, own_record.text, own_record.n) > 0;
    if (crash_hook)
        crash_hook(info);
    alarm(HANDLER_S); /* naming the frames may wait for a lock that is never released */
    if (is_written)
        backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), fd);
    alarm(0);
    if (fd >= 0)
        close(fd);
}

/* "/usr/sbin/maild(+0x1a2b)[0x55d0c0a01a2b]" becomes "maild(+0x1a2b)". */
static json_t *frame_json(struct slice line)
{
    line = slice_first(line, slice_find(line, '['));
    while (slice_find(line, '/') < line.n)
        line = slice_from(line, slice_find(line, '/') + 1);
    return json_stringn((const char *)line.p, line.n);
}

json_t *crash_file_read(void)
{
    char bytes[FILE_BYTES_MAX];
    ssize_t n = file_read_start(data_directory, file_name, bytes, sizeof bytes);
    if (n < 0)
        return NULL;
    struct slice rest = slice_make(bytes, (size_t)n);
    json_t *record = json_loadb(bytes, slice_find(rest, '\n'), 0, NULL), *frames = json_array();
    while ((rest = slice_from(rest, slice_find(rest, '\n') + 1)).n > 0)
        json_array_append_new(frames, frame_json(slice_first(rest, slice_find(rest, '\n'))));
    json_object_set_new(record, "backtrace", frames);
    return record;
}

void crash_file_remove(void)
{
    (void)unlinkat(data_directory, file_name, 0);
}

/* ---- telling the other nodes ---- */

void crash_farewell_set(struct task_queue *home, struct task *task)
{
    if (home)
        farewell = task;
    farewell_home = home;
}

json_t *crash_farewell_record(void)
{
    json_t *record = crash_file_read();
    return record ? record : json_loadb(own_record.text, own_record.n, 0, NULL);
}

void crash_farewell_end(void)
{
    farewell_has_ended = true;
}

bool crash_has_subject(void)
{
    bool has_subject = false;
    for (enum crash_scope scope = 0; scope < CRASH_SCOPES; scope++)
        has_subject |= crash_key(&crash_context, scope) != 0;
    return has_subject;
}

static void farewell_run(void)
{
    struct task_queue *home = farewell_home;
    if (!home || !crash_has_subject() || gettid() == getpid())
        return;
    task_post(home, farewell);
    for (int64_t end = clock_steady_ms() + CRASH_FAREWELL_MS; !farewell_has_ended && clock_steady_ms() < end;)
        (void)poll(NULL, 0, 1);
}

/* ---- the handler ---- */

static void crashed(int number, siginfo_t *info, void *)
{
    size_t i = 0;
    while (i + 1 < SIGNALS && signals[i].number != number)
        i++;
    if (atomic_exchange(&has_crashed, true)) {
        if (crash_hook)
            crash_hook(info);
        (void)poll(NULL, 0, 2 * CRASH_FAREWELL_MS); /* the first thread ends the process */
    } else {
        const char *cause = spin_guard_has_fired() ? "endless loop" : signals[i].name;
        record_write(&own_record, &crash_context, cause, crash_message_is_blocked());
        file_write(info);
        farewell_run();
        log_flush();
    }
    sigaction(number, &signals[i].previous, NULL);
    if (info->si_code <= 0 || signals[i].previous.sa_handler == SIG_DFL) /* a sanitizer needs the fault itself */
        (void)raise(number);
}

void crash_hook_set(void (*hook)(const siginfo_t *info))
{
    crash_hook = hook;
}

void crash_handler_install(int directory, const char *node)
{
    const struct sigaction action = {.sa_sigaction = crashed, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    void *frame;
    (void)backtrace(&frame, 1); /* the first call loads libgcc */
    data_directory = directory;
    crash_text(node_name, sizeof node_name, node);
    crash_stacks_enable();
    for (size_t i = 0; i < SIGNALS; i++)
        sigaction(signals[i].number, &action, &signals[i].previous);
}
