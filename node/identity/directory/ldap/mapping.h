/* The meaning of directory entries: attribute values as users and groups, and filters that find one user. Pure; any thread. */
#ifndef NODE_DIRECTORY_LDAP_MAPPING_H
#define NODE_DIRECTORY_LDAP_MAPPING_H

#include "node/identity/directory/ldap/client.h"
#include "node/identity/directory/ldap/status.h"

/* The mapped attributes, indexed by enum ldap_field, and those that are read without a mapping. */
enum {
    LDAP_QUERY_LOCKOUT = LDAP_FIELD_COUNT,
    LDAP_QUERY_UNIQUE_MEMBERS,
    LDAP_QUERY_STATUS, /* the first of ldap_status_attributes */
    LDAP_QUERY_ATTRIBUTES = LDAP_QUERY_STATUS + LDAP_STATUS_ATTRIBUTES
};
/* Queries for all users or all groups; set `each` and `arg`. They point into config and `attributes`. */
struct ldap_query ldap_users_query(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES]);
struct ldap_query ldap_groups_query(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES]);
/* Adds the attribute for ldap_entry_is_locked_out to a query for users. Active Directory computes it for each entry. */
void ldap_query_lockout_add(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES]);
/* Has the directory locked the entry after wrong passwords? With ppolicy, that lockout may have expired since. */
bool ldap_entry_is_locked_out(const struct ldap_config *config, const struct ldap_entry *entry);

/* A user or a group. The slices point into the entry. Addresses are as the directory spells them: they are not validated, and
 * may repeat or belong to any domain. Nothing depends on the order of an attribute's values (RFC 4511 4.1.7). */
struct ldap_record {
    struct slice id; /* empty: missing, ambiguous, or not printable ASCII */
    /* The values of the address attribute, then those of the alias attribute; without "smtp:", and without other types. */
    struct slice *addresses;
    size_t address_n;
    size_t primary_n; /* so many of the first can be the primary address */
    struct slice name;
    struct slice password_stamp;
    bool has_quota; /* false: not mapped, absent or not a size */
    uint64_t quota; /* bytes; 0: unlimited */
    enum ldap_status status;
    /* These qualify LDAP_ENABLED, for a user. */
    bool control_missing;  /* userAccountControl, which every user has, is missing or not a number */
    bool enabled_missing;  /* the field "enabled" is mapped, and the entry lacks that attribute */
    bool disabled_missing; /* the field "disabled" is remapped, and the entry lacks that attribute */
    struct ldap_values members;
};
/* Reads an entry of one of the queries above. `addresses` is allocated in the arena. now_ms: wall time, for the status. */
void ldap_record_read(const struct ldap_config *config, const struct ldap_entry *entry, int64_t now_ms, struct arena *a,
                      struct ldap_record *record_r);
/* For how long a user's accepted password is cached. Each user gets up to a quarter less than the configured time, so that users
 * who logged in together do not bind together again. */
uint32_t ldap_record_cache_s(const struct ldap_config *config, const struct ldap_record *record);

enum { LDAP_GUID_N = 16, LDAP_GUID_TEXT_N = 36 };
bool ldap_attribute_is_guid(const char *attribute);
void ldap_guid_format(const uint8_t guid[LDAP_GUID_N], char text_r[LDAP_GUID_TEXT_N + 1]);

/* Appends an assertion value, escaped as in RFC 4515 section 3. */
void ldap_filter_escape(struct slice value, struct buf *out);
/* Append the user filter, narrowed to one id or one address, and a NUL. */
void ldap_filter_by_id(const struct ldap_config *config, struct slice id, struct buf *out);
void ldap_filter_by_address(const struct ldap_config *config, struct slice address, struct buf *out);

#endif
