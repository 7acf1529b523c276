/* LMDB without its syncs, which take simulated time instead. With MDB_NOSYNC nothing is durable before mdb_env_sync: a power
 * cut leaves each page as it was at the last one, or as it is. */
#include "tests/sim/disk.h"

#include "base/err.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PAGE = DISK_PAGE, READERS_MAX = 126 };

struct env {
    struct env *next;
    MDB_env *env; /* NULL: closed, or of an earlier life */
    char *path;   /* of its folder */
    unsigned host, flags;
    MDB_txn *txn; /* the one that writes */
    bool fresh;   /* nothing of it was synced yet */
    struct disk_map *file;
};

static struct env *envs;

static struct env *env_of(const MDB_env *env)
{
    for (struct env *e = envs; e; e = e->next) {
        if (e->env == env)
            return e;
    }
    return NULL;
}

static void env_free(struct env *e)
{
    mem_free(e->path);
    mem_free(e);
}

static char *file_path(const struct env *e, const char *name)
{
    char path[600];
    snprintf(path, sizeof path, "%s/%s", e->path, name);
    return mem_strdup(path);
}

/* Folders are renamed while they are open, and after. */
void disk_lmdb_move(const char *from, const char *to)
{
    for (struct env *e = envs; e; e = e->next) {
        const size_t n = strlen(e->path);
        if (n && strncmp(from, e->path, n) == 0 && strcmp(from + n, "/data.mdb") == 0 && strstr(to, "/local/")) {
            mem_free(e->path); /* a rewritten index follows its file */
            e->path = mem_strdup(to);
            *strrchr(e->path, '/') = 0;
        } else {
            disk_path_move(&e->path, from, to);
        }
    }
}

void disk_lmdb_drop(const char *folder)
{
    for (struct env **at = &envs; *at;) {
        struct env *e = *at;
        bool gone = disk_path_under(e->path, folder);
        if (gone && !e->env) {
            *at = e->next;
            env_free(e);
            continue;
        }
        if (gone) /* still read from */
            e->path[0] = 0;
        at = &e->next;
    }
}

/* ---- opening ---- */

int __real_mdb_env_set_mapsize(MDB_env *env, size_t size);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t size);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t size)
{
    return __real_mdb_env_set_mapsize(env, size < DISK_MAP_MAX ? size : DISK_MAP_MAX);
}

int __real_mdb_env_set_maxreaders(MDB_env *env, unsigned readers);
int __wrap_mdb_env_set_maxreaders(MDB_env *env, unsigned readers);
int __wrap_mdb_env_set_maxreaders(MDB_env *env, unsigned readers)
{
    return __real_mdb_env_set_maxreaders(env, readers < READERS_MAX ? readers : READERS_MAX);
}

static struct env *env_opened(const char *path, unsigned host)
{
    for (struct env *e = envs; e; e = e->next) {
        if (!e->env && strcmp(e->path, path) == 0)
            return e;
    }
    struct env *e = mem_zalloc(sizeof *e);
    e->path = mem_strdup(path);
    e->host = host;
    e->next = envs;
    envs = e;
    return e;
}

int __real_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode);
/* Without its syncs. */
static int map_open(MDB_env *env, const char *path, const char *file, unsigned flags, mdb_mode_t mode)
{
    struct disk_node *n = disk_node(file);
    if (!n->content->map)
        n->content->map = disk_map_new();
    disk_map_open(n->content->map, file, flags & MDB_NOSYNC);
    int fd, rc = __real_mdb_env_open(env, path, flags | MDB_NOSYNC, mode);
    disk_map_opened();
    if (rc == 0 && mdb_env_get_fd(env, &fd) == 0)
        disk_fd_set(fd, n);
    return rc;
}

int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode);
int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode)
{
    unsigned host = disk_host_of(path);
    if (host == 0)
        return __real_mdb_env_open(env, path, flags, mode);
    char file[600];
    struct stat st;
    snprintf(file, sizeof file, "%s/data.mdb", path);
    bool is = stat(file, &st) == 0;
    if (disk_faults(host)->full && !is)
        return ENOSPC;
    int rc = map_open(env, path, file, flags, mode);
    if (!is && access(file, F_OK) == 0)
        disk_name_made(file);
    if (rc != 0)
        return rc;
    struct env *e = env_opened(path, host);
    e->env = env;
    e->file = disk_node(file)->content->map;
    e->flags = flags;
    e->fresh = e->fresh || !is || st.st_size == 0;
    return 0;
}

void __real_mdb_env_close(MDB_env *env);
void __wrap_mdb_env_close(MDB_env *env);
void __wrap_mdb_env_close(MDB_env *env)
{
    struct env *e = env_of(env);
    int fd;
    if (e) {
        e->env = NULL;
        e->txn = NULL;
        if (mdb_env_get_fd(env, &fd) == 0)
            disk_fd_set(fd, NULL);
    }
    __real_mdb_env_close(env);
}

/* ---- transactions ---- */

int __real_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned flags, MDB_txn **txn);
int __wrap_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned flags, MDB_txn **txn);
int __wrap_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned flags, MDB_txn **txn)
{
    struct env *e = flags & MDB_RDONLY ? NULL : env_of(env);
    /* LMDB's own lock would hold up the one real thread that there is. */
    ENSURE(!e || !e->txn);
    int rc = __real_mdb_txn_begin(env, parent, flags, txn);
    if (rc == 0 && e)
        e->txn = *txn;
    return rc;
}

