#include "node/core/cluster/health_report.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/cluster/notices.h"
#include "node/core/cluster/problems.h"
#include "replication/condition.h"
#include "store/queue.h"

#include <stdlib.h>

enum { FRESH_MS = 900, ASK_MS = 1000 };

struct health_report {
    struct health_report_source source;
    struct replication_status status;
    bool asking;
    struct list waiting;
    int64_t made_ms; /* steady clock; 0: never */
    json_t *data;
    struct conditions conditions;
    unsigned counts[CONDITION_CODES]; /* of the problems in `data` */
};

static json_t *number(uint64_t n)
{
    return json_integer((json_int_t)n);
}

static json_t *member_json(const struct replication_status *s, const struct member_status *m)
{
    static const char *const roles[] = {"standby", "voter", "spare"};
    const struct member_load *l = &m->load;
    bool known = problems_member_answers(m);
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:b, s:b}", "name", m->name, "role", m->role < 0 ? "invited" : roles[m->role],
                  "state", problems_member_state(m), "leads", m->id == s->leader, "answers", known);
    json_object_update_new(row, json_pack("{s:s, s:I, s:I}", "zone", m->zone, "lag_ms", (json_int_t)m->lag_ms,
                                          "lag_bytes", (json_int_t)m->lag_bytes));
    if (!known)
        return row;
    json_object_set_new(row, "serves_clients", json_boolean(!m->limits.no_clients));
    json_object_set_new(row, "version", json_string(m->version));
    json_object_set_new(row, "behind", number(s->commit > m->applied ? s->commit - m->applied : 0));
    json_object_set_new(row, "missing", number(m->missing));
    json_object_set_new(row, "uptime_s", json_integer(m->uptime_ms / 1000));
    json_object_set_new(row, "connections", number(l->connections));
    json_object_set_new(row, "taken", number(l->taken));
    json_object_set_new(row, "sent", number(l->sent));
    json_object_set_new(row, "disk_free", number(l->disk_free));
    json_object_set_new(row, "disk_size", number(l->disk_size));
    return row;
}

static void problem_add(struct health_report *r, const struct condition *c)
{
    const char *node = c->subject, *code = c->code_text;
    json_t *root = r->data;
    struct problem_advice a;
    r->counts[c->code]++;
    bool is_outage = c->code == CONDITION_PROBE_FAILING && !*r->source.probe_passes;
    if (problem_explain(c, json_object_get(root, "leader") != NULL, &a))
        json_array_append_new(json_object_get(root, "problems"),
                              json_pack("{s:s, s:[s], s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "node", node, "nodes",
                                        node, "code", code, "title", a.title, "advice", a.advice, "command", a.command,
                                        "fix", a.fix, "runbook", a.runbook, "anywhere", a.here, "grave",
                                        a.grave || is_outage));
}

static const char *title_without_node(const json_t *problem)
{
    const char *title = json_get_string(problem, "title");
    return title + strnlen(title, strlen(json_get_string(problem, "node")));
}

static bool is_same_problem(const json_t *a, const json_t *b)
{
    return strcmp(json_get_string(a, "code"), json_get_string(b, "code")) == 0 &&
           strcmp(json_get_string(a, "advice"), json_get_string(b, "advice")) == 0 &&
           strcmp(title_without_node(a), title_without_node(b)) == 0;
}

void health_report_group(json_t *problems, size_t node_n)
{
    for (size_t i = 0; node_n > 1 && i < json_array_size(problems); i++) {
        json_t *first = json_array_get(problems, i), *nodes = json_array();
        for (size_t k = i; k < json_array_size(problems); k++)
            if (is_same_problem(first, json_array_get(problems, k)))
                json_array_append(nodes, json_object_get(json_array_get(problems, k), "node"));
        if (json_array_size(nodes) == node_n) {
            for (size_t k = json_array_size(problems) - 1; k > i; k--)
                if (is_same_problem(first, json_array_get(problems, k)))
                    json_array_remove(problems, k);
            json_object_set(first, "nodes", nodes);
            json_object_set_new(first, "title", json_sprintf("Every node%s", title_without_node(first)));
        }
        json_decref(nodes);
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct member_status *)a)->name, ((const struct member_status *)b)->name);
}

