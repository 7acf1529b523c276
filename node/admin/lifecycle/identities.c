/* What `user secure` does to JMAP identities (node/frontend/jmap/identity.c), push subscriptions and preferences. Clients add an identity's Bcc,
 * Reply-To and signature to every new message, and remote images tell their sender when and where the user reads. Main loop. */
#include "base/json.h"
#include "node/admin/lifecycle/secured_items.h"
#include "store/email.h"
#include "store/preferences.h"

enum { TARGETS_LISTED_MAX = 100, TARGET_BYTES_MAX = 254 };

#define OWN_NUMBER "ownNumber" /* highest in the identity of the user's present address */

struct search {
    struct lifecycle *l;
    Merlion__Command *command;
};

static Merlion__ObjectSet *object_command(struct search *s, enum email_type type, uint64_t id)
{
    struct arena *a = &s->l->arena;
    Merlion__Command *c = s->command = command_new(a, MERLION__COMMAND__OP_OBJECT_ONLY);
    merlion__object_only__init(c->object_only = arena_alloc(a, sizeof *c->object_only));
    merlion__object_set__init(c->object = arena_alloc(a, sizeof *c->object));
    c->object->account = s->l->account.id;
    c->object->type = type;
    c->object->id = id;
    return c->object;
}

static void target_list(json_t *listed, const char *address)
{
    json_auto_t *text = admin_text(slice_first(slice_str(address), TARGET_BYTES_MAX));
    bool is_wanted = json_array_size(listed) < TARGETS_LISTED_MAX;
    for (size_t i = 0; is_wanted && i < json_array_size(listed); i++)
        is_wanted = !json_equal(json_array_get(listed, i), text);
    if (is_wanted)
        json_array_append(listed, text);
}

static void member_keep(struct lifecycle *l, const char *kind, const json_t *identity, const char *key,
                        const char *value, json_t *entry)
{
    struct slice email = slice_str(json_get_text(identity, "email"));
    bool is_own = json_get_int(identity, OWN_NUMBER) > 0 && slice_eq(email, l->account.address);
    secured_item_keep(l, kind, email, slice_str(value),
                      json_pack("{s:I, s:b, s:s, s:O*}", "identity", (json_int_t)l->parts[l->part].done, "own", is_own,
                                "member", key, "entry", entry));
}

/* These two return whether there was something to clear. */
static bool targets_clear(struct lifecycle *l, json_t *identity, const char *key)
{
    const json_t *targets = json_object_get(identity, key);
    JSON_EACH(target, targets) {
        target_list(json_object_get(admin_result(l->call), "identity_targets"), json_get_text(target, "email"));
        member_keep(l, strcmp(key, "bcc") == 0 ? "bcc" : "reply-to", identity, key, json_get_text(target, "email"),
                    target);
    }
    return json_array_size(targets) > 0 && json_object_set_new(identity, key, json_null()) == 0;
}

static bool signature_clear(struct lifecycle *l, json_t *identity, const char *key)
{
    if (json_string_length(json_object_get(identity, key)) == 0)
        return false;
    lifecycle_removed(l, "signature", slice_str(json_get_text(identity, "email")),
                      slice_str(json_get_text(identity, key)));
    member_keep(l, "signature", identity, key, json_get_text(identity, key), NULL);
    return json_object_set_new(identity, key, json_string("")) == 0;
}

static Merlion__ObjectSet *identity_write(struct search *s, uint64_t id, const json_t *identity)
{
    Merlion__ObjectSet *set = object_command(s, EMAIL_TYPE_IDENTITY, id);
    set->value.len = json_dumpb(identity, NULL, 0, JSON_COMPACT);
    set->value.data = arena_alloc(&s->l->arena, set->value.len);
    json_dumpb(identity, (char *)set->value.data, set->value.len, JSON_COMPACT);
    return set;
}

