#include "protocol/jmap/snippet.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "protocol/jmap/terms.h"
#include "protocol/mime/keys.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/match.h"
#include "protocol/mime/typed.h"

#define MARK "<mark>"
#define MARK_END "</mark>"

enum {
    WINDOW = 8192,
    OVERLAP = 1024, /* of two windows. A longer match may be missed */
    CONTEXT = 36,   /* bytes before the first match; escaped, they leave room for it */
};

/* The forms of protocol/mime/typed.h. A list of terms has all three of each, which may be empty. */
enum { FOLDED, TYPED, JOINED, FORMS };

static void term_add(struct buf *terms, struct slice term, enum text_rule rule)
{
    struct buf forms[FORMS] = {0};
    text_fold(term, &forms[FOLDED]);
    text_key_forms(buf_slice(&forms[FOLDED]), rule, &forms[TYPED], &forms[JOINED]);
    if (rule == TEXT_WORDS)
        buf_clear(&forms[FOLDED]);
    for (unsigned i = 0; i < FORMS; i++) {
        buf_put_bytes(terms, buf_slice(&forms[i]));
        buf_close(&forms[i]);
    }
}

void jmap_snippet_terms_add(struct buf *terms, struct slice text)
{
    AUTO_BUF term = {}, other = {};
    for (enum text_rule rule; jmap_term_next(&text, &term, &rule);) {
        term_add(terms, buf_slice(&term), rule);
        if (idn_respell(buf_slice(&term), &other))
            term_add(terms, buf_slice(&other), rule);
    }
}

static struct slice character_at(struct slice text, size_t at)
{
    int32_t code;
    int n = utf8_step(text.p + at, text.n - at, &code);
    return slice_make(text.p + at, n > 0 ? (size_t)n : 1);
}

/* ---- matching ---- */

struct form {
    struct buf bytes;
    struct buf origins; /* a u32 for each byte: where its character begins in the text */
};

static void origins_extend(struct form *f, size_t origin)
{
    while (buf_len(&f->origins) / 4 < buf_len(&f->bytes))
        buf_put_u32(&f->origins, (uint32_t)origin);
}

static size_t origin_of(const struct form *f, size_t i)
{
    return get_le32(f->origins.base + 4 * i);
}

static void forms_make(struct slice text, struct form forms[FORMS])
{
    static const uint8_t end = TEXT_BREAK;
    struct buf *folded = &forms[FOLDED].bytes;
    struct text_typed state = {0};
    for (size_t at = 0; at <= text.n;) {
        struct slice c = at < text.n ? character_at(text, at) : slice_make(&end, 1);
        size_t before = buf_len(folded);
        if (c.p[0] < 0x80 || at == text.n)
            buf_append_byte(folded, c.p[0] >= 'A' && c.p[0] <= 'Z' ? c.p[0] | 0x20 : c.p[0]);
        else
            text_fold(c, folded);
        text_typed_feed(&state, slice_from(buf_slice(folded), before), &forms[TYPED].bytes);
        origins_extend(&forms[FOLDED], at);
        origins_extend(&forms[TYPED], at);
        at += c.n;
    }
}

static void joined_make(struct form forms[FORMS])
{
    struct slice typed = buf_slice(&forms[TYPED].bytes);
    for (size_t at = 0; at < typed.n; at += 1 + text_separator_length(typed, at)) {
        buf_append_byte(&forms[JOINED].bytes, typed.p[at]);
        origins_extend(&forms[JOINED], origin_of(&forms[TYPED], at));
    }
}

/* Every form ends with TEXT_BREAK, which no term has. */
static void term_mark(struct slice term, const struct form *f, struct slice text, uint8_t *marks)
{
    struct slice all = buf_slice(&f->bytes);
    const uint8_t *hit;
    for (size_t at = 0; term.n > 0 && at < all.n && (hit = memmem(all.p + at, all.n - at, term.p, term.n));) {
        size_t first = (size_t)(hit - all.p), from = origin_of(f, first);
        at = first + term.n - (term.p[term.n - 1] == TEXT_EDGE);
        while (at + 1 < all.n && origin_of(f, at) == origin_of(f, at - 1)) /* the match ends within a character */
            at++;
        size_t to = origin_of(f, at);
        while (term.p[term.n - 1] != ' ' && to > from && to <= text.n &&
               text.p[to - 1] == ' ') /* it is written with the next word */
            to--;
        memset(marks + from, 1, to - from);
    }
}

