/* What is known of messages without reading them. The index is read on the pool, some thousand messages ahead, and there it is said
 * which of the texts each of them lacks; the search takes that as it comes by. Messages that are not in the index are read. */
#include "protocol/imap/search.h"

enum { AHEAD = 4096 };

struct known_message {
    uint64_t hash, lacks;
    uint32_t uid;
};

void search_known_open(struct search_known *k, struct imap *im, const struct search *s, uint64_t mailbox,
                       void (*here)(struct imap *im))
{
    struct backend *b = im->s.backend;
    *k = (struct search_known){.im = im, .s = s, .mailbox = mailbox, .here = here, .backend = b};
    if (b->mailbox->texts == NULL || s->hint_n == 0)
        k->until = UINT32_MAX; /* nothing is */
}

void search_known_close(struct search_known *k)
{
    mem_free(k->messages);
    *k = (struct search_known){0};
}

/* ---- on the pool ---- */

static bool lacks(const struct search_hint *h, const struct grams_entry *e)
{
    bool header = h->kind != SEARCH_BODY && grams_may_have(e->header, &h->grams);
    return !header && (h->kind == SEARCH_HEADER || !grams_may_have(e->rest, &h->grams));
}

uint64_t search_lacks(const struct search *s, const struct grams_entry *e)
{
    uint64_t all = e->attachments ? 0 : SEARCH_NOTHING_ATTACHED;
    for (unsigned i = 0; i < s->hint_n; i++)
        all |= (uint64_t)lacks(&s->hints[i], e) << i;
    return all;
}

static void message_add(struct search_known *k, const struct grams_entry *e)
{
    if (k->n == k->cap) {
        k->cap = k->cap ? 2 * k->cap : 256;
        k->messages = mem_realloc(k->messages, k->cap * sizeof *k->messages);
    }
    k->messages[k->n++] = (struct known_message){.hash = e->hash, .lacks = search_lacks(k->s, e), .uid = e->uid};
}

static bool work(void *arg)
{
    struct search_known *k = arg;
    struct slice entries;
    struct grams_entry e;
    struct bytes *block = k->backend->mailbox->texts(k->backend, k->mailbox, k->until, &entries);
    uint32_t last = UINT32_MAX - 1;
    for (; block != NULL && grams_entry_read(&entries, &e); last = e.uid)
        if (e.uid >= k->until)
            message_add(k, &e);
    bytes_unref(&block);
    k->until = last >= k->until ? last + 1 : UINT32_MAX;
    return k->until < UINT32_MAX && k->n < AHEAD;
}

/* ---- on the loop ---- */

static void asked(struct backend_op *op)
{
    struct search_known *k = op->owner;
    k->asking = false;
    if (op->status != 0)
        k->until = UINT32_MAX;
    if (session_op_end(&k->im->s))
        imap_pause(k->im, k->here);
}

static void ask(struct search_known *k, uint32_t uid)
{
    k->until = uid;
    k->n = k->at = 0;
    k->asking = true;
    k->compute = (struct backend_compute){.op = {.done = asked, .owner = k}, .work = work, .arg = k};
    session_op_begin(&k->im->s, &k->compute.op);
    k->backend->mailbox->compute(k->backend, &k->compute);
}

bool search_known_get(struct search_known *k, const struct message_info *m, uint64_t *lacks_r)
{
    if (!k->asking && m->uid >= k->until && k->until < UINT32_MAX)
        ask(k, m->uid);
    if (k->asking)
        return false;
    while (k->at < k->n && k->messages[k->at].uid < m->uid)
        k->at++;
    const struct known_message *known = k->at < k->n ? &k->messages[k->at] : NULL;
    bool same = known && known->uid == m->uid && known->hash == grams_hash(&m->hash);
    *lacks_r = same ? known->lacks : 0;
    return true;
}
