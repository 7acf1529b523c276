/* Domain limits and suspension in the model (plan.hosted). It keeps no counter of users: it counts them each time. */
#include "base/err.h"
#include "store/domain_limits.h"
#include "store/hidden.h"
#include "store/safe_defaults.h"
#include "store/sending_limit.h"
#include "tests/sim/hosted.h"

#include <stdio.h>

enum { SIM = HOSTED_DOMAINS, HOUR_MS = 3600 * 1000 };
static const char *const names[] = {"h0.test", "h1.test", "sim.test"};

static struct domain {
    bool exists, suspended;
    uint64_t max_users, rate, quota, measured;
    uint64_t sent;
    int64_t hour;
    uint64_t accounts[HOSTED_LOCALS];
    bool hidden[HOSTED_LOCALS];
} domains[HOSTED_DOMAINS + 1];

static struct sender {
    uint64_t account;
    struct sending_limit own;
    uint64_t in_hour, in_day;
    int64_t hour, day;
} senders[1024];

static struct sender *sender_of(uint64_t account)
{
    struct sender *s = senders;
    while (s->account && s->account != account)
        s++;
    ENSURE(s + 1 < senders + sizeof senders / sizeof *senders);
    s->account = account;
    return s;
}

/* Of a name or an address; NULL: none of ours. */
static struct domain *domain_of(const char *text)
{
    const char *name = strchr(text, '@') ? strchr(text, '@') + 1 : text;
    for (unsigned d = 0; d < HOSTED_DOMAINS; d++)
        if (strcmp(name, names[d]) == 0)
            return &domains[d];
    return NULL;
}

static uint64_t *account_at(const char *address)
{
    return &domain_of(address)->accounts[address[1] - '0'];
}

static bool *hidden_at(const char *address)
{
    return &domain_of(address)->hidden[address[1] - '0'];
}

static uint64_t users_of(const struct domain *d)
{
    uint64_t n = 0;
    for (unsigned l = 0; l < HOSTED_LOCALS; l++)
        n += d->accounts[l] != 0;
    return n;
}

static bool has_room(const struct domain *d)
{
    return d->max_users == 0 || users_of(d) < d->max_users;
}

uint64_t model_hosted_account(unsigned domain, unsigned local)
{
    return domains[domain].accounts[local];
}

bool model_hosted_full(void)
{
    return domains[SIM].quota && domains[SIM].measured >= domains[SIM].quota;
}

bool model_hosted_fits_twice(uint64_t bytes)
{
    return !domains[SIM].quota || domains[SIM].measured + bytes <= 2 * domains[SIM].quota;
}

/* ---- commands: each returns its status, and has taken effect if that is 0 ---- */

static int attribute_set(const Merlion__AttributeChange *c)
{
    struct domain *d = domain_of(c->owner->domain);
    struct slice name = slice_make(c->name.data, c->name.len);
    uint64_t n = domain_number_parse(slice_make(c->value.data, c->value.len));
    if (check_format() < STORE_FORMAT_ATTRIBUTES)
        return ERR_VERSION;
    if (!d)
        *(slice_eq(name, SLICE_LITERAL(DOMAIN_QUOTA)) ? &domains[SIM].quota : &domains[SIM].measured) = n;
    else if (!d->exists)
        return ERR_NOTFOUND;
    else if (slice_eq(name, SLICE_LITERAL(DOMAIN_SUSPENDED)))
        d->suspended = c->value.len > 0;
    else
        *(slice_eq(name, SLICE_LITERAL(DOMAIN_RATE)) ? &d->rate : &d->max_users) = n;
    return 0;
}

static int domain_add(struct domain *d)
{
    int status = d->exists ? ERR_EXISTS : 0;
    d->exists = true;
    return status;
}

static int user_add(const char *address, uint64_t id, bool hidden)
{
    if (!domain_of(address)->exists)
        return ERR_NOTFOUND;
    if (*account_at(address))
        return ERR_EXISTS;
    if (!has_room(domain_of(address)))
        return ERR_QUOTA;
    *account_at(address) = id;
    *hidden_at(address) = hidden && check_format() >= STORE_FORMAT_HIDDEN;
    return 0;
}

static int user_set(const Merlion__UserSet *u)
{
    uint64_t id = *account_at(u->address);
    if (!id || (check_format() >= STORE_FORMAT_HIDDEN && u->activate != (*hidden_at(u->address) ? id : 0)))
        return ERR_NOTFOUND;
    *hidden_at(u->address) = false;
    return 0;
}

static int user_remove(const char *address)
{
    int status = *account_at(address) ? 0 : ERR_NOTFOUND;
    *account_at(address) = 0;
    *hidden_at(address) = false;
    return status;
}

static int user_rename(const char *from, const char *to)
{
    if (check_format() < STORE_FORMAT_ATTRIBUTES)
        return ERR_VERSION;
    if (!*account_at(from) || *hidden_at(from) || !domain_of(to)->exists)
        return ERR_NOTFOUND;
    if (strcmp(from, to) == 0)
        return ERR_INVALID;
    if (domain_of(from) != domain_of(to) && !has_room(domain_of(to)))
        return ERR_QUOTA;
    if (*account_at(to))
        return ERR_EXISTS;
    *account_at(to) = *account_at(from);
    *account_at(from) = 0;
    return 0;
}

