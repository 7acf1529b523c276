/* Searches for a regular expression with PCRE2's backtracking matcher.
 *
 * PCRE2's match limit starts again at each position of the text, so it does not bound a search. Callouts therefore count
 * the work in steps. They also interrupt a long search between two positions, and look for the longest match at the
 * leftmost position, which POSIX prescribes and captures can reveal. */
#include "protocol/sieve/key.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum {
    LONGEST_STEPS_MAX = 5000, /* for finding a longer match; then the best so far is taken */
    MATCH_LIMIT = 16 * SIEVE_REGEX_ATTEMPT_STEPS,
    DEPTH_LIMIT = 100 * 1000,
    HEAP_LIMIT_KB = 16 * 1024,
    HEAP_KEPT_STEPS = 200, /* after more work than this, PCRE2's backtracking memory is given back */
    STOP = PCRE2_ERROR_CALLOUT,
};

/* One call of pcre2_match. */
struct attempt {
    const struct sieve_regex *regex;
    struct sieve_captures *captures;
    uint64_t steps, steps_at_start, steps_at_match;
    uint64_t steps_max;     /* at one position of the text */
    size_t start, position; /* at the previous callout */
    size_t next_start;      /* matches from here on are left to the next window, which shows what follows them */
    bool matched, paused;
};

static void captures_record(struct sieve_captures *captures, const pcre2_callout_block *b)
{
    captures->count = b->capture_top < SIEVE_MATCH_VALUES ? b->capture_top : SIEVE_MATCH_VALUES;
    captures->from[0] = b->start_match;
    captures->to[0] = b->current_position;
    for (size_t i = 1; i < captures->count; i++) {
        bool set = b->offset_vector[2 * i] != PCRE2_UNSET;
        captures->from[i] = set ? b->offset_vector[2 * i] : 0;
        captures->to[i] = set ? b->offset_vector[2 * i + 1] : 0;
    }
}

/* The pattern has matched. If the extent matters, fail so that PCRE2 tries the other ways to match. */
static int match_found(struct attempt *a, const pcre2_callout_block *b)
{
    enum { BACKTRACK = 1 };
    if (a->captures && (!a->matched || b->current_position > a->captures->to[0]))
        captures_record(a->captures, b);
    if (!a->matched)
        a->steps_at_match = a->steps;
    a->matched = true;
    return a->captures && b->current_position < b->subject_length ? BACKTRACK : STOP;
}

static int callout(pcre2_callout_block *b, void *arg)
{
    enum { SCANNED_PER_STEP = 16 };
    struct attempt *a = arg;
    if (b->start_match != a->start) {
        a->start = b->start_match;
        a->steps_at_start = a->steps;
        a->paused = a->steps >= SIEVE_QUANTUM && a->start < a->next_start;
        if (a->matched || a->paused || a->start >= a->next_start)
            return STOP;
    }
    size_t scanned = b->current_position > a->position ? b->current_position - a->position : 0;
    if (a->regex->back_references)
        scanned += b->current_position - b->start_match;
    a->position = b->current_position;
    a->steps += a->regex->callout_steps + scanned / SCANNED_PER_STEP;
    if (a->matched ? a->steps - a->steps_at_match > LONGEST_STEPS_MAX : a->steps - a->steps_at_start > a->steps_max)
        return STOP;
    return b->callout_number == CALLOUT_END ? match_found(a, b) : 0;
}

static void searcher_prepare(struct sieve_searcher *s)
{
    if (s->regex_context)
        return;
    s->regex_data = pcre2_match_data_create(1, NULL);
    s->regex_context = pcre2_match_context_create(NULL);
    if (!s->regex_data || !s->regex_context)
        mem_lacking(0);
    pcre2_set_match_limit(s->regex_context, MATCH_LIMIT);
    pcre2_set_depth_limit(s->regex_context, DEPTH_LIMIT);
    pcre2_set_heap_limit(s->regex_context, HEAP_LIMIT_KB);
}

void sieve_searcher_close(struct sieve_searcher *s)
{
    pcre2_match_data_free(s->regex_data);
    pcre2_match_context_free(s->regex_context);
    s->regex_data = s->regex_context = NULL;
}

/* Where the next window's search begins: within the overlap, and after its first character, which \b looks back at. */
static size_t next_start(const struct sieve_regex *regex, const struct sieve_window *w)
{
    if (w->last)
        return SIZE_MAX;
    size_t at = w->text.n - SIEVE_REGEX_OVERLAP + 4;
    while (regex->utf8 && utf8_is_continuation(w->text.p[at]))
        at++;
    return at;
}

enum sieve_found sieve_regex_backtrack(const struct sieve_regex *regex, const struct sieve_window *w,
                                       struct sieve_search *search, struct sieve_searcher *s, uint64_t steps_max)
{
    size_t from = search->at - w->base;
    struct attempt a = {
        .regex = regex, .captures = s->captures, .steps_max = steps_max, .start = from, .position = from};
    a.next_start = next_start(regex, w);
    /* An attempt that gets to the end of the window is PCRE2_ERROR_PARTIAL, and so FOUND_LIMIT. */
    uint32_t options =
        PCRE2_NO_UTF_CHECK | (w->base > 0 ? PCRE2_NOTBOL : 0) | (w->last ? 0 : PCRE2_NOTEOL | PCRE2_PARTIAL_HARD);
    searcher_prepare(s);
    pcre2_set_callout(s->regex_context, callout, &a);
    int result = pcre2_match(regex->code, w->text.n ? w->text.p : (PCRE2_SPTR) "", w->text.n, from, options,
                             s->regex_data, s->regex_context);
    s->steps += 2 + a.steps;
    if (a.steps > HEAP_KEPT_STEPS)
        sieve_searcher_close(s);
    if (a.matched)
        return FOUND_YES;
    if (a.paused) {
        search->at = w->base + a.start;
        return FOUND_NEEDS_TIME;
    }
    if (result != PCRE2_ERROR_NOMATCH && a.start < a.next_start)
        return FOUND_LIMIT;
    s->steps += (w->text.n - a.position) / SIEVE_BYTES_PER_STEP;
    if (w->last)
        return FOUND_NO;
    search->at = w->base + a.next_start;
    return FOUND_NEEDS_TEXT;
}
