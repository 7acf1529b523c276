#include "ctl/source/mbox_index.h"

#include "base/format.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/mbox_separator.h"
#include "ctl/source/status_fields.h"
#include "protocol/backend.h"

enum {
    WINDOW_SIZE = 1 << 18,
    HEADER_MAX = 1 << 20, /* bytes that are searched for status fields */
    UID_SLACK = 1 << 16,  /* how far X-IMAPbase may lag; a larger X-UID is taken for the sender's */
    /* An IMAP server serves all other fields as part of the message. */
    IMAP_FILE_KINDS = STATUS_MBOX | STATUS_LENGTH,
};

struct scan {
    struct mbox_index *x;
    struct mbox_file *f;
    _Atomic uint64_t *progress;
    bool failed; /* a read was short */

    uint64_t at; /* the start of the next line */
    uint32_t line;
    size_t empty_n;          /* the length of the previous line if it was empty, else 0 */
    bool has_line_end;       /* the previous line */
    struct buf window;       /* the file from `at` on */
    struct buf header;       /* of the current message */
    struct buf probe;        /* where its Content-Length points */
    bool splits_at_doubtful; /* the file's first "From " line is of that form */
    bool has_wrong_length;   /* in any message so far */

    uint32_t base_uid, last_uid; /* the last one in use according to X-IMAPbase; that of the previous message */
    uint32_t last_stored_uid;    /* the last one that came from X-UID */
    uint32_t disorder_line;      /* of the first message that makes the UIDs unusable; 0: none */
};

void mbox_index_note(struct mbox_index *x, enum source_event event, uint32_t line, const char *format, ...)
{
    char why[512];
    FORMAT_ARGUMENTS(why, format);
    ARRAY_GROW(x->finding, x->finding_n, x->finding_cap, 16);
    uint32_t reason = string_pool_add(&x->reasons, slice_str(why));
    x->finding[x->finding_n++] = (struct mbox_finding){event, line, (const char *)x->reasons.text[reason].p};
}

/* ---- lines ---- */

/* At least MBOX_LOOKAHEAD bytes from s->at on, or all that are left. */
static struct slice peek(struct scan *s)
{
    uint64_t end = s->at + buf_len(&s->window);
    if (buf_len(&s->window) < MBOX_LOOKAHEAD && end < s->f->size && !s->failed) {
        size_t n = s->f->size - end < WINDOW_SIZE ? (size_t)(s->f->size - end) : WINDOW_SIZE;
        s->failed = !mbox_file_read(s->f, end, n, &s->window);
        if (s->progress)
            atomic_fetch_add(s->progress, n);
    }
    return buf_slice(&s->window);
}

/* The length of the line end that `rest` starts with, or 0. */
static size_t line_end_length(struct slice rest)
{
    size_t crs = 0;
    while (crs < 2 && crs < rest.n && rest.p[crs] == '\r')
        crs++;
    return crs < rest.n && rest.p[crs] == '\n' ? crs + 1 : 0;
}

/* Passes a line of any length. `copy` may be NULL. */
static void line_pass(struct scan *s, struct buf *copy)
{
    struct slice rest = peek(s);
    s->empty_n = line_end_length(rest);
    s->has_line_end = false;
    s->line++;
    while (rest.n) {
        struct slice piece = slice_first(rest, slice_find(rest, '\n') + 1);
        if (copy && buf_len(copy) < HEADER_MAX)
            buf_append_slice(copy, piece);
        s->has_line_end = piece.p[piece.n - 1] == '\n';
        s->at += piece.n;
        buf_consume(&s->window, piece.n);
        if (s->has_line_end)
            break;
        rest = peek(s);
    }
}

static bool is_message_end(struct scan *s)
{
    struct slice rest = peek(s);
    /* An IMAP server's file has only full separators, and a bare "From" in a message is not quoted. */
    if (s->x->kinds == IMAP_FILE_KINDS && rest.n > 4 && memcmp(rest.p, "From", 4) == 0 && rest.p[4] != ' ')
        return false;
    enum mbox_separator kind = mbox_separator_check(rest, s->empty_n > 0);
    if (kind == MBOX_DOUBTFUL && !s->splits_at_doubtful)
        mbox_index_note(s->x, SOURCE_NOTE, s->line,
                        "this \"From \" line is not a standard separator, so it and the lines after it are imported as "
                        "part of the preceding message");
    if (kind == MBOX_TEXT && mbox_separator_is_inside(rest))
        mbox_index_note(s->x, SOURCE_NOTE, s->line,
                        "another message seems to start in the middle of this line, and is imported as part of the "
                        "preceding one: to separate them, insert a line break before \"From \"");
    return rest.n == 0 || kind == MBOX_SEPARATOR || (kind == MBOX_DOUBTFUL && s->splits_at_doubtful);
}

