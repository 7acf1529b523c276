/* Compares the values of a Sieve test with its keys at run time, in bounded rounds. A value is either in memory as a
 * whole, or it is a part of the body, which passes through a window. */
#include "protocol/sieve/run.h"

enum {
    FOLD_PIECE = 16 * 1024,
    WINDOW_GROWTH = 4096, /* new bytes that are worth a search */
};

struct key_list {
    const struct sieve_key *items;
    size_t count;
};

/* Keys that depend on variables are prepared one in each call. An invalid regular expression is left out, as in
 * Pigeonhole: a variable can hold text from the message, whose sender must not be able to end the script. */
static enum sieve_outcome keys_get(struct sieve_run *run, const struct sieve_op *op, struct key_list *keys_r)
{
    enum { PREPARE_STEPS = 4, REGEX_STEPS = 40 };
    const struct sieve_matching *matching = op->matching;
    struct sieve_match *m = &run->progress.match;
    *keys_r = (struct key_list){matching->keys, matching->key_count};
    if (matching->keys)
        return SIEVE_TRUE;
    struct sieve_strings texts = sieve_strings(run, SLOT_KEYS);
    if (m->prepared == texts.count) {
        keys_r->items = (const struct sieve_key *)buf_slice(&run->keys).p;
        keys_r->count = buf_len(&run->keys) / sizeof *keys_r->items;
        return SIEVE_TRUE;
    }
    struct slice text = texts.items[m->prepared++];
    struct err_detail e;
    size_t before = run->scratch.total;
    if (sieve_keys_prepare(matching, text, &run->scratch, &m->regex_memory, &run->keys, &e) == ERR_TOOBIG)
        return sieve_fail(run, "cannot use the regular expression \"%.*s\": %s", SHOWN(text), e.text);
    sieve_charge(run, matching->type == MATCH_REGEX ? REGEX_STEPS + 4 * text.n : PREPARE_STEPS);
    sieve_charge(run, (run->scratch.total - before) / 4);
    return SIEVE_AGAIN;
}

static enum sieve_outcome regex_limit_fail(struct sieve_run *run)
{
    return sieve_fail(run, "the regular expression needs too much backtracking for this message");
}

/* Searches for the current key. */
static enum sieve_found key_search(struct sieve_run *run, const struct sieve_op *op, struct key_list keys,
                                   const struct sieve_window *window, struct sieve_search *search)
{
    struct sieve_match *m = &run->progress.match;
    if (op->matching->type == MATCH_REGEX) {
        if (!m->regex_states)
            m->regex_states = arena_alloc(&run->scratch, keys.count * sizeof *m->regex_states);
        run->searcher.regex_state = &m->regex_states[m->key];
        run->searcher.arena = &run->scratch;
    }
    return sieve_key_search(op->matching, &keys.items[m->key], window, search, &run->searcher);
}

/* ---- Values in memory ---- */

static struct sieve_captures *captures_wanted(struct sieve_run *run, const struct sieve_op *op)
{
    if (!op->matching->captures || !sieve_frame(run)->script->reads_match_values)
        return NULL;
    if (!run->captures)
        run->captures = arena_alloc(&run->arena, sizeof *run->captures);
    return run->captures;
}

static enum sieve_outcome value_search(struct sieve_run *run, const struct sieve_op *op, struct key_list keys)
{
    struct sieve_match *m = &run->progress.match;
    struct sieve_window window = {.text = buf_slice(&run->window), .last = true};
    struct sieve_captures *captures = run->searcher.captures = captures_wanted(run, op);
    for (uint64_t until = run->searcher.steps + SIEVE_QUANTUM; m->key < keys.count; m->key++) {
        if (run->searcher.steps++ >= until)
            return SIEVE_AGAIN;
        enum sieve_found found = key_search(run, op, keys, &window, &m->search);
        if (found == FOUND_NEEDS_TIME)
            return SIEVE_AGAIN;
        if (found == FOUND_LIMIT)
            return regex_limit_fail(run);
        if (found == FOUND_YES && captures) {
            sieve_captures_unfold(op->matching, m->value, captures);
            sieve_match_values_set(run, m->value, captures);
        }
        if (found == FOUND_YES)
            return SIEVE_TRUE;
        m->search = (struct sieve_search){0};
    }
    return SIEVE_FALSE;
}

enum sieve_outcome sieve_match_value(struct sieve_run *run, const struct sieve_op *op, struct slice value)
{
    struct sieve_match *m = &run->progress.match;
    if (!m->busy) {
        m->busy = true;
        m->value = value;
        m->folded = m->key = 0;
        m->search = (struct sieve_search){0};
        run->progress.helper.has_value = false;
        buf_clear(&run->window);
    }
    if (run->env.helper && op->matching->type == MATCH_REGEX) {
        enum sieve_outcome outcome = sieve_helper_ask(run, op, TASK_MATCH);
        m->busy = outcome != SIEVE_TRUE && outcome != SIEVE_FALSE;
        return outcome;
    }
    struct key_list keys;
    enum sieve_outcome outcome = keys_get(run, op, &keys);
    if (outcome != SIEVE_TRUE)
        return outcome;
    if (m->folded < value.n) {
        struct slice rest = slice_from(value, m->folded);
        m->folded += sieve_fold(op->matching, slice_first(rest, FOLD_PIECE), rest.n <= FOLD_PIECE, &run->window,
                                &run->searcher.steps);
        if (m->folded < value.n)
            return SIEVE_AGAIN;
    }
    outcome = value_search(run, op, keys);
    m->busy = outcome == SIEVE_AGAIN;
    return outcome;
}

