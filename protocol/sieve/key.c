/* The match types :is, :contains, :matches (RFC 5228 2.7.1) and :value (RFC 5231).
 *
 * A :matches pattern is a list of segments between stars. The first is anchored at the start and the last at the end.
 * Each of the others is matched at the earliest place, which is never wrong, so there is no backtracking. It also gives
 * the shortest captures, as RFC 5229 3.2 asks. */
#include "protocol/sieve/key.h"

#include "base/arena_take.h"

enum {
    MARKS_MAX = 3,                           /* combining marks that "?" matches with their base character */
    UNICODE_UNIT_MAX = 4 + 2 * MARKS_MAX,    /* bytes that "?" can match */
    NUMBER_PREFIX = SIEVE_VARIABLE_SIZE_MAX, /* bytes of a body part that are enough to compare it as a number */
};
static const size_t NO_MATCH = SIZE_MAX;

/* ---- Preparing keys ---- */

static void pattern_fold(const struct sieve_matching *m, struct slice text, struct buf *out, struct buf *wildcards)
{
    uint64_t steps = 0;
    while (text.n > 0) {
        uint8_t wildcard = text.p[0] == '*' || text.p[0] == '?' ? text.p[0] : 0;
        if (text.p[0] == '\\' && text.n > 1)
            text = slice_from(text, 1);
        const size_t n = wildcard ? 1 : 1 + slice_cspan(slice_from(text, 1), "*?\\");
        sieve_fold(m, slice_take(&text, n), true, out, &steps);
        size_t added = buf_len(out) - buf_len(wildcards);
        memset(buf_reserve(wildcards, added), wildcard, added);
        buf_commit(wildcards, added);
    }
}

static struct sieve_key key_fold(const struct sieve_matching *m, struct slice text, struct arena *arena)
{
    struct sieve_key key = {0};
    struct buf folded = {0}, wildcards = {0};
    uint64_t steps = 0;
    if (m->type == MATCH_MATCHES) {
        pattern_fold(m, text, &folded, &wildcards);
        key.wildcards = arena_copy(arena, buf_slice(&wildcards)).p;
    } else {
        sieve_fold(m, text, true, &folded, &steps);
    }
    key.text = arena_take(arena, &folded);
    buf_close(&wildcards);
    return key;
}

int sieve_keys_prepare(const struct sieve_matching *m, struct slice text, struct arena *arena, size_t *regex_memory,
                       struct buf *keys, struct err_detail *e)
{
    struct sieve_key key = {0};
    if (m->words) {
        for (struct slice word; (word = sieve_word_take(&text)).n > 0;) {
            key = key_fold(m, word, arena);
            buf_append(keys, &key, sizeof key);
        }
        return 0;
    }
    int err = 0;
    if (m->type == MATCH_REGEX)
        err = sieve_regex_compile(m, text, arena, regex_memory, &key.regex, e);
    else
        key = key_fold(m, text, arena);
    if (!err)
        buf_append(keys, &key, sizeof key);
    return err;
}

static size_t unit_max(const struct sieve_matching *m)
{
    return m->comparator == COMPARE_UNICODE_CASEMAP ? UNICODE_UNIT_MAX : 1;
}

size_t sieve_key_overlap(const struct sieve_matching *m, const struct sieve_key *key)
{
    if (m->type == MATCH_REGEX)
        return SIEVE_REGEX_OVERLAP;
    if (m->comparator == COMPARE_ASCII_NUMERIC)
        return key->text.n + NUMBER_PREFIX;
    return key->text.n * (m->type == MATCH_MATCHES ? unit_max(m) : 1);
}

/* ---- :contains ---- */

/* Looks for a literal from search->at on. On success, that is where it starts. */
static enum sieve_found literal_search(struct slice literal, const struct sieve_window *w, struct sieve_search *search,
                                       uint64_t *steps)
{
    struct slice text = slice_from(w->text, search->at - w->base);
    if (literal.n == 0)
        return FOUND_YES;
    if (text.n >= literal.n) {
        const uint8_t *found = memmem(text.p, text.n, literal.p, literal.n);
        size_t skipped = found ? (size_t)(found - text.p) : text.n - literal.n + 1;
        *steps += (skipped + literal.n) / SIEVE_BYTES_PER_STEP;
        search->at += skipped;
        if (found)
            return FOUND_YES;
    }
    return w->last ? FOUND_NO : FOUND_NEEDS_TEXT;
}

/* ---- :matches ---- */

struct segment {
    struct slice text;
    const uint8_t *wildcards;
    bool unicode;
    bool first, final;
    size_t reach; /* the most bytes that it can match */
};

/* The length of what "?" matches at the start of the text: a byte, or a character with its accents. */
static size_t unit_length(struct slice text, bool unicode)
{
    size_t n = 1;
    while (unicode && n < text.n && utf8_is_continuation(text.p[n]))
        n++;
    for (unsigned marks = 0; unicode && marks < MARKS_MAX && text.n - n >= 2; marks++, n += 2)
        if (text.p[n] != 0xcc && (text.p[n] != 0xcd || text.p[n + 1] >= 0xb0)) /* U+0300 to U+036F */
            break;
    return n;
}

