/* Lexical analysis of Sieve scripts (RFC 5228 8.1). A bare LF is accepted as a line end, and becomes CRLF in strings. */
#include "protocol/sieve/compiler.h"

#include "base/trim.h"

enum { END = -1 };

static int peek_at(const struct sieve_lexer *l, size_t offset)
{
    return offset < l->rest.n ? l->rest.p[offset] : END;
}

static int peek(const struct sieve_lexer *l)
{
    return peek_at(l, 0);
}

static struct slice take(struct sieve_lexer *l, size_t n)
{
    struct slice taken = slice_first(l->rest, n);
    for (size_t i = 0; i < taken.n; i++) {
        if (taken.p[i] == '\n')
            l->at = (struct sieve_position){l->at.line + 1, 1};
        else if (!utf8_is_continuation(taken.p[i]))
            l->at.column++;
    }
    l->rest = slice_from(l->rest, n);
    return taken;
}

/* 0 if the text does not start with a line end. */
static size_t line_end_length(const struct sieve_lexer *l, size_t offset)
{
    if (peek_at(l, offset) == '\r')
        return peek_at(l, offset + 1) == '\n' ? 2 : 0;
    return peek_at(l, offset) == '\n';
}

static bool nul_fail(struct sieve_compiler *c)
{
    return sieve_compile_fail(c, c->lexer.at, "a script must not contain a NUL character");
}

/* Takes the text of a comment. */
static bool comment_take(struct sieve_compiler *c, size_t n)
{
    size_t clean = slice_find(slice_first(c->lexer.rest, n), 0);
    take(&c->lexer, clean);
    return clean == n || nul_fail(c);
}

/* Roundcube and others name each rule in a comment: "# rule:[name]". */
static void rule_name_read(struct slice comment, struct slice *name_r)
{
    comment = slice_trim(slice_from(comment, 1));
    if (!slice_iskip(&comment, "rule:["))
        return;
    const size_t end = last_part_start(comment, ']');
    if (end > 0)
        *name_r = slice_first(comment, end - 1);
}

static bool white_space_skip(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    for (;;) {
        int next = peek(l);
        if (next == ' ' || next == '\t' || next == '\r' || next == '\n') {
            take(l, 1);
        } else if (next == '#') {
            struct slice comment = slice_first(l->rest, slice_find(l->rest, '\n'));
            rule_name_read(comment, &c->token.rule);
            if (!comment_take(c, comment.n))
                return false;
        } else if (next == '/' && peek_at(l, 1) == '*') {
            size_t n = 2;
            while (n < l->rest.n && !(l->rest.p[n] == '*' && peek_at(l, n + 1) == '/'))
                n++;
            if (n == l->rest.n)
                return sieve_compile_fail(c, l->at, "the comment has no closing */");
            if (!comment_take(c, n + 2))
                return false;
        } else {
            return true;
        }
    }
}

/* Moves one character or one line end to the string. */
static bool string_character_read(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    size_t line_end = line_end_length(l, 0);
    if (line_end) {
        buf_append_str(&l->string, "\r\n");
        take(l, line_end);
        return true;
    }
    if (peek(l) == 0)
        return nul_fail(c);
    if (peek(l) == '\r')
        return sieve_compile_fail(c, l->at, "a string must not contain CR without LF");
    buf_append_slice(&l->string, take(l, 1));
    return true;
}

/* quoted-string = DQUOTE *(quoted-safe / quoted-special / quoted-other) DQUOTE */
static bool quoted_string_read(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    take(l, 1);
    while (peek(l) != '"') {
        if (peek(l) == '\\')
            take(l, 1);
        if (peek(l) == END)
            return sieve_compile_fail(c, c->token.at, "the string has no closing quote");
        if (!string_character_read(c))
            return false;
    }
    take(l, 1);
    return true;
}

