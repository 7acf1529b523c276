#include "store/backup/internal.h"

#include "base/order.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static const char about[] =
    "This directory is a backup of a Merlion mail cluster, created by `mailctl backup run`.\n\n"
    "ANYONE WHO CAN READ IT CAN READ ALL MAIL, and can attack the password hashes. Encrypt off-site copies.\n\n"
    "  Restore everything on a new machine     maild restore --config /etc/merlion/maild.conf DIRECTORY\n"
    "  Restore one user, mailbox or message    mailctl backup restore DIRECTORY --user ann@example.org\n"
    "  Verify the backup                       mailctl backup verify DIRECTORY\n\n"
    "Each directory in points/ is a complete restore point, named by its time (UTC). To delete a restore point,\n"
    "remove its directory: the next backup frees the data that no other point needs. Do not remove or change\n"
    "anything else.\n";

static const char about_encrypted[] =
    "This directory is an encrypted backup of a Merlion mail cluster, created by `mailctl backup run`.\n"
    "It cannot be read without the cluster's storage keys, which `mailctl storage key export` prints.\n\n"
    "  Restore everything on a new machine     maild restore --key-file FILE DIRECTORY\n"
    "  Restore one user, mailbox or message    mailctl backup restore DIRECTORY --user ann@example.org\n"
    "  Verify the backup                       mailctl backup verify DIRECTORY\n\n"
    "Do not remove or change any file. To delete old restore points, run `mailctl backup run DIRECTORY --keep N`.\n";

#define PLAIN_CHOICE "README.plain"

enum { NAMES_MAX = 100000 };

static bool is_empty(const struct folder *dir);

const char *backup_place_name(const struct backup_place *place)
{
    return place->bucket ? "the bucket" : place->dir;
}

static bool is_catalog(const char *name)
{
    return strncmp(name, "backup-catalog.", strlen("backup-catalog.")) == 0;
}

static void catalog_note(void *found, const char *name)
{
    *(bool *)found |= is_catalog(name);
}

static bool has(const struct folder *dir, const char *name)
{
    return faccessat(dir->fd, name, F_OK, 0) == 0;
}

/* A conversion takes effect when BACKUP_BEFORE_ENCRYPTION is created, so a copy in which points/ was never deleted is read correctly. */
static int directory_read(const struct folder *dir, struct backup_directory *d_r, struct err_detail *e)
{
    bool has_catalog = false;
    const bool has_points = has(dir, "points");
    const int rc = folder_each(dir, catalog_note, &has_catalog, e);
    d_r->is_encrypted = has_catalog && (!has_points || has(dir, BACKUP_BEFORE_ENCRYPTION));
    d_r->is_plain = has_points && !d_r->is_encrypted;
    d_r->plain_is_chosen = d_r->is_plain && has(dir, PLAIN_CHOICE);
    d_r->has_plain_points = has_points || has(dir, BACKUP_BEFORE_ENCRYPTION "/points");
    return rc;
}

int backup_directory_read(const char *dir, struct backup_directory *d_r, struct err_detail *e)
{
    struct folder local;
    *d_r = (struct backup_directory){};
    int rc = folder_open(NULL, dir, false, &local, e);
    if (rc)
        return rc == ERR_NOTFOUND ? 0 : rc;
    rc = directory_read(&local, d_r, e);
    folder_close(&local);
    return rc;
}

int backup_directory_choose_plain(const char *dir, struct err_detail *e)
{
    struct folder local;
    int rc = folder_open(NULL, dir, false, &local, e);
    if (rc == 0)
        rc = file_keep(&local, PLAIN_CHOICE, SLICE_LITERAL("This backup is unencrypted by choice (--plain).\n"), e);
    folder_close(&local);
    return rc;
}

int backup_conversion_finish(const struct backup_folder *f, struct err_detail *e)
{
    struct folder before;
    if (!f->local.local || !(has(&f->local, "points") || has(&f->local, "bodies")))
        return 0;
    const int rc = folder_open(&f->local, BACKUP_BEFORE_ENCRYPTION, true, &before, e);
    if (rc)
        return rc;
    /* The next run repeats what fails here. */
    file_keep(&before, "README", slice_str(about), NULL);
    file_keep(&f->local, "README", slice_str(about_encrypted), NULL);
    file_remove(&f->local, PLAIN_CHOICE);
    pieces_remove(&(struct pieces){.dir = &f->local, .name = "gathered"});
    folder_rename(&f->local, "points", BACKUP_BEFORE_ENCRYPTION "/points", NULL);
    folder_rename(&f->local, "bodies", BACKUP_BEFORE_ENCRYPTION "/bodies", NULL);
    folder_close(&before);
    return 0;
}

