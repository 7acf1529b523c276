/* The Email data type (RFC 8621 section 4): its properties, and the table of its callbacks. On the request's coroutine. */
#include "node/frontend/jmap/email.h"

#include "node/frontend/jmap/methods.h"
#include "protocol/jmap/limits.h"
#include "protocol/jmap/message.h"

enum { FIXED = JMAP_IMMUTABLE, FIXED_OR_NULL = JMAP_IMMUTABLE | JMAP_NULLABLE };

const struct jmap_field jmap_email_properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"blobId", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"threadId", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"mailboxIds", JMAP_ID_SET, JMAP_REQUIRED, NULL},
    {"keywords", JMAP_STRING_SET, JMAP_LOWER_CASE, "{}"},
    {"size", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"receivedAt", JMAP_UTC_DATE, FIXED, NULL},

    {"headers", JMAP_OBJECTS, FIXED | JMAP_ON_REQUEST, NULL},
    {"header:*", JMAP_ANY, FIXED_OR_NULL | JMAP_ON_REQUEST, NULL},
    {"messageId", JMAP_STRINGS, FIXED_OR_NULL, NULL},
    {"inReplyTo", JMAP_STRINGS, FIXED_OR_NULL, NULL},
    {"references", JMAP_STRINGS, FIXED_OR_NULL, NULL},
    {"sender", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"from", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"to", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"cc", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"bcc", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"replyTo", JMAP_OBJECTS, FIXED_OR_NULL, NULL},
    {"subject", JMAP_STRING, FIXED_OR_NULL, NULL},
    {"sentAt", JMAP_DATE, FIXED_OR_NULL, NULL},

    {"bodyStructure", JMAP_OBJECT, FIXED | JMAP_ON_REQUEST, NULL},
    {"bodyValues", JMAP_OBJECT_MAP, FIXED, NULL},
    {"textBody", JMAP_OBJECTS, FIXED, NULL},
    {"htmlBody", JMAP_OBJECTS, FIXED, NULL},
    {"attachments", JMAP_OBJECTS, FIXED, NULL},
    {"hasAttachment", JMAP_BOOLEAN, JMAP_SERVER_SET, NULL},
    {"preview", JMAP_STRING, JMAP_SERVER_SET, NULL},

    {"senderVerdict", JMAP_OBJECT, JMAP_SERVER_SET | JMAP_NULLABLE | JMAP_ON_REQUEST, NULL},
    {"senderWarning", JMAP_OBJECT, JMAP_SERVER_SET | JMAP_NULLABLE | JMAP_ON_REQUEST, NULL},
    {"snooze", JMAP_OBJECT, JMAP_NULLABLE | JMAP_ON_REQUEST, NULL},
    {0},
};

bool jmap_email_find(struct jmap_call *c, struct arena *a, uint64_t account, const char *id, struct store_email *e_r)
{
    uint64_t handle = store_email_handle(jmap_view(c), account, slice_str(id));
    return handle != 0 && store_email_get(jmap_view(c), a, account, handle, e_r) == 0;
}

struct sender_verdict jmap_email_verdict(struct jmap_call *c, const struct store_email *e)
{
    struct slice summary;
    int rc = store_summary(jmap_view(c), e->content, &summary);
    if (rc == 0)
        return verdict_of_summary(summary);
    jmap_fail(c, "serverFail", "the summary of the Email %s cannot be read: %s", e->id, err_text(rc));
    return (struct sender_verdict){0};
}

static const char *email_state(struct jmap_call *c)
{
    return jmap_store_state(c, EMAIL_TYPE_EMAIL);
}

static bool email_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    return jmap_store_changes(c, EMAIL_TYPE_EMAIL, JMAP_ID_THREAD, changes, NULL);
}

struct listing {
    struct jmap_call *call;
    json_t *ids;
};

static bool id_append(void *arg, const struct email_entry *e)
{
    struct listing *l = arg;
    char id[EMAIL_ID_SIZE];
    store_email_id(jmap_view(l->call), jmap_account(l->call), e->handle, id);
    json_array_append_new(l->ids, json_string(id));
    return json_array_size(l->ids) <= JMAP_GET_MAX;
}

static void email_all(struct jmap_call *c, json_t *ids)
{
    store_email_each(jmap_view(c), jmap_account(c), 0, true, NULL, id_append, &(struct listing){c, ids});
}

const struct jmap_type jmap_email_type = {
    .properties = jmap_email_properties,
    .state = email_state,

    /* /get */
    .get_args = jmap_message_args,
    .get_check = jmap_email_get_check,
    .all = email_all,
    .get = jmap_email_get,

    /* /changes, /query and /queryChanges */
    .changes = email_changes,
    .query_args = jmap_email_query_args,
    .conditions = jmap_email_conditions,
    .sorts = jmap_email_sorts,
    .query = jmap_email_query,
    .query_affected = jmap_email_query_affected,

    /* /set */
    .create = jmap_email_create,
    .update = jmap_email_update,
    .destroy = jmap_email_destroy,
    .commit = jmap_email_commit,
};
