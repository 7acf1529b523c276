/* THREAD (RFC 5256). One more message may change any thread, so an answer is remembered for just the same ones. */
#include "protocol/imap/gather.h"
#include "protocol/imap/order.h"
#include "protocol/imap/sort.h"
#include "protocol/imap/tree.h"

#include "base/hash.h"

enum { STEPS = 20000 };

struct thread {
    struct gather gather; /* first */
    struct tree tree;
    uint64_t read; /* messages */
    struct order_name name;
    struct order order; /* the text, once it is there */
    size_t written;     /* of it */
};

static struct thread *of(struct gather *g)
{
    return container_of(g, struct thread, gather);
}

static bool by_references(const struct search_answer *a)
{
    return *(const enum thread_algorithm *)a->s->program == THREAD_REFERENCES;
}

static void each(struct gather *g, uint32_t number, const struct message_info *m, struct slice summary)
{
    struct tree_mail mail = {.number = number, .sent_ms = sort_sent_ms(m, summary)};
    AUTO_BUF subject = {};
    mail.reply = mime_order_text(summary, MIME_ORDER_SUBJECT, &subject);
    if (buf_len(&subject) > 0)
        mail.subject = checksum64(buf_slice(&subject)) | 1;
    if (by_references(g->answer))
        mime_summary_ids(summary, &mail.ids);
    of(g)->read++;
    tree_add(&of(g)->tree, &mail);
}

static bool are_same(const struct uid_set *a, const struct uid_set *b)
{
    return a->n == b->n && a->n > 0 && memcmp(a->ranges, b->ranges, a->n * sizeof *a->ranges) == 0;
}

static void begin(struct gather *g)
{
    struct thread *t = of(g);
    if (g->uid)
        order_recall(&t->order, g->backend, &t->name);
    if (are_same(&t->order.members, &g->answer->found))
        return;
    order_close(&t->order);
    tree_begin(&t->tree, by_references(g->answer), uid_set_count(&g->answer->found));
    gather_read(g, &g->answer->found);
}

static void text_keep(struct gather *g)
{
    struct thread *t = of(g);
    struct slice text = buf_slice(&t->tree.text);
    order_init(&t->order, &g->answer->found, text.n);
    if (text.n > 0)
        memcpy(t->order.made, text.p, text.n);
    buf_close(&t->tree.text);
    if (g->uid && t->read == uid_set_count(&g->answer->found))
        order_remember(&t->order, g->backend, &t->name);
}

static bool step(struct gather *g)
{
    struct thread *t = of(g);
    for (uint64_t nodes = 0; nodes < STEPS && t->order.bytes == NULL; nodes += t->tree.n) /* some for few messages */
        if (!tree_step(&t->tree))
            text_keep(g);
    return t->order.bytes == NULL;
}

static uint64_t held(const struct gather *g)
{
    const struct thread *t = container_of(g, const struct thread, gather);
    return t->order.bytes != NULL ? order_held(&t->order) : tree_held(&t->tree);
}

static void close(struct gather *g)
{
    tree_close(&of(g)->tree);
    order_close(&of(g)->order);
}

static void write_go_on(struct imap *im)
{
    struct thread *t = im->data;
    struct slice left = slice_from(slice_make(t->order.made, t->order.octets), t->written);
    struct slice portion = slice_first(left, SESSION_OUT_HIGH - buf_len(&im->s.out));
    buf_append_slice(&im->s.out, portion);
    t->written += portion.n;
    if (portion.n < left.n) {
        imap_pause(im, write_go_on);
        return;
    }
    buf_append_str(&im->s.out, "\r\n");
    im->amid = false;
    gather_end(&t->gather);
    imap_finish(im, "OK %s completed", im->command->name);
}

static void answer(struct gather *g)
{
    struct imap *im = g->im;
    im->amid = true;
    buf_append_str(&im->s.out, of(g)->order.octets > 0 ? "* THREAD " : "* THREAD");
    write_go_on(im);
}

void thread_found(struct imap *im)
{
    static const struct gather_ops ops = {
        .begin = begin, .each = each, .step = step, .held = held, .answer = answer, .close = close};
    struct search_answer *a = im->data;
    struct thread *t = arena_alloc(&im->arena, sizeof *t);
    t->name = (struct order_name){.mailbox = a->box->id,
                                  .blocks = crash_generation,
                                  .uidvalidity = a->uidvalidity,
                                  .thread = by_references(a) ? 2 : 1};
    gather_begin(im, &t->gather, &ops);
}