static void catalog_remove(void *dir, const char *name)
{
    if (is_catalog(name))
        file_remove(dir, name);
}

void backup_conversion_drop(const struct backup_folder *f)
{
    folder_each(&f->local, catalog_remove, (void *)&f->local, NULL);
    folder_drop(&f->local, "backup-data", NULL);
}

/* Finds out whether the directory's backup is encrypted, or starts one there. */
static int folder_check(struct backup_folder *f, const char *dir, enum backup_mode mode, bool *encrypted_r,
                        struct err_detail *e)
{
    struct backup_directory found;
    const int rc = directory_read(&f->local, &found, e);
    *encrypted_r = found.is_encrypted || mode == BACKUP_WRITE_ENCRYPTED;
    f->converts = found.is_plain && *encrypted_r;
    if (rc || found.is_plain || found.is_encrypted)
        return rc;
    if (mode == BACKUP_READ)
        return err_set(e, ERR_NOTFOUND, "%s: no backup found", dir);
    return is_empty(&f->local) ? file_keep(&f->local, "README", slice_str(*encrypted_r ? about_encrypted : about), e)
                               : err_set(e, ERR_EXISTS, "%s contains other files: specify an empty directory", dir);
}

static int local_open(struct backup_folder *f, const char *dir, enum backup_mode mode, bool *encrypted_r,
                      struct err_detail *e)
{
    int rc = folder_open(NULL, dir, mode != BACKUP_READ, &f->local, e);
    if (rc)
        return rc;
    if (mode != BACKUP_READ && flock(f->local.fd, LOCK_EX | LOCK_NB) != 0)
        return err_set(e, errno == EWOULDBLOCK ? ERR_BUSY : ERR_IO, "%s: %s", dir,
                       errno == EWOULDBLOCK ? "another backup is being written there" : strerror(errno));
    directory_bucket_init(&f->bucket, &f->local);
    return folder_check(f, dir, mode, encrypted_r, e);
}

int backup_folder_open(struct backup_folder *f, const struct backup_place *place, enum backup_mode mode,
                       struct err_detail *e)
{
    bool encrypted = true, make = mode != BACKUP_READ;
    *f = (struct backup_folder){0};
    int rc = place->bucket ? 0 : local_open(f, place->dir, mode, &encrypted, e);
    if (rc == 0 && encrypted) {
        rc = repository_open(place->bucket ? place->bucket : &f->bucket.bucket, place, make, &f->repository, e);
        f->dir.repository = f->repository;
    } else if (rc == 0) {
        rc = folder_open(&f->local, ".", false, &f->dir, e);
    }
    if (rc == 0 && (rc = folder_open(&f->dir, "bodies", make || encrypted, &f->bodies, e)) == 0)
        rc = folder_open(&f->dir, "points", make || encrypted, &f->points, e);
    if (rc)
        backup_folder_close(f);
    return rc;
}

void backup_folder_close(struct backup_folder *f)
{
    folder_close(&f->points);
    folder_close(&f->bodies);
    folder_close(&f->dir);
    repository_close(&f->repository);
    folder_close(&f->local);
}

static void file_count(void *n, const char *name)
{
    /* A first run may have ended before it made more; a disk of its own has that folder. */
    if (strncmp(name, "README", 6) != 0 && strcmp(name, "bodies") != 0 && strcmp(name, "lost+found") != 0)
        ++*(unsigned *)n;
}

static bool is_empty(const struct folder *dir)
{
    unsigned n = 0;
    return folder_each(dir, file_count, &n, NULL) == 0 && n == 0;
}

/* ---- points ---- */

struct names {
    char *all;
    size_t n;
};

static void name_note(void *arg, const char *name)
{
    struct names *names = arg;
    size_t n = strlen(name);
    if (n >= BACKUP_NAME || names->n == NAMES_MAX || strchr(name, '.')) /* TIME.part, and what others left */
        return;
    names->all = mem_realloc(names->all, (names->n + 1) * BACKUP_NAME);
    memset(names->all + names->n * BACKUP_NAME, 0, BACKUP_NAME);
    memcpy(names->all + names->n++ * BACKUP_NAME, name, n);
}

