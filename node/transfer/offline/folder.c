#include "node/transfer/offline/folder.h"

#include "store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

const char *folder_path(char out[FOLDER_PATH_SIZE], const char *dir, const char *name)
{
    if (snprintf(out, FOLDER_PATH_SIZE, "%s/%s", dir, name) >= FOLDER_PATH_SIZE)
        out[0] = 0;
    return out;
}

bool folder_has(const char *dir, const char *name)
{
    char path[FOLDER_PATH_SIZE];
    return access(folder_path(path, dir, name), F_OK) == 0;
}

int folder_owner_become(const char *data)
{
    struct stat st;
    if (geteuid() != 0 || stat(data, &st) || st.st_uid == 0)
        return 0;
    if (setgroups(0, NULL) || setgid(st.st_gid) || setuid(st.st_uid)) {
        fprintf(stderr, "maild: cannot switch to the user that owns %s: %s\n", data, strerror(errno));
        return ERR_IO;
    }
    return 0;
}

bool folder_is_new(const char *data)
{
    return !folder_has(data, "lock") && errno == ENOENT;
}

int folder_lock(const char *data, bool *live_r)
{
    char path[FOLDER_PATH_SIZE];
    struct err_detail e;
    int rc = store_format_check(data, &e);
    if (rc) {
        fprintf(stderr, "maild: %s\n", e.text);
        return rc;
    }
    int fd = open(folder_path(path, data, "lock"), O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        fprintf(stderr, "maild: %s: %s\n", path, strerror(errno));
        return ERR_IO;
    }
    *live_r = flock(fd, LOCK_EX | LOCK_NB) != 0;
    return 0;
}

int folder_take(const char *data)
{
    bool live;
    int rc = folder_lock(data, &live);
    if (rc == 0 && live) {
        fprintf(stderr, "maild: a node is running in %s: stop it first\n", data);
        rc = ERR_BUSY;
    }
    return rc;
}
