/* Builds merlion.AttributesSet for proposers (store/attributes.h). Any thread. */
#include "store/attributes.h"
#include "store/binary.h"
#include "store/command.pb-c.h"

Merlion__AttributesSet *attributes_command(struct arena *a, Merlion__Command *c)
{
    merlion__command__init(c);
    c->op_case = MERLION__COMMAND__OP_ATTRIBUTES_SET;
    c->attributes_set = PROTO_NEW(a, AttributesSet, attributes_set);
    return c->attributes_set;
}

static Merlion__AttributeOwner *owner_message(struct arena *a, struct attribute_owner owner)
{
    Merlion__AttributeOwner *m = PROTO_NEW(a, AttributeOwner, attribute_owner);
    m->cluster = owner.kind == OWNER_CLUSTER;
    if (owner.kind == OWNER_ACCOUNT)
        m->account = owner.account;
    else if (owner.kind == OWNER_DOMAIN)
        m->domain = arena_str(a, owner.name);
    else if (owner.kind == OWNER_ALIAS)
        m->alias = arena_str(a, owner.name);
    return m;
}

Merlion__AttributeChange *attributes_command_add(struct arena *a, Merlion__AttributesSet *set,
                                                 struct attribute_owner owner, struct slice name, struct slice value)
{
    size_t n = set->n_changes;
    if ((n & (n - 1)) == 0) { /* the capacity is the next power of two */
        Merlion__AttributeChange **grown = arena_alloc(a, (n ? 2 * n : 1) * sizeof(Merlion__AttributeChange *));
        for (size_t i = 0; i < n; i++)
            grown[i] = set->changes[i];
        set->changes = grown;
    }
    Merlion__AttributeChange *change = PROTO_NEW(a, AttributeChange, attribute_change);
    change->owner = owner_message(a, owner);
    change->name = binary_copy(a, name);
    change->value = binary_copy(a, value);
    set->changes[set->n_changes++] = change;
    return change;
}

void attribute_change_expect(struct arena *a, Merlion__AttributeChange *change, struct slice value)
{
    change->has_expected = true;
    change->expected = binary_copy(a, value);
}
