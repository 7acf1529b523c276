/* The files of a backup, in a local directory (mode 0600, directories 0700) or in an encrypted repository
 * (repository.h). In a repository, "durable" means from the next commit. Errors have the file's name in e. */
#ifndef STORE_BACKUP_FILES_H
#define STORE_BACKUP_FILES_H

#include "base/buf.h"
#include "base/err.h"

enum { FILE_PATH = 64 };

struct repository;
/* All zero is a closed one. */
struct folder {
    bool local; /* fd is open */
    int fd;
    struct repository *repository;
    char path[FILE_PATH]; /* in the repository: "" or ending with "/" */
};
/* parent NULL: name is a local path. make: when it is missing; its name lasts then. f_r is closed after a failure. */
int folder_open(const struct folder *parent, const char *name, bool make, struct folder *f_r, struct err_detail *e);
void folder_close(struct folder *f);
int folder_rename(const struct folder *parent, const char *from, const char *to, struct err_detail *e);
/* With what is in it; folders hold files alone. */
int folder_drop(const struct folder *parent, const char *name, struct err_detail *e);
/* Calls each for every name in it but the hidden ones. */
int folder_each(const struct folder *dir, void (*each)(void *arg, const char *name), void *arg, struct err_detail *e);

struct file {
    int fd;           /* of a local file */
    size_t unflushed; /* bytes that the disk has not been given */
    struct repository *repository;
    char path[FILE_PATH];
};
enum file_mode {
    FILE_READ,
    FILE_WRITE,  /* created if it is missing */
    FILE_REPLACE /* new and empty */
};
int file_open(const struct folder *dir, const char *name, enum file_mode mode, struct file *f_r, struct err_detail *e);
void file_close(struct file *f);
/* All of s, at the end of the file. Waits for the disk in small portions, so that little is left for the sync. */
int file_append(struct file *f, struct slice s, struct err_detail *e);
/* ERR_CORRUPT: it ends before, or cannot be read. */
int file_read_at(struct file *f, uint64_t at, void *out, size_t n, struct err_detail *e);
/* Durable, and out of the page cache: a backup is not read again soon. */
int file_settle(struct file *f, struct err_detail *e);

/* Whole or not at all. */
int file_keep(const struct folder *dir, const char *name, struct slice s, struct err_detail *e);
/* ERR_NOTFOUND; ERR_CORRUPT when it is longer than max. */
int file_get(const struct folder *dir, const char *name, size_t max, struct buf *out, struct err_detail *e);
uint64_t file_size(const struct folder *dir, const char *name); /* 0 if it is missing */
int file_rename(const struct folder *dir, const char *from, const char *to, struct err_detail *e); /* and durable */
/* False if it was missing, or could not be removed: for a local file, errno tells which. */
bool file_remove(const struct folder *dir, const char *name);

/* A long stream as files NAME.0000, NAME.0001 … of PIECE_MAX bytes each, but for the last one. All but dir, name and writes
 * is its own. */
enum { PIECE_MAX = 256 << 20 };
struct pieces {
    const struct folder *dir;
    const char *name;
    bool writes;
    bool open;
    uint32_t number;
    struct file file;
    /* Set if the stream is not in such files: it replaces pieces_read. */
    int (*read)(void *arg, uint64_t at, void *out, size_t n, struct err_detail *e);
    void *arg;
};
/* In a repository, only at the end. */
int pieces_write(struct pieces *p, uint64_t at, struct slice s, struct err_detail *e);
/* ERR_CORRUPT: it ends before. */
int pieces_read(struct pieces *p, uint64_t at, void *out, size_t n, struct err_detail *e);
uint64_t pieces_size(struct pieces *p);
/* What was written is durable then. */
int pieces_close(struct pieces *p, struct err_detail *e);
void pieces_remove(struct pieces *p);
/* Replaces the stream of that name. Not atomic. */
void pieces_rename(struct pieces *p, const char *to);

#endif
