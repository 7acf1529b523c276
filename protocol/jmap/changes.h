/* What a data type reports for /changes (RFC 8620 section 5.2). Pure. */
#ifndef PROTOCOL_JMAP_CHANGES_H
#define PROTOCOL_JMAP_CHANGES_H

#include "protocol/jmap/type.h"

enum jmap_change_kind { JMAP_CREATED, JMAP_UPDATED, JMAP_DESTROYED };

struct jmap_changes {
    const char *since; /* any text */
    size_t max;        /* the type adds no more ids than this; at least 1 */
    bool is_page;      /* the client comes back for more, so the type may stop at any change */
    /* Set by the type. With has_more, new_state is the state that the reported changes lead to. */
    const char *new_state; /* in c->arena */
    bool has_more;
    json_t *more; /* further members of the response, such as updatedProperties; empty at first */

    json_t *ids; /* maps each id to its enum jmap_change_kind */
};

/* An id may be added several times, oldest change first. A record that was created and then destroyed is left out. */
void jmap_changes_add(struct jmap_changes *changes, const char *id, enum jmap_change_kind kind);

/* Asks c->type for a page of `max` ids, or with 0 for all changes up to JMAP_CHANGES_MAX.
 * False: it cannot tell, or the call has failed. The caller closes the changes in either case. */
bool jmap_changes_read(struct jmap_call *c, const char *since, size_t max, struct jmap_changes *changes_r);
void jmap_changes_close(struct jmap_changes *changes);

#endif
