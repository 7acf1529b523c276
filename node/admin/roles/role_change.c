/* The change of a user's role, for `mailctl role` and `mailctl apply`. Any thread. */
#include "node/admin/roles/role_change.h"

#include "node/admin/common/leaver_record.h"
#include "node/identity/access/credentials.h"
#include "node/identity/access/link_record.h"
#include "store/safe_defaults.h"

constexpr size_t CHANGES_MAX = ATTRIBUTE_CHANGES_MAX - 10; /* the rest is left to the caller */

struct token_removal {
    struct store_view *view;
    struct arena *arena;
    Merlion__AttributesSet *set;
    uint64_t maker;
    struct attribute_owner place;
};

static bool token_remove(void *arg, struct slice key, struct slice stored)
{
    const struct token_removal *r = arg;
    struct token_record t;
    if (token_record_decode(stored, &t) && token_is_personal(&t) &&
        (r->place.kind == OWNER_ACCOUNT || token_maker(r->view, &t) == r->maker)) {
        Merlion__AttributeChange *change = attributes_command_add(r->arena, r->set, r->place, key, SLICE_LITERAL(""));
        attribute_change_expect(r->arena, change, stored); /* it may become a program's meanwhile */
        change->optional = true;
    }
    return r->set->n_changes < CHANGES_MAX;
}

/* Also those that `user leave` has put aside. False: some may remain. */
static bool personal_tokens_remove(struct token_removal r)
{
    r.place = owner_account(r.maker);
    store_attribute_each(r.view, r.place, SLICE_LITERAL(LEAVER_TOKEN_PREFIX TOKEN_PREFIX), SLICE_LITERAL(""),
                         token_remove, &r);
    r.place = owner_cluster();
    store_attribute_each(r.view, r.place, SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_remove, &r);
    return r.set->n_changes < CHANGES_MAX;
}

Merlion__AttributeChange *role_change_propose(struct store_view *v, struct arena *a, Merlion__AttributesSet *set,
                                              uint64_t account, const struct grant *g)
{
    char key[ROLE_KEY_SIZE];
    struct buf after = {};
    const struct slice before = role_stored(v, account);
    if (g)
        grant_encode(g, &after);
    const bool is_same = slice_eq(before, buf_slice(&after));
    Merlion__AttributeChange *change =
        attributes_command_add(a, set, owner_cluster(), role_key(account, key), buf_slice(&after));
    buf_close(&after);
    if (is_same)
        return change;
    link_remove_propose(a, set, account);
    if (store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        return change;
    links_made_end_propose(a, set, account);
    /* Also at a grant: tokens that ended with a role before the upgrade are still stored, and would work again. */
    const bool tokens_remain =
        !personal_tokens_remove((struct token_removal){.view = v, .arena = a, .set = set, .maker = account});
    return tokens_remain && g && g->role == ROLE_ADMINISTRATOR ? nullptr : change;
}
