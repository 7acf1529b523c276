/* Finds the accounts behind the addresses of attendees. On a scheduler. */
#include "base/arena_take.h"
#include "node/identity/directory/directory.h"
#include "node/groupware/scheduling/internal.h"
#include "node/transport/senders/policy.h"

#include <stdlib.h>

enum { MEMBERS_MAX = 50000, LIST_STEPS_MAX = 5000, PARTY_ADDRESSES_MAX = 64 };

struct expansion {
    struct scheduler *scheduler;
    uint64_t organizer;
    struct buf members;
    unsigned steps;
    struct resolve_foreign foreign;
};

static void member_add(struct expansion *e, uint64_t account, struct slice address, bool is_list)
{
    const struct roster_member member = {account, address, is_list};
    if (account != e->organizer && (!is_list || buf_len(&e->members) < MEMBERS_MAX * sizeof member))
        buf_append(&e->members, &member, sizeof member);
}

static void address_expand(struct expansion *e, struct slice address)
{
    struct store_view *v = e->scheduler->view;
    struct list_gate gate = {.sender = LIST_SENDER_USER, .account = e->organizer, .lookups = GATE_LOOKUPS_POOL};
    struct store_account direct;
    struct slice canonical;
    uint64_t *accounts = NULL;
    unsigned n = 0;
    bool is_direct = e->organizer && colleague_find(v, e->organizer, address, &direct);
    if (is_direct && store_address_form(&e->scheduler->arena, address, &canonical) &&
        !store_list_is_restricted(v, canonical)) {
        member_add(e, direct.id, address, false);
        return;
    }
    if (e->steps++ >= LIST_STEPS_MAX)
        return;
    struct store_list *list = directory_list_begin(v, address, MEMBERS_MAX, &e->foreign);
    if (e->organizer)
        store_list_gate_set(list, &gate);
    for (; store_list_go_on(list, v); e->steps++)
        frame_yield(&e->scheduler->frame);
    (void)store_list_end(&list, &accounts, &n);
    for (unsigned i = 0; accounts && i < n; i++) {
        if ((!e->organizer || colleague_is(v, e->organizer, accounts[i])) &&
            (is_direct || !room_get(v, accounts[i], NULL)))
            member_add(e, accounts[i], address, !is_direct);
        frame_yield(&e->scheduler->frame);
    }
    mem_free(accounts);
}

/* The new owner of the address inherits nothing, and the colleague who was invited stays invited. */
static void lost_follow(struct expansion *e, const struct bindings *b, struct slice address)
{
    struct store_account a;
    struct slice id = binding_id(b, address);
    if (id.n > 0 && store_dav_account_find(b->view, id, &a) == 0 && colleague_is(b->view, e->organizer, a.id))
        member_add(e, a.id, address, true);
}

static int member_compare(const void *a, const void *b)
{
    const struct roster_member *x = a, *y = b;
    return (x->account > y->account) - (x->account < y->account);
}

struct roster roster_make(struct scheduler *s, const struct itip_meeting *m, const struct bindings *b)
{
    uint64_t organizer = b ? b->user : 0;
    struct expansion e = {.scheduler = s, .organizer = organizer};
    struct number_map seen = {0};
    ITIP_EACH_ATTENDEE(attendee, m) {
        struct slice address = itip_address(attendee);
        frame_yield(&s->frame);
        if (address.n == 0 || (organizer && !itip_is_server_agent(attendee)) ||
            !number_map_add(&seen, itip_address_key(address), 0))
            continue;
        if (b && binding_is_lost(b, address))
            lost_follow(&e, b, address);
        else
            address_expand(&e, address);
    }
    number_map_close(&seen);
    struct roster roster = {.n = buf_len(&e.members) / sizeof *roster.members};
    roster.members = (struct roster_member *)arena_take(&s->arena, &e.members).p;
    if (roster.n > 0)
        qsort(roster.members, roster.n, sizeof *roster.members, member_compare);
    return roster;
}

bool roster_has(const struct roster *roster, uint64_t account)
{
    return roster->n > 0 && bsearch(&(struct roster_member){.account = account}, roster->members, roster->n,
                                    sizeof *roster->members, member_compare);
}

static void party_add(struct scheduler *s, struct itip_party *first, struct slice address, bool is_list, unsigned *n)
{
    if ((*n)++ >= PARTY_ADDRESSES_MAX)
        return;
    struct itip_party *added = arena_alloc(&s->arena, sizeof *added);
    *added = (struct itip_party){address, is_list, first->next};
    first->next = added;
}

const struct itip_party *party_make(struct scheduler *s, const struct store_account *a, const struct itip_meeting *m,
                                    const struct itip_meeting *other, const struct roster *roster)
{
    struct itip_party *party = arena_alloc(&s->arena, sizeof *party);
    const struct itip_meeting *both[] = {m, other};
    AUTO(number_map) seen = {};
    unsigned n = 0;
    party->address = arena_copy(&s->arena, a->address);
    for (size_t k = 0; k < 2; k++) {
        ITIP_EACH_ATTENDEE(attendee, both[k]) {
            struct slice address = itip_address(attendee);
            if (number_map_add(&seen, itip_address_key(address), 0) && calendar_address_is(s->view, a, address))
                party_add(s, party, address, false, &n);
            frame_yield(&s->frame);
        }
    }
    for (size_t i = 0; roster && i < roster->n; i++)
        if (roster->members[i].account == a->id && roster->members[i].is_list)
            party_add(s, party, roster->members[i].address, true, &n);
    return party;
}

bool acts_for(struct scheduler *s, uint64_t user, uint64_t owner)
{
    struct dav_collection home;
    return colleague_is(s->view, user, owner) && store_dav_collection_get(s->view, owner, DAV_ID_HOME, &home) == 0 &&
           store_dav_access(s->view, &home, user) >= DAV_LEVEL_WRITE;
}
