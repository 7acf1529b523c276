/* Who may send to a distribution list, and as it (store/lists.h). Any thread. */
#include "store/views/list_policy.h"

#include "base/arena_take.h"
#include "base/split.h"
#include "store/attributes.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/tables/env.h"
#include "store/tables/text.h"

#include <stdio.h>

static bool word_next(struct slice *rest, struct slice *word_r)
{
    *word_r = split_next(rest, 0);
    return word_r->n > 0;
}

static bool attribute_get(struct store_view *v, struct slice alias, const char *name, struct slice *value_r)
{
    return store_attribute_get(v, owner_alias(alias), slice_str(name), value_r) == 0;
}

struct slice store_list_senders(struct store_view *v, struct slice alias)
{
    struct slice value;
    return attribute_get(v, alias, ATTRIBUTE_LIST_SENDERS, &value) ? value : SLICE_LITERAL("anyone");
}

struct slice store_list_send_as(struct store_view *v, struct slice alias)
{
    struct slice value;
    if (attribute_get(v, alias, ATTRIBUTE_LIST_SEND_AS, &value))
        return value;
    return attribute_get(v, alias, ATTRIBUTE_LIST_SENDERS, &value) ? SLICE_LITERAL("none") : SLICE_LITERAL("members");
}

static struct slice alias_name(struct store_view *v, struct arena *a, struct slice address)
{
    uint8_t owner[SUBADDRESS_MAX];
    return arena_copy(a, store_address_owner(v, address, owner));
}

bool store_list_is_restricted(struct store_view *v, struct slice address)
{
    AUTO_ARENA a = {};
    struct slice alias = alias_name(v, &a, address);
    return alias.n > 0 && !(slice_eq(store_list_senders(v, alias), SLICE_LITERAL("anyone")) &&
                            slice_eq(store_list_send_as(v, alias), SLICE_LITERAL("members")));
}

struct slice list_send_as_targets(struct store_view *v, struct arena *a, struct slice address, struct slice targets)
{
    struct buf all = {0};
    struct slice word;
    struct slice rest = store_list_send_as(v, alias_name(v, a, address));
    if (slice_eq(rest, SLICE_LITERAL("members")))
        return targets;
    while (word_next(&rest, &word)) {
        if (slice_eq(word, SLICE_LITERAL("none")))
            continue;
        buf_append_slice(&all, slice_eq(word, SLICE_LITERAL("members")) ? targets : word);
        buf_append_byte(&all, 0);
    }
    return arena_take(a, &all);
}

static bool sender_is_in_domain(const struct list_gate *gate, struct store_view *v, struct slice alias)
{
    struct store_account account;
    return gate->sender == LIST_SENDER_USER && store_account_get(v, gate->account, &account) == 0 &&
           slice_eq(store_domain_primary(v, address_domain(account.address)),
                    store_domain_primary(v, address_domain(alias)));
}

/* An application can claim any of its permitted senders, so it never passes for a user. */
static bool relayed_matches(const struct list_gate *gate, struct store_view *v, struct arena *a, struct slice word)
{
    struct address_record record;
    return slice_eq(store_address_primary(v, a, word), store_address_primary(v, a, gate->address)) &&
           !(address_find(v, word, &record) && record.kind == ADDRESS_USER);
}

bool store_list_gate_matches(const struct list_gate *gate, struct slice address)
{
    return gate->sender == LIST_SENDER_PENDING ||
           (gate->sender == LIST_SENDER_REMOTE &&
            (slice_ieq(address, gate->address) || slice_ieq(address, gate->author)));
}

static bool word_admits(struct list_gate *gate, struct store_view *v, struct arena *a, struct slice alias,
                        struct slice word)
{
    if (slice_eq(word, SLICE_LITERAL("none")))
        return false;
    if (slice_eq(word, SLICE_LITERAL("domain")))
        return sender_is_in_domain(gate, v, alias);
    if (gate->sender == LIST_SENDER_RELAYED)
        return address_domain(word).n > 0 && relayed_matches(gate, v, a, word);
    if (slice_eq(word, SLICE_LITERAL("members")))
        word = alias;
    if (store_domain_place(v, address_domain(word)) == DOMAIN_HERE)
        return list_contains_sender(v, word, gate);
    return store_list_gate_matches(gate, word);
}

bool list_gate_admits(struct list_gate *gate, struct store_view *v, struct arena *a, struct slice address)
{
    struct slice word;
    struct slice alias = alias_name(v, a, address);
    struct slice rest = store_list_senders(v, alias);
    if (slice_eq(rest, SLICE_LITERAL("anyone")))
        return true;
    while (gate->sender != LIST_SENDER_ANONYMOUS && word_next(&rest, &word))
        if (word_admits(gate, v, a, alias, word)) {
            gate->pending |= gate->sender == LIST_SENDER_PENDING;
            return true;
        }
    if (!gate->denied[0])
        snprintf(gate->denied, sizeof gate->denied, "%.*s", (int)alias.n, (const char *)alias.p);
    return false;
}

bool store_list_admits(struct store_view *v, struct list_gate *gate, struct slice alias)
{
    AUTO_ARENA a = {};
    return list_gate_admits(gate, v, &a, alias);
}

/* A listing asks the same for each share, and each answer costs up to a lookup for each member. */
bool store_list_has(struct store_view *v, struct slice alias, uint64_t account)
{
    enum { LOOKUPS_MAX = 200000, MEMBERSHIPS_BYTES_MAX = 128 * 1024 };
    struct list_gate gate = {.sender = LIST_SENDER_USER, .account = account, .lookups = LOOKUPS_MAX};
    for (struct reader in = {.in = buf_slice(&v->memberships)}; in.in.n > 0;) {
        uint64_t known_account = read_u64(&in);
        struct slice known_alias = read_bytes(&in, SIZE_MAX);
        bool has = read_u8(&in);
        if (known_account == account && slice_eq(known_alias, alias))
            return has;
    }
    bool has = list_contains_sender(v, alias, &gate);
    if (buf_len(&v->memberships) > MEMBERSHIPS_BYTES_MAX)
        buf_clear(&v->memberships);
    buf_put_u64(&v->memberships, account);
    buf_put_bytes(&v->memberships, alias);
    buf_put_u8(&v->memberships, has);
    return has;
}
