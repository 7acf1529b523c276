/* Simulates a nondeterministic automaton for one character. Each instruction runs at most once, for the thread with the
 * highest priority that reaches it. */
#include "protocol/sieve/automaton.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { COMPILE_WORK = 200, MATCH_WORK = 15, SLOTS_PER_WORK = 8 };
static const uint32_t THREAD_ENDED = UINT32_MAX;

struct atom {
    struct slice text;
    const void *code; /* compiled at its first use */
    /* The latest character with each last byte, plus 1, and whether it matches. */
    uint32_t asked[UINT8_MAX + 1];
    bool answers[UINT8_MAX + 1];
};

/* A branch that is still to be followed, or the value to put back into a slot before that. */
struct pending {
    uint32_t index, value;
    bool is_slot;
};

struct nfa_internal {
    struct atom *atoms, *word; /* `word` is NULL if no anchor asks for it */
    uint32_t options;
    pcre2_match_data *match_data;
    uint64_t round, *visited; /* the latest round in which each instruction ran */
    struct pending *stack;
};

/* One call of regex_nfa_advance. */
struct round {
    struct regex_nfa *nfa;
    const struct nfa_position *at;
    struct nfa_threads *to;
    uint32_t slots[2 * SIEVE_MATCH_VALUES];
    size_t depth;
    bool matched;
};

struct regex_nfa *regex_nfa_new(const struct regex_program *p, uint32_t options, struct arena *arena)
{
    size_t before = arena->total;
    struct regex_nfa *nfa = arena_alloc(arena, sizeof *nfa);
    struct nfa_internal *in = nfa->internal = arena_alloc(arena, sizeof *in);
    nfa->arena = arena;
    nfa->code = (const struct program_instruction *)arena_copy(arena, buf_slice(&p->code)).p;
    nfa->size = regex_program_size(p);
    nfa->groups = p->groups;
    nfa->utf8 = options & PCRE2_UTF;
    for (size_t i = 0; i < nfa->size; i++)
        nfa->threads_max += nfa->code[i].op == OP_ATOM;
    in->options = options;
    in->visited = arena_alloc(arena, nfa->size * sizeof *in->visited);
    in->stack = arena_alloc(arena, nfa->size * sizeof *in->stack);
    in->atoms = arena_alloc(arena, (p->atom_count + 1) * sizeof *in->atoms);
    for (unsigned i = 0; i < p->atom_count; i++)
        in->atoms[i].text = arena_copy(arena, regex_program_atom_text(p, i));
    in->atoms[p->atom_count].text = SLICE_LITERAL("\\w");
    in->word = p->word_anchors ? &in->atoms[p->atom_count] : NULL;
    in->match_data = pcre2_match_data_create(1, sieve_regex_allocator(arena));
    nfa->work = (arena->total - before) / SIEVE_BYTES_PER_STEP;
    return nfa;
}

void regex_nfa_charge(struct regex_nfa *nfa, uint64_t *steps)
{
    *steps += nfa->work / NFA_WORK_PER_STEP;
    nfa->work %= NFA_WORK_PER_STEP;
}

size_t regex_nfa_character_length(const struct regex_nfa *nfa, uint8_t first)
{
    if (!nfa->utf8 || first < 0xc0)
        return 1;
    return 2U + (first >= 0xe0) + (first >= 0xf0);
}

static bool atom_ask(struct regex_nfa *nfa, struct atom *atom, struct slice character)
{
    if (!atom->code) {
        struct err_detail e;
        int err = sieve_regex_code(atom->text, nfa->internal->options, nfa->arena, &atom->code, &e);
        ENSURE(!err); /* it has compiled as a part of the pattern */
        nfa->work += COMPILE_WORK + atom->text.n;
    }
    nfa->work += MATCH_WORK + atom->text.n / 4;
    return pcre2_match(atom->code, character.p, character.n, 0, PCRE2_ANCHORED | PCRE2_NO_UTF_CHECK,
                       nfa->internal->match_data, NULL) >= 0;
}

static bool atom_matches(struct regex_nfa *nfa, struct atom *atom, struct slice character)
{
    uint32_t bytes = 0;
    for (size_t i = 0; i < character.n; i++)
        bytes = bytes << 8 | character.p[i];
    uint8_t last = (uint8_t)bytes;
    if (atom->asked[last] != bytes + 1) {
        atom->asked[last] = bytes + 1;
        atom->answers[last] = atom_ask(nfa, atom, character);
    }
    return atom->answers[last];
}

