/* Between disk*.c and log*.c. Paths are absolute. */
#ifndef SIM_DISK_H
#define SIM_DISK_H

#include "tests/sim/sim.h"

/* ---- disk.c ---- */
const struct sim_disk_faults *disk_faults(unsigned host);
int64_t disk_sync_us(unsigned host);     /* how long the next sync takes */
void disk_point(unsigned host);          /* a step: the host may crash in here, and this not return */
bool disk_error(unsigned host);          /* this write or sync fails with EIO */
unsigned disk_host_of(const char *path); /* whose folder it lies in; 0: nobody's */
char *disk_trash_path(void);             /* a new one; mem_free */
void disk_tree_remove(const char *path);
/* Path becomes `to` if it is `from` or lies below it. */
void disk_path_move(char **path, const char *from, const char *to);
bool disk_path_under(const char *path, const char *folder);
uint64_t disk_step(void); /* numbers writes and changes of names, in order */

/* ---- disk_file.c: what was written to files and not synced ---- */

struct disk_content {
    struct disk_map *map; /* LMDB's; else: */
    uint8_t *p;
    size_t size, cap;
};
/* A file or folder; the same one under another name. */
struct disk_node {
    char *path;
    unsigned host;
    struct disk_content *content;
    struct disk_write *first, **last; /* not synced, oldest first */
};
struct disk_node *disk_node(const char *path);          /* made when not known yet; NULL: nobody's */
void disk_nodes_move(const char *from, const char *to); /* and what lies below */
void disk_nodes_drop(const char *path);                 /* and what lies below; open ones are nobody's from then on */
void disk_files_crash(unsigned host, bool power);
struct disk_node *disk_fd(int fd);
struct disk_content *disk_fd_content(int fd); /* there still when its file is gone */
struct stat;
void disk_stat_fix(const char *path, struct stat *st); /* its size is not the real file's */
bool disk_file_flip(const char *path, size_t from);    /* a bit behind that many octets */
void disk_fd_set(int fd, struct disk_node *n);

/* ---- disk_name.c: what was done to folders and not synced ---- */
void disk_name_made(const char *path);
/* The file was synced: nearly every file system makes its name durable, too. */
void disk_name_synced(const char *path);
/* All changes in the folder up to that step are durable. */
void disk_names_synced(const char *folder, uint64_t step);
void disk_names_crash(unsigned host, bool power);
void disk_names_forget(unsigned host);

/* ---- disk_map.c: files that LMDB maps. They and their memory are never given back: views may see them still. ---- */
enum {
    DISK_PAGE = 4096,
    DISK_MAP_MAX = 64 << 20
}; /* address space is what it costs; nothing in a simulation fills it */
struct disk_pages {
    uint32_t *at;
    size_t n, cap;
};
struct disk_map {
    uint8_t *p;
    struct space *space;
    size_t size, at;                    /* at: where LMDB writes next */
    bool loose;                         /* durable only by a sync; else by each commit */
    bool full;                          /* LMDB's writes fail with ENOSPC */
    uint8_t *state;                     /* of each page */
    struct disk_page **old;             /* of each page that is not durable: what is */
    struct disk_pages changed, syncing; /* since the last sync began; which is under way */
    struct disk_page *held;             /* what that one makes durable, of pages that were written meanwhile */
};
void disk_maps_init(void); /* before process_keep: their memory lasts; else with the first of them */
struct disk_map *disk_map_new(void);
size_t disk_map_read(const struct disk_map *m, void *p, size_t n, size_t at); /* less at the end */
void disk_map_write(struct disk_map *m, const void *p, size_t n, size_t at);
void disk_map_resize(struct disk_map *m, size_t size);
void disk_map_sync_begin(struct disk_map *m);
void disk_map_sync_end(struct disk_map *m);
void disk_map_sync_lost(struct disk_map *m); /* the process ended meanwhile */
/* A power cut: each page that is not durable is lost by that chance. */
void disk_map_lose(struct disk_map *m, unsigned ppm, unsigned *lost_r, unsigned *changed_r);
/* Before and after mdb_env_open. */
void disk_map_open(struct disk_map *m, const char *file, bool loose);
void disk_map_opened(void);

/* ---- disk_lmdb.c ---- */
void disk_lmdb_crash(unsigned host, bool power);
void disk_lmdb_forget(unsigned host);
void disk_lmdb_move(const char *from, const char *to);
void disk_lmdb_drop(const char *folder);                /* it is gone */
void disk_lmdb_synced(const char *file);                /* by others than LMDB, which is closed */
bool disk_lmdb_flip(unsigned host, const char *folder); /* nobody has it open */

/* ---- log.c ---- */
void log_wipe(unsigned host);
bool log_flip(unsigned host);

/* ---- the kernel's own: the calls of all objects are led to disk_*.c (disk.cmake) ---- */
int __real_open(const char *path, int flags, ...);
int __real_close(int fd);
int __real_rename(const char *from, const char *to);
int __real_unlink(const char *path);
int __real_mkdir(const char *path, unsigned mode);
int __real_rmdir(const char *path);
int __real_ftruncate(int fd, long n);
long __real_pread(int fd, void *p, size_t n, long at);
long __real_pwrite(int fd, const void *p, size_t n, long at);
struct __dirstream *__real_opendir(const char *path);
int __real_closedir(struct __dirstream *d);

#endif
