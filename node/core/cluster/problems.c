#include "node/core/cluster/problems.h"

#include "base/json.h"
#include "node/core/cluster/redundancy.h"
#include "node/core/cluster/setting.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/cluster/zones.h"
#include "node/core/crash/records.h"
#include "node/core/crash/report.h"
#include "node/core/settings/journal.h"
#include "replication/condition.h"
#include "store/forwards.h"
#include "store/queue.h"
#include "store/safe_defaults.h"

#include <ctype.h>
#include <pthread.h>
#include <stdio.h>

enum { RENEWAL_MS = 60 * 1000 /* takes some seconds */ };
enum { FORWARD_STEPS = 20000 /* a few milliseconds */ };

/* ---- what there is ---- */

static size_t find(struct slice text, const char *mark)
{
    const uint8_t *found = text.n ? memmem(text.p, text.n, mark, strlen(mark)) : NULL;
    return found ? (size_t)(found - text.p) : text.n;
}

bool problems_member_answers(const struct member_status *m)
{
    return m->self || (m->reachable && strcmp(m->state, "no-answer") != 0);
}

const char *problems_member_state(const struct member_status *m)
{
    bool has_left = strcmp(m->state, "ok") == 0 && condition_set_has(&m->has, CONDITION_OUT_OF_SERVICE);
    return has_left ? condition_kinds[CONDITION_OUT_OF_SERVICE].code : m->state;
}

static bool votes_in(const struct member_status *m, const char *zone)
{
    return m->role == 1 && (!zone || strcmp(m->zone, zone) == 0);
}

static unsigned voters_in(const struct replication_status *s, const char *zone)
{
    unsigned n = 0;
    for (unsigned i = 0; i < s->n; i++)
        n += votes_in(&s->members[i], zone);
    return n;
}

static bool is_first_of_zone(const struct replication_status *s, unsigned at)
{
    for (unsigned i = 0; i < at; i++)
        if (votes_in(&s->members[i], s->members[at].zone))
            return false;
    return votes_in(&s->members[at], s->members[at].zone);
}

/* Said where there are several zones: then one more node, or one that is moved, helps. */
static void places_judge(const struct replication_status *s, struct conditions *out)
{
    unsigned voters = voters_in(s, NULL);
    for (unsigned i = 0; i < s->n; i++) {
        const char *zone = s->members[i].zone;
        unsigned here = voters_in(s, zone);
        if (zone[0] && is_first_of_zone(s, i) && here < voters && voters - here < voters / 2 + 1)
            condition_add_for(
                out, CONDITION_ZONE_HOLDS_QUORUM, zone,
                "losing this zone loses the quorum and stops mail service: spread the nodes over three zones");
    }
}

static void duties_judge(const struct replication_status *s, struct conditions *out)
{
    unsigned servers = 0, senders = 0, drained_servers = 0, drained_senders = 0;
    bool is_reported = false;
    if (s->leader == 0 || voters_in(s, NULL) == 0)
        return;
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        bool works = (m->role == 0 || m->role == 1) && (m->self || m->reachable);
        bool is_drained = strcmp(m->state, "draining") == 0;
        servers += works && !m->limits.no_clients;
        senders += works && !m->limits.no_deliveries;
        drained_servers += works && !m->limits.no_clients && is_drained;
        drained_senders += works && !m->limits.no_deliveries && is_drained;
        is_reported = is_reported || condition_set_has(&m->has, CONDITION_NO_NODE_SERVES); /* after alert.delay_s */
    }
    if (servers > 0 && drained_servers == servers && !is_reported)
        condition_add_for(out, CONDITION_NO_NODE_SERVES, "cluster",
                          "no client is served, because every reachable node that serves clients is drained: run "
                          "mailctl node undrain NAME");
    if (senders > 0 && drained_senders == senders && drained_servers < servers)
        condition_add_for(out, CONDITION_NO_NODE_SENDS, "cluster",
                          "outbound mail waits, because every reachable node that sends is drained: run mailctl node "
                          "undrain NAME");
    if (servers == 0)
        condition_add_for(out, CONDITION_NO_NODE_SERVES, "cluster",
                          "no client is served, because every reachable node has clients = no: start a node that "
                          "serves them, or remove that line from one maild.conf and restart the node");
    if (senders == 0)
        condition_add_for(out, CONDITION_NO_NODE_SENDS, "cluster",
                          "outbound mail waits, because every reachable node has deliveries = 0: start a node that "
                          "sends, or remove that line from one maild.conf and restart the node");
}

