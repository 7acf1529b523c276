#include "node/transfer/backup/sources.h"

enum { CACHE_BYTES = 32 << 20 };

static bool is_absent(int rc)
{
    return rc == ERR_NOTFOUND || rc == ERR_CORRUPT || rc == ERR_VERSION;
}

/* A failure ends the restore only if the point depends on that bucket. */
static int cold_read(struct body_sources *s, const struct store_content *c, bool referred, struct bytes **record_r,
                     struct err_detail *e)
{
    struct err_detail why = {""};
    if (!c->pack || !s->cold || s->cold_error.text[0])
        return ERR_NOTFOUND;
    if (!s->packs)
        s->packs = cold_reader_new(s->store, s->cold, CACHE_BYTES);
    int rc = cold_record_read(s->packs, &c->hash, true, record_r, &why);
    if (rc == ERR_PROTOCOL) /* the pack may be truncated only after this body */
        rc = cold_record_read(s->packs, &c->hash, false, record_r, &why);
    if (rc == 0 || is_absent(rc))
        return rc;
    if (referred || rc == ERR_CANCELED)
        return err_set(e, rc, "cannot read cold mail: %s", why.text);
    if (rc != ERR_PROTOCOL)
        s->cold_error = why;
    return ERR_NOTFOUND;
}

int body_sources_read(struct body_sources *s, const struct store_content *c, struct bytes **record_r,
                      struct err_detail *e)
{
    const bool referred = c->pack && backup_point(s->backup)->cold;
    int rc = referred ? cold_read(s, c, true, record_r, e) : backup_body(s->backup, c->email_id, &c->hash, record_r, e);
    if (!is_absent(rc))
        return rc;
    if (!referred)
        rc = cold_read(s, c, false, record_r, e);
    if (is_absent(rc))
        rc = backup_body_elsewhere(s->backup, &c->hash, record_r, e);
    s->salvaged += rc == 0;
    return rc;
}

void body_sources_close(struct body_sources *s)
{
    cold_reader_free(&s->packs);
}
