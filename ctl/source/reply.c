#include "ctl/source/reply.h"

#include "base/split.h"

static void blanks_skip(struct reply *r)
{
    r->in = slice_from(r->in, slice_span(r->in, " "));
}

static bool is_atom(uint8_t c)
{
    return c > ' ' && c != '(' && c != ')' && c != '"' && c != '{';
}

bool reply_char(struct reply *r, char c)
{
    blanks_skip(r);
    if (r->in.n == 0 || r->in.p[0] != (uint8_t)c)
        return false;
    r->in = slice_from(r->in, 1);
    return true;
}

struct slice reply_atom(struct reply *r)
{
    size_t n = 0;
    blanks_skip(r);
    while (n < r->in.n && is_atom(r->in.p[n]))
        n++;
    return slice_take(&r->in, n);
}

bool reply_word(struct reply *r, const char *word)
{
    struct reply before = *r;
    if (slice_ieq(reply_atom(r), slice_str(word)))
        return true;
    *r = before;
    return false;
}

uint64_t reply_number(struct reply *r)
{
    blanks_skip(r);
    return slice_u64_or(slice_take(&r->in, slice_span(r->in, ASCII_DIGITS)), UINT64_MAX, 0);
}

static struct slice quoted_take(struct reply *r)
{
    size_t n = 1;
    bool escaped = false;
    while (n < r->in.n && r->in.p[n] != '"') {
        escaped |= r->in.p[n] == '\\';
        n += r->in.p[n] == '\\' && n + 1 < r->in.n ? 2 : 1;
    }
    struct slice text = slice_from(slice_first(r->in, n), 1);
    r->in = slice_from(r->in, n < r->in.n ? n + 1 : r->in.n);
    if (!escaped)
        return text;
    uint8_t *plain = arena_alloc(r->arena, text.n);
    size_t at = 0;
    for (size_t i = 0; i < text.n; i++) {
        i += text.p[i] == '\\' && i + 1 < text.n;
        plain[at++] = text.p[i];
    }
    return slice_make(plain, at);
}

/* {12} CRLF and the octets. */
static struct slice literal_take(struct reply *r)
{
    r->in = slice_from(r->in, 1);
    uint64_t n = reply_number(r);
    split_next(&r->in, '\n');
    return slice_take(&r->in, n);
}

struct slice reply_string(struct reply *r)
{
    blanks_skip(r);
    if (r->in.n && r->in.p[0] == '"')
        return quoted_take(r);
    if (r->in.n > 1 && r->in.p[0] == '~' && r->in.p[1] == '{')
        r->in = slice_from(r->in, 1);
    if (r->in.n && r->in.p[0] == '{')
        return literal_take(r);
    struct slice atom = reply_atom(r);
    return slice_ieq(atom, SLICE_LITERAL("NIL")) ? slice_make(NULL, 0) : atom;
}

void reply_skip(struct reply *r)
{
    size_t depth = 0;
    do {
        size_t before = r->in.n;
        if (reply_char(r, '('))
            depth++;
        else if (depth && reply_char(r, ')'))
            depth--;
        else
            reply_string(r);
        if (r->in.n == before) { /* the end; else nothing that anybody can read, nor then what follows */
            r->in = slice_first(r->in, before > 0 && r->in.p[0] == ')' ? before : 0);
            return;
        }
    } while (depth);
}
