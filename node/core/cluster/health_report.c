#include "node/core/cluster/health_report.h"

#include "base/clock.h"
#include "base/json_string.h"
#include "base/text.h"
#include "node/core/cluster/notices.h"
#include "store/queue.h"

#include <stdlib.h>

enum { ASK_MS = 1000 };

struct health_report {
    struct health_report_source source;
    struct replication_status asked, status;
    struct conditions arriving, conditions; /* of the two */
    int64_t due_ms;                         /* steady clock; INT64_MAX: it is asking */
    json_t *data;                           /* NULL: not yet made from `status` */
};

static json_t *member_json(const struct replication_status *s, const struct member_status *m)
{
    const struct member_load *l = &m->load;
    const bool answers = problems_member_answers(m);
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:b, s:b, s:s, s:I, s:I}", "name", m->name, "role", problems_member_role(m), "state",
                  problems_member_state(m), "leads", m->id == s->leader, "answers", answers, "zone", m->zone, "lag_ms",
                  (json_int_t)m->lag_ms, "lag_bytes", (json_int_t)m->lag_bytes);
    if (answers)
        json_object_update_new(
            row, json_pack("{s:b, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "serves_clients",
                           !m->limits.no_clients, "version", m->version, "behind",
                           (json_int_t)(s->commit > m->applied ? s->commit - m->applied : 0), "missing",
                           (json_int_t)m->missing, "uptime_s", (json_int_t)(m->uptime_ms / 1000), "connections",
                           (json_int_t)l->connections, "taken", (json_int_t)l->taken, "sent", (json_int_t)l->sent,
                           "disk_free", (json_int_t)l->disk_free, "disk_size", (json_int_t)l->disk_size));
    return row;
}

/* Whether the subjects are exactly the nodes that answer, and several. */
static bool is_every_node(const struct replication_status *s, const json_t *subjects)
{
    size_t answering = 0, named = 0;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        if (!m->name[0] || !problems_member_answers(m))
            continue;
        answering++;
        for (size_t i = 0; i < json_array_size(subjects); i++)
            named += strcmp(json_string_value(json_array_get(subjects, i)), m->name) == 0;
    }
    return answering > 1 && named == answering && named == json_array_size(subjects);
}

/* It leaves out the detail. */
static json_t *problem_row(const struct condition *c, const json_t *shown, json_t *nodes, bool probe_passes)
{
    const char *fix = json_get_text(shown, "fix"), *command = json_get_text(shown, "command");
    const bool is_grave =
        json_member_is(shown, "severity", "critical") || (c->code == CONDITION_PROBE_FAILING && !probe_passes);
    return json_pack("{s:O, s:O, s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "node", json_array_get(nodes, 0), "nodes",
                     nodes, "code", json_get_text(shown, "code"), "title", json_get_text(shown, "title"), "advice",
                     json_get_text(shown, "advice"), "command", command, "fix", fix, "runbook",
                     json_get_text(shown, "runbook"), "anywhere",
                     slice_starts(slice_str(fix[0] ? fix : command), SLICE_LITERAL("mailctl ")), "grave", is_grave);
}

json_t *health_report_problems(const struct replication_status *s)
{
    const bool probe_passes = conditions_find(s->conditions, CONDITION_PROBE_PASSES) != NULL;
    json_t *problems = json_array();
    CONDITIONS_EACH(c, s->conditions) {
        bool is_first;
        if (!problem_is_shown(c))
            continue;
        json_auto_t *nodes = problem_subjects(s->conditions, c, condition_kinds[c->code].is_public, &is_first);
        struct condition one = *c;
        const bool is_shared = is_every_node(s, nodes);
        one.subject = is_shared ? "Every node" : c->subject;
        json_auto_t *shown = problem_json(&one, s->leader != 0);
        if (!is_shared && json_array_clear(nodes) == 0)
            json_array_append(nodes, json_object_get(shown, "subject"));
        if (!is_shared || is_first)
            json_array_append_new(problems, problem_row(c, shown, nodes, probe_passes));
    }
    return problems;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct member_status *)a)->name, ((const struct member_status *)b)->name);
}

