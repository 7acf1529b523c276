/* Recognizes messages of the source by their content, where UIDs do not say whether the mailbox has them. The import's thread. */
#include "node/transfer/import/internal.h"

#include <stdlib.h>

static bool present_add(void *arg, const struct store_message *m)
{
    struct importing *i = arg;
    ARRAY_GROW(i->present, i->present_n, i->present_cap, 1024);
    i->present[i->present_n++] = (struct import_present){
        .email_id = m->email_id, .uid = m->uid, .is_own = import_pair_is_own(i, import_pair_by_uid(i, m->uid))};
    return true;
}

static int present_order(const void *a, const void *b)
{
    const struct import_present *x = a, *y = b;
    if (x->email_id != y->email_id)
        return x->email_id < y->email_id ? -1 : 1;
    if (x->is_own != y->is_own)
        return x->is_own ? -1 : 1;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

int import_present_read(struct importing *i)
{
    struct store_view *v;
    i->present_n = 0;
    if (!i->by_body || !i->mailbox)
        return 0;
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    store_message_each(v, i->mailbox, 1, UINT32_MAX, present_add, i);
    store_view_close(&v);
    if (i->present_n)
        qsort(i->present, i->present_n, sizeof *i->present, present_order);
    return 0;
}

struct import_present *import_present_find(struct importing *i, struct store_view *v, const struct body_hash *hash)
{
    struct store_content c;
    size_t low = 0, high = i->present_n;
    if (high == 0 || store_content_get(v, hash, &c) != 0)
        return NULL;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (i->present[middle].email_id < c.email_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < i->present_n && i->present[low].email_id == c.email_id ? &i->present[low] : NULL;
}

/* Uses up one copy, so that a message that the source has twice ends up here twice, wherever a run was interrupted. */
static struct map_pair *copy_take(struct importing *i, struct store_view *v, struct import_present *first)
{
    while (first && first + first->taken < i->present + i->present_n &&
           first[first->taken].email_id == first->email_id) {
        uint32_t uid = first[first->taken++].uid;
        struct map_pair *p = import_pair_by_uid(i, uid);
        if (!p)
            import_pairs_guess(i, v);
        bool is_continued = p && p->part->source == MAP_SOURCE_GUESSED && i->next > 1;
        if (!import_pair_is_own(i, p))
            return import_pair_add(i, uid, is_continued ? p->flags : FLAG_STATE_UNKNOWN);
        if (p->visit != i->visit)
            return p;
    }
    return NULL;
}

bool import_present_match(struct importing *i, const struct import_sample *text, const struct import_listed *listed)
{
    struct store_view *v;
    struct map_pair *p = NULL;
    if (store_view_open(i->services->store, &v) != 0)
        return false;
    for (unsigned k = 0; k < text->hash_n && !p; k++)
        p = copy_take(i, v, import_present_find(i, v, &text->hash[k]));
    /* An import without a map has passed this message, and the user may have filed or deleted it since. */
    bool was_passed = i->origin && !i->is_mapped && !listed->id && listed->uid >= i->kept && listed->uid < i->next;
    if (!p && was_passed && import_was_moved(i, v, text))
        p = import_pair_add(i, 0, listed->flags);
    store_view_close(&v);
    if (p)
        import_pair_list(i, p, listed);
    return p != NULL;
}
