/* Sessions that rename users and domains, and administer them meanwhile. Names are drawn blindly, so many are refused. */
#include "tests/sim/client.h"
#include "tests/sim/rename.h"

#include "store/account_names.h"
#include "store/address_change.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/lists.h"
#include "store/old_server.h"

#define COMMAND(type, field, case_name)                                                                                \
    Merlion__Command command = MERLION__COMMAND__INIT;                                                                 \
    Merlion__##type op;                                                                                                \
    merlion__##field##__init(&op);                                                                                     \
    command.field = &op;                                                                                               \
    command.op_case = MERLION__COMMAND__OP_##case_name

#define LASTING_ALIAS "p1@sim.test" /* seldom replaced, so that a comparison sees what became of its target */

static char *domains[RENAME_DOMAINS] = {"r0.test", "r1.test", "r2.test"};
static char *addresses[RENAME_DOMAINS * RENAME_LOCALS] = {"p0@r0.test", "p1@r0.test", "p2@r0.test",
                                                          "p0@r1.test", "p1@r1.test", "p2@r1.test",
                                                          "p0@r2.test", "p1@r2.test", "p2@r2.test"};

static char *domain_any(void)
{
    return domains[sim_below(RENAME_DOMAINS)];
}

/* With few addresses, aliases often refer to each other, and come back with the same target. */
static bool is_crowded(void)
{
    return plan.removal && sim_seed % 25 >= 15;
}

static bool follows_a_peer(void)
{
    return plan.removal && sim_seed % 25 >= 22;
}

static char *address_any(void)
{
    return addresses[sim_below(is_crowded() ? RENAME_LOCALS + 1 : sizeof addresses / sizeof *addresses)];
}

static Merlion__Attribute attribute_make(const char *name, const char *value)
{
    Merlion__Attribute a = MERLION__ATTRIBUTE__INIT;
    a.name = (ProtobufCBinaryData){strlen(name), (uint8_t *)name};
    a.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)value};
    return a;
}

/* The last name stays free for renames and aliases, at first. Some catch-alls come with an old server; the others remove it.
 * Without a catch-all, the domain gets staff of its own. */
static void domain_add(struct client *c)
{
    COMMAND(DomainAdd, domain_add, DOMAIN_ADD);
    op.name = domains[sim_below(RENAME_DOMAINS - 1)];
    op.catch_all = sim_chance(500000) ? address_any() : "";
    Merlion__Attribute old_server = attribute_make(ATTRIBUTE_OLD_SERVER, strstr(op.catch_all, "p0@") ? "old.test" : "");
    Merlion__Attribute id = attribute_make(DOMAIN_ID_ATTRIBUTE, "any");
    op.attributes = (Merlion__Attribute *[]){&old_server, &id};
    op.n_attributes = op.catch_all[0] ? 1 : 2;
    client_propose(c, &command, NULL);
}

static void domain_remove(struct client *c)
{
    COMMAND(DomainRemove, domain_remove, DOMAIN_REMOVE);
    op.name = domain_any();
    client_propose(c, &command, NULL);
}

static void user_add(struct client *c)
{
    COMMAND(UserAdd, user_add, USER_ADD);
    op.address = address_any();
    client_propose(c, &command, NULL);
}

/* Some have a condition, which may be false, or become false before the command is applied. */
static void user_remove(struct client *c)
{
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = address_any();
    op.erase = true; /* leaver.c has the users who are kept */
    Merlion__Attribute expected = attribute_make("leaver", sim_chance(300000) ? "left" : "");
    op.if_account = sim_chance(500000) ? model_rename_account(op.address) + sim_chance(300000) : 0;
    op.if_attribute = sim_chance(500000) ? &expected : NULL;
    op.has_if_usage = sim_chance(500000);
    op.if_messages = sim_chance(300000);
    client_propose(c, &command, NULL);
}

/* Only its target may send as it. */
static void alias_set(struct client *c, char *address, char *target, bool is_former)
{
    COMMAND(AliasAdd, alias_add, ALIAS_ADD);
    op.address = address;
    op.targets = &target;
    op.n_targets = 1;
    Merlion__Attribute send_as = attribute_make(ATTRIBUTE_LIST_SEND_AS, target);
    Merlion__Attribute login = attribute_make(OLD_LOGIN_ATTRIBUTE, "1");
    Merlion__Attribute former = attribute_make("directory.alias", target[1] == '0' ? "former 0" : "former 2");
    op.attributes = (Merlion__Attribute *[]){&send_as, is_former ? &former : &login};
    op.n_attributes = is_former || target[1] == '1' ? 2 : 1;
    client_propose(c, &command, NULL);
}

/* Some are a former address that the directory sync passes on. As there, those form no circle. */
static void alias_add(struct client *c)
{
    char *target = address_any();
    char *address = address_any();
    if (strncmp(address, target, strlen("p0")) != 0) /* else it might be its own target */
        alias_set(c, address, target, false);
    else if (plan.removal && !follows_a_peer())
        alias_set(c, address, sim_chance(500000) ? "p0@sim.test" : "p2@sim.test", true);
}

static void alias_remove(struct client *c)
{
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = address_any();
    op.keep_references = op.address[1] == '2';
    client_propose(c, &command, NULL);
}

