/* The owner objects of all clusters that have used a bucket prefix (store/cold/ownership.c writes them). Any thread. */
#include "store/cold/internal.h"

#include <stdio.h>

struct listing {
    struct buf owners; /* struct cold_owner */
    const char *marker;
    bool has_marker;
};

void owner_name(uint64_t lineage, char name_r[PACK_NAME_SIZE])
{
    (void)snprintf(name_r, PACK_NAME_SIZE, OWNER_PREFIX "%016llx", (unsigned long long)lineage);
}

static void object_add(void *arg, const struct bucket_object *o)
{
    struct listing *l = arg;
    uint8_t lineage[sizeof(uint64_t)];
    const struct slice name = slice_str(o->name);
    l->has_marker = l->has_marker || (l->marker && strcmp(o->name, l->marker) == 0);
    if (name.n != strlen(OWNER_PREFIX) + 2 * sizeof lineage ||
        hex_decode(slice_from(name, strlen(OWNER_PREFIX)), lineage, sizeof lineage) != 0)
        return;
    const struct cold_owner owner = {.lineage = get_be64(lineage), .modified_ms = o->modified_ms};
    buf_append(&l->owners, &owner, sizeof owner);
}

int cold_owner_token(struct bucket *b, uint64_t lineage, uint64_t *token_r, struct err_detail *e)
{
    char name[PACK_NAME_SIZE];
    owner_name(lineage, name);
    return owner_number_read(b, name, token_r, e);
}

int owners_each(struct bucket *b, const char *marker, bool *has_marker_r, cold_owner_visit *each, void *arg,
                struct err_detail *e)
{
    struct listing l = {.marker = marker};
    int rc =
        b->list ? b->list(b, OWNER_PREFIX, object_add, &l, e) : err_set(e, ERR_INVALID, "the bucket cannot be listed");
    const struct slice all = buf_slice(&l.owners);
    for (size_t at = 0; rc == 0 && at < all.n; at += sizeof(struct cold_owner)) {
        struct cold_owner owner;
        memcpy(&owner, all.p + at, sizeof owner);
        rc = cold_owner_token(b, owner.lineage, &owner.token, e);
        if (rc == 0 && owner.token)
            each(arg, &owner);
    }
    buf_close(&l.owners);
    *has_marker_r = l.has_marker;
    return rc;
}

int cold_owners_each(struct bucket *b, cold_owner_visit *each, void *arg, struct err_detail *e)
{
    return owners_each(b, NULL, &(bool){false}, each, arg, e);
}
