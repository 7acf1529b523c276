/* Files that hold one message each: .eml, Apple Mail's .emlx, MH, and the files of a Maildir. */
#include "ctl/source/decompress.h"
#include "ctl/source/emlx.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/line_ends.h"
#include "ctl/source/message_date.h"
#include "ctl/source/tree.h"

#include <stdlib.h>

enum { HEADER_MAX = 1 << 16 }; /* searched for flags and dates while a folder is listed */

static const char *read_error(int rc)
{
    return rc == ERR_TOOBIG   ? "the message exceeds this node's size limit: see [limits] message_size_mb"
           : rc == ERR_DENIED ? "not a regular file, or permission denied"
                              : "cannot read the message file";
}

/* Narrows *text to the message. Returns an error text, or NULL. */
static const char *emlx_unwrap(const char *path, struct slice *text, struct emlx *emlx_r)
{
    static const struct slice detached = {(const uint8_t *)"\nX-Apple-Content-Length:", 24};
    if (!emlx_parse(*text, emlx_r))
        return "the .emlx file is truncated, or does not start with its length";
    *text = emlx_r->message;
    if (strstr(path, ".partial.emlx") && memmem(text->p, text->n, detached.p, detached.n))
        return "Apple Mail keeps this message's attachments elsewhere: export the mailbox with Mailbox > Export "
               "Mailbox";
    return NULL;
}

static void emlx_apply(const struct emlx *emlx, struct message_file *f)
{
    f->status.flags |= emlx->flags;
    f->received_ms = emlx->received_ms;
    if (emlx->is_forwarded)
        buf_append_str(&f->status.keywords, "$Forwarded ");
    if (emlx->is_junk || emlx->is_not_junk)
        buf_append_str(&f->status.keywords, emlx->is_junk ? "$Junk " : "$NotJunk ");
}

/* Skips what editors and clients put before the header: a byte order mark, empty lines and an mbox separator. */
static struct slice preamble_skip(struct slice text, enum message_format format)
{
    if (format == MESSAGE_SAVED && slice_istarts(text, SLICE_LITERAL("\xef\xbb\xbf")))
        text = slice_from(text, 3);
    while (format == MESSAGE_SAVED && text.n && (text.p[0] == '\r' || text.p[0] == '\n'))
        text = slice_from(text, 1);
    if (slice_istarts(text, slice_str(format == MESSAGE_SAVED ? "From " : "From - ")) && !starts_with_field(text)) {
        size_t end = slice_find(text, '\n');
        text = slice_from(text, (end < text.n ? end : slice_find(text, '\r')) + 1);
    }
    return text;
}

static const char *header_error(struct slice text)
{
    if (slice_istarts(text, SLICE_LITERAL("\xff\xfe")) || slice_istarts(text, SLICE_LITERAL("\xfe\xff")))
        return "the file is in UTF-16: save the message again, or convert it with iconv";
    return text.n == 0 || starts_with_field(text) ? NULL : "not a mail message: it does not start with a header field";
}

/* Converts at most `most` bytes of the message. */
static void text_take(const char *path, struct slice text, enum message_format format, size_t most,
                      struct message_file *f)
{
    struct emlx emlx = {0};
    unsigned kinds = format == MESSAGE_SAVED ? STATUS_CLIENTS : STATUS_MOZILLA;
    if (format == MESSAGE_SAVED && name_is_emlx(path))
        f->error = emlx_unwrap(path, &text, &emlx);
    if (format != MESSAGE_PLAIN)
        text = preamble_skip(text, format);
    if (!f->error && format == MESSAGE_SAVED)
        f->error = header_error(text);
    if (f->error)
        return;
    line_ends_convert(slice_first(text, most), &f->text);
    if (format == MESSAGE_PLAIN)
        return;
    if (!emlx.message.p) { /* Apple Mail writes no such fields: they would be the sender's */
        status_fields_read(buf_slice(&f->text), kinds, &f->status);
        status_fields_strip(&f->text, kinds);
    }
    emlx_apply(&emlx, f);
}

/* Earlier releases converted every LF of a Maildir's file, and removed nothing. */
static void earlier_find(struct slice raw, struct message_file *f)
{
    AUTO_BUF text = {};
    line_ends_convert_text(raw, &text);
    f->has_earlier = slice_cmp(buf_slice(&text), buf_slice(&f->text)) != 0;
    if (f->has_earlier)
        f->earlier = body_hash_of(buf_slice(&text));
}

