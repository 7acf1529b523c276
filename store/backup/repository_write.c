/* Changes to a repository's files, and the deletion of its garbage. */
#include "store/backup/repository_internal.h"

#include <stdio.h>

int repository_flush(struct repository *r, struct err_detail *e)
{
    struct extent x = {.object = {r->writer, r->next}, .size = (uint32_t)buf_len(&r->pending)};
    struct err_detail why = {{0}};
    struct buf stored = {0};
    struct cipher cipher;
    char name[OBJECT_NAME_SIZE];
    if (r->failure || x.size == 0)
        return repository_status(r, 0, e);
    int rc = r->next < r->reserved ? 0 : repository_store_catalog(r, false, e);
    if (rc)
        return rc;
    repository_object_name(x.object, name);
    if ((rc = repository_cipher(r, &x.key, slice_str(name), &cipher, &why)) != 0)
        return repository_fail(r, rc, &why, e);
    cipher_encrypt(&cipher, buf_slice(&r->pending), &stored);
    mem_wipe(&cipher, sizeof cipher);
    rc = repository_put(r, name, buf_slice(&stored), e);
    buf_close(&stored);
    if (rc)
        return rc;
    memcpy(x.path, r->pending_path, sizeof x.path);
    catalog_append(&r->catalog, &x);
    buf_truncate(&r->pending, 0);
    r->next++;
    return 0;
}

int repository_append(struct repository *r, const char *path, struct slice data, struct err_detail *e)
{
    ENSURE(r->writer);
    int rc = strcmp(path, r->pending_path) == 0 ? repository_status(r, 0, e) : repository_flush(r, e);
    (void)snprintf(r->pending_path, sizeof r->pending_path, "%s", path);
    while (data.n && rc == 0) {
        size_t room = EXTENT_MAX - buf_len(&r->pending), n = data.n < room ? data.n : room;
        buf_append(&r->pending, data.p, n);
        data = slice_from(data, n);
        if (n == room)
            rc = repository_flush(r, e);
    }
    return rc;
}

int repository_rename(struct repository *r, const char *from, const char *to, struct err_detail *e)
{
    int rc = repository_flush(r, e);
    if (rc == 0)
        catalog_rename(&r->catalog, from, to);
    return rc;
}

void repository_remove(struct repository *r, const char *path)
{
    size_t n = strlen(path);
    if (strncmp(r->pending_path, path, path[n - 1] == '/' ? n : n + 1) == 0)
        buf_truncate(&r->pending, 0);
    catalog_remove(&r->catalog, path);
}

int repository_commit(struct repository *r, bool last, struct err_detail *e)
{
    int rc = repository_flush(r, e);
    return rc ? rc : repository_store_catalog(r, last, e);
}

static int garbage_delete(struct repository *r, struct garbage *g, const struct backup_watch *watch,
                          struct err_detail *e)
{
    const struct backup_progress progress = {.what = "deleting data that no restore point needs"};
    for (; g->from < g->to; g->from++) {
        char name[OBJECT_NAME_SIZE];
        repository_object_name((struct object_id){g->writer, g->from}, name);
        int rc = watch->step(watch->arg, &progress) ? r->bucket->remove(r->bucket, name, e)
                                                    : err_set(e, ERR_CANCELED, "stopped");
        if (rc)
            return rc;
    }
    return 0;
}

uint64_t repository_collect(struct repository *r, bool last, const struct backup_watch *watch, struct err_detail *e)
{
    struct catalog *c = &r->catalog;
    uint64_t remaining = 0;
    size_t kept = 0;
    int rc = repository_status(r, 0, e);
    for (size_t i = 0; i < c->garbage_n; i++) {
        struct garbage g = c->garbage[i];
        /* An upload of the previous writer may still be under way, and would outlive an early deletion. */
        if (rc == 0 && (last || !g.reserved))
            rc = garbage_delete(r, &g, watch, e);
        g.reserved = false;
        remaining += g.to - g.from;
        if (g.from < g.to)
            c->garbage[kept++] = g;
    }
    c->garbage_n = kept;
    return remaining;
}
