/* Reads of removed users (store/removed_users.h). Any thread. */
#include "store/removed_users.h"

#include "store/views/address.h"

bool removed_user_read(struct slice key, struct slice text, struct removed_user *user_r)
{
    uint8_t numbers[2 * sizeof(uint64_t)];
    const struct slice digits = slice_from(key, strlen(REMOVED_USER_PREFIX));
    if (!key_starts(key, SLICE_LITERAL(REMOVED_USER_PREFIX)) || digits.n != 2 * sizeof numbers || text.n < 2 ||
        hex_decode(digits, numbers, sizeof numbers) != 0)
        return false;
    *user_r = (struct removed_user){.id = get_be64(numbers + sizeof(uint64_t)),
                                    .removed_ms = (int64_t)get_be64(numbers),
                                    .state = text.p[0],
                                    .had_role = text.p[1] != 0,
                                    .address = slice_from(text, 2),
                                    .key = key};
    return true;
}

bool store_account_is_removed(struct store_view *v, uint64_t account)
{
    struct key k;
    struct slice value;
    struct account_record r;
    return view_get(v, TABLE_ACCOUNT, key_u64(&k, account), &value) && record_account_read(value, &r) &&
           address_is_of_removed_user(r.address);
}

void store_removed_user_each(struct store_view *v, struct slice after,
                             bool (*each)(void *arg, const struct removed_user *user), void *arg)
{
    struct slice key;
    struct slice value;
    struct removed_user user;
    struct table_cursor *c = view_cursor(v, TABLE_SETTING);
    const bool resumes = after.n > 0 && after.n < KEY_MAX;
    bool has = cursor_seek(c, resumes ? after : SLICE_LITERAL(REMOVED_USER_PREFIX), &key, &value);
    while (has && record_bytes_read(value, &value) && removed_user_read(key, value, &user) &&
           (slice_eq(key, after) || each(arg, &user)))
        has = cursor_next(c, &key, &value);
    view_cursor_close(c);
}

int64_t store_removed_user_expiry(struct store_view *v, int64_t removed_ms)
{
    return removed_ms + days_ms(store_keep_days(v));
}

static bool first_take(void *first, const struct removed_user *user)
{
    *(struct removed_user *)first = *user;
    return false;
}

bool store_removed_user_due(struct store_view *v, int64_t time_ms)
{
    struct removed_user first = {};
    store_removed_user_each(v, SLICE_LITERAL(""), first_take, &first);
    return first.id != 0 && store_removed_user_expiry(v, first.removed_ms) <= time_ms;
}
