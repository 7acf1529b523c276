/* A lazy DFA: a cache of the sets of threads that the NFA has been in, and of the transitions between them. A byte whose
 * transition is known costs one lookup. A full cache starts again, larger if memory allows. */
#include "base/order.h"
#include "protocol/sieve/automaton.h"

#include "base/hash.h"

#include <stdlib.h>

enum {
    CACHE_WORDS_MIN = 8 * 1024,
    CACHE_GROWTH = 4,
    ARENA_MAX = 16 * 1024 * 1024, /* beyond this, no cache of a test grows */
    BUCKETS = 1024,               /* the first words of the cache: the latest state with each hash */
    SCANNED_PER_STEP = 16,
    STATE_WORK = 20,
};

/* A state is named by its offset in the cache, in words. These are none. */
enum { STATE_UNKNOWN, STATE_MATCHED };

/* What identifies a state. */
struct state_key {
    uint32_t count;
    uint8_t before; /* enum nfa_side */
    uint8_t partial_n;
    uint8_t partial[6]; /* the bytes so far of the next character */
    uint32_t threads[];
};

/* Its key follows it. */
struct state {
    uint32_t next[UINT8_MAX + 1];
    uint32_t same_bucket;
};

struct regex_dfa {
    struct regex_nfa *nfa;
    uint32_t *cache;
    size_t used, capacity; /* words */
    uint64_t flushes;
    uint32_t current;
    struct state_key *wanted; /* has room for all threads */
};

static struct state *state_at(const struct regex_dfa *dfa, uint32_t name)
{
    return (struct state *)(dfa->cache + name);
}

static struct state_key *key_at(const struct regex_dfa *dfa, uint32_t name)
{
    return (struct state_key *)(state_at(dfa, name) + 1);
}

static struct slice key_bytes(const struct state_key *key)
{
    return slice_make((const uint8_t *)key, sizeof *key + key->count * sizeof *key->threads);
}

struct regex_dfa *regex_dfa_new(struct regex_nfa *nfa)
{
    struct regex_dfa *dfa = arena_alloc(nfa->arena, sizeof *dfa);
    dfa->nfa = nfa;
    dfa->used = BUCKETS;
    dfa->capacity = CACHE_WORDS_MIN + nfa->threads_max;
    dfa->cache = arena_alloc(nfa->arena, dfa->capacity * sizeof *dfa->cache);
    dfa->wanted = arena_alloc(nfa->arena, sizeof *dfa->wanted + nfa->threads_max * sizeof *dfa->wanted->threads);
    nfa->work += dfa->capacity / 16;
    return dfa;
}

static void cache_flush(struct regex_dfa *dfa)
{
    size_t grown = CACHE_GROWTH * dfa->capacity * sizeof *dfa->cache;
    if (dfa->nfa->arena->total + grown <= ARENA_MAX) {
        dfa->cache = arena_alloc(dfa->nfa->arena, grown);
        dfa->capacity *= CACHE_GROWTH;
        dfa->nfa->work += dfa->capacity / 16;
    }
    memset(dfa->cache, 0, BUCKETS * sizeof *dfa->cache);
    dfa->used = BUCKETS;
    dfa->flushes++;
}

/* The state for dfa->wanted. This may flush all others. */
static uint32_t state_find(struct regex_dfa *dfa)
{
    struct slice key = key_bytes(dfa->wanted);
    size_t bucket = checksum64(key) % BUCKETS, words = (sizeof(struct state) + key.n) / sizeof *dfa->cache;
    for (uint32_t name = dfa->cache[bucket]; name; name = state_at(dfa, name)->same_bucket, dfa->nfa->work += 2)
        if (slice_eq(key_bytes(key_at(dfa, name)), key))
            return name;
    if (words > dfa->capacity - dfa->used)
        cache_flush(dfa);
    uint32_t name = (uint32_t)dfa->used;
    *state_at(dfa, name) = (struct state){.same_bucket = dfa->cache[bucket]};
    memcpy(key_at(dfa, name), key.p, key.n);
    dfa->cache[bucket] = name;
    dfa->used += words;
    dfa->nfa->work += STATE_WORK;
    return name;
}

/* Of the threads within one x{0,n}, the first can do all that the others can. Without them "a.{0,200}b" has 200 states
 * instead of 2^200. */
