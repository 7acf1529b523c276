/* Converts a local audit note (NOTE_ADMIN) into a record of the replicated audit log (store/audit.h). Any thread. */
#ifndef NODE_TRACE_AUDIT_EVENT_H
#define NODE_TRACE_AUDIT_EVENT_H

#include "base/mem.h"
#include "node/core/trace/note.h"
#include "store/audit.h"
#include "store/command.pb-c.h"

/* The values of NOTE_MINOR. */
enum { AUDIT_MINOR = 1, AUDIT_MINOR_LOCAL /* beyond its actor's daily share: never replicated */ };

/* The same for each copy of the note. */
uint64_t audit_note_id(const struct note_view *note);
/* Fills in what the event itself says; the texts are in the arena. `domains` has a NUL after each name, and begins with
 * an empty name for NOTE_IF_DONE. `keys` has the search keys (note.h), 8 bytes each. */
void audit_note_read(const struct note_view *note, struct arena *a, struct audit_record *r);
Merlion__AuditEvent *audit_note_pack(const struct note_view *note, struct arena *a);

/* A word that only the record's detail shows is found by this key instead of its own. */
static inline uint64_t audit_detail_key(uint64_t key)
{
    return key * UINT64_C(0x9e3779b97f4a7c15);
}

/* The detail of a change of a setting is the salt, "previous", the setting's name and the value that it had.
 * Does nothing if the value is too long for a record. */
void audit_previous_add(Merlion__AuditEvent *e, struct arena *a, const char *setting, struct slice value);
/* False: the record is not of a successful change of that setting, or lacks the value. */
bool audit_previous_read(const struct audit_record *r, const char *setting, struct slice *value_r);
/* The command with the mail content that r->command hides. */
struct slice audit_whole_command(const struct audit_record *r);

#endif
