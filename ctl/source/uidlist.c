#include "ctl/source/uidlist.h"

#include "base/split.h"
#include "protocol/backend.h"

struct slice list_line_take(struct slice *rest)
{
    (void)slice_iskip(rest, "\xef\xbb\xbf");
    const struct slice line = split_next(rest, '\n');
    return line.n && line.p[line.n - 1] == '\r' ? slice_first(line, line.n - 1) : line;
}

static struct slice word_take(struct slice *line)
{
    slice_take(line, slice_span(*line, " "));
    return slice_take(line, slice_find(*line, ' '));
}

static uint32_t number(struct slice text)
{
    return (uint32_t)slice_u64_or(text, UINT32_MAX, 0);
}

/* ---- dovecot-uidlist ---- */

bool uidlist_begin(struct uidlist *u, struct slice text)
{
    *u = (struct uidlist){.rest = text};
    struct slice line = list_line_take(&u->rest);
    u->version = number(word_take(&line));
    if (u->version == 1) {
        u->uidvalidity = number(word_take(&line));
        u->uidnext = number(word_take(&line));
    }
    for (struct slice word; u->version == 3 && (word = word_take(&line)).n;) {
        struct slice value = slice_from(word, 1);
        if (word.p[0] == 'V')
            u->uidvalidity = number(value);
        else if (word.p[0] == 'N')
            u->uidnext = number(value);
        else if (word.p[0] == 'P')
            u->uidl_format = value;
    }
    return u->uidvalidity && u->uidnext;
}

static struct slice base_of(struct slice file)
{
    return slice_first(file, slice_find(file, ':'));
}

/* The fields before ":" are a letter and a value each. */
static struct slice fields_take(struct slice line, struct uidlist_entry *e)
{
    for (;;) {
        line = slice_from(line, slice_span(line, " "));
        if (line.n == 0 || line.p[0] == ':')
            return slice_from(line, line.n ? 1 : 0);
        struct slice word = word_take(&line);
        if (word.p[0] == 'P') {
            e->has_uidl = true;
            e->uidl = slice_from(word, 1);
        }
    }
}

static bool entry_read(const struct uidlist *u, struct slice line, struct uidlist_entry *e)
{
    *e = (struct uidlist_entry){.uid = number(word_take(&line))};
    e->file = base_of(u->version == 3 ? fields_take(line, e) : word_take(&line));
    return e->uid && e->uid < UINT32_MAX && e->file.n;
}

bool uidlist_next(struct uidlist *u, struct uidlist_entry *e)
{
    while (u->rest.n)
        if (entry_read(u, list_line_take(&u->rest), e))
            return true;
    return false;
}

/* ---- dovecot-keywords ---- */

void keywords_parse(struct slice text, struct slice names[UIDLIST_KEYWORDS])
{
    for (unsigned i = 0; i < UIDLIST_KEYWORDS; i++)
        names[i] = slice_make(NULL, 0);
    while (text.n) {
        struct slice line = list_line_take(&text), place = word_take(&line);
        uint64_t n;
        if (slice_u64(place, UIDLIST_KEYWORDS - 1, &n) == 0)
            names[n] = slice_trim(line);
    }
}

/* ---- subscriptions ---- */

void subscriptions_begin(struct subscriptions *s, struct slice text)
{
    s->rest = text;
    s->levels = slice_eq(list_line_take(&s->rest), SLICE_LITERAL("V\t2"));
    if (!s->levels)
        s->rest = text;
}

/* What a control character within a level is written as, behind an octet of 1 (Dovecot's strescape.h). */
static uint8_t unescaped(uint8_t c)
{
    return c == '1' ? 1 : c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : c;
}

static void levels_read(struct slice line, struct buf *name)
{
    for (size_t i = 0; i < line.n; i++) {
        if (line.p[i] == 1 && i + 1 < line.n)
            buf_append_byte(name, unescaped(line.p[++i]));
        else
            buf_append_byte(name, line.p[i] == '\t' ? '/' : line.p[i]);
    }
}

bool subscriptions_next(struct subscriptions *s, struct buf *name)
{
    buf_clear(name);
    while (s->rest.n && buf_len(name) == 0) {
        struct slice line = list_line_take(&s->rest);
        if (s->levels)
            levels_read(line, name);
        else
            buf_append_slice(name, line);
    }
    return buf_len(name) > 0;
}

/* ---- names of files ---- */

/* Where ":2," starts, or file.n. File systems that allow no colon have "!" or ";", or a private-use character (SMB, Cygwin). */
static size_t info_find(struct slice file, size_t *length_r)
{
    static const char *const separators[] = {":2,", "!2,", ";2,",
                                             "\xef\x80\xa2"
                                             "2,",
                                             "\xef\x80\xba"
                                             "2,"};
    for (size_t i = 0; i < sizeof separators / sizeof separators[0] && file.n; i++) {
        *length_r = strlen(separators[i]);
        const uint8_t *at = memmem(file.p, file.n, separators[i], *length_r);
        if (at)
            return (size_t)(at - file.p);
    }
    *length_r = 0;
    return file.n;
}

struct slice maildir_base(struct slice file)
{
    size_t length;
    return slice_first(file, info_find(base_of(file), &length));
}

static void letters_read(const char *info, struct maildir_name *n)
{
    static const struct {
        char letter;
        uint32_t flag;
    } letters[] = {{'S', FLAG_SEEN}, {'R', FLAG_ANSWERED}, {'F', FLAG_FLAGGED}, {'T', FLAG_DELETED}, {'D', FLAG_DRAFT}};
    for (; *info && *info != ',' && *info != '.'; info++) {
        for (size_t i = 0; i < sizeof letters / sizeof letters[0]; i++)
            if (*info == letters[i].letter)
                n->flags |= letters[i].flag;
        n->is_forwarded |= *info == 'P';
        if (*info >= 'a' && *info <= 'z')
            n->keywords |= 1u << (*info - 'a');
    }
}

struct maildir_name maildir_name_parse(const char *file)
{
    struct slice whole = slice_str(file);
    struct maildir_name n = {.base = maildir_base(whole)};
    size_t length, at = info_find(whole, &length);
    const uint8_t *uid = n.base.n ? memmem(n.base.p, n.base.n, ",U=", 3) : NULL;
    if (uid) {
        struct slice value = slice_from(n.base, (size_t)(uid - n.base.p) + 3);
        n.sync_uid = number(slice_first(value, slice_find(value, ',')));
    }
    if (strspn(file, "0123456789") >= 9)
        n.time_ms = (int64_t)number(slice_first(whole, strspn(file, "0123456789"))) * 1000;
    n.has_info = at < whole.n;
    if (n.has_info)
        letters_read(file + at + length, &n);
    return n;
}