/* A new array with a byte for each of the text: 1 within a match, otherwise 0. */
static uint8_t *marks_new(struct slice terms, struct slice text)
{
    struct form forms[FORMS] = {0};
    struct reader list = {.in = terms};
    uint8_t *marks = mem_zalloc(text.n + 1);
    forms_make(text, forms);
    for (unsigned i = 0; list.in.n > 0 && !list.failed; i++) {
        struct slice term = read_bytes(&list, terms.n);
        if (i % FORMS == JOINED && term.n > 0 && buf_len(&forms[JOINED].bytes) == 0)
            joined_make(forms);
        term_mark(term, &forms[i % FORMS], text, marks);
    }
    for (unsigned i = 0; i < FORMS; i++) {
        buf_close(&forms[i].bytes);
        buf_close(&forms[i].origins);
    }
    return marks;
}

/* ---- HTML ---- */

static struct slice escape(struct slice c)
{
    const char *entity = c.p[0] == '&' ? "&amp;" : c.p[0] == '<' ? "&lt;" : c.p[0] == '>' ? "&gt;" : NULL;
    if (c.n == 1 && c.p[0] >= 0x80)
        entity = "\ufffd";
    return entity ? slice_str(entity) : c;
}

static void html_write(struct slice text, const uint8_t *marks, size_t max, struct buf *html)
{
    size_t start = buf_len(html);
    bool is_open = false;
    for (size_t at = 0; at < text.n; at += character_at(text, at).n) {
        struct slice c = escape(character_at(text, at));
        const char *tag = marks[at] == is_open ? "" : is_open ? MARK_END : MARK;
        if (buf_len(html) - start + strlen(tag) + c.n + (marks[at] ? strlen(MARK_END) : 0) > max)
            break;
        buf_append_str(html, tag);
        buf_append_slice(html, c);
        is_open = marks[at];
    }
    if (is_open)
        buf_append_str(html, MARK_END);
}

bool jmap_snippet_subject(struct slice terms, struct slice text, struct buf *html)
{
    uint8_t *marks = marks_new(terms, text);
    bool has_match = memchr(marks, 1, text.n) != NULL;
    if (has_match)
        html_write(text, marks, SIZE_MAX, html);
    mem_free(marks);
    return has_match;
}

/* ---- previews ---- */

static size_t character_start(struct slice text, size_t at)
{
    while (at < text.n && (text.p[at] & 0xc0) == 0x80)
        at++;
    return at;
}

/* At a word if the language has spaces. */
static size_t context_start(struct slice text, size_t match)
{
    if (match <= CONTEXT)
        return 0;
    size_t at = match - CONTEXT, blank = at + slice_find(slice_from(text, at), ' ');
    return blank < match && blank < at + CONTEXT / 2 ? blank + 1 : character_start(text, at);
}

/* A match near the end is left to the next window, which has what follows it. */
static void window_search(struct jmap_snippet *s, bool is_last)
{
    struct slice text = buf_slice(&s->window);
    text.n -= text.n > 0 && text.p[text.n - 1] == ' ';
    uint8_t *marks = marks_new(s->terms, text);
    size_t match = slice_find(slice_make(marks, text.n), 1);
    if (match + (is_last ? 0 : JMAP_SNIPPET_PREVIEW_MAX) < text.n) {
        size_t from = context_start(text, match);
        html_write(slice_from(text, from), marks + from, JMAP_SNIPPET_PREVIEW_MAX, &s->html);
    }
    buf_consume(&s->window, is_last ? buf_len(&s->window) : character_start(text, text.n - OVERLAP));
    mem_free(marks);
}

static void window_add(struct jmap_snippet *s, struct slice c)
{
    struct slice line = buf_slice(&s->window);
    bool has_space = line.n > 0 && line.p[line.n - 1] == ' ';
    int32_t code = 0;
    if (jmap_blank_length(c) > 0 || (c.p[0] == '>' && s->after_break)) {
        s->after_break |= c.p[0] == '\n';
        if (line.n > 0 && !has_space)
            buf_append_byte(&s->window, ' ');
        return;
    }
    bool is_unspaced = c.n > 1 && utf8_step(c.p, c.n, &code) > 0 && text_is_unspaced(code);
    if (has_space && s->after_break && s->after_unspaced && is_unspaced)
        buf_truncate(&s->window, line.n - 1);
    buf_append_slice(&s->window, c);
    s->after_break = false;
    s->after_unspaced = is_unspaced;
}

bool jmap_snippet_feed(struct jmap_snippet *s, struct slice text)
{
    while (text.n > 0 && buf_len(&s->html) == 0) {
        struct slice c = character_at(text, 0);
        window_add(s, c);
        text = slice_from(text, c.n);
        if (buf_len(&s->window) >= WINDOW)
            window_search(s, false);
    }
    return buf_len(&s->html) == 0;
}

void jmap_snippet_end(struct jmap_snippet *s)
{
    if (buf_len(&s->html) == 0)
        window_search(s, true);
}

void jmap_snippet_close(struct jmap_snippet *s)
{
    buf_close(&s->window);
    buf_close(&s->html);
}
