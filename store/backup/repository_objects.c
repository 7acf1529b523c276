/* Passes over all objects of a repository: whether they are there, and their locks. */
#include "store/backup/repository_internal.h"

#include "base/order.h"

#include <stdlib.h>

struct listed {
    char name[OBJECT_NAME_SIZE]; /* first, so that strcmp orders these */
    uint64_t size;
};

static void listed_add(void *listing, const struct bucket_object *o)
{
    struct listed l = {.size = o->size};
    const size_t n = strlen(o->name);
    if (n >= sizeof l.name)
        return;
    memcpy(l.name, o->name, n);
    buf_append(listing, &l, sizeof l);
}

static bool is_listed(const struct buf *listing, const char *name, uint64_t size)
{
    const size_t n = buf_len(listing) / sizeof(struct listed);
    const struct listed *l = n ? bsearch(name, listing->base, n, sizeof *l, order_chars) : NULL;
    return l && l->size == size;
}

static int step(struct repository *r, const struct backup_watch *w, const char *what, size_t done, struct err_detail *e)
{
    const struct backup_progress p = {.what = what, .bodies = done, .total = r->catalog.extent_n};
    return w->step(w->arg, &p) ? repository_status(r, 0, e) : err_set(e, ERR_CANCELED, "stopped");
}

/* A listing may fail or be out of date, so only a read condemns an object. */
int repository_survey(struct repository *r, const struct repository_survey *s, const struct backup_watch *watch,
                      struct err_detail *e)
{
    char name[OBJECT_NAME_SIZE];
    struct buf listing = {0};
    int rc = 0;
    if (r->bucket->list && r->catalog.extent_n)
        r->bucket->list(r->bucket, "backup-data/", listed_add, &listing, NULL);
    if (buf_len(&listing))
        qsort(listing.base, buf_len(&listing) / sizeof(struct listed), sizeof(struct listed), order_chars);
    for (size_t i = 0; i < r->catalog.extent_n && rc == 0; i++) {
        const struct extent *x = &r->catalog.extents[i];
        uint8_t last;
        repository_object_name(x->object, name);
        if (is_listed(&listing, name, cipher_stored_size(x->size)) || !s->wanted(s->arg, x->path))
            continue;
        if (repository_read(r, x->path, x->offset + x->size - 1, &last, 1, NULL) == ERR_CORRUPT)
            s->damaged(s->arg, x->path, name);
        rc = step(r, watch, "looking for missing objects", i, e);
    }
    buf_close(&listing);
    for (unsigned copy = 0; copy < CATALOG_COPIES; copy++) {
        repository_copy_name(copy, name);
        if (r->bad_copy[copy])
            s->damaged(s->arg, "", name);
    }
    return rc;
}

int repository_lock(struct repository *r, const struct bucket_lock *lock, bool extend, const struct backup_watch *watch,
                    struct err_detail *e)
{
    bool weaker = false;
    int rc = 0;
    r->lock = *lock;
    for (size_t i = 0; extend && i < r->catalog.extent_n && rc == 0; i++) {
        char name[OBJECT_NAME_SIZE];
        struct err_detail why = {{0}};
        repository_object_name(r->catalog.extents[i].object, name);
        rc = r->bucket->retain(r->bucket, name, lock, &why);
        weaker = weaker || rc == ERR_CONFLICT;
        if (rc && rc != ERR_CONFLICT && rc != ERR_NOTFOUND) /* the survey has reported a missing one */
            return err_set(e, rc, "cannot extend the lock of %s: %s", name, why.text);
        rc = step(r, watch, "extending the locks of objects", i, e);
    }
    return rc == 0 && weaker ? ERR_CONFLICT : rc;
}
