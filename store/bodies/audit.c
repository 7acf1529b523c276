/* Read-only verification of every body that the metadata store refers to, for `maild check`. The node may be running in
 * another process, so no transaction stays open while bodies are read. Runs on the caller's thread. */
#include "store/bodies/internal.h"
#include "store/check/references.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

/* On a running node a missing body is usually in transit, and the index on disk shows a repair a second late. */
enum { TRANSIT_TRIES = 25, TRANSIT_US = 200 * 1000 };

struct audit {
    struct blob_index index;
    int dir_fd;
    bool index_complete; /* it was closed cleanly, so it has every stored body */
    unsigned tries_left; /* for all bodies together */
    struct blob_audit *result;
};

static int body_audit(struct audit *a, const struct body_hash *hash)
{
    struct blob_row row;
    int err = blob_row_verify(&a->index, a->dir_fd, hash, &row);
    for (; a->tries_left && (err == ERR_CORRUPT || (err == ERR_NOTFOUND && row.missing)); a->tries_left--) {
        usleep(TRANSIT_US);
        err = blob_row_verify(&a->index, a->dir_fd, hash, &row);
    }
    a->result->bodies++;
    a->result->missing += err == ERR_NOTFOUND && (row.missing || a->index_complete);
    if (err == ERR_CORRUPT && a->result->unreadable++ == 0)
        a->result->segment = row.place.segment;
    return err == ERR_NOTFOUND || err == ERR_CORRUPT ? 0 : err;
}

static int bodies_audit(struct audit *a, const char *dir, struct slice hashes, struct err_detail *e)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/bodies", dir);
    a->dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (a->dir_fd < 0)
        return err_set(e, errno == ENOENT ? ERR_CORRUPT : ERR_IO, "cannot open %s: %s", path, strerror(errno));
    int err = 0;
    for (size_t at = 0; at < hashes.n && !err; at += BODY_HASH_SIZE) {
        struct body_hash hash;
        memcpy(hash.b, hashes.p + at, BODY_HASH_SIZE);
        err = body_audit(a, &hash);
    }
    close(a->dir_fd);
    return err ? err_set(e, err, "cannot read %s: %s", path, err_text(err)) : 0;
}

int blob_audit(const char *dir, bool live, struct blob_audit *result_r, struct err_detail *e)
{
    struct audit a = {.tries_left = live ? TRANSIT_TRIES : 0, .result = result_r};
    AUTO_BUF hashes = {};
    char path[4200];
    *result_r = (struct blob_audit){0};
    snprintf(path, sizeof path, "%s/local", dir);
    int err = references_read(dir, live, &hashes, e);
    struct slice all = buf_slice(&hashes);
    if (!err && all.p && all.n) {
        const int lock = index_lock(path, LOCK_SH);
        err = index_open_read_only(&a.index, path, e);
        a.index_complete = !live && !atomic_load(&a.index.recheck);
        if (!err)
            err = bodies_audit(&a, dir, all, e);
        index_close(&a.index);
        if (lock >= 0)
            close(lock);
    }
    return err;
}
