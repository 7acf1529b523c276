/* Whose mail is copied for the journal: the settings journal.to and journal.of. */
#ifndef STORE_VIEWS_JOURNAL_H
#define STORE_VIEWS_JOURNAL_H

#include "store/store.h"

struct journal_scope {
    struct store_view *view;
    bool on;
    struct slice of; /* domains and users; empty: everybody. Valid as long as the view */
};
struct journal_scope journal_scope_get(struct store_view *v);
/* One that mail is for or from, or that of an account. */
bool journal_scope_has(const struct journal_scope *s, struct slice address);

#endif
