/* The commands that make an account a leaver, and those that undo it. The state decides which one comes next, so any node can
 * continue after any failure. Any thread. */
#ifndef NODE_ADMIN_LEAVER_STEPS_H
#define NODE_ADMIN_LEAVER_STEPS_H

#include "node/admin/common/leaver_record.h"
#include "store/command.pb-c.h"

struct leaver {
    struct store_view *view;
    struct store_account account;
    json_t *record;
    struct arena arena; /* for commands */
};

/* What an undo needs, read before the first step: the record's member "was", as a new reference. Adds the attribute changes that
 * must be committed with it. */
json_t *leaver_snapshot(struct leaver *l, Merlion__AttributesSet *set);
/* An element of the record's "handed", as a new reference. */
json_t *leaver_share_snapshot(struct leaver *l, const struct store_account *colleague);

/* NULL: the record's "todo" is done. The command is valid while the view, the record and the arena are. */
const Merlion__Command *leaver_leave_next(struct leaver *l);
/* NULL: all is restored, and only the record is left. */
const Merlion__Command *leaver_undo_next(struct leaver *l);
/* Has an administrator suspended API tokens that the user has made? */
bool leaver_has_tokens(struct leaver *l);

#endif
