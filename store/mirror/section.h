/* How a kind of data takes part in a mirror (store/mirror.h). A section presents it as items in the order of their keys. Keys and
 * values contain no local ids, so they are the same in both clusters. Comparison, paging, deletion and repeats are the framework's.
 *
 * Order of a round: the domain's sections; for each account the parts in their order, with their sections in theirs; the domain's
 * sections with MIRROR_DOMAIN_LAST. MODSEQs are copied unchanged: store.modseq is above all that a page may contain. */
#ifndef STORE_MIRROR_SECTION_H
#define STORE_MIRROR_SECTION_H

#include "store/apply/state.h"
#include "store/mirror.h"
#include "store/tables/domain_schema.h"

enum { MIRROR_KEY_MAX = 600 };

/* Whose items these are. The ids are local, exist, and belong to the domain. */
struct mirror_place {
    const struct mirror_section *section;
    struct store_view
        *view; /* in apply it shows the batch, but a `struct account` or `struct mailbox` only once flushed */
    struct table_reader reader; /* the same */
    struct store *store;        /* only in apply */
    uint64_t modseq;            /* only in apply: no MODSEQ of the source is higher */
    struct slice domain;
    uint64_t account, mailbox; /* 0 outside their scope */
};

struct mirror_item {
    struct slice key; /* 1 to MIRROR_KEY_MAX bytes */
    struct slice value;
    struct slice extra; /* sent, but not compared. With the value at most about 1 MiB */
    /* Its body, as the local id of a content; 0: none. Hash and size are compared, and the summary is sent. `put` takes a reference
     * of its own (batch_content_ref), and releases that of the item that it replaces. */
    uint64_t content;
    struct mirror_body body; /* set for `put`. `scan` may set it, to save a lookup */
};

struct mirror_scan {
    size_t index_rows; /* set by the section: rows that storing the next item takes, if they can be many */
    struct slice from; /* seek here. It is any bytes, up to MIRROR_KEY_MAX + 1; mirror_emit ignores lower keys */
    bool wants_extra;
    struct buf value; /* scratch for the section; mirror_emit clears it */
};
/* Copies the item. False: stop. */
bool mirror_emit(struct mirror_scan *scan, const struct mirror_item *item);

struct mirror_changes;
/* Items from `first` to `last`, inclusive, may be new, changed or gone. An empty key is no bound. Any order. False: stop. */
bool mirror_changed(struct mirror_changes *c, struct slice first, struct slice last);

enum mirror_scope { MIRROR_DOMAIN, MIRROR_ACCOUNT, MIRROR_MAILBOX, MIRROR_DOMAIN_LAST };

struct mirror_section {
    const char *name; /* on the wire; unique */
    enum mirror_scope scope;
    bool has_secrets; /* values pass through struct mirror_secrets */
    /* Of the domain, with an item for each user, whose key is the local part and at most a NUL. Other items change only with table
     * address or a setting. A round that is not full compares only the users of the dirty set (store/mirror/dirty.h). */
    bool is_by_user;
    const void *arg;
    /* Emits the items in ascending order. Runs on both sides and in apply, so it must also see a domain that is not `here`.
     * In an account's section, a change of any row that it reads must mark the account (store/mirror/dirty.c). */
    void (*scan)(const struct mirror_place *p, struct mirror_scan *scan);
    /* In apply: adds or replaces an item that differs. It is untrusted. If it is malformed, or needs what has not arrived, do
     * nothing: the framework scans again, and tells the source. The store must pass the scrub after each call.
     * NULL if the source never has an item. */
    void (*put)(const struct mirror_place *p, const struct mirror_item *item);
    /* In apply, before the puts of a range: deletes an item that `scan` has emitted. NULL if it goes with another. */
    void (*remove)(const struct mirror_place *p, struct slice key);

    /* A section that can be large has `changes`, and `summary` if it can. Any other is compared in full in each round.
     * `changes` reports what changed after that MODSEQ. `summary` appends counters that are cheap to read, and equal if the items
     * are. If they differ although the reported ranges do not, the next round compares all items. */
    void (*changes)(const struct mirror_place *p, uint64_t since, struct mirror_changes *c);
    void (*summary)(const struct mirror_place *p, struct buf *out);
};

/* A part's answer to the event `mirror`. */
#define MIRROR_SECTIONS(...) ((const struct mirror_section *const[]){__VA_ARGS__, NULL})
/* store/account/mirror_users.c, then store/account/mirror_domain.c. Both end with NULL. */
extern const struct mirror_section *const mirror_user_sections[];
extern const struct mirror_section *const mirror_domain_sections[];

/* ---- for sections ---- */

/* Local ids for global ones (store/global_id.h). 0: the place's domain has no such account, or that account no such mailbox. */
uint64_t mirror_account_local(const struct mirror_place *p, uint64_t global);
uint64_t mirror_mailbox_local(const struct mirror_place *p, uint64_t account, uint64_t global);
/* By local id. False: it is gone, or the account is in another domain. usage_r may be NULL. */
bool mirror_account_read(const struct mirror_place *p, uint64_t id, struct account_record *a_r,
                         struct usage_record *usage_r);
bool mirror_mailbox_read(const struct mirror_place *p, uint64_t id, struct mailbox_record *m_r);
/* Of the domain's rows in table `address`. */
struct slice mirror_address_prefix(struct key *k, struct slice domain);

/* Emits the rows under a prefix, with the rest of their key and their value. `convert`, unless NULL, may change the item but not
 * the order, or return false to leave it out. */
void mirror_rows_scan(const struct mirror_place *p, struct mirror_scan *scan, enum table t, struct slice prefix,
                      bool (*convert)(const struct mirror_place *p, struct mirror_scan *scan,
                                      struct mirror_item *item));
/* The prefix and an item's key, in k. Empty if that is too long. */
struct slice mirror_row_key(struct key *k, struct slice prefix, struct slice key);

#endif
