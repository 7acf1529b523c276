#include "store/apply/address_release.h"

#include "base/hash.h"
#include "store/apply/attribute_state.h"
#include "store/apply/rename_state.h"

#include <inttypes.h>
#include <stdio.h>

#define RELEASED_ALL "released.all"

enum { KEY_SIZE = sizeof "released.ffff" };

static struct slice key_of(struct slice name, char key_r[KEY_SIZE])
{
    if (name.n == 0)
        return SLICE_LITERAL(RELEASED_ALL);
    struct body_hash hash = body_hash_of(name);
    snprintf(key_r, KEY_SIZE, "released.%02x%02x", hash.b[0], hash.b[1]);
    return slice_str(key_r);
}

void address_release(struct store *s, struct slice name)
{
    char key[KEY_SIZE];
    char time[24];
    if (s->st.format < STORE_FORMAT_ADDRESS_RELEASE)
        return;
    snprintf(time, sizeof time, "%" PRId64, s->st.time_ms / 1000 + 1);
    batch_setting_put(s, key_of(name, key), slice_str(time));
    /* A domain rename may not have reached the address yet, and its next owner will have the new spelling. */
    if (s->st.format >= STORE_FORMAT_RENAMED_RELEASE && slice_find(name, '@') < name.n)
        batch_setting_put(s, key_of(address_renamed(s, name), key), slice_str(time));
}

static int64_t later_of(int64_t time, struct store_view *v, struct slice key)
{
    struct slice value;
    uint64_t stored = 0;
    if (store_setting_get(v, key, &value) == 0 && slice_u64(value, INT64_MAX, &stored) != 0)
        return INT64_MAX;
    return (int64_t)stored > time ? (int64_t)stored : time;
}

void address_releases_arrive(struct store *s, struct slice domain)
{
    uint8_t time[2 * sizeof(uint64_t)];
    put_le64(time, (uint64_t)(s->st.time_ms / 1000 + 1));
    put_le64(time + sizeof(uint64_t), s->modseq);
    if (domain_known(s, domain))
        batch_attribute_set(s, owner_domain(domain), SLICE_LITERAL(ARRIVED_ATTRIBUTE), slice_make(time, sizeof time));
}

static struct slice local_part(struct slice address)
{
    return slice_first(address, slice_find(address, '@'));
}

void store_address_releases_write(struct store_view *v, struct slice address, struct buf *out)
{
    buf_put_u64(out, (uint64_t)store_address_released(v, address));
    buf_append_slice(out, local_part(address)); /* the attribute follows a user's rename */
}

static int64_t or_brought(int64_t local, struct store_view *v, struct slice address)
{
    struct reader in = {0};
    struct store_account a;
    (void)store_attribute_get(v, owner_domain(address_domain(address)), SLICE_LITERAL(ARRIVED_ATTRIBUTE), &in.in);
    int64_t arrived = (int64_t)read_u64(&in);
    if (in.failed || local > arrived)
        return local;
    struct attribute_owner owner = store_account_find(v, address, &a) == 0 ? owner_account(a.id) : owner_alias(address);
    (void)store_attribute_get(v, owner, SLICE_LITERAL(RELEASED_ATTRIBUTE), &in.in);
    uint64_t brought = read_u64(&in);
    return !in.failed && slice_eq(in.in, local_part(address)) && brought <= UINT32_MAX ? (int64_t)brought : arrived;
}

int64_t store_address_released(struct store_view *v, struct slice address)
{
    char key[KEY_SIZE];
    if (store_view_format(v) < STORE_FORMAT_ADDRESS_RELEASE)
        return INT64_MAX;
    int64_t time = later_of(0, v, SLICE_LITERAL(RELEASED_ALL));
    time = later_of(time, v, SLICE_LITERAL(RENEWED_TIME));
    time = later_of(time, v, key_of(address_domain(address), key));
    return or_brought(later_of(time, v, key_of(address, key)), v, address);
}

int64_t store_address_released_alone(struct store_view *v, struct slice address)
{
    char key[KEY_SIZE];
    return or_brought(later_of(0, v, key_of(address, key)), v, address);
}

bool store_was_renewed(struct store_view *v)
{
    return later_of(0, v, SLICE_LITERAL(RENEWED_TIME)) > 0;
}

bool store_predates_format_4(struct store_view *v, int64_t time_ms)
{
    return store_view_format(v) < STORE_FORMAT_ADDRESS_RELEASE ||
           time_ms / 1000 + 1 < later_of(0, v, SLICE_LITERAL(RELEASED_ALL));
}
