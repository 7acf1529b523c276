/* Email/copy and Email/import (RFC 8621 sections 4.7 and 4.8), which create Emails from stored messages. On the request's
 * coroutine. */
#include "base/json.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/email_set.h"
#include "node/frontend/jmap/incoming.h"
#include "node/frontend/jmap/methods.h"

/* Runs the creates of Email/set for records of another form. */
static void creates_run(struct jmap_call *c, json_t *records, const struct jmap_field *properties,
                        void (*create)(struct jmap_call *c, struct jmap_change *change))
{
    const struct jmap_type *email = c->type;
    struct jmap_type type = *email;
    type.properties = properties;
    type.create = create;
    c->type = &type;
    jmap_create(c, records);
    c->type = email;
}

/* ---- Email/import ---- */

static const struct jmap_field import_args[] = {
    {.name = "ifInState", .kind = JMAP_STRING},
    {.name = "emails", .kind = JMAP_OBJECT_MAP, .flags = JMAP_REQUIRED},
    {0},
};

static const struct jmap_field import_properties[] = {
    {.name = "blobId", .kind = JMAP_ID, .flags = JMAP_REQUIRED},
    {.name = "mailboxIds", .kind = JMAP_ID_SET, .flags = JMAP_REQUIRED},
    {.name = "keywords", .kind = JMAP_STRING_SET},
    {.name = "receivedAt", .kind = JMAP_UTC_DATE, .flags = JMAP_NULLABLE},
    {0},
};

static bool import_refuse(struct jmap_call *c, struct jmap_change *change, int status)
{
    if (status == ERR_NOTFOUND)
        return jmap_refuse_property(change, "blobId", "there is no blob with this id");
    if (status == ERR_INVALID)
        return jmap_refuse(change, "invalidEmail", "binary content is malformed or too complex to convert");
    return jmap_refuse_status(c, change, status);
}

/* is_binary: an IMAP client would have to send it as a literal8 (RFC 3516). */
static void repaired_import(struct jmap_call *c, struct jmap_change *change, const struct jmap_blob *blob,
                            bool is_binary)
{
    AUTO(jmap_incoming) message;
    int rc = jmap_incoming_begin(c, is_binary ? MIME_REPAIR_LITERAL8 : 0, &message);
    if (rc == 0)
        rc = jmap_blob_read(c, blob, jmap_incoming_feed, &message);
    if (rc == 0)
        rc = jmap_incoming_end(&message, is_binary);
    if (import_refuse(c, change, rc))
        jmap_email_create_write(c, change, &message.body);
}

static void email_import(struct jmap_call *c, struct jmap_change *change)
{
    Merlion__EmailChange *e = jmap_email_create_begin(c, change);
    struct jmap_survey survey = {0};
    struct jmap_blob blob;
    if (!e)
        return;
    bool is_found = jmap_blob_find(c, jmap_account(c), json_slice(json_object_get(change->values, "blobId")), &blob);
    if (!import_refuse(c, change, is_found ? jmap_blob_survey(c, &blob, &survey) : ERR_NOTFOUND) || jmap_failed(c))
        return;
    if (survey.has_received && json_is_null(json_object_get(change->values, "receivedAt")))
        e->received_ms = survey.received_ms;
    if (!survey.is_message)
        jmap_refuse(change, "invalidEmail", "the blob does not begin with a message header");
    else if (blob.id.layer_n > 0 || survey.needs_repair || survey.has_nul)
        repaired_import(c, change, &blob, survey.has_nul);
    else
        jmap_email_create_stored(c, change, &blob);
}

void jmap_email_import(struct jmap_call *c)
{
    if (jmap_args_check(c, import_args, NULL))
        creates_run(c, jmap_arg(c, "emails"), import_properties, email_import);
}

/* ---- Email/copy ---- */

static const struct jmap_field copy_args[] = {
    {.name = "fromAccountId", .kind = JMAP_STRING, .flags = JMAP_REQUIRED},
    {.name = "ifFromInState", .kind = JMAP_STRING},
    {.name = "ifInState", .kind = JMAP_STRING},
    {.name = "create", .kind = JMAP_OBJECT_MAP, .flags = JMAP_REQUIRED},
    {.name = "onSuccessDestroyOriginal", .kind = JMAP_BOOLEAN},
    {.name = "destroyFromIfInState", .kind = JMAP_STRING},
    {0},
};

static const struct jmap_field copy_properties[] = {
    {.name = "id", .kind = JMAP_ID, .flags = JMAP_REQUIRED},
    {.name = "mailboxIds", .kind = JMAP_ID_SET, .flags = JMAP_REQUIRED},
    {.name = "keywords", .kind = JMAP_STRING_SET},
    {.name = "receivedAt", .kind = JMAP_UTC_DATE, .flags = JMAP_NULLABLE},
    {0},
};

static bool from_state_check(struct jmap_call *c, uint64_t from)
{
    struct email_state state;
    if (!jmap_arg(c, "ifFromInState"))
        return true;
    store_email_state(jmap_view(c), from, EMAIL_TYPE_EMAIL, &state);
    return jmap_state_check(c, "ifFromInState", state.text);
}

static void email_copy(struct jmap_call *c, struct jmap_change *change)
{
    uint64_t from = jmap_account_parse(jmap_view(c), jmap_arg_string(c, "fromAccountId"));
    struct store_email original;
    if (!from_state_check(c, from))
        return;
    if (!jmap_email_find(c, &c->arena, from, json_get_string(change->values, "id"), &original)) {
        jmap_refuse(change, "notFound", "the account to copy from has no Email with this id");
        return;
    }
    if (!json_object_get(change->values, "keywords"))
        json_object_set_new(change->values, "keywords", jmap_email_keywords(&original));
    Merlion__EmailChange *e = jmap_email_create_begin(c, change);
    if (!e)
        return;
    struct jmap_blob blob = jmap_blob_of_email(&original);
    jmap_email_record(c, &original, ACT_CONTENT);
    if (json_is_null(json_object_get(change->values, "receivedAt")))
        e->received_ms = original.received_ms;
    jmap_email_create_stored(c, change, &blob);
}

static void originals_destroy(struct jmap_call *c)
{
    json_t *created = json_object_get(c->result, "created"), *ids = json_array();
    JSON_EACH_MEMBER(key, value, created)
        json_array_append(ids, json_object_get(json_object_get(jmap_arg(c, "create"), key), "id"));
    jmap_call_implicit(c, "Email/set",
                       json_pack("{s:O, s:O*, s:o}", "accountId", jmap_arg(c, "fromAccountId"), "ifInState",
                                 jmap_arg(c, "destroyFromIfInState"), "destroy", ids));
}

void jmap_email_copy(struct jmap_call *c)
{
    uint64_t from = jmap_args_check(c, copy_args, NULL) ? jmap_from_account(c) : 0;
    if (!from || !from_state_check(c, from))
        return;
    creates_run(c, jmap_arg(c, "create"), copy_properties, email_copy);
    if (jmap_failed(c))
        return;
    json_object_set(c->result, "fromAccountId", jmap_arg(c, "fromAccountId"));
    if (jmap_arg_true(c, "onSuccessDestroyOriginal"))
        originals_destroy(c);
}
