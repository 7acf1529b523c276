#include "base/path_identity.h"

#include "base/mem.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

void path_identity(const char *path, char out[PATH_IDENTITY_MAX])
{
    char *prefix = mem_strdup(path);
    struct stat st;
    size_t n = strlen(prefix);
    while (n > 0 && stat(prefix, &st) != 0) {
        do
            n--;
        while (n > 0 && prefix[n - 1] != '/');
        prefix[n] = '\0';
    }
    out[0] = '\0';
    if (n > 0)
        snprintf(out, PATH_IDENTITY_MAX, "%jx:%jx:%zu", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino, n);
    mem_free(prefix);
}
