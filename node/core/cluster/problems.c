#include "node/core/cluster/problems.h"

#include "base/auto.h"
#include "base/json_string.h"
#include "node/core/cluster/redundancy.h"
#include "node/core/cluster/setting.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/cluster/zones.h"
#include "node/core/crash/report.h"
#include "node/core/settings/journal.h"
#include "node/core/settings/settings.h"
#include "protocol/admin/text.h"
#include "store/forwards.h"
#include "store/queue.h"
#include "store/safe_defaults.h"
#include "store/sending_stop.h"
#include "store/setting_read.h"

#include <stdio.h>

enum { RENEWAL_MS = 60 * 1000 /* takes some seconds */ };
enum { FORWARD_STEPS = 20000 /* a few milliseconds */ };

/* ---- members ---- */

bool problems_member_answers(const struct member_status *m)
{
    return m->self || (m->reachable && !condition_set_has(&m->has, CONDITION_NO_ANSWER));
}

static bool works(const struct member_status *m)
{
    return (m->role == 0 || m->role == 1) && (m->self || m->reachable);
}

bool problems_member_may_serve(const struct member_status *m)
{
    return works(m) && !m->limits.no_clients;
}

const char *problems_member_state(const struct member_status *m)
{
    bool has_left = condition_set_has(&m->has, CONDITION_OK) && condition_set_has(&m->has, CONDITION_OUT_OF_SERVICE);
    return has_left ? condition_kinds[CONDITION_OUT_OF_SERVICE].code : m->state;
}

const char *problems_member_role(const struct member_status *m)
{
    return m->role == 0 ? "standby" : m->role == 1 ? "voter" : m->role == 2 ? "spare" : "invited";
}

/* ---- from the reports ---- */

/* Among the first n members. */
static unsigned voters_in(const struct replication_status *s, unsigned n, const char *zone)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < n; i++)
        voters += s->members[i].role == 1 && (!zone || strcmp(s->members[i].zone, zone) == 0);
    return voters;
}

/* Said where there are several zones: then one more node, or one that is moved, helps. */
static void places_judge(const struct replication_status *s, struct conditions *out)
{
    unsigned voters = voters_in(s, s->n, NULL);
    for (unsigned i = 0; i < s->n; i++) {
        const char *zone = s->members[i].zone;
        unsigned here = voters_in(s, s->n, zone);
        bool is_first = s->members[i].role == 1 && voters_in(s, i, zone) == 0;
        if (zone[0] && is_first && here < voters && voters - here < voters / 2 + 1)
            condition_add_for(out, CONDITION_ZONE_HOLDS_QUORUM, zone,
                              "losing this zone loses the quorum and stops mail service");
    }
}

static const struct condition *condition_of(const struct replication_status *s, const struct member_status *m,
                                            enum condition_code code)
{
    CONDITIONS_EACH(c, s->conditions)
        if (c->code == code && strcmp(c->subject, m->name) == 0)
            return c;
    return NULL;
}

void problems_find_unserved(const struct replication_status *s, int64_t before_ms)
{
    enum { REASONS_MAX = 3 };
    char reasons[400] = "";
    unsigned servers = 0, unready = 0, drained = 0;
    bool reads = false;
    if (s->leader == 0 || voters_in(s, s->n, NULL) == 0 || conditions_find(s->conditions, CONDITION_NO_NODE_SERVES))
        return;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        servers += problems_member_may_serve(m);
        if (!problems_member_may_serve(m) || !problems_member_answers(m))
            continue;
        const struct condition *why = condition_of(s, m, CONDITION_NOT_READY);
        const bool is_drained = condition_set_has(&m->has, CONDITION_DRAINING);
        const size_t at = strlen(reasons);
        if (!is_drained && (!why || why->since_ms > before_ms))
            return;
        drained += is_drained;
        reads |= !is_drained && !condition_of(s, m, CONDITION_NOT_READ_READY);
        if (unready++ < REASONS_MAX)
            snprintf(reasons + at, sizeof reasons - at, " On %.30s: %.80s.", m->name, why ? why->detail : m->state);
    }
    if (drained == servers)
        condition_add_for(s->conditions, CONDITION_NO_NODE_SERVES, "cluster",
                          "no client is served, because every reachable node %s",
                          servers ? "that serves clients is drained" : "has clients = no");
    else if (unready > 0)
        condition_add_for(s->conditions, CONDITION_NO_NODE_SERVES, "cluster", "no node %s:%s",
                          reads ? "accepts new mail" : "serves clients", reasons);
}

