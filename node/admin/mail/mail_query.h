/* The criteria of `mailctl mail search`, `mail purge` and `undelete matching`, as far as a message's summary decides them.
 * Pure; one thread at a time. */
#ifndef NODE_ADMIN_MAIL_QUERY_H
#define NODE_ADMIN_MAIL_QUERY_H

#include "base/err.h"
#include "protocol/mime/match.h"

/* A substring that is compared as IMAP SEARCH does (TEXT_TYPED). */
struct mail_term {
    struct text_keys *keys; /* NULL: not given */
    struct text_match match;
};

struct mail_query {
    /* Set by the caller, and borrowed. NULL matches any message. */
    const char *from; /* an address, "@domain", or (without "@") a substring of the From field */
    const char *message_id, *subject, *text, *mailbox;
    int64_t since_ms, until_ms; /* INTERNALDATE in [since, until); INT64_MIN and INT64_MAX if not given */

    struct mail_term from_term, subject_term;
    struct buf field;
};

/* ERR_INVALID: a criterion is blank, and would match everything. The caller closes the query either way. */
int mail_query_prepare(struct mail_query *q, struct err_detail *e);
void mail_query_close(struct mail_query *q);
/* The mailbox does not count: it only limits the scope. */
bool mail_query_has_criterion(const struct mail_query *q);
/* Whether it says what the mail is, and not only where or how old. */
bool mail_query_names_content(const struct mail_query *q);
/* Checks sender, Message-ID and subject. */
bool mail_query_matches_summary(struct mail_query *q, struct slice summary);

/* Appends the criteria as options of mailctl, with absolute times. */
void mail_query_write(const struct mail_query *q, struct buf *out);
/* Appends " NAME VALUE", quoted for a shell and safe to print. Does nothing if value is NULL. */
void shell_option_write(const char *name, const char *value, struct buf *out);

#endif
