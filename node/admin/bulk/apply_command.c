/* The commands that make changes, and passwords for users who have none. */
#include "node/admin/bulk/apply.h"
#include "node/identity/auth/networks.h"

void apply_command(enum apply_step step, const struct apply_item *i, const char *hash, struct slice value,
                   struct apply_command *c)
{
#define KIND(type, field, case_name)                                                                                   \
    merlion__##field##__init(&c->field);                                                                               \
    c->command.field = &c->field;                                                                                      \
    c->command.op_case = MERLION__COMMAND__OP_##case_name
    char *name = (char *)(uintptr_t)i->name;
    merlion__command__init(&c->command);
    switch (step) {
    case APPLY_DOMAIN_ADD:
    case APPLY_CATCH_ALL:
        KIND(DomainAdd, domain_add, DOMAIN_ADD);
        c->domain_add.name = name;
        if (step == APPLY_CATCH_ALL)
            c->domain_add.catch_all = (char *)(uintptr_t)i->catch_all;
        break;
    case APPLY_DOMAIN_ALIAS_ADD:
        KIND(DomainAliasAdd, domain_alias_add, DOMAIN_ALIAS_ADD);
        c->domain_alias_add.name = name;
        c->domain_alias_add.domain = (char *)i->alias_of;
        break;
    case APPLY_USER_ADD:
        KIND(UserAdd, user_add, USER_ADD);
        c->user_add.address = name;
        c->user_add.password = (char *)(uintptr_t)hash;
        c->user_add.quota_bytes = i->quota;
        c->user_add.has_quota_messages = i->has_messages && i->messages != STORE_AS_ALL;
        c->user_add.quota_messages = i->messages;
        c->user_add.locked = i->state > 0;
        c->user_add.keep_mail = i->state == ACCOUNT_NO_LOGIN;
        c->user_add.keep_login = i->state == ACCOUNT_NO_SENDING;
        merlion__attribute__init(&c->attribute);
        c->attribute.name = (ProtobufCBinaryData){strlen(NETWORKS_ATTRIBUTE), (uint8_t *)NETWORKS_ATTRIBUTE};
        c->attribute.value = (ProtobufCBinaryData){i->networks.n, (uint8_t *)(uintptr_t)i->networks.p};
        c->attribute_list[0] = &c->attribute;
        c->user_add.attributes = c->attribute_list;
        c->user_add.n_attributes = i->networks.n > 0;
        break;
    case APPLY_USER_SET:
        KIND(UserSet, user_set, USER_SET);
        c->user_set.address = name;
        c->user_set.has_quota = i->set_quota;
        c->user_set.quota_bytes = i->quota;
        c->user_set.has_quota_messages = i->set_messages;
        c->user_set.quota_messages = i->messages;
        c->user_set.quota_messages_as_all = i->messages == STORE_AS_ALL;
        c->user_set.has_locked = i->set_state && !i->adds_lock;
        c->user_set.locked = i->set_state && i->state > 0;
        c->user_set.keep_mail = i->state == ACCOUNT_NO_LOGIN;
        c->user_set.keep_login = i->state == ACCOUNT_NO_SENDING;
        c->user_set.has_held = i->set_kept && i->has_held;
        c->user_set.held = i->held;
        c->user_set.has_keep_days = i->set_kept && i->has_retention;
        c->user_set.keep_as_all = i->retention == STORE_KEEP_AS_ALL;
        c->user_set.keep_days = i->retention == STORE_KEEP_AS_ALL ? 0 : (uint32_t)i->retention;
        break;
    case APPLY_ALIAS_SET:
        KIND(AliasAdd, alias_add, ALIAS_ADD);
        c->alias_add.address = name;
        c->alias_add.may_be_empty = i->target_n == 0;
        c->alias_add.n_targets = i->target_n;
        c->alias_add.targets = (char **)(uintptr_t)i->targets;
        break;
    case APPLY_SETTING_SET:
        KIND(Settings, settings, SETTINGS);
        merlion__setting__init(&c->setting);
        c->setting.name = name;
        c->setting.value = (ProtobufCBinaryData){value.n, (uint8_t *)(uintptr_t)value.p};
        c->setting_list[0] = &c->setting;
        c->settings.n_set = 1;
        c->settings.set = c->setting_list;
        break;
    case APPLY_SHARE_SET:
    case APPLY_SHARE_END:
        KIND(Share, share, SHARE);
        c->members[0] = (char *)(uintptr_t)i->members[0].address;
        c->share.address = name;
        c->share.members = c->members;
        c->share.n_members = 1;
        c->share.end = step == APPLY_SHARE_END;
        c->share.rights = i->members[0].rights;
        c->share.send_as = i->members[0].send_as;
        c->share.common_seen = i->members[0].common_seen;
        break;
    case APPLY_ALIAS_REMOVE:
        KIND(AliasRemove, alias_remove, ALIAS_REMOVE);
        c->alias_remove.address = name;
        break;
    case APPLY_USER_REMOVE:
        KIND(UserRemove, user_remove, USER_REMOVE);
        c->user_remove.address = name;
        break;
    case APPLY_DOMAIN_ALIAS_REMOVE:
        KIND(DomainAliasRemove, domain_alias_remove, DOMAIN_ALIAS_REMOVE);
        c->domain_alias_remove.name = name;
        break;
    case APPLY_DOMAIN_REMOVE:
        KIND(DomainRemove, domain_remove, DOMAIN_REMOVE);
        c->domain_remove.name = name;
        break;
    case APPLY_TYPE_BEFORE_USERS:
    case APPLY_TYPE_FIRST:
    case APPLY_TYPE_SECOND:
    case APPLY_STEPS:
        ENSURE(false);
    }
#undef KIND
}

size_t apply_count(const struct apply *a)
{
    size_t n = 0;
    for (unsigned s = 0; s < APPLY_STEPS; s++)
        for (size_t i = 0; i < a->changes[s].n; i++)
            n += !apply_is_second(a->changes[s].at[i], (enum apply_step)s);
    return n;
}

/* Four groups of five that are read and typed without doubt: 100 bits. */
static const char *password_make(struct arena *a)
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789";
    uint8_t dice[20];
    char text[24], *at = text;
    random_bytes(dice, sizeof dice);
    for (unsigned i = 0; i < sizeof dice; i++) {
        if (i && i % 5 == 0)
            *at++ = '-';
        *at++ = letters[dice[i] % 32];
    }
    const char *made = arena_str(a, slice_make(text, (size_t)(at - text)));
    mem_wipe(dice, sizeof dice);
    mem_wipe(text, sizeof text);
    return made;
}

static bool wants_password(const struct apply_item *user)
{
    return !user->password && !user->hash;
}

bool apply_makes_passwords(const struct apply *a)
{
    const struct apply_list *new = &a->changes[APPLY_USER_ADD];
    for (size_t i = 0; i < new->n; i++)
        if (wants_password(new->at[i]))
            return true;
    return false;
}

void apply_passwords_make(struct apply *a)
{
    const struct apply_list *new = &a->changes[APPLY_USER_ADD];
    for (size_t i = 0; i < new->n; i++)
        if (wants_password(new->at[i])) {
            new->at[i]->password = password_make(&a->arena);
            new->at[i]->made = true;
            buf_printf(&a->out, "%s %s\n", new->at[i]->name, new->at[i]->password);
        }
}
