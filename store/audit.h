/* The replicated audit log: an append-only sequence of records, each of which contains the hash of the one before. It exists from
 * STORE_FORMAT_AUDIT on.
 *
 * A record comes with the command that it describes (Command.audit), and is written in the same transaction with that command's
 * outcome; or in an AuditAppend, which skips events that the log already has. Upkeep removes expired records, oldest first.
 * Views belong to one thread; slices are valid until the view is closed. */
#ifndef STORE_AUDIT_H
#define STORE_AUDIT_H

#include "store/store.h"

enum {
    STORE_FORMAT_AUDIT = 4,
    AUDIT_DAYS_DEFAULT = 365,
    AUDIT_DAYS_MAX = 3650,
    AUDIT_TEXT_MAX = 20000,          /* bytes of a field; the rest is cut off */
    AUDIT_APPEND_MAX = 256,          /* events in one AuditAppend */
    AUDIT_MINOR_DAILY_MAX = 1 << 20, /* bytes of minor records that the cluster keeps of one day (UTC) */
    AUDIT_STEP_BITS = 8,             /* the low bits of an id number the records of one operation */
};
#define AUDIT_SETTING "audit.days"
#define AUDIT_DONE "done"
#define AUDIT_STARTED "started"

/* Texts are UTF-8 without NUL. */
struct audit_record {
    uint64_t seq; /* 1, 2, 3 … */
    uint64_t id;
    int64_t time_ms;   /* of the event; never after logged_ms */
    int64_t logged_ms; /* never decreases */
    struct slice node, who, client, command, outcome;
    /* Empty, or a salt, a space and the command with the mail content that `command` hides. The chain covers only its hash, so
     * that it can be verified by somebody who may not read this. */
    struct slice detail;
    struct slice domains, keys; /* for queries, opaque to the store and not part of the chain */
    struct body_hash previous, hash;
};

struct audit_head {
    uint64_t first, next;  /* the log has the records first … next - 1 */
    struct body_hash hash; /* of record next - 1; all zero before the first */
    int64_t pruned_ms;     /* logged_ms of record first - 1 */
    uint64_t earlier_next; /* the retention period was shortened: records below this one keep earlier_days */
    uint32_t earlier_days;
    uint32_t minor_day, minor_bytes; /* days since the epoch, and what that day has used */
};

enum { AUDIT_HEX_SIZE = 2 * BODY_HASH_SIZE + 1, AUDIT_OPERATION_SIZE = 15 };
/* What r->hash must be. docs/guide/audit-log.md defines it for auditors. */
struct body_hash audit_record_hash(const struct audit_record *r);
void audit_detail_hash(const struct audit_record *r, char hex_r[AUDIT_HEX_SIZE]); /* "" without a detail */
void audit_operation_text(const struct audit_record *r, char hex_r[AUDIT_OPERATION_SIZE]);

void store_audit_head(struct store_view *v, struct audit_head *head_r);
/* 0 or ERR_NOTFOUND. */
int store_audit_get(struct store_view *v, uint64_t seq, struct audit_record *r);
/* The first record that was logged at or after that time; head.next if there is none. */
uint64_t store_audit_find(struct store_view *v, int64_t logged_ms);
/* Does the log have this event, or has it expired? */
bool store_audit_covers(struct store_view *v, uint64_t id, int64_t time_ms);
/* Would an AuditAppend at that time drop minor events? */
bool store_audit_minor_full(struct store_view *v, int64_t now_ms);
/* Has the oldest record expired? */
bool store_audit_due(struct store_view *v, int64_t now_ms);

/* A verification, in any number of steps and views. All zero at first. */
struct audit_check {
    uint64_t first, next;  /* the records first … next - 1 are intact */
    struct body_hash hash; /* of record next - 1 */
};
/* Verifies up to `max` further records. ERR_BUSY: more are left. ERR_CORRUPT: record check->next is missing or altered. */
int store_audit_check(struct store_view *v, struct audit_check *check, unsigned max);

#endif
