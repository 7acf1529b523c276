#include "node/mailbox/mailstore/pace.h"

#include "base/clock.h"
#include "node/core/command/steps.h"
#include "store/command.pb-c.h"

enum {
    FEW = 8,                /* messages */
    READ_MAX = 16,          /* messages whose records are read to count their keywords */
    FEW_OCTETS = 48 * 1024, /* of a command: a body that rides, and its summary */
    HANDLINGS = 4           /* of a message by upkeep: joined, kept, trimmed; and one to catch up */
};

/* Of a command, at most. One about mailboxes may touch as much as a whole step does. */
static uint64_t messages_of(const struct write *w)
{
    if (w->kind == WRITE_DELIVER || w->kind == WRITE_SUBSCRIBE)
        return 0;
    if (w->kind == WRITE_APPEND)
        return w->message_n;
    return steps_write(w) && w->uids ? uid_set_count(w->uids) : STORE_STEP;
}

/* The keywords that the write's messages already have, all together. For more than a few messages, an upper bound. */
static uint64_t keywords_stored(struct store_view *v, const struct write *w, uint64_t messages)
{
    struct store_mailbox m;
    struct store_message msg;
    uint64_t n = 0;
    if (store_mailbox_get(v, w->mailbox, &m) || m.keywords.n == 0)
        return 0;
    if (messages > READ_MAX)
        return m.keywords.n * messages;
    for (size_t i = 0; i < w->uids->n; i++)
        for (uint64_t uid = w->uids->ranges[i].first; uid <= w->uids->ranges[i].last; uid++)
            if (store_message_get(v, w->mailbox, (uint32_t)uid, &msg) == 0)
                n += keyword_set_count(&msg.keywords);
    return n;
}

/* The keywords that its messages have or get, all together. A STORE or EXPUNGE of one message needs no view for this: it does
 * not resolve the names of the keywords that the message has. */
static uint64_t keywords_of(struct services *s, const struct write *w, uint64_t messages)
{
    AUTO_VIEW v = nullptr;
    uint64_t n = w->keyword_n * messages;
    for (unsigned i = 0; i < w->message_n; i++)
        n += w->messages[i].keyword_n;
    if (!steps_write(w) || (messages < 2 && w->kind != WRITE_COPY) || store_view_open(s->store, &v))
        return n;
    n += keywords_stored(v, w, messages);
    return n;
}

/* Such a write counts as one message: it touches no keyword, and reading mail must not wait for other accounts' bulk writes. */
static bool is_seen_batch(const struct write *w, uint64_t messages)
{
    return w->kind == WRITE_STORE && w->mode == STORE_ADD && w->flags == FLAG_SEEN && w->keyword_n == 0 &&
           messages <= SEEN_BATCH_MAX;
}

void pace_init(struct pace *p, struct services *s, const struct write *w)
{
    uint64_t messages = messages_of(w);
    uint64_t n = is_seen_batch(w, messages) ? 1 : messages + keywords_of(s, w, messages) / STORE_STEP_KEYWORDS;
    bool copies = w->kind == WRITE_COPY && !w->move;
    *p = (struct pace){
        .services = s, .account = w->account, .gathers = copies && messages > 1 && n > STORE_STEP, .large = n > FEW};
    if (copies || w->kind == WRITE_APPEND || w->kind == WRITE_MAILBOX_DELETE)
        p->leaves = HANDLINGS * (n < STORE_STEP ? (unsigned)n : STORE_STEP);
}

void pace_weigh(struct pace *p, uint64_t messages, uint64_t made)
{
    p->large = messages > FEW;
    p->leaves = HANDLINGS * (made < STORE_STEP ? (unsigned)made : STORE_STEP);
}

static void go_on(struct pace *p);

static void upkeep_done(struct proposal *upkeep, int status, const Merlion__Result *result)
{
    struct pace *p = container_of(upkeep, struct pace, upkeep);
    (void)status;
    (void)result;
    p->owed = upkeep->propose.status ? 0 : p->owed - 1;
    go_on(p);
}

static void upkeep_propose(struct pace *p)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &u;
    proposal_send(&p->upkeep, p->services->replication, p->command->home, &c, p->command->deadline_ms, upkeep_done);
}

static void go_on(struct pace *p)
{
    if (clock_steady_ms() > p->command->deadline_ms) {
        p->command->status = ERR_UNAVAILABLE;
        task_post(p->command->home, &p->command->task);
    } else if (p->owed > 0 && !p->services->maintenance_off && services_have_chores(p->services)) {
        upkeep_propose(p);
    } else {
        replication_propose(p->services->replication, p->command);
    }
}

/* Small writes add up: whose turn fills a step does it. */
static void step_begin(struct task *t)
{
    struct pace *p = container_of(t, struct pace, step.task);
    unsigned before = p->leaves ? atomic_fetch_add(&p->services->left_for_upkeep, p->leaves) % STORE_STEP : 0;
    p->owed = (before + p->leaves) / STORE_STEP;
    go_on(p);
}

static bool enter(struct pace *p, struct lanes *l, struct ticket *t, void (*then)(struct task *t))
{
    *t = (struct ticket){.task.run = then, .home = p->command->home, .account = p->account};
    return lanes_enter(l, t);
}

static void step_wait(struct task *t)
{
    struct pace *p = container_of(t, struct pace, copy.task);
    p->has_copy = p->gathers;
    if (!p->large || enter(p, p->services->steps, &p->step, step_begin))
        step_begin(&p->step.task);
}

void pace_propose(struct pace *p, struct propose *command)
{
    p->command = command;
    p->large |= command->command.n > FEW_OCTETS;
    if (!p->gathers || p->has_copy || enter(p, p->services->copies, &p->copy, step_wait))
        step_wait(&p->copy.task);
}

void pace_step_end(struct pace *p)
{
    if (p->large)
        lanes_leave(p->services->steps, &p->step);
}

void pace_close(struct pace *p)
{
    if (p->has_copy)
        lanes_leave(p->services->copies, &p->copy);
}
