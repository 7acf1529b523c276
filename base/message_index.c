#include "base/message_index.h"

#include "base/mem.h"

#include <stdlib.h>

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int key_compare(const struct message_entry *e, uint64_t email_id, uint64_t tag)
{
    return e->email_id != email_id ? compare(e->email_id, email_id) : compare(e->tag, tag);
}

static int entry_compare(const void *a, const void *b)
{
    const struct message_entry *x = a, *y = b;
    int order = key_compare(x, y->email_id, y->tag);
    if (order)
        return order;
    return x->modseq != y->modseq ? compare(x->modseq, y->modseq) : compare(x->uid, y->uid);
}

void message_index_add(struct message_index *x, struct message_entry entry)
{
    ARRAY_GROW(x->entries, x->n, x->cap, 1024);
    x->entries[x->n++] = entry;
}

void message_index_sort(struct message_index *x)
{
    if (x->n)
        qsort(x->entries, x->n, sizeof *x->entries, entry_compare);
}

const struct message_entry *message_index_take(struct message_index *x, uint64_t email_id, uint64_t tag)
{
    size_t first = 0;
    for (size_t end = x->n; first < end;) {
        size_t middle = first + (end - first) / 2;
        if (key_compare(&x->entries[middle], email_id, tag) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    if (first == x->n)
        return NULL;
    size_t next = first + x->entries[first].taken;
    if (next == x->n || key_compare(&x->entries[next], email_id, tag) != 0)
        return NULL;
    x->entries[first].taken++;
    return &x->entries[next];
}

void message_index_close(struct message_index *x)
{
    mem_free(x->entries);
    *x = (struct message_index){0};
}
