/* The report of an import. Any thread. */
#include "ctl/import_report.h"

#include "base/escape.h"
#include "base/json.h"
#include "base/json_string.h"
#include "protocol/mime/text.h"

#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { HEADER_SCANNED = 64 * 1024, FIELD_SCANNED = 2000, FIELD_SHOWN = 200 };

static json_t *escaped(struct slice text)
{
    struct buf b = {0};
    escape_text(text, ESCAPE_LINE, &b);
    return json_of_buf(&b);
}

json_t *report_string(const char *text)
{
    return escaped(slice_str(text));
}

/* ---- an entry as an object ---- */

/* Unfolded, decoded (RFC 2047), and cut before the character that exceeds FIELD_SHOWN bytes. */
static json_t *field_json(struct slice raw)
{
    AUTO_BUF unfolded = {}, decoded = {};
    header_unfold(slice_first(raw, FIELD_SCANNED), &unfolded);
    text_decode_words(slice_trim(buf_slice(&unfolded)), &decoded);
    struct slice text = buf_slice(&decoded);
    if (text.p && text.n > FIELD_SHOWN) {
        size_t n = FIELD_SHOWN;
        while (n > FIELD_SHOWN - 3 && (text.p[n] & 0xc0) == 0x80)
            n--;
        buf_truncate(&decoded, n);
        buf_append_str(&decoded, "...");
    }
    return escaped(buf_slice(&decoded));
}

static void fields_add(json_t *object, struct slice text)
{
    static const char *const names[][2] = {{"Subject", "subject"}, {"Message-ID", "message_id"}, {"Date", "date"}};
    struct header_field f;
    for (size_t at = 0; header_next(slice_first(text, HEADER_SCANNED), &at, &f);)
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
            if (slice_ieq(f.name, slice_str(names[i][0])) && !json_object_get(object, names[i][1]))
                json_object_set_new(object, names[i][1], field_json(f.value));
}

static void time_add(json_t *object, int64_t time_ms)
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm;
    char text[48];
    if (gmtime_r(&seconds, &tm) && strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S +0000", &tm))
        json_object_set_new(object, "date", json_string(text));
}

static json_t *entry_json(const struct report_entry *e)
{
    static const char *const kinds[] = {
        [REPORT_NOTE] = "note",           [REPORT_MESSAGE] = "message",         [REPORT_FOLDER] = "folder",
        [REPORT_KEYWORDS] = "keywords",   [REPORT_SCRIPT] = "script",           [REPORT_WAITING] = "waiting",
        [REPORT_DELETIONS] = "deletions", [REPORT_DIFFERENCES] = "differences", [REPORT_ITEM] = "item",
        [REPORT_DISCARDED] = "discarded"};
    json_t *object = json_pack("{s:s, s:o}", "kind", kinds[e->kind], "user", report_string(e->user));
    if (e->mailbox)
        json_object_set_new(object, "mailbox", report_string(e->mailbox));
    if (e->uid)
        json_object_set_new(object, "uid", json_integer(e->uid));
    if (e->origin)
        json_object_set_new(object, "origin", report_string(e->origin));
    fields_add(object, e->text);
    if (e->time_ms > 0 && !json_object_get(object, "date"))
        time_add(object, e->time_ms);
    if (e->messages)
        json_object_set_new(object, "messages", json_integer(e->messages));
    json_object_set_new(object, "reason", report_string(e->reason));
    return object;
}

/* ---- an entry as a line ---- */

