#include "node/identity/auth/unusual.h"

enum {
    DECAY = 32,            /* the usual level loses one part in so many each day: half in 22 days */
    DECAY_DAYS_MAX = 1000, /* after which nothing of it is left */
    HELD_PART = 4, /* a node writes a volume early once it has this part of the threshold, so that nodes add up */
};

/* Also true if the clock was set back by as much. */
static bool interval_passed(uint32_t then, uint32_t now)
{
    return (now > then ? now - then : then - now) >= UNUSUAL_INTERVAL_S;
}

static bool is_learning(const struct activity *a, const struct unusual_policy *policy, uint32_t time)
{
    return policy->learning_s && time < (uint64_t)a->since + policy->learning_s;
}

/* ---- logins ---- */

/* False: the network is not known. */
static bool network_refresh(struct activity *a, const struct activity_login *login)
{
    uint64_t prefix = activity_login_network(login);
    for (struct activity_network *n = a->networks; n < a->networks + a->network_n; n++)
        if (n->prefix == prefix) {
            n->used = login->time > n->used ? login->time : n->used;
            return true;
        }
    return false;
}

/* In a full list it replaces the least recently used one. */
static void network_learn(struct activity *a, const struct activity_login *login)
{
    unsigned at = 0;
    for (unsigned i = 1; i < a->network_n; i++)
        if (a->networks[i].used < a->networks[at].used)
            at = i;
    if (a->network_n < ACTIVITY_NETWORKS_MAX)
        at = a->network_n++;
    a->networks[at] = (struct activity_network){activity_login_network(login), login->time};
}

static void logins_merge(struct activity *a, const struct activity_pending *p, struct unusual_outcome *o)
{
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++) {
        const struct activity_login *login = &p->logins[i];
        if (login->time <= a->logins[i].time)
            continue;
        o->due |= interval_passed(a->logins[i].time, login->time);
        a->logins[i] = *login;
        (void)network_refresh(a, login);
    }
}

/* A use that is not due is not held: it would take the room of one that is. */
static void uses_merge(struct activity *a, const struct activity_pending *p, struct unusual_outcome *o)
{
    for (const struct activity_use *use = p->uses; use < p->uses + p->use_n; use++) {
        uint32_t before = activity_use_put(a->uses, &a->use_n, APP_PASSWORDS_MAX, use);
        o->due |= use->time > before && interval_passed(before, use->time);
    }
    o->rest.use_n = 0;
}

/* A network that cannot be reported yet is not learned, so that one new network does not hide the next. Adds those to
 * `postponed`, and all unknown ones to o->rest. */
static void networks_merge(struct activity *a, const struct activity_pending *p, const struct unusual_policy *policy,
                           uint32_t now, struct unusual_outcome *o, struct activity_pending *postponed)
{
    bool first = a->network_n == 0;
    for (const struct activity_login *login = p->networks; login < p->networks + p->network_n; login++) {
        if (network_refresh(a, login))
            continue;
        o->rest.networks[o->rest.network_n++] = *login;
        if (first || !policy->networks || is_learning(a, policy, login->time)) {
            network_learn(a, login);
        } else if (interval_passed(a->network_reported, now)) {
            network_learn(a, login);
            a->network_reported = now;
            o->network = *login;
            o->due = true;
        } else {
            postponed->networks[postponed->network_n++] = *login;
        }
    }
}

/* ---- volumes ---- */

static uint64_t threshold(const struct activity_volume *v, uint64_t floor)
{
    return v->usual * UNUSUAL_FACTOR > floor ? v->usual * UNUSUAL_FACTOR : floor;
}

/* A day with a jump counts only up to the threshold: abuse does not become the usual level at once. */
static void day_begin(struct activity_volume *v, uint64_t floor, uint32_t day)
{
    uint64_t limit = threshold(v, floor);
    uint64_t total = v->reported && v->total > limit ? limit : v->total;
    uint64_t usual = total > v->usual ? total : v->usual;
    if (day - v->day > DECAY_DAYS_MAX)
        usual = 0;
    for (uint32_t d = v->day; usual && d < day; d++)
        usual -= (usual + DECAY - 1) / DECAY;
    *v = (struct activity_volume){.day = day, .usual = usual};
}

static void volumes_merge(struct activity *a, const struct activity_pending *p, const struct unusual_policy *policy,
                          uint32_t now, struct unusual_outcome *o)
{
    for (unsigned i = 0; i < VOLUME_KINDS; i++) {
        struct activity_volume *v = &a->volumes[i];
        if (p->volumes[i] == 0)
            continue;
        if (now / ACTIVITY_DAY_S > v->day)
            day_begin(v, policy->floors[i], now / ACTIVITY_DAY_S);
        v->total += p->volumes[i];
        if (policy->floors[i] == 0 || v->reported || is_learning(a, policy, now))
            continue;
        uint64_t limit = threshold(v, policy->floors[i]);
        o->jumps[i] = v->reported = v->total > limit;
        o->due |= v->reported || p->volumes[i] > limit / HELD_PART;
    }
}

struct unusual_outcome unusual_merge(struct activity *a, const struct activity_pending *p,
                                     const struct unusual_policy *policy, uint32_t now)
{
    struct unusual_outcome o = {.due = interval_passed(a->written, now), .rest = *p};
    struct activity_pending postponed = {.account = p->account};
    o.rest.network_n = 0;
    if (a->since == 0)
        a->since = now;
    a->written = now;
    logins_merge(a, p, &o);
    uses_merge(a, p, &o);
    networks_merge(a, p, policy, now, &o, &postponed);
    volumes_merge(a, p, policy, now, &o);
    if (o.due)
        o.rest = postponed;
    return o;
}
