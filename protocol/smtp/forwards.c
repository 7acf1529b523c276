/* The remote targets of aliases in a transaction: which of them are quarantined instead of forwarded (store/quarantine.h). A target
 * that several recipients lead to is forwarded if one of them may forward it. The session's thread. */
#include "protocol/smtp/internal.h"

#include "protocol/smtp/loop.h"

bool smtp_recipient_forwards(const struct smtp_recipient *r)
{
    return r->foreign && !r->remote && !r->at_old_server;
}

void smtp_forwards_quarantine(struct smtp_transaction *t, const bool *spared)
{
    for (size_t i = 0; i < t->foreign_n; i++)
        t->foreign[i].quarantined |= !spared[i];
}

bool *smtp_forwards_spared_new(struct smtp_transaction *t)
{
    bool *spared = arena_alloc(&t->arena, t->foreign_n + 1);

    memset(spared, 0, t->foreign_n + 1);
    return spared;
}

/* A user who sends a message again does so on purpose. */
void smtp_forwards_loop_check(struct smtp *m, struct slice header)
{
    struct backend *b = m->session.backend;
    struct smtp_transaction *t = &m->tx;
    struct smtp_loop_marks marks;

    if (t->foreign_n == 0 || m->authenticated)
        return;
    smtp_loop_marks_read(header, &marks);
    if (marks.n == 0)
        return;
    uint64_t cluster = b->delivery->cluster(b);
    bool *spared = smtp_forwards_spared_new(t);
    t->all_looped = true;
    for (size_t i = 0; i < t->recipient_n; i++) {
        const struct smtp_recipient *r = &t->recipients[i];
        if (smtp_recipient_forwards(r) && smtp_loop_marks_have(&marks, cluster, slice_str(r->address)))
            continue;
        t->all_looped = false;
        for (size_t k = 0; k < r->foreign_all_n; k++)
            spared[r->foreign_all[k]] = true;
    }
    smtp_forwards_quarantine(t, spared);
}

size_t smtp_forwards_quarantined(const struct smtp_transaction *t)
{
    size_t n = 0;

    for (size_t i = 0; i < t->foreign_n; i++)
        n += t->foreign[i].quarantined;
    return n;
}
