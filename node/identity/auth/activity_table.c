#include "node/identity/auth/activity_table.h"

#include "base/auto.h"
#include "base/list.h"
#include "base/probe_account.h"
#include "base/task.h"

enum { BUCKETS = 32768, ROUTINE_BYTES = 1024 * 1024 };

struct entry {
    struct entry *next; /* in its bucket */
    struct list link;   /* in `changed` or `held` */
    uint32_t held_at;   /* 0: it is in `changed` */
    struct activity_pending pending;
};

struct activity_table {
    pthread_mutex_t lock;
    size_t n, max;
    uint64_t dropped;
    struct list changed, held; /* oldest first */
    struct entry *buckets[BUCKETS];
};

struct activity_table *activity_table_new(size_t accounts_max)
{
    struct activity_table *t = mem_zalloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    t->max = accounts_max;
    list_init(&t->changed);
    list_init(&t->held);
    return t;
}

void activity_table_free(struct activity_table **tp)
{
    struct activity_table *t = PTR_TAKE(*tp);
    for (size_t i = 0; i < BUCKETS; i++)
        while (t->buckets[i]) {
            struct entry *e = t->buckets[i];
            t->buckets[i] = e->next;
            mem_free(e);
        }
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

/* Where the account's entry is linked, or would be. */
static struct entry **slot_find(struct activity_table *t, uint64_t account)
{
    struct entry **slot = &t->buckets[(account * 0x9e3779b97f4a7c15U >> 32) % BUCKETS];
    while (*slot && (*slot)->pending.account != account)
        slot = &(*slot)->next;
    return slot;
}

static void network_add(struct activity_pending *p, const struct activity_login *login)
{
    uint64_t network = activity_login_network(login);
    for (unsigned i = 0; i < p->network_n; i++)
        if (activity_login_network(&p->networks[i]) == network)
            return;
    if (network && p->network_n < PENDING_NETWORKS_MAX)
        p->networks[p->network_n++] = *login;
}

/* Volumes that could not be written for a day are discarded: their sum would look like a jump. */
static void volumes_add(struct activity_pending *to, const struct activity_pending *from)
{
    if ((int64_t)from->volumes_since - to->volumes_since > ACTIVITY_DAY_S) {
        memset(to->volumes, 0, sizeof to->volumes);
        to->volumes_since = from->volumes_since;
    }
    for (unsigned i = 0; i < VOLUME_KINDS; i++)
        to->volumes[i] += from->volumes[i];
}

static void pending_add(struct activity_pending *to, const struct activity_pending *from)
{
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++)
        if (from->logins[i].time > to->logins[i].time)
            to->logins[i] = from->logins[i];
    for (unsigned i = 0; i < from->network_n; i++)
        network_add(to, &from->networks[i]);
    for (unsigned i = 0; i < from->use_n; i++)
        (void)activity_use_put(to->uses, &to->use_n, PENDING_USES_MAX, &from->uses[i]);
    volumes_add(to, from);
}

static bool is_routine(const struct activity_pending *p)
{
    return p->network_n == 0 && p->volumes[VOLUME_SENT] == 0 && p->volumes[VOLUME_DOWNLOADED] < ROUTINE_BYTES;
}

/* held_at: 0 for a change. */
static void put(struct activity_table *t, const struct activity_pending *p, uint32_t held_at)
{
    bool routine = held_at && is_routine(p);
    size_t room = routine ? t->max / 2 : t->max - (held_at ? t->max / 8 : 0);
    AUTO_LOCK(&t->lock);
    struct entry **slot = slot_find(t, p->account);
    struct entry *e = *slot;
    if (e) {
        pending_add(&e->pending, p);
        if (e->held_at) {
            e->held_at = 0;
            list_remove(&e->link);
            list_append(&t->changed, &e->link);
        }
    } else if (t->n < room) {
        e = *slot = mem_alloc(sizeof *e);
        *e = (struct entry){.held_at = held_at, .pending = *p};
        list_append(held_at ? &t->held : &t->changed, &e->link);
        t->n++;
    } else if (!routine) {
        t->dropped++;
    }
}

void activity_table_login(struct activity_table *t, uint64_t account, const struct activity_login *login)
{
    struct activity_pending p = {.account = account};
    if (login->protocol != ACTIVITY_WEB)
        p.logins[login->protocol] = *login;
    network_add(&p, login);
    put(t, &p, 0);
}

void activity_table_use(struct activity_table *t, uint64_t account, uint64_t id, uint32_t now)
{
    put(t, &(struct activity_pending){.account = account, .use_n = 1, .uses = {{(uint32_t)id, now}}}, 0);
}

void activity_table_volume(struct activity_table *t, uint64_t account, enum volume_kind kind, uint64_t amount,
                           uint32_t now)
{
    struct activity_pending p = {.account = account, .volumes_since = now};
    p.volumes[kind] = amount;
    if (account != PROBE_ACCOUNT)
        put(t, &p, 0);
}

void activity_table_retry(struct activity_table *t, const struct activity_pending *p)
{
    put(t, p, 0);
}

void activity_table_hold(struct activity_table *t, const struct activity_pending *p, uint32_t now)
{
    put(t, p, now);
}

static struct entry *next_due(struct activity_table *t, uint32_t now)
{
    if (!list_empty(&t->held)) {
        struct entry *e = container_of(t->held.next, struct entry, link);
        if (now - e->held_at >= ACTIVITY_HOLD_S) /* also if the clock was set back */
            return e;
    }
    return list_empty(&t->changed) ? NULL : container_of(t->changed.next, struct entry, link);
}

size_t activity_table_take(struct activity_table *t, uint32_t now, struct activity_pending *out, size_t max)
{
    size_t n = 0;
    AUTO_LOCK(&t->lock);
    while (n < max) {
        struct entry *e = next_due(t, now);
        if (!e)
            break;
        out[n++] = e->pending;
        *slot_find(t, e->pending.account) = e->next;
        list_remove(&e->link);
        mem_free(e);
        t->n--;
    }
    return n;
}

uint64_t activity_table_dropped(struct activity_table *t)
{
    AUTO_LOCK(&t->lock);
    return t->dropped;
}
