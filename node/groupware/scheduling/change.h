/* One attempt at a client's PUT or DELETE, which write.c plans. On a scheduler. */
#ifndef NODE_SCHEDULING_CHANGE_H
#define NODE_SCHEDULING_CHANGE_H

#include "node/groupware/scheduling/internal.h"

struct change {
    struct scheduler *scheduler;
    struct scheduling_write *write;
    struct copy old, now;
    struct dav_item target;      /* as it is stored; `old` is another item if the write moves the meeting here */
    bool merges, is_answer_sent; /* the client may not have seen all answers; it mails its answer itself */
    const struct itip_party *party;
    struct schedule_job job;
};

/* Returns false. */
bool change_refuse(struct change *c, const char *condition, const char *reason);
/* Whether `m` invites the calendar's owner. */
bool change_invites(const struct change *c, const struct itip_meeting *m);
/* placement.c. twin: another item of the account with this UID. False: the calendar's own item with it is in the way. */
bool change_place(struct change *c, struct copy *twin);

/* Whether an organizer's copy was made from their own mail. */
static inline bool is_mailed(const struct itip_meeting *m)
{
    return ical_property(m->entries.slots[0].node, ITIP_MAIL_STAMP) != NULL;
}

#endif
