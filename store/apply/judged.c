/* What users say of a message by where they put it, for a filter to learn from. The state does not change by it. */
#include "store/apply/state.h"

enum { MAILBOX_JUNK = 4, MAILBOX_TRASH = 6 }; /* protocol/backend.h enum special_use */

void judged_moved(struct store *s, const struct mailbox *from, const struct mailbox *to,
                  const struct message_list *list)
{
    bool was = from->r.use == MAILBOX_JUNK, is = to->r.use == MAILBOX_JUNK;
    if (was == is || to->r.use == MAILBOX_TRASH || !s->events.judged)
        return;
    for (size_t i = 0; i < list->n; i++)
        s->events.judged(s->events.arg, to->r.account, &list->at[i].hash, is);
}

static bool gains(const struct mailbox *m, const struct store_message *msg, const struct keyword_set *keywords,
                  struct slice name)
{
    unsigned slot = keyword_table_find(&m->r.keywords, name);
    return keyword_set_has(keywords, slot) && !keyword_set_has(&msg->keywords, slot);
}

void judged_marked(struct store *s, const struct mailbox *m, const struct store_message *msg,
                   const struct keyword_set *keywords)
{
    if (!s->events.judged || keyword_set_eq(keywords, &msg->keywords))
        return;
    bool is = gains(m, msg, keywords, SLICE_LITERAL("$Junk")),
         is_not = gains(m, msg, keywords, SLICE_LITERAL("$NotJunk"));
    if (is != is_not)
        s->events.judged(s->events.arg, m->r.account, &msg->hash, is);
}
