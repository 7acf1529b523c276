/* Bcc and Reply-To in the stored values of identities (node/jmap/identity.c). Any thread. */
#include "node/admin/accounts/identity_targets.h"

#include "store/email.h"

#include <string.h>

enum { LISTED_MAX = 100, PROPERTIES = 2 };
static const char *const properties[PROPERTIES] = {"bcc", "replyTo"};

/* NULL: it has no targets. Values are compact JSON with no other arrays, so most need no parsing. */
static json_t *identity_parse(const struct store_object *o)
{
    static const char list_start[] = "\":[{\"";
    bool may_have = memmem(o->value.p, o->value.n, list_start, strlen(list_start)) != NULL;
    json_t *identity = may_have ? json_loadb((const char *)o->value.p, o->value.n, 0, NULL) : NULL;
    for (unsigned i = 0; i < PROPERTIES; i++)
        if (json_array_size(json_object_get(identity, properties[i])) > 0)
            return identity;
    json_decref(identity);
    return NULL;
}

static void target_add(json_t *list, json_t *address)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), address))
            return;
    json_array_append(list, address);
}

static bool targets_add(void *list, const struct store_object *o)
{
    json_t *identity = identity_parse(o);
    for (unsigned i = 0; i < PROPERTIES; i++) {
        const json_t *targets = json_object_get(identity, properties[i]);
        for (size_t k = 0; k < json_array_size(targets) && json_array_size(list) < LISTED_MAX; k++)
            target_add(list, json_object_get(json_array_get(targets, k), "email"));
    }
    json_decref(identity);
    return json_array_size(list) < LISTED_MAX;
}

json_t *identity_targets_list(struct store_view *v, uint64_t account)
{
    json_t *list = json_array();
    store_object_each(v, account, EMAIL_TYPE_IDENTITY, 0, targets_add, list);
    return list;
}

struct search {
    uint64_t id;
    json_t *identity;
};

static bool first_find(void *arg, const struct store_object *o)
{
    struct search *s = arg;
    *s = (struct search){o->id, identity_parse(o)};
    return !s->identity;
}

Merlion__Command *identity_targets_command(struct store_view *v, struct arena *arena, uint64_t account)
{
    struct search s = {0};
    store_object_each(v, account, EMAIL_TYPE_IDENTITY, 0, first_find, &s);
    if (!s.identity)
        return NULL;
    for (unsigned i = 0; i < PROPERTIES; i++)
        json_object_set_new(s.identity, properties[i], json_null());
    Merlion__Command *c = arena_alloc(arena, sizeof *c);
    merlion__command__init(c);
    c->op_case = MERLION__COMMAND__OP_OBJECT_ONLY;
    merlion__object_only__init(c->object_only = arena_alloc(arena, sizeof *c->object_only));
    merlion__object_set__init(c->object = arena_alloc(arena, sizeof *c->object));
    c->object->account = account;
    c->object->type = EMAIL_TYPE_IDENTITY;
    c->object->id = s.id;
    c->object->value.len = json_dumpb(s.identity, NULL, 0, JSON_COMPACT);
    c->object->value.data = arena_alloc(arena, c->object->value.len);
    json_dumpb(s.identity, (char *)c->object->value.data, c->object->value.len, JSON_COMPACT);
    json_decref(s.identity);
    return c;
}