char *backup_names(const struct backup_folder *f, size_t *n_r, struct err_detail *e)
{
    struct names names = {mem_zalloc(BACKUP_NAME), 0};
    int rc = folder_each(&f->points, name_note, &names, e);
    *n_r = rc ? 0 : names.n;
    qsort(names.all, *n_r, BACKUP_NAME, order_chars);
    return names.all;
}

static int manifest_fail(const char *name, int rc, struct err_detail *e)
{
    return err_set(e, rc,
                   rc == ERR_VERSION
                       ? "restore point %s was written by another version of Merlion: restore it with that version"
                       : "restore point %s: the manifest is corrupt or missing",
                   name);
}

/* After a disaster no node runs that could list the points. */
static int point_missing(const struct backup_folder *f, const char *name, int rc, struct err_detail *e)
{
    enum { SHOWN_MAX = 5 };
    size_t n;
    AUTO_BUF list = {};
    char *names = backup_names(f, &n, NULL);
    for (size_t i = 0; i < n && i < SHOWN_MAX; i++)
        buf_printf(&list, "%s%s", i ? ", " : ". The newest: ", names + (n - 1 - i) * BACKUP_NAME);
    buf_append_byte(&list, 0);
    err_set(e, rc, "no such restore point %s: see mailctl %sbackup list%s", name, f->local.local ? "" : "storage ",
            (const char *)buf_slice(&list).p);
    mem_free(names);
    return rc;
}

int backup_manifest(const struct backup_folder *f, const char *name, struct manifest *m_r, struct err_detail *e)
{
    struct buf text = {0};
    struct folder dir;
    int rc = folder_open(&f->points, name, false, &dir, e);
    if (rc)
        return point_missing(f, name, rc, e);
    rc = file_get(&dir, "manifest", MANIFEST_MAX, &text, e);
    if (rc == 0)
        rc = manifest_read(buf_slice(&text), m_r);
    buf_close(&text);
    folder_close(&dir);
    return rc ? manifest_fail(name, rc == ERR_VERSION ? rc : ERR_CORRUPT, e) : 0;
}

int backup_inventory_load(const struct backup_folder *f, const char *name, struct inventory *i_r)
{
    struct buf stored = {0};
    struct folder dir;
    int rc = folder_open(&f->points, name, false, &dir, NULL);
    if (rc == 0 && (rc = file_get(&dir, "inventory", MANIFEST_MAX, &stored, NULL)) == 0)
        rc = inventory_read(buf_slice(&stored), i_r);
    buf_close(&stored);
    folder_close(&dir);
    return rc;
}

void backup_inventory(const struct backup_folder *f, struct inventory *i_r)
{
    size_t n;
    char *names = backup_names(f, &n, NULL);
    *i_r = (struct inventory){0};
    while (n && backup_inventory_load(f, names + --n * BACKUP_NAME, i_r) != 0)
        continue;
    mem_free(names);
}

static struct backup_point point_of(const char *name, const struct manifest *m)
{
    struct backup_point p = {.cluster_id = m->cluster,
                             .pairings = m->pairings,
                             .position = {.index = m->index,
                                          .term = m->term,
                                          .digest = m->digest,
                                          .format = (uint32_t)m->format,
                                          .time_ms = (int64_t)m->time_ms},
                             .state_bytes = manifest_state_bytes(m),
                             .bodies = m->bodies + m->cold,
                             .cold = m->cold,
                             .has_keys = m->keys != 0,
                             .lost = m->lost};
    memcpy(p.name, name, BACKUP_NAME);
    return p;
}

int backup_points(const struct backup_place *place, void (*each)(void *arg, const struct backup_point *p), void *arg,
                  struct err_detail *e)
{
    struct backup_folder f;
    size_t n;
    int rc = backup_folder_open(&f, place, BACKUP_READ, e);
    if (rc)
        return rc;
    char *names = backup_names(&f, &n, e);
    struct inventory inventory;
    backup_inventory(&f, &inventory);
    for (size_t i = 0; i < n; i++) {
        struct manifest m = {0};
        bool corrupt = backup_manifest(&f, names + i * BACKUP_NAME, &m, NULL) == ERR_CORRUPT;
        struct backup_point p = point_of(names + i * BACKUP_NAME, &m);
        p.damaged = corrupt || inventory_affects(&inventory, p.name, &m);
        each(arg, &p);
        manifest_close(&m);
    }
    inventory_close(&inventory);
    mem_free(names);
    rc = repository_status(f.repository, 0, e);
    backup_folder_close(&f);
    return rc;
}

