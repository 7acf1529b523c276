/* Formats: which this build knows, and which a data folder has. DIR/format is a line, "2 0.3.0": the number, and the version
 * that came with it. */
#include "base/file.h"
#include "store/tables/env.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#ifndef STORE_FORMAT
#define STORE_FORMAT 8 /* tests have a build with a higher one */
#endif
const uint32_t store_format_newest = STORE_FORMAT;

struct line {
    char text[64];
    uint64_t format;
    struct slice version;
};

/* ERR_NOTFOUND: there is none. */
static int line_read(const char *dir, struct line *l, struct err_detail *e)
{
    char *path = store_files_path(dir, "format");
    ssize_t n = file_read_start(AT_FDCWD, path, l->text, sizeof l->text);
    int rc = n >= 0 ? 0 : errno == ENOENT ? ERR_NOTFOUND : err_set(e, ERR_IO, "%s: %s", path, strerror(errno));
    struct slice text = slice_make(l->text, n > 0 ? (size_t)n : 0);
    size_t space = slice_find(text, ' '), end = slice_find(text, '\n');
    if (rc == 0 && (slice_u64(slice_first(text, space), UINT32_MAX, &l->format) || space >= end || end == text.n))
        rc = err_set(e, ERR_INVALID, "%s is corrupt: copy that file from another node", path);
    if (rc == 0)
        l->version = slice_from(slice_first(text, end), space + 1);
    mem_free(path);
    return rc;
}

int store_format_check(const char *dir, struct err_detail *e)
{
    struct line l;
    if (store_files_has(dir, "converting"))
        return err_set(e, ERR_CONFLICT, "a conversion into %s was interrupted: run maild convert again", dir);
    int rc = line_read(dir, &l, e);
    if (rc == ERR_NOTFOUND && store_files_has(dir, "state"))
        return err_set(e, ERR_VERSION,
                       "%s has the unnumbered format of builds before 0.2.0. Stop all nodes, and on each one move the "
                       "directory aside and run maild convert OLD-DIRECTORY (see maild(8)). Nothing was changed",
                       dir);
    if (rc == ERR_NOTFOUND)
        return 0;
    if (rc || l.format <= store_format_newest)
        return rc;
    return err_set(e, ERR_VERSION,
                   "%s has data in format %llu, which Merlion %.*s and later ones read, and this is " MERLION_VERSION
                   ": install the version that the other nodes have. Nothing was changed",
                   dir, (unsigned long long)l.format, (int)l.version.n, (const char *)l.version.p);
}

static int line_write(const char *dir, uint32_t format, bool sync, struct err_detail *e)
{
    char text[64];
    int n = snprintf(text, sizeof text, "%u %s\n", format, MERLION_VERSION);
    return store_files_replace(dir, "format", slice_make(text, (size_t)n), sync, e);
}

int store_format_note(const char *dir, uint32_t format, bool sync, struct err_detail *e)
{
    struct line l;
    int rc = line_read(dir, &l, e);
    return rc == ERR_NOTFOUND || (rc == 0 && l.format < format) ? line_write(dir, format, sync, e) : rc;
}
