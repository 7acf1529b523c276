/* The Identity data type (RFC 8621 section 6). On the request's coroutine.
 *
 * Each address that the user may send as has an identity that cannot be deleted. Every method first creates and destroys those as
 * needed, so they have ordinary states and changes. Their ids follow from their addresses, so nodes that do this at once agree.
 * Without a quorum nothing can be stored: during a /get, c->data then maps the id of each missing one to its value. */
#include "base/json.h"
#include "node/frontend/jmap/envelope.h"
#include "node/frontend/jmap/methods.h"
#include "node/frontend/jmap/submission.h"
#include "protocol/admin/display_name.h"
#include "protocol/backend_delivery.h"
#include "store/attribute_value.h"
#include "store/send_as.h"

enum { DEFAULTS_MAX = 100, SEARCH_STEPS = 50000 };

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"name", JMAP_STRING, 0, "\"\""},
    {"email", JMAP_STRING, JMAP_REQUIRED | JMAP_IMMUTABLE, NULL},
    {"replyTo", JMAP_OBJECTS, JMAP_NULLABLE, NULL},
    {"bcc", JMAP_OBJECTS, JMAP_NULLABLE, NULL},
    {"textSignature", JMAP_STRING, 0, "\"\""},
    {"htmlSignature", JMAP_STRING, 0, "\"\""},
    {"mayDelete", JMAP_BOOLEAN, JMAP_SERVER_SET, NULL},
    {"isShared", JMAP_BOOLEAN, JMAP_SERVER_SET | JMAP_ON_REQUEST, NULL}, /* an extension */
    {0},
};

/* ---- the default identities ---- */

/* In the stored value of an identity that was created for the user's own address: 1 for the first, 2 after a rename, and so on. */
#define OWN_NUMBER "ownNumber"

static uint64_t default_id(struct slice address)
{
    return (checksum64(address) >> 2) | OBJECT_CHOSEN_BIT;
}

struct survey {
    struct store_view *view;
    uint64_t user;
    size_t kept;
    json_t *missing;  /* addresses */
    struct buf stale; /* ids */
    json_t *last_own; /* the value with the highest OWN_NUMBER; may be NULL */
};

static json_int_t own_number(const json_t *record)
{
    return json_get_int(record, OWN_NUMBER);
}

static bool default_check(void *arg, const struct store_object *o)
{
    struct survey *s = arg;
    json_auto_t *record = jmap_object_parse(o);
    if (store_address_belongs(s->view, s->user, json_slice(json_object_get(record, "email"))))
        s->kept++;
    else
        buf_put_u64(&s->stale, o->id);
    if (own_number(record) > own_number(s->last_own)) {
        json_decref(s->last_own);
        s->last_own = json_incref(record);
    }
    return true;
}

static bool address_check(void *arg, struct slice address)
{
    struct survey *s = arg;
    struct store_object o;
    if (store_object_get(s->view, s->user, EMAIL_TYPE_IDENTITY, default_id(address), &o) != 0)
        json_array_append_new(s->missing, jmap_text(address));
    return s->kept + json_array_size(s->missing) < DEFAULTS_MAX;
}

static bool survey_run(void *arg)
{
    struct survey *s = arg;
    store_object_each(s->view, s->user, EMAIL_TYPE_IDENTITY, OBJECT_CHOSEN_BIT - 1, default_check, s);
    store_send_as_each(s->view, s->user, SEARCH_STEPS, address_check, s);
    return false;
}

/* That of the address's account; for an alias, the user's. */
static json_t *default_name(struct jmap_call *c, struct slice address)
{
    struct store_account a;
    uint64_t account = store_account_find(jmap_view(c), address, &a) == 0 ? a.id : jmap_user(c);
    return jmap_text(attribute_value(jmap_view(c), owner_account(account), DISPLAY_NAME_ATTRIBUTE));
}

