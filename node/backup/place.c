#include "node/backup/place.h"

#include "node/objectstore/storage.h"

void node_place_directory(struct services *s, const char *dir, struct node_place *p_r)
{
    *p_r = (struct node_place){.place.dir = dir};
    if (s->storage) {
        p_r->place.key = storage_access(s->storage)->key;
        p_r->place.key_arg = storage_access(s->storage)->arg;
    }
}

int node_place_bucket(struct services *s, struct slice stored, const _Atomic bool *canceled, struct node_place *p_r,
                      struct err_detail *e)
{
    struct storage_config config;
    node_place_directory(s, NULL, p_r);
    if (stored.n == 0)
        return err_set(e, ERR_NOTFOUND, "no backup bucket is configured: see mailctl storage backup set --help");
    const int rc = storage_config_decode(stored, s->replication, &config, e);
    if (rc)
        return rc;
    p_r->s3 = s3_new(&config, &(struct s3_options){.canceled = canceled});
    p_r->place.bucket = s3_bucket(p_r->s3);
    storage_config_close(&config);
    return 0;
}

void node_place_close(struct node_place *p)
{
    s3_free(&p->s3);
}
