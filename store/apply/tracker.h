/* Change tracking for incremental backups, moves and repacking: a bounded log in memory of the records that recent batches have written. It is
 * off until one of them starts it. It may lack changes or have aborted ones, so its reader checks it against the digest (store/copy/delta.h).
 *
 *   note      the record's checksum before the write (struct sum128; zero if it was absent), u32 length, sort key
 *   sort key  u8 tree, then the key as LMDB has it (store/tables/place.h). Exports are in this order */
#ifndef STORE_APPLY_TRACKER_H
#define STORE_APPLY_TRACKER_H

#include "store/tables/place.h"

enum { TRACKER_NOTE_HEAD = sizeof(struct sum128) + 4 };

static inline struct slice tracker_note_key(const uint8_t *note)
{
    return slice_make(note + TRACKER_NOTE_HEAD, get_le32(note + sizeof(struct sum128)));
}

/* The notes after the first. */
static inline struct slice tracker_note_skip(struct slice notes)
{
    return slice_from(notes, TRACKER_NOTE_HEAD + tracker_note_key(notes.p).n);
}

struct tracker;
struct tracker *tracker_new(void);
void tracker_free(struct tracker **t);

/* Applier thread. Only the first note of a record counts, so a replacement may be noted as a removal and an insertion. */
void tracker_note(struct tracker *t, enum table table, struct slice key, struct sum128 before);
/* Applier thread, before a commit. index: of the state on which the batch builds. */
void tracker_publish(struct tracker *t, uint64_t index);

/* Any thread. Beyond bytes_max, the oldest notes are dropped. */
void tracker_start(struct tracker *t, size_t bytes_max);
/* Any thread. While it has holders, it is on, with at least TRACKER_HELD_BYTES. */
enum { TRACKER_HELD_BYTES = 32 << 20 };
void tracker_hold(struct tracker *t);
void tracker_release(struct tracker *t);
/* Any thread. Appends the notes since the state with that index, oldest first. False: some of them have been dropped. */
bool tracker_read(struct tracker *t, uint64_t index, struct buf *notes);

#endif
