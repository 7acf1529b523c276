/* Limits, suspension and usage of a domain. They are attributes of the domain (store/attributes.h) that the state machine and
 * recipient resolution interpret. Any thread. Domain names are canonical; a domain alias has the values of its primary domain.
 *
 * No command updates a domain's storage total. The leader measures it (node/operations/maintenance/domain_meter.h), and writes
 * DOMAIN_MEASURED only when the domain crosses its quota or one of the allowances (store/waiting.h). */
#ifndef STORE_DOMAIN_LIMITS_H
#define STORE_DOMAIN_LIMITS_H

#include "store/attributes.h"

/* Set by the operator. Decimal numbers; absent: no limit. */
#define DOMAIN_QUOTA "limit.quota"           /* bytes of all users together */
#define DOMAIN_USER_QUOTA "limit.user_quota" /* bytes; proposers of UserAdd use it as the default */
#define DOMAIN_MAX_USERS "limit.users"
#define DOMAIN_RATE "limit.rate" /* remote recipients in an hour of state time */
/* Set by the operator to one of the two values below, which say what happens to inbound mail. */
#define DOMAIN_SUSPENDED "suspended"
#define SUSPENDED_ACCEPT "accept"
#define SUSPENDED_DEFER "defer"
/* Set by the leader: the bytes that it measured when they reached the quota. */
#define DOMAIN_MEASURED "usage.bytes"
/* Set by the state machine. */
#define DOMAIN_USER_COUNT "usage.users" /* from the first user that is added under a limit */
#define DOMAIN_SENT "usage.sent"        /* "HOUR RECIPIENTS", while there is a limit */

enum { DOMAIN_MAX_USERS_MAX = 100000 }; /* bounds the count that initializes DOMAIN_USER_COUNT */

enum domain_suspension { DOMAIN_ACTIVE, DOMAIN_SUSPENDED_ACCEPT, DOMAIN_SUSPENDED_DEFER };

/* One of the decimal attributes; 0 if it is not set. */
uint64_t store_domain_number(struct store_view *v, struct slice domain, const char *attribute);
enum domain_suspension store_domain_suspension(struct store_view *v, struct slice domain);
/* Is the user's domain suspended? False for an account that does not exist. */
bool store_account_suspended(struct store_view *v, uint64_t account);
/* Had the domain reached its present quota when it was last measured? */
bool store_domain_full(struct store_view *v, struct slice domain);
/* Remote recipients that count against the sending limit at that state time. */
uint64_t store_domain_sent(struct store_view *v, struct slice domain, int64_t time_ms);

/* ---- the pure parts that views and the state machine share ---- */

static inline uint64_t domain_number_parse(struct slice value)
{
    return slice_u64_or(value, UINT64_MAX, 0);
}

static inline uint64_t domain_sent_hour(int64_t time_ms)
{
    return (uint64_t)(time_ms / (3600 * INT64_C(1000)));
}

static inline uint64_t domain_sent_parse(struct slice value, int64_t time_ms)
{
    uint64_t hour = domain_number_parse(slice_word(&value));
    return hour == domain_sent_hour(time_ms) ? domain_number_parse(slice_word(&value)) : 0;
}

/* ---- usage ---- */

/* The sum over a domain's addresses, read in steps that may use different views. All zero starts one. While the domain is being
 * renamed, an address that is moved between two steps may be counted twice. */
struct store_domain_usage {
    uint64_t users, aliases, messages, bytes;
    uint64_t kept_messages, kept_bytes; /* retained deleted mail */
    bool renaming;                      /* a step saw that the domain was being renamed, or had been */
    /* private */
    bool old_name_done;
    size_t cursor_n;
    uint8_t cursor[512];
};
/* Reads up to `addresses` of a primary domain. True: there are more. */
bool store_domain_usage_step(struct store_view *v, struct slice domain, struct store_domain_usage *u,
                             unsigned addresses);
/* Is it a customer's: does it have a limit, a suspension or an administrator? */
bool store_domain_is_hosted(struct store_view *v, struct slice domain);

#endif
