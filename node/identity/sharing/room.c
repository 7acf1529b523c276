/* The stored booking policy of a room. Any thread. */
#include "node/identity/sharing/room.h"

#include "store/attributes.h"

const char *room_booking_name(enum room_booking booking)
{
    static const char *const names[ROOM_BOOKINGS] = {"auto", "manual", "closed"};
    return names[booking];
}

bool room_booking_parse(struct slice name, enum room_booking *booking_r)
{
    for (enum room_booking booking = ROOM_AUTO; booking < ROOM_BOOKINGS; booking++) {
        if (slice_eq(name, slice_str(room_booking_name(booking)))) {
            *booking_r = booking;
            return true;
        }
    }
    return false;
}

static uint32_t number_take(struct slice *text)
{
    return (uint32_t)slice_u64_or(slice_word(text), ROOM_NUMBER_MAX, 0);
}

struct room room_decode(struct slice stored)
{
    struct room room = {.booking = ROOM_MANUAL};
    (void)room_booking_parse(slice_word(&stored), &room.booking);
    room.capacity = number_take(&stored);
    room.max_minutes = number_take(&stored);
    return room;
}

void room_encode(const struct room *room, struct buf *out)
{
    buf_printf(out, "%s %u %u", room_booking_name(room->booking), room->capacity, room->max_minutes);
}

bool room_get(struct store_view *v, uint64_t account, struct room *room_r)
{
    struct slice stored;
    if (store_attribute_get(v, owner_account(account), SLICE_LITERAL(ROOM_ATTRIBUTE), &stored) != 0)
        return false;
    if (room_r)
        *room_r = room_decode(stored);
    return true;
}
