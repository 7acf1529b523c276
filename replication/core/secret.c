/* Secrets of the state, for the rest of the node. */
#include "replication/core/core.h"

#include "replication/keys.h"

void replication_seal(struct replication *r, struct slice name, struct slice secret, struct buf *out)
{
    (void)replication_key_update(r); /* `cluster renew` may have ended since the last tick */
    seal_close(r->identity.seal, name, secret, out);
}

int replication_open(struct replication *r, struct slice name, struct slice sealed, struct buf *out)
{
    int rc = r && r->member ? seal_open(r->identity.seal, name, sealed, out) : ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? ERR_UNAVAILABLE : rc;
}

int replication_open_with(struct slice keys, struct slice name, struct slice sealed, struct buf *out)
{
    struct seal_keys parsed;
    struct seal *seal = seal_keys_read(keys, &parsed) == 0 ? seal_new(&parsed) : NULL;
    int rc = seal ? seal_open(seal, name, sealed, out) : ERR_NOTFOUND;
    if (seal)
        seal_free(&seal);
    mem_wipe(&parsed, sizeof parsed);
    return rc == ERR_NOTFOUND ? ERR_UNAVAILABLE : rc;
}

bool replication_key_derive(struct replication *r, const char *purpose, struct body_hash *key_r)
{
    if (!r || !r->member)
        return false;
    *key_r = seal_derive(r->identity.seal, purpose);
    return true;
}
