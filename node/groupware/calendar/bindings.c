/* A binding is stored as "ATTENDEE;MARK=MARK;ID=ID:mailto:ADDRESS", with the store_address_mark of its time. ID is missing if the
 * address led to no single account. */
#include "node/groupware/calendar/bindings.h"

#include "node/identity/sharing/colleagues.h"
#include "protocol/ical/validate.h"
#include "store/address.h"
#include "store/address_history.h"
#include "store/domains.h"

#include <inttypes.h>

#define COMPONENT "X-MERLION-BINDINGS"
#define ID_OF_NOBODY "0"

enum { LINE_BYTES_MAX = 1024 };

/* ---- reading ---- */

struct bindings bindings_read(struct store_view *v, struct arena *a, uint64_t user, struct slice summary)
{
    const struct ical_node *stored = summary.n ? ical_component(ical_parse(a, summary), COMPONENT) : NULL;
    return (struct bindings){v, a, user, itip_attendees(&(struct itip){.arena = a}, stored)};
}

static struct ical_node *line_find(const struct bindings *b, struct slice address)
{
    struct ical_node *line = itip_find(&b->lines, (int64_t)itip_address_key(address));
    return ical_is(line, "ATTENDEE") ? line : NULL;
}

void binding_drop(const struct bindings *b, struct slice address)
{
    struct ical_node *line = line_find(b, address);
    if (line)
        ical_rename(line, "DROPPED");
}

static struct slice primary_of(const struct bindings *b, struct slice address)
{
    struct slice canonical;
    return store_address_form(b->arena, address, &canonical) ? store_address_primary(b->view, b->arena, canonical)
                                                             : address;
}

uint64_t binding_mark(struct store_view *v, struct arena *a, struct slice address)
{
    return store_address_form(a, address, &address) ? store_address_mark(v, address) : 0;
}

bool binding_has_passed_on(struct store_view *v, struct arena *a, struct slice address, uint64_t mark)
{
    return store_address_form(a, address, &address) && store_address_has_passed_on(v, address, mark);
}

bool binding_is_lost(const struct bindings *b, struct slice address)
{
    const struct ical_node *line = line_find(b, address);
    struct slice id = ical_param(line, "ID");
    struct store_account a;
    struct slice targets;
    if (!line ||
        (id.n > 0 && store_dav_account_find(b->view, id, &a) == 0 && calendar_address_is(b->view, &a, address)))
        return false;
    address = primary_of(b, address);
    if (id.n > 0 &&
        (colleague_find(b->view, b->user, address, &a) || store_alias_find(b->view, address, &targets) != 0))
        return true; /* it is not an alias that has grown into a list */
    return binding_has_passed_on(b->view, b->arena, address, slice_u64_or(ical_param(line, "MARK"), UINT64_MAX, 0));
}

struct slice binding_id(const struct bindings *b, struct slice address)
{
    struct slice id = ical_param(line_find(b, address), "ID");
    struct store_account a;
    if (id.n > 0 || address.n == 0 || !colleague_find(b->view, b->user, address, &a))
        return id;
    return binding_is_lost(b, address) ? SLICE_LITERAL(ID_OF_NOBODY)
                                       : store_dav_account_id(b->view, &a, arena_alloc(b->arena, DAV_ACCOUNT_ID_SIZE));
}

/* ---- writing ---- */

struct writer {
    const struct bindings *bindings;
    struct slice domain; /* the user's */
    struct number_map seen;
    struct buf out;
};

static void line_write(struct writer *w, struct slice address)
{
    const struct bindings *b = w->bindings;
    if (address.n == 0 || w->seen.n > ICAL_ADDRESSES_MAX || buf_len(&w->out) + LINE_BYTES_MAX > DAV_SUMMARY_MAX ||
        !number_map_add(&w->seen, itip_address_key(address), 0))
        return;
    const struct ical_node *old = line_find(b, address);
    if (ical_param(old, "ID").n > 0 || binding_is_lost(b, address)) {
        ical_write(old, &w->out);
        return;
    }
    struct slice id = binding_id(b, address);
    struct slice primary = primary_of(b, address);
    if (id.n == 0 && !slice_eq(address_domain(primary), w->domain))
        return;
    buf_printf(&w->out, "ATTENDEE;MARK=%" PRIu64, binding_mark(b->view, b->arena, address));
    if (id.n > 0)
        buf_printf(&w->out, ";ID=%.*s", (int)id.n, (const char *)id.p);
    buf_printf(&w->out, ":mailto:%.*s\r\n", (int)address.n, (const char *)address.p);
}

static void attendees_write(struct writer *w, const struct ical_node *top)
{
    ICAL_EACH_ENTRY(entry, top)
        ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
            line_write(w, itip_address(attendee));
}

struct slice bindings_append(const struct bindings *b, const struct ical_node *top, struct slice summary)
{
    struct slice organizer = {0};
    struct store_account a;
    ICAL_EACH_ENTRY(entry, top)
        organizer = organizer.n ? organizer : itip_address(ical_property(entry, "ORGANIZER"));
    if (organizer.n == 0 || summary.n == 0 || store_account_get(b->view, b->user, &a) != 0)
        return summary;
    struct writer w = {.bindings = b, .domain = address_domain(primary_of(b, a.address))};
    buf_append_slice(&w.out, summary);
    buf_append_str(&w.out, "\r\nBEGIN:" COMPONENT "\r\n");
    size_t empty = buf_len(&w.out);
    line_write(&w, organizer);
    struct slice id = binding_id(b, organizer);
    if (id.n > 0 && store_dav_account_find(b->view, id, &a) == 0 && a.id == b->user)
        attendees_write(&w, top);
    if (buf_len(&w.out) > empty) {
        buf_append_str(&w.out, "END:" COMPONENT "\r\n");
        summary = arena_copy(b->arena, buf_slice(&w.out));
    }
    number_map_close(&w.seen);
    buf_close(&w.out);
    return summary;
}
