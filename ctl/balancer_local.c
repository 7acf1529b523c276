/* Merges the operator's haproxy-local.cfg by section. The lines themselves are left for HAProxy to judge. */
#include "ctl/balancer_local.h"

#include "base/file.h"
#include "base/split.h"
#include "base/text.h"
#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOCAL_MAX = 1024 * 1024 };

struct line {
    struct slice text, keyword, name, rest; /* all but `text` without the comment */
    unsigned number;
};

struct lines {
    struct slice rest;
    struct line line;
};

static bool is_heading(const struct line *l)
{
    return words_have("global defaults listen frontend backend peers resolvers userlist mailers program "
                      "http-errors ring cache log-forward fcgi-app crt-store traces acme",
                      l->keyword);
}

/* Lines end in LF, CRLF or CR. */
static bool line_next(struct lines *r)
{
    if (r->rest.n == 0)
        return false;
    struct slice text = slice_first(r->rest, slice_find(r->rest, '\n'));
    text = slice_first(text, slice_find(text, '\r'));
    r->rest = slice_from(r->rest, text.n);
    r->rest = slice_from(r->rest, slice_istarts(r->rest, SLICE_LITERAL("\r\n")) ? 2 : 1);
    if (slice_istarts(text, SLICE_LITERAL("\xef\xbb\xbf"))) /* on any line, as files may have been joined */
        text = slice_from(text, 3);
    struct slice words = slice_first(text, slice_find(text, '#'));
    r->line = (struct line){.text = slice_trim(text), .number = r->line.number + 1};
    r->line.keyword = slice_word(&words);
    r->line.name = slice_word(&words);
    r->line.rest = slice_trim(words);
    return true;
}

static bool is_same_section(const struct line *a, const struct line *b)
{
    return slice_ieq(a->keyword, b->keyword) && slice_eq(a->name, b->name);
}

static bool is_generated(struct slice config, const struct line *heading)
{
    for (struct lines r = {.rest = config}; line_next(&r);)
        if (is_same_section(&r.line, heading))
            return true;
    return false;
}

static bool section_binds(struct lines r)
{
    while (line_next(&r) && !is_heading(&r.line))
        if (words_have("bind", r.line.keyword))
            return true;
    return false;
}

/* HAProxy would accept a misspelt service as a new one, and its lines would have no effect. */
static const char *heading_fault(struct slice config, const struct lines *r)
{
    if (is_generated(config, &r->line))
        return r->line.rest.n > 0 ? "the heading of a generated section takes no further words" : NULL;
    if (words_have("listen frontend", r->line.keyword) && !section_binds(*r))
        return "the generated configuration has no such section, and a new one needs a bind line";
    return NULL;
}

static const char *encoding_fault(const struct line *l)
{
    if (memchr(l->text.p, 0, l->text.n) || (l->keyword.n > 0 && !utf8_valid(l->text)))
        return "save the file as UTF-8";
    if (!slice_is_visible(l->keyword, ""))
        return "the first word has a character that is not printable ASCII, such as a no-break space";
    return NULL;
}

static int local_check(struct slice config, struct slice local, const char *path, struct err_detail *e)
{
    bool has_heading = false;
    int depth = 0;
    for (struct lines r = {.rest = local}; line_next(&r);) {
        const struct line *l = &r.line;
        const char *fault = encoding_fault(l);
        if (fault)
            return err_set(e, ERR_INVALID, "%s:%u: %s", path, l->number, fault);
        if (is_heading(l))
            fault = depth > 0 ? "a section cannot begin between .if and .endif" : heading_fault(config, &r);
        else if (l->keyword.n > 0 && !has_heading)
            fault = "expected a section heading first, such as global, defaults or listen imaps";
        if (fault)
            return err_set(e, ERR_INVALID, "%s:%u: %.*s: %s", path, l->number, (int)slice_first(l->text, 60).n,
                           (const char *)l->text.p, fault);
        has_heading = has_heading || is_heading(l);
        depth += words_have(".if", l->keyword) - words_have(".endif", l->keyword);
    }
    return 0;
}

/* Copies the lines under this heading; without one, the sections that `config` lacks. */
static void lines_copy(struct buf *out, struct slice config, struct slice local, const char *path,
                       const struct line *heading)
{
    bool is_wanted = false;
    for (struct lines r = {.rest = local}; line_next(&r);) {
        const struct line *l = &r.line;
        if (is_heading(l)) {
            is_wanted = heading ? is_same_section(l, heading) : !is_generated(config, l);
            if (is_wanted && !heading)
                buf_printf(out, "\n%.*s\n", (int)l->text.n, (const char *)l->text.p);
            if (is_wanted)
                buf_printf(out, "    # From %s:%u\n", path, l->number);
        } else if (is_wanted && l->keyword.n > 0) {
            buf_printf(out, "    %.*s\n", (int)l->text.n, (const char *)l->text.p);
        }
    }
}

int balancer_local_merge(struct buf *config, struct slice local, const char *path, struct err_detail *e)
{
    const struct slice generated = buf_slice(config);
    struct buf out = {0};
    struct line heading = {0};
    int rc = local_check(generated, local, path, e);
    if (rc)
        return rc;
    for (struct slice rest = generated; rest.n > 0;) {
        struct lines r = {.rest = split_next(&rest, '\n')};
        buf_append_slice(&out, r.rest);
        buf_append_byte(&out, '\n');
        if (line_next(&r) && is_heading(&r.line))
            heading = r.line;
        if (heading.number > 0 && (rest.n == 0 || rest.p[0] == '\n')) {
            lines_copy(&out, generated, local, path, &heading);
            heading.number = 0;
        }
    }
    lines_copy(&out, generated, local, path, NULL);
    buf_close(config);
    *config = out;
    return 0;
}

int balancer_local_add(struct buf *config, struct err_detail *e)
{
    const char *path = getenv("MERLION_HAPROXY_LOCAL");
    AUTO_BUF local = {};
    path = path ? path : "/etc/merlion/haproxy-local.cfg";
    if (access(path, F_OK) != 0)
        return 0;
    uint8_t *bytes = buf_reserve(&local, LOCAL_MAX + 1);
    const ssize_t n = file_read_start(AT_FDCWD, path, bytes, LOCAL_MAX + 1);
    return n < 0           ? err_set(e, ERR_IO, "cannot read %s: %s", path, strerror(errno))
           : n > LOCAL_MAX ? err_set(e, ERR_INVALID, "%s is larger than 1 MiB", path)
                           : balancer_local_merge(config, slice_make(bytes, (size_t)n), path, e);
}
