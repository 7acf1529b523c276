/* An mbox file as a source (RFC 4155; docs/guide/import-files.md). One pass builds an index, and each message is then read on its
 * own, so memory does not grow with the size of the file.
 *
 *   mbox_file ──► mbox_index ──(Google Takeout)──► takeout
 *       └─────────────┴──► mbox_text, status_fields, line_ends ──► the message */
#include "ctl/source/mbox.h"

#include "ctl/source/export_marks.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/files.h"
#include "ctl/source/line_ends.h"
#include "ctl/source/mbox_separator.h"
#include "ctl/source/mbox_text.h"
#include "ctl/source/message_date.h"
#include "ctl/source/status_fields.h"
#include "ctl/source/takeout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Messages with the same keywords share one set. */
struct shared_keywords {
    struct keyword_set *set;
    unsigned selection; /* during which it is valid */
};

struct mbox {
    struct source s; /* first */
    const char *path;
    struct mbox_file file;
    struct mbox_index index;
    bool is_indexed;
    struct takeout takeout;
    const struct takeout_mailbox *selected; /* NULL: the whole file */
    unsigned selection;                     /* counts the selects */
    struct shared_keywords *keywords;       /* by mbox_entry.tags */
    bool has_noted_undated, has_noted_zone;
    struct buf place;
};

static struct mbox *mbox_of(struct source *s)
{
    return (struct mbox *)(void *)s;
}

/* Valid until the next call. */
static const char *place_of(struct mbox *m, uint32_t line)
{
    if (line == 0)
        return m->path;
    buf_truncate(&m->place, 0);
    buf_printf(&m->place, "%s, line %u", m->path, line);
    return buf_terminate(&m->place);
}

/* ---- listing ---- */

static int index_build(struct mbox *m, struct err_detail *e)
{
    struct err_detail why;
    _Atomic uint64_t *progress = m->s.config.scanned;
    int rc = mbox_file_load(&m->file, progress, &why);
    if (rc == 0)
        rc = mbox_index_build(&m->index, &m->file, progress, &why);
    m->is_indexed = rc == 0;
    if (rc)
        mbox_index_close(&m->index);
    return rc ? err_set(e, rc, "%s: %s", m->path, why.text) : 0;
}

static const struct mbox_entry *entry_of(const struct mbox *m, size_t position)
{
    return &m->index.entry[m->selected ? m->selected->entry[position] : position];
}

static void message_add(struct mbox *m, const struct mbox_entry *entry)
{
    struct source_message *message = source_message_add(&m->s, entry->uid);
    struct shared_keywords *shared = &m->keywords[entry->tags];
    message->flags = entry->flags;
    if (shared->selection != m->selection) {
        struct slice words = m->index.tags.text[entry->tags];
        for (struct slice word = slice_word(&words); word.n; word = slice_word(&words))
            source_keyword(&m->s, message, word);
        *shared = (struct shared_keywords){message->keywords, m->selection};
    }
    message->keywords = shared->set;
}

static int mbox_select(struct source *s, const struct source_mailbox *box, struct err_detail *e)
{
    struct mbox *m = mbox_of(s);
    int rc = m->is_indexed ? 0 : index_build(m, e);
    if (rc)
        return rc;
    if (m->selection++ == 0) {
        m->keywords = mem_zalloc(((size_t)m->index.tags.n + 1) * sizeof *m->keywords);
        for (size_t i = 0; i < m->index.finding_n; i++) {
            const struct mbox_finding *f = &m->index.finding[i];
            source_report(&s->config, f->event, place_of(m, f->line), f->why);
        }
    }
    m->selected = m->takeout.mailbox ? &m->takeout.mailbox[strtoul(box->where, NULL, 10)] : NULL;
    s->uidvalidity = m->index.uidvalidity;
    s->uidnext = m->index.uidnext;
    s->cut_uid = m->index.cut_uid;
    for (size_t i = 0; s->uidvalidity && i < m->index.finding_n; i++)
        s->is_incomplete |= m->index.finding[i].event == SOURCE_SKIPPED || m->index.finding[i].event == SOURCE_DEGRADED;
    for (size_t i = 0; i < (m->selected ? m->selected->entry_n : m->index.entry_n); i++)
        message_add(m, entry_of(m, i));
    return 0;
}

/* ---- reading ---- */

static const char too_large[] = "the message exceeds this node's size limit: see [limits] message_size_mb";

