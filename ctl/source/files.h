/* Files below a folder that somebody else writes to: no link is followed, and only ordinary files are read. */
#ifndef CTL_SOURCE_FILES_H
#define CTL_SOURCE_FILES_H

#include "base/auto.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"

#include <dirent.h>

/* What an operator names, a folder or a file: links on the way there lead on if they are root's, or whose we run as; a user could
 * make one to somebody else's mail, and have root read it. flags as for open(2). The file, the caller's to close; -1: errno, ELOOP
 * for such a link. */
int path_open(const char *path, int flags);

/* A folder below dir, "" for itself; -1: errno. The caller's to close. */
int folder_open(int dir, const char *path);

struct entry {
    const char *name;
    unsigned char type; /* DT_DIR, DT_REG, DT_LNK, ... */
};
/* The entries of a directory except "." and "..", sorted by strcmp. All zero: empty. */
struct listing {
    struct entry *at;
    size_t n, cap;
    struct arena names;
};
/* Lists the directory `path` below dir. Returns 0 or an errno value; the caller closes the listing either way. */
int listing_read(int dir, const char *path, struct listing *listing_r);
void listing_close(struct listing *l);
const struct entry *listing_find(const struct listing *l, const char *name); /* NULL: there is none */
bool listing_has_directory(const struct listing *l, const char *name);

/* Opens the regular file `path` below dir. Returns its descriptor, or ERR_NOTFOUND, ERR_DENIED (also for a link or a special file)
 * or ERR_IO. */
int file_open(int dir, const char *path);

struct file_times {
    int64_t modified_ms;
    int64_t changed_ms; /* a rename counts */
    bool is_fresh;      /* modified when this file was created, not set to an earlier time */
};
/* Appends the whole file to out. Returns 0, ERR_TOOBIG (longer than max) or an error of file_open. times_r may be NULL. */
int file_read(int dir, const char *path, uint64_t max, struct buf *out, struct file_times *times_r);

#endif
