/* The rows of table `global_id`. Applier thread. */
#include "store/apply/global_id_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/rename_state.h"

enum { STORE_FORMAT_ID_SKIP = 7 };

static void row_put(struct store *s, struct slice key, uint64_t value)
{
    struct buf *b = batch_value(s);
    record_u64_write(b, value);
    batch_put(s, TABLE_GLOBAL_ID, key, buf_slice(b));
}

bool id_account_is_free(struct store *s, uint64_t global)
{
    uint64_t local = id_local(batch_reader(s), ID_ACCOUNT, 0, global);
    const bool is_unassigned = local >= s->st.next_account && local < LOCAL_ID_END;
    return local && !batch_account(s, local) && !account_removed(s, local) &&
           (!is_unassigned || s->st.format >= STORE_FORMAT_ID_SKIP);
}

uint64_t id_account_assign(struct store *s)
{
    const struct table_reader t = batch_reader(s);
    const uint64_t origin = s->st.format >= STORE_FORMAT_ID_SKIP ? id_origin(t, 0) : 0;
    while (origin && id_row_get(t, ID_ROW_LOCAL, ID_ACCOUNT, 0, s->st.next_account ^ origin))
        s->st.next_account++;
    return s->st.next_account++;
}

void id_bind(struct store *s, enum id_kind kind, uint64_t account, uint64_t local, uint64_t global)
{
    struct key k;
    row_put(s, key_global_id(&k, ID_ROW_GLOBAL, kind, account, local), global);
    row_put(s, key_global_id(&k, ID_ROW_LOCAL, kind, account, global), local);
}

void id_account_bind(struct store *s, uint64_t account, uint64_t global, uint64_t origin)
{
    struct key k;
    id_bind(s, ID_ACCOUNT, 0, account, global);
    row_put(s, key_global_id(&k, ID_ROW_ORIGIN, ID_ACCOUNT, 0, account), origin);
}

void id_history_change(struct store *s, uint64_t account, uint64_t bits)
{
    struct key k;
    row_put(s, key_global_id(&k, ID_ROW_HISTORY, ID_ACCOUNT, 0, account),
            id_row_get(batch_reader(s), ID_ROW_HISTORY, ID_ACCOUNT, 0, account) ^ bits);
}

bool id_purge(struct store *s, uint64_t account, unsigned *left)
{
    struct key k;
    struct slice key, v;
    uint64_t global = id_row_get(batch_reader(s), ID_ROW_GLOBAL, ID_ACCOUNT, 0, account);
    if (global && id_row_get(batch_reader(s), ID_ROW_LOCAL, ID_ACCOUNT, 0, global) == account)
        batch_del(s, TABLE_GLOBAL_ID, key_global_id(&k, ID_ROW_LOCAL, ID_ACCOUNT, 0, global));
    for (; batch_first(s, TABLE_GLOBAL_ID, key_u64(&k, account), &key, &v); --*left) {
        if (*left == 0)
            return false;
        batch_del(s, TABLE_GLOBAL_ID, arena_copy(&s->command_arena, key));
    }
    return true;
}
