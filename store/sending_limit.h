/* A user's own sending limit, and how it relates to the setting queue.rate and to the limit of the domain. The state machine enforces it
 * from STORE_FORMAT_SAFE_DEFAULTS on. */
#ifndef STORE_SENDING_LIMIT_H
#define STORE_SENDING_LIMIT_H

#include "base/buf.h"

/* Attributes of an account. */
#define USER_SENDING_LIMIT "limit.sending" /* "HOURLY DAILY BY_DOMAIN" */
#define USER_SENT_TODAY "usage.today" /* "DAY RECIPIENTS": set by the state machine, while there is a daily limit */

constexpr uint64_t SENDING_LIMIT_MAX = 1000000000;

/* Remote recipients in a clock hour and in a UTC day. 0: not set. */
struct sending_limit {
    uint64_t hourly, daily;
    bool by_domain; /* a domain's administrator set it, so it grants nothing beyond what the domain has */
};
struct sending_limit sending_limit_parse(struct slice value);
void sending_limit_write(struct sending_limit own, struct buf *out); /* nothing if no limit is set */

/* What a user may send in an hour. 0: no limit. */
struct hourly_limit {
    uint64_t alone, with_colleagues; /* as the only user of the domain, and otherwise */
    bool is_extra;                   /* the mail does not count toward the limit of the domain */
};
struct hourly_limit sending_limit_hourly(struct sending_limit own, uint64_t queue_rate, uint64_t domain_rate);

struct store_view;
bool store_domain_has_several_users(struct store_view *v, struct slice primary_domain); /* any thread */

#endif
