/* Reads content lines into a tree (tree.h). Pure.
 *
 *   contentline = [group "."] name *(";" param) ":" value CRLF */
#include "base/split.h"
#include "base/trim.h"
#include "protocol/ical/internal.h"

#define BYTE_ORDER_MARK SLICE_LITERAL("\xef\xbb\xbf")

struct parser {
    struct arena *arena;
    struct slice rest;
    struct ical_node *open;
    unsigned depth;
};

struct slice ical_line_take(struct slice *rest)
{
    return trim_end(split_next(rest, '\n'), "\r");
}

static bool is_continuation(struct slice rest)
{
    return rest.n > 0 && (rest.p[0] == ' ' || rest.p[0] == '\t');
}

/* With soft_breaks, a final "=" continues the line too. */
static struct slice unfolded_take(struct parser *p, bool soft_breaks)
{
    struct buf joined = {0};
    struct slice line = ical_line_take(&p->rest);
    for (;;) {
        struct slice trimmed = soft_breaks ? slice_trim(line) : slice_make(NULL, 0);
        bool is_soft =
            trimmed.n > 0 && trimmed.p[trimmed.n - 1] == '=' && !slice_istarts(p->rest, SLICE_LITERAL("END:VCARD"));
        if (!is_soft && !is_continuation(p->rest))
            break;
        buf_append(&joined, line.p, is_soft ? (size_t)(trimmed.p - line.p) + trimmed.n - 1 : line.n);
        line = slice_from(ical_line_take(&p->rest), !is_soft);
    }
    if (!joined.base)
        return line;
    buf_append_slice(&joined, line);
    return arena_take(p->arena, &joined);
}

/* Drops a quote that is never closed. It could pair with one that an edit adds, and so turn text into syntax. */
static struct slice params_balanced(struct arena *a, struct slice params)
{
    size_t at = ical_unquoted_find(params, 0, '"', '"');
    while (at < params.n && !ical_quote_opens(params, at))
        at = ical_unquoted_find(params, at + 1, '"', '"');
    if (at == params.n)
        return params;
    struct buf text = {0};
    buf_append(&text, params.p, at);
    buf_append_slice(&text, slice_from(params, at + 1));
    return arena_take(a, &text);
}

static void line_split(struct slice line, struct ical_node *node)
{
    size_t name_n = 0;
    while (name_n < line.n && line.p[name_n] > ' ' && line.p[name_n] != ';' && line.p[name_n] != ':')
        name_n++;
    size_t colon =
        name_n > 0 && name_n < line.n && line.p[name_n] > ' ' ? ical_unquoted_find(line, name_n, ':', ':') : line.n;
    *node = (struct ical_node){.kind = ICAL_NODE_JUNK, .value = line, .arena = node->arena};
    if (colon == line.n)
        return;
    node->kind = ICAL_NODE_PROPERTY;
    ical_name_split(node, slice_first(line, name_n));
    node->params = params_balanced(node->arena, slice_from(slice_first(line, colon), name_n));
    node->value = slice_from(line, colon + 1);
}

static void line_read(struct parser *p, struct ical_node *node)
{
    struct slice start = p->rest;
    node->arena = p->arena;
    if (p->depth == 0 && slice_istarts(start, BYTE_ORDER_MARK)) {
        node->kind = ICAL_NODE_JUNK;
        p->rest = slice_from(start, BYTE_ORDER_MARK.n);
    } else {
        line_split(unfolded_take(p, false), node);
    }
    if (node->params.n > 0 && ical_is(p->open, "VCARD") && ical_is_quoted_printable(node)) {
        p->rest = start;
        line_split(unfolded_take(p, true), node);
    }
    node->raw = slice_first(start, start.n - p->rest.n);
}

/* `end` is the END line, or empty at the place where it is missing. */
static void component_close(struct parser *p, struct slice end)
{
    p->open->raw_end = end;
    p->open->is_unclosed = end.n == 0;
    p->open->raw.n = (size_t)(end.p - p->open->raw.p) + end.n;
    p->open = p->open->parent;
    p->depth--;
}

static struct ical_node *open_find(const struct parser *p, struct slice name)
{
    for (struct ical_node *c = p->open; c->parent; c = c->parent)
        if (slice_ieq(c->name, name))
            return c;
    return NULL;
}

static void line_add(struct parser *p, struct ical_node *line)
{
    bool begins = slice_ieq(line->name, SLICE_LITERAL("BEGIN")), ends = slice_ieq(line->name, SLICE_LITERAL("END"));
    /* No component contains its own kind, so such a BEGIN shows that an END is missing. vCard 2.1's AGENT is the exception. */
    bool may_close = ends || (begins && !ical_is(p->open->last, "AGENT"));
    const struct ical_node *closed = may_close ? open_find(p, slice_trim(line->value)) : NULL;
    while (closed && p->open != closed->parent)
        component_close(p, ends && p->open == closed ? line->raw : slice_first(line->raw, 0));
    if (ends && closed)
        return;
    if (ends)
        *line = (struct ical_node){.kind = ICAL_NODE_JUNK, .raw = line->raw, .value = line->raw, .arena = p->arena};
    ical_link(p->open, p->open->last, line);
    if (begins) {
        line->kind = ICAL_NODE_COMPONENT;
        line->name = slice_trim(line->value);
        line->raw_begin = line->raw;
        p->open = line;
        p->depth++;
    }
}

struct ical_node *ical_parse(struct arena *a, struct slice text)
{
    struct parser p = {.arena = a, .rest = text, .open = ical_new(a, "")};
    p.open->raw = text;
    while (p.rest.n > 0) {
        struct ical_node *line = arena_alloc(a, sizeof *line);
        line_read(&p, line);
        line_add(&p, line);
        if (p.depth > ICAL_DEPTH_MAX)
            return NULL;
    }
    while (p.open->parent)
        component_close(&p, p.rest);
    return p.open;
}
