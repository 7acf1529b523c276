#include "node/admin/bulk/apply_import.h"

#include "node/identity/access/access.h"

static size_t members_count(const json_t *object, const char *const *names)
{
    size_t n = 0;
    for (; *names; names++)
        n += json_object_get(object, *names) != NULL;
    return n;
}

bool apply_import_line_check(struct apply *a, unsigned line, json_t *object)
{
    static const char *const user[] = {"user",    "name",     "password", "hash", "quota", "aliases", "proxy_addresses",
                                       "blocked", "networks", NULL};
    static const char *const alias[] = {"alias", "targets", NULL};
    const char *const *names = json_object_get(object, "user") ? user : alias;

    if (json_object_get(object, names[0]) && members_count(object, names) == json_object_size(object))
        return true;
    return apply_refuse(a, line,
                        "expected a user with name, password, hash, quota and aliases, or an alias with targets");
}

void apply_import_reach_check(struct apply *a, struct store_view *v)
{
    for (size_t n = 0; n < a->items.n; n++) {
        const struct apply_item *i = a->items.at[n];
        if (!access_reaches(v, a->importer, slice_str(i->name)))
            apply_wrong(a, i->line, "%s: the address must be within your domains", i->name);
        else if (i->hash && a->importer->role != ROLE_ADMINISTRATOR) /* as with `user add` */
            apply_wrong(a, i->line, "%s: only an administrator can import password hashes", i->name);
        else if (json_object_get(i->attributes, "networks") && a->importer->role != ROLE_ADMINISTRATOR)
            apply_wrong(a, i->line, "%s: only an administrator can import limits to networks", i->name);
    }
}

static const char *verb_of(enum apply_step step)
{
    switch (step) {
    case APPLY_USER_ADD:
        return "user add";
    case APPLY_USER_SET:
        return "user quota";
    case APPLY_ALIAS_SET:
        return "alias set";
    default: /* the only attribute that other roles than the administrator may import */
        return "user name";
    }
}

static json_t *arguments_of(enum apply_step step, const struct apply_item *i)
{
    json_t *args = json_pack("{s:s}", "address", i->name);

    if (step == APPLY_USER_ADD || step == APPLY_USER_SET)
        json_object_set_new(args, "quota", json_integer((json_int_t)i->quota));
    if (step != APPLY_ALIAS_SET)
        return args;
    json_t *targets = json_array();
    for (unsigned t = 0; t < i->target_n; t++)
        json_array_append_new(targets, json_string(i->targets[t]));
    json_object_set_new(args, "targets", targets);
    return args;
}

static void change_authorize(struct apply *a, struct store *store, enum apply_step step, const struct apply_item *i)
{
    struct admin_request request = {.verb = admin_verb_find(verb_of(step)), .args = arguments_of(step, i)};
    struct principal actor = *a->importer; /* access_check may reduce it */
    struct err_detail why;

    if (access_check(store, &actor, &request, &why) != 0)
        apply_wrong(a, i->line, "%s: %s", i->name, why.text);
    admin_request_close(&request);
}

void apply_import_authorize(struct apply *a, struct store *store)
{
    for (enum apply_step step = 0; step < APPLY_STEPS; step++)
        for (size_t n = 0; n < a->changes[step].n; n++)
            change_authorize(a, store, step, a->changes[step].at[n]);
    a->planned = a->error_n == 0;
}
