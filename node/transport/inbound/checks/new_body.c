#include "node/transport/inbound/checks/new_body.h"

#include "base/mem.h"

struct new_body *new_body_new(struct budget *budget, uint64_t account)
{
    struct new_body *b = mem_zalloc(sizeof *b);

    b->budget = budget;
    budget_join(budget, &b->claim, account, NULL);
    budget_keep(budget, &b->claim); /* an empty claim has not been revoked */
    return b;
}

static void put(struct new_body *b, uint8_t c)
{
    size_t at = b->size % NEW_BODY_PIECE;

    b->failed = b->failed || (at == 0 && !budget_take(b->budget, &b->claim, NEW_BODY_PIECE));
    if (b->failed)
        return;
    if (at == 0) {
        b->pieces = mem_realloc(b->pieces, (b->piece_n + 1) * sizeof *b->pieces);
        b->pieces[b->piece_n++] = mem_alloc(NEW_BODY_PIECE);
    }
    b->pieces[b->piece_n - 1][at] = c;
    b->size++;
}

static void line_end(struct new_body *b)
{
    put(b, '\r');
    put(b, '\n');
    b->line_open = false;
}

void new_body_append(struct new_body *b, struct slice in)
{
    for (size_t i = 0; i < in.n && !b->failed; i++) {
        uint8_t c = in.p[i];
        if (c != '\r' && c != '\n') {
            put(b, c ? c : '?');
            b->line_open = true;
            b->eight |= c > 127;
        } else if (c == '\r' || !b->after_cr) {
            line_end(b);
        }
        b->after_cr = c == '\r';
    }
}

void new_body_end(struct new_body *b)
{
    if (b->line_open)
        line_end(b);
}

struct slice new_body_read(const struct new_body *b, uint64_t at)
{
    if (at >= b->size)
        return (struct slice){0};
    struct slice piece = slice_from(slice_make(b->pieces[at / NEW_BODY_PIECE], NEW_BODY_PIECE), at % NEW_BODY_PIECE);
    return slice_first(piece, (size_t)(b->size - at));
}

void new_body_free(struct new_body **b)
{
    if (!*b)
        return;
    for (size_t i = 0; i < (*b)->piece_n; i++)
        mem_free((*b)->pieces[i]);
    mem_free((*b)->pieces);
    budget_leave((*b)->budget, &(*b)->claim);
    mem_free(PTR_TAKE(*b));
}