static struct slice count_text(struct sieve_run *run, uint64_t count)
{
    buf_clear(&run->unfolded);
    buf_append_u64(&run->unfolded, count);
    return arena_copy(&run->scratch, buf_slice(&run->unfolded));
}

enum sieve_outcome sieve_match_values(struct sieve_run *run, const struct sieve_op *op, sieve_source *source)
{
    struct sieve_match *m = &run->progress.match;
    struct slice value = m->value;
    if (!m->busy) {
        enum sieve_outcome outcome = source(run, op, &value);
        bool counting = op->matching->type == MATCH_COUNT;
        if (counting && outcome == SIEVE_TRUE) {
            m->count++;
            return SIEVE_AGAIN;
        }
        m->counted = counting && outcome == SIEVE_FALSE;
        if (m->counted)
            value = count_text(run, m->count);
        else if (outcome != SIEVE_TRUE)
            return outcome;
    }
    enum sieve_outcome outcome = sieve_match_value(run, op, value);
    return outcome == SIEVE_FALSE && !m->counted ? SIEVE_AGAIN : outcome;
}

enum sieve_outcome sieve_source_run(struct sieve_run *run, const struct sieve_op *op)
{
    return sieve_match_values(run, op, op->command->source);
}

enum sieve_outcome sieve_match_single(struct sieve_run *run, const struct sieve_op *op, struct slice value)
{
    if (op->matching->type == MATCH_COUNT)
        value = value.n ? SLICE_LITERAL("1") : SLICE_LITERAL("0");
    return sieve_match_value(run, op, value);
}

/* ---- Parts of the body ---- */

static void stream_restart(struct sieve_run *run, struct key_list keys)
{
    struct sieve_match *m = &run->progress.match;
    memset(m->searches, 0, keys.count * sizeof *m->searches);
    sieve_charge(run, keys.count / 4);
    m->failed = m->base = 0;
    buf_clear(&run->window);
    buf_clear(&run->unfolded);
}

static void stream_open(struct sieve_run *run, const struct sieve_op *op, struct key_list keys)
{
    struct sieve_match *m = &run->progress.match;
    m->searches = arena_alloc(&run->scratch, keys.count * sizeof *m->searches);
    for (size_t i = 0; i < keys.count; i++) {
        size_t overlap = sieve_key_overlap(op->matching, &keys.items[i]);
        m->overlap = overlap > m->overlap ? overlap : m->overlap;
    }
    stream_restart(run, keys);
}

/* Adds a piece to the window. Returns SIEVE_FALSE after the last string. */
static enum sieve_outcome window_extend(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_match *m = &run->progress.match;
    struct sieve_piece piece;
    int err = sieve_body_next(run->body, &piece);
    if (err)
        return sieve_read_error(run, err);
    if (piece.done)
        return SIEVE_FALSE;
    sieve_piece_charge(run, &piece);
    buf_append_slice(&run->unfolded, piece.text);
    size_t n = sieve_fold(op->matching, buf_slice(&run->unfolded), piece.last, &run->window, &run->searcher.steps);
    buf_consume(&run->unfolded, n);
    size_t enough = op->matching->type == MATCH_REGEX ? SIEVE_REGEX_WINDOW : m->overlap + WINDOW_GROWTH;
    m->last = piece.last;
    m->busy = piece.last || buf_len(&run->window) >= enough;
    m->key = 0;
    return SIEVE_AGAIN;
}

/* After all keys have been searched for in the window. */
static void window_advance(struct sieve_run *run, struct key_list keys)
{
    struct sieve_match *m = &run->progress.match;
    m->busy = false;
    if (m->failed < keys.count) {
        size_t dropped = buf_len(&run->window) - m->overlap;
        buf_consume(&run->window, dropped);
        m->base += dropped;
        sieve_charge(run, m->overlap / SIEVE_BYTES_PER_STEP);
        return;
    }
    if (!m->last)
        sieve_body_skip(run->body);
    stream_restart(run, keys);
}

enum sieve_outcome sieve_match_body(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_match *m = &run->progress.match;
    struct key_list keys;
    enum sieve_outcome outcome = keys_get(run, op, &keys);
    if (outcome != SIEVE_TRUE)
        return outcome;
    if (keys.count == 0)
        return SIEVE_FALSE;
    if (!m->searches)
        stream_open(run, op, keys);
    if (!m->busy)
        return window_extend(run, op);
    struct sieve_window window = {.text = buf_slice(&run->window), .base = m->base, .last = m->last};
    struct sieve_search *search = &m->searches[m->key];
    run->searcher.captures = NULL;
    if (!search->failed) {
        enum sieve_found found = key_search(run, op, keys, &window, search);
        if (found == FOUND_LIMIT)
            return regex_limit_fail(run);
        if (found == FOUND_YES || found == FOUND_NEEDS_TIME)
            return found == FOUND_YES ? SIEVE_TRUE : SIEVE_AGAIN;
        search->failed = found == FOUND_NO;
        m->failed += search->failed;
    }
    if (++m->key == keys.count)
        window_advance(run, keys);
    return SIEVE_AGAIN;
}