/* After the user or the domain was renamed, the user's own identity has the name and signatures of the one before. */
static void default_create(struct jmap_call *c, json_t *address, json_t *last_own)
{
    struct jmap_object o = {.type = EMAIL_TYPE_IDENTITY, .id = default_id(json_slice(address))};
    o.value = json_pack("{s:o, s:O, s:n, s:n, s:s, s:s}", "name", default_name(c, json_slice(address)), "email",
                        address, "replyTo", "bcc", "textSignature", "", "htmlSignature", "");
    if (slice_eq(json_slice(address), slice_str(jmap_user_address(c)))) {
        json_object_update(o.value, last_own);
        json_object_update_new(o.value,
                               json_pack("{s:O, s:I}", "email", address, OWN_NUMBER, own_number(last_own) + 1));
    }
    if (c->is_read_only)
        json_object_set(c->data, jmap_id_format(JMAP_ID_IDENTITY, o.id, (char[JMAP_ID_SIZE]){}), o.value);
    else
        (void)jmap_object_put(c, &o); /* another request may have been faster; a full store must not fail a /get */
    json_decref(o.value);
}

static bool defaults_update(struct jmap_call *c)
{
    struct survey s = {.view = jmap_view(c), .user = jmap_user(c), .missing = json_array()};
    (void)jmap_compute(c, survey_run, &s);
    for (size_t i = 0; i < json_array_size(s.missing) && !jmap_failed(c); i++)
        default_create(c, json_array_get(s.missing, i), s.last_own);
    for (struct reader r = {.in = buf_slice(&s.stale)}; r.in.n > 0 && !jmap_failed(c) && !c->is_read_only;)
        (void)jmap_object_destroy(c, EMAIL_TYPE_IDENTITY, read_u64(&r));
    json_decref(s.last_own);
    json_decref(s.missing);
    buf_close(&s.stale);
    c->has_written = false; /* nothing that the client has asked for */
    return !jmap_failed(c);
}

void jmap_identity_get(struct jmap_call *c)
{
    c->data = json_object();
    if (defaults_update(c))
        jmap_get(c);
    json_decref(c->data);
}

void jmap_identity_changes(struct jmap_call *c)
{
    if (c->is_read_only || defaults_update(c))
        jmap_changes(c);
}

void jmap_identity_set(struct jmap_call *c)
{
    if (defaults_update(c))
        jmap_set(c);
}

/* ---- reading ---- */

static const char *identity_state(struct jmap_call *c)
{
    return jmap_store_state(c, EMAIL_TYPE_IDENTITY);
}

static bool id_append(void *ids, const struct store_object *o)
{
    json_array_append_new(ids, jmap_id_json(JMAP_ID_IDENTITY, o->id));
    return true;
}

/* Clients take the first one, so that is the user's own address. */
static void identity_all(struct jmap_call *c, json_t *ids)
{
    struct store_account a;
    json_auto_t *own = store_account_get(jmap_view(c), jmap_user(c), &a) == 0
                           ? jmap_id_json(JMAP_ID_IDENTITY, default_id(a.address))
                           : NULL;
    store_object_each(jmap_view(c), jmap_user(c), EMAIL_TYPE_IDENTITY, 0, id_append, ids);
    JSON_EACH_MEMBER(key, value, c->data)
        json_array_append_new(ids, json_string(key));
    for (size_t i = 1; i < json_array_size(ids); i++)
        if (json_equal(json_array_get(ids, i), own)) {
            json_array_remove(ids, i);
            json_array_insert(ids, 0, own);
        }
}

