/* The table of JMAP methods. */
#include "node/frontend/jmap/methods.h"

/* RFC 8620 section 4. */
static void echo(struct jmap_call *c)
{
    c->result = json_incref(c->args);
}

const struct jmap_method jmap_methods[] = {
    {"Core/echo", JMAP_CORE, JMAP_NO_ACCOUNT, echo, NULL},
    {"Blob/copy", JMAP_CORE, JMAP_WRITES, jmap_blob_copy, NULL},
    {"PushSubscription/get", JMAP_CORE, JMAP_NO_ACCOUNT, jmap_push_get, &jmap_push_type},
    {"PushSubscription/set", JMAP_CORE, JMAP_NO_ACCOUNT | JMAP_WRITES, jmap_push_set, &jmap_push_type},

    {"Identity/get", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_identity_get, &jmap_identity_type},
    {"Identity/changes", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_identity_changes, &jmap_identity_type},
    {"Identity/set", JMAP_SUBMISSION, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_identity_set, &jmap_identity_type},
    {"EmailSubmission/get", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_get, &jmap_submission_type},
    {"EmailSubmission/changes", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_changes, &jmap_submission_type},
    {"EmailSubmission/query", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_query, &jmap_submission_type},
    {"EmailSubmission/queryChanges", JMAP_SUBMISSION, JMAP_NEEDS_INDEX, jmap_query_changes, &jmap_submission_type},
    {"EmailSubmission/set", JMAP_SUBMISSION, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_submission_set,
     &jmap_submission_type},

    {"VacationResponse/get", JMAP_VACATION, 0, jmap_get, &jmap_vacation_type},
    {"VacationResponse/set", JMAP_VACATION, JMAP_WRITES, jmap_set, &jmap_vacation_type},

    {"Preferences/get", JMAP_PREFERENCES, 0, jmap_preferences_get, NULL},
    {"Preferences/set", JMAP_PREFERENCES, JMAP_WRITES, jmap_preferences_set, NULL},

    {"Quota/get", JMAP_QUOTA, 0, jmap_get, &jmap_quota_type},
    {"Quota/changes", JMAP_QUOTA, 0, jmap_changes, &jmap_quota_type},
    {"Quota/query", JMAP_QUOTA, 0, jmap_query, &jmap_quota_type},
    {"Quota/queryChanges", JMAP_QUOTA, 0, jmap_query_changes, &jmap_quota_type},

    {"Principal/get", JMAP_PRINCIPALS, 0, jmap_get, &jmap_principal_type},
    {"Principal/changes", JMAP_PRINCIPALS, 0, jmap_changes, &jmap_principal_type},
    {"Principal/set", JMAP_PRINCIPALS, 0, jmap_set, &jmap_principal_type},
    {"Principal/query", JMAP_PRINCIPALS, 0, jmap_query, &jmap_principal_type},
    {"Principal/queryChanges", JMAP_PRINCIPALS, 0, jmap_query_changes, &jmap_principal_type},

    {"Mailbox/get", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_get, &jmap_mailbox_type},
    {"Mailbox/changes", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_changes, &jmap_mailbox_type},
    {"Mailbox/query", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_query, &jmap_mailbox_type},
    {"Mailbox/queryChanges", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_query_changes, &jmap_mailbox_type},
    {"Mailbox/set", JMAP_MAIL, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_set, &jmap_mailbox_type},

    {"Thread/get", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_get, &jmap_thread_type},
    {"Thread/changes", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_changes, &jmap_thread_type},

    {"Email/changes", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_changes, &jmap_email_type},
    {"Email/query", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_query, &jmap_email_type},
    {"Email/queryChanges", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_query_changes, &jmap_email_type},
    {"SearchSnippet/get", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_snippet_get, NULL},

    {"Email/get", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_get, &jmap_email_type},
    {"Email/set", JMAP_MAIL, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_set, &jmap_email_type},
    {"Email/copy", JMAP_MAIL, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_email_copy, &jmap_email_type},
    {"Email/import", JMAP_MAIL, JMAP_NEEDS_INDEX | JMAP_WRITES, jmap_email_import, &jmap_email_type},
    {"Email/parse", JMAP_MAIL, JMAP_NEEDS_INDEX, jmap_email_parse, NULL},
    {"Email/unsubscribe", JMAP_UNSUBSCRIBE, JMAP_NEEDS_INDEX, jmap_email_unsubscribe, NULL},

    {0},
};
