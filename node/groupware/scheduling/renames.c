/* Replaces the addresses in a meeting whose organizer, or the organizer's domain, was renamed without an alias. On a scheduler. */
#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"

struct holding {
    struct slice organizer_id;
    bool is_found;
};

static bool item_consider(void *arg, const struct dav_item *item)
{
    struct holding *h = arg;
    h->is_found = slice_eq(schedule_tag_organizer(item->schedule_tag), h->organizer_id);
    return !h->is_found;
}

/* The same name in the new domain is the same person only if they have this meeting. Empty: the address stays. */
static struct slice address_follow(struct scheduler *s, const struct copy *c, const struct store_account *organizer,
                                   struct slice address)
{
    struct holding holding = {.organizer_id = c->organizer_id};
    struct slice domain = domain_part(address);
    struct store_account found;
    AUTO_BUF moved = {};
    if (slice_ieq(address, c->former_address))
        return organizer->address;
    if (!slice_ieq(domain, domain_part(c->former_address)) || colleague_find(s->view, organizer->id, address, &found))
        return (struct slice){0};
    buf_append_slice(&moved, slice_first(address, address.n - domain.n));
    buf_append_slice(&moved, domain_part(organizer->address));
    if (colleague_find(s->view, organizer->id, buf_slice(&moved), &found))
        store_dav_uid_each(s->view, found.id, c->item.uid, item_consider, &holding);
    return holding.is_found ? found.address : (struct slice){0};
}

void renames_apply(struct scheduler *s, const struct copy *c, const struct itip_meeting *m)
{
    struct store_account organizer;
    if (!m || c->former_address.n == 0 || !copy_organizer_find(s, c, &organizer))
        return;
    ICAL_EACH_ENTRY(entry, m->top) {
        ICAL_EACH_PROPERTY(p, entry, NULL) {
            bool is_person = (ical_is(p, "ORGANIZER") || ical_is(p, "ATTENDEE")) && itip_address(p).n > 0;
            struct slice address = is_person ? address_follow(s, c, &organizer, itip_address(p)) : (struct slice){0};
            if (address.n > 0) {
                ical_value_set(p, itip_mailto(&s->arena, address));
                ical_param_remove(p, "EMAIL");
            }
            frame_yield(&s->frame);
        }
    }
}

void renames_detect(struct scheduler *s, struct copy *c)
{
    struct slice address = itip_address(itip_organizer(c->meeting));
    struct store_account organizer;
    if (address.n > 0 && copy_organizer_find(s, c, &organizer) && !calendar_address_is(s->view, &organizer, address) &&
        colleague_is(s->view, c->item.account, organizer.id))
        c->former_address = address;
}
