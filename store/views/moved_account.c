/* Accounts across the moves of their domains (store/moved_account.h). */
#include "store/moved_account.h"

#include "store/address.h"
#include "store/hidden.h"
#include "store/ownership.h"
#include "store/tables/global_id_schema.h"
#include "store/tables/ownership_schema.h"
#include "store/views/address.h"

struct id_list {
    struct store_view *view;
    struct buf *out;
};

static bool id_write(void *arg, const struct store_account *a)
{
    const struct id_list *list = arg;
    buf_put_u64(list->out, id_global(view_reader(list->view), ID_ACCOUNT, 0, a->id));
    return true;
}

void store_account_ids_write(struct store_view *v, struct slice domain, struct buf *out)
{
    store_account_each(v, domain, SLICE_LITERAL(""), id_write, &(struct id_list){v, out});
}

int store_account_get_global(struct store_view *v, uint64_t global, struct store_account *a_r)
{
    return store_account_get_any(v, id_local(view_reader(v), ID_ACCOUNT, 0, global), a_r);
}

bool store_account_has_moved(struct store_view *v, uint64_t id, struct slice *address_r)
{
    struct key k;
    struct slice row;
    struct store_account a;
    *address_r = SLICE_LITERAL("");
    if (store_account_get_any(v, id, &a))
        return view_get(v, TABLE_OWNERSHIP, key_purged_account(&k, id), &row);
    *address_r = a.address;
    return store_domain_is_elsewhere(v, address_domain(a.address));
}
