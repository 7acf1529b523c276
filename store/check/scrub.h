/* What the parts of a scrub share: one pass over one view, findings logged and counted. One thread. */
#ifndef STORE_CHECK_SCRUB_H
#define STORE_CHECK_SCRUB_H

#include "store/tables/env.h"

struct scrub {
    struct store_view *v;
    struct buf scratch;
    struct sum128 digest;
    uint64_t references; /* sum over what refers to bodies minus sum over contents: must be 0 */
    uint64_t accounts, mailboxes, named, messages, bodies, body_bytes;
    uint64_t expected_changes, expected_marks, expected_expunges;
    uint64_t kept, oldest;   /* records found by their accounts */
    uint64_t readers;        /* and by their shares */
    uint64_t notes, rights;  /* and by their mailboxes */
    uint64_t attributes;     /* found by their holders, or waiting to be purged */
    uint64_t extra;          /* octets of the latter */
    uint64_t keyword_uses;   /* sum over messages minus sum over keyword counters: must be 0 */
    uint64_t count[TABLE_N]; /* records */
    unsigned findings;
};
void scrub_expect(struct scrub *c, bool holds, const char *what, uint64_t id);
/* One reference to a body of that size, as a number to add up. */
uint64_t scrub_reference(struct scrub *c, const struct body_hash *hash, uint64_t size);

/* Walks all accounts and mailboxes, also those that wait to be purged, and counts the records that it reaches. */
void scrub_mail(struct scrub *c);
/* scrub_kept.c */
void scrub_kept(struct scrub *c, const struct account_record *a, const struct usage_record *usage);
void scrub_kept_rows(struct scrub *c, uint64_t inbox, struct usage_record *sum);
/* scrub_share.c */
void scrub_shares(struct scrub *c);
void scrub_readers(struct scrub *c, uint64_t share, uint64_t account); /* account 0: the share is over */
void scrub_extra(struct scrub *c, uint64_t account, uint64_t mailbox); /* annotations, rights */
/* scrub_sieve.c */
void scrub_sieve(struct scrub *c);
/* scrub_attributes.c */
uint64_t scrub_attribute_rows(struct scrub *c, uint64_t holder); /* returns their number */
void scrub_attributes(struct scrub *c);                          /* after the chores */
/* scrub_audit.c */
void scrub_audit(struct scrub *c);
/* scrub_email.c */
void scrub_email(struct scrub *c);
/* scrub_tiering.c */
void scrub_tiering(struct scrub *c);
/* scrub_queue.c */
void scrub_queue(struct scrub *c);

#endif
