/* Notes in files of a node's own, oldest first to go: FOLDER/NAME.00000001, NAME.00000002, …
 *
 *   file   slot │ slot │ slot …                                          each 64 KiB, by itself
 *   slot   mark │ note note note … (60 KiB) │ filter: is it about that key? (4 KiB, once the slot is full)
 *
 * Who looks for a few keys reads the filters, newest slot first, and the notes of the slots that may have one. A slot that is
 * damaged, or was cut off by the end of the process, takes no other with it: the next start goes on with a new slot.
 *
 * Written without a sync. What cannot be written is lost, and counted. One thread writes; others may read meanwhile. */
#ifndef NODE_TRACE_FILES_H
#define NODE_TRACE_FILES_H

#include "base/slice.h"

enum {
    SLOT_SIZE = 64 * 1024,
    SLOT_FILTER = 4096, /* at its end */
    SLOT_DATA = SLOT_SIZE - SLOT_FILTER,
    SLOT_MARK_N = 8,
    FILE_SLOTS_MIN = 4,
    FILES_SHARE = 16,              /* a file has this part of all octets */
    FILE_MS = 24 * 60 * 60 * 1000, /* and covers a day at most, as files go whole */
    FILES_DAYS_MAX = 3650,
};

struct files;
/* folder is made if it lacks. bytes: of all files together. Never fails: without a folder all notes are lost. */
struct files *files_open(const char *folder, const char *name, uint64_t bytes);
void files_close(struct files **f); /* writes what waits */
/* Into memory. */
void files_add(struct files *f, struct slice note, int64_t time_ms);
/* Writes what was added; returns how many notes were lost since the last call. */
unsigned files_write(struct files *f);
/* Makes what files_write has written to the present file durable. False: that failed. */
bool files_sync(struct files *f);
/* From now on what is older goes, and what is too much. days 0: all of it. now_ms 0: nothing is old. To be called now and then. */
void files_prune(struct files *f, unsigned days, int64_t now_ms);
/* The time of the oldest note that has been written; 0: there is none. */
int64_t files_oldest_ms(const struct files *f);

/* ---- reading; any thread ---- */

struct files_reader;
/* From the newest slot to the oldest. bytes of the folder's name and of name are copied. */
struct files_reader *files_read(const char *folder, const char *name);
void files_read_end(struct files_reader **r);
/* Goes to the next slot. False: that was the oldest one. */
bool files_next(struct files_reader *r);
/* Of that slot: may it have a note with this key, and one from that time on? True when nobody can tell. */
bool files_may_have(const struct files_reader *r, uint64_t key);
void files_times(const struct files_reader *r, int64_t *first_r, int64_t *last_r);
/* Its notes, for note_read; valid until files_next. Empty: it cannot be read. */
struct slice files_notes(struct files_reader *r);

#endif