static struct domain *domain_of_account(uint64_t id)
{
    for (unsigned d = 0; d < HOSTED_DOMAINS; d++)
        for (unsigned l = 0; l < HOSTED_LOCALS; l++)
            if (domains[d].accounts[l] == id && !domains[d].hidden[l])
                return &domains[d];
    return NULL;
}

static uint64_t sent_of(const struct domain *d)
{
    return d->hour == model.time_ms / HOUR_MS ? d->sent : 0;
}

static int own_limit_set(const Merlion__AttributeChange *c)
{
    if (check_format() < STORE_FORMAT_ATTRIBUTES)
        return ERR_VERSION;
    if (!domain_of_account(c->owner->account))
        return ERR_NOTFOUND;
    sender_of(c->owner->account)->own = sending_limit_parse(slice_make(c->value.data, c->value.len));
    return 0;
}

/* No history reaches queue.rate. */
static int submit(const Merlion__Deliver *m)
{
    struct domain *d = domain_of_account(m->submitter);
    if (!d || d->suspended)
        return ERR_DENIED;
    struct sender *s = sender_of(m->submitter);
    const bool shares = check_format() >= STORE_FORMAT_SAFE_DEFAULTS;
    const struct sending_limit own = shares ? s->own : (struct sending_limit){};
    const int64_t hour = model.time_ms / HOUR_MS;
    uint64_t n = 0;
    for (size_t i = 0; i < m->enqueue->n_legs; i++)
        n += m->enqueue->legs[i]->n_recipients;
    const uint64_t in_hour = n + (s->hour == hour ? s->in_hour : 0), in_day = n + (s->day == hour / 24 ? s->in_day : 0);
    const uint64_t reserved = users_of(d) < 2 ? 0 : own.hourly ? d->rate / 10 : d->rate / 2;
    const bool is_in_domain = d->rate && (own.by_domain || own.hourly + d->rate / 10 <= d->rate);
    if ((own.hourly && in_hour > own.hourly) || (own.daily && in_day > own.daily) ||
        (is_in_domain && (sent_of(d) + n > d->rate || (shares && in_hour + reserved > d->rate))))
        return ERR_BUSY;
    s->in_hour = in_hour;
    s->hour = hour;
    if (own.daily) {
        s->in_day = in_day;
        s->day = hour / 24;
    }
    if (is_in_domain) {
        d->sent = sent_of(d) + n;
        d->hour = hour;
    }
    return 0;
}

bool model_hosted_run(const struct run *run)
{
    const Merlion__Command *c = run->c;
    int status;
    if (c->op_case == MERLION__COMMAND__OP_ATTRIBUTES_SET && c->attributes_set->changes[0]->owner->account)
        status = own_limit_set(c->attributes_set->changes[0]);
    else if (c->op_case == MERLION__COMMAND__OP_ATTRIBUTES_SET)
        status = attribute_set(c->attributes_set->changes[0]);
    else if (c->op_case == MERLION__COMMAND__OP_DOMAIN_ADD && domain_of(c->domain_add->name))
        status = domain_add(domain_of(c->domain_add->name));
    else if (c->op_case == MERLION__COMMAND__OP_USER_ADD && domain_of(c->user_add->address))
        status = user_add(c->user_add->address, run->r->id, c->user_add->hidden);
    else if (c->op_case == MERLION__COMMAND__OP_USER_SET && domain_of(c->user_set->address))
        status = user_set(c->user_set);
    else if (c->op_case == MERLION__COMMAND__OP_USER_REMOVE && domain_of(c->user_remove->address))
        status = user_remove(c->user_remove->address);
    else if (c->op_case == MERLION__COMMAND__OP_USER_RENAME)
        status = user_rename(c->user_rename->from, c->user_rename->to);
    else if (c->op_case == MERLION__COMMAND__OP_DELIVER && c->deliver->submitter)
        status = submit(c->deliver);
    else
        return false;
    model_expect(run, status, "a command of a hosted domain");
    return status || c->op_case != MERLION__COMMAND__OP_DELIVER;
}

static void hidden_same(struct store_view *v, unsigned d)
{
    for (unsigned l = 0; l < HOSTED_LOCALS; l++) {
        char address[32];
        struct store_account a;
        uint64_t id;
        unsigned found;
        bool hidden = domains[d].hidden[l];
        (void)snprintf(address, sizeof address, "p%u@%s", l, names[d]);
        if ((store_account_find(v, slice_str(address), &a) == 0) != (domains[d].accounts[l] && !hidden) ||
            (store_resolve(v, slice_str(address), &id, 1, &found, NULL) == RESOLVE_HIDDEN) != hidden)
            sim_fail(&sim_counts.lost, "host %u: by the log, %s is %s", sim_host_index(sim_host_now()), address,
                     hidden ? "hidden" : "not hidden");
    }
}

void check_hosted_same(struct store_view *v)
{
    for (unsigned d = 0; d < HOSTED_DOMAINS; d++) {
        hidden_same(v, d);
        struct store_domain_usage usage = {0};
        struct slice name = slice_str(names[d]);
        uint64_t counter = store_domain_number(v, name, DOMAIN_USER_COUNT);
        while (store_domain_usage_step(v, name, &usage, 1))
            continue;
        if (usage.users != users_of(&domains[d]) || (counter && counter != usage.users) ||
            store_domain_sent(v, name, model.time_ms) != sent_of(&domains[d]))
            sim_fail(&sim_counts.lost, "host %u: the counters of %s are not those of the log",
                     sim_host_index(sim_host_now()), names[d]);
    }
}
