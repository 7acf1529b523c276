/* Takes a leaver off their lists, and puts them back. Main loop. */
#include "base/json.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/memberships.h"
#include "node/admin/lifecycle/parts.h"
#include "node/identity/directory/domain_tenure.h"
#include "node/identity/directory/sync/attributes.h"
#include "store/address.h"
#include "store/binary.h"
#include "store/domains.h"

enum { LIST_TARGETS_MAX = 1000 }; /* the store's limit for an alias */

/* False: the list is gone, or its domain is another customer's by now. */
static bool list_find(struct lifecycle *l, const json_t *membership, struct slice *alias_r, struct slice *targets_r)
{
    *alias_r = store_address_primary(l->view, &l->arena, slice_str(json_get_text(membership, "alias")));
    return store_alias_find(l->view, *alias_r, targets_r) == 0 &&
           domain_tenure_start_ms(l->view, slice_str(json_get_text(membership, "alias"))) <=
               json_get_int(l->record, "since_ms");
}

/* The spelling that the list had, unless that no longer leads to the user alone. */
static struct slice list_target(const struct lifecycle *l, const json_t *membership)
{
    struct slice target = slice_str(json_get_text(membership, "target"));
    return membership_names(l->view, target, &l->account) ? target : l->account.address;
}

static size_t targets_count(struct slice targets)
{
    return 1 + slice_count(targets, 0);
}

/* False: the alias was added after the user had left, or has yet to be marked. */
static bool list_is_older(const struct lifecycle *l, struct slice alias)
{
    uint64_t ms;
    return slice_u64(attribute_value(l->view, owner_alias(alias), LEAVER_LIST_ATTRIBUTE), INT64_MAX, &ms) == 0 &&
           (int64_t)ms <= json_get_int(l->record, "since_ms");
}

static Merlion__Command *list_mark(struct lifecycle *l, struct slice alias)
{
    char since[24];
    Merlion__Command *command = arena_alloc(&l->arena, sizeof *command);
    snprintf(since, sizeof since, "%lld", (long long)json_get_int(l->record, "since_ms"));
    attributes_command_add(&l->arena, attributes_command(&l->arena, command), owner_alias(alias),
                           SLICE_LITERAL(LEAVER_LIST_ATTRIBUTE), slice_str(since));
    return command;
}

/* An alias needs a target, so its last one stays. */
static Merlion__Command *list_leave_next(struct lifecycle *l, const json_t *membership)
{
    struct slice alias;
    struct slice targets;
    struct slice target = list_target(l, membership);
    if (!list_find(l, membership, &alias, &targets) || !admin_targets_have(targets, target) ||
        targets_count(targets) == 1)
        return NULL;
    if (!list_is_older(l, alias))
        return list_mark(l, alias);
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_ALIAS_REMOVE);
    Merlion__AliasRemove *op = command->alias_remove = PROTO_NEW(&l->arena, AliasRemove, alias_remove);
    op->address = arena_str(&l->arena, alias);
    op->targets = command_list_of_one(&l->arena, target);
    op->n_targets = 1;
    return command;
}

/* The sync decides who is on the lists of a directory. */
static Merlion__Command *list_rejoin_next(struct lifecycle *l, const json_t *membership)
{
    struct slice alias;
    struct slice targets;
    struct slice target = list_target(l, membership);
    if (!list_find(l, membership, &alias, &targets) || !list_is_older(l, alias) ||
        admin_targets_have(targets, target) || targets_count(targets) >= LIST_TARGETS_MAX ||
        (attribute_value(l->view, owner_alias(alias), ATTRIBUTE_DIRECTORY_ALIAS).n > 0 &&
         attribute_value(l->view, owner_domain(address_domain(alias)), ATTRIBUTE_LDAP).n > 0))
        return NULL;
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_ALIAS_ADD);
    Merlion__AliasAdd *op = command->alias_add = PROTO_NEW(&l->arena, AliasAdd, alias_add);
    op->address = arena_str(&l->arena, alias);
    op->targets = command_list_of_one(&l->arena, target);
    op->n_targets = 1;
    op->keep = true;
    return command;
}

Merlion__Command *lifecycle_addresses_leave(struct lifecycle *l)
{
    return lifecycle_todo(l, "lists") ? lifecycle_first(l, "lists", list_leave_next) : NULL;
}

Merlion__Command *lifecycle_addresses_reinstate(struct lifecycle *l)
{
    return lifecycle_first(l, "lists", list_rejoin_next);
}
