/* Thompson's construction: builds the program of an automaton while regex_syntax.c parses the pattern. */
#include "protocol/sieve/automaton.h"

#include "base/hash.h"

static bool building(const struct regex_program *p)
{
    return p && !p->too_large;
}

static struct program_instruction *code_of(const struct regex_program *p)
{
    return (struct program_instruction *)buf_slice(&p->code).p;
}

size_t regex_program_size(const struct regex_program *p)
{
    return p ? buf_len(&p->code) / sizeof(struct program_instruction) : 0;
}

static void append(struct regex_program *p, enum program_op op, int32_t arg)
{
    struct program_instruction instruction = {op, arg};
    buf_append(&p->code, &instruction, sizeof instruction);
    p->too_large |= regex_program_size(p) > PROGRAM_SIZE_MAX;
}

void regex_program_add(struct regex_program *p, enum program_op op, unsigned arg)
{
    if (!building(p))
        return;
    append(p, op, (int32_t)arg);
    p->word_anchors |= op == OP_ANCHOR && arg != ANCHOR_START && arg != ANCHOR_END;
    if (op == OP_SAVE && arg / 2 > p->groups)
        p->groups = arg / 2;
}

struct slice regex_program_atom_text(const struct regex_program *p, unsigned index)
{
    return slice_from(slice_first(buf_slice(&p->atom_text), p->atom_ends[index]), index ? p->atom_ends[index - 1] : 0);
}

void regex_program_atom_add(struct regex_program *p, struct slice text)
{
    if (!building(p))
        return;
    size_t i = checksum64(text) % COUNT_OF(p->atom_table);
    while (p->atom_table[i] && !slice_eq(regex_program_atom_text(p, p->atom_table[i] - 1U), text))
        i = (i + 1) % COUNT_OF(p->atom_table);
    if (!p->atom_table[i] && p->atom_count < PROGRAM_ATOMS_MAX) {
        buf_append_slice(&p->atom_text, text);
        p->atom_ends[p->atom_count++] = (uint32_t)buf_len(&p->atom_text);
        p->atom_table[i] = (uint16_t)p->atom_count;
    }
    if (p->atom_table[i])
        append(p, OP_ATOM, p->atom_table[i] - 1);
    else
        p->too_large = true;
}

/* x{2,4} is x x (x (x)?)?, x{2,} is x x+, and x* is (x+)?. */
void regex_program_repeat(struct regex_program *p, size_t start, int min, int max)
{
    if (!building(p) || regex_program_size(p) == start)
        return;
    int32_t size = (int32_t)(regex_program_size(p) - start);
    p->too_large = start + (size_t)(size + 1) * (size_t)(max < 0 ? min + 1 : max) > PROGRAM_SIZE_MAX;
    if (p->too_large)
        return;
    bool single = size == 1 && code_of(p)[start].op == OP_ATOM;
    AUTO_BUF body = {};
    buf_append(&body, code_of(p) + start, (size_t)size * sizeof(struct program_instruction));
    buf_truncate(&p->code, start * sizeof(struct program_instruction));
    for (int i = 0; i < min; i++)
        buf_append_slice(&p->code, buf_slice(&body));
    for (int i = min; i < max; i++) {
        append(p, single ? OP_BOUNDED : OP_SPLIT, (max - i) * (size + 1));
        buf_append_slice(&p->code, buf_slice(&body));
    }
    if (max < 0 && min == 0) {
        append(p, OP_SPLIT, size + 2);
        buf_append_slice(&p->code, buf_slice(&body));
    }
    if (max < 0)
        append(p, OP_LOOP, -size);
}

/* Until the group ends, the jump after each branch holds the index of the previous one. */
void regex_program_branch(struct regex_program *p, struct program_branches *b)
{
    if (!building(p))
        return;
    size_t size = regex_program_size(p) - b->start;
    append(p, OP_SPLIT, 0);
    struct program_instruction *branch = code_of(p) + b->start;
    memmove(branch + 1, branch, size * sizeof *branch);
    *branch = (struct program_instruction){OP_SPLIT, (int32_t)size + 2};
    append(p, OP_JUMP, (int32_t)b->jump);
    b->start = regex_program_size(p);
    b->jump = b->start - 1;
}

void regex_program_branches_end(struct regex_program *p, const struct program_branches *b)
{
    for (size_t at = b->jump; building(p) && at > 0;) {
        struct program_instruction *jump = code_of(p) + at;
        size_t previous = (size_t)jump->arg;
        jump->arg = (int32_t)(regex_program_size(p) - at);
        at = previous;
    }
}

void regex_program_close(struct regex_program *p)
{
    buf_close(&p->code);
    buf_close(&p->atom_text);
}
