/* The :regex match type (draft-murchison-sieve-regex): compiles a pattern, and chooses the engine for each text.
 *
 * Backtracking needs no preparation and decides most tests in a few steps. It has an allowance for each byte. Once it
 * exceeds that, or a match may go on in the next window, the automaton takes over, which needs linear time. It cannot
 * follow back-references.
 *
 *   TRIAL ──► DECIDING ──► CAPTURING ──► CAPTURING_LINEAR
 *     └─────► BACKTRACKING
 */
#include "protocol/sieve/automaton.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum {
    PATTERN_MAX = 32 * 1024,
    MEMORY_MAX = 4 * 1024 * 1024,           /* of the compiled expressions of a script, or of one test at run time */
    AUTOMATA_MEMORY_MAX = 32 * 1024 * 1024, /* of one test; further keys get no automaton */
    TRIAL_STEPS = 5000,                     /* the overdraft, for one key and all values of a test */
    BUILD_STEPS = 100,
};

enum phase {
    PHASE_TRIAL,
    PHASE_DECIDING,
    PHASE_CAPTURING,        /* there is a match; backtracking finds its captures, unless that takes too long */
    PHASE_CAPTURING_LINEAR, /* then the automaton does */
    PHASE_BACKTRACKING,     /* the pattern has no automaton */
};

/* ---- Compiling ---- */

static void *arena_malloc(size_t n, void *arena)
{
    return arena_alloc(arena, n);
}

static void arena_free(void *, void *)
{
}

void *sieve_regex_allocator(struct arena *arena)
{
    return pcre2_general_context_create(arena_malloc, arena_free, arena);
}

int sieve_regex_code(struct slice source, uint32_t options, struct arena *arena, const void **code_r,
                     struct err_detail *e)
{
    int error;
    PCRE2_SIZE offset;
    pcre2_compile_context *context = pcre2_compile_context_create(sieve_regex_allocator(arena));
    *code_r = pcre2_compile(source.p, source.n, options, &error, &offset, context);
    if (*code_r)
        return 0;
    PCRE2_UCHAR text[128];
    pcre2_get_error_message(error, text, sizeof text);
    return err_set(e, error == PCRE2_ERROR_PATTERN_TOO_LARGE ? ERR_TOOBIG : ERR_INVALID, "%s", (const char *)text);
}

static uint32_t options_of(enum sieve_comparator comparator)
{
    uint32_t options = PCRE2_DOTALL | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C;
    if (comparator != COMPARE_OCTET)
        options |= PCRE2_CASELESS;
    if (comparator == COMPARE_UNICODE_CASEMAP)
        options |= PCRE2_UTF | PCRE2_UCP;
    return options;
}

/* A leading ".*" cannot change whether there is a match, but it makes the whole search one attempt. */
static struct slice pattern_simplify(struct slice pattern)
{
    bool leading = slice_istarts(pattern, SLICE_LITERAL(".*")) && (pattern.n == 2 || !strchr("*+?{", pattern.p[2]));
    return leading ? slice_from(pattern, 2) : pattern;
}

int sieve_regex_compile(const struct sieve_matching *m, struct slice pattern, struct arena *arena, size_t *memory,
                        const struct sieve_regex **regex_r, struct err_detail *e)
{
    if (pattern.n > PATTERN_MAX)
        return err_set(e, ERR_TOOBIG, "it is longer than %d bytes", PATTERN_MAX);
    struct sieve_regex *regex = arena_alloc(arena, sizeof *regex);
    struct sieve_regex_source source = {0};
    regex->pattern = arena_copy(arena, m->captures ? pattern : pattern_simplify(pattern));
    regex->options = options_of(m->comparator);
    regex->utf8 = m->comparator == COMPARE_UNICODE_CASEMAP;
    size_t before = arena->total;
    int err = sieve_regex_translate(regex->pattern, regex->utf8, &source, e);
    if (!err)
        err = sieve_regex_code(buf_slice(&source.text), regex->options, arena, &regex->code, e);
    regex->callout_steps = 1 + source.repeat_max / SIEVE_BYTES_PER_STEP;
    regex->repeat_max = source.repeat_max;
    regex->back_references = source.back_references;
    buf_close(&source.text);
    *regex_r = regex;
    *memory += arena->total - before;
    if (!err && *memory > MEMORY_MAX)
        return err_set(e, ERR_TOOBIG, "all regular expressions together need more than %d MB", MEMORY_MAX >> 20);
    return err;
}

/* ---- Searching ---- */