static void capture_set(struct sieve_captures *captures, size_t index, size_t from, size_t to)
{
    if (!captures || index >= SIEVE_MATCH_VALUES)
        return;
    captures->from[index] = from;
    captures->to[index] = to;
    captures->count = index + 1;
}

/* Matches the segment at exactly this place. Returns where it ends, or NO_MATCH. */
static size_t segment_match(const struct segment *seg, struct slice text, size_t at, uint64_t *compared)
{
    if (seg->unicode && at < text.n && utf8_is_continuation(text.p[at]))
        return NO_MATCH;
    for (size_t i = 0; i < seg->text.n; i++) {
        ++*compared;
        if (at == text.n || (!seg->wildcards[i] && seg->text.p[i] != text.p[at]))
            return NO_MATCH;
        at += seg->wildcards[i] ? unit_length(slice_from(text, at), seg->unicode) : 1;
    }
    return seg->final && at != text.n ? NO_MATCH : at;
}

/* Tries one place after another from search->at on. On success, that is where the segment starts. */
static enum sieve_found segment_scan(const struct segment *seg, const struct sieve_window *w,
                                     struct sieve_search *search, uint64_t *steps)
{
    enum { COMPARED_PER_STEP = 16 };
    uint64_t compared = 0;
    enum sieve_found found = FOUND_NEEDS_TIME;
    bool can_match = !seg->final || w->last;
    while (found == FOUND_NEEDS_TIME && compared < (uint64_t)SIEVE_QUANTUM * COMPARED_PER_STEP) {
        size_t at = search->at - w->base;
        if (!w->last && w->text.n - at <= seg->reach)
            found = FOUND_NEEDS_TEXT;
        else if (can_match && segment_match(seg, w->text, at, &compared) != NO_MATCH)
            found = FOUND_YES;
        else if (!can_match || seg->first || w->text.n - at <= seg->text.n)
            found = FOUND_NO;
        else
            search->at++;
        compared++;
    }
    *steps += compared / COMPARED_PER_STEP;
    return found;
}

static enum sieve_found segment_search(const struct segment *seg, const struct sieve_window *w,
                                       struct sieve_search *search, uint64_t *steps)
{
    uint64_t end = w->base + w->text.n;
    if (seg->final && !seg->first) {
        if (end - search->at > seg->reach)
            search->at = end - seg->reach;
        if (seg->text.n == 0)
            return FOUND_YES;
    }
    if (!seg->first && !seg->final && !memchr(seg->wildcards, '?', seg->text.n))
        return literal_search(seg->text, w, search, steps);
    return segment_scan(seg, w, search, steps);
}

/* Moves past a segment that starts at search->at, and records the captures of the star before it and of its "?". */
static void segment_accept(const struct segment *seg, const struct sieve_window *w, struct sieve_search *search,
                           struct sieve_captures *captures)
{
    if (!seg->first)
        capture_set(captures, ++search->wildcards, search->star, search->at);
    for (size_t i = 0; i < seg->text.n; i++) {
        size_t n = seg->wildcards[i] ? unit_length(slice_from(w->text, search->at - w->base), seg->unicode) : 1;
        if (seg->wildcards[i])
            capture_set(captures, ++search->wildcards, search->at, search->at + n);
        search->at += n;
    }
    search->star = search->at;
    search->segment += (uint32_t)seg->text.n + 1;
}

static enum sieve_found pattern_search(const struct sieve_matching *m, const struct sieve_key *key,
                                       const struct sieve_window *w, struct sieve_search *search,
                                       struct sieve_searcher *s)
{
    if (search->segment == 0)
        capture_set(s->captures, 0, 0, w->text.n);
    for (uint64_t until = s->steps + SIEVE_QUANTUM; s->steps < until;) {
        struct slice rest = slice_from(key->text, search->segment);
        struct segment seg = {
            .wildcards = key->wildcards + search->segment,
            .unicode = m->comparator == COMPARE_UNICODE_CASEMAP,
            .first = search->segment == 0,
        };
        seg.text = slice_first(rest, slice_find(slice_make(seg.wildcards, rest.n), '*'));
        seg.final = seg.text.n == rest.n;
        seg.reach = seg.text.n * unit_max(m);
        s->steps += 1 + seg.text.n / SIEVE_BYTES_PER_STEP;
        enum sieve_found found = segment_search(&seg, w, search, &s->steps);
        if (found != FOUND_YES)
            return found;
        segment_accept(&seg, w, search, s->captures);
        if (seg.final)
            return FOUND_YES;
    }
    return FOUND_NEEDS_TIME;
}

enum sieve_found sieve_key_search(const struct sieve_matching *m, const struct sieve_key *key,
                                  const struct sieve_window *w, struct sieve_search *search, struct sieve_searcher *s)
{
    switch (m->type) {
    case MATCH_CONTAINS:
        return literal_search(key->text, w, search, &s->steps);
    case MATCH_MATCHES:
        return pattern_search(m, key, w, search, s);
    case MATCH_REGEX:
        return sieve_regex_search(key->regex, w, search, s);
    default:
        /* Once the text is longer than the key, the rest of it cannot change the order. */
        if (!w->last && w->text.n <= sieve_key_overlap(m, key))
            return FOUND_NEEDS_TEXT;
        return sieve_compare(m->comparator, w->text, key->text, &s->steps) & m->relation ? FOUND_YES : FOUND_NO;
    }
}
