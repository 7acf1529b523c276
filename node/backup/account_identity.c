#include "node/backup/account_identity.h"

#include "store/domains.h"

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
    char name[TEXT_MAX];
    if (store_setting_get(v, slice_str(setting_name(a->id, name)), &inherited) == 0)
        return inherited;
    snprintf(out, TEXT_MAX, "%" PRIu64 " %" PRId64, a->id, a->created_ms);
    return slice_str(out);
}

static bool is_same(struct store_view *v, const struct store_account *a, struct store_view *other_view,
                    const struct store_account *other)
{
    char text[TEXT_MAX];
    char other_text[TEXT_MAX];
    return slice_eq(identity(v, a, text), identity(other_view, other, other_text));
}

/* The account in `v` that `other` is, under any address. One that was re-created has a new id, and is found only while the
 * address is its own or an alias of it. */
static bool counterpart_find(struct store_view *v, struct store_view *other_view, const struct store_account *other,
                             struct store_account *a_r)
{
    struct slice target;
    if (store_account_get(v, other->id, a_r) == 0 && is_same(v, a_r, other_view, other))
        return true;
    if (store_alias_find(v, other->address, &target) != 0)
        target = other->address;
    return store_account_find(v, target, a_r) == 0 && is_same(v, a_r, other_view, other);
}

int account_identity_find(struct store *live, struct store_view *backup, const struct store_account *was,
                          uint64_t *id_r)
{
    struct store_view *v;
    struct store_account now;
    struct slice targets;
    *id_r = 0;
    int rc = store_view_open(live, &v);
    if (rc)
        return rc;
    if (counterpart_find(v, backup, was, &now)) {
        *id_r = now.id;
    } else if ((rc = store_account_find(v, was->address, &now)) == 0) {
        *id_r = now.id;
        rc = ERR_CONFLICT;
    } else if (store_alias_find(v, was->address, &targets) == 0) {
        rc = ERR_CONFLICT;
    }
    store_view_close(&v);
    return rc;
}

int account_identity_named(struct store *live, struct store_view *backup, struct slice address,
                           struct store_account *was_r)
{
    struct store_view *v;
    struct store_account now;
    bool found = false;
    if (store_view_open(live, &v) == 0) {
        found = store_account_find(v, address, &now) == 0 && counterpart_find(backup, v, &now, was_r);
        store_view_close(&v);
    }
    return found ? 0 : store_account_find(backup, address, was_r);
}

char *account_identity_address(struct store *live, uint64_t id, struct slice otherwise)
{
    struct store_view *v;
    struct store_account now;
    struct arena a = {0};
    if (store_view_open(live, &v))
        return mem_strndup(otherwise);
    char *address =
        mem_strndup(store_account_get(v, id, &now) == 0 ? now.address : store_address_primary(v, &a, otherwise));
    store_view_close(&v);
    arena_close(&a);
    return address;
}

int account_identity_inherit(struct services *s, struct waiter *w, struct store_view *backup,
                             const struct store_account *was, uint64_t id, struct err_detail *e)
{
    char name[TEXT_MAX], value[TEXT_MAX];
    return write_setting(s, w, setting_name(id, name), identity(backup, was, value), e);
}
