#include "protocol/fts/pattern.h"

#include "base/text.h"
#include "protocol/mime/keys.h"
#include "protocol/mime/match.h"
#include "protocol/mime/typed.h"

enum { SHOWN = 1 << FTS_FIELD_SHOWN, HIDDEN = 1 << FTS_FIELD_HIDDEN, BODY = 1 << FTS_FIELD_BODY };

/* ---- pieces ---- */

/* A form of the term that is being split. */
struct form {
    struct slice text;
    bool is_exact, is_joined;
    bool with_header; /* its noise counts */
};

static bool has_start(const struct form *f, struct slice word)
{
    return word.p > f->text.p;
}

static bool has_end(const struct form *f, struct slice word)
{
    return word.p + word.n < f->text.p + f->text.n;
}

static bool is_number(const struct form *f, const struct fts_token *t)
{
    return f->is_joined && t->kind == FTS_ASCII_WORD && t->text.p[0] <= '9';
}

/* In other alphabets a token may include punctuation, such as « and », so only the exact form tells where it ends. Likewise, only
 * that form has the neighbors by which noise is probed. */
static struct fts_piece piece_make(const struct form *f, const struct fts_token *t, struct arena *arena)
{
    bool is_word = t->kind == FTS_ASCII_WORD || (t->kind == FTS_OTHER_WORD && f->is_exact);
    size_t before = is_word && has_start(f, t->text), after = is_word && has_end(f, t->text);
    uint8_t *bytes = arena_alloc(arena, t->text.n + 2);
    struct fts_piece piece = {.kind = t->kind,
                              .text = slice_make(bytes + 1, t->text.n),
                              .anchored = slice_make(bytes + 1 - before, before + t->text.n + after),
                              .is_number = is_number(f, t)};
    bool is_listed = before && after && t->text.n <= FTS_ASCII_WORD_MAX && !f->with_header;

    bytes[0] = bytes[t->text.n + 1] = TEXT_BREAK;
    memcpy(bytes + 1, t->text.p, t->text.n);
    piece.may_be_noise = t->kind == FTS_ASCII_WORD && !is_listed &&
                         fts_probe_make(f->is_exact ? f->text : t->text, t->text, f->with_header, &piece.probe);
    return piece;
}

static void piece_insert(struct fts_pieces *p, const struct form *f, const struct fts_token *t, struct arena *arena)
{
    unsigned at = 0;

    while (at < p->n && p->at[at].text.n >= t->text.n)
        at++;
    if (at == FTS_PIECES_MAX)
        return;
    p->n += p->n < FTS_PIECES_MAX;
    memmove(p->at + at + 1, p->at + at, (p->n - at - 1) * sizeof *p->at);
    p->at[at] = piece_make(f, t, arena);
}

static void pieces_make(struct fts_pieces *p, const struct form *f, struct arena *arena)
{
    struct fts_token t;
    bool after_bigram = false;

    for (struct slice in = f->text; fts_token_next(&in, &t); after_bigram = t.kind == FTS_BIGRAM)
        if ((t.kind != FTS_SIGN || !after_bigram) && !(is_number(f, &t) && t.text.n < TEXT_DIGITS_MIN))
            piece_insert(p, f, &t, arena);
    if (p->n != 1)
        return;
    bool is_whole_word = p->at[0].anchored.n == f->text.n && f->text.n == p->at[0].text.n + 2 &&
                         f->text.p[0] == TEXT_EDGE && f->text.p[f->text.n - 1] == TEXT_EDGE;
    p->is_whole = is_whole_word || slice_eq(p->at[0].text, f->text);
}

static void pairs_make(struct fts_pattern *p, const struct form *f)
{
    struct slice left = {0};
    struct fts_token t;
    uint64_t before = 0;

    for (struct slice in = f->text; p->pair_n + 2 <= FTS_PAIRS_MAX && fts_token_next(&in, &t);) {
        if (t.kind != FTS_ASCII_WORD)
            continue;
        bool is_long = t.text.n >= FTS_PAIR_BYTES;
        uint64_t pair = left.n > 0 && !is_number(f, &t) && (is_long || has_end(f, t.text)) ? fts_pair(left, t.text) : 0;
        if (pair && before)
            p->pairs[p->pair_n++] = fts_triple(before, pair);
        if (pair)
            p->pairs[p->pair_n++] = pair;
        before = pair;
        left = t.text;
        left.n = !is_number(f, &t) && (is_long || has_start(f, t.text)) ? left.n : 0;
    }
}

static void fields_choose(struct fts_pattern *p, enum fts_scope scope)
{
    static const unsigned deciding[FTS_SCOPES] = {
        [FTS_FROM] = 1 << FTS_FIELD_FROM,
        [FTS_TO] = 1 << FTS_FIELD_TO,
        [FTS_CC] = 1 << FTS_FIELD_CC,
        [FTS_BCC] = 1 << FTS_FIELD_BCC,
        [FTS_SUBJECT] = 1 << FTS_FIELD_SUBJECT,
        [FTS_BODY] = BODY,
        [FTS_SHOWN] = SHOWN | BODY,
        [FTS_TEXT] = SHOWN | BODY,
        [FTS_LINKED] = SHOWN | BODY | 1 << FTS_FIELD_LINKS,
    };

    p->deciding = deciding[scope];
    if (scope == FTS_HEADER)
        p->hinting = HIDDEN | SHOWN;
    if ((scope != FTS_TEXT && scope != FTS_LINKED) || p->text.n == 0 || p->is_words)
        return;
    bool may_precede_value = p->text.p[0] == ' ' || slice_find(p->text, ':') < p->text.n; /* as in "subject: hello" */
    p->hinting = may_precede_value ? HIDDEN | SHOWN : HIDDEN;
    p->deciding |= p->hints.is_whole ? HIDDEN : 0;
}