/* ---- bodies ---- */

/* Where the next message starts if the body ends at `end`, which is not before s->at. 0 if none starts there. */
static uint64_t next_after(struct scan *s, uint64_t end)
{
    if (end > s->f->size)
        return 0;
    uint64_t left = s->f->size - end;
    buf_truncate(&s->probe, 0);
    if (!mbox_file_read(s->f, end - 1, 1 + (left < MBOX_LOOKAHEAD ? (size_t)left : MBOX_LOOKAHEAD), &s->probe))
        return 0;
    struct slice probe = buf_slice(&s->probe);
    if (probe.n == 0)
        return 0;
    size_t at = 1;
    for (int lines = 0; lines < 2; lines++) /* the end of an incomplete last line, and the empty line */
        at += line_end_length(slice_from(probe, at));
    bool starts = probe.p[at - 1] == '\n' && mbox_separator_check(slice_from(probe, at), true) == MBOX_SEPARATOR;
    return starts || at == probe.n ? end - 1 + at : 0;
}

/* A Content-Length that a sender wrote can span other messages by chance or by design. Returns whether the body has
 * an unquoted "From " line. */
static bool counted_body_pass(struct scan *s, uint64_t next)
{
    bool is_noted = false, has_from_line = false;
    while (s->at < next && peek(s).n) {
        has_from_line |= slice_eq(slice_first(peek(s), 5), SLICE_LITERAL("From "));
        if (!is_noted && s->empty_n && mbox_separator_check(peek(s), true) == MBOX_SEPARATOR) {
            mbox_index_note(s->x, SOURCE_NOTE, s->line,
                            "this \"From \" line is imported as part of the preceding message, whose Content-Length "
                            "includes it");
            is_noted = true;
        }
        line_pass(s, NULL);
    }
    return has_from_line;
}

/* Returns the end of the message. */
static uint64_t body_pass(struct scan *s, const struct status_fields *fields, struct mbox_entry *m)
{
    /* Thunderbird and Takeout write no Content-Length, so there it is the sender's. */
    bool has_length = fields->has_length && !fields->is_mozilla && !fields->is_gmail && s->empty_n > 0;
    uint64_t end = s->at + fields->length, next = has_length ? next_after(s, end) : 0;
    if (next) {
        /* mutt adds Content-Length and Lines to delivered mail, and leaves its quoting as it is. */
        bool has_from_line = counted_body_pass(s, next);
        m->is_counted = has_from_line || !fields->has_lines || s->x->kinds == IMAP_FILE_KINDS;
        return end;
    }
    while (!is_message_end(s))
        line_pass(s, NULL);
    bool is_last = s->at == s->f->size && !s->f->damage;
    if (is_last && has_length && end > s->at && !s->empty_n && !s->has_wrong_length)
        mbox_index_note(s->x, SOURCE_DEGRADED, m->line,
                        "the file is truncated: the last message is imported without its last %llu bytes",
                        (unsigned long long)(end - s->at));
    else if (is_last && !s->has_line_end)
        mbox_index_note(s->x, SOURCE_NOTE, m->line,
                        "the last message ends in the middle of a line: the file may be truncated");
    s->has_wrong_length |= has_length;
    return s->at - s->empty_n;
}

/* ---- UIDs ---- */

/* Mail that was delivered after the IMAP server last wrote the file gets the UID that the server will give it. Returns whether
 * the server has seen this message. */
static bool uid_assign(struct scan *s, uint32_t stored, struct mbox_entry *m)
{
    uint32_t highest = s->last_uid > s->base_uid ? s->last_uid : s->base_uid;
    if (s->x->uidvalidity == 0 || s->disorder_line)
        return false;
    if (stored > s->last_uid && stored <= (uint64_t)s->base_uid + UID_SLACK) {
        m->uid = s->last_uid = s->last_stored_uid = stored;
        return stored <= s->base_uid;
    }
    if ((stored > s->last_stored_uid && stored <= s->base_uid) || highest >= UINT32_MAX - 1)
        s->disorder_line = m->line;
    m->uid = s->last_uid = highest + 1;
    return false;
}

static void uids_finish(struct scan *s)
{
    struct mbox_index *x = s->x;
    if (s->disorder_line) {
        mbox_index_note(x, SOURCE_NOTE, s->disorder_line,
                        "the UIDs in the file are out of sequence, so all messages get new UIDs");
        x->uidvalidity = 0;
        for (size_t i = 0; i < x->entry_n; i++)
            x->entry[i].uid = 0;
    } else if (x->uidvalidity) {
        x->cut_uid = s->last_stored_uid + 1;
        x->uidnext = (s->last_uid > s->base_uid ? s->last_uid : s->base_uid) + 1;
    }
}

