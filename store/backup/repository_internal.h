/* What the parts of a repository share: repository.c (catalog), repository_read.c and repository_write.c (data),
 * repository_objects.c (presence and locks) and repository_versions.c. */
#ifndef STORE_BACKUP_REPOSITORY_INTERNAL_H
#define STORE_BACKUP_REPOSITORY_INTERNAL_H

#include "base/lru.h"
#include "store/backup/catalog.h"
#include "store/backup/cipher.h"
#include "store/backup/repository.h"

enum { CATALOG_COPIES = 3, OBJECT_NAME_SIZE = 48 };

struct repository {
    struct bucket *bucket;
    struct backup_place place;
    int failure;
    struct err_detail failure_text;

    struct catalog catalog;
    struct catalog_header header;               /* as last loaded or committed; all zero for a new repository */
    struct catalog_header seen[CATALOG_COPIES]; /* of each copy when it was loaded */
    unsigned loaded_copy;
    bool bad_copy[CATALOG_COPIES]; /* missing or corrupt when it was loaded */

    struct lru windows;  /* repository_read.c */
    struct lru versions; /* repository_versions.c */
    bool salvaged;

    struct backup_owner owner;
    struct bucket_lock lock; /* until_ms 0: none */
    uint64_t writer;
    uint32_t next, reserved; /* the stored catalog covers this writer's objects below `reserved` */
    char pending_path[CATALOG_PATH];
    struct buf pending; /* the end of that file, not yet uploaded */
};

/* Makes a failure sticky, and returns its code. */
int repository_fail(struct repository *r, int status, const struct err_detail *why, struct err_detail *e);
/* Key id 0 asks for the newest storage key, and is replaced by its id. */
int repository_cipher(struct repository *r, uint32_t *key_id, struct slice context, struct cipher *c_r,
                      struct err_detail *e);
void repository_object_name(struct object_id id, char name_r[OBJECT_NAME_SIZE]);
void repository_copy_name(unsigned copy, char name_r[OBJECT_NAME_SIZE]);
/* As bucket.get, or with a version as bucket.get_version. *data_r is NULL if the object is missing or unreadable, and too short if it is truncated. */
int repository_get(struct repository *r, const char *name, const char *version, uint64_t from, uint64_t count,
                   struct bytes **data_r, struct err_detail *e);
/* Asks the owner's fence, writes the object and reads it back. */
int repository_put(struct repository *r, const char *name, struct slice data, struct err_detail *e);
/* Writes the catalog without the pending data, and reserves names for further objects unless `last`. */
int repository_store_catalog(struct repository *r, bool last, struct err_detail *e);
/* Uploads the pending data. */
int repository_flush(struct repository *r, struct err_detail *e);
void repository_windows_init(struct repository *r);

void repository_versions_init(struct repository *r);
/* Appends the ids of an object's versions up to place.as_of_ms, newest first, each with a NUL. */
int repository_versions_list(struct repository *r, const char *name, struct buf *ids, struct err_detail *e);
/* The version of a data object that is to be read; NULL: the current one. Valid until the next call of these two. */
int repository_version(struct repository *r, struct object_id id, const char **version_r, struct err_detail *e);
/* After that version was missing or corrupt. True: there is another one to try. */
bool repository_version_next(struct repository *r, struct object_id id);

#endif
