/* Which version of an object a restore reads from a versioned bucket. A data object is written only once, so its oldest version
 * is the most likely to be the right one. */
#include "store/backup/repository_internal.h"

enum { OBJECTS_REMEMBERED = 4096 };

struct choice {
    struct buf ids; /* newest first, each with a NUL */
    unsigned n;
    unsigned tried; /* from the oldest. Beyond n: all have failed, and the oldest is read for what is left of it */
};

static void *choice_borrow(void *choice)
{
    return choice;
}

static void choice_free(void *value)
{
    struct choice *c = value;
    buf_close(&c->ids);
    mem_free(c);
}

void repository_versions_init(struct repository *r)
{
    static const struct lru_values choices = {choice_borrow, choice_free};
    lru_init(&r->versions, (struct lru_config){.values = &choices, .weight_max = OBJECTS_REMEMBERED});
}

bool repository_was_salvaged(const struct repository *r)
{
    return r && r->salvaged;
}

struct listing {
    int64_t as_of_ms;
    struct buf *ids;
};

static void version_add(void *arg, const struct bucket_object *o)
{
    struct listing *l = arg;
    if (l->as_of_ms == 0 || o->modified_ms <= l->as_of_ms)
        buf_append(l->ids, o->version, strlen(o->version) + 1);
}

int repository_versions_list(struct repository *r, const char *name, struct buf *ids, struct err_detail *e)
{
    struct err_detail why = {{0}};
    struct listing l = {r->place.as_of_ms, ids};
    const int rc = r->bucket->versions && !r->failure ? r->bucket->versions(r->bucket, name, version_add, &l, &why) : 0;
    /* A key that may not list versions can still restore what is current. */
    if (rc == 0 || (!l.as_of_ms && (rc == ERR_DENIED || rc == ERR_PROTOCOL || rc == ERR_NOTFOUND)))
        return repository_status(r, 0, e);
    return repository_fail(r, rc, &why, e);
}

static struct lru_key key_of(struct object_id id)
{
    return lru_key_of(id.number, id.writer, 0, 0);
}

static struct choice *choice_new(struct repository *r, struct object_id id)
{
    char name[OBJECT_NAME_SIZE];
    struct choice *c = mem_zalloc(sizeof *c);
    repository_object_name(id, name);
    repository_versions_list(r, name, &c->ids, NULL);
    for (struct slice s = buf_slice(&c->ids); s.n; s = slice_from(s, slice_find(s, 0) + 1))
        c->n++;
    lru_add(&r->versions, key_of(id), c, 1);
    return c;
}

int repository_version(struct repository *r, struct object_id id, const char **version_r, struct err_detail *e)
{
    const struct choice *c = lru_get(&r->versions, key_of(id), NULL);
    if (!c && r->place.as_of_ms)
        c = choice_new(r, id);
    *version_r = NULL;
    if (c && c->n) {
        struct slice s = buf_slice(&c->ids);
        for (unsigned newer = c->n - 1 - (c->tried < c->n ? c->tried : 0); newer; newer--)
            s = slice_from(s, slice_find(s, 0) + 1);
        *version_r = (const char *)s.p;
    }
    return repository_status(r, 0, e);
}

bool repository_version_next(struct repository *r, struct object_id id)
{
    if (!r->place.salvage)
        return false;
    struct choice *c = lru_get(&r->versions, key_of(id), NULL);
    if (!c)
        return choice_new(r, id)->n > 0;
    if (c->tried >= c->n)
        return false;
    c->tried++;
    return c->n > 1;
}