static void automaton_build(const struct sieve_regex *regex, struct sieve_searcher *s)
{
    struct regex_program *program = mem_zalloc(sizeof *program);
    struct sieve_regex_source source = {.program = program};
    struct err_detail e;
    if (sieve_regex_translate(regex->pattern, regex->utf8, &source, &e) == 0 && !program->too_large) {
        s->regex_state->nfa = regex_nfa_new(program, regex->options, s->arena);
        s->regex_state->dfa = regex_dfa_new(s->regex_state->nfa);
    }
    s->steps += BUILD_STEPS + regex->pattern.n + regex_program_size(program) / 4;
    buf_close(&source.text);
    regex_program_close(program);
    mem_free(program);
}

/* A count as in "a.{30}b" gives the automaton more states than it can cache, so backtracking may then cost more. */
static int64_t allowance(const struct sieve_regex *regex, uint64_t bytes)
{
    enum { UNIT = 16, STEPS_PER_UNIT = 2, REPEAT_COUNTED_MAX = 256 };
    unsigned repeat = regex->repeat_max < REPEAT_COUNTED_MAX ? regex->repeat_max : REPEAT_COUNTED_MAX;
    return (int64_t)(bytes * (STEPS_PER_UNIT + repeat) / UNIT);
}

/* FOUND_LIMIT: no result within the allowance. */
static enum sieve_found trial(const struct sieve_regex *regex, const struct sieve_window *w,
                              struct sieve_search *search, struct sieve_searcher *s)
{
    struct sieve_regex_state *state = s->regex_state;
    if (state->built || state->overdraft > TRIAL_STEPS)
        return FOUND_LIMIT;
    uint64_t steps = s->steps, at = search->at;
    enum sieve_found found = sieve_regex_backtrack(regex, w, search, s, TRIAL_STEPS);
    uint64_t passed = (found == FOUND_NO ? w->base + w->text.n : search->at) - at;
    state->overdraft += (int64_t)(s->steps - steps) - allowance(regex, passed);
    return found;
}

static enum sieve_found trial_end(const struct sieve_regex *regex, const struct sieve_window *w,
                                  struct sieve_search *search, struct sieve_searcher *s)
{
    struct sieve_regex_state *state = s->regex_state;
    if (!state->built && !regex->back_references && s->arena->total < AUTOMATA_MEMORY_MAX)
        automaton_build(regex, s);
    state->built = true;
    if (state->dfa)
        regex_dfa_begin(state->dfa, w, search->at);
    search->phase = state->dfa ? PHASE_DECIDING : PHASE_BACKTRACKING;
    return FOUND_NEEDS_TIME;
}

static enum sieve_found captures_backtrack(const struct sieve_regex *regex, const struct sieve_window *w,
                                           struct sieve_search *search, struct sieve_searcher *s)
{
    uint64_t steps = s->steps;
    if (s->regex_state->capture_steps > SIEVE_REGEX_ATTEMPT_STEPS)
        return FOUND_LIMIT;
    enum sieve_found found = sieve_regex_backtrack(regex, w, search, s, SIEVE_REGEX_ATTEMPT_STEPS);
    s->regex_state->capture_steps += s->steps - steps;
    return found;
}

static enum sieve_found restart(struct sieve_search *search, enum phase phase)
{
    *search = (struct sieve_search){.phase = (uint8_t)phase};
    return FOUND_NEEDS_TIME;
}

enum sieve_found sieve_regex_search(const struct sieve_regex *regex, const struct sieve_window *w,
                                    struct sieve_search *search, struct sieve_searcher *s)
{
    struct sieve_regex_state *state = s->regex_state;
    enum sieve_found found;
    switch (search->phase) {
    case PHASE_TRIAL:
        found = trial(regex, w, search, s);
        return found == FOUND_LIMIT ? trial_end(regex, w, search, s) : found;
    case PHASE_DECIDING:
        found = regex_dfa_search(state->dfa, w, &search->at, &s->steps);
        return found == FOUND_YES && s->captures ? restart(search, PHASE_CAPTURING) : found;
    case PHASE_CAPTURING:
        found = captures_backtrack(regex, w, search, s);
        return found == FOUND_LIMIT ? restart(search, PHASE_CAPTURING_LINEAR) : found;
    case PHASE_CAPTURING_LINEAR:
        if (!state->vm)
            state->vm = regex_vm_new(state->nfa);
        return state->vm ? regex_vm_search(state->vm, w->text, &search->at, s) : FOUND_LIMIT;
    default:
        return sieve_regex_backtrack(regex, w, search, s, SIEVE_REGEX_ATTEMPT_STEPS);
    }
}