/* ---- messages ---- */

static void entry_add(struct scan *s, const struct status_fields *fields, struct mbox_entry *m)
{
    struct mbox_index *x = s->x;
    bool is_confirmed = uid_assign(s, fields->uid, m);
    m->flags = (fields->flags | (fields->claims_deleted && is_confirmed ? FLAG_DELETED : 0U)) & 0x3f;
    if (fields->claims_deleted && !is_confirmed)
        mbox_index_note(x, SOURCE_NOTE, m->line,
                        "imported as not deleted: the field that marks it as deleted may be the sender's");
    if (!starts_with_field(buf_slice(&s->header)) && !slice_istarts(buf_slice(&s->header), SLICE_LITERAL(">From ")))
        mbox_index_note(x, SOURCE_NOTE, m->line,
                        "no header follows this \"From \" line: the text after it is imported as a message of its own");
    if (fields->has_invalid_keyword)
        mbox_index_note(x, SOURCE_NOTE, m->line, "imported without a keyword that is not valid in IMAP");
    m->is_gmail = fields->is_gmail;
    m->tags = string_pool_add(&x->tags, fields->is_gmail ? fields->labels : buf_slice(&fields->keywords));
    ARRAY_GROW(x->entry, x->entry_n, x->entry_cap, 256);
    x->entry[x->entry_n++] = *m;
}

static void message_scan(struct scan *s)
{
    struct mbox_entry m = {.at = s->at & (((uint64_t)1 << 56) - 1), .line = s->line};
    struct status_fields fields;
    bool is_first = s->at == s->f->start;
    line_pass(s, NULL);
    uint64_t text_at = s->at;
    buf_truncate(&s->header, 0);
    while (!s->empty_n && !is_message_end(s))
        line_pass(s, &s->header);
    status_fields_read(buf_slice(&s->header), s->x->kinds, &fields);
    uint64_t end = body_pass(s, &fields, &m);
    m.size = end - m.at < UINT32_MAX ? (uint32_t)(end - m.at) : UINT32_MAX;
    if (is_first && s->x->kinds == IMAP_FILE_KINDS) {
        s->x->uidvalidity = fields.uidvalidity;
        s->base_uid = fields.last_uid;
    }
    if (s->at == s->f->size && s->f->damage)
        mbox_index_note(s->x, SOURCE_SKIPPED, m.line, "%s: this message and any after it are not imported",
                        s->f->damage);
    else if (fields.is_expunged)
        mbox_index_note(s->x, SOURCE_DELETED, m.line, "deleted in Thunderbird");
    else if (end == text_at)
        mbox_index_note(s->x, SOURCE_NOTE, m.line, "no message follows this \"From \" line");
    else if (!is_first || !fields.is_placeholder)
        entry_add(s, &fields, &m);
    status_fields_close(&fields);
}

unsigned mbox_index_kinds(struct slice head)
{
    struct status_fields first;
    status_fields_read(slice_from(head, slice_find(head, '\n') + 1), STATUS_CLIENTS | STATUS_GMAIL, &first);
    status_fields_close(&first);
    if (first.uidvalidity && (first.uid || !first.is_mozilla))
        return IMAP_FILE_KINDS;
    return STATUS_CLIENTS | STATUS_LENGTH | (first.is_gmail && !first.is_mozilla ? STATUS_GMAIL : 0U);
}

int mbox_index_build(struct mbox_index *x, struct mbox_file *f, _Atomic uint64_t *progress, struct err_detail *e)
{
    struct scan s = {.x = x, .f = f, .progress = progress, .at = f->start, .line = f->line};
    s.splits_at_doubtful = mbox_separator_check(peek(&s), true) != MBOX_SEPARATOR;
    while (peek(&s).n)
        message_scan(&s);
    uids_finish(&s);
    buf_close(&s.window);
    buf_close(&s.header);
    buf_close(&s.probe);
    if (s.failed || f->error)
        return err_set(e, ERR_IO, "%s", f->error ? strerror(f->error) : "the file shrank while it was being read");
    return 0;
}

void mbox_index_close(struct mbox_index *x)
{
    mem_free(x->entry);
    mem_free(x->finding);
    string_pool_close(&x->tags);
    string_pool_close(&x->reasons);
    *x = (struct mbox_index){.kinds = x->kinds};
}
