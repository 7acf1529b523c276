/* Binds the addresses in a stored meeting to the colleagues who had them, so that a later owner of an address inherits nothing. Every
 * copy binds its organizer, and the organizer's copy also its attendees. An address without an account belongs to its first owner.
 *
 * The bindings follow the VCALENDAR in the item's summary, which clients can neither read nor set, and which restores keep. Any thread. */
#ifndef NODE_CALENDAR_BINDINGS_H
#define NODE_CALENDAR_BINDINGS_H

#include "protocol/itip/meeting.h"
#include "store/dav.h"

/* Valid while the view is open. */
struct bindings {
    struct store_view *view;
    struct arena *arena;
    uint64_t user;
    struct itip_index lines;
};

/* Of one of the user's items. summary: empty for a new item. */
struct bindings bindings_read(struct store_view *v, struct arena *a, uint64_t user, struct slice summary);
/* Returns the summary of the item's next version, `top`, with its bindings. Addresses that stay keep theirs. */
struct slice bindings_append(const struct bindings *b, const struct ical_node *top, struct slice summary);
/* Whether the address no longer leads to the colleague who was meant. */
bool binding_is_lost(const struct bindings *b, struct slice address);
/* That colleague's store_dav_account_id, whose account may be gone. Empty: there is none. */
struct slice binding_id(const struct bindings *b, struct slice address);
/* As in store/address_history.h, for an address in any spelling. */
uint64_t binding_mark(struct store_view *v, struct arena *a, struct slice address);
bool binding_has_passed_on(struct store_view *v, struct arena *a, struct slice address, uint64_t mark);
/* From now on the address means its present owner. */
void binding_drop(const struct bindings *b, struct slice address);

#endif