static void members_write(struct health_report *r, json_t *root)
{
    struct replication_status *s = &r->status;
    json_t *members = json_array();
    qsort(s->members, s->n, sizeof s->members[0], by_name); /* whichever node is asked */
    for (unsigned i = 0; i < s->n; i++) {
        if (!s->members[i].name[0]) /* removed a moment ago */
            continue;
        json_array_append_new(members, member_json(s, &s->members[i]));
        if (s->members[i].id == s->leader)
            json_object_set_new(root, "leader", json_string(s->members[i].name));
    }
    json_object_set_new(root, "members", members);
    problems_find(s, r->source.services);
    json_object_set_new(root, "problems", health_report_problems(s));
}

static void mail_write(struct health_report *r, json_t *root)
{
    struct store_view *v;
    struct store_queue_totals t;
    struct store_stats stats;
    if (store_view_open(r->source.services->store, &v))
        return;
    store_queue_totals(v, &t);
    store_view_close(&v);
    store_stats(r->source.services->store, &stats);
    int64_t age = t.oldest_ms ? (replication_trusted_ms(r->source.services->replication) - t.oldest_ms) / 1000 : 0;
    json_object_set_new(root, "messages", json_integer((json_int_t)stats.messages));
    json_object_set_new(root, "queue",
                        json_pack("{s:I, s:I, s:I, s:I}", "messages", (json_int_t)t.items, "quarantined",
                                  (json_int_t)notices_quarantined(r->source.services->store), "held",
                                  (json_int_t)t.held, "oldest_s", (json_int_t)(age > 0 ? age : 0)));
}

json_t *health_report_get(struct health_report *r)
{
    const struct health_report_source *source = &r->source;
    if (r->data && r->status.n > 0)
        return r->data;
    json_decref(r->data);
    r->data = json_pack("{s:s, s:b, s:b, s:s?, s:i, s:i}", "node", source->node, "member",
                        source->services->replication != NULL, "given_up", source->services->given_up != 0, "not_ready",
                        *source->not_ready, "voters", (int)source->now->voters, "reachable",
                        (int)source->now->voters_reachable);
    if (source->services->replication && r->status.n > 0) {
        members_write(r, r->data);
        mail_write(r, r->data);
    }
    return r->data;
}

static void status_got(struct task *t)
{
    struct health_report *r = container_of(t, struct health_report, asked.task);
    conditions_close(&r->conditions);
    r->conditions = r->arriving;
    r->arriving = (struct conditions){};
    r->status = r->asked;
    r->status.conditions = &r->conditions;
    json_decref(PTR_TAKE(r->data));
    r->due_ms = r->status.leader ? clock_beat_ms(clock_steady_ms(), ASK_MS) : 0;
}

void health_report_tick(struct health_report *r)
{
    if (clock_steady_ms() < r->due_ms)
        return;
    r->due_ms = INT64_MAX;
    r->asked = (struct replication_status){
        .task.run = status_got, .home = r->source.home, .timeout_ms = ASK_MS, .conditions = &r->arriving};
    replication_status(r->source.services->replication, &r->asked);
}

static void problems_write(void *arg, const char *name, struct buf *out)
{
    struct health_report *r = arg;
    unsigned counts[CONDITION_CODES] = {};
    (void)health_report_get(r); /* adds the cluster's conditions */
    CONDITIONS_EACH(c, &r->conditions)
        counts[c->code]++;
    for (size_t i = 0; i < CONDITION_CODES; i++)
        if (condition_kinds[i].severity >= SEVERITY_WARNING)
            buf_printf(out, "%s{code=\"%s\",grave=\"%s\"} %u\n", name, condition_kinds[i].code,
                       condition_kinds[i].severity == SEVERITY_CRITICAL ? "yes" : "no", counts[i]);
}

static double quarantined_read(void *store)
{
    return notices_quarantined(store);
}

void health_report_metrics(struct health_report *r, struct metrics *m)
{
    metrics_gauge_family(m, "merlion_problems",
                         "Problems of the whole cluster, as mailctl status on this node lists them", problems_write, r);
    metrics_gauge(m, "merlion_queue_quarantined",
                  "Quarantined messages; a lower bound if more than 5,000 messages are queued", NULL, quarantined_read,
                  r->source.services->store);
}

struct health_report *health_report_new(const struct health_report_source *source)
{
    struct health_report *r = mem_zalloc(sizeof *r);
    r->source = *source;
    return r;
}

void health_report_free(struct health_report **r)
{
    if (!*r)
        return;
    json_decref((*r)->data);
    conditions_close(&(*r)->conditions);
    conditions_close(&(*r)->arriving);
    mem_free(PTR_TAKE(*r));
}
