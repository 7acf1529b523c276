/* The table of JMAP methods, and the capabilities that they belong to. */
#ifndef NODE_JMAP_METHODS_H
#define NODE_JMAP_METHODS_H

#include "protocol/jmap/type.h"

enum jmap_capability {
    JMAP_CORE,
    JMAP_MAIL,
    JMAP_SUBMISSION,
    JMAP_VACATION,
    JMAP_QUOTA,
    JMAP_PRINCIPALS,
    JMAP_UNSUBSCRIBE,
    JMAP_VERDICT,
    JMAP_THREADS,
    JMAP_PREFERENCES,
    JMAP_VAPID,
    JMAP_SNOOZE,
    JMAP_CAPABILITIES
};

enum jmap_method_flag {
    JMAP_NO_ACCOUNT = 1,  /* it takes no accountId, and jmap_account is the user's */
    JMAP_NEEDS_INDEX = 2, /* it reads mailboxes, Emails or threads */
    JMAP_WRITES = 4,      /* its result acknowledges changes, also those that it finds already made */
};

struct jmap_method {
    const char *name;
    enum jmap_capability capability;
    unsigned flags;
    void (*run)(struct jmap_call *c);
    const struct jmap_type *type; /* for jmap_call.type */
};
/* Ends with a row whose name is NULL. The session advertises the capabilities that have a method here. */
extern const struct jmap_method jmap_methods[];

/* What the table refers to, by source file. */
void jmap_blob_copy(struct jmap_call *c); /* upload.c */

extern const struct jmap_type jmap_push_type; /* push_subscription.c */
void jmap_push_get(struct jmap_call *c);
void jmap_push_set(struct jmap_call *c);

void jmap_preferences_get(struct jmap_call *c); /* preferences.c */
void jmap_preferences_set(struct jmap_call *c);

extern const struct jmap_type jmap_identity_type; /* identity.c */
void jmap_identity_get(struct jmap_call *c);
void jmap_identity_changes(struct jmap_call *c);
void jmap_identity_set(struct jmap_call *c);

struct session_limits;
extern const struct jmap_type jmap_submission_type; /* submission.c */
void jmap_submission_set(struct jmap_call *c);
json_t *jmap_submission_describe(const struct session_limits *limits, int64_t now_ms); /* its capability */

extern const struct jmap_type jmap_vacation_type;  /* vacation.c */
extern const struct jmap_type jmap_quota_type;     /* quota.c */
extern const struct jmap_type jmap_principal_type; /* principal.c */

extern const struct jmap_type jmap_mailbox_type; /* mailbox.c */
extern const struct jmap_type jmap_thread_type;  /* thread.c */
void jmap_snippet_get(struct jmap_call *c);      /* snippet.c */

extern const struct jmap_type jmap_email_type; /* email.c */
void jmap_email_parse(struct jmap_call *c);    /* email_parse.c */
void jmap_email_import(struct jmap_call *c);   /* email_import.c */
void jmap_email_copy(struct jmap_call *c);
void jmap_email_unsubscribe(struct jmap_call *c); /* unsubscribe.c */

#endif