/* If all that serve clients are drained too, no-node-serves says enough. */
static void senders_judge(const struct replication_status *s, struct conditions *out)
{
    unsigned senders = 0, drained = 0;
    bool any_serves = false;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        const bool is_drained = condition_set_has(&m->has, CONDITION_DRAINING);
        senders += works(m) && !m->limits.no_deliveries;
        drained += works(m) && !m->limits.no_deliveries && is_drained;
        any_serves |= problems_member_may_serve(m) && !is_drained;
    }
    if (s->leader != 0 && voters_in(s, s->n, NULL) > 0 && drained == senders && (senders == 0 || any_serves))
        condition_add_for(out, CONDITION_NO_NODE_SENDS, "cluster",
                          "outbound mail waits, because every reachable node %s",
                          senders ? "that sends is drained" : "has deliveries = 0");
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

static void limit_judge(const struct replication_status *s, const struct limit *l, struct conditions *out)
{
    AUTO_BUF values = {}; /* "n1 50, n2 50, n3 10" */
    const uint64_t *first = NULL;
    bool differ = false;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        const uint64_t *value = (const void *)((const char *)&m->limits + l->offset);
        if (!m->limits.known || !m->name[0])
            continue;
        buf_printf(&values, "%s%s ", first ? ", " : "", m->name);
        if (*value)
            buf_printf(&values, "%llu", (unsigned long long)(*value / l->unit));
        else
            buf_append_str(&values, "none");
        first = first ? first : value;
        differ = differ || *value != *first;
    }
    if (differ)
        condition_add_for(out, CONDITION_LIMITS_DIFFER, "cluster", "the limit %s differs between nodes (%.*s)", l->key,
                          (int)buf_len(&values), (const char *)buf_slice(&values).p);
}

void problems_judge(const struct replication_status *s, struct conditions *out)
{
    places_judge(s, out);
    senders_judge(s, out);
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++)
        limit_judge(s, &limits[i], out);
}

/* ---- from the replicated state ---- */

/* Whoever has an old certificate is let in with it until the node has a new one. */
static void unrenewed(const struct replication_status *s, struct store_view *v, int64_t now_ms, struct conditions *out)
{
    const int64_t since_ms = (int64_t)store_setting_u64(v, "member.renew", INT64_MAX);
    for (const struct member_status *m = s->members; since_ms && m < s->members + s->n; m++) {
        struct store_member x;
        bool old = store_member_get(v, m->id, &x) == 0 && x.instance != 0 && x.pinned_ms < since_ms;
        if (!old || ((m->reachable || m->self) && now_ms - since_ms <= RENEWAL_MS))
            continue;
        condition_add_for(out, CONDITION_NODE_CERTIFICATE_NOT_RENEWED, m->name,
                          "its node certificate is not renewed yet, so the old one is still valid");
        out->list[out->n - 1].since_ms = since_ms;
    }
}

/* Journal copies that their mailbox or the archive refuses, and failed mail that has no postmaster to go to. */
static void undeliverable(struct store_view *v, struct conditions *out)
{
    struct store_queue_totals t;
    store_queue_totals(v, &t);
    if (journal_is_broken(v))
        condition_add_for(out, CONDITION_JOURNAL_UNDELIVERABLE, "journal.to",
                          "journal copies cannot be delivered, so %s",
                          journal_is_required(v) ? "mail that must be journaled is deferred"
                          : store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS ? "they wait in the queue"
                                                                               : "mail is not journaled");
    if (t.late)
        condition_add_for(out, CONDITION_JOURNAL_DELAYED, "journal.to",
                          "journal copies are not reaching the archive, %llu queued", (unsigned long long)t.late);
    if (t.unreported)
        condition_add_for(out, CONDITION_BOUNCE_UNDELIVERABLE, "postmaster",
                          "failed mail cannot be bounced, %llu deliveries stay queued",
                          (unsigned long long)t.unreported);
}

