/* The files of an encrypted backup, kept as objects in a bucket. One thread; calls block.
 *
 *   backup-catalog.0, .1, .2    three copies of the catalog (catalog.h); the newest authentic one counts
 *   backup-data/WRITER-NUMBER   up to 16 MiB of one file, encrypted with this name as the context (cipher.h)
 *
 * Changes exist only in memory until a commit writes the catalog. Data objects are never overwritten, and are deleted only
 * when all copies of the catalog list them as garbage. docs/internals/storage.md explains why that is safe.
 *
 * A failure of the bucket is sticky: every later call fails, and nothing is committed. So a caller that takes an
 * unreadable file for a corrupt one cannot act on that mistake. ERR_CORRUPT alone means that data is missing or wrong. */
#ifndef STORE_BACKUP_REPOSITORY_H
#define STORE_BACKUP_REPOSITORY_H

#include "store/backup.h"

struct repository;

/* place->bucket is ignored. `bucket` and the key's argument must outlive the repository. Without any catalog, it is empty
 * if `make` is set, and ERR_NOTFOUND otherwise. ERR_STALE: the storage key is not available. ERR_CORRUPT, ERR_VERSION. */
int repository_open(struct bucket *bucket, const struct backup_place *place, bool make, struct repository **r_r,
                    struct err_detail *e);
void repository_close(struct repository **r); /* NULL is fine */
/* The sticky failure, with its text in e, or else `status`. r may be NULL. */
int repository_status(const struct repository *r, int status, struct err_detail *e);

/* ---- files. A path that ends with "/" is a directory, which exists while it has files ---- */

bool repository_has(struct repository *r, const char *path);
uint64_t repository_size(struct repository *r, const char *path); /* 0 if it does not exist */
/* `each` may change the repository. */
void repository_each(struct repository *r, const char *directory, void (*each)(void *arg, const char *name), void *arg);
int repository_read(struct repository *r, const char *path, uint64_t at, void *out, size_t n, struct err_detail *e);

/* Has anything been read from an older version of its object? r may be NULL. */
bool repository_was_salvaged(const struct repository *r);

/* ---- the objects as a whole ---- */

struct repository_survey {
    void *arg;
    bool (*wanted)(void *arg, const char *path);
    void (*damaged)(void *arg, const char *path, const char *object); /* path "": a copy of the catalog */
};
/* Finds the objects that are missing or have the wrong size. Those that a listing does not vouch for cost a request each. */
int repository_survey(struct repository *r, const struct repository_survey *s, const struct backup_watch *watch,
                      struct err_detail *e);
/* Later writes carry this lock. extend: all existing objects get it too. The bucket must implement locks.
 * ERR_CONFLICT: all are locked, but the server keeps some in governance mode. */
int repository_lock(struct repository *r, const struct bucket_lock *lock, bool extend, const struct backup_watch *watch,
                    struct err_detail *e);

/* ---- changes ---- */

/* Comes before any change. Writes nothing. ERR_CONFLICT: the repository belongs to another cluster. */
int repository_begin(struct repository *r, uint64_t cluster, const struct backup_owner *owner, struct err_detail *e);
int repository_append(struct repository *r, const char *path, struct slice data, struct err_detail *e);
int repository_rename(struct repository *r, const char *from, const char *to, struct err_detail *e);
void repository_remove(struct repository *r, const char *path);
/* Makes all changes durable. last: no more data will be written. ERR_CONFLICT: another writer has changed the catalog. */
int repository_commit(struct repository *r, bool last, struct err_detail *e);
/* Directly after a commit: deletes the garbage, until a deletion fails or `watch` says stop. Returns the number of objects
 * that remain for a later run, with the reason in e. last: as given to the commit. */
uint64_t repository_collect(struct repository *r, bool last, const struct backup_watch *watch, struct err_detail *e);

#endif
