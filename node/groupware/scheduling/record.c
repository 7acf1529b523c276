/* The record of a meeting in its organizer's account (store/meetings.h): what the attendees have been sent, whatever has become of the
 * organizer's copy and of their addresses. On a scheduler.
 *
 * Its name is a hash of the UID. Its value is a version and is_mailed (u8 each), the SEQUENCE and the digest (u64 each), and the store_dav_account_id of
 * each guest (bytes), which survives restores and moves, or the address of an outsider. */
#include "base/arena_take.h"
#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"
#include "store/domain_place.h"

enum { VERSION = 1, GUEST_BYTES_MAX = 400 };

struct record record_read(struct scheduler *s, uint64_t organizer, struct slice uid)
{
    struct record r = {.item = {.account = organizer, .collection = DAV_ID_HOME}};
    struct dav_collection home;
    struct dav_item item;
    struct buf value = {0};
    r.item.name = slice_str(dav_etag_of(uid, arena_alloc(&s->arena, DAV_ETAG_SIZE)));
    if (store_dav_collection_get(s->view, organizer, DAV_ID_HOME, &home) != 0 ||
        store_dav_item_find(s->view, &home, r.item.name, &item) != 0)
        return r;
    plan_check(s, store_dav_item_read(s->view, &item, &value));
    r.value = arena_take(&s->arena, &value);
    r.item.version = item.version;
    struct reader in = {.in = r.value};
    (void)read_u8(&in);
    r.is_mailed = read_u8(&in);
    r.sequence = read_u64(&in);
    r.digest = read_u64(&in);
    r.guests = in.in;
    return r;
}

bool record_matches(struct scheduler *s, const struct record *r, const struct itip_meeting *m)
{
    return !r->item.version || (m && r->digest == itip_digest(&s->itip, m));
}

bool record_guest_next(struct scheduler *s, struct slice *guests, struct store_account *a_r)
{
    for (struct reader in = {.in = *guests}; in.in.n > 0 && !in.failed; frame_yield(&s->frame)) {
        struct slice id = read_bytes(&in, GUEST_BYTES_MAX);
        *guests = in.in;
        if (!in.failed && slice_find(id, '@') == id.n && store_dav_account_find(s->view, id, a_r) == 0)
            return true;
    }
    return false;
}

void record_outsiders_add(struct scheduler *s, const struct record *r, const struct itip_meeting *m)
{
    AUTO(number_map) named = {};
    ITIP_EACH_ATTENDEE(attendee, m)
        number_map_add(&named, itip_address_key(itip_address(attendee)), 0);
    for (struct reader in = {.in = r->guests}; in.in.n > 0 && !in.failed; frame_yield(&s->frame)) {
        struct slice address = read_bytes(&in, GUEST_BYTES_MAX);
        if (slice_find(address, '@') < address.n && number_map_add(&named, itip_address_key(address), 0))
            ical_add(m->entries.slots[0].node, "ATTENDEE", itip_mailto(&s->arena, address));
    }
}

/* Not the addresses of hosted domains, which may pass to another user. */
static void outsiders_write(struct scheduler *s, const struct itip_meeting *m, struct buf *out)
{
    AUTO(number_map) seen = {};
    ITIP_EACH_ATTENDEE(attendee, m) {
        struct slice address = itip_address(attendee), domain;
        if (address.n > 0 && itip_is_server_agent(attendee) && buf_len(out) + GUEST_BYTES_MAX < DAV_ITEM_MAX &&
            number_map_add(&seen, itip_address_key(address), 0) &&
            store_domain_form(&s->arena, domain_part(address), &domain) &&
            store_domain_place(s->view, domain) == DOMAIN_OUTSIDE)
            buf_put_bytes(out, address);
        frame_yield(&s->frame);
    }
}

/* Members of lists beyond the size of an item are reached only through their lists. */
static void guest_add(struct scheduler *s, const struct store_account *a, struct number_map *seen, struct buf *out)
{
    char id[DAV_ACCOUNT_ID_SIZE];
    if (buf_len(out) + 2 * sizeof id < DAV_ITEM_MAX && number_map_add(seen, a->id, 0))
        buf_put_bytes(out, store_dav_account_id(s->view, a, id));
    frame_yield(&s->frame);
}

void record_write(struct scheduler *s, const struct record *r, const struct itip_meeting *m, uint64_t sequence,
                  const struct roster *roster)
{
    AUTO(number_map) seen = {};
    struct store_account a;
    AUTO_BUF value = {};
    buf_put_u8(&value, VERSION);
    buf_put_u8(&value, r->is_mailed);
    buf_put_u64(&value, sequence > r->sequence ? sequence : r->sequence);
    buf_put_u64(&value, m ? itip_digest(&s->itip, m) : 0);
    if (m)
        outsiders_write(s, m, &value);
    for (size_t i = 0; m && i < roster->n; i++)
        if (store_account_get(s->view, roster->members[i].account, &a) == 0)
            guest_add(s, &a, &seen, &value);
    for (struct slice rest = r->guests; m && record_guest_next(s, &rest, &a);)
        guest_add(s, &a, &seen, &value);
    if (!slice_eq(buf_slice(&value), r->value)) {
        Merlion__DavChange *put = dav_change_put(&s->arena, s->command->dav_write, &r->item, buf_slice(&value));
        put->by_server = put->check = true;
        put->if_version = r->item.version;
        s->bytes += buf_len(&value);
    }
}
