/* Attributes: small named values that belong to the cluster, a domain, an account or an alias, and go when their owner goes.
 * The store interprets only those of domain_limits.h. Reads work on any thread; slices are valid until the view closes.
 *
 * They are written with merlion.AttributesSet, or together with their owner (UserAdd, DomainAdd and AliasAdd.attributes).
 * All of it needs STORE_FORMAT_ATTRIBUTES. Below that, AttributesSet is refused with ERR_VERSION, the other commands ignore
 * their attributes as older builds do, and every read finds nothing.
 *
 * A command is refused as a whole, with the reason in Result.text, if one change fails:
 *
 *   ERR_INVALID   a bad owner or name, or one attribute named twice
 *   ERR_TOOBIG    more than ATTRIBUTE_CHANGES_MAX changes, or a value longer than ATTRIBUTE_VALUE_MAX
 *   ERR_NOTFOUND  the owner does not exist
 *   ERR_CONFLICT  the present value is not the expected one
 *   ERR_QUOTA     the owner would have more than store_attributes_max (in the order of the changes: put removals first)
 *
 * A change that is `optional` is skipped instead for the last three. Result.account_status has the status of each change,
 * unless all succeeded. Removing an attribute that is not set succeeds. */
#ifndef STORE_ATTRIBUTES_H
#define STORE_ATTRIBUTES_H

#include "store/store.h"

enum { STORE_FORMAT_ATTRIBUTES = 3 };
enum {
    ATTRIBUTE_NAME_MAX = 400,        /* bytes, none of them NUL: room for a prefix and an address */
    ATTRIBUTE_VALUE_MAX = 64 * 1024, /* bytes of any kind; never empty */
    ATTRIBUTE_CHANGES_MAX = 500,     /* in one command */
};

/* The numbers are in keys. */
enum attribute_owner_kind { OWNER_CLUSTER = 1, OWNER_DOMAIN, OWNER_ACCOUNT, OWNER_ALIAS };
struct attribute_owner {
    enum attribute_owner_kind kind;
    uint64_t account;  /* OWNER_ACCOUNT */
    struct slice name; /* OWNER_DOMAIN, OWNER_ALIAS: canonical (store_domain_form, store_address_form) */
};
static inline struct attribute_owner owner_cluster(void)
{
    return (struct attribute_owner){.kind = OWNER_CLUSTER};
}
static inline struct attribute_owner owner_domain(struct slice name)
{
    return (struct attribute_owner){.kind = OWNER_DOMAIN, .name = name};
}
static inline struct attribute_owner owner_account(uint64_t account)
{
    return (struct attribute_owner){.kind = OWNER_ACCOUNT, .account = account};
}
static inline struct attribute_owner owner_alias(struct slice address)
{
    return (struct attribute_owner){.kind = OWNER_ALIAS, .name = address};
}

/* How many attributes one owner may have. A feature that keeps a list needs a lower limit of its own. */
static inline uint32_t store_attributes_max(enum attribute_owner_kind kind)
{
    return kind == OWNER_CLUSTER ? 250000 : kind == OWNER_DOMAIN ? 50000 : 10000;
}

/* Two lookups. 0, or ERR_NOTFOUND with *value_r empty. */
int store_attribute_get(struct store_view *v, struct attribute_owner owner, struct slice name, struct slice *value_r);
/* The attributes whose names start with prefix, in bytewise order, from behind the name `after` (empty: from the first), which
 * need not exist any more. The name is valid only during the call. each() returns false to stop. */
void store_attribute_each(struct store_view *v, struct attribute_owner owner, struct slice prefix, struct slice after,
                          bool (*each)(void *arg, struct slice name, struct slice value), void *arg);
/* One lookup. 0 also if there is no such owner. */
uint32_t store_attribute_count(struct store_view *v, struct attribute_owner owner);
/* Does any owner of this kind have an attribute? One lookup. */
bool store_attributes_in_use(struct store_view *v, enum attribute_owner_kind kind);
/* The owners of one kind that have attributes: domains by name, accounts by id, aliases by domain and local part. Starts behind
 * *after (NULL: at the first), which need not exist any more. owner.name is valid only during the call. */
void store_attribute_owner_each(struct store_view *v, enum attribute_owner_kind kind,
                                const struct attribute_owner *after,
                                bool (*each)(void *arg, struct attribute_owner owner), void *arg);

/* ---- for proposers: everything is allocated in, or copied into, the arena ---- */

struct Merlion__AttributesSet;
struct Merlion__AttributeChange;
struct Merlion__Command;
/* Makes c an AttributesSet without changes. */
struct Merlion__AttributesSet *attributes_command(struct arena *a, struct Merlion__Command *c);
/* Appends a change; an empty value removes. The caller may add conditions to what is returned. */
struct Merlion__AttributeChange *attributes_command_add(struct arena *a, struct Merlion__AttributesSet *set,
                                                        struct attribute_owner owner, struct slice name,
                                                        struct slice value);
/* Makes the change depend on the present value; empty: on the attribute not being set. */
void attribute_change_expect(struct arena *a, struct Merlion__AttributeChange *change, struct slice value);

#endif
