/* The INI syntax of maild.conf: lines, comments and sections. The thread that loads the file. */
#include "base/file.h"
#include "node/core/config/internal.h"

#include "base/mem.h"
#include "base/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { FILE_MAX = 4 << 20 };

struct ini_reader {
    struct config *config;
    void (*each)(void *arg, const struct config_entry *entry);
    void *arg;
    char section[CONFIG_SECTION_MAX];
    char *name; /* of the section's last key; NULL: none yet */
    unsigned line, section_line;
};

static bool is_space(int32_t code)
{
    return code == '\t' || code == '\v' || code == '\f' || code == 0xa0 || (code >= 0x2000 && code <= 0x200a) ||
           code == 0x202f || code == 0x3000;
}

static bool is_zero_width(int32_t code)
{
    return code == 0xfeff || code == 0x200b || code == 0x200e || code == 0x200f || code == 0x2060;
}

/* Text that was copied from a web page or a word processor has spaces of other kinds. A byte that is not UTF-8 counts as
 * Latin-1. */
static void spaces_normalize(struct slice line, struct buf *out)
{
    while (line.n) {
        int32_t code;
        int n = utf8_step(line.p, line.n, &code);
        if (n <= 0) {
            code = line.p[0];
            n = 1;
        }
        if (is_space(code))
            buf_append_byte(out, ' ');
        else if (!is_zero_width(code))
            buf_append(out, line.p, (size_t)n);
        line = slice_from(line, (size_t)n);
    }
}

/* No comment starts between the brackets of a section name, such as [listener imap #2]. */
static struct slice comment_cut(struct slice line)
{
    line = slice_trim(line);
    size_t bracket = slice_istarts(line, SLICE_LITERAL("[")) ? slice_find(line, ']') : line.n;
    for (size_t i = bracket < line.n ? bracket : 0; i < line.n; i++)
        if ((line.p[i] == '#' || line.p[i] == ';') && (i == 0 || isspace(line.p[i - 1])))
            return slice_trim(slice_first(line, i));
    return line;
}

static size_t separator_find(struct slice line)
{
    size_t equals = slice_find(line, '='), colon = slice_find(line, ':');
    return equals < colon ? equals : colon;
}

/* For an indented line after a key: false for values such as "fd00::/8", "[::1]:53" and "inet:localhost:7357". */
static bool is_statement(struct slice line)
{
    if (line.p[0] == '[')
        return slice_find(line, ':') == line.n;
    size_t at = separator_find(line);
    struct slice name = slice_trim(slice_first(line, at));
    if (at == line.n || slice_find(name, '/') < name.n)
        return false;
    return line.p[at] == '=' || (at + 1 < line.n && line.p[at + 1] == ' ');
}

static void section_end(struct ini_reader *r)
{
    if (r->section_line && !r->name)
        r->each(r->arg, &(struct config_entry){r->section, NULL, NULL, r->section_line, r->section_line});
}

static void section_read(struct ini_reader *r, struct slice line)
{
    section_end(r);
    size_t end = slice_find(line, ']');
    struct slice name = slice_trim(slice_from(slice_first(line, end), 1));
    if (end == line.n)
        config_report(r->config, CONFIG_ERROR, r->line, "syntax error: expected ] after the section name");
    else if (comment_cut(slice_from(line, end + 1)).n)
        config_report(r->config, CONFIG_WARNING, r->line, "the text after ] is ignored");
    snprintf(r->section, sizeof r->section, "%.*s", (int)name.n, (const char *)name.p);
    r->section_line = r->line;
    mem_free(PTR_TAKE(r->name));
}

/* A data directory may have been created with a no-break space in its name. Without it, the node would start empty. */
static char *value_choose(struct ini_reader *r, struct slice value, struct slice raw_line)
{
    raw_line = comment_cut(raw_line);
    struct slice raw = slice_trim(slice_from(raw_line, separator_find(raw_line) + 1));
    char *path = mem_strndup(raw);
    if (!slice_eq(raw, value) && access(path, F_OK) == 0) {
        config_report(r->config, CONFIG_WARNING, r->line,
                      "%s: the path contains an unusual space or an invisible character, and exists under that name",
                      r->name);
        return path;
    }
    mem_free(path);
    return mem_strndup(value);
}