/* multi-line = "text:" *(SP / HTAB) (hash-comment / CRLF) *(multiline-literal / multiline-dotstart) "." CRLF */
static bool multi_line_read(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    take(l, slice_span(l->rest, " \t"));
    if (peek(l) == '#' && !comment_take(c, slice_find(l->rest, '\n')))
        return false;
    if (!line_end_length(l, 0))
        return sieve_compile_fail(c, l->at, "expected the end of the line after text:");
    take(l, line_end_length(l, 0));
    while (peek(l) != '.' || !line_end_length(l, 1)) {
        if (peek(l) == '.' && peek_at(l, 1) == '.')
            take(l, 1);
        for (uint32_t line = l->at.line; l->at.line == line;) {
            if (peek(l) == END)
                return sieve_compile_fail(c, c->token.at, "the text does not end with a line that has only a dot");
            if (!string_character_read(c))
                return false;
        }
    }
    take(l, 1 + line_end_length(l, 1));
    return true;
}

/* number = 1*DIGIT ["K" / "M" / "G"] */
static bool number_read(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    const struct slice digits = take(l, slice_span(l->rest, ASCII_DIGITS));
    uint8_t unit = ascii_upper((uint8_t)peek(l));
    unsigned shift = unit == 'K' ? 10 : unit == 'M' ? 20 : unit == 'G' ? 30 : 0;
    take(l, shift > 0);
    if (slice_u64(digits, UINT64_MAX >> shift, &c->token.number))
        return sieve_compile_fail(c, c->token.at, "the number is too large");
    c->token.number <<= shift;
    return true;
}

/* identifier = (ALPHA / "_") *(ALPHA / DIGIT / "_") */
static bool starts_identifier(int c)
{
    return ascii_is_letter(c) || c == '_';
}

static bool string_read(struct sieve_compiler *c, bool (*read)(struct sieve_compiler *c))
{
    buf_clear(&c->lexer.string);
    bool ok = read(c);
    c->token.kind = TOKEN_STRING;
    c->token.text = buf_slice(&c->lexer.string);
    return ok;
}

static bool character_fail(struct sieve_compiler *c)
{
    struct slice rest = c->lexer.rest;
    if (rest.p[0] == 0)
        return nul_fail(c);
    int n = 1;
    while ((size_t)n < rest.n && n < 4 && utf8_is_continuation(rest.p[n]))
        n++;
    return sieve_compile_fail(c, c->lexer.at, "unexpected character \"%.*s\"", n, (const char *)rest.p);
}

bool sieve_token_next(struct sieve_compiler *c)
{
    struct sieve_lexer *l = &c->lexer;
    struct sieve_token *t = &c->token;
    *t = (struct sieve_token){.kind = TOKEN_END};
    if (!white_space_skip(c))
        return false;
    t->at = l->at;
    int next = peek(l);
    if (next == END)
        return true;
    if (next == '"')
        return string_read(c, quoted_string_read);
    if (slice_istarts(l->rest, SLICE_LITERAL("text:"))) {
        take(l, strlen("text:"));
        return string_read(c, multi_line_read);
    }
    if (ascii_is_digit(next)) {
        t->kind = TOKEN_NUMBER;
        return number_read(c);
    }
    if (starts_identifier(peek_at(l, next == ':'))) {
        t->kind = next == ':' ? TOKEN_TAG : TOKEN_IDENTIFIER;
        take(l, next == ':');
        t->text = take(l, slice_span_alnum(l->rest, "_"));
        return true;
    }
    if (next == 0 || !strchr("[](){},;", next))
        return character_fail(c);
    t->kind = next;
    t->text = take(l, 1);
    return true;
}

bool sieve_token_unexpected(struct sieve_compiler *c, const char *expected)
{
    const struct sieve_token *t = &c->token;
    const char *found = t->kind == TOKEN_END      ? "the end of the script"
                        : t->kind == TOKEN_STRING ? "a string"
                        : t->kind == TOKEN_NUMBER ? "a number"
                                                  : NULL;
    if (found)
        return sieve_compile_fail(c, t->at, "expected %s, but found %s", expected, found);
    return sieve_compile_fail(c, t->at, "expected %s, but found \"%s%.*s\"", expected, t->kind == TOKEN_TAG ? ":" : "",
                              SHOWN(t->text));
}
