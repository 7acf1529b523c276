/* Keys and records of the Sieve tables, with the conventions of schema.h. They exist from STORE_FORMAT_SIEVE on. Pure.
 *
 *   table         key                                    value
 *   sieve         kind u8, account or domain or nothing  all that an owner has: versions of its settings, list of its scripts
 *   script        version                                kind u8, then a script's text, a vacation or a forward
 *   sieve_key     account, kind u8, digest               u64: when it expires
 *   sieve_expiry  account, kind u8, expiry, digest       -  the same keys in order of expiry
 *   sieve_count   account                                its number of keys of each kind, and its time in sieve_due
 *   sieve_due     time, account                          -  when Upkeep next removes expired keys of the account
 *
 * A version is the MODSEQ of the command that wrote it. */
#ifndef STORE_TABLES_SIEVE_SCHEMA_H
#define STORE_TABLES_SIEVE_SCHEMA_H

#include "store/sieve.h"
#include "store/tables/schema.h"

/* A domain must be canonical. */
struct slice key_sieve(struct key *k, const struct script_owner *owner);
/* The domain points into the key. */
bool key_sieve_read(struct slice key, struct script_owner *owner_r);
struct slice key_sieve_key(struct key *k, uint64_t account, enum sieve_key_kind kind, const uint8_t *digest);
/* digest NULL: the least key with that expiry. */
struct slice key_sieve_expiry(struct key *k, uint64_t account, enum sieve_key_kind kind, int64_t expires_ms,
                              const uint8_t *digest);
enum { SIEVE_KEY_PREFIX = 9 /* account and kind */ };

/* Writes the head; record_sieve_add then appends each script, in order of names. */
void record_sieve_write(struct buf *b, uint64_t vacation, uint64_t forward);
void record_sieve_add(struct buf *b, const struct store_script *script);
/* Sets all but the owner. */
bool record_sieve_read(struct slice v, struct store_sieve *s);

enum script_kind { SCRIPT_KIND_TEXT = 1, SCRIPT_KIND_VACATION, SCRIPT_KIND_FORWARD, SCRIPT_KIND_DATED_TEXT };
/* From STORE_FORMAT_SAFE_DEFAULTS on, the text may follow its dates (store/tables/script_dates.h). Empty ones are omitted. */
void record_dated_script_write(struct buf *b, struct slice dates, struct slice text);
/* Both read both kinds. */
bool record_script_read(struct slice v, struct slice *text_r);
bool record_dated_script_read(struct slice v, struct slice *dates_r, struct slice *text_r);
void record_vacation_write(struct buf *b, const struct store_vacation *r);
bool record_vacation_read(struct slice v, struct store_vacation *r);
void record_forward_write(struct buf *b, const struct store_forward *r);
bool record_forward_read(struct slice v, struct store_forward *r);

struct sieve_count_record {
    uint32_t keys[SIEVE_KEY_KINDS];
    int64_t due_ms;
};
void record_sieve_count_write(struct buf *b, const struct sieve_count_record *r);
bool record_sieve_count_read(struct slice v, struct sieve_count_record *r);

/* record_valid for these tables; keys of fixed length have been checked. */
bool record_sieve_valid(enum table t, struct slice key, struct slice value);

#endif