static int64_t arrival_ms(struct mbox *m, const struct mbox_entry *entry, struct slice raw)
{
    int64_t ms = mbox_separator_time_ms(raw);
    if (ms == 0 || mbox_separator_has_unknown_zone(raw)) {
        int64_t header_ms = message_date_ms(slice_from(raw, slice_find(raw, '\n') + 1));
        if (ms && !header_ms && !m->has_noted_zone) {
            m->has_noted_zone = true;
            source_report(&m->s.config, SOURCE_NOTE, place_of(m, entry->line),
                          "unknown time zone, and no date in the header: this time and others like it are read as UTC");
        }
        ms = header_ms ? header_ms : ms;
    }
    if (ms == 0 && !m->has_noted_undated)
        source_report(&m->s.config, SOURCE_NOTE, place_of(m, entry->line),
                      "this message has no date: it and any others without one get the file's modification time");
    m->has_noted_undated |= ms == 0;
    return ms ? ms : m->file.mtime_ms;
}

/* Appends the entry with its "From " line to raw. Returns NULL, or why it cannot be read. */
static const char *entry_read(struct mbox *m, const struct mbox_entry *entry, struct buf *raw)
{
    /* The "From " line and the status fields do not count, so the exact test comes later. */
    if (entry->size == UINT32_MAX ||
        (entry->size > MBOX_HEAD_MAX && entry->size - MBOX_HEAD_MAX > m->s.config.message_max))
        return too_large;
    m->file.error = 0;
    buf_reserve(raw, (size_t)entry->size + entry->size / 8); /* with room for the CRs: growing would hold two copies */
    if (mbox_file_read(&m->file, entry->at, entry->size, raw) && mbox_is_from_line(buf_slice(raw)))
        return NULL;
    return m->file.error ? strerror(m->file.error) : "the file changed during the import: run the import again";
}

static int message_read(struct mbox *m, size_t position, source_each *each, void *arg)
{
    const struct mbox_entry *entry = entry_of(m, position);
    AUTO_BUF message = {};
    struct body_hash earlier;
    struct source_text text = {.error = entry_read(m, entry, &message)};
    if (!text.error) {
        text.time_ms = arrival_ms(m, entry, buf_slice(&message));
        buf_consume(&message, slice_first(buf_slice(&message), slice_find(buf_slice(&message), '\n') + 1).n);
        earlier = mbox_text_earlier_hash(buf_slice(&message));
        text.earlier = &earlier;
        if (!entry->is_counted)
            mbox_text_unquote(&message);
        status_fields_strip(&message, m->index.kinds);
        export_fields_unescape(&message);
        line_ends_convert_in_place(&message);
    }
    if (!text.error && buf_len(&message) > m->s.config.message_max)
        text.error = too_large;
    if (!text.error)
        text.octets = buf_slice(&message);
    text.origin = place_of(m, entry->line);
    return each(arg, &m->s.message[position], &text);
}

static int mbox_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *)
{
    int rc = 0;
    for (size_t i = first; i < first + n && rc == 0; i++)
        rc = message_read(mbox_of(s), i, each, arg);
    return rc;
}

/* ---- opening ---- */

static void mbox_close(struct source *s)
{
    struct mbox *m = mbox_of(s);
    mbox_file_close(&m->file);
    close(m->file.fd);
    mbox_index_close(&m->index);
    takeout_close(&m->takeout);
    mem_free(m->keywords);
    buf_close(&m->place);
    mem_free(m);
}

bool mbox_detect(int fd)
{
    struct mbox_file file;
    AUTO_BUF head = {};
    return !mbox_file_init(&file, fd, &head) && mbox_separator_is_first(buf_slice(&head));
}

/* Why a file with this start is not an mbox file; NULL if it is one. */
static const char *head_refusal(const struct mbox_file *file, struct slice head)
{
    struct slice two = slice_first(head, 2);
    if (head.n == 0)
        return file->start < MBOX_HEAD_MAX ? NULL : "not an mbox file: it starts with 64 KiB of white space";
    if (mbox_separator_is_first(head))
        return NULL;
    if (slice_eq(two, SLICE_LITERAL("\xff\xfe")) || slice_eq(two, SLICE_LITERAL("\xfe\xff")) ||
        slice_eq(two, SLICE_LITERAL("F\0")) || slice_eq(two, SLICE_LITERAL("\0F")))
        return "the file is in UTF-16: convert it with iconv -f UTF-16 -t UTF-8";
    if (slice_eq(slice_first(slice_from(head, 257), 5), SLICE_LITERAL("ustar")))
        return "a tar archive: extract it and import its contents";
    if (slice_eq(slice_first(head, 4), SLICE_LITERAL("!BDN")))
        return "an Outlook PST file: convert it with readpst and import the result";
    return file->damage ? file->damage : "not an mbox file: it does not start with a \"From \" line and a header";
}

