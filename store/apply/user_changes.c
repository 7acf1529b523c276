/* Appends to the log of a domain's changed users. Applier thread. */
#include "store/user_changes.h"

#include "store/apply/attribute_state.h"
#include "store/apply/rename_state.h"

void user_change_log(struct store *s, const struct account *a)
{
    struct slice log;
    AUTO_BUF longer = {};
    s->env->users_changed_index = s->index;
    if (s->st.format < STORE_FORMAT_USER_CHANGES)
        return;
    struct attribute_owner domain = owner_domain(address_domain(address_renamed(s, a->r.address)));
    if (!batch_attribute_get(s, domain, SLICE_LITERAL(USER_CHANGES_ATTRIBUTE), &log))
        return;
    buf_append_slice(&longer, slice_from(log, log.n / USER_CHANGE_BYTES < USER_CHANGES_MAX ? 0 : USER_CHANGE_BYTES));
    /* With the time, a restored cluster does not repeat the marks of the history that it has lost. */
    buf_put_u64(&longer, checksum64(log) + a->id + ((uint64_t)s->st.time_ms << 20));
    buf_put_u64(&longer, a->id);
    batch_attribute_set(s, domain, SLICE_LITERAL(USER_CHANGES_ATTRIBUTE), buf_slice(&longer));
}

void user_attribute_change_log(struct store *s, uint64_t account, struct slice name)
{
    bool is_shown = slice_eq(name, SLICE_LITERAL("name")) || slice_eq(name, SLICE_LITERAL("leaver")) ||
                    slice_eq(name, SLICE_LITERAL("room"));
    const struct account *a = is_shown ? batch_account(s, account) : NULL;
    if (a)
        user_change_log(s, a);
}