/* ---- one of them ---- */

static int point_open(struct backup *b, const char *name, struct err_detail *e)
{
    char padded[BACKUP_NAME] = "";
    size_t n = strlen(name);
    if (n >= BACKUP_NAME || strpbrk(name, "/."))
        return point_missing(b->folder, name, ERR_NOTFOUND, e);
    memcpy(padded, name, n);
    int rc = backup_manifest(b->folder, padded, &b->manifest, e);
    if (rc || (rc = folder_open(&b->folder->points, name, false, &b->dir, e)) != 0)
        return rc;
    b->point = point_of(padded, &b->manifest);
    b->state = (struct pieces){.dir = &b->dir, .name = "state"};
    b->list = (struct pieces){.dir = &b->dir, .name = "list"};
    b->packs = (struct pack_reader){.dir = &b->folder->bodies};
    b->salvage.packs = &b->packs;
    b->salvage.manifest = &b->manifest;
    if (b->manifest.chunks)
        chunks_open(&b->chunks, &b->dir, &b->salvage, &b->state, &b->list);
    if (b->manifest.chain) {
        chain_open(&b->chain, &b->dir, &b->salvage);
        b->chunks.index = (struct pieces){.dir = &b->dir, .read = chunks_read, .arg = &b->chain.stream};
    }
    if (b->manifest.chunks
            ? pieces_size(&backup_root(b)->index) != backup_root(b)->count * ENTRY_SIZE
            : pieces_size(&b->state) != b->manifest.state || pieces_size(&b->list) != b->manifest.bodies * ENTRY_SIZE)
        return err_set(e, ERR_CORRUPT, "restore point %s is incomplete: files are missing or truncated", name);
    return 0;
}

int backup_open_in(const struct backup_folder *f, const char *name, struct backup **b_r, struct err_detail *e)
{
    *b_r = mem_zalloc(sizeof **b_r);
    (*b_r)->folder = f;
    int rc = repository_status(f->repository, point_open(*b_r, name, e), e);
    if (rc)
        backup_close(b_r);
    return rc;
}

int backup_open(const struct backup_place *place, const char *name, struct backup **b_r, struct err_detail *e)
{
    struct backup *b = mem_zalloc(sizeof *b);
    size_t n;
    b->folder = &b->own;
    b->salvage.watch = place->salvage;
    int rc = backup_folder_open(&b->own, place, BACKUP_READ, e);
    char *names = rc ? NULL : backup_names(b->folder, &n, e);
    if (rc == 0 && n == 0)
        rc = err_set(e, ERR_NOTFOUND, "%s: no complete restore point found", backup_place_name(place));
    if (rc == 0)
        rc = repository_status(b->own.repository, point_open(b, name ? name : names + (n - 1) * BACKUP_NAME, e), e);
    mem_free(names);
    *b_r = b;
    if (rc)
        backup_close(b_r);
    return rc;
}

void backup_close(struct backup **bp)
{
    struct backup *b = PTR_TAKE(*bp);
    if (!b)
        return;
    pieces_close(&b->state, NULL);
    pieces_close(&b->list, NULL);
    chunks_close(&b->chunks);
    chain_close(&b->chain);
    salvage_close(&b->salvage);
    pack_reader_close(&b->packs);
    manifest_close(&b->manifest);
    folder_close(&b->dir);
    backup_folder_close(&b->own);
    mem_free(b);
}

const struct backup_point *backup_point(const struct backup *b)
{
    return &b->point;
}

bool backup_shares_damage(const struct backup *b, const char name[BACKUP_NAME])
{
    struct manifest m = {0};
    const uint32_t pack = b->salvage.failed_pack;
    const bool shares = pack && backup_manifest(b->folder, name, &m, NULL) == 0 && manifest_pack(&m, pack);
    manifest_close(&m);
    return shares;
}

bool backup_is_encrypted(const struct backup *b)
{
    return b->folder->repository != NULL;
}

bool backup_was_salvaged(const struct backup *b)
{
    return b->salvage.used || backup_used_versions(b);
}

bool backup_used_versions(const struct backup *b)
{
    return repository_was_salvaged(b->folder->repository);
}