static bool identity_clear(void *arg, const struct store_object *o)
{
    struct search *s = arg;
    json_auto_t *identity = json_parse(o->value, JSON_ALLOW_NUL);
    struct slice name = slice_str(json_get_text(identity, "name"));
    s->l->parts[s->l->part].done = o->id; /* also for member_keep */
    bool changed = targets_clear(s->l, identity, "bcc");
    changed |= targets_clear(s->l, identity, "replyTo");
    changed |= signature_clear(s->l, identity, "textSignature");
    changed |= signature_clear(s->l, identity, "htmlSignature");
    s->l->has_sender_name |= name.n > 0;
    if (changed)
        (void)identity_write(s, o->id, identity);
    return !changed;
}

static bool subscription_destroy(void *arg, const struct store_object *o)
{
    struct search *s = arg;
    json_auto_t *subscription = json_parse(o->value, JSON_ALLOW_NUL);
    lifecycle_removed(s->l, "push-subscription", slice_str(json_get_text(subscription, "deviceClientId")),
                      slice_str(""));
    object_command(s, EMAIL_TYPE_PUSH, o->id)->destroy = true;
    return false;
}

static Merlion__Command *preference_clear(struct lifecycle *l, const char *attribute, const char *kind)
{
    const struct slice value = attribute_value(l->view, owner_account(l->account.id), attribute);
    if (value.n == 0)
        return NULL;
    secured_item_keep(l, kind, SLICE_LITERAL(""), value, NULL);
    return lifecycle_unset(l, lifecycle_attributes(l), attribute);
}

Merlion__Command *lifecycle_jmap_secure(struct lifecycle *l)
{
    struct search s = {.l = l};
    store_object_each(l->view, l->account.id, EMAIL_TYPE_PUSH, 0, subscription_destroy, &s);
    if (!s.command)
        store_object_each(l->view, l->account.id, EMAIL_TYPE_IDENTITY, l->parts[l->part].done, identity_clear, &s);
    if (!s.command)
        s.command = preference_clear(l, IMAGE_SENDERS_ATTRIBUTE, "image-senders");
    if (!s.command)
        s.command = preference_clear(l, KNOWN_SENDERS_ATTRIBUTE, "known-senders");
    return s.command;
}

/* False: the list has it already. */
static bool address_append(json_t *identity, const char *key, json_t *entry)
{
    if (!json_is_array(json_object_get(identity, key)))
        json_object_set_new(identity, key, json_array());
    json_t *list = json_object_get(identity, key);
    return !json_array_has(list, entry) && json_array_append(list, entry) == 0;
}

struct own_search {
    uint64_t id;
    int64_t number;
};

static bool own_see(void *arg, const struct store_object *o)
{
    struct own_search *s = arg;
    json_auto_t *identity = json_parse(o->value, JSON_ALLOW_NUL);
    if (json_get_int(identity, OWN_NUMBER) > s->number)
        *s = (struct own_search){o->id, json_get_int(identity, OWN_NUMBER)};
    return true;
}

/* A rename gives the user a new identity, which succeeds the one before. */
static uint64_t identity_now(const struct lifecycle *l, const json_t *item)
{
    struct own_search s = {.id = json_get_u64(item, "identity")};
    if (json_get_bool(item, "own"))
        store_object_each(l->view, l->account.id, EMAIL_TYPE_IDENTITY, 0, own_see, &s);
    return s.id;
}

int secured_identity_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r,
                             struct err_detail *e)
{
    struct search s = {.l = l};
    struct store_object o;
    const char *key = json_get_text(item, "member");
    json_t *entry = json_object_get(item, "entry");
    if (store_object_get(l->view, l->account.id, EMAIL_TYPE_IDENTITY, identity_now(l, item), &o))
        return err_set(e, ERR_NOTFOUND, "the identity has been deleted");
    json_t *identity = admin_own(l->call, json_parse(o.value, JSON_ALLOW_NUL));
    if (entry ? !address_append(identity, key, entry)
              : strcmp(json_get_text(identity, key), json_get_text(item, "value")) == 0)
        return 0;
    if (!entry && json_get_text(identity, key)[0])
        return err_set(e, ERR_CONFLICT, "the identity has another signature");
    if (!entry)
        json_object_set(identity, key, json_object_get(item, "value"));
    Merlion__ObjectSet *set = identity_write(&s, o.id, identity);
    set->check = true;
    set->if_version = o.version;
    *command_r = s.command;
    return 0;
}