/* ": INBOX, UID 7, cur/123.host (Subject: Hello; Message-ID: <a@b>)" */
static void place_write(const json_t *object, struct buf *b)
{
    static const char *const details[][2] = {{"subject", "Subject"}, {"message_id", "Message-ID"}, {"date", "Date"}};
    const char *mailbox = json_get_string(object, "mailbox"), *origin = json_get_string(object, "origin");
    json_int_t uid = json_get_int(object, "uid");
    unsigned shown = 0;
    if (mailbox)
        buf_printf(b, ": %s", mailbox);
    if (uid)
        buf_printf(b, ", UID %" JSON_INTEGER_FORMAT, uid);
    if (origin && (!mailbox || strcmp(origin, mailbox) != 0))
        buf_printf(b, "%s%s", mailbox ? ", " : ": ", origin);
    for (size_t i = 0; i < sizeof details / sizeof details[0]; i++)
        if (json_get_string(object, details[i][0]))
            buf_printf(b, "%s%s: %s", shown++ ? "; " : " (", details[i][1], json_get_string(object, details[i][0]));
    buf_append_str(b, shown ? ")" : "");
}

static json_t *entry_line(const json_t *object)
{
    AUTO_BUF b = {};
    buf_append_str(&b, json_get_string(object, "user"));
    place_write(object, &b);
    buf_printf(&b, ": %s", json_get_string(object, "reason"));
    return escaped(buf_slice(&b));
}

json_t *report_entry_summary(const struct report_entry *e)
{
    AUTO_BUF b = {};
    json_auto_t *object = entry_json(e);
    place_write(object, &b);
    return json_pack("{s:s, s:o, s:o}", "kind", json_get_text(object, "kind"), "where",
                     escaped(slice_from(buf_slice(&b), strlen(": "))), "reason", report_string(e->reason));
}

/* ---- the overflow file ---- */

/* Readable by its owner only: it quotes subjects. */
static void file_create(struct import_report *r)
{
    const char *directory = getenv("TMPDIR");
    snprintf(r->path, sizeof r->path, "%s/mailctl-import-XXXXXX", directory && directory[0] ? directory : "/var/tmp");
    int fd = mkostemp(r->path, O_CLOEXEC);
    r->file = fd < 0 ? NULL : fdopen(fd, "w");
    r->file_failed = !r->file;
    if (r->file)
        return;
    if (fd >= 0)
        close(fd);
    r->path[0] = '\0';
}

static void overflow_write(struct import_report *r, const json_t *object, const json_t *line)
{
    char *dumped = r->json ? json_dumps(object, JSON_COMPACT) : NULL;
    const char *text = dumped ? dumped : json_string_value(line);
    if (r->overflowed++ == 0)
        file_create(r);
    if (!r->file_failed)
        r->file_failed = fprintf(r->file, "%s\n", text) < 0 || fflush(r->file) != 0;
    if (r->file_failed)
        fprintf(stderr, "%s\n", text);
    free(dumped);
}

/* ---- the report ---- */

void import_report_init(struct import_report *r, bool json)
{
    *r = (struct import_report){.json = json};
    pthread_mutex_init(&r->lock, NULL);
}

void import_report_add(struct import_report *r, struct report_list *list, const struct report_entry *e)
{
    json_auto_t *object = entry_json(e), *line = entry_line(object);
    bool is_note = e->kind == REPORT_NOTE || e->kind == REPORT_DISCARDED;
    size_t *listed = is_note ? &r->notes_listed : &r->left_listed;
    pthread_mutex_lock(&r->lock);
    if (*listed == (is_note ? REPORT_NOTES_LISTED : REPORT_LEFT_LISTED)) {
        overflow_write(r, object, line);
    } else {
        ++*listed;
        json_array_append(list->notes, line);
        if (!is_note)
            json_array_append(list->skipped, object);
    }
    pthread_mutex_unlock(&r->lock);
}

void import_report_close(struct import_report *r, json_t *notes)
{
    AUTO_BUF b = {};
    if (r->file)
        fclose(r->file);
    r->file = NULL;
    pthread_mutex_destroy(&r->lock);
    if (r->overflowed == 0)
        return;
    buf_printf(&b, "%llu more entries were written to %s%s%s", (unsigned long long)r->overflowed, r->path,
               r->path[0] && r->file_failed ? " and " : "", r->file_failed ? "standard error" : "");
    json_array_append_new(notes, escaped(buf_slice(&b)));
}
