#include "node/backup/account_identity.h"

#include <inttypes.h>
#include <stdio.h>

/* An inherited identity is the replicated setting "restored.ID", with the value "ID CREATED_MS" of the original account. */

enum { TEXT_MAX = 48 };

static const char *setting_name(uint64_t id, char out[TEXT_MAX])
{
    snprintf(out, TEXT_MAX, "restored.%" PRIu64, id);
    return out;
}

/* The result points into the view or into `out`. */
static struct slice identity(struct store_view *v, const struct store_account *a, char out[TEXT_MAX])
{
    struct slice inherited;
    if (store_setting_get(v, slice_str(setting_name(a->id, out)), &inherited) == 0)
        return inherited;
    snprintf(out, TEXT_MAX, "%" PRIu64 " %" PRId64, a->id, a->created_ms);
    return slice_str(out);
}

int account_identity_find(struct store *live, struct store_view *backup, const struct store_account *was,
                          uint64_t *id_r)
{
    struct store_view *v;
    struct store_account now;
    struct slice targets;
    char a[TEXT_MAX], b[TEXT_MAX];
    *id_r = 0;
    int rc = store_view_open(live, &v);
    if (rc)
        return rc;
    rc = store_account_find(v, was->address, &now);
    if (rc == 0) {
        *id_r = now.id;
        rc = slice_eq(identity(v, &now, a), identity(backup, was, b)) ? 0 : ERR_CONFLICT;
    } else if (store_alias_find(v, was->address, &targets) == 0) {
        rc = ERR_CONFLICT;
    }
    store_view_close(&v);
    return rc;
}

int account_identity_inherit(struct services *s, struct waiter *w, struct store_view *backup,
                             const struct store_account *was, uint64_t id, struct err_detail *e)
{
    char name[TEXT_MAX], value[TEXT_MAX];
    return write_setting(s, w, setting_name(id, name), identity(backup, was, value), e);
}
