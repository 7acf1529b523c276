#include "store/backup/internal.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char about[] =
    "This directory is a backup of a Merlion mail cluster, created by `mailctl backup`.\n\n"
    "ANYONE WHO CAN READ IT CAN READ ALL MAIL, and can attack the password hashes. Encrypt off-site copies.\n\n"
    "  Restore everything on a new machine     maild restore --config /etc/merlion/maild.conf DIRECTORY\n"
    "  Restore one user, mailbox or message    mailctl restore DIRECTORY --user ann@example.org\n"
    "  Verify the backup                       mailctl backup verify DIRECTORY\n\n"
    "Each directory in points/ is a complete restore point, named by its time (UTC). To delete a restore point,\n"
    "remove its directory: the next backup frees the data that no other point needs. Do not remove or change\n"
    "anything else.\n";

enum { NAMES_MAX = 100000 };

static bool is_empty(int dir);

static int folder_check(struct backup_folder *f, const char *dir, bool make, struct err_detail *e)
{
    if (faccessat(f->dir, "points", F_OK, 0) == 0)
        return 0;
    if (!make)
        return err_set(e, ERR_NOTFOUND, "%s: no backup found", dir);
    return is_empty(f->dir) ? file_keep(f->dir, "README", slice_str(about), e)
                            : err_set(e, ERR_EXISTS, "%s contains other files: specify an empty directory", dir);
}

int backup_folder_open(struct backup_folder *f, const char *dir, bool make, struct err_detail *e)
{
    *f = (struct backup_folder){-1, -1, -1};
    int rc = f->dir = folder_open(AT_FDCWD, dir, make, e);
    if (rc >= 0 && (rc = folder_check(f, dir, make, e)) == 0)
        rc = f->bodies = folder_open(f->dir, "bodies", make, e);
    if (rc >= 0)
        rc = f->points = folder_open(f->dir, "points", make, e);
    if (rc < 0)
        backup_folder_close(f);
    return rc < 0 ? rc : 0;
}

void backup_folder_close(struct backup_folder *f)
{
    int *all[] = {&f->dir, &f->bodies, &f->points};
    for (size_t i = 0; i < 3; i++) {
        if (*all[i] >= 0)
            close(*all[i]);
        *all[i] = -1;
    }
}

static void file_count(void *n, const char *name)
{
    /* A first run may have ended before it made more; a disk of its own has that folder. */
    if (strncmp(name, "README", 6) != 0 && strcmp(name, "bodies") != 0 && strcmp(name, "lost+found") != 0)
        ++*(unsigned *)n;
}

static bool is_empty(int dir)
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

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

char *backup_names(const struct backup_folder *f, size_t *n_r, struct err_detail *e)
{
    struct names names = {mem_zalloc(BACKUP_NAME), 0};
    int rc = folder_each(f->points, name_note, &names, e);
    *n_r = rc ? 0 : names.n;
    qsort(names.all, *n_r, BACKUP_NAME, by_name);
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

int backup_manifest(const struct backup_folder *f, const char *name, struct manifest *m_r, struct err_detail *e)
{
    struct buf text = {0};
    int dir = folder_open(f->points, name, false, e);
    if (dir < 0)
        return err_set(e, dir, "no such restore point %s: see mailctl backup list", name);
    int rc = file_get(dir, "manifest", MANIFEST_MAX, &text, e);
    if (rc == 0)
        rc = manifest_read(buf_slice(&text), m_r);
    buf_close(&text);
    close(dir);
    return rc ? manifest_fail(name, rc == ERR_VERSION ? rc : ERR_CORRUPT, e) : 0;
}

static struct backup_point point_of(const char *name, const struct manifest *m)
{
    struct backup_point p = {
        .cluster_id = m->cluster,
        .position = {.index = m->index, .term = m->term, .format = (uint32_t)m->format, .time_ms = (int64_t)m->time_ms},
        .state_bytes = m->state,
        .bodies = m->bodies,
        .lost = m->lost};
    memcpy(p.name, name, BACKUP_NAME);
    return p;
}

int backup_points(const char *dir, void (*each)(void *arg, const struct backup_point *p), void *arg,
                  struct err_detail *e)
{
    struct backup_folder f;
    size_t n;
    int rc = backup_folder_open(&f, dir, false, e);
    if (rc)
        return rc;
    char *names = backup_names(&f, &n, e);
    for (size_t i = 0; i < n; i++) {
        struct manifest m = {0};
        backup_manifest(&f, names + i * BACKUP_NAME, &m, NULL);
        struct backup_point p = point_of(names + i * BACKUP_NAME, &m);
        each(arg, &p);
        manifest_close(&m);
    }
    mem_free(names);
    backup_folder_close(&f);
    return 0;
}

/* ---- one of them ---- */

static int point_open(struct backup *b, const char *name, struct err_detail *e)
{
    char padded[BACKUP_NAME] = "";
    size_t n = strlen(name);
    if (n >= BACKUP_NAME || strpbrk(name, "/."))
        return err_set(e, ERR_NOTFOUND, "no such restore point %s: see mailctl backup list", name);
    memcpy(padded, name, n);
    int rc = backup_manifest(&b->folder, padded, &b->manifest, e);
    if (rc || (rc = b->dir = folder_open(b->folder.points, name, false, e)) < 0)
        return rc;
    b->point = point_of(padded, &b->manifest);
    b->state = (struct pieces){.dir = b->dir, .name = "state"};
    b->list = (struct pieces){.dir = b->dir, .name = "list"};
    b->packs = (struct pack_reader){.dir = b->folder.bodies};
    if (pieces_size(&b->state) != b->manifest.state || pieces_size(&b->list) != b->manifest.bodies * ENTRY_SIZE)
        return err_set(e, ERR_CORRUPT, "restore point %s is incomplete: files are missing or truncated", name);
    return 0;
}

int backup_open(const char *dir, const char *name, struct backup **b_r, struct err_detail *e)
{
    struct backup *b = mem_zalloc(sizeof *b);
    size_t n;
    b->dir = -1;
    int rc = backup_folder_open(&b->folder, dir, false, e);
    char *names = rc ? NULL : backup_names(&b->folder, &n, e);
    if (rc == 0 && n == 0)
        rc = err_set(e, ERR_NOTFOUND, "%s: no complete restore point found", dir);
    if (rc == 0)
        rc = point_open(b, name ? name : names + (n - 1) * BACKUP_NAME, e);
    mem_free(names);
    *b_r = b;
    if (rc)
        backup_close(b_r);
    return rc;
}

void backup_close(struct backup **bp)
{
    struct backup *b = *bp;
    *bp = NULL;
    if (!b)
        return;
    pieces_close(&b->state, NULL);
    pieces_close(&b->list, NULL);
    pack_reader_close(&b->packs);
    manifest_close(&b->manifest);
    if (b->dir >= 0)
        close(b->dir);
    backup_folder_close(&b->folder);
    mem_free(b);
}

const struct backup_point *backup_point(const struct backup *b)
{
    return &b->point;
}