static const struct limit {
    const char *key;
    size_t offset; /* in struct member_limits */
    uint64_t unit;
} limits[] = {
    {"state_max_mb", offsetof(struct member_limits, state_max_bytes), 1 << 20},
    {"message_size_mb", offsetof(struct member_limits, message_max_bytes), 1 << 20},
    {"recipients", offsetof(struct member_limits, recipients_max), 1},
};

bool problems_compare_limit(const char *key)
{
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++)
        if (strcmp(limits[i].key, key) == 0)
            return true;
    return false;
}

/* Appends "n1 50, n2 50, n3 10"; returns whether the values differ. */
static bool limit_values(const struct replication_status *s, const struct limit *l, struct buf *out)
{
    const uint64_t *first = NULL;
    bool differ = false;
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        const uint64_t *value = (const void *)((const char *)&m->limits + l->offset);
        if (!m->limits.known || !m->name[0])
            continue;
        buf_printf(out, "%s%s ", first ? ", " : "", m->name);
        if (*value)
            buf_printf(out, "%llu", (unsigned long long)(*value / l->unit));
        else
            buf_append_str(out, "none");
        first = first ? first : value;
        differ = differ || *value != *first;
    }
    return differ;
}

void problems_find_limits(const struct replication_status *s, struct conditions *out)
{
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        struct buf text = {0};
        buf_printf(&text, "the limit %s differs between nodes (", limits[i].key);
        bool differ = limit_values(s, &limits[i], &text);
        buf_append_str(
            &text,
            "): senders may get different answers from different nodes. Set the same value in each maild.conf, and "
            "restart the nodes that change");
        if (differ)
            condition_add_for(out, CONDITION_LIMITS_DIFFER, "cluster", "%.*s", (int)buf_len(&text),
                              (const char *)buf_slice(&text).p);
        buf_close(&text);
    }
}

/* Whoever has an old certificate is let in with it until the node has a new one. */
static void unrenewed(const struct replication_status *s, struct services *services, struct conditions *out)
{
    struct store_view *v;
    int64_t now = replication_time_ms(services->replication);
    if (store_view_open(services->store, &v))
        return;
    const uint64_t since = setting_get_number(v, "member.renew", INT64_MAX);
    for (unsigned i = 0; since && i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        struct store_member x;
        bool old = store_member_get(v, m->id, &x) == 0 && x.instance != 0 && x.pinned_ms < (int64_t)since;
        if (old && (!(m->reachable || m->self) || now - (int64_t)since > RENEWAL_MS))
            condition_add_for(out, CONDITION_NODE_CERTIFICATE_NOT_RENEWED, m->name,
                              "its node certificate is not renewed yet, so the old one is still valid: bring the node "
                              "back or, if its disk is compromised, run mailctl node remove --compromised");
    }
    store_view_close(&v);
}

static void journal(struct services *services, struct conditions *out)
{
    struct store_view *v;
    if (store_view_open(services->store, &v))
        return;
    bool broken = journal_is_broken(v), required = journal_is_required(v);
    bool waits = store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS;
    store_view_close(&v);
    if (broken)
        condition_add_for(out, CONDITION_JOURNAL_UNDELIVERABLE, "journal.to", "%s",
                          required ? "journal copies cannot be delivered, so mail that must be journaled is deferred: "
                                     "check that the journal mailbox exists and is not full"
                          : waits  ? "journal copies cannot be delivered, so they wait in the queue: check that the "
                                     "journal mailbox exists and is not full"
                                   : "journal copies cannot be delivered, so mail is not journaled: check that the "
                                     "journal mailbox exists and is not full");
}

static void space(struct services *services, struct conditions *out)
{
    struct replication_now now;
    replication_now(services->replication, &now);
    if (now.others_full)
        condition_add_for(out, CONDITION_CLUSTER_DISK_FULL, "cluster",
                          "no node accepts new mail, because too few have free disk space: free up disk space. "
                          "Reading and deleting still work");
}

/* Journal copies that the archive refuses, and failed mail that has no postmaster to go to. */
static void queue_stuck(struct services *services, struct conditions *out)
{
    struct store_view *v;
    struct store_queue_totals t;
    char text[240];
    if (store_view_open(services->store, &v))
        return;
    store_queue_totals(v, &t);
    store_view_close(&v);
    snprintf(text, sizeof text,
             "journal copies are not reaching the archive, %llu queued: mailctl queue list shows its replies. "
             "They are retried automatically, or immediately with mailctl queue flush",
             (unsigned long long)t.late);
    if (t.late)
        condition_add_for(out, CONDITION_JOURNAL_DELAYED, "journal.to", "%s", text);
    snprintf(text, sizeof text,
             "failed mail cannot be bounced, %llu deliveries stay queued: set a local mailbox with mailctl settings "
             "set postmaster ADDRESS, then run mailctl queue flush",
             (unsigned long long)t.unreported);
    if (t.unreported)
        condition_add_for(out, CONDITION_BOUNCE_UNDELIVERABLE, "postmaster", "%s", text);
}

