/* The second half of `undelete` and `undelete list`: events, tasks and contacts (store/dav_kept.h). Main loop. */
#ifndef NODE_ADMIN_MAIL_DELETED_ITEMS_H
#define NODE_ADMIN_MAIL_DELETED_ITEMS_H

#include "node/admin/admin.h"

enum { DELETED_LIST_DEFAULT = 100 };

/* What the call's options select. */
bool deleted_selects_mail(const struct admin_call *c);
bool deleted_selects_items(const struct admin_call *c);

bool deleted_is_list(const struct admin_call *c); /* `undelete list` restores nothing */
/* In a coroutine (steps.h). Lists or restores the items, adds them to admin_result, and ends the call. */
void deleted_items_answer(struct admin_call *c);

#endif