struct stopped_senders {
    struct store_view *view;
    struct conditions *out;
    uint64_t named;
};

/* The subject is shown without a password, so only the detail has the address. */
static bool stop_mark_see(void *arg, struct slice name, struct slice value)
{
    enum { NAMED_MAX = 20 };
    struct stopped_senders *s = arg;
    struct stop_mark m;
    struct store_account a;
    char subject[32];
    if (!stop_mark_decode(name, value, &m) || store_account_get(s->view, m.account, &a) ||
        a.state != ACCOUNT_NO_SENDING)
        return true;
    snprintf(subject, sizeof subject, "user #%llu", (unsigned long long)m.account);
    condition_add_for(s->out, CONDITION_SENDER_STOPPED, subject, "%.*s was stopped from sending, because %.*s",
                      (int)a.address.n, (const char *)a.address.p, (int)m.reason.n, (const char *)m.reason.p);
    return ++s->named < NAMED_MAX;
}

static void stopped_senders(struct store_view *v, struct conditions *out)
{
    struct stopped_senders s = {v, out, 0};
    const uint64_t all = store_stopped_users(v);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(STOP_MARK_PREFIX), SLICE_LITERAL(""), stop_mark_see, &s);
    if (all > s.named)
        condition_add_for(out, CONDITION_SENDING_SUSPENDED, "cluster", "%susers whose sending is suspended: %llu",
                          s.named ? "other " : "", (unsigned long long)(all - s.named));
}

/* Each call continues the search of the previous one, so a large directory takes several. */
static bool has_forward(struct store_view *v)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct store_forward_search search;
    AUTO_LOCK(&lock);
    return store_forward_find(v, &search, FORWARD_STEPS);
}

static void forwards(struct replication *r, struct store_view *v, struct conditions *out)
{
    struct srs_setting srs;
    int rc = srs_setting_open(r, v, &srs);
    if (rc != 0 && rc != ERR_UNAVAILABLE && !srs.is_off && has_forward(v))
        condition_add_for(out, CONDITION_FORWARDS_WITHOUT_SRS, "queue.srs",
                          "aliases forward to other servers without SRS, so that mail fails SPF there");
    buf_wipe(&srs.text);
}

/* Crashes that block something are problems, of which the newest few of each kind are named. The others are one notice. */
static void crashes(struct store *store, struct conditions *out)
{
    enum { NAMED_MAX = 5 };
    json_auto_t *rows = crash_report(store), *others = json_object();
    unsigned named[2] = {0}, other_n = 0;
    JSON_EACH(row, rows) {
        const enum condition_code code = crash_report_condition(row);
        bool is_message = code == CONDITION_MESSAGE_BLOCKED;
        if (code == CONDITION_NODE_CRASHED) {
            json_object_set(others, json_get_text(row, "node"), row);
            other_n++;
        } else if (named[is_message]++ < NAMED_MAX) {
            condition_add_for(out, code, json_get_text(row, "node"), "crash in %s, which %s: see mailctl crash show %s",
                              json_get_text(row, "serving"),
                              is_message ? "is no longer parsed" : "now gets a temporary error",
                              json_get_text(row, "id"));
            out->list[out->n - 1].since_ms = json_get_int(row, "time_ms");
        }
    }
    JSON_EACH_MEMBER(node, row, others)

        condition_add_for(out, CONDITION_NODE_CRASHED, node, "crashes of maild: %u", other_n);
}

