/* A room is a shared mailbox with a booking policy. Only colleagues can book it. Any thread. */
#ifndef NODE_SHARING_ROOM_H
#define NODE_SHARING_ROOM_H

#include "base/buf.h"
#include "store/store.h"

/* "BOOKING CAPACITY MAX_MINUTES", such as "auto 12 0". Further words are ignored. */
#define ROOM_ATTRIBUTE "room"

enum room_booking {
    ROOM_AUTO,   /* accepts if it is free, and otherwise declines */
    ROOM_MANUAL, /* declines if it is taken; otherwise a user who may write to its calendar answers */
    ROOM_CLOSED, /* declines every new booking */
    ROOM_BOOKINGS
};
enum { ROOM_NUMBER_MAX = 1000000 };

struct room {
    enum room_booking booking;
    uint32_t capacity;    /* seats, for information; 0: not stated */
    uint32_t max_minutes; /* it declines an event with a longer occurrence; 0: no limit */
};

/* False: the account is no room. room_r may be NULL. */
bool room_get(struct store_view *v, uint64_t account, struct room *room_r);

const char *room_booking_name(enum room_booking booking);
bool room_booking_parse(struct slice name, enum room_booking *booking_r);
struct room room_decode(struct slice stored);
void room_encode(const struct room *room, struct buf *out);

#endif
