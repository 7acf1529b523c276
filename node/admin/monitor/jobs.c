/* `node jobs`: collects the state of the background jobs from the nodes. It needs no quorum. Main loop. */
#include "base/json.h"
#include "node/admin/steps.h"
#include "protocol/admin/result.h"

enum { ASK_MS = 5000 };

static void answer_add(json_t *result, json_t *node, struct slice answer)
{
    json_auto_t *rows = json_parse(answer, 0);
    if (!json_is_array(rows))
        json_array_append(json_object_get(result, "unreached"), node);
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_object_set(json_array_get(rows, i), "node", node);
    json_array_extend(json_object_get(result, "jobs"), rows);
}

static void answers_report(struct admin_call *c, struct store_view *v, const struct question *q)
{
    const char *only = arg(c, "name");
    json_t *result = admin_own(c, json_pack("{s:[], s:[]}", "jobs", "unreached"));
    for (unsigned i = 0; i < q->answer_n; i++) {
        json_t *node = admin_own(c, admin_node_name(v, q->answers[i].node));
        if (!only[0] || strcmp(only, json_string_value(node)) == 0)
            answer_add(result, node, buf_slice(&q->answers[i].bytes));
    }
    if (json_array_size(json_object_get(result, "unreached")) > 0)
        admin_incomplete(result, json_string("The jobs of nodes that did not answer are missing: see mailctl status."));
    if (json_array_size(json_object_get(result, "jobs")) > 0 || !only[0])
        admin_ok(c, json_incref(result));
    else if (json_array_size(json_object_get(result, "unreached")) > 0)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "%s does not answer", only);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl node list", "there is no member %s", only);
}

ADMIN_COROUTINE(node_jobs)
{
    AUTO(question) q = {.kind = QUESTION_JOBS, .wait_ms = ASK_MS};
    if (!admin_needs_member(c))
        return;
    (void)admin_ask(c, &q); /* if the node is stopping, the view fails */
    struct store_view *v = admin_view(c);
    if (v)
        answers_report(c, v, &q);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(node_jobs, 1606, node_jobs,
    .name = "node jobs",
    .looks = true,
    .summary = "Show the last run and the result of each background job",
    .about = "A job is in one of these states:\n\n"
             "  idle     it rests until its next run\n"
             "  running  a run is under way\n"
             "  waiting  for the condition under WAITS FOR; the leader's jobs wait on all other nodes\n"
             "  off      maild.conf does not enable it\n"
             "  failing  it has failed at least three times in a row, for at least a minute\n"
             "  overdue  a run has made no progress for five minutes, or for an hour if its steps can be long\n\n"
             "mailctl status reports the last two; this command exits with 0 in any state. RESULT is ok, the progress of a long run, the last error of the job or of the work that it has started, or a problem that the job has found. "
             "In JSON, ok is false for the last two of these, and every_ms is the rest between runs, or 0 for five runs a second. "
             "Results are lost when a node restarts. The command works without a quorum.",
    .manual = "guide/monitoring.md#background-jobs",
    .examples = "mailctl node jobs\nmailctl node jobs node2 --json\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .help = "only this node (default: all)"}},
    .head = {{"unreached", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "jobs",
    .columns = {{"node", "NODE", ADMIN_TEXT}, {"name", "JOB", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},
                {"waits_for", "WAITS FOR", ADMIN_TEXT}, {"last_run_ms", "LAST RUN", ADMIN_MOMENT}, {"result", "RESULT", ADMIN_TEXT}},
    .route = {"GET", "/node/jobs",
              "{jobs:[{node, name, state, waits_for:string|null, every_ms:int, last_run_ms:int|null, took_ms:int|null, ok:bool, "
              "result:string|null, runs:int, failures:int}], " UNREACHED "}"},
    .access = {ADMINISTRATORS_ONLY})
