/* Records of domain aliases and of a domain rename (store/domains.h), and the lookups through them that views and the state
 * machine share. They exist from STORE_FORMAT_RENAME on.
 *
 *   table    key             string
 *   domain   ALIAS           "@" and the primary domain, in place of a catch-all
 *   setting  aliases.DOMAIN  the domain's aliases, separated by spaces
 *   setting  since.NAME      store_domain_since_ms in decimal, from STORE_FORMAT_TENURE on
 *   setting  domain.rename   phase u8, no_alias u8, moved u64, from, to, cursor */
#ifndef STORE_TABLES_DOMAIN_SCHEMA_H
#define STORE_TABLES_DOMAIN_SCHEMA_H

#include "store/domains.h"
#include "store/subaddress.h"
#include "store/tables/schema.h"

#define RENAME_SETTING SLICE_LITERAL("domain.rename")
#define ALIASES_PREFIX "aliases."
#define SINCE_PREFIX "since."

/* A view or a batch. */
struct table_reader {
    bool (*get)(void *arg, enum table t, struct slice key, struct slice *value_r);
    void *arg;
};
/* A record of table domain or setting. False and empty: there is none. */
bool table_string(struct table_reader t, enum table table, struct slice key, struct slice *text_r);
/* The key of a domain's setting, such as "dkim.example.org". Empty if that is too long. */
struct slice key_domain_setting(struct key *k, const char *prefix, struct slice domain);

/* Of a domain record's string: the primary domain, or empty if it is a catch-all. */
static inline struct slice domain_string_primary(struct slice text)
{
    return text.n > 0 && text.p[0] == '@' ? slice_from(text, 1) : slice_make(NULL, 0);
}
void rename_string_write(struct buf *b, const struct store_domain_rename *r);
bool rename_string_read(struct slice text, struct store_domain_rename *r_r);

/* As store_domain_primary and store_domain_rename_get. */
struct slice domain_primary(struct table_reader t, struct slice domain);
bool domain_rename_get(struct table_reader t, struct store_domain_rename *r_r);

/* The address's local part with another domain, in k. Empty if that is too long for a key. */
struct slice address_at(struct key *k, struct slice address, struct slice domain);
/* The spelling under which a lower-case address is stored, or would be: `address` itself, or a string in k. */
struct slice address_stored(struct table_reader t, struct key *k, struct slice address);
/* The record of a lower-case address in any of its spellings. One lookup for the stored spelling. */
bool address_lookup(struct table_reader t, struct slice address, struct slice *value_r);

/* As store_delimiters, store_address_strip and store_address_extends. */
struct slice address_delimiters(struct table_reader t);
struct slice address_strip(struct table_reader t, struct slice address, uint8_t out[SUBADDRESS_MAX]);
bool address_extends(struct table_reader t, struct slice address, struct slice base);
/* Empty if it is too long. */
struct slice address_lower(struct slice address, uint8_t out[SUBADDRESS_MAX]);

#endif
