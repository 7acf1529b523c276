#include "node/transport/outbound/queue/pledges.h"

#include "base/clock.h"
#include "store/binary.h"
#include "store/command_of.h"

#include <stdio.h>

enum {
    KEEP_MS = 10 * 1000,
    SWEEP_MS = 3600 * 1000,
    AT_ONCE = 50, /* policies of a command */
    REMOVED_AT_ONCE = 500,
    NAME_MAX_N = sizeof PLEDGES_PREFIX + DNS_NAME_MAX + 16,
};

/* ---- out of the state ---- */

/* "1766500000 a1\nversion: STSv1…" */
static bool value_read(struct slice value, int64_t *until_s_r, struct slice *id_r, struct slice *text_r)
{
    uint64_t until;
    struct slice line = slice_first(value, slice_find(value, '\n'));
    struct slice first = slice_first(line, slice_find(line, ' '));
    *id_r = slice_from(line, first.n + 1);
    *text_r = slice_from(value, line.n + 1);
    if (slice_u64(first, INT32_MAX * (uint64_t)4, &until) || id_r->n > STS_ID_MAX)
        return false;
    *until_s_r = (int64_t)until;
    return true;
}

static bool recall(void *arg, const char *domain, struct policy_memory *m)
{
    struct pledges *k = arg;
    AUTO_VIEW v = nullptr;
    struct slice value, id, text;
    char name[NAME_MAX_N];
    int64_t until_s;
    if (store_view_open(k->ground->services->store, &v))
        return false;
    snprintf(name, sizeof name, PLEDGES_PREFIX "%s", domain);
    bool found = store_setting_get(v, slice_str(name), &value) == 0 && value_read(value, &until_s, &id, &text);
    if (found) {
        m->left_ms = until_s * 1000 - ground_clock_ms(k->ground);
        snprintf(m->id, sizeof m->id, "%.*s", (int)id.n, (const char *)id.p);
        buf_append_slice(&m->text, text);
    }
    return found && m->left_ms > 0;
}

/* ---- into it ---- */

/* What gets lost is only missing until the policy is fetched anew. */
static void settings_send(struct pledges *k, Merlion__Settings *op)
{
    Merlion__Command m = COMMAND_OF(SETTINGS, settings, op);
    if (op->n_set)
        queue_command_send(&k->command, k->ground, &m, NULL);
}

static Merlion__Setting *setting_add(Merlion__Settings *op, struct arena *a, struct slice name)
{
    Merlion__Setting *one = op->set[op->n_set++] = PROTO_NEW(a, Setting, setting);
    one->name = arena_str(a, name);
    return one;
}

static void policy_add(struct pledges *k, Merlion__Settings *op, struct arena *a, const char *domain,
                       const struct policy_memory *m)
{
    AUTO_BUF value = {};
    char name[NAME_MAX_N];
    snprintf(name, sizeof name, PLEDGES_PREFIX "%s", domain);
    buf_printf(&value, "%lld %s\n", (long long)((ground_clock_ms(k->ground) + m->left_ms) / 1000), m->id);
    buf_append_slice(&value, buf_slice(&m->text));
    setting_add(op, a, slice_str(name))->value = binary_copy(a, buf_slice(&value));
}

/* One that is not enforced any more takes the older one's place. */
static void policy_remove(struct pledges *k, Merlion__Settings *op, struct arena *a, const char *domain)
{
    AUTO_VIEW v = nullptr;
    struct slice value;
    char name[NAME_MAX_N];
    snprintf(name, sizeof name, PLEDGES_PREFIX "%s", domain);
    if (store_view_open(k->ground->services->store, &v))
        return;
    if (store_setting_get(v, slice_str(name), &value) == 0)
        setting_add(op, a, slice_str(name));
}

static void keep(struct pledges *k)
{
    AUTO_ARENA a = {};
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    struct policy_memory m = {.left_ms = 0};
    char domain[DNS_NAME_MAX + 16];
    op.set = arena_alloc(&a, AT_ONCE * sizeof op.set[0]);
    while (op.n_set < AT_ONCE && policies_news(k->policies, domain, &m)) {
        if (!m.is_enforced)
            policy_remove(k, &op, &a, domain);
        else if (k->n < PLEDGES_MAX && buf_len(&m.text) <= PLEDGES_TEXT_MAX)
            policy_add(k, &op, &a, domain, &m);
        buf_clear(&m.text);
    }
    k->n += (unsigned)op.n_set;
    settings_send(k, &op);
    buf_close(&m.text);
}

/* ---- and away ---- */

struct sweep {
    Merlion__Settings op;
    struct arena arena;
    int64_t now_s;
    unsigned n;
};

static bool look_at(void *arg, struct slice name, struct slice value)
{
    struct sweep *s = arg;
    struct slice id, text;
    int64_t until_s;
    s->n++;
    if (s->op.n_set < REMOVED_AT_ONCE && (!value_read(value, &until_s, &id, &text) || until_s <= s->now_s))
        setting_add(&s->op, &s->arena, name);
    return true;
}

static void sweep(struct pledges *k, bool is_leader)
{
    struct store_view *v;
    struct sweep s = {.op = MERLION__SETTINGS__INIT, .now_s = ground_clock_ms(k->ground) / 1000};
    if (store_view_open(k->ground->services->store, &v))
        return;
    s.op.set = arena_alloc(&s.arena, REMOVED_AT_ONCE * sizeof s.op.set[0]);
    store_setting_each(v, SLICE_LITERAL(PLEDGES_PREFIX), look_at, &s);
    store_view_close(&v);
    k->n = s.n;
    if (is_leader)
        settings_send(k, &s.op);
    arena_close(&s.arena);
}

/* ---- */

void pledges_tick(struct pledges *k, const struct replication_now *now)
{
    int64_t ms = clock_steady_ms();
    if (!atomic_load(&k->ground->ready) || k->command.busy || k->ground->draining)
        return;
    if (ms >= k->sweep_ms) {
        k->sweep_ms = ms + SWEEP_MS;
        sweep(k, now->is_leader);
    } else if (ms >= k->keep_ms && policies_have_news(k->policies)) {
        k->keep_ms = ms + KEEP_MS;
        keep(k);
    }
}

void pledges_drain(struct pledges *k)
{
    if (atomic_load(&k->ground->ready) && !k->command.busy)
        keep(k);
}

void pledges_open(struct pledges *k, struct ground *g, struct policies *p)
{
    *k = (struct pledges){.ground = g, .policies = p};
    p->recall = recall;
    p->recall_arg = k;
}
