#include "store/apply/domain_limits.h"

#include "store/apply/attribute_state.h"
#include "store/apply/rename_state.h"
#include "store/domain_limits.h"

#include <inttypes.h>
#include <stdio.h>

/* A user whom a domain rename has not moved yet has an address in an alias of the domain. */
static struct attribute_owner owner_of(struct store *s, struct slice address)
{
    struct slice domain = domain_primary(batch_reader(s), address_domain(address));
    return owner_domain(arena_copy(&s->command_arena, domain));
}

static struct slice value_of(struct store *s, struct attribute_owner domain, const char *attribute)
{
    struct slice value;
    batch_attribute_get(s, domain, slice_str(attribute), &value);
    return value;
}

static uint64_t number_of(struct store *s, struct attribute_owner domain, const char *attribute)
{
    return domain_number_parse(value_of(s, domain, attribute));
}

/* ---- storage and suspension ---- */

int domain_storage_check(struct store *s, struct slice address, const char **why_r)
{
    struct attribute_owner domain = owner_of(s, address);
    uint64_t quota = number_of(s, domain, DOMAIN_QUOTA);
    if (quota == 0 || number_of(s, domain, DOMAIN_MEASURED) < quota)
        return 0;
    *why_r = "the domain is over its storage quota";
    return ERR_QUOTA;
}

uint64_t domain_quota(struct store *s, struct slice address)
{
    return number_of(s, owner_of(s, address), DOMAIN_QUOTA);
}

uint64_t domain_measured(struct store *s, struct slice address)
{
    return number_of(s, owner_of(s, address), DOMAIN_MEASURED);
}

bool domain_suspended(struct store *s, struct slice address)
{
    return value_of(s, owner_of(s, address), DOMAIN_SUSPENDED).n > 0;
}

bool domain_of_sender_suspended(struct store *s, struct slice sender)
{
    struct slice address;
    return address_check(&s->command_arena, sender, &address) && domain_suspended(s, address);
}

/* ---- the sending limit ---- */

static uint64_t sent_of(struct store *s, struct attribute_owner domain)
{
    return domain_sent_parse(value_of(s, domain, DOMAIN_SENT), s->st.time_ms);
}

uint64_t domain_rate(struct store *s, struct slice address)
{
    return number_of(s, owner_of(s, address), DOMAIN_RATE);
}

int domain_rate_check(struct store *s, struct slice address, size_t recipients, const char **why_r)
{
    struct attribute_owner domain = owner_of(s, address);
    uint64_t max = number_of(s, domain, DOMAIN_RATE);
    if (max == 0 || sent_of(s, domain) + recipients <= max)
        return 0;
    *why_r = "the domain has reached its hourly recipient limit";
    return ERR_BUSY;
}

void domain_rate_count(struct store *s, struct slice address, size_t recipients)
{
    char text[48];
    struct attribute_owner domain = owner_of(s, address);
    if (number_of(s, domain, DOMAIN_RATE) == 0)
        return;
    snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64, domain_sent_hour(s->st.time_ms),
             sent_of(s, domain) + recipients);
    batch_attribute_set(s, domain, SLICE_LITERAL(DOMAIN_SENT), slice_str(text));
}

/* ---- the number of users ---- */

/* The users that are stored under one name, or `max` if there are more. */
static uint64_t users_scan(struct store *s, struct slice name, uint64_t max)
{
    struct slice key;
    struct slice value;
    struct address_record r;
    uint64_t n = 0;
    struct slice prefix = slice_make(arena_str(&s->command_arena, name), name.n + 1);
    for (bool has = batch_seek(s, TABLE_ADDRESS, prefix, &key, &value); has && key_starts(key, prefix) && n < max;
         has = batch_next(s, TABLE_ADDRESS, &key, &value))
        n += record_address_read(value, &r) && r.kind == ADDRESS_USER;
    return n;
}

/* Exact if it is less than `max`. */
static uint64_t users_count(struct store *s, struct attribute_owner domain, uint64_t max)
{
    struct store_domain_rename rename;
    struct slice counter = value_of(s, domain, DOMAIN_USER_COUNT);
    if (counter.n > 0)
        return domain_number_parse(counter);
    uint64_t n = users_scan(s, domain.name, max);
    if (domain_rename_get(batch_reader(s), &rename) && slice_eq(rename.to, domain.name))
        n += users_scan(s, rename.from, max - n);
    return n;
}

bool domain_has_several_users(struct store *s, struct slice address)
{
    return users_count(s, owner_of(s, address), 2) > 1;
}

static void users_put(struct store *s, struct attribute_owner domain, uint64_t n)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, n);
    batch_attribute_set(s, domain, SLICE_LITERAL(DOMAIN_USER_COUNT), slice_str(text));
}

int domain_users_check(struct store *s, struct slice address, const char **why_r)
{
    struct attribute_owner domain = owner_of(s, address);
    uint64_t max = number_of(s, domain, DOMAIN_MAX_USERS);
    if (max == 0 || users_count(s, domain, max) < max)
        return 0;
    *why_r = "the domain has reached its maximum number of users";
    return ERR_QUOTA;
}

/* Once it exists, the counter is kept up to date with or without a limit. */
void domain_users_add(struct store *s, struct slice address)
{
    struct attribute_owner domain = owner_of(s, address);
    if (number_of(s, domain, DOMAIN_MAX_USERS) || value_of(s, domain, DOMAIN_USER_COUNT).n > 0)
        users_put(s, domain, users_count(s, domain, UINT64_MAX) + 1);
}

void domain_users_remove(struct store *s, struct slice address)
{
    struct attribute_owner domain = owner_of(s, address);
    uint64_t n = number_of(s, domain, DOMAIN_USER_COUNT);
    if (n > 0)
        users_put(s, domain, n - 1);
}
