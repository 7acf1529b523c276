/* The Mailbox data type (RFC 8621 section 2). On the request's coroutine. */
#include "node/frontend/jmap/mailbox.h"

#include "node/frontend/jmap/methods.h"

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"name", JMAP_STRING, JMAP_REQUIRED, NULL},
    {"parentId", JMAP_ID, JMAP_NULLABLE, NULL},
    {"role", JMAP_STRING, JMAP_NULLABLE, NULL},
    {"sortOrder", JMAP_UNSIGNED, 0, "0"},
    {"totalEmails", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"unreadEmails", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"totalThreads", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"unreadThreads", JMAP_UNSIGNED, JMAP_SERVER_SET, NULL},
    {"myRights", JMAP_OBJECT, JMAP_SERVER_SET, NULL},
    {"isSubscribed", JMAP_BOOLEAN, 0, "true"},
    {0},
};

static const char *const roles[] = {[USE_ARCHIVE] = "archive", [USE_DRAFTS] = "drafts", [USE_FLAGGED] = "flagged",
                                    [USE_JUNK] = "junk",       [USE_SENT] = "sent",     [USE_TRASH] = "trash"};

enum { USES = sizeof roles / sizeof *roles };

const char *jmap_mailbox_role(const struct email_mailbox *m)
{
    return m->inbox ? "inbox" : m->use < USES ? roles[m->use] : NULL;
}

enum special_use jmap_mailbox_use(struct slice role)
{
    for (unsigned use = USE_NONE + 1; use < USES; use++)
        if (slice_eq(role, slice_str(roles[use])))
            return use;
    return USE_NONE;
}

static const char *mailbox_state(struct jmap_call *c)
{
    return jmap_store_state(c, EMAIL_TYPE_MAILBOX);
}

struct listing {
    struct jmap_call *call;
    json_t *ids;
};

static bool id_append(void *arg, const struct email_mailbox *m)
{
    const struct listing *l = arg;
    json_array_append_new(l->ids, jmap_mailbox_json(l->call, m->id));
    return true;
}

static void mailbox_all(struct jmap_call *c, json_t *ids)
{
    store_email_mailbox_each(jmap_view(c), jmap_account(c), id_append, &(struct listing){c, ids});
}

static bool may(const struct email_mailbox *m, uint32_t rights)
{
    return (m->rights & rights) == rights;
}

static json_t *rights_json(const struct email_mailbox *m)
{
    bool may_remove = !m->inbox && may(m, STORE_RIGHT_REMOVE);
    return json_pack("{s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:b}", "mayReadItems", may(m, STORE_RIGHT_READ),
                     "mayAddItems", m->selectable && may(m, STORE_RIGHT_INSERT), "mayRemoveItems",
                     may(m, STORE_RIGHT_DELETE | STORE_RIGHT_EXPUNGE), "maySetSeen", may(m, STORE_RIGHT_SEEN),
                     "maySetKeywords", may(m, STORE_RIGHT_WRITE), "mayCreateChild", may(m, STORE_RIGHT_CREATE),
                     "mayRename", may_remove, "mayDelete", may_remove, "maySubmit", may(m, STORE_RIGHT_POST));
}

static json_t *mailbox_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    struct email_mailbox m;
    if (store_email_mailbox_get(jmap_view(c), jmap_account(c), jmap_mailbox_parse(c, id), &m) != 0)
        return NULL;
    return json_pack("{s:o, s:o, s:s?, s:I, s:I, s:I, s:I, s:I, s:o*, s:b}", "name", jmap_text(m.name), "parentId",
                     m.parent ? jmap_mailbox_json(c, m.parent) : json_null(), "role", jmap_mailbox_role(&m),
                     "sortOrder", (json_int_t)m.sort_order, "totalEmails", (json_int_t)m.counts.emails, "unreadEmails",
                     (json_int_t)m.counts.unread_emails, "totalThreads", (json_int_t)m.counts.threads, "unreadThreads",
                     (json_int_t)m.counts.unread_threads, "myRights",
                     jmap_wants(wanted, "myRights") ? rights_json(&m) : NULL, "isSubscribed", m.subscribed);
}

static bool mailbox_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    struct email_changes stored;
    if (!jmap_store_changes(c, EMAIL_TYPE_MAILBOX, JMAP_ID_MAILBOX, changes, &stored))
        return false;
    json_object_set_new(changes->more, "updatedProperties",
                        stored.only_counts && stored.n > 0
                            ? json_pack("[s, s, s, s]", "totalEmails", "unreadEmails", "totalThreads", "unreadThreads")
                            : json_null());
    return true;
}

const struct jmap_type jmap_mailbox_type = {
    .properties = properties,
    .state = mailbox_state,
    .all = mailbox_all,
    .is_bounded = true,
    .get = mailbox_get,
    .changes = mailbox_changes,

    .set_args = jmap_mailbox_set_args,
    .create = jmap_mailbox_create,
    .update = jmap_mailbox_update,
    .destroy = jmap_mailbox_destroy,

    .query_args = jmap_mailbox_query_args,
    .conditions = jmap_mailbox_conditions,
    .sorts = jmap_mailbox_sorts,
    .query = jmap_mailbox_query,
    .query_affected = jmap_mailbox_query_affected,
};
