#include "base/tree.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>

enum { OPEN_DIRECTORIES_MAX = 16 };

static int entry_remove(const char *path, const struct stat *st, int type, struct FTW *where)
{
    (void)st, (void)type, (void)where;
    return remove(path);
}

bool tree_remove(const char *path)
{
    return nftw(path, entry_remove, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT;
}