static void members_write(struct health_report *r, json_t *root)
{
    struct replication_status *s = &r->status;
    json_t *members = json_array();
    size_t answering = 0;
    qsort(s->members, s->n, sizeof s->members[0], by_name); /* whichever node is asked */
    for (unsigned i = 0; i < s->n; i++) {
        if (!s->members[i].name[0]) /* removed a moment ago */
            continue;
        json_array_append_new(members, member_json(s, &s->members[i]));
        answering += problems_member_answers(&s->members[i]);
        if (s->members[i].id == s->leader)
            json_object_set_new(root, "leader", json_string(s->members[i].name));
    }
    json_object_set_new(root, "members", members);
    json_object_set_new(root, "problems", json_array());
    problems_find(s, r->source.services);
    CONDITIONS_EACH(c, &r->conditions)
        if (condition_kinds[c->code].severity >= SEVERITY_WARNING)
            problem_add(r, c);
    health_report_group(json_object_get(root, "problems"), answering);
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
    json_object_set_new(root, "messages", number(stats.messages));
    json_object_set_new(root, "queue",
                        json_pack("{s:I, s:I, s:I, s:I}", "messages", (json_int_t)t.items, "quarantined",
                                  (json_int_t)notices_quarantined(r->source.services->store), "held",
                                  (json_int_t)t.held, "oldest_s", (json_int_t)(age > 0 ? age : 0)));
}

static void report_write(struct health_report *r)
{
    json_t *root = json_pack("{s:s, s:b, s:b, s:s?, s:i, s:i}", "node", r->source.node, "member",
                             r->source.services->replication != NULL, "given_up", r->source.services->given_up != 0,
                             "not_ready", *r->source.not_ready, "voters", (int)r->source.now->voters, "reachable",
                             (int)r->source.now->voters_reachable);
    json_decref(r->data);
    r->data = root;
    memset(r->counts, 0, sizeof r->counts);
    if (r->source.services->replication) {
        members_write(r, root);
        mail_write(r, root);
    }
}

static void status_got(struct task *t)
{
    struct health_report *r = container_of(t, struct health_report, status.task);
    report_write(r);
    r->made_ms = clock_steady_ms();
    while (!list_empty(&r->waiting)) {
        struct health_report_request *request = container_of(r->waiting.next, struct health_report_request, link);
        list_remove(&request->link);
        request->done(request, r->data);
    }
    r->asking = false;
}

static bool is_fresh(const struct health_report *r)
{
    return r->made_ms && clock_steady_ms() - r->made_ms < FRESH_MS;
}

static void members_ask(struct health_report *r)
{
    if (r->asking)
        return;
    r->asking = true;
    r->status = (struct replication_status){
        .task.run = status_got, .home = r->source.home, .timeout_ms = ASK_MS, .conditions = &r->conditions};
    replication_status(r->source.services->replication, &r->status);
}

void health_report_get(struct health_report *r, struct health_report_request *request)
{
    struct replication *replication = r->source.services->replication;
    if (!replication)
        report_write(r);
    if (!replication || is_fresh(r)) {
        request->done(request, r->data);
        return;
    }
    list_append(&r->waiting, &request->link);
    members_ask(r);
}

/* A scrape never waits for other nodes: it gets the last report, and starts the next one. */
static void problems_write(void *arg, const char *name, struct buf *out)
{
    struct health_report *r = arg;
    for (size_t i = 0; i < CONDITION_CODES; i++)
        if (condition_kinds[i].severity >= SEVERITY_WARNING)
            buf_printf(out, "%s{code=\"%s\",grave=\"%s\"} %u\n", name, condition_kinds[i].code,
                       condition_kinds[i].severity == SEVERITY_CRITICAL ? "yes" : "no", r->counts[i]);
    if (r->source.services->replication && !is_fresh(r))
        members_ask(r);
}

static double quarantined_read(void *store)
{
    return notices_quarantined(store);
}

void health_report_metrics(struct health_report *r, struct metrics *m)
{
    metrics_gauge_family(
        m, "merlion_problems",
        "Problems of the whole cluster, as mailctl status on this node lists them; up to one scrape old",
        problems_write, r);
    metrics_gauge(m, "merlion_queue_quarantined",
                  "Quarantined messages; a lower bound if more than 5,000 messages are queued", NULL, quarantined_read,
                  r->source.services->store);
}

struct health_report *health_report_new(const struct health_report_source *source)
{
    struct health_report *r = mem_zalloc(sizeof *r);
    r->source = *source;
    list_init(&r->waiting);
    return r;
}

void health_report_free(struct health_report **r)
{
    if (!*r)
        return;
    json_decref((*r)->data);
    conditions_close(&(*r)->conditions);
    mem_free(*r);
    *r = NULL;
}