static uint32_t threads_normalize(struct regex_nfa *nfa, uint32_t *threads, size_t count)
{
    uint32_t kept = 0, repeat_end = 0;
    qsort(threads, count, sizeof *threads, order_u32);
    nfa->work += 4 * count;
    for (size_t i = 0; i < count; i++) {
        const struct program_instruction *instruction = &nfa->code[threads[i]];
        if (threads[i] < repeat_end)
            continue;
        if (instruction->op == OP_BOUNDED)
            repeat_end = threads[i] + (uint32_t)instruction->arg;
        threads[kept++] = threads[i];
    }
    return kept;
}

/* Sets dfa->wanted to the state after the character. True: there is a match before it. */
static bool character_consume(struct regex_dfa *dfa, struct slice character)
{
    struct state_key *key = key_at(dfa, dfa->current);
    struct nfa_threads from = {.words = key->threads, .count = key->count}, to = {.words = dfa->wanted->threads};
    struct nfa_position at = {.before = key->before, .character = character};
    at.after = regex_nfa_side(dfa->nfa, character);
    if (regex_nfa_advance(dfa->nfa, &from, true, &at, &to))
        return true;
    uint32_t count = threads_normalize(dfa->nfa, to.words, to.count);
    *dfa->wanted = (struct state_key){.count = count, .before = (uint8_t)at.after};
    return false;
}

static uint32_t transition_add(struct regex_dfa *dfa, uint8_t byte)
{
    struct slice current = key_bytes(key_at(dfa, dfa->current));
    struct state_key *key = dfa->wanted;
    memcpy(key, current.p, current.n);
    key->partial[key->partial_n++] = byte;
    dfa->nfa->work += NFA_WORK_PER_STEP + key->count / 4;
    if (key->partial_n == regex_nfa_character_length(dfa->nfa, key->partial[0]) &&
        character_consume(dfa, slice_make(key->partial, key->partial_n)))
        return STATE_MATCHED;
    uint64_t flushes = dfa->flushes;
    uint32_t next = state_find(dfa);
    if (dfa->flushes == flushes)
        state_at(dfa, dfa->current)->next[byte] = next;
    return next;
}

/* Follows known transitions. Returns the number of bytes. */
static size_t scan(struct regex_dfa *dfa, struct slice text)
{
    uint32_t name = dfa->current;
    size_t n = 0;
    for (; n < text.n && state_at(dfa, name)->next[text.p[n]] != STATE_UNKNOWN; n++)
        name = state_at(dfa, name)->next[text.p[n]];
    dfa->current = name;
    dfa->nfa->work += n * NFA_WORK_PER_STEP / SCANNED_PER_STEP;
    return n;
}

/* FOUND_NEEDS_TIME unless there is a result for this window. */
static enum sieve_found search_continue(struct regex_dfa *dfa, const struct sieve_window *w, uint64_t *at)
{
    struct slice rest = slice_from(w->text, *at - w->base);
    if (rest.n == 0 && !w->last)
        return FOUND_NEEDS_TEXT;
    if (rest.n == 0)
        return character_consume(dfa, rest) ? FOUND_YES : FOUND_NO;
    size_t n = scan(dfa, slice_first(rest, (size_t)SIEVE_QUANTUM * SCANNED_PER_STEP));
    if (n == 0)
        dfa->current = transition_add(dfa, rest.p[n++]);
    *at += n;
    return dfa->current == STATE_MATCHED ? FOUND_YES : FOUND_NEEDS_TIME;
}

void regex_dfa_begin(struct regex_dfa *dfa, const struct sieve_window *w, uint64_t at)
{
    struct slice passed = slice_first(w->text, at - w->base);
    size_t last = passed.n ? passed.n - 1 : 0;
    while (dfa->nfa->utf8 && last > 0 && utf8_is_continuation(passed.p[last]))
        last--;
    *dfa->wanted = (struct state_key){.before = (uint8_t)regex_nfa_side(dfa->nfa, slice_from(passed, last))};
    dfa->current = state_find(dfa);
}

enum sieve_found regex_dfa_search(struct regex_dfa *dfa, const struct sieve_window *w, uint64_t *at, uint64_t *steps)
{
    enum sieve_found found = FOUND_NEEDS_TIME;
    for (uint64_t until = *steps + SIEVE_QUANTUM; found == FOUND_NEEDS_TIME && *steps < until;) {
        found = search_continue(dfa, w, at);
        regex_nfa_charge(dfa->nfa, steps);
    }
    return found;
}
