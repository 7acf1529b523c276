#include "store/backup/directory_bucket.h"

#include "base/task.h"

#include <errno.h>
#include <stdio.h>

static const struct folder *root_of(struct bucket *b)
{
    return container_of(b, struct directory_bucket, bucket)->root;
}

static int put(struct bucket *b, const char *name, struct slice data, struct err_detail *e)
{
    const char *slash = strchr(name, '/');
    char directory[FILE_PATH];
    struct folder parent;
    if (!slash)
        return file_keep(root_of(b), name, data, e);
    (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - name), name);
    int rc = folder_open(root_of(b), directory, true, &parent, e);
    if (rc == 0)
        rc = file_keep(&parent, slash + 1, data, e);
    folder_close(&parent);
    return rc;
}

static int get(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
               struct err_detail *e)
{
    struct file f;
    int rc = file_open(root_of(b), name, FILE_READ, &f, e);
    if (rc)
        return rc;
    uint64_t size = file_size(root_of(b), name);
    if (from > size || (count != BUCKET_ALL && count > size - from)) {
        rc = err_set(e, ERR_PROTOCOL, "%s: file is truncated", name);
    } else {
        *data_r = bytes_new(count == BUCKET_ALL ? size - from : count);
        if ((rc = file_read_at(&f, from, (*data_r)->p, (*data_r)->n, e)) != 0)
            bytes_unref(data_r);
    }
    file_close(&f);
    return rc;
}

static int delete_object(struct bucket *b, const char *name, struct err_detail *e)
{
    char part[FILE_PATH];
    (void)snprintf(part, sizeof part, "%s.part", name);
    file_remove(root_of(b), part);
    if (!file_remove(root_of(b), name) && errno != ENOENT)
        return err_set(e, err_from_errno(errno), "%s: %s", name, strerror(errno));
    return 0;
}

void directory_bucket_init(struct directory_bucket *d, const struct folder *root)
{
    *d = (struct directory_bucket){.bucket = {.put = put, .get = get, .remove = delete_object}, .root = root};
}
