#include "node/identity/directory/dormant_notes.h"

#include "base/clock.h"
#include "base/mem.h"
#include "store/address.h"
#include "store/domains.h"
#include "store/dormant.h"

#include <ctype.h>
#include <limits.h>
#include <string.h>

enum { SHOWN_MAX = 20 };

/* By place_id. In the arguments, O is the owner, A the address, N the place's name and D the detail. What follows a ? is left out
 * for the cluster. */
static const char *const commands[][2] = {
    {"postmaster", "settings set N A"},
    {"journal.to", "settings set N A"},
    {"queue.sources", "pool assign A D"},
    {"relay.networks", "settings get N  # then add A to senders= of D"},
    {"catch-all", "domain add O --catch-all A"},
    {"alias", "alias add O A"},
    {"list.senders", "alias permit O --senders A"},
    {"list.send_as", "alias permit O --send-as A"},
    {"forward", "user forward O --add A"},
    {"spoofing-except", "domain spoofing O --add-except A"},
    {"sender.", "sender D A? --for O"},
};

static const char *command_of(const struct address_place *place)
{
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if (slice_eq(place_id(place), slice_str(commands[i][0])))
            return commands[i][1];
    return "settings add N A";
}

/* Quoted for a shell if necessary: another customer may have chosen it. */
static void argument_append(struct buf *out, struct slice word)
{
    bool is_plain = true;
    for (size_t i = 0; i < word.n; i++)
        is_plain = is_plain && (word.p[i] > SCHAR_MAX || isalnum(word.p[i]) || strchr("@.+-_:/", word.p[i]));
    buf_append_str(out, is_plain ? "" : "'");
    for (size_t i = 0; i < word.n; i++)
        buf_append_slice(out, word.p[i] == '\'' ? SLICE_LITERAL("'\\''") : slice_make(word.p + i, 1));
    buf_append_str(out, is_plain ? "" : "'");
}

static json_t *command_line(const struct dormant_reference *r, struct slice owner)
{
    AUTO_BUF line = {};
    struct slice detail = slice_trim(r->detail);
    if (r->place->storage == PLACE_SENDER_ENTRY)
        detail = slice_first(detail, slice_find(detail, ' ')); /* the action, without the comment */
    buf_append_str(&line, "    mailctl ");
    for (const char *p = command_of(r->place); *p && (*p != '?' || owner.n > 0); p++) {
        if (*p == 'O')
            argument_append(&line, owner.n > 0 ? owner : SLICE_LITERAL("cluster"));
        else if (*p == 'A' || *p == 'D')
            argument_append(&line, *p == 'A' ? r->address : detail);
        else if (*p == 'N')
            buf_append_slice(&line, place_id(r->place));
        else if (*p != '?')
            buf_append_byte(&line, (uint8_t)*p);
    }
    return json_stringn((const char *)buf_slice(&line).p, buf_len(&line));
}

/* False: the owner is gone, or its value has been replaced since. */
static bool owner_find(struct store_view *v, struct arena *a, struct dormant_reference *r, struct slice *name_r)
{
    struct store_account account;
    if (r->owner.kind == OWNER_DOMAIN)
        r->owner.name = store_domain_primary(v, r->owner.name);
    if (r->owner.kind == OWNER_ALIAS)
        r->owner.name = store_address_primary(v, a, r->owner.name);
    bool is_user = r->owner.kind == OWNER_ACCOUNT && store_account_get(v, r->owner.account, &account) == 0;
    *name_r = is_user ? account.address : r->owner.name;
    return store_dormant_has_place(v, r);
}

void dormant_notes_add(struct store_view *v, struct slice address, dormant_filter *filter, const void *arg,
                       json_t *notes)
{
    struct dormant d;
    struct dormant_reference r;
    struct slice owner;
    if (!store_dormant_get(v, address, clock_wall_ms(), &d) || d.state != DORMANT_WAITING)
        return;
    AUTO_ARENA a = {};
    size_t n = 0;
    while (dormant_reference_next(&a, &d.references, store_domain_primary(v, address_domain(address)), &r)) {
        if (!owner_find(v, &a, &r, &owner) || !filter(v, arg, owner))
            continue;
        if (n == 0)
            json_array_append_new(notes, json_sprintf("%.*s does not inherit the references to the removed alias of "
                                                      "that name. They return if an alias there gets one of its former "
                                                      "targets. To restore single ones:",
                                                      (int)address.n, (const char *)address.p));
        if (n++ < SHOWN_MAX)
            json_array_append_new(notes, command_line(&r, owner));
    }
    if (n > SHOWN_MAX)
        json_array_append_new(notes, json_sprintf("%zu more references are not shown.", n - SHOWN_MAX));
}

bool dormant_returns_with(struct store_view *v, struct slice address, const char *const *targets, size_t n)
{
    struct dormant d;
    if (!store_dormant_get(v, address, clock_wall_ms(), &d))
        return false;
    for (size_t i = 0; i < n; i++)
        if (store_dormant_had_target(v, address, &d, slice_str(targets[i])))
            return true;
    return false;
}
