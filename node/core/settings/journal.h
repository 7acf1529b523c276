/* Who gets copies for the journal: the setting journal.to, an address here or elsewhere. */
#ifndef NODE_DIRECTORY_JOURNAL_H
#define NODE_DIRECTORY_JOURNAL_H

#include "base/limits.h"
#include "store/waiting.h"

/* The queue's destination for reports that no archive can take yet, from format 8 on. An attempt hands them to whoever journal.to
 * names then. */
#define JOURNAL_WAITING WAITING_PREFIX "journal"

struct journal {
    uint64_t accounts[RECIPIENT_ACCOUNTS_MAX];
    unsigned n;
    struct resolve_foreign elsewhere;
};
/* Who they would be if the setting were that address: LOCAL and FOREIGN fill in j. */
enum resolve journal_resolve(struct store_view *v, struct slice address, struct journal *j);
/* False: nobody can take them now, as the mailbox is full or the address nobody's. */
bool journal_find(struct store_view *v, struct journal *j);
/* Makes the setting itself the only recipient, for a report that waits. False: it is not set. */
bool journal_unresolved(struct store_view *v, struct journal *j);
/* There is one, and nobody can take copies for it. */
bool journal_is_broken(struct store_view *v);
/* Mail that is to be copied waits then (journal.required); else it goes on, and its report waits. */
bool journal_is_required(struct store_view *v);

#endif