static bool part_read(struct tree *t, const char *path, enum message_format format, size_t most, struct message_file *f)
{
    AUTO_BUF raw = {};
    *f = (struct message_file){0};
    int rc = file_read(t->root, path, t->s.config.message_max, &raw, &f->times);
    if (most < SIZE_MAX && t->s.config.scanned)
        atomic_fetch_add(t->s.config.scanned, buf_len(&raw));
    const char *why = NULL;
    int unpacked = rc ? 0 : decompress_whole(&raw, t->s.config.message_max, &why);
    f->needs_imap = unpacked == ERR_INVALID && format != MESSAGE_SAVED;
    if (rc)
        f->error = read_error(rc);
    else if (unpacked)
        f->error = why;
    else if (raw.base)
        text_take(path, buf_slice(&raw), format, most, f);
    if (!f->error && format != MESSAGE_SAVED && most == SIZE_MAX)
        earlier_find(buf_slice(&raw), f);
    return rc != ERR_NOTFOUND;
}

bool message_file_read(struct tree *t, const char *path, enum message_format format, struct message_file *file_r)
{
    return part_read(t, path, format, SIZE_MAX, file_r);
}

void message_file_close(struct message_file *f)
{
    buf_close(&f->text);
    status_fields_close(&f->status);
}

int message_file_pass(struct tree *t, const struct source_message *m, const struct message_file *f, int64_t time_ms,
                      source_each *each, void *arg)
{
    AUTO_BUF origin = {};
    buf_printf(&origin, "%s/%s%c", t->shown, m->where, '\0');
    const struct source_text text = {.time_ms = time_ms,
                                     .octets = buf_slice(&f->text),
                                     .error = f->error,
                                     .earlier = f->has_earlier ? &f->earlier : NULL,
                                     .needs_imap = f->needs_imap,
                                     .origin = (const char *)buf_slice(&origin).p};
    return each(arg, m, &text);
}

static int64_t saved_time_ms(const struct message_file *f)
{
    int64_t ms = f->received_ms ? f->received_ms : message_date_ms(buf_slice(&f->text));
    return ms ? ms : f->times.modified_ms;
}

/* A file that cannot be read is added too, so that reading it reports the cause. Returns false if nothing was added. */
static bool add(struct tree *t, const char *path, enum message_format format, int64_t *time_ms_r)
{
    AUTO(message_file) f;
    part_read(t, path, format, HEADER_MAX, &f);
    bool is_added = !f.status.is_expunged;
    if (is_added) {
        struct source_message *m = source_message_add(&t->s, 0);
        struct slice words = buf_slice(&f.status.keywords);
        m->where = path;
        m->flags = f.status.flags;
        for (struct slice word = slice_word(&words); word.n; word = slice_word(&words))
            source_keyword(&t->s, m, word);
    } else {
        tree_report(t, SOURCE_DELETED, path, "deleted in Thunderbird");
    }
    if (f.status.has_invalid_keyword)
        tree_report(t, SOURCE_NOTE, path, "a tag is not a valid IMAP keyword: the message is imported without it");
    if (f.status.claims_deleted)
        tree_report(t, SOURCE_NOTE, path, "marked as deleted by a field that may be the sender's: it is imported");
    *time_ms_r = saved_time_ms(&f);
    return is_added;
}

void message_file_add(struct tree *t, const char *path, enum message_format format)
{
    int64_t time_ms;
    add(t, path, format, &time_ms);
}

struct dated {
    int64_t time_ms;
    struct source_message message;
};

static int by_time(const void *a, const void *b)
{
    const struct dated *x = a, *y = b;
    if (x->time_ms != y->time_ms)
        return x->time_ms < y->time_ms ? -1 : 1;
    return strverscmp(x->message.where, y->message.where);
}

/* Files are often named after their subjects, and clients expect UIDs in order of arrival. */
void message_files_select(struct tree *t, const struct folder *f)
{
    AUTO_FREE struct dated *all = mem_alloc((f->file_n + 1) * sizeof *all);
    size_t n = 0;
    for (size_t i = 0; i < f->file_n; i++)
        if (add(t, f->files[i], MESSAGE_SAVED, &all[n].time_ms)) {
            all[n].message = t->s.message[n];
            n++;
        }
    qsort(all, n, sizeof *all, by_time);
    for (size_t i = 0; i < n; i++)
        t->s.message[i] = all[i].message;
}

int message_files_read(struct tree *t, const struct source_message *m, source_each *each, void *arg)
{
    AUTO(message_file) f;
    if (!message_file_read(t, m->where, MESSAGE_SAVED, &f))
        f.error = "the file no longer exists";
    return message_file_pass(t, m, &f, saved_time_ms(&f), each, arg);
}
