/* Loading and storing a repository's catalog. */
#include "store/backup/repository_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    PUT_TRIES = 3,
    RESERVE_MIN = 16,    /* objects between two commits... */
    RESERVE_SHARE = 128, /* ...and one more for so many extents, because a commit writes them all */
    RUN_SHIFT = 32       /* a generation is the number of the run, and below it the number of its commit */
};

/* ---- requests ---- */

int repository_status(const struct repository *r, int status, struct err_detail *e)
{
    return r && r->failure ? err_set(e, r->failure, "%s", r->failure_text.text) : status;
}

int repository_fail(struct repository *r, int status, const struct err_detail *why, struct err_detail *e)
{
    if (!r->failure) {
        r->failure = status == ERR_NOTFOUND || status == ERR_CORRUPT ? ERR_PROTOCOL : status;
        r->failure_text = *why;
    }
    return repository_status(r, status, e);
}

int repository_cipher(struct repository *r, uint32_t *key_id, struct slice context, struct cipher *c_r,
                      struct err_detail *e)
{
    uint8_t key[BACKUP_KEY_SIZE];
    struct err_detail why = {"no key was given"};
    int rc = r->place.key ? r->place.key(r->place.key_arg, key_id, key, &why) : ERR_NOTFOUND;
    if (rc == 0)
        cipher_init(c_r, key, context);
    else if (*key_id)
        rc = err_set(e, ERR_STALE, "the backup is encrypted with the storage key %08" PRIx32 ": %s", *key_id, why.text);
    else
        rc = err_set(e, ERR_STALE, "cannot encrypt the backup: %s", why.text);
    mem_wipe(key, sizeof key);
    return rc;
}

void repository_object_name(struct object_id id, char name_r[OBJECT_NAME_SIZE])
{
    (void)snprintf(name_r, OBJECT_NAME_SIZE, "backup-data/%016" PRIx64 "-%08" PRIx32, id.writer, id.number);
}

static int object_get(struct bucket *b, const char *name, const char *version, uint64_t from, uint64_t count,
                      struct bytes **data_r, struct err_detail *e)
{
    return version ? b->get_version(b, name, version, from, count, data_r, e) : b->get(b, name, from, count, data_r, e);
}

int repository_get(struct repository *r, const char *name, const char *version, uint64_t from, uint64_t count,
                   struct bytes **data_r, struct err_detail *e)
{
    struct err_detail why = {{0}};
    struct bytes *whole = NULL;
    *data_r = NULL;
    if (r->failure)
        return repository_status(r, 0, e);
    int rc = object_get(r->bucket, name, version, from, count, data_r, &why);
    /* A truncated object and a faulty response look the same. The whole object tells them apart. */
    if (rc == ERR_PROTOCOL && count != BUCKET_ALL &&
        (rc = object_get(r->bucket, name, version, 0, BUCKET_ALL, &whole, &why)) == 0 && from < whole->n)
        *data_r = bytes_copy(slice_make(whole->p + from, count < whole->n - from ? count : whole->n - from));
    bytes_unref(&whole);
    return rc == 0 || rc == ERR_NOTFOUND || rc == ERR_CORRUPT ? 0 : repository_fail(r, rc, &why, e);
}

static int fence(struct repository *r, struct err_detail *e)
{
    struct err_detail why = {{0}};
    int rc = r->owner.fence && !r->failure ? r->owner.fence(r->owner.arg, &why) : 0;
    return rc ? repository_fail(r, rc, &why, e) : repository_status(r, 0, e);
}

int repository_put(struct repository *r, const char *name, struct slice data, struct err_detail *e)
{
    struct err_detail why = {{0}};
    for (unsigned i = 0; i < PUT_TRIES; i++) {
        struct bytes *stored;
        int rc = fence(r, e);
        if (rc)
            return rc;
        rc = r->lock.until_ms ? r->bucket->put_locked(r->bucket, name, data, &r->lock, &why)
                              : r->bucket->put(r->bucket, name, data, &why);
        if (rc)
            return repository_fail(r, rc, &why, e);
        if ((rc = repository_get(r, name, NULL, 0, BUCKET_ALL, &stored, e)) != 0)
            return rc;
        bool same = slice_eq(bytes_slice(stored), data);
        bytes_unref(&stored);
        if (same)
            return 0;
    }
    err_set(&why, ERR_PROTOCOL, "%s was missing or different when it was read back after writing", name);
    return repository_fail(r, ERR_PROTOCOL, &why, e);
}

/* ---- loading ---- */

void repository_copy_name(unsigned copy, char name_r[OBJECT_NAME_SIZE])
{
    (void)snprintf(name_r, OBJECT_NAME_SIZE, "backup-catalog.%u", copy);
}