void fts_pattern_init(struct fts_pattern *p, const struct fts_term *term, struct arena *arena)
{
    struct buf folded = {0}, typed = {0}, joined = {0};

    text_fold(term->text, &folded);
    text_key_forms(buf_slice(&folded), term->rule, &typed, &joined);
    *p = (struct fts_pattern){.text = arena_copy(arena, buf_slice(&folded)),
                              .typed = arena_copy(arena, buf_slice(&typed)),
                              .joined = arena_copy(arena, buf_slice(&joined)),
                              .is_words = term->rule == TEXT_WORDS,
                              .skips_noise = term->rule == TEXT_TYPED && text_key_is_short(buf_slice(&folded))};
    buf_close(&folded);
    buf_close(&typed);
    buf_close(&joined);
    for (size_t i = 0; i < p->text.n; i++)
        p->may_wrap |= p->text.p[i] == ' ' || p->text.p[i] >= 0x80;
    struct form exact = {.text = p->text, .is_exact = true}, widest = exact;
    if (p->joined.n > 0 || p->typed.n > 0)
        widest = (struct form){.text = p->joined.n > 0 ? p->joined : p->typed, .is_joined = p->joined.n > 0};
    pieces_make(&p->pieces, &widest, arena);
    pairs_make(p, &widest);
    exact.with_header = !p->skips_noise;
    pieces_make(&p->hints, &exact, arena);
    fields_choose(p, term->scope);
}

/* ---- verdicts ---- */

static bool unwrapped_contains(struct slice text, struct slice part, struct buf *scratch)
{
    buf_truncate(scratch, 0);
    fts_unwrap(text, scratch);
    return slice_contains(buf_slice(scratch), part);
}

static bool typed_contains(const struct fts_pattern *p, struct slice text, struct buf scratch[2])
{
    static const uint8_t end = TEXT_BREAK;
    struct text_typed state = {0};

    buf_truncate(&scratch[0], 0);
    buf_truncate(&scratch[1], 0);
    text_typed_feed(&state, text, &scratch[0]);
    text_typed_feed(&state, slice_make(&end, 1), &scratch[0]);
    if (p->joined.n > 0)
        text_digits_join(buf_slice(&scratch[0]), true, &scratch[1]);
    return slice_contains(buf_slice(&scratch[0]), p->typed) || slice_contains(buf_slice(&scratch[1]), p->joined);
}

static bool forms_contain(const struct fts_pattern *p, struct slice text, struct buf scratch[2])
{
    return (!p->is_words && p->may_wrap && unwrapped_contains(text, p->text, scratch)) ||
           ((p->typed.n > 0 || p->joined.n > 0) && typed_contains(p, text, scratch));
}

/* Moves by `step` over more text than a match can span, to a place where no form of the text depends on the other side. A byte of the
 * term may stand for three of the text: typographic punctuation, or a digit with a separator. */
static size_t reach(const struct fts_pattern *p, struct slice text, size_t at, int step)
{
    for (size_t passed = 0; step < 0 ? at > 0 : at < text.n; at += (size_t)step) {
        if (passed > 3 * p->text.n && text.p[at - 1] == ' ' && text.p[at] >= 'a' && text.p[at] <= 'z')
            break;
        passed += text.p[at] > ' ' && text.p[at] != '>';
    }
    return at;
}

/* The other forms are made only around a piece that each of them has. */
static bool field_matches(const struct fts_pattern *p, struct slice text, struct buf scratch[2])
{
    const struct fts_piece *piece = p->pieces.at, *end = piece + p->pieces.n;

    if (!p->is_words && slice_contains(text, p->text))
        return true;
    if (!p->may_wrap && p->typed.n == 0 && p->joined.n == 0)
        return false;
    while (piece < end && (piece->kind == FTS_BIGRAM || piece->is_number))
        piece++;
    if (piece == end)
        return forms_contain(p, text, scratch);
    for (size_t done = 0; done < text.n;) {
        const uint8_t *hit = memmem(text.p + done, text.n - done, piece->text.p, piece->text.n);
        if (!hit)
            break;
        size_t at = (size_t)(hit - text.p), from = reach(p, text, at, -1);
        done = reach(p, text, at, 1);
        if (forms_contain(p, slice_from(slice_first(text, reach(p, text, done, 1)), from), scratch))
            return true;
    }
    return false;
}

enum fts_verdict fts_pattern_verdict(const struct fts_pattern *p, const struct slice fields[FTS_FIELDS],
                                     unsigned in_noise, struct buf scratch[2])
{
    if (p->text.n == 0)
        return FTS_UNKNOWN;
    for (unsigned i = 0; i < FTS_FIELDS; i++)
        if (p->deciding >> i & 1 &&
            (i == FTS_FIELD_HIDDEN ? slice_contains(fields[i], p->text) : field_matches(p, fields[i], scratch)))
            return FTS_YES;
    if (!p->hinting)
        return FTS_NO;
    for (unsigned i = 0; i < p->hints.n; i++)
        if ((p->skips_noise || !(in_noise >> i & 1)) &&
            !slice_contains(fields[FTS_FIELD_HIDDEN], p->hints.at[i].anchored) &&
            !(p->hinting & SHOWN && unwrapped_contains(fields[FTS_FIELD_SHOWN], p->hints.at[i].text, scratch)))
            return FTS_NO;
    return FTS_READ_HEADER;
}
