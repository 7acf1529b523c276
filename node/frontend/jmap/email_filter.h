/* The filter of an Email/query (RFC 8621 section 4.4.1), compiled for the matcher of IMAP's SEARCH. On the request's coroutine.
 *
 *   filter ─┬─► range: the conditions that the order of the JMAP index answers
 *           └─► search keys ─┬─► about text: as in IMAP
 *                            └─► about anything else: a *fact*, which the matcher sees as a keyword slot */
#ifndef NODE_JMAP_EMAIL_FILTER_H
#define NODE_JMAP_EMAIL_FILTER_H

#include "base/number_map.h"
#include "node/frontend/jmap/email.h"
#include "protocol/imap/search.h"
#include "protocol/jmap/query.h"

enum { EMAIL_FILTER_KEYS_MAX = 512 }; /* conditions, each word or phrase counting as one */

/* hasKeyword and its forms for threads, as a condition or a comparator. */
enum keyword_scope { KEYWORD_OF_EMAIL, KEYWORD_OF_SOME, KEYWORD_OF_ALL };
struct keyword_test {
    enum keyword_scope scope;
    struct slice keyword;
    struct number_map threads; /* results, for threads of several Emails; the owner closes it */
};
/* May wait. */
bool keyword_test_holds(struct jmap_call *c, struct keyword_test *t, const struct store_email *e);

/* Must stay in place. All zero is a closed one. */
struct email_filter {
    struct jmap_call *call;
    /* The range. */
    uint64_t mailbox; /* 0: the whole account */
    int64_t after_ms, before_ms;

    struct search search;
    struct email_fact *facts;
    unsigned fact_n;
    size_t text_bytes;
    bool has_thread_facts, reads_bodies;
};

/* json: checked against jmap_email_conditions, or NULL. False: the call has failed. It must be closed in either case. */
bool email_filter_init(struct email_filter *f, struct jmap_call *c, json_t *json);
void email_filter_close(struct email_filter *f);
/* Do all Emails in the range match? */
static inline bool email_filter_is_range(const struct email_filter *f)
{
    return f->search.root->child == NULL;
}
bool email_filter_range_has(const struct email_filter *f, const struct store_email *e);
/* Adds the facts that hold to the set. May wait. */
void email_filter_facts(struct email_filter *f, const struct store_email *e, struct keyword_set *facts);

#endif
