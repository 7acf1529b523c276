#include "node/core/runtime/one_zone.h"

#include "base/slice.h"
#include "store/email.h"

/* A name that ends with a dot stands for all that begin with it. */
static const char *const settings[] = {"acknowledge.", "backup.", "member.", "leader.prefer", NULL};
static const char *const attributes[] = {"web.",
                                         "totp",
                                         "suspended",
                                         "credentials.revoked",
                                         "directory.failed-binds",
                                         "directory.failing",
                                         "directory.lock",
                                         "directory.state",
                                         "directory.reason",
                                         "directory.password-stamp",
                                         "directory.passwords",
                                         NULL};

static bool is_listed(const char *const *names, struct slice name)
{
    for (; *names; names++) {
        struct slice listed = slice_str(*names);
        if (slice_eq(listed, listed.p[listed.n - 1] == '.' ? slice_first(name, listed.n) : name))
            return true;
    }
    return false;
}

static bool settings_are_exempt(const Merlion__Settings *op)
{
    for (size_t i = 0; i < op->n_set; i++)
        if (!is_listed(settings, slice_str(op->set[i]->name)))
            return false;
    return true;
}

static bool attributes_are_exempt(const Merlion__AttributesSet *op)
{
    for (size_t i = 0; i < op->n_changes; i++)
        if (!is_listed(attributes, slice_make(op->changes[i]->name.data, op->changes[i]->name.len)))
            return false;
    return true;
}

static bool is_only_a_lock(const Merlion__UserSet *op)
{
    return (op->has_locked || op->locked) && !(op->password && op->password[0]) && !op->has_quota &&
           !op->has_quota_messages && !op->has_held && !op->has_keep_days;
}

/* Identity/get creates and destroys these as the user's addresses change. A client can only update them. */
static bool is_default_identity(const Merlion__ObjectSet *o)
{
    return o && o->type == EMAIL_TYPE_IDENTITY && (o->id & OBJECT_CHOSEN_BIT) &&
           (o->destroy || (o->check && o->if_version == 0));
}

bool one_zone_suffices(const Merlion__Command *command)
{
    switch (command->op_case) {
    case MERLION__COMMAND__OP_MEMBER_SET:
    case MERLION__COMMAND__OP_MEMBER_REMOVE:
    case MERLION__COMMAND__OP_QUEUE_LEASE:
    case MERLION__COMMAND__OP_QUEUE_OUTCOME:
    case MERLION__COMMAND__OP_QUEUE_VOID:
    case MERLION__COMMAND__OP_UPKEEP:
    case MERLION__COMMAND__OP_AUDIT_APPEND:
    case MERLION__COMMAND__OP_TOLD_ONLY:
    case MERLION__COMMAND__OP_EMAIL_INDEX:
        return true;
    case MERLION__COMMAND__OP_SETTINGS:
        return settings_are_exempt(command->settings);
    case MERLION__COMMAND__OP_ATTRIBUTES_SET:
        return attributes_are_exempt(command->attributes_set);
    case MERLION__COMMAND__OP_USER_SET:
        return is_only_a_lock(command->user_set);
    case MERLION__COMMAND__OP_QUEUE_CONTROL:
        return command->queue_control->action == MERLION__QUEUE_CONTROL__ACTION__HOLD;
    case MERLION__COMMAND__OP_OBJECT_ONLY:
        return is_default_identity(command->object);
    default:
        return false;
    }
}