static json_t *identity_get(struct jmap_call *c, const char *text, const json_t *wanted)
{
    uint64_t id = jmap_id_parse(JMAP_ID_IDENTITY, text);
    json_t *record = jmap_object_get(c, EMAIL_TYPE_IDENTITY, id, NULL);
    if (!record && c->is_read_only)
        record = json_copy(json_object_get(c->data, text));
    struct slice address = json_slice(json_object_get(record, "email"));
    if (record && jmap_wants(wanted, "isShared"))
        json_object_set_new(record, "isShared",
                            json_boolean(store_address_is_shared(jmap_view(c), jmap_user(c), address)));
    if (record)
        json_object_set_new(record, "mayDelete", json_boolean(!(id & OBJECT_CHOSEN_BIT)));
    return record;
}

const char *jmap_identity_address(struct jmap_call *c, const char *id)
{
    json_auto_t *record = identity_get(c, id, NULL);
    return record ? arena_str(&c->arena, json_slice(json_object_get(record, "email"))) : NULL;
}

static bool identity_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    return jmap_store_changes(c, EMAIL_TYPE_IDENTITY, JMAP_ID_IDENTITY, changes, NULL);
}

/* ---- writing ---- */

/* Each EmailAddress gets its `name`, which may be left out. */
static bool addresses_check(struct jmap_change *change, const char *property)
{
    const json_t *list = json_object_get(change->values, property);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *address = json_array_get(list, i), *name = json_object_get(address, "name");
        if (!name)
            json_object_set_new(address, "name", name = json_null());
        if (json_object_size(address) != 2 || !json_is_string(json_object_get(address, "email")) ||
            !(json_is_null(name) || json_is_string(name)))
            return jmap_refuse_property(change, property, "each address must have an email, and may have a name");
    }
    return true;
}

static void identity_create(struct jmap_call *c, struct jmap_change *change)
{
    struct backend *b = jmap_backend(c);
    struct jmap_object o = {.type = EMAIL_TYPE_IDENTITY, .value = change->values};
    const char *address = jmap_address_parse(&c->arena, json_slice(json_object_get(change->values, "email")));
    if (!address)
        jmap_refuse_property(change, "email", "this is not a valid email address");
    else if (!b->delivery->sender_allowed(b, jmap_user(c), slice_str(address)))
        jmap_refuse(change, "forbiddenFrom", "the user may not send as this address");
    else if (addresses_check(change, "replyTo") && addresses_check(change, "bcc") &&
             jmap_refuse_status(c, change, jmap_object_put(c, &o)))
        json_object_update_new(change->result,
                               json_pack("{s:o, s:b}", "id", jmap_id_json(JMAP_ID_IDENTITY, o.id), "mayDelete", true));
}

static void identity_update(struct jmap_call *c, struct jmap_change *change)
{
    struct jmap_object o = {.type = EMAIL_TYPE_IDENTITY, .id = jmap_id_parse(JMAP_ID_IDENTITY, change->id)};
    if (!addresses_check(change, "replyTo") || !addresses_check(change, "bcc"))
        return;
    o.value = jmap_object_get(c, o.type, o.id, &o.version);
    json_object_update(o.value, change->values);
    int status = o.value ? jmap_object_put(c, &o) : ERR_NOTFOUND;
    if (status == ERR_CONFLICT && jmap_arg(c, "ifInState") && !c->has_written)
        jmap_fail(c, "stateMismatch", "ifInState is not the present state");
    jmap_refuse_status(c, change, status);
    json_decref(o.value);
}

static void identity_destroy(struct jmap_call *c, struct jmap_change *change)
{
    uint64_t id = jmap_id_parse(JMAP_ID_IDENTITY, change->id);
    if (id & OBJECT_CHOSEN_BIT)
        jmap_refuse(change, "forbidden", "this identity exists as long as the user may send as its address");
    else
        jmap_refuse_status(c, change, jmap_object_destroy(c, EMAIL_TYPE_IDENTITY, id));
}

const struct jmap_type jmap_identity_type = {
    .properties = properties,
    .state = identity_state,
    .all = identity_all,
    .get = identity_get,
    .changes = identity_changes,
    .create = identity_create,
    .update = identity_update,
    .destroy = identity_destroy,
};
