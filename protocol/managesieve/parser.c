/* The ManageSieve command parser. */
#include "protocol/managesieve/parser.h"

static void tokens_wipe(struct managesieve_parser *p)
{
    for (; p->count > 0; p->count--)
        buf_wipe(&p->tokens[p->count - 1].value);
}

void managesieve_parser_refuse(struct managesieve_parser *p, const char *code, const char *error)
{
    if (p->error)
        return;
    p->code = code;
    p->error = error;
    tokens_wipe(p);
}

void managesieve_parser_reset(struct managesieve_parser *p)
{
    tokens_wipe(p);
    line_close(&p->line);
    p->literal_left = 0;
    p->started = false;
    p->error = p->code = NULL;
}

/* NULL if the command is refused. */
static struct buf *token_add(struct managesieve_parser *p, bool is_string)
{
    if (p->count == MANAGESIEVE_TOKENS_MAX)
        managesieve_parser_refuse(p, NULL, "Too many arguments");
    if (p->error)
        return NULL;
    p->tokens[p->count].is_string = is_string;
    return &p->tokens[p->count++].value;
}

/* `text` starts after the opening quote. Returns what follows the closing one. */
static struct slice quoted_read(struct managesieve_parser *p, struct slice text, struct buf *value)
{
    uint8_t *out = buf_reserve(value, text.n);
    size_t n = 0;

    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '"') {
            buf_commit(value, n);
            return slice_from(text, i + 1);
        }
        if (text.p[i] == '\\') {
            i++;
            if (i == text.n || (text.p[i] != '"' && text.p[i] != '\\')) {
                managesieve_parser_refuse(p, NULL, "Invalid escape sequence in a quoted string");
                break;
            }
        }
        out[n++] = text.p[i];
    }
    managesieve_parser_refuse(p, NULL, "Missing closing quote");
    return (struct slice){0};
}

static void tokens_read(struct managesieve_parser *p, struct slice text)
{
    if (line_has_bare(text) || slice_find(text, 0) < text.n)
        managesieve_parser_refuse(p, NULL, "CR and NUL are only allowed in literals");
    for (text = slice_trim(text); text.n > 0; text = slice_trim(text)) {
        bool quoted = text.p[0] == '"';
        struct buf *value = token_add(p, quoted);
        if (!value)
            return;
        if (quoted)
            text = quoted_read(p, slice_from(text, 1), value);
        else
            buf_append_slice(value, slice_word(&text));
    }
}

/* If the line ends with the size of a literal, removes that. A size that overflows becomes UINT64_MAX. */
static bool literal_size_take(struct slice *line, uint64_t *size_r)
{
    if (line->n < 3 || line->p[line->n - 1] != '}')
        return false;
    size_t end = line->n - (line->p[line->n - 2] == '+' ? 2 : 1);
    size_t start = end;
    while (start > 0 && line->p[start - 1] >= '0' && line->p[start - 1] <= '9')
        start--;
    if (start == end || start == 0 || line->p[start - 1] != '{')
        return false;
    if (slice_u64(slice_make(line->p + start, end - start), UINT64_MAX, size_r))
        *size_r = UINT64_MAX;
    line->n = start - 1;
    return true;
}

static size_t literal_read(struct managesieve_parser *p, struct slice in)
{
    struct slice part = slice_first(in, p->literal_left);

    if (!p->error) {
        struct buf *value = &p->tokens[p->count - 1].value;
        buf_reserve(value, p->literal_left); /* all at once: growing would leave copies of a password */
        buf_append_slice(value, part);
    }
    p->literal_left -= part.n;
    return part.n;
}

enum managesieve_parse_status managesieve_parser_feed(struct managesieve_parser *p, struct slice in, size_t *used_r)
{
    struct slice line;

    p->started = true;
    if (p->literal_left > 0) {
        *used_r = literal_read(p, in);
        return MANAGESIEVE_PARSE_MORE;
    }
    enum line_status status = line_read(&p->line, in, &line, used_r);
    if (status != LINE_READY)
        return status == LINE_MORE ? MANAGESIEVE_PARSE_MORE : MANAGESIEVE_PARSE_TOO_LONG;
    bool has_literal = literal_size_take(&line, &p->literal_left);
    tokens_read(p, line);
    if (!has_literal)
        return MANAGESIEVE_PARSE_READY;
    token_add(p, true);
    return MANAGESIEVE_PARSE_LITERAL;
}