/* Each call continues the search of the previous one, so a large directory takes several. */
static bool has_forward(struct store_view *v)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct store_forward_search search;
    pthread_mutex_lock(&lock);
    bool found = store_forward_find(v, &search, FORWARD_STEPS);
    pthread_mutex_unlock(&lock);
    return found;
}

static void forwards(struct services *services, struct conditions *out)
{
    struct store_view *v;
    struct srs_setting srs;
    if (store_view_open(services->store, &v))
        return;
    int rc = srs_setting_open(services->replication, v, &srs);
    bool unprotected = rc != 0 && rc != ERR_UNAVAILABLE && !srs.is_off && has_forward(v);
    buf_wipe(&srs.text);
    store_view_close(&v);
    if (unprotected)
        condition_add_for(out, CONDITION_FORWARDS_WITHOUT_SRS, "queue.srs",
                          "aliases forward to other servers without SRS, so that mail fails SPF there: run mailctl "
                          "settings set queue.srs auto, or set it to off to hide this warning");
}

/* The newest few of each kind. */
static void crashes(struct services *services, struct conditions *out)
{
    enum { NAMED_MAX = 5 };
    json_t *rows = crash_report(services->store);
    unsigned named[2] = {0};
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const enum condition_code code = crash_report_condition(row);
        bool is_message = code == CONDITION_MESSAGE_BLOCKED;
        struct buf text = {0};
        if (code == CONDITION_NODE_CRASHED || named[is_message]++ >= NAMED_MAX)
            continue;
        buf_printf(&text, "crash in %s, which %s: see mailctl crash show %s", json_get_text(row, "serving"),
                   is_message ? "is no longer parsed" : "now gets a temporary error", json_get_text(row, "id"));
        condition_add_for(out, code, json_get_text(row, "node"), "%.*s", (int)buf_len(&text),
                          (const char *)buf_slice(&text).p);
        buf_close(&text);
    }
    json_decref(rows);
}

void problems_find(const struct replication_status *s, struct services *services)
{
    struct conditions *out = s->conditions;
    space(services, out);
    unrenewed(s, services, out);
    redundancy_problems_find(s, services, out);
    places_judge(s, out);
    zones_problems_find(services->replication, out);
    duties_judge(s, out);
    problems_find_limits(s, out);
    journal(services, out);
    queue_stuck(services, out);
    forwards(services, out);
    crashes(services, out);
}

/* ---- what to do ---- */

/* "its clock is 75 s ahead: synchronize it …" */
static void own_words(const char *node, struct slice what, struct problem_advice *a)
{
    size_t colon = find(what, ": ");
    struct slice rest = slice_from(what, colon + 2);
    snprintf(a->title, sizeof a->title, "%s: %.*s", node, (int)colon, (const char *)what.p);
    snprintf(a->advice, sizeof a->advice, "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    a->advice[0] = (char)toupper((unsigned char)a->advice[0]);
}

/* While there is no leader, each node that returns may complete the majority. */
static const struct condition_kind unreachable_without_leader = {
    .severity = SEVERITY_CRITICAL,
    .says = "is unreachable",
    .advice = "Start it. Mail service resumes as soon as a majority of the nodes is running. If too many nodes are "
              "permanently lost, recover from quorum loss with `maild recover` on a surviving node.",
    .command = "systemctl start maild",
    .fix = "systemctl start maild",
    .runbook = "runbooks/quorum-loss.md#quorum-loss"};

bool problem_explain(const struct condition *c, bool led, struct problem_advice *a_r)
{
    const char *node = c->subject;
    const struct condition_kind *r =
        !led && c->code == CONDITION_UNREACHABLE ? &unreachable_without_leader : &condition_kinds[c->code];
    *a_r = (struct problem_advice){.command = r->command ? r->command : "",
                                   .fix = r->fix ? r->fix : "",
                                   .runbook = r->runbook,
                                   .grave = r->severity == SEVERITY_CRITICAL};
    own_words(node, slice_str(c->detail), a_r);
    if (r->says)
        snprintf(a_r->title, sizeof a_r->title, "%s %s", node, r->says);
    if (r->advice)
        snprintf(a_r->advice, sizeof a_r->advice, "%s", r->advice);
    a_r->here = strncmp(r->fix ? r->fix : a_r->command, "mailctl ", 8) == 0;
    /* Its own words say why, or those about the nodes that lack. */
    return c->code != CONDITION_REFUSED && c->code != CONDITION_NO_LEADER;
}
