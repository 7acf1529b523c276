/* A session's attribute commands (plan.attributes), and the domains and aliases that come and go with theirs. They are proposed
 * whatever the active format is. */
#include "tests/sim/client.h"

#include "store/attributes.h"

#include <stdio.h>

enum { CHANGES_MAX = 4 };

static char *domain_draw(void)
{
    return sim_chance(500000) ? "a0.test" : "a1.test";
}

static char *alias_draw(void)
{
    return sim_chance(500000) ? "a0@sim.test" : "a1@sim.test";
}

static struct attribute_owner owner_draw(void)
{
    switch (sim_below(6)) {
    case 0:
        return owner_cluster();
    case 1:
        return owner_account(model.accounts[sim_below(model.account_n)].id);
    case 2:
    case 3:
        return owner_domain(slice_str(domain_draw()));
    default:
        return owner_alias(slice_str(alias_draw()));
    }
}

static struct slice name_draw(void)
{
    return slice_make(&"0123456789"[sim_below(MODEL_ATTRIBUTES)], 1);
}

static struct slice value_draw(void)
{
    const char *letter = &"xy"[sim_below(2)];
    return slice_make(letter, sim_chance(750000));
}

/* With plan.fence, mostly for the latest known term, which an election may end while the command is on its way. */
static void fenced_propose(struct client *c, Merlion__Command *command)
{
    if (plan.fence)
        command->term = sim_chance(800000) ? model.term : sim_below(model.term + 2);
    client_propose(c, command, NULL);
}

static void changes_propose(struct client *c)
{
    struct arena arena = {0};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    for (uint64_t n = sim_between(1, CHANGES_MAX); n > 0; n--) {
        struct attribute_owner owner = owner_draw();
        struct slice name = name_draw();
        Merlion__AttributeChange *change = attributes_command_add(&arena, set, owner, name, value_draw());
        if (sim_chance(300000))
            attribute_change_expect(&arena, change, value_draw());
        change->optional = sim_chance(600000);
    }
    fenced_propose(c, &command);
    arena_close(&arena);
}

static void owner_add(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__DomainAdd domain = MERLION__DOMAIN_ADD__INIT;
    Merlion__AliasAdd alias = MERLION__ALIAS_ADD__INIT;
    Merlion__Attribute attribute = MERLION__ATTRIBUTE__INIT;
    Merlion__Attribute *list = &attribute;
    char *target = "elsewhere@far.test";
    attribute.name = (ProtobufCBinaryData){1, (uint8_t *)(uintptr_t)name_draw().p};
    attribute.value = (ProtobufCBinaryData){1, (uint8_t *)"z"};
    domain.attributes = alias.attributes = &list;
    domain.n_attributes = alias.n_attributes = sim_chance(500000);
    if (sim_chance(500000)) {
        domain.name = domain_draw();
        command.op_case = MERLION__COMMAND__OP_DOMAIN_ADD;
        command.domain_add = &domain;
    } else {
        alias.address = alias_draw();
        alias.targets = &target;
        alias.n_targets = 1;
        command.op_case = MERLION__COMMAND__OP_ALIAS_ADD;
        command.alias_add = &alias;
    }
    fenced_propose(c, &command);
}

static void owner_remove(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__DomainRemove domain = MERLION__DOMAIN_REMOVE__INIT;
    Merlion__AliasRemove alias = MERLION__ALIAS_REMOVE__INIT;
    if (sim_chance(500000)) {
        domain.name = domain_draw();
        command.op_case = MERLION__COMMAND__OP_DOMAIN_REMOVE;
        command.domain_remove = &domain;
    } else {
        alias.address = alias_draw();
        command.op_case = MERLION__COMMAND__OP_ALIAS_REMOVE;
        command.alias_remove = &alias;
    }
    fenced_propose(c, &command);
}

static void app_password_add(struct client *c)
{
    struct arena arena = {0};
    Merlion__Command command;
    attributes_command_add(&arena, attributes_command(&arena, &command),
                           owner_account(model.accounts[sim_below(model.account_n)].id), slice_str("app-passwords"),
                           slice_str("x"));
    client_propose(c, &command, NULL);
    arena_close(&arena);
}

/* A reset, a rehash, or a change by a user who keeps their devices. The hash is always the same. */
static void password_set(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    char address[64];
    uint64_t kind = sim_below(3);
    snprintf(address, sizeof address, "%s", model.accounts[sim_below(model.account_n)].address);
    op.address = address;
    op.password = "none";
    op.password_was = kind == 1 ? "none" : "";
    op.keep_app_passwords = kind == 2;
    command.op_case = MERLION__COMMAND__OP_USER_SET;
    command.user_set = &op;
    client_propose(c, &command, NULL);
}

void client_attributes(struct client *c)
{
    uint64_t roll = sim_below(13);
    if (roll < 7)
        changes_propose(c);
    else if (roll < 9)
        owner_add(c);
    else if (roll < 10)
        owner_remove(c);
    else if (roll < 11)
        app_password_add(c);
    else
        password_set(c);
}