static int copy_decrypt(struct repository *r, struct slice stored, struct catalog_header *h, struct catalog *c_r,
                        struct err_detail *e)
{
    struct cipher cipher;
    AUTO_BUF plain = {};
    int rc = repository_cipher(r, &h->key, slice_first(stored, CATALOG_HEADER_SIZE), &cipher, e);
    if (rc)
        return rc;
    bool whole =
        cipher_decrypt(&cipher, 0, slice_from(stored, CATALOG_HEADER_SIZE), &plain) && buf_len(&plain) == h->size;
    rc = whole ? catalog_read(buf_slice(&plain), h->compact, c_r) : ERR_CORRUPT;
    mem_wipe(&cipher, sizeof cipher);
    return rc;
}

/* Takes a copy if it is the newest so far. A corrupt copy is skipped, but not a newer one that needs a missing key, nor one
 * of a later release: an older copy would silently hide restore points. */
static int copy_load(struct repository *r, unsigned copy, const char *version, bool *exists, struct err_detail *e)
{
    char name[OBJECT_NAME_SIZE];
    struct bytes *stored;
    struct catalog catalog = {0};
    struct catalog_header *h = &r->seen[copy];
    repository_copy_name(copy, name);
    int rc = repository_get(r, name, version, 0, BUCKET_ALL, &stored, e);
    r->bad_copy[copy] = true;
    if (!stored)
        return rc;
    *exists = true;
    if ((rc = catalog_header_read(bytes_slice(stored), h)) == ERR_VERSION)
        err_set(e, rc, "the backup was written by a later version of Merlion");
    const bool newer = rc == 0 && catalog_header_is_newer(h, &r->header);
    if (rc == 0)
        rc = copy_decrypt(r, bytes_slice(stored), h, &catalog, e);
    if (rc == 0 && newer) {
        catalog_close(&r->catalog);
        r->catalog = catalog;
        r->header = *h;
        r->loaded_copy = copy;
    } else {
        catalog_close(&catalog);
    }
    bytes_unref(&stored);
    r->bad_copy[copy] = rc == ERR_CORRUPT;
    return rc == ERR_CORRUPT || (rc == ERR_STALE && !newer) ? 0 : rc;
}

/* The newest authentic version of a copy. */
static int copy_salvage(struct repository *r, unsigned copy, bool *exists, struct err_detail *e)
{
    char name[OBJECT_NAME_SIZE];
    AUTO_BUF ids = {};
    repository_copy_name(copy, name);
    int rc = repository_versions_list(r, name, &ids, e);
    r->bad_copy[copy] = true;
    for (struct slice s = buf_slice(&ids); rc == 0 && s.n && r->bad_copy[copy]; s = slice_from(s, slice_find(s, 0) + 1))
        rc = copy_load(r, copy, (const char *)s.p, exists, e);
    return rc;
}

static int catalog_load(struct repository *r, bool *exists, struct err_detail *e)
{
    int rc = 0;
    for (unsigned copy = 0; copy < CATALOG_COPIES && rc == 0 && !r->place.as_of_ms; copy++)
        rc = copy_load(r, copy, NULL, exists, e);
    if (rc || r->header.generation || (!r->place.salvage && !r->place.as_of_ms))
        return rc;
    for (unsigned copy = 0; copy < CATALOG_COPIES && rc == 0; copy++)
        rc = copy_salvage(r, copy, exists, e);
    r->salvaged = !r->place.as_of_ms;
    if (rc == 0 && !*exists && r->place.as_of_ms)
        rc = err_set(e, ERR_NOTFOUND,
                     "%s keeps no version of a backup from that time or earlier; --as-of needs versioning",
                     backup_place_name(&r->place));
    return rc;
}

int repository_open(struct bucket *bucket, const struct backup_place *place, bool make, struct repository **r_r,
                    struct err_detail *e)
{
    struct repository *r = mem_zalloc(sizeof *r);
    bool exists = false;
    r->bucket = bucket;
    r->place = *place;
    repository_windows_init(r);
    repository_versions_init(r);
    int rc = catalog_load(r, &exists, e);
    if (rc == 0 && !exists && !make)
        rc = err_set(e, ERR_NOTFOUND, "%s: no backup found%s", backup_place_name(place),
                     place->bucket ? " with that prefix" : "");
    if (rc == 0 && exists && r->header.generation == 0)
        rc = err_set(e, ERR_CORRUPT,
                     "%s: cannot decrypt the backup: the storage keys are those of another cluster, or all copies of "
                     "its catalog are corrupt%s",
                     backup_place_name(place),
                     !make           ? ""
                     : place->bucket ? ". Keep it, and continue with mailctl backup set --prefix NEW"
                                     : ". Keep it, and back up to a new directory");
    *r_r = r;
    if (rc)
        repository_close(r_r);
    return rc;
}

