#include "base/split.h"
#include "store/send_as.h"
#include "store/tables/text.h"
#include "store/views/list_policy.h"

/* Who may send as an address: the account whose own it is, those to whom it is lent (mailctl share --send-as), and those to whom an alias of that name leads. Nothing of who
 * gets its mail counts here: no catch-all, no postmaster.
 *
 * Nested aliases are searched breadth first, and a level is searched either completely or not at all. The result therefore does not
 * depend on the order of targets. */

enum {
    ALIAS_DEPTH_MAX = 10,
    TARGETS_MAX = 4000, /* of all levels together: some milliseconds */
};

struct claim {
    struct store_view *v;
    struct arena arena;
    uint64_t account;
    bool own;
    uint64_t lent;   /* whose address it is, if not the account's own; the lowest of several */
    struct buf next; /* the targets of the next level, each followed by a NUL */
    size_t target_n; /* including that level's */
    bool nested;     /* past the claimed address, whose --send-as alone counts */
};

static void targets_add(struct claim *c, struct slice targets)
{
    while (targets.n > 0 && c->target_n++ < TARGETS_MAX) {
        buf_append_slice(&c->next, split_next(&targets, 0));
        buf_append_byte(&c->next, 0);
    }
}

static void address_look(struct claim *c, struct slice address)
{
    struct address_record r;
    if (!address_find(c->v, address, &r))
        return;
    if (r.kind != ADDRESS_USER)
        targets_add(c, c->nested ? r.targets : list_send_as_targets(c->v, &c->arena, address, r.targets));
    else if (r.account == c->account)
        c->own = true;
    else if ((c->lent == 0 || r.account < c->lent) && store_sends_as(c->v, r.account, c->account))
        c->lent = r.account;
}

static void level_look(struct claim *c)
{
    struct buf level = c->next;
    c->next = (struct buf){0};
    for (struct slice rest = buf_slice(&level); rest.n > 0 && !c->own;) {
        struct slice target = split_next(&rest, 0);
        address_look(c, target);
        arena_reset(&c->arena);
    }
    buf_close(&level);
}

static bool claim_look(struct claim *c, struct slice address)
{
    struct slice canonical;
    if (address_check(&c->arena, address, &canonical))
        address_look(c, canonical);
    c->nested = true;
    for (unsigned depth = 0; depth < ALIAS_DEPTH_MAX && !c->own && !c->lent && c->target_n <= TARGETS_MAX; depth++)
        level_look(c);
    buf_close(&c->next);
    arena_close(&c->arena);
    return c->own || c->lent;
}

bool store_address_belongs(struct store_view *v, uint64_t account, struct slice address)
{
    return claim_look(&(struct claim){.v = v, .account = account}, address);
}

/* A remote target is another person, and so is whatever the lookups do not reach. */
static bool reaches_others(struct claim *c, const struct address_record *r)
{
    struct address_record next;
    if (r->kind == ADDRESS_USER)
        return r->account != c->account;
    for (struct slice rest = r->targets; rest.n > 0;) {
        struct slice target = split_next(&rest, 0);
        if (c->target_n++ == ALIAS_DEPTH_MAX || !address_find(c->v, target, &next) || reaches_others(c, &next))
            return true;
    }
    return false;
}

bool store_address_is_shared(struct store_view *v, uint64_t account, struct slice address)
{
    struct claim c = {.v = v, .account = account};
    struct address_record r;
    struct slice canonical;
    bool is_shared =
        address_check(&c.arena, address, &canonical) && address_find(v, canonical, &r) && reaches_others(&c, &r);
    arena_close(&c.arena);
    return is_shared;
}

uint64_t store_address_lent(struct store_view *v, uint64_t account, struct slice address)
{
    struct claim c = {.v = v, .account = account};
    return claim_look(&c, address) && !c.own ? c.lent : 0;
}
