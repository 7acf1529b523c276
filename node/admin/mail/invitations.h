/* Removes or restores the calendar events of stored invitations, for a purge or a phishing report. On the low-priority pool. */
#ifndef NODE_ADMIN_MAIL_INVITATIONS_H
#define NODE_ADMIN_MAIL_INVITATIONS_H

#include "node/admin/mail/mail_tools.h"

/* The caller sets the first three members of a zeroed struct. */
struct invitations {
    struct services *services;
    bool is_undo, is_purge; /* as in struct withdrawal */
    uint64_t messages;      /* with a calendar part; the caller counts them */
    uint64_t events;        /* that were removed or restored */
    uint64_t
        unreadable; /* messages whose body no reachable node has, that are blocked after a crash, or that met a full store */
    struct body_range range;
    struct body_hash hash;
    struct buf part; /* of that body, as far as it is read */
};

/* Whether the message has a calendar part. Any thread. */
bool invitation_is(struct slice summary);
/* Uses the hit's account, summary, hash and time. If invitations_are_waiting afterwards, repeat the call after body_range_submit. */
int invitations_apply(struct invitations *v, const struct mail_hit *h);
static inline bool invitations_are_waiting(const struct invitations *v)
{
    return v->range.state == BODY_RANGE_WANTED;
}
void invitations_close(struct invitations *v);
/* Adds the counts and their notes to a result. outcome: "purged" or "restored". */
void invitations_report(const struct invitations *v, const char *outcome, json_t *data);

#endif