void __real_mdb_txn_abort(MDB_txn *txn);
void __wrap_mdb_txn_abort(MDB_txn *txn);
void __wrap_mdb_txn_abort(MDB_txn *txn)
{
    struct env *e = txn ? env_of(mdb_txn_env(txn)) : NULL;
    if (e && e->txn == txn)
        e->txn = NULL;
    __real_mdb_txn_abort(txn);
}

/* ---- syncs ---- */

static void synced(struct env *e)
{
    char *path = file_path(e, "data.mdb");
    e->fresh = false;
    disk_name_synced(path);
    mem_free(path);
}

void disk_lmdb_synced(const char *file)
{
    for (struct env *e = envs; e; e = e->next) {
        size_t n = strlen(e->path);
        if (n && strncmp(file, e->path, n) == 0 && strcmp(file + n, "/data.mdb") == 0) {
            disk_map_sync_begin(e->file);
            disk_map_sync_end(e->file);
        }
    }
}

static int commit_refused(const struct env *e)
{
    if (disk_error(e->host))
        return EIO;
    return disk_faults(e->host)->full && sim_below(2) ? ENOSPC : 0; /* it may find free pages */
}

int __real_mdb_txn_commit(MDB_txn *txn);
/* It fails only if LMDB writes. A transaction without changes, as when existing trees are opened, needs no space. */
static int commit_without_space(struct env *e, MDB_txn *txn)
{
    e->txn = NULL;
    e->file->full = true;
    int rc = __real_mdb_txn_commit(txn);
    e->file->full = false;
    return rc;
}

int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    struct env *e = env_of(mdb_txn_env(txn));
    if (!e || e->txn != txn)
        return __real_mdb_txn_commit(txn);
    int refused = commit_refused(e);
    if (refused == ENOSPC)
        return commit_without_space(e, txn);
    if (refused) {
        __wrap_mdb_txn_abort(txn);
        return refused;
    }
    if (!(e->flags & MDB_NOSYNC)) {
        disk_point(e->host);
        sim_sleep(disk_sync_us(e->host));
        synced(e);
    }
    e->txn = NULL;
    int rc = __real_mdb_txn_commit(txn);
    if (rc == 0)
        disk_point(e->host);
    return rc;
}

int __real_mdb_env_sync(MDB_env *env, int force);
int __wrap_mdb_env_sync(MDB_env *env, int force);
int __wrap_mdb_env_sync(MDB_env *env, int force)
{
    struct env *e = env_of(env);
    if (!e)
        return __real_mdb_env_sync(env, force);
    if (disk_error(e->host))
        return EIO;
    disk_map_sync_begin(e->file);
    disk_point(e->host);
    sim_sleep(disk_sync_us(e->host));
    disk_map_sync_end(e->file);
    synced(e);
    return 0;
}

/* ---- crash ---- */

/* Each page that was written since the last sync is there or not, as the disk liked. */
static void pages_lose(const struct env *e)
{
    unsigned lost, changed;
    disk_map_lose(e->file, (unsigned)sim_below(5) * 250000, &lost, &changed);
    if (changed)
        sim_trace("disk %u loses %u of %u pages of %s", e->host, lost, changed, strrchr(e->path, '/') + 1);
}

static void file_shorten(const struct env *e)
{
    size_t pages = e->file->size / PAGE;
    sim_trace("disk %u loses pages of %s", e->host, strrchr(e->path, '/') + 1);
    disk_map_resize(e->file, sim_below(pages + 1) * PAGE);
}

static void power_cut(struct env *e)
{
    char *path = file_path(e, "data.mdb");
    bool is = access(path, F_OK) == 0; /* else its folder was removed */
    if (is && e->flags & MDB_NOSYNC)
        pages_lose(e);
    else if (is && e->fresh && sim_below(3))
        file_shorten(e);
    mem_free(path);
    e->fresh = false;
}

/* The lock file is made anew by who comes next: in the old one the dead still hold locks. */
void disk_lmdb_crash(unsigned host, bool power)
{
    for (struct env *e = envs; e; e = e->next) {
        if (e->host != host)
            continue;
        char *lock = file_path(e, "lock.mdb");
        if (e->env)
            __real_unlink(lock);
        mem_free(lock);
        e->env = NULL;
        e->txn = NULL;
        disk_map_sync_lost(e->file);
        if (power)
            power_cut(e);
    }
}

void disk_lmdb_forget(unsigned host)
{
    for (struct env **at = &envs; *at;) {
        struct env *e = *at;
        if (e->host == host) {
            *at = e->next;
            env_free(e);
        } else {
            at = &e->next;
        }
    }
}

/* ---- damage ---- */

/* A bit anywhere in what was written. Nobody has it open: LMDB would jump anywhere. */
bool disk_lmdb_flip(unsigned host, const char *folder)
{
    char path[620];
    snprintf(path, sizeof path, "%s/%s/data.mdb", sim_disk_dir(sim_host(host)), folder);
    struct disk_map *m = access(path, F_OK) == 0 ? disk_node(path)->content->map : NULL;
    if (!m || m->size == 0)
        return false;
    size_t at = sim_below(m->size);
    if (sim_chance(500000)) /* where pages keep their own affairs */
        at = at / PAGE * PAGE + sim_below(48);
    uint8_t b = m->p[at] ^ (uint8_t)(1u << sim_below(8));
    disk_map_write(m, &b, 1, at);
    return true;
}
