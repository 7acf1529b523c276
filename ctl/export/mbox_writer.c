/* mboxrd files (RFC 4155), with UIDs and flags in the header fields that Dovecot and UW-IMAP use. */
#include "ctl/export/file_names.h"
#include "ctl/export/format.h"
#include "protocol/backend.h"

#include <time.h>

enum { FOLD_AFTER = 70 };

static void separator_write(int64_t ms, struct buf *out)
{
    char date[64];
    struct tm tm = {0};
    time_t seconds = (time_t)(ms / 1000);
    gmtime_r(&seconds, &tm);
    size_t n = strftime(date, sizeof date, "%a %b %e %H:%M:%S %Y", &tm);
    buf_printf(out, "From MAILER-DAEMON %.*s\n", (int)n, date);
}

/* Returns false for a keyword that the field cannot hold: readers take a comma for a separator. */
static bool keyword_write(const json_t *name, size_t *line_start, struct buf *out)
{
    const char *text = json_string_value(name);
    if (!text || strchr(text, ','))
        return false;
    if (buf_len(out) - *line_start > FOLD_AFTER) {
        buf_append_byte(out, '\n');
        *line_start = buf_len(out);
    }
    buf_printf(out, " %s", text);
    return true;
}

/* UIDVALIDITY, the last UID and the mailbox's keywords, in the first message of the file. */
static void base_write(struct archive *a, const char *field, const json_t *keyword_names)
{
    size_t line_start = buf_len(&a->out);
    buf_printf(&a->out, "%s: %llu ", field, (unsigned long long)a->current->uidvalidity);
    a->current->uidnext_at = buf_len(&a->out);
    buf_printf(&a->out, "%010llu", (unsigned long long)a->current->uidnext - 1);
    for (size_t i = 0; i < json_array_size(keyword_names); i++)
        keyword_write(json_array_get(keyword_names, i), &line_start, &a->out);
    buf_append_byte(&a->out, '\n');
}

static void keywords_write(struct archive *a, const struct archive_message *m)
{
    size_t line_start = buf_len(&a->out);
    buf_append_str(&a->out, "X-Keywords:");
    for (size_t i = 0; i < json_array_size(m->keywords); i++) {
        size_t position = (size_t)json_integer_value(json_array_get(m->keywords, i));
        a->lacks_keyword |= !keyword_write(json_array_get(m->keyword_names, position), &line_start, &a->out);
    }
    buf_append_byte(&a->out, '\n');
}

static int mbox_begin(struct archive *a, const struct archive_message *m)
{
    separator_write(m->received_ms, &a->out);
    if (a->current->length == 0) /* first: Dovecot ignores an X-UID that precedes it */
        base_write(a, "X-IMAPbase", m->keyword_names);
    buf_printf(&a->out, "X-UID: %u\n", m->uid);
    if (json_array_size(m->keywords))
        keywords_write(a, m);
    if (m->flags & (FLAG_ANSWERED | FLAG_FLAGGED | FLAG_DRAFT | FLAG_DELETED))
        buf_printf(&a->out, "X-Status: %s%s%s%s\n", m->flags & FLAG_ANSWERED ? "A" : "",
                   m->flags & FLAG_FLAGGED ? "F" : "", m->flags & FLAG_DRAFT ? "T" : "",
                   m->flags & FLAG_DELETED ? "D" : "");
    buf_printf(&a->out, "Status: %sO\n", m->flags & FLAG_SEEN ? "R" : "");
    return 0;
}

static int mbox_write(struct archive *a, struct slice bytes)
{
    mbox_quoter_feed(&a->quoter, bytes, &a->out);
    return archive_append(a);
}

static int mbox_end(struct archive *a)
{
    a->current->altered += !mbox_quoter_end(&a->quoter, &a->out);
    return archive_append(a);
}

static void mbox_discard(struct archive *a)
{
    mbox_quoter_end(&a->quoter, &a->out);
}

/* An empty mailbox keeps its UIDVALIDITY in a pseudo-message, which IMAP servers and mailctl import hide. */
static int mbox_close(struct archive *a)
{
    if (a->current->length)
        return 0;
    separator_write((int64_t)time(NULL) * 1000, &a->out);
    base_write(a, "X-IMAP", NULL);
    buf_append_str(&a->out, "From: Mail System Internal Data <MAILER-DAEMON@localhost>\n"
                            "Subject: DON'T DELETE THIS MESSAGE -- FOLDER INTERNAL DATA\n"
                            "Status: RO\n\n"
                            "This is not a real message. It records the UIDs of an empty mailbox.\n\n");
    return archive_append(a);
}

const struct archive_format archive_mbox = {.name = "mbox",
                                            .directory = "mail",
                                            .subscriptions_file = ".subscriptions",
                                            .path_write = mbox_path_write,
                                            .separator = '/',
                                            .uidnext_less = 1,
                                            .begin = mbox_begin,
                                            .write = mbox_write,
                                            .end = mbox_end,
                                            .discard = mbox_discard,
                                            .close = mbox_close};