enum nfa_side regex_nfa_side(struct regex_nfa *nfa, struct slice character)
{
    if (character.n == 0)
        return SIDE_NOTHING;
    return nfa->internal->word && atom_matches(nfa, nfa->internal->word, character) ? SIDE_WORD : SIDE_OTHER;
}

static bool anchor_holds(enum program_anchor anchor, const struct nfa_position *at)
{
    bool word_before = at->before == SIDE_WORD, word_after = at->after == SIDE_WORD;
    switch (anchor) {
    case ANCHOR_START:
        return at->before == SIDE_NOTHING;
    case ANCHOR_END:
        return at->after == SIDE_NOTHING;
    case ANCHOR_EDGE:
        return word_before != word_after;
    case ANCHOR_NO_EDGE:
        return word_before == word_after;
    case ANCHOR_WORD_START:
        return !word_before && word_after;
    default:
        return word_before && !word_after;
    }
}

static void thread_add(struct round *r, uint32_t index)
{
    uint32_t *thread = r->to->words + r->to->count++ * (1 + r->to->slot_count);
    thread[0] = index;
    memcpy(thread + 1, r->slots, r->to->slot_count * sizeof *thread);
    r->nfa->work += 1 + r->to->slot_count / SLOTS_PER_WORK;
}

static uint32_t thread_fork(struct round *r, uint32_t first, uint32_t second)
{
    r->nfa->internal->stack[r->depth++] = (struct pending){.index = second};
    return first;
}

static void slot_save(struct round *r, uint32_t slot)
{
    if (slot >= r->to->slot_count)
        return;
    r->nfa->internal->stack[r->depth++] = (struct pending){slot, r->slots[slot], true};
    r->slots[slot] = r->at->offset;
}

/* Returns the index of the next one, or THREAD_ENDED. */
static uint32_t instruction_run(struct round *r, uint32_t index)
{
    struct regex_nfa *nfa = r->nfa;
    int32_t arg = nfa->code[index].arg;
    uint32_t next = index + 1, target = index + (uint32_t)arg;
    switch (nfa->code[index].op) {
    case OP_ATOM:
        if (r->at->character.n > 0 && atom_matches(nfa, &nfa->internal->atoms[arg], r->at->character))
            thread_add(r, next);
        return THREAD_ENDED;
    case OP_ANCHOR:
        return anchor_holds((enum program_anchor)arg, r->at) ? next : THREAD_ENDED;
    case OP_SAVE:
        slot_save(r, (uint32_t)arg);
        return next;
    case OP_SPLIT:
    case OP_BOUNDED:
        return thread_fork(r, next, target);
    case OP_LOOP:
        return thread_fork(r, target, next);
    case OP_JUMP:
        return target;
    default:
        r->matched = true;
        memcpy(nfa->match, r->slots, r->to->slot_count * sizeof *r->slots);
        return THREAD_ENDED;
    }
}

static void thread_run(struct round *r, uint32_t index)
{
    struct nfa_internal *in = r->nfa->internal;
    for (;;) {
        for (; index != THREAD_ENDED && in->visited[index] != in->round; r->nfa->work++) {
            in->visited[index] = in->round;
            index = instruction_run(r, index);
        }
        for (; r->depth > 0 && in->stack[r->depth - 1].is_slot; r->depth--)
            r->slots[in->stack[r->depth - 1].index] = in->stack[r->depth - 1].value;
        if (r->depth == 0)
            return;
        index = in->stack[--r->depth].index;
    }
}

bool regex_nfa_advance(struct regex_nfa *nfa, const struct nfa_threads *from, bool start, const struct nfa_position *at,
                       struct nfa_threads *to)
{
    struct round r = {.nfa = nfa, .at = at, .to = to};
    nfa->internal->round++;
    nfa->work += 2 + from->count * (1 + from->slot_count / SLOTS_PER_WORK);
    to->count = 0;
    for (size_t i = 0; i < from->count; i++) {
        const uint32_t *thread = from->words + i * (1 + from->slot_count);
        memcpy(r.slots, thread + 1, from->slot_count * sizeof *thread);
        thread_run(&r, thread[0]);
    }
    if (start) {
        memset(r.slots, 0, to->slot_count * sizeof *r.slots);
        thread_run(&r, 0);
    }
    return r.matched;
}