void repository_close(struct repository **rp)
{
    struct repository *r = PTR_TAKE(*rp);
    if (!r)
        return;
    lru_close(&r->windows);
    lru_close(&r->versions);
    buf_wipe(&r->pending);
    catalog_close(&r->catalog);
    mem_free(r);
}

/* ---- storing ---- */

int repository_begin(struct repository *r, uint64_t cluster, const struct backup_owner *owner, struct err_detail *e)
{
    if (r->header.generation && r->catalog.cluster != cluster)
        return err_set(e, ERR_CONFLICT, "%s contains backups of another cluster: specify a different location",
                       backup_place_name(&r->place));
    r->catalog.cluster = cluster;
    r->owner = *owner;
    while (r->writer == 0)
        random_bytes(&r->writer, sizeof r->writer);
    return owner->claim ? owner->claim(owner->arg, r->header.writer, r->writer, e) : 0;
}

/* Has another writer stored a catalog since we loaded ours that would win against `ours`? */
static int rival_check(struct repository *r, const struct catalog_header *ours, struct err_detail *e)
{
    static const struct err_detail why = {"another backup has changed the catalog at the same time"};
    for (unsigned copy = 0; copy < CATALOG_COPIES; copy++) {
        char name[OBJECT_NAME_SIZE];
        struct bytes *stored;
        struct catalog_header h;
        repository_copy_name(copy, name);
        int rc = repository_get(r, name, NULL, 0, CATALOG_HEADER_SIZE, &stored, e);
        if (rc)
            return rc;
        bool rival = catalog_header_read(bytes_slice(stored), &h) == 0 && h.writer != r->writer &&
                     h.generation >> RUN_SHIFT >= ours->generation >> RUN_SHIFT &&
                     catalog_header_is_newer(&h, &r->seen[copy]);
        bytes_unref(&stored);
        if (rival)
            return repository_fail(r, ERR_CONFLICT, &why, e);
    }
    return 0;
}

static uint64_t generation_next(const struct repository *r)
{
    uint64_t highest = r->header.generation;
    if (r->header.writer == r->writer)
        return highest + 1;
    for (unsigned copy = 0; copy < CATALOG_COPIES; copy++)
        highest = r->seen[copy].generation > highest ? r->seen[copy].generation : highest;
    return ((highest >> RUN_SHIFT) + 1) << RUN_SHIFT;
}

/* The names that this writer may use next are stored as garbage, so that the next writer deletes what a kill leaves. */
static int catalog_encrypt(struct repository *r, uint32_t reserved, struct catalog_header *h, struct buf *out,
                           struct err_detail *e)
{
    AUTO_BUF plain = {};
    struct cipher cipher;
    size_t garbage_n = r->catalog.garbage_n;
    if (reserved > r->next)
        catalog_garbage_add(&r->catalog, (struct garbage){r->writer, r->next, reserved, true});
    catalog_write(&r->catalog, &plain);
    r->catalog.garbage_n = garbage_n;
    h->size = buf_len(&plain);
    random_bytes(h->salt, sizeof h->salt);
    int rc = repository_cipher(r, &h->key, (struct slice){0}, &cipher, e); /* the header needs the key's id */
    catalog_header_write(h, out);
    if (rc == 0 && (rc = repository_cipher(r, &h->key, buf_slice(out), &cipher, e)) == 0)
        cipher_encrypt(&cipher, buf_slice(&plain), out);
    mem_wipe(&cipher, sizeof cipher);
    return rc;
}

int repository_store_catalog(struct repository *r, bool last, struct err_detail *e)
{
    struct catalog_header h = {.generation = generation_next(r), .writer = r->writer};
    struct err_detail why = {{0}};
    struct buf stored = {0};
    uint32_t reserved = r->next + (last ? 0 : RESERVE_MIN + (uint32_t)(r->catalog.extent_n / RESERVE_SHARE));
    int rc = catalog_encrypt(r, reserved, &h, &stored, &why);
    if (rc)
        rc = repository_fail(r, rc, &why, e);
    /* The copy that was loaded may be the only intact one, so it is replaced last. */
    for (unsigned i = 1; i <= CATALOG_COPIES && rc == 0; i++) {
        char name[OBJECT_NAME_SIZE];
        repository_copy_name((r->loaded_copy + i) % CATALOG_COPIES, name);
        if ((rc = rival_check(r, &h, e)) == 0)
            rc = repository_put(r, name, buf_slice(&stored), e);
    }
    buf_close(&stored);
    /* Whoever is allowed to write after this fence reads this catalog, so its garbage may be deleted. */
    if (rc || (rc = rival_check(r, &h, e)) != 0 || (rc = fence(r, e)) != 0)
        return rc;
    r->header = h;
    r->reserved = reserved;
    return 0;
}