static void statement_read(struct ini_reader *r, struct slice line, bool indented, struct slice raw)
{
    size_t at = separator_find(line);
    if (indented && r->name && !is_statement(line)) {
        config_report(r->config, CONFIG_ERROR, r->line,
                      "a value cannot continue on an indented line: write the whole value of %s on one line", r->name);
        return;
    }
    if (line.p[0] == '[') {
        section_read(r, line);
        return;
    }
    if (at == 0 || at == line.n) {
        config_report(r->config, CONFIG_ERROR, r->line, "syntax error: expected [section] or NAME = VALUE");
        return;
    }
    mem_free(r->name);
    r->name = mem_strndup(slice_trim(slice_first(line, at)));
    char *value = value_choose(r, slice_trim(slice_from(line, at + 1)), raw);
    r->each(r->arg, &(struct config_entry){r->section, r->name, value, r->line, r->section_line});
    mem_free(value);
}

/* A line ends with LF, CRLF or CR. */
static struct slice line_take(struct slice *rest)
{
    struct slice line = slice_take(rest, slice_cspan(*rest, "\r\n"));
    *rest = slice_from(*rest, slice_istarts(*rest, SLICE_LITERAL("\r\n")) ? 2 : 1);
    return line;
}

static int lines_read(struct ini_reader *r, struct slice text)
{
    while (text.p && text.n) {
        struct slice raw = line_take(&text);
        r->line++;
        if (slice_find(raw, 0) < raw.n) {
            config_report(r->config, CONFIG_ERROR, r->line, "unexpected NUL byte: the file must be plain text");
            return ERR_INVALID;
        }
        AUTO_BUF normal = {};
        spaces_normalize(raw, &normal);
        struct slice whole = buf_slice(&normal), line = whole.p ? comment_cut(whole) : (struct slice){0};
        if (line.n)
            statement_read(r, line, whole.p[0] == ' ', raw);
    }
    section_end(r);
    return 0;
}

/* With a byte order mark, or with two ASCII characters at the start. */
static bool is_utf16(struct slice text)
{
    const uint8_t *p = text.p;
    if (!p || text.n < 4)
        return false;
    return (p[0] >= 0xfe && p[1] >= 0xfe) || (p[0] && !p[1] && p[2] && !p[3]) || (!p[0] && p[1] && !p[2] && p[3]);
}

static int file_read(struct config *c, struct buf *text)
{
    ssize_t n = file_read_start(AT_FDCWD, c->path, buf_reserve(text, FILE_MAX + 1), FILE_MAX + 1);
    c->unreadable = n < 0;
    buf_commit(text, n < 0 ? 0 : (size_t)n);
    int r = c->unreadable ? ERR_NOTFOUND : ERR_INVALID;
    if (c->unreadable)
        config_report(c, CONFIG_ERROR, 0, "cannot read %s: %s", c->path, strerror(errno));
    else if (buf_len(text) > FILE_MAX)
        config_report(c, CONFIG_ERROR, 0, "the file is larger than %d MB", FILE_MAX >> 20);
    else if (is_utf16(buf_slice(text)))
        config_report(c, CONFIG_ERROR, 0, "the file is in UTF-16: save it as UTF-8");
    else
        r = 0;
    return r;
}

int config_read(struct config *c, void (*each)(void *arg, const struct config_entry *entry), void *arg)
{
    struct ini_reader reader = {.config = c, .each = each, .arg = arg};
    AUTO_BUF text = {};
    int r = file_read(c, &text);
    if (r == 0)
        r = lines_read(&reader, buf_slice(&text));
    mem_free(reader.name);
    return r;
}