void problems_find(const struct replication_status *s, struct services *services)
{
    struct conditions *out = s->conditions;
    struct replication *r = services->replication;
    struct replication_now now;
    struct store_view *v;
    struct store_stats stats;
    struct slice last;
    store_stats(services->store, &stats);
    replication_now(r, &now);
    if (now.others_full)
        condition_add_for(out, CONDITION_CLUSTER_DISK_FULL, "cluster",
                          "no node accepts new mail, because too few have free disk space");
    zones_problems_find(r, out);
    problems_judge(s, out);
    if (store_view_open(services->store, &v) == 0) {
        problems_find_unserved(s, replication_clock_ms(r) -
                                      (int64_t)setting_number(v, SETTING_ALERT_DELAY_S, INT32_MAX) * 1000);
        unrenewed(s, v, replication_time_ms(r), out);
        redundancy_problems_find(s, r, v, out);
        undeliverable(v, out);
        stopped_senders(v, out);
        forwards(r, v, out);
        if (stats.messages > 0 && setting_number(v, SETTING_ALERT_NO_BACKUP_S, INT32_MAX) > 0 &&
            store_setting_get(v, slice_str(BACKUP_LAST_SETTING), &last) == ERR_NOTFOUND)
            condition_add_for(out, CONDITION_NO_BACKUP, "cluster", "the cluster has mail, but no backup");
        store_view_close(&v);
    }
    crashes(services->store, out);
}

/* ---- for people ---- */

/* While there is no leader, each node that returns may complete the majority. */
static struct condition_kind kind_of(const struct condition *c, bool led)
{
    struct condition_kind k = condition_kinds[c->code];
    if (!led && c->code == CONDITION_UNREACHABLE) {
        k.severity = SEVERITY_CRITICAL;
        k.runbook = condition_kinds[CONDITION_NO_LEADER].runbook;
        k.advice = "Start it. Mail service resumes as soon as a majority of the nodes is running. If too many nodes "
                   "are permanently lost, recover from quorum loss with `maild recover` on a surviving node.";
    }
    return k;
}

json_t *problem_json(const struct condition *c, bool led)
{
    static const char *const severities[] = {"state", "notice", "warning", "critical"};
    static const char *const taken[] = {"read", "write", "outbound", "replica", "redundancy"};
    const struct condition_kind k = kind_of(c, led);
    json_t *subject = admin_text(slice_str(c->subject)), *detail = admin_text(slice_str(c->detail));
    json_t *takes = json_array();
    for (unsigned i = 0; i < sizeof taken / sizeof taken[0]; i++)
        if (k.takes >> i & 1)
            json_array_append_new(takes, json_string(taken[i]));
    json_t *title = k.is_public ? json_sprintf("%s: %s", json_string_value(subject), json_string_value(detail))
                                : json_sprintf("%s %s", json_string_value(subject), k.says);
    return json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:s, s:s, s:s, s:s, s:o}", "code",
                     admin_text(slice_str(c->code_text ? c->code_text : k.code)), "severity", severities[k.severity],
                     "subject", subject, "since_ms", admin_time_or_null(c->since_ms), "detail", detail, "title", title,
                     "advice", k.advice ? k.advice : "", "command", k.command ? k.command : "", "fix",
                     k.fix ? k.fix : "", "runbook", k.runbook, "takes", takes);
}

/* A node that is refused reports why, and the lack of a leader follows from the nodes that are missing. */
bool problem_is_shown(const struct condition *c)
{
    return condition_kinds[c->code].severity >= SEVERITY_WARNING && c->code != CONDITION_REFUSED &&
           c->code != CONDITION_NO_LEADER;
}

json_t *problem_subjects(const struct conditions *all, const struct condition *c, bool by_detail, bool *is_first_r)
{
    json_t *seen = json_object(), *subjects = json_array();
    *is_first_r = true;
    CONDITIONS_EACH(one, all) {
        if (strcmp(one->code_text, c->code_text) != 0 || (by_detail && strcmp(one->detail, c->detail) != 0))
            continue;
        *is_first_r &= one >= c;
        if (!json_object_get(seen, one->subject))
            json_array_append_new(subjects, admin_text(slice_str(one->subject)));
        json_object_set_new_nocheck(seen, one->subject, json_true());
    }
    json_decref(seen);
    return subjects;
}
