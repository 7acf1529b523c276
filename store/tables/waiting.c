/* The pure parts of store/waiting.h, which views and the state machine share. */
#include "store/waiting.h"

#include <inttypes.h>
#include <stdio.h>

enum { ALLOWANCE_BYTES_MIN = 1 << 20, ALLOWANCE_MESSAGES_MIN = 100 };

struct slice waiting_destination(uint64_t account, bool excess, char text_r[WAITING_DESTINATION_SIZE])
{
    snprintf(text_r, WAITING_DESTINATION_SIZE, WAITING_PREFIX "%" PRIu64 "%s", account, excess ? ":excess" : "");
    return slice_str(text_r);
}

uint64_t waiting_account(struct slice destination)
{
    uint64_t account;
    if (!slice_istarts(destination, SLICE_LITERAL(WAITING_PREFIX)))
        return 0;
    struct slice rest = slice_from(destination, strlen(WAITING_PREFIX));
    return slice_u64(slice_first(rest, slice_find(rest, ':')), UINT64_MAX, &account) == 0 ? account : 0;
}

bool waiting_is_full(const struct store_queue_destination *d, uint64_t quota)
{
    uint64_t max = quota == 0 || quota > WAITING_BYTES_MAX ? WAITING_BYTES_MAX : quota;
    return d->waiting + d->leased + d->held >= WAITING_COPIES_MAX ||
           (d->local_bytes >= max && d->local_bytes >= WAITING_BYTES_MIN);
}

static uint64_t raised(uint64_t quota, uint64_t by)
{
    if (quota == 0)
        return 0;
    return by > UINT64_MAX - quota ? UINT64_MAX : quota + by;
}

uint64_t allowance_bytes(uint64_t quota)
{
    return raised(quota, quota / 10 > ALLOWANCE_BYTES_MIN ? quota / 10 : ALLOWANCE_BYTES_MIN);
}

uint64_t allowance_messages(uint64_t quota)
{
    return raised(quota, quota / 10 > ALLOWANCE_MESSAGES_MIN ? quota / 10 : ALLOWANCE_MESSAGES_MIN);
}

uint64_t allowance_trash(uint64_t quota)
{
    return raised(quota, quota);
}
