#include "base/log.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/escape.h"
#include "base/log_output.h"
#include "base/url_password.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static _Atomic int level_now = LOG_INFO;
static _Atomic bool json;
static char node_name[64]; /* set once, before threads start */
static bool to_journal;    /* set once, by journal_detect */

static const char *const level_names[] = {"debug", "info", "warn", "error"};

static const struct {
    const char *event, *text;
} messages[] = {
#define EVENT(name, message, advice) {name, message},
#define INFO(name, message, advice)
#define TOPIC(title)
#include "base/log_messages.def"
};

/* The field `message` of a warning or an error; NULL for an event that only tests log. It precedes `event`, because scripts
 * match an event's name together with its first field, and its last field at the end of the line. */
static const char *message_find(const char *event)
{
    for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++)
        if (strcmp(messages[i].event, event) == 0)
            return messages[i].text;
    return NULL;
}

void log_set_level(enum log_level level)
{
    atomic_store(&level_now, (int)level);
}

enum log_level log_level_now(void)
{
    return (enum log_level)atomic_load_explicit(&level_now, memory_order_relaxed);
}

int log_level_parse(const char *name, enum log_level *level_r)
{
    for (int i = 0; i <= LOG_ERROR; i++)
        if (strcmp(name, level_names[i]) == 0) {
            *level_r = (enum log_level)i;
            return 0;
        }
    return ERR_INVALID;
}

void log_set_json(bool on)
{
    atomic_store(&json, on);
}

void log_set_node(const char *name)
{
    snprintf(node_name, sizeof node_name, "%s", name);
}

/* Child processes inherit JOURNAL_STREAM even if their standard error is redirected: see systemd.exec(5). */
static void journal_detect(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat st;
    char identity[48];

    if (!stream || fstat(STDERR_FILENO, &st) != 0)
        return;
    snprintf(identity, sizeof identity, "%llu:%llu", (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
    to_journal = strcmp(stream, identity) == 0;
}

const char *log_priority_prefix(enum log_level level)
{
    static const char *const prefixes[] = {
        [LOG_DEBUG] = "<7>", [LOG_INFO] = "<6>", [LOG_WARN] = "<4>", [LOG_ERROR] = "<3>"};
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, journal_detect);
    return to_journal ? prefixes[level] : "";
}

static void put_quoted(struct buf *b, struct slice s)
{
    buf_append_byte(b, '"');
    escape_text(s, ESCAPE_QUOTED, b);
    buf_append_byte(b, '"');
}

static bool is_plain(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] == ' ' || s.p[i] == '"' || s.p[i] == '=' || s.p[i] == '\\')
            return false;
    return s.n > 0 && !escape_needed(s);
}

static void put_field(struct buf *b, bool as_json, const char *key, struct slice value, bool number)
{
    struct buf hidden = {0};
    value = url_passwords_hide(value, &hidden);
    if (as_json) {
        buf_append_byte(b, ',');
        put_quoted(b, slice_str(key));
        buf_append_byte(b, ':');
    } else {
        buf_append_byte(b, ' ');
        buf_append_str(b, key);
        buf_append_byte(b, '=');
    }
    if (number || (!as_json && is_plain(value)))
        buf_append_slice(b, value);
    else
        put_quoted(b, value);
    buf_close(&hidden);
}

static void put_number(struct buf *b, bool as_json, const struct log_field *f)
{
    char text[24];
    if (f->type == LOG_TYPE_INT)
        snprintf(text, sizeof text, "%lld", (long long)f->i);
    else
        snprintf(text, sizeof text, "%llu", (unsigned long long)f->u);
    put_field(b, as_json, f->key, slice_str(text), true);
}

static void stamp_write(char *out, size_t size)
{
    int64_t ms = clock_wall_ms();
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    gmtime_r(&seconds, &tm);
    size_t n = strftime(out, size, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(out + n, size - n, ".%03dZ", (int)(ms % 1000));
}

void log_write(enum log_level level, const char *event, const struct log_field *fields)
{
    bool as_json = atomic_load_explicit(&json, memory_order_relaxed);
    struct buf b = {0};
    char stamp[48];
    stamp_write(stamp, sizeof stamp);
    buf_printf(&b, as_json ? "%s{ \"time\":\"%s\"" : "%stime=%s", log_priority_prefix(level), stamp);
    put_field(&b, as_json, "level", slice_str(level_names[level]), false);
    if (node_name[0])
        put_field(&b, as_json, "node", slice_str(node_name), false);
    const char *message = level >= LOG_WARN ? message_find(event) : NULL;
    if (message)
        put_field(&b, as_json, "message", slice_str(message), false);
    put_field(&b, as_json, "event", slice_str(event), false);
    for (; fields->type != LOG_END; fields++) {
        if (fields->type == LOG_TYPE_STR)
            put_field(&b, as_json, fields->key, slice_str(fields->str ? fields->str : ""), false);
        else if (fields->type == LOG_TYPE_SLICE)
            put_field(&b, as_json, fields->key, fields->slice, false);
        else if (fields->type == LOG_TYPE_ERR)
            put_field(&b, as_json, fields->key, slice_str(err_name((int)fields->i)), false);
        else
            put_number(&b, as_json, fields);
    }
    buf_append_str(&b, as_json ? "}\n" : "\n");
    log_output_write(buf_slice(&b), level >= LOG_WARN);
    buf_close(&b);
}

void log_without_memory(const char *event, const char *key, uint64_t value)
{
    char stamp[48], line[512];
    stamp_write(stamp, sizeof stamp);
    const char *format = atomic_load_explicit(&json, memory_order_relaxed)
                             ? "%s{\"time\":\"%s\",\"level\":\"error\",\"node\":\"%s\",\"message\":\"%s\",\"event\":\"%"
                               "s\",\"%s\":%llu}\n"
                             : "%stime=%s level=error node=%s message=\"%s\" event=\"%s\" %s=%llu\n";
    const char *message = message_find(event);
    int n = snprintf(line, sizeof line, format, log_priority_prefix(LOG_ERROR), stamp, node_name,
                     message ? message : "", event, key, (unsigned long long)value);
    log_output_write(slice_make(line, n < 0 ? 0 : (size_t)n < sizeof line ? (size_t)n : sizeof line - 1), true);
}
