/* Keys and records of the audit log (store/audit.h), with the conventions of schema.h. Pure.
 *
 *   table     key   value
 *   audit     0     the head
 *             seq   a record
 *   audit_id  id    u64: the last record with that id */
#ifndef STORE_TABLES_AUDIT_SCHEMA_H
#define STORE_TABLES_AUDIT_SCHEMA_H

#include "store/audit.h"
#include "store/tables/schema.h"

enum { AUDIT_HEAD_KEY = 0 };
#define AUDIT_HEAD_EMPTY ((struct audit_head){.first = 1, .next = 1})

void record_audit_head_write(struct buf *b, const struct audit_head *r);
bool record_audit_head_read(struct slice v, struct audit_head *r);
/* Without its seq, which is in the key. */
void record_audit_write(struct buf *b, const struct audit_record *r);
bool record_audit_read(struct slice v, uint64_t seq, struct audit_record *r);
/* record_valid for these tables. */
bool record_audit_valid(enum table t, struct slice key, struct slice value);

/* The retention period, from the value of AUDIT_SETTING. */
uint32_t audit_days_read(struct slice setting);
bool audit_record_expired(const struct audit_head *head, const struct audit_record *r, uint32_t days, int64_t now_ms);
/* The bytes that minor records have used on the day of now_ms. */
uint32_t audit_minor_used(const struct audit_head *head, int64_t now_ms);

#endif
