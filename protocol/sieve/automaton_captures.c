/* A Pike VM: runs the NFA with captures in each thread. Of the matches that start first it takes the longest, and of
 * those the one that backtracking would find first. */
#include "protocol/sieve/automaton.h"

enum { THREADS_MEMORY_MAX = 4 * 1024 * 1024 }; /* of one list */

struct regex_vm {
    struct regex_nfa *nfa;
    struct nfa_threads current, next;
    enum nfa_side before;
    bool matched;
    uint32_t best[2 * SIEVE_MATCH_VALUES];
};

struct regex_vm *regex_vm_new(struct regex_nfa *nfa)
{
    size_t slot_count = 2 * (size_t)(nfa->groups < SIEVE_MATCH_VALUES ? nfa->groups + 1 : SIEVE_MATCH_VALUES);
    size_t memory = nfa->threads_max * (1 + slot_count) * sizeof(uint32_t);
    if (memory > THREADS_MEMORY_MAX)
        return NULL;
    struct regex_vm *vm = arena_alloc(nfa->arena, sizeof *vm);
    vm->nfa = nfa;
    vm->current = (struct nfa_threads){.words = arena_alloc(nfa->arena, memory), .slot_count = slot_count};
    vm->next = (struct nfa_threads){.words = arena_alloc(nfa->arena, memory), .slot_count = slot_count};
    nfa->work += memory / SIEVE_BYTES_PER_STEP;
    return vm;
}

static void character_consume(struct regex_vm *vm, struct slice character, uint64_t offset)
{
    struct regex_nfa *nfa = vm->nfa;
    struct nfa_position at = {vm->before, regex_nfa_side(nfa, character), character, (uint32_t)offset};
    struct nfa_threads from = vm->current;
    if (regex_nfa_advance(nfa, &from, !vm->matched, &at, &vm->next) && (!vm->matched || nfa->match[0] <= vm->best[0])) {
        memcpy(vm->best, nfa->match, sizeof vm->best);
        vm->matched = true;
    }
    vm->current = vm->next;
    vm->next = from;
    vm->before = at.after;
}

static void captures_write(const struct regex_vm *vm, struct sieve_captures *captures)
{
    captures->count = vm->current.slot_count / 2;
    for (size_t i = 0; i < captures->count; i++) {
        captures->from[i] = vm->best[2 * i];
        captures->to[i] = vm->best[2 * i + 1];
    }
}

enum sieve_found regex_vm_search(struct regex_vm *vm, struct slice text, uint64_t *at, struct sieve_searcher *s)
{
    if (*at == 0) {
        vm->current.count = 0;
        vm->before = SIDE_NOTHING;
        vm->matched = false;
    }
    bool done = false;
    for (uint64_t until = s->steps + SIEVE_QUANTUM; !done && s->steps < until;) {
        struct slice rest = slice_from(text, *at);
        struct slice character = slice_first(rest, rest.n ? regex_nfa_character_length(vm->nfa, rest.p[0]) : 0);
        character_consume(vm, character, *at);
        regex_nfa_charge(vm->nfa, &s->steps);
        *at += character.n;
        done = character.n == 0 || (vm->matched && vm->current.count == 0);
    }
    if (!done)
        return FOUND_NEEDS_TIME;
    if (vm->matched)
        captures_write(vm, s->captures);
    return vm->matched ? FOUND_YES : FOUND_NO;
}
