/* The walk over the parts of an account. Main loop. */
#include "node/admin/lifecycle/parts.h"

#include "node/admin/common/mail.h"
#include "node/identity/directory/sync/attributes.h"
#include "store/account_parts.h"

#include <stdlib.h>

/* JSON may take six bytes for one, and the notes repeat them. */
enum { REPORT_BYTES_MAX = ADMIN_LINE_MAX / 16, REPORT_ENTRY_BYTES = 16 };

bool lifecycle_read(struct lifecycle *l)
{
    lifecycle_close(l);
    l->view = l->account.id ? admin_view(l->call) : admin_account_view(l->call, "address", &l->account);
    if (!l->view)
        return false;
    if (store_account_get(l->view, l->account.id, &l->account) != 0)
        return admin_refuse(l->call, ERR_CONFLICT, "see: mailctl audit", "the account was removed at the same time");
    l->record = leaver_record_get(l->view, l->account.id);
    return true;
}

void lifecycle_close(struct lifecycle *l)
{
    json_decref(PTR_TAKE(l->record));
    arena_close(&l->arena);
}

struct clearing {
    struct lifecycle *l;
    Merlion__Command *command;
};

static bool attribute_clear(void *arg, struct slice name, struct slice)
{
    struct clearing *c = arg;
    if (account_part_of_attribute(name) == account_parts[c->l->part])
        lifecycle_unset(c->l, c->command, arena_str(&c->l->arena, name));
    return c->command->attributes_set->n_changes < ATTRIBUTE_CHANGES_MAX;
}

static Merlion__Command *attributes_clear(struct lifecycle *l)
{
    struct clearing c = {l, lifecycle_attributes(l)};
    c.command->attributes_set->notify = true;
    store_attribute_each(l->view, owner_account(l->account.id), slice_str(""), slice_str(""), attribute_clear, &c);
    return c.command->attributes_set->n_changes ? c.command : NULL;
}

#define KEEP(function) NULL
#define CLEAR(function) attributes_clear
#define HOOK(function) function
#define PART(name, leave, reinstate, secure, ...)                                                                      \
    {leave(lifecycle_##name##_leave), reinstate(lifecycle_##name##_reinstate), secure(lifecycle_##name##_secure)},
static lifecycle_hook *const hooks[LIFECYCLE_PARTS][LIFECYCLE_EVENTS] = {
#include "store/account_parts.def"
};

const Merlion__Command *lifecycle_next(struct lifecycle *l, enum lifecycle_event event)
{
    const Merlion__Command *command = NULL;
    for (unsigned i = 0; !command && i < LIFECYCLE_PARTS; i++) {
        l->part = l->turn++ % LIFECYCLE_PARTS;
        if (hooks[l->part][event] && l->parts[l->part].refusals < LIFECYCLE_REFUSALS_MAX)
            command = hooks[l->part][event](l);
    }
    return command;
}

/* ---- for hooks ---- */

int64_t lifecycle_now_ms(const struct lifecycle *l)
{
    return replication_trusted_ms(l->call->host->services->replication);
}

json_t *lifecycle_todo(const struct lifecycle *l, const char *key)
{
    return json_object_get(json_object_get(l->record, "todo"), key);
}

json_t *lifecycle_was(const struct lifecycle *l, const char *key)
{
    return json_object_get(json_object_get(l->record, "was"), key);
}

Merlion__Command *lifecycle_first(struct lifecycle *l, const char *key,
                                  Merlion__Command *(*next)(struct lifecycle *l, const json_t *element))
{
    const json_t *all = json_object_get(l->record, key);
    Merlion__Command *command = NULL;
    for (size_t i = 0; !command && i < json_array_size(all); i++)
        command = next(l, json_array_get(all, i));
    return command;
}

struct slice lifecycle_attribute(const struct lifecycle *l, const char *name)
{
    return attribute_value(l->view, owner_account(l->account.id), name);
}

Merlion__Command *lifecycle_attributes(struct lifecycle *l)
{
    Merlion__Command *command = arena_alloc(&l->arena, sizeof *command);
    attributes_command(&l->arena, command);
    return command;
}

Merlion__Command *lifecycle_set(struct lifecycle *l, Merlion__Command *command, const char *name, struct slice value)
{
    attributes_command_add(&l->arena, command->attributes_set, owner_account(l->account.id), slice_str(name), value);
    return command;
}

Merlion__Command *lifecycle_unset(struct lifecycle *l, Merlion__Command *command, const char *name)
{
    return lifecycle_set(l, command, name, slice_str(""));
}

Merlion__Command *lifecycle_replace(struct lifecycle *l, Merlion__Command *command, const char *name,
                                    struct slice value)
{
    const Merlion__AttributesSet *set = lifecycle_set(l, command, name, value)->attributes_set;
    attribute_change_expect(&l->arena, set->changes[set->n_changes - 1], lifecycle_attribute(l, name));
    return command;
}

Merlion__Command *lifecycle_record_write(struct lifecycle *l, Merlion__Command *command)
{
    char *text = l->record ? leaver_record_text(l->view, l->account.id, l->record) : NULL;
    lifecycle_replace(l, command, LEAVER_ATTRIBUTE, slice_str(text ? text : ""));
    free(text);
    return command;
}

void lifecycle_removed(struct lifecycle *l, const char *kind, struct slice name, struct slice value)
{
    json_t *result = admin_result(l->call);
    size_t bytes = l->reported_bytes + REPORT_ENTRY_BYTES + name.n + value.n;
    if (bytes > REPORT_BYTES_MAX) {
        json_object_set_new(result, "truncated", json_true());
        return;
    }
    l->reported_bytes = bytes;
    json_array_append_new(json_object_get(result, "removed"), json_pack("{s:s, s:o, s:o}", "kind", kind, "name",
                                                                        admin_text(name), "value", admin_text(value)));
}
