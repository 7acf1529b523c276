/* The items of one user that cannot be copied, and the operator's consent to leave them behind. The thread of that user's import.
 *
 * An item's ID is a checksum of its place at the source and, because sources reuse places, of its arrival time and the header fields
 * that the list shows. The ID of several items is the sum of theirs, so it names exactly that set in any order.
 * Beyond LEFT_BEHIND_ENTRIES_MAX items, an entry stands for all those of a folder. */
#ifndef CTL_LEFT_BEHIND_H
#define CTL_LEFT_BEHIND_H

#include "ctl/import_report.h"

/* All zero is an empty one. */
struct left_behind {
    json_t *items, *folders; /* entries by ID and by folder */
    json_int_t n;
    uint64_t id;
    bool is_doubtful;
    bool has_open_mail, has_open_groupware; /* that is not accepted; set by left_behind_close */
};

void left_behind_add(struct left_behind *l, const struct report_entry *e);
/* Frees the entries, and returns the member "left_behind" of the user's row. accepted: strings that contain IDs; may be NULL. */
json_t *left_behind_close(struct left_behind *l, const json_t *accepted);

#endif
