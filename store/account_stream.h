/* The account stream: an account as a sequence of typed records, which its parts dump and load (docs/internals/accounts.md).
 *
 *   stream  = "account" *"attribute" *PART.TYPE *mailbox "end"
 *   mailbox = "mail.open" *"mail.message" "mail.close" *PART.TYPE
 *
 * A record is self-contained bytes with a version, so the reader needs no access to the source. Message bodies travel beside the
 * stream, by their hash. This header has the types that other layers read; the rest are private to their parts. Any thread. */
#ifndef STORE_ACCOUNT_STREAM_H
#define STORE_ACCOUNT_STREAM_H

#include "store/account_identity.h"

struct stream_record {
    struct slice type, value;
};
struct stream_type {
    const char *name;
    const struct field *fields; /* store/tables/fields.h */
};
/* False: the record has another type, or is malformed. The slices in *data_r point into it. */
bool stream_record_read(struct stream_record record, const struct stream_type *type, void *data_r);
/* Replaces the contents of b, into which the result points. */
struct stream_record stream_record_write(struct buf *b, const struct stream_type *type, const void *data);

extern const struct stream_type stream_type_account, stream_type_end; /* the latter has no fields */
struct stream_account {
    struct account_ref ref;
    uint64_t position; /* the log index of the source */
    struct slice password;
    uint8_t state; /* enum account_state */
    bool held, has_keep_days;
    uint32_t keep_days;
    uint64_t quota_bytes, own_messages;
};

/* "mail.name" lists every mailbox and subscription. "mail.open" begins the contents of a selectable one. */
extern const struct stream_type stream_type_name, stream_type_open;
struct stream_mailbox {
    uint64_t id; /* in the source; 0: only a subscription */
    struct slice name;
    uint32_t uidvalidity, uidnext, use;
    bool subscribed, selectable;
    struct slice keywords; /* for keyword_table_init; only in "mail.open" */
};

extern const struct stream_type stream_type_message;
struct stream_message {
    uint32_t uid, flags;
    int64_t internal_ms, save_ms;
    uint64_t size;
    struct body_hash hash;
    struct slice keywords; /* slots in the mailbox's table, for read_u16 */
    struct slice uidl, summary;
};

extern const struct stream_type stream_type_script;
struct stream_script {
    struct slice name, text;
    uint64_t version; /* in the source */
    bool active;
};

/* What a reader may return besides 0 and an error. */
enum {
    STREAM_SKIP = 1, /* it does not need the records that depend on this one, such as the contents of a mailbox */
    STREAM_STOP,     /* it needs no more */
};

struct dump_order {
    /* The record is valid during the call. */
    int (*read)(void *arg, struct stream_record record);
    void *arg;
    bool with_aliases; /* costs a scan of all aliases */
    /* An excerpt, for a reader that takes the stream in pages. It has no "account", attributes or "end". */
    const char *part;   /* only this part's records outside mailboxes, or with `mailbox` those inside that one */
    uint64_t mailbox;   /* nothing is dumped unless it is the account's */
    uint32_t after_uid; /* its messages from the next UID on */
};
/* Returns 0, also after STREAM_STOP, the reader's error, or ERR_CORRUPT. */
int account_dump(struct store_view *v, const struct store_account *account, const struct dump_order *order);

#endif
