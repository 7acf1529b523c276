/* A cluster out of a backup: as after a recovery one node is all, and what the others were is removed at its first start
 * (alone.c). Its log begins behind the state. */
#include "replication/core/core.h"
#include "replication/core/new_log.h"

#include "base/clock.h"
#include "store/setting_read.h"

static bool highest(void *arg, const struct store_member *m)
{
    uint64_t *last = arg;
    if (m->id > *last)
        *last = m->id;
    return true;
}

/* Ids only ascend: others may still have this cluster's certificates under the old ones. */
static int id_next(struct store *s, uint64_t *id_r, struct err_detail *e)
{
    struct store_view *v;
    uint64_t last = 0;
    int rc = store_view_open(s, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_member_each(v, highest, &last);
    const uint64_t noted = store_setting_u64(v, "member.last", UINT64_MAX / 2);
    store_view_close(&v);
    *id_r = (noted > last ? noted : last) + 1;
    return 0;
}

static int identity_make(const struct replication_restored *n, uint64_t id, struct err_detail *e)
{
    struct roster nobody = {0};
    struct seal_keys keys = {0};
    char *pair = NULL;
    if (n->keys.n == 0)
        seal_keys_make(&keys);
    else if (seal_keys_read(n->keys, &keys) != 0)
        return err_set(e, ERR_CORRUPT, "the encryption keys for the cluster's secrets are corrupt");
    int rc = identity_pair_make_restored(&keys, clock_wall_ms(), &pair, e);
    const struct identity_new new = {
        .cluster_id = n->cluster_id, .node_id = id, .name = n->name, .pair = pair, .roster = &nobody, .keys = &keys};
    if (rc == 0)
        rc = identity_write(n->data_dir, &new, e);
    identity_secret_free(pair);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

int replication_restore(const struct replication_restored *n, struct store *s, struct err_detail *e)
{
    uint64_t id = 0;
    int rc = id_next(s, &id, e);
    if (rc == 0)
        rc = new_log_begin(n->data_dir, id, n->advertise, s, e);
    if (rc == 0)
        rc = identity_alone_set(n->data_dir, e);
    return rc ? rc : identity_make(n, id, e);
}
