#include "store/backup/salvage.h"

#include "store/backup/repository.h"

/* What follows a corrupt record in its pack is not found. */
static int pack_search(struct salvage *s, uint32_t number, struct backup_progress *p, struct err_detail *e)
{
    for (struct entry place = {.pack = number, .offset = PACK_HEADER}; pack_scan(s->packs, &place) == 0;
         place.offset += place.length) {
        buf_append(&s->places, &place, sizeof place);
        p->bytes += place.length;
        if (!s->watch->step(s->watch->arg, p))
            return err_set(e, ERR_CANCELED, "stopped");
    }
    return repository_status(s->packs->dir->repository, 0, e);
}

static int packs_search(struct salvage *s, bool own, struct err_detail *e)
{
    struct backup_progress progress = {.what = "searching the backup for other copies"};
    struct packs packs;
    int rc = packs_look(&packs, s->packs->dir, e);
    for (size_t i = 0; i < packs.n && rc == 0; i++)
        if ((manifest_pack(s->manifest, packs.files[i].number) != NULL) == own)
            rc = pack_search(s, packs.files[i].number, &progress, e);
    packs_close(&packs);
    entries_sort(&s->places);
    return rc;
}

int salvage_read(struct salvage *s, const struct body_hash *hash, struct bytes **record_r, struct err_detail *e)
{
    int rc = 0;
    if (!s->watch)
        return ERR_NOTFOUND;
    if (!s->searched_others) {
        rc = packs_search(s, false, e);
        s->searched_others = rc == 0;
    }
    if (rc == 0 && s->list_damaged && !s->searched_own && !entries_find(&s->places, hash)) {
        rc = packs_search(s, true, e);
        s->searched_own = rc == 0;
    }
    if (rc)
        return rc;
    const struct entry *place = entries_find(&s->places, hash);
    if (!place || pack_read(s->packs, place, record_r) != 0)
        return repository_status(s->packs->dir->repository, ERR_NOTFOUND, e);
    s->used = true;
    return 0;
}

void salvage_close(struct salvage *s)
{
    buf_close(&s->places);
}