static int takeout_open(struct mbox *m, struct slice name, struct err_detail *e)
{
    int rc = index_build(m, e);
    if (rc)
        return rc;
    takeout_sort(&m->takeout, &m->index, name);
    for (uint32_t i = 0; i < m->takeout.names.n; i++) {
        char number[16];
        snprintf(number, sizeof number, "%u", i);
        struct source_mailbox *box = source_mailbox_add(&m->s, number, m->takeout.names.text[i]);
        box->use = m->takeout.mailbox[i].use;
        box->subscribed = true;
    }
    return 0;
}

/* Keeps the old server from rewriting the file. False if a writer holds its lock for too long, as the file's owner can. A file
 * system without locks is no reason to refuse the file. */
static bool lock_take(int fd, unsigned wait_s)
{
    enum { TRIES_PER_S = 20 };
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    for (unsigned tries = 0; fcntl(fd, F_OFD_SETLK, &lock) != 0 && (errno == EAGAIN || errno == EACCES); tries++) {
        if (tries == wait_s * TRIES_PER_S)
            return false;
        usleep(1000000 / TRIES_PER_S);
    }
    return true;
}

int mbox_open_fd(const struct source_config *c, int fd, const char *path, struct slice name, struct source **s_r,
                 struct err_detail *e)
{
    static const struct source_ops ops = {.select = mbox_select, .read = mbox_read, .close = mbox_close};
    struct mbox *m = mem_zalloc(sizeof *m);
    struct buf head = {0};
    int rc = 0;
    *s_r = &m->s;
    m->s.ops = &ops;
    m->s.config = *c;
    m->path = arena_str(&m->s.names, slice_str(path));
    bool is_readable = lock_take(fd, c->lock_wait_s);
    const char *why = mbox_file_init(&m->file, fd, &head);
    why = why ? why : head_refusal(&m->file, buf_slice(&head));
    m->index.kinds = mbox_index_kinds(buf_slice(&head));
    buf_close(&head);
    if (!is_readable)
        rc = err_set(e, ERR_BUSY, "%s: another process has locked the file: stop that process, or import a copy", path);
    else if (why)
        rc = err_set(e, ERR_INVALID, "%s: %s", path, why);
    else if (m->index.kinds & STATUS_GMAIL)
        rc = takeout_open(m, name, e);
    else
        source_mailbox_add(&m->s, "", name)->subscribed = true;
    if (rc)
        source_close(s_r);
    return rc;
}

/* ---- the mailbox of a file that is imported on its own ---- */

/* Takes the last component off a path. */
static struct slice level_take(struct slice *path)
{
    size_t at = path->n;
    while (at > 0 && path->p[at - 1] != '/')
        at--;
    struct slice level = slice_from(*path, at);
    while (at > 0 && path->p[at - 1] == '/')
        at--;
    *path = slice_first(*path, at);
    return level;
}

static bool is_in(const char *path, const char *directory)
{
    return strncmp(path, directory, strlen(directory)) == 0;
}

/* Where mail is delivered, or read from there (mail, mutt, Pine): by its directory, its own name or the user's. */
static bool is_inbox(const struct source_config *c, struct slice name)
{
    struct slice user = slice_str(c->account);
    return is_in(c->from, "/var/mail/") || is_in(c->from, "/var/spool/mail/") ||
           slice_ieq(name, SLICE_LITERAL("inbox")) || slice_ieq(name, SLICE_LITERAL("mbox")) || slice_ieq(name, user) ||
           slice_ieq(name, slice_first(user, slice_find(user, '@')));
}

/* Thunderbird keeps the subfolders of Name in Name.sbd. */
static void parents_append(struct slice path, struct buf *out)
{
    struct slice directory = level_take(&path);
    if (!suffix_cut(&directory, ".sbd"))
        return;
    parents_append(path, out);
    buf_append_slice(out, directory);
    buf_append_byte(out, '/');
}

static void mailbox_name(const struct source_config *c, struct buf *out)
{
    struct slice path = slice_str(c->from), name = level_take(&path), above = path, directory = level_take(&above);
    (void)(suffix_cut(&name, ".gz") || suffix_cut(&name, ".zst") || suffix_cut(&name, ".lz4"));
    if (slice_ieq(name, SLICE_LITERAL("mbox")) && suffix_cut(&directory, ".mbox")) /* Apple Mail */
        name = directory;
    else
        suffix_cut(&name, ".mbox");
    parents_append(path, out);
    buf_append_slice(out, buf_len(out) == 0 && is_inbox(c, name) ? SLICE_LITERAL("INBOX") : name);
}

int mbox_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    AUTO_BUF name = {};
    int fd = path_open(c->from, O_RDONLY | O_NONBLOCK);
    if (fd < 0)
        return errno == ELOOP ? source_link_refuse(c, e) : err_set(e, ERR_DENIED, "%s: %s", c->from, strerror(errno));
    mailbox_name(c, &name);
    return mbox_open_fd(c, fd, c->from, buf_slice(&name), s_r, e);
}