static void user_rename(struct client *c)
{
    COMMAND(UserRename, user_rename, USER_RENAME);
    op.from = address_any();
    op.to = address_any();
    op.no_alias = sim_chance(500000);
    char *aliases[1 + (sizeof addresses / sizeof *addresses)] = {LASTING_ALIAS};
    memcpy((void *)&aliases[1], (const void *)addresses, sizeof addresses);
    op.aliases = aliases;
    op.n_aliases = sizeof aliases / sizeof *aliases;
    op.catch_alls = domains;
    op.n_catch_alls = RENAME_DOMAINS;
    client_propose(c, &command, NULL);
}

static void domain_alias_add(struct client *c)
{
    COMMAND(DomainAliasAdd, domain_alias_add, DOMAIN_ALIAS_ADD);
    op.name = domain_any();
    op.domain = domain_any();
    client_propose(c, &command, NULL);
}

static void domain_alias_remove(struct client *c)
{
    COMMAND(DomainAliasRemove, domain_alias_remove, DOMAIN_ALIAS_REMOVE);
    op.name = domain_any();
    client_propose(c, &command, NULL);
}

static void domain_rename(struct client *c)
{
    COMMAND(DomainRename, domain_rename, DOMAIN_RENAME);
    if (sim_chance(150000)) {
        bool back = sim_chance(500000);
        op.from = back ? "sim2.test" : "sim.test";
        op.to = back ? "sim.test" : "sim2.test";
    } else {
        op.from = domain_any();
        op.to = domain_any();
        op.no_alias = sim_chance(500000);
    }
    op.dkim_keys = (ProtobufCBinaryData){1, (uint8_t *)"k"};
    client_propose(c, &command, NULL);
}

/* A paired cluster reports a removal, or the rename of a domain. That must have no effect if the domain is here. */
static void paired_remove(struct client *c)
{
    Merlion__Command command;
    struct arena arena = {0};
    struct buf value = {0};
    struct address_change change = {.kind = ADDRESS_REMOVED, .address = slice_str(address_any())};
    if (sim_chance(sim_seed % 25 == 24 ? 50000 : 500000)) {
        /* The sweep of a replaced name would repair what the rename has missed, so some seeds have none. */
        change.kind = sim_seed % 25 == 23 || sim_chance(500000) ? ADDRESS_DOMAIN_RENAMED : ADDRESS_DOMAIN_REPLACED;
        change.address = slice_str(sim_chance(700000) ? domains[1] : domain_any()); /* aliases lead there */
        change.new_address = slice_str(sim_chance(700000) ? domains[2] : domain_any());
    } else if (sim_chance(100000)) {
        change.address = slice_from(change.address, strlen("p0@"));
    }
    if (sim_chance(100000))
        alias_set(c, LASTING_ALIAS, "p0@r1.test", false);
    address_change_write(&value, &change);
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_cluster(),
                           SLICE_LITERAL(ADDRESS_CHANGE_APPLY), buf_slice(&value));
    client_propose(c, &command, NULL);
    buf_close(&value);
    arena_close(&arena);
}

static void upkeep(struct client *c)
{
    COMMAND(Upkeep, upkeep, UPKEEP);
    client_propose(c, &command, NULL);
}

static bool domain_replace(struct client *c, char *from, char *to)
{
    COMMAND(DomainRename, domain_rename, DOMAIN_RENAME);
    op.from = from;
    op.to = to;
    op.no_alias = true;
    return client_propose(c, &command, NULL) == 0;
}

/* Two cases that chance hardly ever produces. A user is removed before a rename has reached the address, and later than the second
 * in which it began. Then the domain returns to the name that it has freed. */
static void rename_and_return(struct client *c)
{
    const uint64_t n = sizeof addresses / sizeof *addresses, i = sim_below(n);
    char *from = domains[i / RENAME_LOCALS], *to = domains[RENAME_DOMAINS - 1];
    if (!model_rename_account(addresses[i]) || !domain_replace(c, from, to))
        return;
    client_upkeep_delay(3LL * SIM_S);
    sim_sleep(2LL * SIM_S);
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = addresses[n - RENAME_LOCALS + i % RENAME_LOCALS];
    op.erase = true;
    client_propose(c, &command, NULL);
    for (unsigned tries = 0; tries < 30 && !domain_replace(c, to, from); tries++)
        upkeep(c);
}

void client_rename(struct client *c)
{
    static void (*const acts[])(struct client *) = {
        domain_add,    domain_add,    domain_remove,    user_add,
        user_add,      user_add,      user_remove,      alias_add,
        alias_add,     alias_remove,  user_rename,      user_rename,
        user_rename,   user_rename,   domain_alias_add, domain_alias_remove,
        domain_rename, domain_rename, upkeep,           upkeep,
        upkeep,        upkeep,        upkeep,           upkeep,
    };
    if (plan.removal && sim_chance(100000))
        client_setting(c, RELAY_SETTING, RELAY_SENDERS);
    for (unsigned i = 0; is_crowded() && i < 4; i++)
        (i == 0 && sim_chance(300000) ? domain_add : i == 2 ? alias_remove : alias_add)(c);
    if (follows_a_peer() && check_format() >= STORE_FORMAT_ADDRESS_CHANGE)
        paired_remove(c);
    if (plan.removal && sim_seed % 25 >= 5 && sim_seed % 25 < 10)
        rename_and_return(c);
    acts[sim_below(sizeof acts / sizeof *acts)](c);
}
