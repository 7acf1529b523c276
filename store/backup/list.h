/* Where bodies are: entries of 64 bytes, by ascending email id, little-endian.
 *
 *    0  u64  email id                44  u64  where its record begins, from the pack's first byte
 *    8  ...  SHA-256 of the body     52  u32  the record's bytes
 *   40  u32  pack; 0: it is lost     56  u64  XXH3 of bytes 0 to 55
 */
#ifndef STORE_BACKUP_LIST_H
#define STORE_BACKUP_LIST_H

#include "base/hash.h"
#include "store/backup/files.h"

enum { ENTRY_SIZE = 64, ENTRIES_AT_ONCE = 1024 };

struct entry {
    uint64_t email_id, offset;
    struct body_hash hash;
    uint32_t pack, length;
};
void entry_write(const struct entry *e, uint8_t out[ENTRY_SIZE]);
bool entry_read(const uint8_t in[ENTRY_SIZE], struct entry *e_r); /* false: damaged */

/* For an array of struct entry in memory. The second needs a sorted one, and returns NULL if the hash is not there. */
void entries_sort(struct buf *entries);
const struct entry *entries_find(const struct buf *entries, const struct body_hash *hash);

/* Reads a list from its beginning on. */
struct list_reader {
    struct pieces *pieces; /* NULL: an empty list */
    uint64_t n, at;        /* entries; of the next one */
    uint64_t from;         /* what is in `block` */
    unsigned held;
    uint8_t block[ENTRIES_AT_ONCE * ENTRY_SIZE];
};
void list_reader_init(struct list_reader *r, struct pieces *p, uint64_t n);
/* The entry at r->at, which stays. 0, ERR_NOTFOUND behind the last one, ERR_CORRUPT. */
int list_peek(struct list_reader *r, struct entry *e_r);
/* Goes on to the first entry that is not before id, over damaged ones. Is it that body's? */
bool list_find(struct list_reader *r, uint64_t id, const struct body_hash *hash, struct entry *e_r);
/* By halves, among n entries. The one at *next is tried first, and *next is set to the one after the match. 0, ERR_NOTFOUND,
 * ERR_CORRUPT. */
int list_search(struct pieces *p, uint64_t n, uint64_t id, uint64_t *next, struct entry *e_r);

/* Writes one; entries may be written anew in their place. */
struct list_writer {
    struct pieces pieces;
    uint64_t n; /* all, those in `out` too */
    struct buf out;
};
int list_add(struct list_writer *w, const struct entry *entry, struct err_detail *e);
int list_flush(struct list_writer *w, struct err_detail *e);
/* Of one that is flushed. */
int list_put(struct list_writer *w, uint64_t at, const struct entry *entry, struct err_detail *e);
int list_close(struct list_writer *w, struct err_detail *e);

#endif
